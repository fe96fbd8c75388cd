//! Reassigns partitions and waits until the reassignments complete.
//!
//! Copying can take minutes or days, so it starts before all other steps and is awaited after them. Interrupting the
//! wait does not cancel a reassignment: the next run finds it and resumes waiting.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::batch::batches;
use super::journal::Journal;
use super::throttle::Throttler;
use super::{Event, Outcome};
use crate::cluster::{Answer, Changed, Cluster, Place};
use crate::plan::{CancelReassignment, LiftThrottle, MIN_IN_SYNC, Reassign, ReassignedPartition, ReplicaChange, Step};

/// The interval between progress checks, which doubles up to the maximum.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// How long to wait until every broker has the new replica assignment.
const SETTLING: Duration = Duration::from_secs(15);

/// How long the cluster may be unreachable while reassignments are running.
const OUTAGE_TIMEOUT: Duration = Duration::from_mins(2);

type Steps<'a, C> = Vec<(&'a Step, &'a C)>;

/// Starts these steps, and returns the reassignments that are now running.
pub(super) async fn begin<'a>(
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
                let places: Vec<Place> =
                    change.partitions.iter().map(|elected| (change.topic.clone(), elected.partition)).collect();
                journal.finish(step, outcome(all_done(cluster.elect(&places).await)));
            }
        }
    }
    match prepare(cluster, throttler, &reassigned).await {
        Ok(()) => send(cluster, throttler, reassigned, journal).await,
        refused => {
            for (step, change) in &reassigned {
                restore(cluster, change).await;
                journal.finish(step, outcome(refused.clone()));
            }
            drop(throttler.lift(&topics(&reassigned)).await);
            Vec::new()
        }
    }
}

/// Cancels ongoing reassignments. Partitions that have already moved stay on their new brokers.
async fn cancel(cluster: &Cluster, throttler: &mut Throttler<'_>, change: &CancelReassignment) -> Result<(), Answer> {
    let running = cluster.targets().await.map_err(|error| Answer::untold(&error))?;
    let places = change.partitions.iter().map(|partition| (change.topic.clone(), partition.partition));
    let given_up: Vec<(Place, Option<Vec<i32>>)> =
        places.filter(|place| running.contains_key(place)).map(|place| (place, None)).collect();
    if !given_up.is_empty() {
        all_done(cluster.reassign(&given_up).await)?;
    }
    throttler.lift(&[&change.topic]).await
}

/// Sets the throttles and the lowered `min.insync.replicas` that apply while replicas are copied.
async fn prepare(cluster: &Cluster, throttler: &mut Throttler<'_>, steps: &Steps<'_, Reassign>) -> Result<(), Answer> {
    let changes: Vec<&Reassign> = steps.iter().map(|(_, change)| *change).collect();
    throttler.set(&changes).await?;
    let held = changes.iter().filter(|change| change.min_in_sync.is_some());
    let held: Vec<(&str, String)> = held.map(|change| (change.topic.as_str(), change.before.to_string())).collect();
    let lowered: Vec<_> =
        held.iter().map(|(topic, count)| (*topic, Changed::from([(MIN_IN_SYNC, Some(count.as_str()))]))).collect();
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
    let mut under_way = Vec::new();
    for batch in batches(steps, |(_, change)| change.partitions.len()) {
        let wanted = batch.iter().flat_map(|(_, change)| places(change));
        let targets: Vec<(Place, Option<Vec<i32>>)> = wanted
            .filter(|(place, partition)| running.get(place) != Some(&partition.after))
            .map(|(place, partition)| (place, Some(partition.after.clone())))
            .collect();
        let answers = if targets.is_empty() { Vec::new() } else { cluster.reassign(&targets).await };
        for (step, change) in batch {
            let of_topic = targets.iter().zip(&answers).filter(|((place, _), _)| place.0 == change.topic);
            match all_done(of_topic.map(|(_, answer)| answer.clone()).collect()) {
                Ok(()) => under_way.push((step, change)),
                refused => {
                    restore(cluster, change).await;
                    drop(throttler.lift(&[&change.topic]).await);
                    journal.finish(step, outcome(refused));
                }
            }
        }
    }
    under_way
}

