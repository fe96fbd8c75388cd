//! Standby replicas of the state of other instances, so that a failover needs almost no restore.
//!
//! An instance with `standby` follows the changelogs of all partitions that are not assigned to it. When a partition is
//! assigned, its task starts from the replica, and reads only the remaining changelog records.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::mem::replace;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::error::KafkaError;
use rdkafka::topic_partition_list::Offset;

use super::changelog_reader::LogExtent;
use super::disk::checkpoint::Sealed;
use super::extents;
use super::identity::describes_values;
use super::local::{position_of, service_error};
use super::restore::{ClusterChangelogs, RestorePositions, ids, of_store};
use super::rewrite_start;
use super::snapshot::{ChangelogPosition, MAX_SNAPSHOT_AGE};
use crate::client::follower::{Followed, FollowedBatch, Follower};
use crate::client::prefetch::Prefetch;
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::librdkafka::TopicId;
use crate::record::error::Chain;
use crate::service::backoff::Backoff;
use crate::service::{ServiceError, Shutdown};
use crate::streams::erased::StateType;
use crate::streams::operator::global_table::follow::count;
use crate::streams::watermark::checkpoint::Checkpointed;

/// The pause between polls while no changes arrive.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const METADATA_INTERVAL: Duration = Duration::from_secs(30);

pub(crate) struct StandbyReplicas {
    state_type: StateType,
    cluster: Arc<ClusterChangelogs>,
    shutdown: Shutdown,
    slots: Mutex<ReplicaSlots>,
}

/// For each partition, whether it is active in this instance or a standby.
struct ReplicaSlots {
    of: HashMap<i32, ReplicaSlot>,
    /// Incremented whenever a partition changes between active and standby.
    generation: u64,
    /// When the cluster last responded.
    last_response: Instant,
}

#[expect(clippy::large_enum_variant, reason = "there is one for each partition, and most are replicas")]
enum ReplicaSlot {
    /// Active in this instance, since this generation.
    Active(u64),
    /// Assigned to another instance, or to none.
    Standby(Replica),
}

/// The state of a partition, and the changelog positions that it has reached.
pub(crate) struct Replica {
    pub(crate) state: Checkpointed,
    pub(crate) positions: RestorePositions,
    /// The changelogs that were already searched for schemas. As in a restore, an unreadable value starts a search.
    searched: Vec<&'static str>,
    /// For each changelog, the keys whose latest values are unreadable. After a migration or a replay, later records
    /// replace them. Until then, no restore may start from the replica.
    incompatible: HashMap<&'static str, HashSet<Vec<u8>>>,
    /// The offset from which a migration has written every key of a changelog again.
    rewritten_from: HashMap<&'static str, i64>,
}

/// Marks a partition as active in this instance until it is dropped.
pub(crate) struct ActivePartition {
    replicas: Arc<StandbyReplicas>,
    partition: i32,
    generation: u64,
}

impl StandbyReplicas {
    fn slots(&self) -> MutexGuard<'_, ReplicaSlots> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks a partition as active, and takes its replica.
    pub(crate) fn take(self: &Arc<Self>, partition: i32) -> (ActivePartition, Option<Replica>) {
        let mut slots = self.slots();
        slots.generation += 1;
        let generation = slots.generation;
        let replica = match slots.of.insert(partition, ReplicaSlot::Active(generation)) {
            Some(ReplicaSlot::Standby(replica)) => Some(replica),
            _ => None,
        };
        // Closing the files of a replica can block.
        drop(slots);
        let replica = replica.filter(|replica| replica.incompatible.values().all(HashSet::is_empty));
        (ActivePartition { replicas: Arc::clone(self), partition, generation }, replica)
    }
}

impl ActivePartition {
    /// Turns the state of a revoked partition into a standby replica. Returns `replica` instead during a shutdown.
    pub(crate) fn leave(self, replica: Replica) -> Option<Replica> {
        if self.replicas.shutdown.is_set() {
            return Some(replica);
        }
        // After an interrupted restore the positions are unknown. Such a replica would be treated as empty, and a
        // snapshot would be loaded on top of it.
        if !replica.positions.is_empty() {
            self.replicas.slots().of.insert(self.partition, ReplicaSlot::Standby(replica));
        }
        None
    }
}

