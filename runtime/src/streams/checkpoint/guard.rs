//! Verifies a service's checkpoints at startup, recovers its offsets on assignment, and records them on commit.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rdkafka::error::KafkaResult;
use tokio::task::spawn_blocking;
use topology_codec::internal::offset_metadata::OffsetMetadata;

use super::changelog_ids::ChangelogIds;
use super::cluster::cluster_record;
use super::format::{FlowSummary, InputOffset, flow_record};
use super::loss::Loss;
use super::monitor::Monitor;
use super::placement::{Placement, StateTopics};
use super::recovery::Recovery;
use crate::client::producer::AckTracker;
use crate::engine::group::checkpointer::{Checkpointer, GroupOffset};
use crate::engine::transactions::ProcessedOffset;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError};
use crate::streams::operator::global_table::follow::join_blocking;

/// How often a service that waits for its topics checks whether a changelog was deleted.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The flow record is repeated after this many checkpoints of stateless tasks, so that it stays near the end of the
/// first changelog.
const CHECKPOINTS_PER_FLOW_RECORD: usize = 50;

/// The checkpoint state that all tasks of a stateful processor share.
#[derive(Debug)]
pub(crate) struct CheckpointGuard {
    pub(super) recovery: Arc<Recovery>,
    cluster_id: Option<String>,
    pub(super) flow: FlowSummary,
    /// The first changelog and its partition count.
    first_changelog: (&'static str, i32),
    pub(super) monitor: Arc<Monitor>,
    /// Caches `narrowest_placement` by the first input topic and its partition count.
    placements: Mutex<BTreeMap<(&'static str, i32), Option<Placement>>>,
    /// The number of checkpoints that stateless tasks have written to partition 0 of the first changelog.
    first_partition_checkpoints: AtomicUsize,
}

impl CheckpointGuard {
    /// Fetches the ids of the changelogs, which must exist, and starts to monitor them. Returns `None` for a stateless
    /// service, or if the service shuts down first.
    pub(crate) async fn start(
        recovery: Option<&Arc<Recovery>>,
        service: &Service,
    ) -> Result<Option<Arc<Self>>, ServiceError> {
        let Some(recovery) = recovery else { return Ok(None) };
        let mut backoff = Backoff::startup();
        while !service.shutdown().is_set() {
            let recovery = Arc::clone(recovery);
            match join_blocking(spawn_blocking(move || Self::identify(recovery))).await {
                Ok(guard) => {
                    service.readiness().mark_met(Need::Topics);
                    Arc::clone(&guard.monitor).spawn(Arc::clone(&guard.recovery))?;
                    return Ok(Some(Arc::new(guard)));
                }
                Err(error) => {
                    service.set_waiting(Need::Topics, &format!("waiting for the ids of the changelogs: {error}"))
                }
            }
            service.pause(backoff.pause()).await;
        }
        Ok(None)
    }

    /// Awaits `connecting`, but fails if a changelog was deleted: recreating the topic would not restore the state.
    pub(crate) async fn unless_changelog_deleted<T>(
        recovery: Option<&Arc<Recovery>>,
        service: &Service,
        connecting: impl Future<Output = Result<T, ServiceError>>,
    ) -> Result<T, ServiceError> {
        let Some(recovery) = recovery else { return connecting.await };
        let deleted = async {
            loop {
                service.sleep(CHECK_INTERVAL).await;
                let shared = Arc::clone(recovery);
                if let Ok(Some(changelog)) = join_blocking(spawn_blocking(move || find_deleted(&shared))).await {
                    return recovery.layout.repair.lost_state(changelog, Loss::Deleted);
                }
            }
        };
        tokio::select! {
            connected = connecting => connected,
            error = deleted => Err(error),
        }
    }

    /// The offset metadata that follows the address of the instance.
    pub(crate) fn metadata(&self) -> OffsetMetadata {
        self.flow.changelogs.to_metadata(&self.recovery.layout.pending)
    }

    /// The partition count of an input. Blocks until the cluster responds; `None` if the service shuts down first.
    pub(crate) fn partition_count(&self, topic: &'static str) -> Option<i32> {
        let mut backoff = Backoff::startup();
        loop {
            if let Ok([.., (_, last)]) = self.recovery.probe.partitions(&[topic]).as_deref() {
                return Some(last + 1);
            }
            if self.recovery.shutdown.is_set() {
                return None;
            }
            std::thread::sleep(backoff.pause());
        }
    }

    /// Whether an input is an internal topic of the processor.
    pub(crate) fn is_internal(&self, input: &str) -> bool {
        self.recovery.layout.internal.contains(&input)
    }

    /// The topic with the most partitions, and its partition count. Blocks.
    pub(super) fn widest(&self, topics: &[&'static str]) -> KafkaResult<(&'static str, i32)> {
        self.recovery.probe.widest(topics)
    }

    /// The smallest placement that the changelogs of a sub-topology record. `count` is the partition count of its
    /// inputs. The first call blocks to read the changelogs. The result is cached, because running tasks never record a
    /// different placement.
    pub(super) fn narrowest_placement(&self, topics: &StateTopics, count: i32) -> KafkaResult<Option<Placement>> {
        let (mut known, key) =
            (self.placements.lock().unwrap_or_else(PoisonError::into_inner), (topics.inputs[0], count));
        if let Some(placement) = known.get(&key) {
            return Ok(*placement);
        }
        let placement = self.recovery.placements(topics)?.into_values().min();
        Ok(*known.entry(key).or_insert(placement))
    }

    /// On the first commit after an assignment, writes the input offset to every changelog that is not in `written`.
    /// The changelogs in `written` receive the offset with every commit.
    ///
    /// If a later flow removes a stage, it stops writing to that stage's changelog. These records then still show which
    /// input partitions the stage depends on. That commit also writes the flow record, the ids of the source and the
    /// cluster, and the partitions that have been read to all changelogs.
    pub(super) fn announce(&self, end: &ProcessedOffset, written: &[&str], acks: &mut AckTracker) {
        if end.partition_state.has_committed() {
            return;
        }
        for changelog in &self.recovery.layout.changelogs {
            if !written.contains(changelog) {
                acks.broadcast(self.flow.announcement(InputOffset::of(end), changelog));
            }
            if let Some(record) = self.recovery.source_record(end.topic, end.topic_id, changelog) {
                acks.broadcast(record);
            }
            if let Some(id) = &self.cluster_id {
                acks.broadcast(cluster_record(changelog, id));
            }
            if let Some(partitions) = self.recovery.read_partitions.get() {
                acks.broadcast(partitions.record(changelog));
            }
            self.record_flow(changelog, acks);
        }
    }

    /// Adds the flow record of a changelog to a transaction.
    pub(super) fn record_flow(&self, changelog: &'static str, acks: &mut AckTracker) {
        if let Some(record) = self.recovery.flow_record() {
            acks.broadcast(flow_record(changelog, record));
        }
    }

    fn identify(recovery: Arc<Recovery>) -> KafkaResult<Self> {
        let flow = FlowSummary::new(recovery.changelog_ids()?, &recovery.layout.inputs);
        let first = recovery.layout.changelogs[0];
        let partitions = recovery.probe.partitions(&[first])?.last().map_or(0, |(_, last)| last + 1);
        let monitor = Arc::new(Monitor::new(flow.changelogs.clone()));
        let (placements, first_partition_checkpoints) = Default::default();
        Ok(Self {
            cluster_id: recovery.probe.cluster_id(),
            recovery,
            flow,
            first_changelog: (first, partitions),
            monitor,
            placements,
            first_partition_checkpoints,
        })
    }
}

impl Checkpointer for CheckpointGuard {
    fn verify(&self) -> KafkaResult<Result<Vec<&'static str>, ServiceError>> {
        self.recovery.verify(&self.flow.changelogs)
    }

    fn check_assigned(&self, offsets: &[GroupOffset]) -> KafkaResult<Result<(), ServiceError>> {
        self.recovery.check_flow(&self.flow.changelogs, offsets)
    }

    fn recover(&self, offsets: &mut [GroupOffset]) -> KafkaResult<()> {
        self.recovery.recover(offsets)
    }

    fn record(&self, end: &ProcessedOffset, acks: &mut AckTracker) {
        let (first, _) = self.first_changelog;
        let checkpoint = self.flow.input_record(InputOffset::of(end), self.first_changelog);
        let count = || self.first_partition_checkpoints.fetch_add(1, Ordering::Relaxed);
        if checkpoint.partitions.start == 0 && count().is_multiple_of(CHECKPOINTS_PER_FLOW_RECORD) {
            self.record_flow(first, acks);
        }
        acks.broadcast(checkpoint);
        // The first changelog may have the announcement of an earlier flow, which this replaces.
        self.announce(end, &[], acks);
    }
}

/// Finds a changelog that is listed in the group's offset metadata but no longer exists.
fn find_deleted(recovery: &Recovery) -> KafkaResult<Option<&'static str>> {
    let Recovery { layout, probe, .. } = recovery;
    let described = probe.describe(&layout.changelogs);
    let missing: Vec<_> = layout.changelogs.iter().filter(|name| described.get(**name) == Some(&None)).collect();
    if missing.is_empty() {
        return Ok(None);
    }
    let offsets = probe.committed(&layout.inputs)?;
    let names = |offset: &GroupOffset, changelog: &str| {
        // An aggregate always has one changelog, which its offset metadata does not list.
        let is_aggregate = layout.repair.is_aggregate && offset.offset > Some(0) && !offset.metadata.is_empty();
        is_aggregate || ChangelogIds::in_metadata(&offset.metadata).contains(changelog)
    };
    Ok(missing.into_iter().find(|changelog| offsets.iter().any(|offset| names(offset, changelog))).copied())
}
