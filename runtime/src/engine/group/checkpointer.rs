//! The interface between a group member and a stateful processor, whose input offsets are also stored with its state.

use std::fmt::Debug;

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::{Offset, TopicPartitionListElem};
use topology_codec::flow_record::Refusal;
use topology_codec::internal::offset_metadata::OffsetMetadata;
use topology_codec::offset_metadata::RetiredChangelogs;

use crate::client::producer::AckTracker;
use crate::engine::offset_metadata::topic_id::{TopicIdHash, TopicIdPart, is_marked_unknown};
use crate::engine::transactions::ProcessedOffset;
use crate::librdkafka::{NO_TOPIC_ID, TopicId};
use crate::service::ServiceError;

/// Stores the input offsets of a stateful processor in its changelogs, and recovers them from there.
pub(crate) trait Checkpointer: Debug + Send + Sync {
    /// Checks that the group's offsets match the changelogs, before the member joins. Returns the topics that the
    /// processor has read before. The outer error is retryable. Blocks.
    fn verify(&self) -> KafkaResult<Result<Vec<&'static str>, ServiceError>>;

    /// Checks that the state matches the committed offsets of newly assigned partitions, which another version of the
    /// flow may have committed. The outer error is retryable. Blocks.
    fn check_assigned(&self, offsets: &[GroupOffset]) -> KafkaResult<Result<(), ServiceError>>;

    /// Replaces the offsets that are missing, or behind the state, with those of the checkpoints. Blocks.
    fn recover(&self, offsets: &mut [GroupOffset]) -> KafkaResult<()>;

    /// Adds a checkpoint of a stateless task's offset to the transaction that commits the offset.
    fn record(&self, end: &ProcessedOffset, acks: &mut AckTracker);
}

/// A group's committed offset in one partition.
#[derive(Clone, Debug)]
pub(crate) struct GroupOffset {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) offset: Option<i64>,
    /// Empty unless the offset was committed by a processor that is or was stateful. Excludes the topic id.
    pub(crate) metadata: String,
    /// Identifies the topic that the offset was committed for, if the metadata records it.
    pub(crate) topic_id: Option<TopicIdHash>,
    /// Whether an instance has marked the offset as one that may belong to a deleted topic.
    pub(crate) is_ambiguous: bool,
}

impl GroupOffset {
    pub(crate) fn of(element: &TopicPartitionListElem<'_>, topic_ids: &TopicIdPart) -> Self {
        let offset = if let Offset::Offset(offset) = element.offset() { Some(offset) } else { None };
        let offset = offset.filter(|_| !Refusal::is_placeholder(element.metadata()));
        let (metadata, topic_id) = topic_ids.extract(element.metadata(), (element.topic(), offset.unwrap_or(-1)));
        let (topic, is_ambiguous) = (element.topic().to_owned(), is_marked_unknown(element.metadata()));
        Self { topic, partition: element.partition(), offset, metadata, topic_id, is_ambiguous }
    }

    /// Removes and returns the offset if it belongs to a deleted topic. `current` is the id that the topic has now.
    pub(crate) fn discard_if_stale(&mut self, current: Option<TopicId>) -> Option<i64> {
        let current = current.filter(|id| *id != NO_TOPIC_ID);
        let is_stale = self.topic_id.zip(current).is_some_and(|(own, current)| own != TopicIdHash::of(current));
        self.offset.take_if(|_| is_stale)
    }

    /// Whether a stateful processor of 0.2.0-beta or an earlier release has committed this offset.
    pub(crate) fn is_of_earlier_release(&self) -> bool {
        self.has_checkpoint() && self.topic_id.is_none() && OffsetMetadata::parse(&self.metadata).pending.is_none()
    }

    /// Whether a stateful processor has committed this offset together with its state.
    pub(crate) fn has_checkpoint(&self) -> bool {
        self.offset.is_some() && !self.metadata.is_empty() && !RetiredChangelogs::is_only_part(&self.metadata)
    }
}