impl Drop for ActivePartition {
    fn drop(&mut self) {
        let mut slots = self.replicas.slots();
        slots.generation += 1;
        if matches!(slots.of.get(&self.partition), Some(ReplicaSlot::Active(generation)) if *generation == self.generation)
        {
            slots.of.remove(&self.partition);
        }
    }
}

impl StandbyReplicas {
    /// Starts the thread that maintains the replicas until the service shuts down.
    pub(crate) fn begin(state_type: StateType, cluster: &Arc<ClusterChangelogs>, shutdown: &Shutdown) -> Arc<Self> {
        let slots = Mutex::new(ReplicaSlots { of: HashMap::new(), generation: 0, last_response: Instant::now() });
        let replicas = Arc::new(Self { state_type, cluster: Arc::clone(cluster), shutdown: shutdown.clone(), slots });
        let Some(config) = cluster.config().cloned() else { return replicas };
        let follower = Arc::clone(&replicas);
        // The client sometimes blocks, which must not delay active partitions.
        if let Err(error) = thread::Builder::new().name("standby".to_owned()).spawn(move || follower.follow(&config)) {
            tracing::warn!("cannot start standby replicas, so state will be restored on assignment: {error}");
        }
        replicas
    }

    /// The offset ranges of each partition's changelogs. They are fetched only to validate a checkpoint on disk.
    fn extents(
        &self,
        client: &StandaloneConsumer,
        topics: &[&'static str],
        partitions: i32,
    ) -> Result<Vec<Vec<LogExtent>>, KafkaError> {
        let needs_disk = Checkpointed::new(self.state_type).needs_disk();
        let needed = |partition| {
            let is_needed = needs_disk && !self.slots().of.contains_key(&partition);
            if is_needed { extents::of_partition(topics, partition) } else { Vec::new() }
        };
        let requested: Vec<_> = (0..partitions).map(needed).collect();
        let mut found = extents::fetch(client, &requested.concat())?.into_iter();
        Ok(requested.iter().map(|logs| found.by_ref().take(logs.len()).collect()).collect())
    }

    fn follow(&self, config: &ClientConfig) {
        let topics = self.state_type.changelogs();
        let mut backoff = Backoff::startup();
        while !topics.is_empty() && !self.shutdown.is_set() {
            match StandbyFollower::begin(self, config, &topics) {
                Ok(follower) => match follower.and_then(|follower| follower.run(self)) {
                    Ok(()) => backoff = Backoff::startup(),
                    Err(ServiceError::CorruptStore(error)) => {
                        tracing::warn!("rebuilding a state store of a standby replica from its changelog: {error}");
                        thread::sleep(backoff.pause());
                    }
                    Err(error) => {
                        self.slots().drop_replicas();
                        let error = Chain(&error);
                        return tracing::warn!(
                            "stopped standby replicas, so state will be restored on assignment: {error}"
                        );
                    }
                },
                Err(error) => {
                    tracing::debug!("cannot follow the changelogs for standby replicas yet: {error}");
                    thread::sleep(backoff.pause());
                }
            }
        }
    }
}

impl ReplicaSlots {
    /// Records that the cluster has responded, and drops the replicas if it was unreachable for too long.
    fn record_response(&mut self) {
        if replace(&mut self.last_response, Instant::now()).elapsed() > MAX_SNAPSHOT_AGE {
            // The tombstones of keys that were deleted meanwhile may have been compacted away.
            self.drop_replicas();
        }
    }

