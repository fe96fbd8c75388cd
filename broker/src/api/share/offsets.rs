//! Handles `DescribeShareGroupOffsets`, `AlterShareGroupOffsets` and `DeleteShareGroupOffsets`, which manage the start
//! offsets of share partitions.

use std::collections::BTreeMap;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::alter_share_group_offsets_response as altered;
use kafka_protocol::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use kafka_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use kafka_protocol::messages::describe_share_group_offsets_response as described;
use kafka_protocol::messages::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponsePartition as Partition;
use kafka_protocol::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::acknowledge::error_message;
use super::queue::Queue;
use super::{SharePartition, SharePartitionKey, store};
use crate::api::group::access;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::version_shims::LAG;
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::{Operation, ResourceType};

/// Handles `DescribeShareGroupOffsets`. The start offset is −1 for a share partition that is not initialized.
pub(crate) fn describe_offsets(
    machine: &mut Machine,
    cx: &Context,
    request: &DescribeShareGroupOffsetsRequest,
) -> Outcome {
    let group = |requested: &DescribeShareGroupOffsetsRequestGroup| {
        let group =
            described::DescribeShareGroupOffsetsResponseGroup::default().with_group_id(requested.group_id.clone());
        match check_exists(machine, cx, &requested.group_id, Operation::Describe) {
            Ok(()) => group.with_topics(topics(machine, cx, requested)),
            Err((error, message)) => group.with_error_code(error.code()).with_error_message(message),
        }
    };
    let groups = request.groups.iter().map(group).collect();
    DescribeShareGroupOffsetsResponse::default().with_groups(groups).into()
}

fn topics(
    machine: &Machine,
    cx: &Context,
    requested: &DescribeShareGroupOffsetsRequestGroup,
) -> Vec<described::DescribeShareGroupOffsetsResponseTopic> {
    let mut by_topic: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    match &requested.topics {
        Some(topics) => {
            for topic in topics {
                by_topic.entry(topic.topic_name.to_string()).or_default().extend(&topic.partitions);
            }
        }
        None => {
            for (_, tp) in machine.shares.partitions.keys().filter(|(group, _)| *group == *requested.group_id.0) {
                let Some(topic) = machine.metadata.topic_by_id(tp.topic) else { continue };
                by_topic.entry(topic.name.clone()).or_default().push(tp.partition);
            }
        }
    }
    let mut results = Vec::new();
    for (name, mut partitions) in by_topic {
        partitions.sort_unstable();
        let allowed = cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, &name);
        let topic = machine.metadata.topic(&name).filter(|_| allowed).map(|topic| topic.id);
        let partition = |index: &i32| {
            let data = Partition::default().with_partition_index(*index).with_start_offset(-1);
            let Some(topic) = topic else {
                let error = topic_error(allowed);
                let data = data.with_error_code(error.code()).with_error_message(Some(error_message(error)));
                return with_lag(data, -1, cx.version);
            };
            let key: SharePartitionKey = (requested.group_id.to_string(), TopicPartition { topic, partition: *index });
            let lag =
                |state: &SharePartition| machine.logs.get(key.1).map_or(-1, |log| state.queue.lag(log.end_offset()));
            let share_partition = machine.shares.partitions.get(&key);
            let data = data.with_start_offset(share_partition.map_or(-1, |state| state.queue.start()));
            with_lag(data, share_partition.map_or(-1, lag), cx.version)
        };
        let response = described::DescribeShareGroupOffsetsResponseTopic::default()
            .with_topic_name(TopicName(StrBytes::from_string(name)))
            .with_topic_id(topic.unwrap_or_default());
        results.push(response.with_partitions(partitions.iter().map(partition).collect()));
    }
    results
}

/// Adds the lag to a partition's result. Version 0 has no such field.
fn with_lag(mut data: Partition, lag: i64, version: i16) -> Partition {
    if version >= 1 {
        data.unknown_tagged_fields.insert(LAG, Bytes::copy_from_slice(&lag.to_be_bytes()));
    }
    data
}

