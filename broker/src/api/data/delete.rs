//! Handles `DeleteRecords`, which advances the log start offset.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use kafka_protocol::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use kafka_protocol::messages::{DeleteRecordsRequest, DeleteRecordsResponse};

use super::lookup::{self, ServedBy};
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::storage_error;
use crate::storage::metadata::acl::{Operation, ResourceType};
use crate::storage::metadata::{TopicPartition, is_internal};

/// The special offset that deletes all records up to the high watermark.
const HIGH_WATERMARK: i64 = -1;

pub(crate) fn delete_records(machine: &mut Machine, cx: &Context, request: &DeleteRecordsRequest) -> Outcome {
    let mut topics = Vec::new();
    for topic in &request.topics {
        let mut partitions = Vec::new();
        for requested in &topic.partitions {
            let result = DeleteRecordsPartitionResult::default().with_partition_index(requested.partition_index);
            partitions.push(match delete(machine, cx, topic, requested) {
                Ok(start) => result.with_low_watermark(start),
                Err(error) => result.with_low_watermark(-1).with_error_code(error.code()),
            });
        }
        topics.push(DeleteRecordsTopicResult::default().with_name(topic.name.clone()).with_partitions(partitions));
    }
    DeleteRecordsResponse::default().with_topics(topics).into()
}

fn delete(
    machine: &mut Machine,
    cx: &Context,
    topic: &DeleteRecordsTopic,
    requested: &DeleteRecordsPartition,
) -> Result<i64, ResponseError> {
    if !cx.is_authorized(machine, Operation::Delete, ResourceType::Topic, &topic.name) {
        return Err(ResponseError::TopicAuthorizationFailed);
    }
    let id = machine.metadata.topic(&topic.name).map(|topic| topic.id);
    let key = id.map(|topic| TopicPartition { topic, partition: requested.partition_index });
    if key.and_then(|key| machine.metadata.partition(key)).is_some() && is_internal(&topic.name) {
        return Err(ResponseError::InvalidTopicException);
    }
    let (_, log) = lookup::partition(machine, cx, key, -1, ServedBy::Leader)?;
    let (start, end) = (log.start_offset(), log.end_offset());
    if !machine.config().topic(&topic.name).cleanup_delete {
        return Err(ResponseError::PolicyViolation);
    }
    let to = if requested.offset == HIGH_WATERMARK { end } else { requested.offset };
    if !(0..=end).contains(&to) {
        return Err(ResponseError::OffsetOutOfRange);
    }
    if let Some(log) = key.and_then(|key| machine.logs.get_mut(key)) {
        log.delete_before(to).map_err(|error| storage_error(&error))?;
    }
    Ok(to.max(start))
}
