//! Handles `OffsetFetch`, which has a single group before version 8 and a batch of groups since then.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use kafka_protocol::messages::{OffsetFetchRequest, OffsetFetchResponse, TopicName};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::{Committed, NamedPartition, name_topic};
use crate::api::group::{Kind, access};
use crate::api::machine::{Context, Machine, Outcome};
use crate::storage::metadata::acl::{Operation, ResourceType};

pub(crate) fn offset_fetch(machine: &mut Machine, cx: &Context, request: OffsetFetchRequest) -> Outcome {
    if cx.version >= 8 {
        let groups =
            request.groups.iter().map(|group| fetch_group(machine, cx, group, request.require_stable)).collect();
        return OffsetFetchResponse::default().with_groups(groups).into();
    }
    let topics = request.topics.map(|topics| {
        let renamed = |topic: kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic| {
            let requested = OffsetFetchRequestTopics::default().with_name(topic.name);
            requested.with_partition_indexes(topic.partition_indexes)
        };
        topics.into_iter().map(renamed).collect()
    });
    let group = OffsetFetchRequestGroup::default().with_group_id(request.group_id).with_topics(topics);
    single(cx.version, &group, fetch_group(machine, cx, &group, request.require_stable)).into()
}

/// Converts a group's result to the response of the versions before 8.
fn single(
    version: i16,
    requested: &OffsetFetchRequestGroup,
    response: OffsetFetchResponseGroup,
) -> OffsetFetchResponse {
    let error = response.error_code;
    let response = if error != 0 && version < 2 { error_per_partition(requested, error) } else { response };
    let topics = response.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|partition| {
            OffsetFetchResponsePartition::default()
                .with_partition_index(partition.partition_index)
                .with_committed_offset(partition.committed_offset)
                .with_committed_leader_epoch(partition.committed_leader_epoch)
                .with_metadata(partition.metadata)
                .with_error_code(partition.error_code)
        });
        OffsetFetchResponseTopic::default().with_name(topic.name).with_partitions(partitions.collect())
    });
    OffsetFetchResponse::default().with_error_code(error).with_topics(topics.collect())
}

/// Version 1 has no top-level error code, so the group's error is repeated for each partition.
fn error_per_partition(requested: &OffsetFetchRequestGroup, error: i16) -> OffsetFetchResponseGroup {
    let topics = requested.topics.iter().flatten().map(|topic| {
        let partitions = topic.partition_indexes.iter().map(|partition| no_offset(*partition, error)).collect();
        OffsetFetchResponseTopics::default().with_name(topic.name.clone()).with_partitions(partitions)
    });
    OffsetFetchResponseGroup::default().with_topics(topics.collect())
}

fn fetch_group(
    machine: &Machine,
    cx: &Context,
    requested: &OffsetFetchRequestGroup,
    require_stable: bool,
) -> OffsetFetchResponseGroup {
    let response = OffsetFetchResponseGroup::default().with_group_id(requested.group_id.clone());
    if let Err(error) = check(machine, cx, requested) {
        return response.with_error_code(error.code());
    }
    let topics = match &requested.topics {
        Some(topics) => {
            topics.iter().map(|topic| named(machine, cx, &requested.group_id, topic, require_stable)).collect()
        }
        None => all(machine, cx, &requested.group_id, require_stable),
    };
    response.with_topics(topics)
}

fn check(machine: &Machine, cx: &Context, requested: &OffsetFetchRequestGroup) -> Result<(), ResponseError> {
    access::allowed(machine, cx, &requested.group_id, Operation::Describe)?;
    access::coordinated(machine, cx, &requested.group_id)?;
    match machine.groups.kind(&requested.group_id) {
        Some(Kind::Consumer(group)) => group.check_fetch(requested.member_id.as_deref(), requested.member_epoch),
        _ => Ok(()),
    }
}

fn named(
    machine: &Machine,
    cx: &Context,
    group: &str,
    topic: &OffsetFetchRequestTopics,
    require_stable: bool,
) -> OffsetFetchResponseTopics {
    let mut name = topic.name.clone();
    let readable = name_topic(machine, cx.version, topic.topic_id, &mut name).and_then(|()| {
        let allowed = cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, &name);
        allowed.then_some(()).ok_or(ResponseError::TopicAuthorizationFailed)
    });
    let partitions = topic.partition_indexes.iter().map(|partition| match readable {
        Ok(()) => committed(machine, group, &name, *partition, require_stable),
        Err(error) => no_offset(*partition, error.code()),
    });
    OffsetFetchResponseTopics::default()
        .with_name(topic.name.clone())
        .with_topic_id(topic.topic_id)
        .with_partitions(partitions.collect())
}

/// Returns all offsets of a group, for the topics that the principal may describe.
fn all(machine: &Machine, cx: &Context, group: &str, require_stable: bool) -> Vec<OffsetFetchResponseTopics> {
    let mut topics: Vec<OffsetFetchResponseTopics> = Vec::new();
    for (key, offset) in machine.groups.offsets(group).into_iter().flatten() {
        let (topic, found) = (key.0.as_str(), partition_response(machine, group, key, Some(offset), require_stable));
        if let Some(last) = topics.last_mut().filter(|last| last.name.as_str() == topic) {
            last.partitions.push(found);
            continue;
        }
        // A response that identifies topics by id cannot include a deleted topic.
        let id = if cx.version >= 10 { machine.metadata.topic(topic).map(|topic| topic.id) } else { Some(Uuid::nil()) };
        if let Some(id) = id.filter(|_| cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, topic)) {
            let name = TopicName(StrBytes::from_string(topic.to_owned()));
            let response = OffsetFetchResponseTopics::default().with_name(name).with_topic_id(id);
            topics.push(response.with_partitions(vec![found]));
        }
    }
    topics
}

fn committed(
    machine: &Machine,
    group: &str,
    topic: &str,
    partition: i32,
    require_stable: bool,
) -> OffsetFetchResponsePartitions {
    let key = (topic.to_owned(), partition);
    let offset = machine.groups.offsets(group).and_then(|offsets| offsets.get(&key));
    partition_response(machine, group, &key, offset, require_stable)
}

fn partition_response(
    machine: &Machine,
    group: &str,
    key: &NamedPartition,
    offset: Option<&Committed>,
    require_stable: bool,
) -> OffsetFetchResponsePartitions {
    let partition = key.1;
    if require_stable && machine.groups.is_pending(group, key) {
        return no_offset(partition, ResponseError::UnstableOffsetCommit.code());
    }
    match offset {
        Some(committed) => OffsetFetchResponsePartitions::default()
            .with_partition_index(partition)
            .with_committed_offset(committed.offset)
            .with_committed_leader_epoch(committed.leader_epoch)
            .with_metadata(Some(StrBytes::from_string(committed.metadata.clone()))),
        None => no_offset(partition, 0),
    }
}

fn no_offset(partition: i32, error: i16) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions::default()
        .with_partition_index(partition)
        .with_committed_offset(-1)
        .with_committed_leader_epoch(-1)
        .with_metadata(Some(StrBytes::default()))
        .with_error_code(error)
}
