//! Decides which offsets a member commits outside of its tasks' transactions, and stores, renews and commits them.

use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList, TopicPartitionListElem};

use super::{Client, Member, REQUEST_TIMEOUT};
use crate::engine::group::assignment::{self, AssignedPartition};
use crate::engine::group::checkpointer::GroupOffset;
use crate::librdkafka::TopicId;

impl Member {
    /// The offsets that remain to be committed for partitions whose tasks have ended. A topic may have been recreated
    /// since its id was last polled, and an offset of the old topic would skip records of the new one.
    pub(super) fn last_offsets(
        &self,
        client: &Client,
        partitions: &[(&'static str, i32, AssignedPartition)],
    ) -> TopicPartitionList {
        let mut offsets = TopicPartitionList::new();
        let ids = self.refresh_topic_ids(client);
        for (topic, partition, owned) in partitions {
            // The topic is deleted. Commit nothing, because it may be recreated before the commit arrives.
            if ids.get(*topic) == Some(&None) {
                discard_stored_offset(client, topic, *partition);
                continue;
            }
            let identity = owned.partition_state.topic.clone();
            let (offset, id) = if identity.is_outdated() {
                (Some(0), identity.newest())
            } else {
                (owned.partition_state.next().filter(|_| self.transactions.is_none()), identity.id())
            };
            if let Some(offset) = offset {
                assignment::add_offset(&mut offsets, topic, *partition, offset);
                offsets
                    .find_partition(topic, *partition)
                    .iter_mut()
                    .for_each(|element| self.describe_offset(element, id));
            }
        }
        offsets
    }

    /// A committed offset, unless it belongs to a deleted topic of the same name.
    pub(in crate::engine::group) fn valid_offset(&self, committed: &TopicPartitionListElem<'_>) -> Option<i64> {
        let mut offset = GroupOffset::of(committed, &self.offset_metadata.topic_ids);
        offset.discard_if_stale(self.histories.get(committed.topic())?.newest());
        offset.offset
    }

    /// Commits at once when a task has moved to a recreated topic. The brokers have deleted the old topic's offset,
    /// and without one, a service with `start: latest` would skip the new topic's records after a restart.
    pub(super) fn commit_recreated(&self, client: &Client) {
        let has_changed = self.assignment().update_topic_ids();
        if has_changed {
            self.renew(client);
        }
    }

    /// Stores the tasks' offsets in the client, which auto-commits them and retries failed commits. An explicit
    /// asynchronous commit would fail silently, because librdkafka reports only its own commits to the callback.
    pub(super) fn store_progress(&self, client: &Client) {
        if self.transactions.is_some() {
            return;
        }
        let (progress, moved_backwards) = {
            let mut assignment = self.assignment();
            (assignment.take_progress(), assignment.take_moved_backwards())
        };
        if progress.count() > 0
            && let Err(error) = self.store(client, &progress)
        {
            self.assignment().forget_stored(&progress);
            tracing::debug!(group = self.group, "cannot store offsets: {error}");
        }
        // If this commit fails, the next statistics report the higher offset again, which triggers a retry.
        self.commit_in_background(client, &moved_backwards);
    }

    /// The committed offsets of the topics that no other service reads.
    pub(super) fn internal_topic_offsets(&self) -> Vec<(&'static str, i32, i64)> {
        let assignment = self.assignment();
        let own = assignment.iter().filter(|(topic, ..)| self.own_topics.contains(topic));
        own.filter_map(|(topic, partition, owned)| Some((topic, partition, owned.partition_state.next()?))).collect()
    }

    /// Commits the current offsets again, so that they do not expire.
    pub(super) fn renew(&self, client: &Client) {
        let Some(transactions) = &self.transactions else {
            let positions = self.assignment().positions();
            return self.commit_in_background(client, &positions);
        };
        for (topic, _, owned) in self.assignment().iter() {
            // Skip a partition with records in flight: its task commits soon anyway, and in offset order.
            if let Some(end) =
                owned.partition_state.next().or(owned.committed).filter(|_| owned.partition_state.is_idle())
            {
                transactions.renew(owned.renewal(topic, end));
            }
        }
    }

    /// Commits this instance's offset metadata for assigned partitions in which no record has been committed yet.
    pub(super) fn announce(&self, client: &Client) {
        let Some(transactions) = self.transactions.as_ref().filter(|_| self.offset_metadata.has_own_part()) else {
            return;
        };
        let unannounced = self.assignment().unannounced();
        if unannounced.count() == 0 {
            return;
        }
        let committed = match client.committed_offsets(unannounced, REQUEST_TIMEOUT) {
            Ok(committed) => committed,
            Err(error) => {
                tracing::debug!(group = self.group, "cannot fetch committed offsets: {error}");
                return;
            }
        };
        for (topic, partition, owned) in self.assignment().iter_mut() {
            // An offset that could not be fetched is requested again. It must not be mistaken for one that was never
            // committed.
            let found = committed.find_partition(topic, partition).filter(|found| found.error().is_ok());
            let Some(found) = found else { continue };
            owned.is_announced = true;
            // A partition without a committed offset has no state to query, so it is announced only if it accepts
            // commands, whose senders must find its owner even for the first command.
            let first = (self.has_callers && owned.partition_state.is_idle()).then_some(owned.first);
            // The offset of the assignment is ahead of the group's if it was recovered from a checkpoint.
            if let Some(end) = self.valid_offset(&found).max(owned.committed).or(first) {
                transactions.renew(owned.renewal(topic, end));
            }
        }
    }

    /// Commits the log start offset of partitions that have no committed offset and whose records have all expired.
    /// Otherwise tools such as KEDA count every record that was ever written as lag.
    pub(super) fn commit_log_starts(&self, client: &Client) {
        // The offsets of a stateful processor must match its checkpoints.
        if self.checkpointer.is_some() {
            return;
        }
        let mut starts = TopicPartitionList::new();
        for (topic, partition, owned) in self.assignment().iter_mut() {
            let partition_state = &owned.partition_state;
            let is_unread = owned.lacks_offset && partition_state.is_idle() && partition_state.next().is_none();
            if !is_unread || owned.first == 0 || owned.first != owned.end {
                continue;
            }
            if let Some(transactions) = &self.transactions {
                transactions.renew(owned.renewal(topic, owned.first));
                owned.committed = Some(owned.first);
            } else {
                assignment::add_offset(&mut starts, topic, partition, owned.first);
            }
            owned.lacks_offset = false;
        }
        if starts.count() > 0
            && let Err(error) = self.store(client, &starts)
        {
            tracing::debug!(group = self.group, "cannot store offsets: {error}");
        }
    }

    fn commit_in_background(&self, client: &Client, offsets: &TopicPartitionList) {
        self.set_metadata(offsets);
        if offsets.count() > 0
            && let Err(error) = client.commit(offsets, CommitMode::Async)
        {
            tracing::debug!(group = self.group, "cannot commit offsets: {error}");
        }
    }

    /// Makes the final commit for revoked partitions. Blocks.
    ///
    /// The offsets are also stored, because the client commits its stored offsets again on revocation, and an older stored
    /// offset would undo this commit.
    pub(super) fn commit_final(&self, client: &Client, progress: &TopicPartitionList) -> KafkaResult<()> {
        client.store_offsets(progress)?;
        client.commit(progress, CommitMode::Sync)
    }

    /// Stores offsets for the client to commit. Also sets the offset metadata in the list.
    fn store(&self, client: &Client, offsets: &TopicPartitionList) -> KafkaResult<()> {
        self.set_metadata(offsets);
        client.store_offsets(offsets)
    }

    fn set_metadata(&self, offsets: &TopicPartitionList) {
        let assignment = self.assignment();
        for mut element in offsets.elements() {
            let id = assignment.topic_id(element.topic(), element.partition());
            self.describe_offset(&mut element, id);
        }
    }

    /// Sets the metadata of an offset in the topic with this id.
    pub(in crate::engine::group) fn describe_offset(
        &self,
        element: &mut TopicPartitionListElem<'_>,
        id: Option<TopicId>,
    ) {
        let Offset::Offset(offset) = element.offset() else { return };
        let metadata = self.offset_metadata.of_offset((element.topic(), offset), id).encode();
        if !metadata.is_empty() {
            element.set_metadata(metadata);
        }
    }
}

/// Keeps the client from committing the offset that is stored for a partition.
pub(super) fn discard_stored_offset(client: &Client, topic: &str, partition: i32) {
    let mut without_offset = TopicPartitionList::new();
    without_offset.add_partition(topic, partition);
    if let Err(error) = client.store_offsets(&without_offset) {
        tracing::debug!(topic, partition, "cannot discard the stored offset: {error}");
    }
}