/// Handles `AlterShareGroupOffsets`, which resets the start offsets of an empty group.
pub(crate) fn alter_offsets(machine: &mut Machine, cx: &Context, request: AlterShareGroupOffsetsRequest) -> Outcome {
    let response = AlterShareGroupOffsetsResponse::default();
    let id = request.group_id.to_string();
    if let Err((error, message)) = check_empty(machine, cx, &id, Operation::Read) {
        return response.with_error_code(error.code()).with_error_message(message).into();
    }
    let mut topics = Vec::new();
    for topic in request.topics {
        let allowed = cx.is_authorized(machine, Operation::Read, ResourceType::Topic, &topic.topic_name);
        let found = machine.metadata.topic(&topic.topic_name).filter(|_| allowed).map(|topic| topic.id);
        let mut partitions = Vec::new();
        for requested in topic.partitions {
            let tp = found.map(|topic| TopicPartition { topic, partition: requested.partition_index });
            let tp = tp.filter(|tp| machine.metadata.partition(*tp).is_some());
            let data = altered::AlterShareGroupOffsetsResponsePartition::default()
                .with_partition_index(requested.partition_index);
            partitions.push(if let Some(tp) = tp {
                let (key, queue): (SharePartitionKey, _) =
                    ((id.clone(), tp), Queue::new(requested.start_offset.max(0)));
                let snapshot_epoch =
                    machine.shares.partitions.get(&key).map_or(-1, |partition| partition.snapshot_epoch);
                machine
                    .shares
                    .partitions
                    .insert(key.clone(), SharePartition { queue, persisted: None, snapshot_epoch });
                store::persist(machine, &key);
                data
            } else {
                let error = topic_error(allowed);
                data.with_error_code(error.code()).with_error_message(Some(error_message(error)))
            });
        }
        let result = altered::AlterShareGroupOffsetsResponseTopic::default().with_topic_name(topic.topic_name);
        topics.push(result.with_topic_id(found.unwrap_or_default()).with_partitions(partitions));
    }
    response.with_responses(topics).into()
}

/// Handles `DeleteShareGroupOffsets`, which deletes the share partitions of an empty group for the given topics.
pub(crate) fn delete_offsets(machine: &mut Machine, cx: &Context, request: DeleteShareGroupOffsetsRequest) -> Outcome {
    let response = DeleteShareGroupOffsetsResponse::default();
    let id = request.group_id.to_string();
    if let Err((error, message)) = check_empty(machine, cx, &id, Operation::Delete) {
        return response.with_error_code(error.code()).with_error_message(message).into();
    }
    let mut topics = Vec::new();
    for topic in request.topics {
        let allowed = cx.is_authorized(machine, Operation::Read, ResourceType::Topic, &topic.topic_name);
        let found = machine.metadata.topic(&topic.topic_name).filter(|_| allowed).map(|topic| topic.id);
        let result = DeleteShareGroupOffsetsResponseTopic::default().with_topic_name(topic.topic_name);
        topics.push(if let Some(topic) = found {
            let of = |(group, partition): &&SharePartitionKey| *group == id && partition.topic == topic;
            let keys: Vec<SharePartitionKey> = machine.shares.partitions.keys().filter(of).cloned().collect();
            for key in &keys {
                store::delete(machine, key);
            }
            result.with_topic_id(topic)
        } else {
            let error = topic_error(allowed);
            result.with_error_code(error.code()).with_error_message(Some(error_message(error)))
        });
    }
    response.with_responses(topics).into()
}

fn topic_error(allowed: bool) -> ResponseError {
    if allowed { ResponseError::UnknownTopicOrPartition } else { ResponseError::TopicAuthorizationFailed }
}

type GroupError = (ResponseError, Option<StrBytes>);

fn check_exists(machine: &Machine, cx: &Context, id: &str, operation: Operation) -> Result<(), GroupError> {
    access::group(machine, cx, id, operation).map_err(|error| (error, None))?;
    if machine.shares.groups.contains_key(id) {
        return Ok(());
    }
    let kind = if machine.groups.kind(id).is_some() { "is not a share group" } else { "not found" };
    Err((ResponseError::GroupIdNotFound, Some(StrBytes::from_string(format!("Group {id} {kind}.")))))
}

fn check_empty(machine: &Machine, cx: &Context, id: &str, operation: Operation) -> Result<(), GroupError> {
    check_exists(machine, cx, id, operation)?;
    if machine.shares.groups.get(id).is_some_and(|group| group.members.is_empty()) {
        return Ok(());
    }
    Err((ResponseError::NonEmptyGroup, Some(StrBytes::from_static_str("The group is not empty."))))
}