/// Waits until all reassignments complete, then reverts the settings that applied while they ran.
pub(super) async fn finish<'a>(
    cluster: &Cluster,
    throttler: &mut Throttler<'_>,
    steps: Steps<'a, Reassign>,
    journal: &mut Journal<'a>,
) {
    let topics = topics(&steps);
    let mut left = steps;
    let (mut pause, mut heard) = (FIRST_PAUSE, Instant::now());
    while !left.is_empty() {
        match cluster.targets().await {
            Ok(running) => {
                heard = Instant::now();
                let (on_their_way, arrived): (Vec<_>, Vec<_>) = left
                    .into_iter()
                    .partition(|(_, change)| places(change).any(|(place, _)| running.contains_key(&place)));
                left = on_their_way;
                // The broker rates are shared by all reassignments, so they are removed after the last one.
                let lifted = if left.is_empty() { throttler.lift(&topics).await } else { Ok(()) };
                for (step, change) in arrived {
                    journal.finish(step, outcome(settle(cluster, change).await.and(lifted.clone())));
                }
                tell(cluster, &left, journal).await;
            }
            Err(error) if heard.elapsed() > OUTAGE_TIMEOUT => {
                let why = error.to_string();
                let help = "run `apply` again: the reassignment continues, and `apply` resumes waiting for it";
                for (step, _) in left {
                    journal.finish(step, Outcome::Failed { why: why.clone(), help: help.into() });
                }
                return;
            }
            Err(_) => {}
        }
        if !left.is_empty() {
            sleep(pause).await;
            pause = LONGEST_PAUSE.min(pause * 2);
        }
    }
}

/// Completes a finished reassignment: waits until every broker has the new assignment, and elects the preferred
/// leaders.
async fn settle(cluster: &Cluster, change: &Reassign) -> Result<(), Answer> {
    let wanted = places(change).map(|(place, partition)| (place, partition.after.clone())).collect();
    let has_arrived = cluster.wait_until_placed(&wanted, SETTLING).await;
    restore(cluster, change).await;
    if !has_arrived {
        return Err(Answer::Refused {
            why: "another client cancelled the reassignment or started a different one".into(),
            help: "plan again to see the current replica assignment".into(),
        });
    }
    let has_other_leader = |partition: &ReassignedPartition| partition.before.first() != partition.after.first();
    let led_by_others: Vec<Place> =
        places(change).filter(|(_, partition)| has_other_leader(partition)).map(|(place, _)| place).collect();
    if !led_by_others.is_empty() {
        // If the election fails, automatic leader rebalancing does the same within minutes.
        drop(cluster.elect(&led_by_others).await);
    }
    Ok(())
}

/// Reports the number of bytes copied so far.
async fn tell<'a>(cluster: &Cluster, steps: &Steps<'a, Reassign>, journal: &Journal<'a>) {
    if steps.is_empty() {
        return;
    }
    let all = steps.iter().flat_map(|(_, change)| places(change)).map(|(place, _)| place);
    let sizes = cluster.replica_sizes(all.collect()).await;
    for (step, change) in steps {
        let (mut copied, mut bytes) = (0, 0);
        for (place, partition) in places(change) {
            let Some(sizes) = sizes.get(&place) else { continue };
            let of = |broker: i32| sizes.get(&broker).copied().unwrap_or_default();
            let whole = partition.before.iter().map(|broker| of(*broker)).max().unwrap_or_default();
            copied += partition.copies().map(|broker| of(broker).min(whole)).sum::<u64>();
            bytes += partition.copies().map(|_| whole).sum::<u64>();
        }
        journal.tell(Event::Copying { step: &step.id, copied, bytes });
    }
}

/// Restores the declared `min.insync.replicas`. If that fails, the next plan finds the difference.
async fn restore(cluster: &Cluster, change: &Reassign) {
    if let Some(value) = &change.min_in_sync {
        let change = (change.topic.as_str(), Changed::from([(MIN_IN_SYNC, value.after.as_deref())]));
        drop(cluster.alter_configs(&[change]).await);
    }
}

fn places(change: &Reassign) -> impl Iterator<Item = (Place, &ReassignedPartition)> {
    change.partitions.iter().map(|partition| ((change.topic.clone(), partition.partition), partition))
}

fn topics<'a>(steps: &Steps<'a, Reassign>) -> Vec<&'a str> {
    steps.iter().map(|(_, change)| change.topic.as_str()).collect()
}

/// The first failure among the responses, if there is one.
pub(super) fn all_done(answers: Vec<Answer>) -> Result<(), Answer> {
    let refusal = answers.into_iter().find(|answer| matches!(answer, Answer::Refused { .. } | Answer::Lost { .. }));
    refusal.map_or(Ok(()), Err)
}

fn outcome(result: Result<(), Answer>) -> Outcome {
    result.err().unwrap_or(Answer::Done).into()
}
