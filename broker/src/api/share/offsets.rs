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

use super::acknowledge::words;
use super::queue::Queue;
use super::{Part, PartKey, store};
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
    let group = |asked: &DescribeShareGroupOffsetsRequestGroup| {
        let group = described::DescribeShareGroupOffsetsResponseGroup::default().with_group_id(asked.group_id.clone());
        match known(machine, cx, &asked.group_id, Operation::Describe) {
            Ok(()) => group.with_topics(topics(machine, cx, asked)),
            Err((error, words)) => group.with_error_code(error.code()).with_error_message(words),
        }
    };
    let groups = request.groups.iter().map(group).collect();
    DescribeShareGroupOffsetsResponse::default().with_groups(groups).into()
}

fn topics(
    machine: &Machine,
    cx: &Context,
    asked: &DescribeShareGroupOffsetsRequestGroup,
) -> Vec<described::DescribeShareGroupOffsetsResponseTopic> {
    let mut wanted: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    match &asked.topics {
        Some(topics) => {
            for topic in topics {
                wanted.entry(topic.topic_name.to_string()).or_default().extend(&topic.partitions);
            }
        }
        None => {
            for (_, place) in machine.shares.parts.keys().filter(|(group, _)| *group == *asked.group_id.0) {
                let Some(topic) = machine.metadata.topic_by_id(place.topic) else { continue };
                wanted.entry(topic.name.clone()).or_default().push(place.partition);
            }
        }
    }
    let mut answers = Vec::new();
    for (name, mut partitions) in wanted {
        partitions.sort_unstable();
        let may = cx.may(machine, Operation::Describe, ResourceType::Topic, &name);
        let topic = machine.metadata.topic(&name).filter(|_| may).map(|topic| topic.id);
        let partition = |index: &i32| {
            let data = Partition::default().with_partition_index(*index).with_start_offset(-1);
            let Some(topic) = topic else {
                let error =
                    if may { ResponseError::UnknownTopicOrPartition } else { ResponseError::TopicAuthorizationFailed };
                return told(data.with_error_code(error.code()).with_error_message(Some(words(error))), -1, cx.version);
            };
            let key: PartKey = (asked.group_id.to_string(), TopicPartition { topic, partition: *index });
            let lag = |part: &Part| machine.logs.get(key.1).map_or(-1, |log| part.queue.lag(log.end_offset()));
            let part = machine.shares.parts.get(&key);
            told(data.with_start_offset(part.map_or(-1, |part| part.queue.start())), part.map_or(-1, lag), cx.version)
        };
        let answer = described::DescribeShareGroupOffsetsResponseTopic::default()
            .with_topic_name(TopicName(StrBytes::from_string(name)))
            .with_topic_id(topic.unwrap_or_default());
        answers.push(answer.with_partitions(partitions.iter().map(partition).collect()));
    }
    answers
}

/// Adds the lag to a partition's result. Version 0 has no such field.
fn told(mut data: Partition, lag: i64, version: i16) -> Partition {
    if version >= 1 {
        data.unknown_tagged_fields.insert(LAG, Bytes::copy_from_slice(&lag.to_be_bytes()));
    }
    data
}

/// Handles `AlterShareGroupOffsets`, which resets the start offsets of an empty group.
pub(crate) fn alter_offsets(machine: &mut Machine, cx: &Context, request: AlterShareGroupOffsetsRequest) -> Outcome {
    let response = AlterShareGroupOffsetsResponse::default();
    let id = request.group_id.to_string();
    if let Err((error, words)) = empty(machine, cx, &id, Operation::Read) {
        return response.with_error_code(error.code()).with_error_message(words).into();
    }
    let mut topics = Vec::new();
    for topic in request.topics {
        let may = cx.may(machine, Operation::Read, ResourceType::Topic, &topic.topic_name);
        let found = machine.metadata.topic(&topic.topic_name).filter(|_| may).map(|topic| topic.id);
        let mut partitions = Vec::new();
        for asked in topic.partitions {
            let place = found.map(|topic| TopicPartition { topic, partition: asked.partition_index });
            let place = place.filter(|place| machine.metadata.partition(*place).is_some());
            let data =
                altered::AlterShareGroupOffsetsResponsePartition::default().with_partition_index(asked.partition_index);
            partitions.push(if let Some(place) = place {
                let (key, queue): (PartKey, _) = ((id.clone(), place), Queue::new(asked.start_offset.max(0)));
                let snapshot_epoch = machine.shares.parts.get(&key).map_or(-1, |part| part.snapshot_epoch);
                machine.shares.parts.insert(key.clone(), Part { queue, kept: None, snapshot_epoch });
                store::keep(machine, &key);
                data
            } else {
                let error = refusal(may);
                data.with_error_code(error.code()).with_error_message(Some(words(error)))
            });
        }
        let answer = altered::AlterShareGroupOffsetsResponseTopic::default().with_topic_name(topic.topic_name);
        topics.push(answer.with_topic_id(found.unwrap_or_default()).with_partitions(partitions));
    }
    response.with_responses(topics).into()
}

/// Handles `DeleteShareGroupOffsets`, which deletes the share partitions of an empty group for the given topics.
pub(crate) fn delete_offsets(machine: &mut Machine, cx: &Context, request: DeleteShareGroupOffsetsRequest) -> Outcome {
    let response = DeleteShareGroupOffsetsResponse::default();
    let id = request.group_id.to_string();
    if let Err((error, words)) = empty(machine, cx, &id, Operation::Delete) {
        return response.with_error_code(error.code()).with_error_message(words).into();
    }
    let mut topics = Vec::new();
    for topic in request.topics {
        let may = cx.may(machine, Operation::Read, ResourceType::Topic, &topic.topic_name);
        let found = machine.metadata.topic(&topic.topic_name).filter(|_| may).map(|topic| topic.id);
        let answer = DeleteShareGroupOffsetsResponseTopic::default().with_topic_name(topic.topic_name);
        topics.push(if let Some(topic) = found {
            let of = |(group, place): &&PartKey| *group == id && place.topic == topic;
            let keys: Vec<PartKey> = machine.shares.parts.keys().filter(of).cloned().collect();
            for key in &keys {
                store::forget(machine, key);
            }
            answer.with_topic_id(topic)
        } else {
            let error = refusal(may);
            answer.with_error_code(error.code()).with_error_message(Some(words(error)))
        });
    }
    response.with_responses(topics).into()
}

fn refusal(may: bool) -> ResponseError {
    if may { ResponseError::UnknownTopicOrPartition } else { ResponseError::TopicAuthorizationFailed }
}

/// An error code and its optional message.
type Refusal = (ResponseError, Option<StrBytes>);

fn known(machine: &Machine, cx: &Context, id: &str, operation: Operation) -> Result<(), Refusal> {
    access::group(machine, cx, id, operation).map_err(|error| (error, None))?;
    if machine.shares.groups.contains_key(id) {
        return Ok(());
    }
    let kind = if machine.groups.kind(id).is_some() { "is not a share group" } else { "not found" };
    Err((ResponseError::GroupIdNotFound, Some(StrBytes::from_string(format!("Group {id} {kind}.")))))
}

fn empty(machine: &Machine, cx: &Context, id: &str, operation: Operation) -> Result<(), Refusal> {
    known(machine, cx, id, operation)?;
    if machine.shares.groups.get(id).is_some_and(|group| group.members.is_empty()) {
        return Ok(());
    }
    Err((ResponseError::NonEmptyGroup, Some(StrBytes::from_static_str("The group is not empty."))))
}
