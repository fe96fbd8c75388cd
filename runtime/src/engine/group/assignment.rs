//! The partitions that are currently assigned to this member, each with its state and task.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::runtime;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::engine::partition_state::{PartitionProgress, PartitionState};
use crate::engine::transactions::ProcessedOffset;
use crate::librdkafka::TopicId;
use crate::service::readiness::Stuck;

#[derive(Debug)]
pub(crate) struct AssignedPartition {
    pub(crate) partition_state: Arc<PartitionState>,
    pub(crate) task: JoinHandle<()>,
    /// Wakes the task, as a fetched record would.
    pub(crate) waker: Arc<Notify>,
    /// The topic id to commit with the task's offsets. It is always read before them, so it may be older, but not newer.
    pub(crate) topic_id: Option<TopicId>,
    /// Whether only a checkpoint shows which topic the offset of the assignment belongs to.
    pub(crate) is_unidentified: bool,
    /// The offset that was last stored in the client for committing.
    pub(crate) stored: Option<i64>,
    /// The committed offset and the log start offset, as the client knows them. The client does not see transactional
    /// commits, so with transactions `committed` stays at its value from the time of assignment.
    pub(crate) committed: Option<i64>,
    pub(crate) first: i64,
    /// The high watermark in the last fetch, and whether fetching is suspended because the prefetch queue is full.
    pub(crate) end: i64,
    pub(crate) is_full: bool,
    /// Whether the committed offset's metadata names this instance as the owner.
    pub(crate) is_announced: bool,
    /// Whether the group had no committed offset at the time of assignment, and `commit_log_starts` has not set one.
    pub(crate) lacks_offset: bool,
    progress_sample: Option<PartitionProgress>,
}

impl AssignedPartition {
    pub(crate) fn new(partition_state: Arc<PartitionState>, task: JoinHandle<()>, waker: Arc<Notify>) -> Self {
        let (stored, committed, progress_sample) = (None, None, None);
        Self {
            partition_state,
            task,
            waker,
            topic_id: None,
            is_unidentified: false,
            stored,
            committed,
            first: 0,
            end: -1,
            is_full: false,
            is_announced: false,
            lacks_offset: false,
            progress_sample,
        }
    }

    /// The number of unprocessed records if the partition ends at `end`. Without progress or a committed offset, the
    /// group starts at the log start offset.
    pub(crate) fn lag(&self, end: i64) -> i64 {
        let next = self.partition_state.next().or(self.committed).unwrap_or(0).max(self.first);
        self.partition_state.pack_sizes.records(next, end)
    }

    /// A request to commit an offset that no new record has moved.
    pub(crate) fn renewal(&self, topic: &'static str, end: i64) -> ProcessedOffset {
        let partition_state = Arc::clone(&self.partition_state);
        // The id would vouch for an offset that the task has not yet compared with its checkpoint.
        let topic_id = self.topic_id.filter(|_| !self.is_unidentified || partition_state.next().is_some());
        ProcessedOffset { partition_state, topic, topic_id, end, has_moved: false }
    }

    /// Whether the processed offset is below the committed one. A recreated or truncated topic restarts at a lower
    /// offset, and the client auto-commits only higher offsets.
    fn has_moved_backwards(&self) -> bool {
        self.partition_state.next().zip(self.committed).is_some_and(|(next, committed)| next < committed)
    }
}

