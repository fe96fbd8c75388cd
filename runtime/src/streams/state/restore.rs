//! Restores the state of an assigned partition from its changelogs. The restore starts from a standby replica, a
//! checkpoint on disk or a snapshot, if one exists.
//!
//! A changelog is read up to its end offset at the time of the assignment. That includes open transactions, which the
//! restore waits for. The state then matches the committed offsets of the partition's inputs.

mod changelog_read;

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use tokio::sync::{Semaphore, watch};
use tokio::task::yield_now;
use tokio::time::timeout;

use super::changelog::Changelogs;
use super::changelog_reader::{ChangelogSource, KafkaChangelogs, LogExtent};
use super::disk::directory::StateDirectory;
use super::disk::is_repaired_by_rebuild;
use super::extents::SharedLookup;
use super::local::position_of;
use super::snapshot::{ChangelogPosition, Snapshot, Snapshots};
use super::standby::Replica;
use super::store::{IncompatibleState, Store};
use crate::client::standalone::StandaloneConsumer;
use crate::engine::partition_state::PartitionState;
use crate::engine::worker::TaskContext;
use crate::librdkafka::{TopicId, TopicIds};
use crate::service::backoff::Backoff;
use crate::service::readiness::{Need, Readiness};
use crate::service::{ServiceError, Shutdown};
use crate::streams::checkpoint::{CheckpointGuard, LogIdentity, TaskCheckpoint};
use crate::streams::watermark::checkpoint::Checkpointed;
use changelog_read::{ChangelogRead, Search};

/// How many partitions are restored concurrently. Each has its own client.
const MAX_CONCURRENT_PARTITIONS: usize = 4;
/// How many records of a snapshot are loaded in one batch.
const BATCH_SIZE: usize = 1000;
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The offset up to which each changelog has been applied. A changelog whose position is unknown has no entry.
pub(crate) type RestorePositions = Vec<(&'static str, ChangelogPosition)>;

/// The result of a restore. It is empty if the partition was halted, or if the changelogs are in memory.
#[derive(Debug, Default)]
pub(crate) struct Restored {
    pub(crate) positions: RestorePositions,
    /// The changelog partition of each store.
    pub(crate) logs: Vec<LogIdentity>,
}

/// The clients, local files and limits that the restores of a service share.
pub(crate) struct ClusterChangelogs {
    /// `None` for a simulated cluster.
    config: Option<ClientConfig>,
    source: Box<dyn ChangelogSource>,
    /// The snapshots of stores in memory, and the directory of stores on disk. Both need a state directory.
    pub(crate) snapshots: Option<Arc<Snapshots>>,
    pub(crate) directory: Option<StateDirectory>,
    /// The shutdown signal of the service, if it maintains standby replicas.
    pub(crate) has_standby: Option<Shutdown>,
    pub(crate) guard: Option<Arc<CheckpointGuard>>,
    /// Restores wait until its sender is dropped. The service is ready meanwhile, so that a rollout starts more instances.
    pub(crate) held_until: Option<watch::Receiver<()>>,
    lookup: SharedLookup,
    permits: Semaphore,
    readiness: Arc<Readiness>,
    /// How many partitions are being restored or are queued for a restore.
    waiting: AtomicUsize,
}

impl ClusterChangelogs {
    pub(crate) fn new(config: ClientConfig, snapshots: Option<Arc<Snapshots>>, readiness: Arc<Readiness>) -> Self {
        let source = KafkaChangelogs { config: config.clone() };
        Self { config: Some(config), ..Self::of(Box::new(source), snapshots, readiness) }
    }

    pub(crate) fn of(
        source: Box<dyn ChangelogSource>,
        snapshots: Option<Arc<Snapshots>>,
        readiness: Arc<Readiness>,
    ) -> Self {
        let (config, permits, waiting) = (None, Semaphore::new(MAX_CONCURRENT_PARTITIONS), AtomicUsize::new(0));
        Self {
            config,
            source,
            snapshots,
            directory: None,
            has_standby: None,
            guard: None,
            held_until: None,
            lookup: SharedLookup::default(),
            permits,
            readiness,
            waiting,
        }
    }

    /// Maintains standby replicas until the service shuts down.
    pub(crate) fn with_standby(self, shutdown: Shutdown) -> Self {
        Self { has_standby: Some(shutdown), ..self }
    }

    /// Sets the guard with which tasks write and verify checkpoints.
    pub(crate) fn with(self, guard: Option<Arc<CheckpointGuard>>) -> Self {
        Self { guard, ..self }
    }

    pub(crate) fn config(&self) -> Option<&ClientConfig> {
        self.config.as_ref()
    }

    fn report_waiting(&self) {
        if self.held_until.as_ref().is_none_or(|hold| hold.has_changed().is_err()) {
            self.readiness.set_waiting(Need::State, "restoring state from the changelogs");
        }
    }
}

/// Marks a partition whose state is not restored yet. The service is not ready while any such marker exists.
pub(crate) struct RestoreInProgress(Arc<ClusterChangelogs>);

impl RestoreInProgress {
    /// Must be called before the partition can be reported as running.
    pub(crate) fn begin(changelogs: &Changelogs) -> Option<Self> {
        let Changelogs::Cluster(cluster) = changelogs else { return None };
        cluster.waiting.fetch_add(1, Ordering::AcqRel);
        cluster.report_waiting();
        Some(Self(Arc::clone(cluster)))
    }
}

impl Drop for RestoreInProgress {
    fn drop(&mut self) {
        if self.0.waiting.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.readiness.mark_met(Need::State);
            // Another restore may have started since the decrement.
            if self.0.waiting.load(Ordering::Acquire) > 0 {
                self.0.report_waiting();
            }
        }
    }
}