    fn drop_replicas(&mut self) {
        self.of.retain(|_, slot| matches!(slot, ReplicaSlot::Active(_)));
        self.generation += 1;
    }
}

/// Reads the changelogs of the standby partitions. A new follower starts whenever that set of partitions changes, so
/// that records fetched for an old replica are never applied to a new one.
struct StandbyFollower {
    client: Arc<StandaloneConsumer>,
    logs: Vec<FollowedLog>,
    count: i32,
    /// The generation of the slots when this follower was created.
    generation: u64,
}

struct FollowedLog {
    follower: Follower,
    id: TopicId,
    /// Whether the changelog is being searched for schemas. Meanwhile the replica stays at the first unreadable value.
    is_searching: bool,
}

impl StandbyFollower {
    fn begin(
        replicas: &StandbyReplicas,
        config: &ClientConfig,
        topics: &[&'static str],
    ) -> Result<Result<Self, ServiceError>, KafkaError> {
        let client = Arc::new(QuietContext::consumer(config)?);
        let count = count(&client, topics[0])?;
        let ids = ids(&client, topics)?;
        let mut starts = Vec::new();
        let extents = replicas.extents(&client, topics, count)?;
        let mut slots = replicas.slots();
        slots.record_response();
        let generation = slots.generation;
        for (partition, extents) in (0..count).zip(extents) {
            let slot = match slots.of.entry(partition) {
                Entry::Occupied(slot) => slot.into_mut(),
                Entry::Vacant(slot) => match Replica::open(replicas, partition, &extents) {
                    Ok(replica) => slot.insert(ReplicaSlot::Standby(replica)),
                    Err(error) => return Ok(Err(error)),
                },
            };
            let ReplicaSlot::Standby(replica) = slot else { continue };
            for topic in topics {
                let mark = replica.positions.iter().find(|(of, _)| of == topic);
                let next = mark.map_or(Offset::Beginning, |(_, mark)| Offset::Offset(mark.next));
                starts.push((*topic, partition, next));
            }
        }
        drop(slots);
        let logs = Follower::start(&client, &starts, Some(&Prefetch::within(config)))?.into_iter().map(|follower| {
            FollowedLog { id: ids.get(follower.topic).copied().unwrap_or_default(), follower, is_searching: false }
        });
        Ok(Ok(Self { logs: logs.collect(), client, count, generation }))
    }

    /// Returns when the set of standby partitions changes, or when a search for schemas has ended.
    fn run(mut self, replicas: &StandbyReplicas) -> Result<(), ServiceError> {
        let mut refreshed_at = Instant::now();
        while !replicas.shutdown.is_set() && replicas.slots().generation == self.generation {
            self.client.poll(Duration::ZERO);
            let mut has_received = false;
            for log in &mut self.logs {
                let Some(batch) = log.follower.take() else { continue };
                has_received = true;
                let mut slots = replicas.slots();
                if slots.generation != self.generation {
                    return Ok(());
                }
                let Some(ReplicaSlot::Standby(replica)) = slots.of.get_mut(&log.follower.partition) else { continue };
                match replica.put(log, &batch) {
                    Ok(true) if replica.state.is_misread(log.follower.topic) => return replica.restart(replicas, log),
                    Ok(true) if log.is_searching => return Ok(()),
                    Ok(_) => {}
                    Err(error) => {
                        // Closing the replica's files can block, so release the lock that an assignment needs first.
                        let faulty = slots.of.remove(&log.follower.partition);
                        drop(slots);
                        drop(faulty);
                        return Err(error);
                    }
                }
            }
            if has_received {
                continue;
            }
            thread::sleep(POLL_INTERVAL);
            if refreshed_at.elapsed() > METADATA_INTERVAL && !self.logs.is_empty() {
                refreshed_at = Instant::now();
                if let Ok(count) = count(&self.client, self.logs[0].follower.topic) {
                    replicas.slots().record_response();
                    if count != self.count {
                        return Ok(());
                    }
                }
            }
        }
        Ok(())
    }
}

impl Replica {
    pub(crate) fn new(state: Checkpointed, positions: RestorePositions) -> Self {
        Self { state, positions, searched: Vec::new(), incompatible: HashMap::new(), rewritten_from: HashMap::new() }
    }

    /// Opens a replica, starting from the checkpoints of its on-disk stores.
    fn open(replicas: &StandbyReplicas, partition: i32, changelogs: &[LogExtent]) -> Result<Self, ServiceError> {
        let open = |changelogs| {
            let mut state = Checkpointed::new(replicas.state_type);
            let positions = match &replicas.cluster.directory {
                Some(directory) => state.open_disks(directory, partition, changelogs).map_err(ServiceError::Disk)?,
                None => RestorePositions::new(),
            };
            Ok(Self::new(state, positions))
        };
        open(changelogs).or_else(|_| open(&[]))
    }

