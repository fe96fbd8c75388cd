//! Handles `ShareAcknowledge`, and the acknowledgements that are piggybacked on `ShareFetch`.

use std::collections::BTreeMap;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::share_acknowledge_response as answered;
use kafka_protocol::messages::{BrokerId, ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use kafka_protocol::protocol::StrBytes;

use super::queue::{RENEW, Verdict};
use super::session::{self, Phase};
use super::{PartKey, SessionKey, fetch, settings, store};
use crate::api::group::access;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::version_shims::{IS_RENEWAL, LOCK_TIMEOUT};
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::{Operation, ResourceType};

/// Handles `ShareAcknowledge`.
pub(crate) fn acknowledge(machine: &mut Machine, cx: &Context, request: &ShareAcknowledgeRequest) -> Outcome {
    let response = ShareAcknowledgeResponse::default();
    let (group, member) =
        match names(machine, cx, request.group_id.as_ref().map(|id| &id.0), request.member_id.as_ref()) {
            Ok(names) => names,
            Err(error) => return response.with_error_code(error.code()).into(),
        };
    let key: SessionKey = (cx.broker, group, member);
    let epoch = request.share_session_epoch;
    let entered = if epoch == 0 {
        Err(ResponseError::InvalidShareSessionEpoch)
    } else {
        session::enter(machine, &key, cx.connection, epoch)
    };
    let phase = match entered {
        Ok(phase) => phase,
        Err(error) => return response.with_error_code(error.code()).into(),
    };
    let may_renew = is_set(&request.unknown_tagged_fields, IS_RENEWAL);
    let mut responses = Vec::new();
    for topic in &request.topics {
        let mut partitions = Vec::new();
        for asked in &topic.partitions {
            let verdicts = asked.acknowledgement_batches.iter().map(|batch| Verdict {
                first: batch.first_offset,
                last: batch.last_offset,
                kinds: batch.acknowledge_types.clone(),
            });
            let place = TopicPartition { topic: topic.topic_id, partition: asked.partition_index };
            let verdicts: Vec<Verdict> = verdicts.collect();
            let done = apply(machine, cx, &key, place, &verdicts, may_renew);
            let data = answered::PartitionData::default().with_partition_index(asked.partition_index);
            partitions.push(match done {
                Ok(()) => data,
                Err(error) => {
                    let known = machine.metadata.partition(place);
                    let (leader, epoch) = known.map_or((-1, -1), |known| (known.leader, known.leader_epoch));
                    let leader = answered::LeaderIdAndEpoch::default()
                        .with_leader_id(BrokerId(leader).0)
                        .with_leader_epoch(epoch);
                    let moved = error == ResponseError::NotLeaderOrFollower;
                    let words = refusal(error, &verdicts, may_renew);
                    let data = data.with_error_code(error.code()).with_error_message(words);
                    if moved { data.with_current_leader(leader) } else { data }
                }
            });
        }
        let answer = answered::ShareAcknowledgeTopicResponse::default().with_topic_id(topic.topic_id);
        responses.push(answer.with_partitions(partitions));
    }
    if phase == Phase::Close {
        fetch::close(machine, &key);
    }
    let mut response = response.with_responses(responses);
    if cx.version >= 2 {
        let held = settings::lock_ms(machine, &key.1).to_be_bytes();
        response.unknown_tagged_fields.insert(LOCK_TIMEOUT, Bytes::copy_from_slice(&held));
    }
    response.into()
}

/// Whether a flag that the version shim passes as a tagged field is 1.
pub(super) fn is_set(tagged: &BTreeMap<i32, Bytes>, field: i32) -> bool {
    tagged.get(&field).is_some_and(|value| **value == [1])
}

/// The maximum length of a member id, which is that of a UUID in text form.
const LONGEST_ID: usize = 36;

/// Validates a request's group id and member id, and checks that the principal may read the group.
///
/// # Errors
///
/// `INVALID_REQUEST`, `UNSUPPORTED_VERSION` or `GROUP_AUTHORIZATION_FAILED`.
pub(super) fn names(
    machine: &Machine,
    cx: &Context,
    group: Option<&StrBytes>,
    member: Option<&StrBytes>,
) -> Result<(String, String), ResponseError> {
    if !settings::enabled(machine) {
        return Err(ResponseError::UnsupportedVersion);
    }
    let group = group.filter(|group| !group.is_empty()).ok_or(ResponseError::InvalidRequest)?;
    access::allowed(machine, cx, group, Operation::Read)?;
    let member =
        member.filter(|member| (1..=LONGEST_ID).contains(&member.len())).ok_or(ResponseError::InvalidRequest)?;
    Ok((group.to_string(), member.to_string()))
}

/// Checks that the principal may read a partition, and that the receiving broker leads it.
///
/// # Errors
///
/// `UNKNOWN_TOPIC_ID`, `TOPIC_AUTHORIZATION_FAILED`, `UNKNOWN_TOPIC_OR_PARTITION` or `NOT_LEADER_OR_FOLLOWER`.
pub(super) fn check(machine: &Machine, cx: &Context, place: TopicPartition) -> Result<(), ResponseError> {
    let topic = machine.metadata.topic_by_id(place.topic).ok_or(ResponseError::UnknownTopicId)?;
    if !cx.may(machine, Operation::Read, ResourceType::Topic, &topic.name) {
        return Err(ResponseError::TopicAuthorizationFailed);
    }
    let partition = machine.metadata.partition(place).ok_or(ResponseError::UnknownTopicOrPartition)?;
    if partition.leader == cx.broker { Ok(()) } else { Err(ResponseError::NotLeaderOrFollower) }
}

/// Applies and persists a member's acknowledgements for one partition, and wakes the fetches that wait for released
/// records.
///
/// # Errors
///
/// `INVALID_REQUEST`, `INVALID_RECORD_STATE`, or an error of [`check`].
pub(super) fn apply(
    machine: &mut Machine,
    cx: &Context,
    (_, group, member): &SessionKey,
    place: TopicPartition,
    verdicts: &[Verdict],
    may_renew: bool,
) -> Result<(), ResponseError> {
    check(machine, cx, place)?;
    verdicts.iter().try_for_each(|verdict| verdict.check(may_renew))?;
    if !settings::renews(machine, group) && verdicts.iter().any(|verdict| verdict.kinds.contains(&RENEW)) {
        return Err(ResponseError::InvalidRecordState);
    }
    let renewed = machine.now() + i64::from(settings::lock_ms(machine, group));
    let limit = settings::delivery_limit(machine, group);
    let key: PartKey = (group.clone(), place);
    let part = machine.shares.parts.get_mut(&key).ok_or(ResponseError::InvalidRecordState)?;
    part.queue.acknowledge(member, verdicts, limit, renewed)?;
    store::keep(machine, &key);
    if verdicts.iter().any(|verdict| verdict.kinds.contains(&2)) {
        fetch::wake(machine, place);
    }
    Ok(())
}

/// Returns Kafka's message for a failed acknowledgement. There is none for a malformed acknowledgement batch.
fn refusal(error: ResponseError, verdicts: &[Verdict], may_renew: bool) -> Option<StrBytes> {
    match error {
        ResponseError::InvalidRequest if verdicts.iter().any(|verdict| verdict.check(may_renew).is_err()) => None,
        ResponseError::InvalidRequest => Some(StrBytes::from_static_str(
            "Batch record not found. The first offset in request is past acquired records.",
        )),
        error => Some(words(error)),
    }
}

/// Returns Kafka's default message for an error.
pub(super) fn words(error: ResponseError) -> StrBytes {
    StrBytes::from_static_str(match error {
        ResponseError::InvalidRecordState => {
            "The record state is invalid. The acknowledgement of delivery could not be completed."
        }
        ResponseError::NotLeaderOrFollower => {
            "For requests intended only for the leader, this error indicates that the broker is not the current leader. \
             For requests intended for any replica, this error indicates that the broker is not a replica of the topic \
             partition."
        }
        ResponseError::UnknownTopicId => "This server does not host this topic ID.",
        ResponseError::UnknownTopicOrPartition => "This server does not host this topic-partition.",
        ResponseError::TopicAuthorizationFailed => "Topic authorization failed.",
        _ => {
            "This most likely occurs because of a request being malformed by the client library or the message was \
             sent to an incompatible broker. See the broker logs for more details."
        }
    })
}