/// Restores the empty `state` to the last commit of a partition, unless the partition is halted first. Starts from the
/// standby replica, if there is one. Returns the changelog positions that the state has reached.
pub(crate) async fn restore(
    changelogs: &Changelogs,
    replica: Option<Replica>,
    state: &mut Checkpointed,
    partition_state: &PartitionState,
    task_context: &TaskContext,
) -> Result<Restored, ServiceError> {
    let cluster = match changelogs {
        Changelogs::Memory(memory) => {
            let put = |topic: &str, key: &[u8], value: Option<&[u8]>, time| {
                of_store(state, topic, |store| store.restore(key, value, time))
            };
            return memory.each(partition_state.partition(), put).map(|()| Restored::default());
        }
        Changelogs::Cluster(cluster) => cluster,
    };
    if let Some(mut hold) = cluster.held_until.clone() {
        tokio::select! {
            _ = hold.changed() => cluster.report_waiting(),
            () = partition_state.halted() => return Ok(Restored::default()),
        }
    }
    let mut topics = Vec::new();
    state.each(&mut |topic, _| topics.push(topic));
    let extents = tokio::select! {
        biased;
        extents = cluster.lookup.get(cluster.config(), &topics, partition_state.partition()) => extents,
        () = partition_state.halted() => return Ok(Restored::default()),
    };
    let queued_at = Instant::now();
    let _permit = tokio::select! {
        // The semaphore is never closed.
        permit = cluster.permits.acquire() => permit.ok(),
        () = partition_state.halted() => return Ok(Restored::default()),
    };
    if state.needs_disk() && cluster.directory.is_none() {
        super::local::warn_of_missing_directory();
    }
    let (mut backoff, mut origin) = (Backoff::startup(), Origin::default());
    // During a long wait, the start of a changelog may have moved.
    origin.extents = extents.filter(|_| queued_at.elapsed() < REQUEST_TIMEOUT);
    if let Some(replica) = replica {
        origin.has_replica = !replica.positions.is_empty();
        (*state, origin.positions) = (replica.state, replica.positions);
    }
    while !partition_state.is_halted() {
        let outcome =
            match PartitionRestore::begin(cluster, (&topics, partition_state.partition()), state, &mut origin).await {
                Ok(Ok(reading)) => Ok(reading.finish(&*cluster.source, state, (partition_state, task_context)).await?),
                Ok(Err(error)) => Ok(Err(error)),
                Err(error) => Err(error),
            };
        if let Ok(Err(error)) = &outcome
            && let Some(Misread(changelog)) = error.get_ref().and_then(|cause| cause.downcast_ref())
        {
            tracing::info!(partition = partition_state.partition(), "{error}");
            state.discard_disks();
            (*state, origin) = (state.restarted(changelog), Origin { is_discarded: true, ..Origin::default() });
            continue;
        }
        match outcome {
            Ok(Ok(restored)) => return Ok(restored),
            Ok(Err(error)) if origin.is_discarded || !is_repaired_by_rebuild(&error) => {
                return Err(ServiceError::Disk(error));
            }
            Ok(Err(error)) => {
                tracing::info!(
                    "restoring from the start of the changelogs, because the local state is unusable: {error}"
                );
                state.discard_disks();
                (*state, origin) =
                    (Checkpointed::new(state.state_type), Origin { is_discarded: true, ..Origin::default() });
                continue;
            }
            Err(error) => {
                let reason =
                    format!("waiting to restore the state of partition {}: {error}", partition_state.partition());
                if task_context.readiness.set_waiting(Need::State, &reason) {
                    tracing::warn!("{reason}");
                }
            }
        }
        timeout(backoff.pause(), partition_state.halted()).await.ok();
    }
    Ok(Restored::default())
}

