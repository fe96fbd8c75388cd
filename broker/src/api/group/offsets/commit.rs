//! Handles `OffsetCommit`.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use kafka_protocol::messages::{OffsetCommitRequest, OffsetCommitResponse};
use uuid::Uuid;

use super::{Committed, NamedPartition, name_topic};
use crate::api::group::records::{Entry, offset as record};
use crate::api::group::{Kind, access, classic, store};
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::Timestamp;
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::{Operation, ResourceType};

/// The identity of the client that commits, which the group validates.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Committer<'a> {
    pub(crate) member: &'a str,
    pub(crate) instance: Option<&'a str>,
    /// The generation or member epoch, or −1 if the client is not a member.
    pub(crate) generation: i32,
    pub(crate) transactional: bool,
    pub(crate) version: i16,
}

/// Handles `OffsetCommit`, with a result for each partition.
pub(crate) fn offset_commit(machine: &mut Machine, cx: &Context, request: &OffsetCommitRequest) -> Outcome {
    let group = request.group_id.to_string();
    let committer = Committer {
        member: &request.member_id,
        instance: request.group_instance_id.as_deref(),
        generation: request.generation_id_or_member_epoch,
        transactional: false,
        version: cx.version,
    };
    let expires = (request.retention_time_ms >= 0).then_some(cx.now.saturating_add(request.retention_time_ms));
    let mut accepted = Vec::new();
    let checked = access::allowed(machine, cx, &group, Operation::Read);
    let mut topics: Vec<OffsetCommitResponseTopic> = request
        .topics
        .iter()
        .map(|topic| {
            let mut name = topic.name.clone();
            let checked = checked.and_then(|()| name_topic(machine, cx.version, topic.topic_id, &mut name));
            let validate = |partition: &OffsetCommitRequestPartition| {
                checked.and_then(|()| check(machine, cx, &name, partition, expires)).map(|(key, committed)| {
                    accepted.push((key, committed));
                })
            };
            topic_response(topic, validate)
        })
        .collect();
    if !accepted.is_empty()
        && let Err(error) = write(machine, cx, &group, committer, accepted)
    {
        for partition in topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            if partition.error_code == 0 {
                partition.error_code = error.code();
            }
        }
    }
    for topic in &mut topics {
        topic.partitions.sort_by_key(|partition| !is_prevalidation_error(partition.error_code));
    }
    topics.sort_by_key(|topic| !topic.partitions.iter().any(|partition| is_prevalidation_error(partition.error_code)));
    OffsetCommitResponse::default().with_topics(topics).into()
}

/// Whether Kafka detects this error before the request reaches the group. Its responses list such partitions first.
pub(super) fn is_prevalidation_error(code: i16) -> bool {
    let early = [
        ResponseError::TopicAuthorizationFailed,
        ResponseError::UnknownTopicOrPartition,
        ResponseError::UnknownTopicId,
    ];
    early.iter().any(|error| error.code() == code)
}

fn topic_response(
    topic: &OffsetCommitRequestTopic,
    mut validate: impl FnMut(&OffsetCommitRequestPartition) -> Result<(), ResponseError>,
) -> OffsetCommitResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| {
        OffsetCommitResponsePartition::default()
            .with_partition_index(partition.partition_index)
            .with_error_code(validate(partition).err().map_or(0, |error| error.code()))
    });
    OffsetCommitResponseTopic::default()
        .with_name(topic.name.clone())
        .with_topic_id(topic.topic_id)
        .with_partitions(partitions.collect())
}

/// Validates the commit of one partition, independently of the group.
fn check(
    machine: &Machine,
    cx: &Context,
    topic: &str,
    partition: &OffsetCommitRequestPartition,
    expires: Option<Timestamp>,
) -> Result<(NamedPartition, Committed), ResponseError> {
    let id = readable(machine, cx, topic, partition.partition_index)?;
    let metadata = partition.committed_metadata.as_deref().unwrap_or_default();
    check_metadata(machine, metadata)?;
    let committed = Committed {
        offset: partition.committed_offset,
        leader_epoch: partition.committed_leader_epoch,
        metadata: metadata.to_owned(),
        timestamp: cx.now,
        expires,
        topic: id,
        record_offset: 0,
    };
    Ok(((topic.to_owned(), partition.partition_index), committed))
}

/// Checks that the principal may read the topic and that the partition exists, and returns the topic's id.
pub(super) fn readable(machine: &Machine, cx: &Context, topic: &str, partition: i32) -> Result<Uuid, ResponseError> {
    if !cx.is_authorized(machine, Operation::Read, ResourceType::Topic, topic) {
        return Err(ResponseError::TopicAuthorizationFailed);
    }
    let id = machine.metadata.topic(topic).map(|topic| topic.id).ok_or(ResponseError::UnknownTopicOrPartition)?;
    let current = machine.metadata.partition(TopicPartition { topic: id, partition });
    current.map(|_| id).ok_or(ResponseError::UnknownTopicOrPartition)
}

/// Checks a commit's metadata against `offset.metadata.max.bytes`.
pub(super) fn check_metadata(machine: &Machine, metadata: &str) -> Result<(), ResponseError> {
    let limit = machine.config().broker_i64("offset.metadata.max.bytes");
    let length = i64::try_from(metadata.len()).unwrap_or(i64::MAX);
    if length > limit { Err(ResponseError::OffsetMetadataTooLarge) } else { Ok(()) }
}

/// Checks that the group accepts a commit from this client. Creates the group for a consumer with manual assignment.
pub(super) fn admit(
    machine: &mut Machine,
    key: TopicPartition,
    group: &str,
    committer: Committer<'_>,
) -> Result<(), ResponseError> {
    match machine.groups.kind(group) {
        None if committer.generation < 0 => {
            machine.groups.open_classic(group, machine.now());
            Ok(())
        }
        None if committer.version >= 9 && !committer.transactional => Err(ResponseError::GroupIdNotFound),
        None => Err(ResponseError::IllegalGeneration),
        Some(Kind::Classic(current)) => {
            current.check_commit(committer)?;
            let touch = |current: &mut classic::group::ClassicGroup, step: &mut classic::group::Step| {
                current.touch(committer.member, step);
            };
            classic::step(machine, key, group, None, touch);
            Ok(())
        }
        Some(Kind::Consumer(current)) => current.check_commit(committer),
    }
}

fn write(
    machine: &mut Machine,
    cx: &Context,
    group: &str,
    committer: Committer<'_>,
    accepted: Vec<(NamedPartition, Committed)>,
) -> Result<(), ResponseError> {
    let key = access::coordinated(machine, cx, group)?;
    admit(machine, key, group, committer)?;
    let first = store::append(machine, key, &entries(group, &accepted))?;
    for ((partition, committed), record_offset) in accepted.into_iter().zip(first..) {
        machine.groups.commit(group, partition, Committed { record_offset, ..committed });
    }
    Ok(())
}

/// Returns the records of these commits, in order.
pub(super) fn entries(group: &str, accepted: &[(NamedPartition, Committed)]) -> Vec<Entry> {
    let entry = |((topic, partition), committed): &(NamedPartition, Committed)| Entry {
        key: record::key(group, topic, *partition),
        value: Some(record::value(committed)),
    };
    accepted.iter().map(entry).collect()
}
