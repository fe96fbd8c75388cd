//! Refuses the offsets that an earlier release may have committed for a deleted topic of the same name.
//!
//! An offset without a topic id is usually used, because Kafka's tools commit exactly the same. But tools need an empty
//! group. So if this member has seen the topic being recreated, another member has committed the offset, and nothing
//! shows for which topic: using it could skip records, and ignoring it could repeat them. The refusal is stored in the
//! offset metadata, so that it outlasts a restart. A stateful processor has its checkpoints instead.
//!
//! A member that has not seen a recreation can only log such an offset: Kafka reports neither when an offset was
//! committed, nor when a topic was created.

use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::checkpointer::GroupOffset;
use super::member::{Client, Member};
use crate::engine::offset_metadata::topic_id::mark_unknown;
use crate::service::ServiceError;

/// Marks the ambiguous offsets among those of newly assigned partitions, and returns the error with which the service
/// must stop if there are any. Blocks.
pub(super) fn refusal(client: &Client, offsets: &[GroupOffset]) -> KafkaResult<Option<ServiceError>> {
    let Member { group, checkpointer, histories, .. } = &**client.context();
    let (mut marks, mut places, mut adopted) = (TopicPartitionList::new(), Vec::new(), Vec::new());
    for GroupOffset { topic, partition, offset, metadata, topic_id, is_ambiguous } in offsets {
        let (Some(offset @ 1..), None, None) = (*offset, topic_id, checkpointer) else { continue };
        if *is_ambiguous || histories.get(topic.as_str()).is_some_and(|history| history.is_recreated()) {
            let mut mark = marks.add_partition(topic, *partition);
            mark.set_offset(Offset::Offset(offset))?;
            mark.set_metadata(mark_unknown(metadata));
            places.push(format!("offset {offset} of {topic}[{partition}]"));
        } else if histories.get(topic.as_str()).is_some_and(|history| history.newest().is_some()) {
            adopted.push(format!("{topic}[{partition}]"));
        }
    }
    if !adopted.is_empty() {
        tracing::info!(
            "continuing at the offsets that a tool or an earlier release has committed in {}, which have no topic id. If \
             that release was running while such a topic was deleted and created again, they may skip records: run \
             `topology offsets reset {group} --topic TOPIC --to earliest`",
            adopted.join(" ")
        );
    }
    if places.is_empty() {
        return Ok(None);
    }
    client.commit(&marks, CommitMode::Sync)?;
    Ok(Some(ServiceError::Record {
        record: format!(
            "an earlier release has committed {} after the topic was deleted and recreated: an offset of the deleted \
             topic would skip records of the new one",
            places.join(" and ")
        ),
        help: format!(
            "stop all instances, and run `topology offsets reset {group} --topic TOPIC --partition N --to earliest`. \
             `--to +0` keeps the offset, which is right only if the records before it in the new topic were processed"
        ),
    }))
}