/// The local state that a restore starts from.
#[derive(Default)]
struct Origin {
    /// The changelog positions of a standby replica, or of checkpoints on disk.
    positions: RestorePositions,
    has_replica: bool,
    /// Set once local state has proved unusable. No local state is used after that.
    is_discarded: bool,
    /// The offset ranges for the first attempt, if they are already known.
    extents: Option<Vec<LogExtent>>,
}

/// The error that restarts a restore, which then uses the schemas and the identity that it has already found.
#[derive(Debug, thiserror::Error)]
#[error("restoring the state again, because later records of `{0}` change how its earlier values must be read")]
struct Misread(&'static str);

/// The error that makes a restore discard the local state.
fn unusable(reason: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason.to_string())
}

/// Calls `put` with the store of a changelog.
pub(crate) fn of_store(
    state: &mut Checkpointed,
    changelog: &str,
    mut put: impl FnMut(&mut dyn Store) -> Result<(), IncompatibleState>,
) -> Result<(), ServiceError> {
    let mut outcome = Ok(());
    state.each(&mut |own, store| {
        if own == changelog {
            outcome = put(store);
        }
    });
    outcome.map_err(|_| ServiceError::Foreign { topic: changelog.to_owned() })
}

struct PartitionRestore {
    logs: Vec<ChangelogRead>,
    /// The value to return once all changelogs are read.
    restored: Restored,
    /// The kind of local state that the restore starts from, for the log; `None` for snapshots or an empty state.
    origin: Option<&'static str>,
}