    /// Empties the replica, which then reads its changelogs again with the schemas and identities found so far.
    fn restart(&mut self, replicas: &StandbyReplicas, log: &FollowedLog) -> Result<(), ServiceError> {
        self.state.discard_disks();
        *self = Self::new(self.state.restarted(log.follower.topic), RestorePositions::new());
        let Some(directory) = &replicas.cluster.directory else { return Ok(()) };
        self.state.open_disks(directory, log.follower.partition, &[]).map(drop).map_err(ServiceError::Disk)
    }

    /// Applies a batch. Returns whether the end of the changelog, or of a search for schemas, has been reached.
    fn put(&mut self, log: &mut FollowedLog, batch: &FollowedBatch) -> Result<bool, ServiceError> {
        let (topic, id) = (log.follower.topic, log.id);
        let index = self.positions.iter().position(|(of, _)| *of == topic).unwrap_or_else(|| {
            self.positions.push((topic, ChangelogPosition { topic: id, next: 0 }));
            self.positions.len() - 1
        });
        let (next, mut is_at_end) = (&mut self.positions[index].1.next, false);
        let incompatible = self.incompatible.entry(topic).or_default();
        of_store(&mut self.state, topic, |store| {
            for followed in batch.iter() {
                match followed {
                    Followed::Record(record) => {
                        let (key, time) = (record.key().unwrap_or_default(), record.timestamp().unwrap_or_default());
                        if log.is_searching {
                            let start = rewrite_start::offset(key, record.value(), Some(id));
                            self.rewritten_from.extend(start.map(|offset| (topic, offset)));
                            describes_values(key).then(|| store.restore(key, record.value(), time).ok());
                            continue;
                        }
                        *next = record.offset() + 1;
                        match store.restore(key, record.value(), time) {
                            Ok(()) if incompatible.is_empty() => {}
                            Ok(()) => drop(incompatible.remove(key)),
                            Err(_) if self.rewritten_from.get(topic).is_some_and(|from| record.offset() < *from) => {}
                            Err(_) if self.searched.contains(&topic) => drop(incompatible.insert(key.to_vec())),
                            Err(_) => (*next, log.is_searching) = (record.offset(), true),
                        }
                    }
                    Followed::End(_) if log.is_searching => self.searched.push(topic),
                    Followed::End(end) => (*next, is_at_end) = (end.max(*next), true),
                }
            }
            Ok(())
        })?;
        let is_readable = incompatible.is_empty();
        if is_readable {
            incompatible.shrink_to_fit();
        } else if is_at_end && !self.state.is_misread(topic) {
            return Err(ServiceError::Foreign { topic: topic.to_owned() });
        }
        let has_searched = log.is_searching && self.searched.contains(&topic);
        if has_searched {
            self.state.end_schema_search(topic);
        }
        if is_at_end {
            self.state.mark_complete(topic);
        }
        let position = position_of(&self.positions, topic).filter(|_| is_readable);
        self.state.seal_due(|changelog| (changelog == topic).then_some(position)).into_iter().for_each(Sealed::flush);
        self.state.check_disks().map(|()| is_at_end || has_searched).map_err(service_error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::readiness::Readiness;
    use crate::streams::erased::Stateless;

    /// Revokes a partition with these positions. Returns whether its next assignment finds a replica.
    fn has_replica(positions: RestorePositions) -> bool {
        let cluster = Arc::new(ClusterChangelogs::new(ClientConfig::new(), None, Arc::new(Readiness::new())));
        let slots = Mutex::new(ReplicaSlots { of: HashMap::new(), generation: 0, last_response: Instant::now() });
        let state_type = StateType::of::<Stateless>();
        let replicas = Arc::new(StandbyReplicas { state_type, cluster, shutdown: Shutdown::new(), slots });
        let replica = Replica::new(Checkpointed::new(state_type), positions);
        assert!(replicas.take(0).0.leave(replica).is_none());
        replicas.take(0).1.is_some()
    }

    #[test]
    fn state_becomes_a_replica_only_if_its_positions_are_known() {
        assert!(has_replica(vec![("counts-changelog", ChangelogPosition { topic: (1, 1), next: 7 })]));
        assert!(!has_replica(RestorePositions::new()));
    }
}
