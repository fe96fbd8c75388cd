//! Reassigns partitions and waits until the reassignments complete.
//!
//! Copying can take minutes or days, so it starts before all other steps and is awaited after them. Interrupting the
//! wait does not cancel a reassignment: the next run finds it and resumes waiting.

use std::collections::HashMap;
use std::time::Duration;

use krafka::admin::{AlterPartitionReassignmentsOptions, ElectLeadersOptions, ElectionType, TopicPartition};
use krafka::error::KrafkaError;
use schema::internal::CollectMap as _;
use tokio::time::Instant;

use super::model::{CancelReassignment, LiftThrottle, Reassign, ReassignedPartition, ReplicaChange};
use super::throttle::Throttler;
use crate::client::cluster::Cluster;
use crate::client::cluster::batch::batches;
use crate::client::cluster::errors::ItemResponse;
use crate::client::cluster::offsets::PartitionId;
use crate::client::cluster::topics::ConfigChanges;
use crate::client::poll::Polling;
use crate::model::config::MIN_ISR;
use crate::model::run::Outcome;
use crate::resource::journal::{Event, Journal};
use crate::resource::step::Step;

/// The interval between progress checks, which doubles up to the maximum.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// How long to wait until every broker has the new replica assignment.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(15);

/// How long the cluster may be unreachable while reassignments are running.
const OUTAGE_TIMEOUT: Duration = Duration::from_mins(2);

type Steps<'a, C> = Vec<(&'a Step, &'a C)>;

/// Starts these steps, and returns the reassignments that are now running.
pub(crate) async fn begin<'a>(
    cluster: &Cluster,
    throttler: &mut Throttler<'_>,
    steps: Steps<'a, ReplicaChange>,
    journal: &mut Journal<'a>,
) -> Steps<'a, Reassign> {
    let mut reassigned = Vec::new();
    for (step, change) in steps {
        journal.start([step]).await;
        match change {
            ReplicaChange::Reassign(change) => reassigned.push((step, change)),
            ReplicaChange::LiftThrottle(LiftThrottle { topic, .. }) => {
                journal.finish(step, outcome(throttler.lift(&[topic]).await));
            }
            ReplicaChange::Cancel(change) => journal.finish(step, outcome(cancel(cluster, throttler, change).await)),
            ReplicaChange::ElectLeaders(change) => {
                let ids: Vec<PartitionId> =
                    change.partitions.iter().map(|elected| (change.topic.clone(), elected.partition)).collect();
                journal.finish(step, outcome(all_done(cluster.elect(&ids).await)));
            }
        }
    }
    match prepare(cluster, throttler, &reassigned).await {
        Ok(()) => send(cluster, throttler, reassigned, journal).await,
        failure => {
            for (step, change) in &reassigned {
                restore_min_isr(cluster, change).await;
                journal.finish(step, outcome(failure.clone()));
            }
            drop(throttler.lift(&topics(&reassigned)).await);
            Vec::new()
        }
    }
}

/// Cancels ongoing reassignments. Partitions that have already moved stay on their new brokers.
async fn cancel(
    cluster: &Cluster,
    throttler: &mut Throttler<'_>,
    change: &CancelReassignment,
) -> Result<(), ItemResponse> {
    let running = cluster.targets().await.map_err(|error| ItemResponse::from_error(&error))?;
    let ids = change.partitions.iter().map(|partition| (change.topic.clone(), partition.partition));
    let cancelled: Vec<(PartitionId, Option<Vec<i32>>)> =
        ids.filter(|id| running.contains_key(id)).map(|id| (id, None)).collect();
    if !cancelled.is_empty() {
        all_done(cluster.reassign(&cancelled).await)?;
    }
    throttler.lift(&[&change.topic]).await
}

/// Sets the throttles and the lowered `min.insync.replicas` that apply while replicas are copied.
async fn prepare(
    cluster: &Cluster,
    throttler: &mut Throttler<'_>,
    steps: &Steps<'_, Reassign>,
) -> Result<(), ItemResponse> {
    let changes: Vec<&Reassign> = steps.iter().map(|(_, change)| *change).collect();
    throttler.set(&changes).await?;
    let deferred = changes.iter().filter(|change| change.min_in_sync.is_some());
    let deferred: Vec<(&str, String)> =
        deferred.map(|change| (change.topic.as_str(), change.before.to_string())).collect();
    let lowered: Vec<_> = deferred
        .iter()
        .map(|(topic, count)| (*topic, ConfigChanges::from([(MIN_ISR, Some(count.as_str()))])))
        .collect();
    if lowered.is_empty() { Ok(()) } else { all_done(cluster.alter_configs(&lowered).await) }
}