impl PartitionRestore {
    /// The inner error means that the local state is unusable.
    async fn begin(
        cluster: &ClusterChangelogs,
        (topics, partition): (&[&'static str], i32),
        state: &mut Checkpointed,
        origin: &mut Origin,
    ) -> Result<io::Result<Self>, KafkaError> {
        let extents = match origin.extents.take() {
            Some(extents) => extents,
            None => cluster.source.extents(topics, partition).await?,
        };
        if let Some(directory) = &cluster.directory {
            match state.open_disks(directory, partition, if origin.is_discarded { &[] } else { &extents }) {
                Ok(positions) => origin.positions.extend(positions),
                Err(error) => return Ok(Err(error)),
            }
        }
        let (mut logs, mut restored) = (Vec::new(), Restored::default());
        for (LogExtent { topic, id, first, end }, disk) in extents.into_iter().zip(&state.disks) {
            restored.logs.push(LogIdentity { topic: id, start: first });
            restored.positions.extend(id.map(|id| (topic, ChangelogPosition { topic: id, next: end })));
            let copied = position_of(&origin.positions, topic);
            if copied
                .is_some_and(|copied| copied.topic != id.unwrap_or_default() || !(first..=end).contains(&copied.next))
            {
                return Ok(Err(unusable("the changelog topics were recreated")));
            }
            if first == end {
                continue;
            }
            let files =
                cluster.snapshots.as_ref().filter(|_| disk.is_none() && !origin.has_replica && !origin.is_discarded);
            let snapshot = id.zip(files).and_then(|(id, all)| all.open(topic, partition, id));
            let snapshot = snapshot.filter(|snapshot| (first..=end).contains(&snapshot.next));
            let next = snapshot.as_ref().map(|snapshot| snapshot.next).or(copied.map(|copied| copied.next));
            let has_local_state = next.is_some();
            let (next, skipped_from) = (next.unwrap_or(first), next.filter(|next| *next > first).map(|_| first));
            let (incompatible, search) = (HashSet::new(), Search::of(state, topic));
            logs.push(ChangelogRead {
                topic,
                id,
                snapshot,
                changes: None,
                end,
                next,
                skipped_from,
                has_local_state,
                rewritten_from: None,
                incompatible,
                search,
            });
        }
        for log in &mut logs {
            log.start_with_identity(state);
        }
        let mut unread: Vec<&mut ChangelogRead> = logs.iter_mut().filter(|log| log.next < log.end).collect();
        if !unread.is_empty() {
            let from = unread.iter().map(|log| (log.topic, log.next)).collect();
            let opened = cluster.source.open(from, partition).await?;
            unread.iter_mut().zip(opened).for_each(|(log, changes)| log.changes = Some(changes));
        }
        let name = if origin.has_replica { "a standby replica" } else { "a checkpoint on disk" };
        Ok(Ok(Self { logs, restored, origin: (!origin.positions.is_empty()).then_some(name) }))
    }

    /// The inner error means that the local state is unusable or cannot be written, and must be dropped.
    async fn finish(
        mut self,
        source: &dyn ChangelogSource,
        state: &mut Checkpointed,
        (partition_state, task_context): (&PartitionState, &TaskContext),
    ) -> Result<io::Result<Restored>, ServiceError> {
        let (started_at, mut found, mut read) = (Instant::now(), 0, 0);
        for log in &mut self.logs {
            if let Some(snapshot) = log.snapshot.take() {
                match load(snapshot, log.topic, state, partition_state).await? {
                    Ok(records) => found += records,
                    Err(error) => return Ok(Err(unusable(error))),
                }
            }
            let records = log.read(source, state, (partition_state, task_context)).await;
            if records.is_ok() {
                log.find_identity(source, state, (partition_state, task_context)).await?;
            }
            if let Err(error) = state.check_disks() {
                return Ok(Err(error));
            }
            if state.is_misread(log.topic) && !partition_state.is_halted() {
                return Ok(Err(io::Error::other(Misread(log.topic))));
            }
            read += records?;
        }
        if partition_state.is_halted() {
            return Ok(Ok(Restored::default()));
        }
        // Local state would hide lost changelog records until the partition moves to an instance without that state.
        if (found > 0 || self.origin.is_some()) && !TaskCheckpoint::is_current(state, &self.restored.logs) {
            return Ok(Err(unusable("changelog records were deleted after it was saved")));
        }
        if found + read > 0 || self.origin.is_some() {
            let (partition, took) = (partition_state.partition(), started_at.elapsed());
            let mut before = self.origin.map(|origin| format!("{origin} and ")).unwrap_or_default();
            before.extend((found > 0).then(|| format!("snapshots ({found} keys) and ")));
            tracing::info!(partition, "restored state from {before}{read} changelog records in {took:?}");
        }
        Ok(Ok(self.restored))
    }
}

/// Loads a snapshot into its store. Returns the number of records.
async fn load(
    mut snapshot: Snapshot,
    topic: &str,
    state: &mut Checkpointed,
    partition_state: &PartitionState,
) -> Result<io::Result<u64>, ServiceError> {
    let (mut records, mut outcome) = (0, Ok(true));
    of_store(state, topic, |store| {
        store.expect(snapshot.keys);
        Ok(())
    })?;
    while matches!(outcome, Ok(true)) && !partition_state.is_halted() {
        of_store(state, topic, |store| {
            for _ in 0..BATCH_SIZE {
                match snapshot.next() {
                    Ok(Some(entry)) => {
                        if store.load(entry.key, entry.value, entry.time).is_err() {
                            outcome = Err(io::Error::other("the snapshot was written by another version of the flow"));
                            break;
                        }
                    }
                    end => {
                        outcome = end.map(|_| false);
                        break;
                    }
                }
                records += 1;
            }
            Ok(())
        })?;
        yield_now().await;
    }
    of_store(state, topic, |store| {
        store.loaded();
        Ok(())
    })?;
    Ok(outcome.map(|_| records))
}

/// Fetches the ids of topics. Older clusters have no topic ids.
pub(crate) fn ids(client: &StandaloneConsumer, topics: &[&str]) -> Result<HashMap<String, TopicId>, KafkaError> {
    let described = TopicIds::fetch(client.client(), topics, REQUEST_TIMEOUT);
    if described.len() < topics.len() {
        return Err(KafkaError::MetadataFetch(RDKafkaErrorCode::OperationTimedOut));
    }
    Ok(described.into_iter().filter_map(|(topic, id)| Some((topic, id.filter(|id| *id != (0, 0))?))).collect())
}