/// All assigned partitions. Only the polling thread changes the assignment.
#[derive(Debug, Default)]
pub(crate) struct Assignment(HashMap<&'static str, HashMap<i32, AssignedPartition>>);

impl Assignment {
    pub(crate) fn insert(&mut self, topic: &'static str, partition: i32, owned: AssignedPartition) {
        self.0.entry(topic).or_default().insert(partition, owned);
    }

    pub(crate) fn remove(&mut self, list: &TopicPartitionList) -> Vec<(&'static str, i32, AssignedPartition)> {
        let listed = list.elements();
        let mut removed = Vec::new();
        for (topic, partitions) in &mut self.0 {
            for element in listed.iter().filter(|element| element.topic() == *topic) {
                removed
                    .extend(partitions.remove(&element.partition()).map(|owned| (*topic, element.partition(), owned)));
            }
        }
        removed
    }

    pub(crate) fn remove_all(&mut self) -> Vec<(&'static str, i32, AssignedPartition)> {
        let topics = self.0.drain();
        topics
            .flat_map(|(topic, all)| all.into_iter().map(move |(partition, owned)| (topic, partition, owned)))
            .collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&'static str, i32, &AssignedPartition)> {
        self.0.iter().flat_map(|(topic, all)| all.iter().map(|(partition, owned)| (*topic, *partition, owned)))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&'static str, i32, &mut AssignedPartition)> {
        self.0.iter_mut().flat_map(|(topic, all)| all.iter_mut().map(|(partition, owned)| (*topic, *partition, owned)))
    }

    pub(crate) fn partitions(&self) -> TopicPartitionList {
        let mut list = TopicPartitionList::new();
        for (topic, partition, _) in self.iter() {
            list.add_partition(topic, partition);
        }
        list
    }

    /// The partitions whose fetching is suspended, as a request for their end offsets.
    pub(crate) fn full_ends(&self) -> TopicPartitionList {
        let mut full = TopicPartitionList::new();
        for (topic, partition, _) in self.iter().filter(|(_, _, owned)| owned.is_full) {
            full.add_partition_offset(topic, partition, Offset::End).expect("`End` is an offset");
        }
        full
    }

    /// The partitions for which nothing has been committed since they were assigned.
    pub(crate) fn unannounced(&self) -> TopicPartitionList {
        let mut list = TopicPartitionList::new();
        let is_new = |owned: &AssignedPartition| {
            !owned.is_announced && owned.partition_state.is_idle() && owned.partition_state.next().is_none()
        };
        for (topic, partition, _) in self.iter().filter(|(_, _, owned)| is_new(owned)) {
            list.add_partition(topic, partition);
        }
        list
    }

    /// Notes the topics that the tasks read now. Returns whether a task has moved to a recreated topic.
    pub(crate) fn update_topic_ids(&mut self) -> bool {
        let mut has_changed = false;
        for (_, _, owned) in self.iter_mut() {
            let id = owned.partition_state.topic.id();
            if std::mem::replace(&mut owned.topic_id, id).is_some_and(|before| Some(before) != id) {
                (owned.stored, owned.committed, has_changed) = (None, None, true);
            }
        }
        has_changed
    }

    pub(crate) fn topic_id(&self, topic: &str, partition: i32) -> Option<TopicId> {
        self.0.get(topic)?.get(&partition)?.topic_id
    }

    /// The offsets that have moved since the last call. They are marked as stored.
    pub(crate) fn take_progress(&mut self) -> TopicPartitionList {
        let mut progress = TopicPartitionList::new();
        for (topic, partition, owned) in self.iter_mut() {
            let next = owned.partition_state.next();
            if let Some(offset) = next
                && owned.stored != next
            {
                owned.stored = next;
                add_offset(&mut progress, topic, partition, offset);
            }
        }
        progress
    }

    /// The offsets that the client would not auto-commit, because higher ones are committed.
    pub(crate) fn take_moved_backwards(&mut self) -> TopicPartitionList {
        let mut moved_backwards = TopicPartitionList::new();
        for (topic, partition, owned) in self.iter_mut().filter(|(_, _, owned)| owned.has_moved_backwards()) {
            let (next, committed) = (owned.partition_state.next(), owned.committed.take());
            tracing::warn!(
                topic,
                partition,
                committed,
                next,
                "the topic was recreated or truncated: its offsets have moved backwards"
            );
            add_offset(&mut moved_backwards, topic, partition, next.unwrap_or_default());
        }
        moved_backwards
    }

    /// The offsets of all partitions that have one, for renewing the commit.
    pub(crate) fn positions(&self) -> TopicPartitionList {
        let mut positions = TopicPartitionList::new();
        for (topic, partition, owned) in self.iter() {
            if let Some(offset) = owned.partition_state.next().or(owned.committed) {
                add_offset(&mut positions, topic, partition, offset);
            }
        }
        positions
    }

    /// The records whose handlers have been running for at least `limit`.
    pub(crate) fn stuck(&mut self, limit: Duration) -> Vec<Stuck> {
        let owned = self.iter_mut().filter_map(|(topic, partition, owned)| {
            let (offset, since) = owned.partition_state.stuck_at(&mut owned.progress_sample, limit)?;
            Some(Stuck { topic, partition, offset, since })
        });
        owned.collect()
    }

    /// Marks offsets that the client failed to store, so that they are stored again.
    pub(crate) fn forget_stored(&mut self, list: &TopicPartitionList) {
        for element in list.elements() {
            let owned = self.0.get_mut(element.topic()).and_then(|all| all.get_mut(&element.partition()));
            if let Some(owned) = owned {
                owned.stored = None;
            }
        }
    }
}

/// Waits for the tasks of revoked partitions to finish their current record, and aborts those that exceed `deadline`.
/// Blocks. `clock` is a runtime whose threads no handler can block.
pub(crate) fn finish(
    partitions: &mut [(&'static str, i32, AssignedPartition)],
    deadline: Duration,
    clock: &runtime::Handle,
) {
    if partitions.is_empty() {
        return;
    }
    for (_, _, owned) in partitions.iter() {
        owned.partition_state.halt();
    }
    clock.block_on(async {
        let all = async {
            for (_, _, owned) in partitions.iter_mut() {
                // A task panics only on a bug in this crate; its earlier progress still counts.
                (&mut owned.task).await.ok();
            }
        };
        if timeout(deadline, all).await.is_err() {
            for (topic, partition, owned) in partitions.iter().filter(|(_, _, owned)| !owned.task.is_finished()) {
                tracing::warn!(
                    topic,
                    partition,
                    "a record was still being processed after {deadline:?}; it will be redelivered"
                );
                owned.partition_state.lose();
                owned.task.abort();
            }
        }
    });
}

/// Adds an absolute offset to a list. An error, which only a logical offset can cause, is logged.
pub(crate) fn add_offset(list: &mut TopicPartitionList, topic: &str, partition: i32, offset: i64) {
    if let Err(error) = list.add_partition_offset(topic, partition, Offset::Offset(offset)) {
        tracing::error!(topic, partition, offset, "cannot commit the offset: {error}");
    }
}