/// Requests the reassignments that are not running yet.
async fn send<'a>(
    cluster: &Cluster,
    throttler: &mut Throttler<'_>,
    steps: Steps<'a, Reassign>,
    journal: &mut Journal<'a>,
) -> Steps<'a, Reassign> {
    if steps.is_empty() {
        return steps;
    }
    let running = cluster.targets().await.unwrap_or_default();
    let mut started = Vec::new();
    for batch in batches(steps, |(_, change)| change.partitions.len()) {
        let wanted = batch.iter().flat_map(|(_, change)| partition_ids(change));
        let targets: Vec<(PartitionId, Option<Vec<i32>>)> = wanted
            .filter(|(id, partition)| running.get(id) != Some(&partition.after))
            .map(|(id, partition)| (id, Some(partition.after.clone())))
            .collect();
        let responses = if targets.is_empty() { Vec::new() } else { cluster.reassign(&targets).await };
        for (step, change) in batch {
            let of_topic = targets.iter().zip(&responses).filter(|((id, _), _)| id.0 == change.topic);
            match all_done(of_topic.map(|(_, response)| response.clone()).collect()) {
                Ok(()) => started.push((step, change)),
                failure => {
                    restore_min_isr(cluster, change).await;
                    drop(throttler.lift(&[&change.topic]).await);
                    journal.finish(step, outcome(failure));
                }
            }
        }
    }
    started
}

/// Waits until all reassignments complete, then reverts the settings that applied while they ran.
pub(crate) async fn finish<'a>(
    cluster: &Cluster,
    throttler: &mut Throttler<'_>,
    steps: Steps<'a, Reassign>,
    journal: &mut Journal<'a>,
) {
    let topics = topics(&steps);
    let mut pending = steps;
    let (mut polling, mut last_response) = (Polling::backoff(POLL_INTERVAL, MAX_POLL_INTERVAL), Instant::now());
    while !pending.is_empty() {
        match cluster.targets().await {
            Ok(running) => {
                last_response = Instant::now();
                let (ongoing, finished): (Vec<_>, Vec<_>) = pending
                    .into_iter()
                    .partition(|(_, change)| partition_ids(change).any(|(id, _)| running.contains_key(&id)));
                pending = ongoing;
                // The broker rates are shared by all reassignments, so they are removed after the last one.
                let lifted = if pending.is_empty() { throttler.lift(&topics).await } else { Ok(()) };
                for (step, change) in finished {
                    journal.finish(step, outcome(settle(cluster, change).await.and(lifted.clone())));
                }
                report_progress(cluster, &pending, journal).await;
            }
            Err(error) if last_response.elapsed() > OUTAGE_TIMEOUT => {
                let why = error.to_string();
                let help = "run `apply` again: the reassignment continues, and `apply` resumes waiting for it";
                for (step, _) in pending {
                    journal.finish(step, Outcome::Failed { why: why.clone(), help: help.into() });
                }
                return;
            }
            Err(_) => {}
        }
        if !pending.is_empty() {
            polling.sleep().await;
        }
    }
}

/// Completes a finished reassignment: waits until every broker has the new assignment, and elects preferred leaders.
async fn settle(cluster: &Cluster, change: &Reassign) -> Result<(), ItemResponse> {
    let wanted = partition_ids(change).map(|(id, partition)| (id, partition.after.clone())).collect_map();
    let is_assigned = cluster.wait_until_placed(&wanted, PROPAGATION_TIMEOUT).await;
    restore_min_isr(cluster, change).await;
    if !is_assigned {
        return Err(ItemResponse::Rejected {
            why: "another client cancelled the reassignment or started a different one".into(),
            help: "plan again to see the current replica assignment".into(),
        });
    }
    let has_other_leader = |partition: &ReassignedPartition| partition.before.first() != partition.after.first();
    let to_elect: Vec<PartitionId> =
        partition_ids(change).filter(|(_, partition)| has_other_leader(partition)).map(|(id, _)| id).collect();
    if !to_elect.is_empty() {
        // If the election fails, automatic leader rebalancing does the same within minutes.
        drop(cluster.elect(&to_elect).await);
    }
    Ok(())
}

async fn report_progress<'a>(cluster: &Cluster, steps: &Steps<'a, Reassign>, journal: &Journal<'a>) {
    if steps.is_empty() {
        return;
    }
    let all = steps.iter().flat_map(|(_, change)| partition_ids(change)).map(|(id, _)| id);
    let sizes = cluster.replica_sizes(all.collect()).await;
    for (step, change) in steps {
        let (mut copied, mut bytes) = (0, 0);
        for (id, partition) in partition_ids(change) {
            let Some(sizes) = sizes.get(&id) else { continue };
            let of = |broker: i32| sizes.get(&broker).copied().unwrap_or_default();
            let size = partition.before.iter().map(|broker| of(*broker)).max().unwrap_or_default();
            copied += partition.copies().map(|broker| of(broker).min(size)).sum::<u64>();
            bytes += partition.copies().map(|_| size).sum::<u64>();
        }
        journal.emit(Event::Copying { step: &step.id, copied, bytes });
    }
}

/// Restores the declared `min.insync.replicas`. If that fails, the next plan finds the difference.
async fn restore_min_isr(cluster: &Cluster, change: &Reassign) {
    if let Some(value) = &change.min_in_sync {
        let change = (change.topic.as_str(), ConfigChanges::from([(MIN_ISR, value.after.as_deref())]));
        drop(cluster.alter_configs(&[change]).await);
    }
}

fn partition_ids(change: &Reassign) -> impl Iterator<Item = (PartitionId, &ReassignedPartition)> {
    change.partitions.iter().map(|partition| ((change.topic.clone(), partition.partition), partition))
}

fn topics<'a>(steps: &Steps<'a, Reassign>) -> Vec<&'a str> {
    steps.iter().map(|(_, change)| change.topic.as_str()).collect()
}

/// The first failure among the responses, if there is one.
pub(super) fn all_done(responses: Vec<ItemResponse>) -> Result<(), ItemResponse> {
    let refusal = responses
        .into_iter()
        .find(|response| matches!(response, ItemResponse::Rejected { .. } | ItemResponse::Unknown { .. }));
    refusal.map_or(Ok(()), Err)
}

fn outcome(result: Result<(), ItemResponse>) -> Outcome {
    result.err().unwrap_or(ItemResponse::Done).into()
}

impl Cluster {
    /// Reassigns partitions in one request, and returns a response for each. A target of `None` cancels a reassignment.
    pub(crate) async fn reassign(&self, targets: &[(PartitionId, Option<Vec<i32>>)]) -> Vec<ItemResponse> {
        let wanted = targets.iter().map(|(id, brokers)| (topic_partition(id), brokers.clone()));
        let options = AlterPartitionReassignmentsOptions::default();
        let response = self.admin.alter_partition_reassignments(wanted, options).await;
        responses(targets.iter().map(|(id, _)| id), response)
    }

    /// Elects the preferred leaders of these partitions, and returns a response for each.
    pub(crate) async fn elect(&self, ids: &[PartitionId]) -> Vec<ItemResponse> {
        let partitions = ids.iter().map(topic_partition).collect();
        let response =
            self.admin.elect_leaders(ElectionType::Preferred, Some(partitions), ElectLeadersOptions::default());
        responses(ids.iter(), response.await)
    }
}

fn topic_partition((topic, number): &PartitionId) -> TopicPartition {
    TopicPartition::new(topic.clone(), *number)
}

fn responses<'p>(
    ids: impl Iterator<Item = &'p PartitionId>,
    response: Result<HashMap<TopicPartition, Result<(), KrafkaError>>, KrafkaError>,
) -> Vec<ItemResponse> {
    let mut response = response;
    let of = |id: &PartitionId| match &mut response {
        Ok(responses) => ItemResponse::of(responses.remove(&topic_partition(id)).unwrap_or(Ok(()))),
        Err(error) => ItemResponse::of(Err(error.clone())),
    };
    ids.map(of).collect()
}
