//! Handles `ShareAcknowledge`, and the acknowledgements that are piggybacked on `ShareFetch`.

use std::collections::BTreeMap;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::share_acknowledge_response as acknowledge_response;
use kafka_protocol::messages::{BrokerId, ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use kafka_protocol::protocol::StrBytes;

use super::queue::{AckBatch, RENEW};
use super::session::{self, Phase};
use super::{SessionKey, SharePartitionKey, fetch, settings, store};
use crate::api::group::access;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::default_message;
use crate::protocol::version_shims::{IS_RENEWAL, LOCK_TIMEOUT};
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::{Operation, ResourceType};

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
        for requested in &topic.partitions {
            let acks = requested.acknowledgement_batches.iter().map(|batch| AckBatch {
                first: batch.first_offset,
                last: batch.last_offset,
                kinds: batch.acknowledge_types.clone(),
            });
            let tp = TopicPartition { topic: topic.topic_id, partition: requested.partition_index };
            let acks: Vec<AckBatch> = acks.collect();
            let done = apply(machine, cx, &key, tp, &acks, may_renew);
            let data = acknowledge_response::PartitionData::default().with_partition_index(requested.partition_index);
            partitions.push(match done {
                Ok(()) => data,
                Err(error) => {
                    let state = machine.metadata.partition(tp);
                    let (leader, epoch) = state.map_or((-1, -1), |state| (state.leader, state.leader_epoch));
                    let leader = acknowledge_response::LeaderIdAndEpoch::default()
                        .with_leader_id(BrokerId(leader).0)
                        .with_leader_epoch(epoch);
                    let moved = error == ResponseError::NotLeaderOrFollower;
                    let error_message = ack_error_message(error, &acks, may_renew);
                    let data = data.with_error_code(error.code()).with_error_message(error_message);
                    if moved { data.with_current_leader(leader) } else { data }
                }
            });
        }
        let result = acknowledge_response::ShareAcknowledgeTopicResponse::default().with_topic_id(topic.topic_id);
        responses.push(result.with_partitions(partitions));
    }
    if phase == Phase::Close {
        fetch::close(machine, &key);
    }
    let mut response = response.with_responses(responses);
    if cx.version >= 2 {
        let acquired = settings::lock_ms(machine, &key.1).to_be_bytes();
        response.unknown_tagged_fields.insert(LOCK_TIMEOUT, Bytes::copy_from_slice(&acquired));
    }
    response.into()
}

/// Whether a flag that the version shim passes as a tagged field is 1.
pub(super) fn is_set(tagged: &BTreeMap<i32, Bytes>, field: i32) -> bool {
    tagged.get(&field).is_some_and(|value| **value == [1])
}

/// The maximum length of a member id, which is that of a UUID in text form.
const MAX_MEMBER_ID_LENGTH: usize = 36;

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
    let member = member
        .filter(|member| (1..=MAX_MEMBER_ID_LENGTH).contains(&member.len()))
        .ok_or(ResponseError::InvalidRequest)?;
    Ok((group.to_string(), member.to_string()))
}

/// Checks that the principal may read a partition, and that the receiving broker leads it.
///
/// # Errors
///
/// `UNKNOWN_TOPIC_ID`, `TOPIC_AUTHORIZATION_FAILED`, `UNKNOWN_TOPIC_OR_PARTITION` or `NOT_LEADER_OR_FOLLOWER`.
pub(super) fn check(machine: &Machine, cx: &Context, tp: TopicPartition) -> Result<(), ResponseError> {
    let topic = machine.metadata.topic_by_id(tp.topic).ok_or(ResponseError::UnknownTopicId)?;
    if !cx.is_authorized(machine, Operation::Read, ResourceType::Topic, &topic.name) {
        return Err(ResponseError::TopicAuthorizationFailed);
    }
    let partition = machine.metadata.partition(tp).ok_or(ResponseError::UnknownTopicOrPartition)?;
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
    partition: TopicPartition,
    acks: &[AckBatch],
    may_renew: bool,
) -> Result<(), ResponseError> {
    check(machine, cx, partition)?;
    acks.iter().try_for_each(|ack| ack.check(may_renew))?;
    if !settings::renews(machine, group) && acks.iter().any(|ack| ack.kinds.contains(&RENEW)) {
        return Err(ResponseError::InvalidRecordState);
    }
    let renewed = machine.now() + i64::from(settings::lock_ms(machine, group));
    let limit = settings::delivery_limit(machine, group);
    let key: SharePartitionKey = (group.clone(), partition);
    let share_partition = machine.shares.partitions.get_mut(&key).ok_or(ResponseError::InvalidRecordState)?;
    share_partition.queue.acknowledge(member, acks, limit, renewed)?;
    store::persist(machine, &key);
    if acks.iter().any(|ack| ack.kinds.contains(&2)) {
        fetch::wake(machine, partition);
    }
    Ok(())
}

/// Returns Kafka's message for a failed acknowledgement. There is none for a malformed acknowledgement batch.
fn ack_error_message(error: ResponseError, acks: &[AckBatch], may_renew: bool) -> Option<StrBytes> {
    match error {
        ResponseError::InvalidRequest if acks.iter().any(|ack| ack.check(may_renew).is_err()) => None,
        ResponseError::InvalidRequest => Some(StrBytes::from_static_str(
            "Batch record not found. The first offset in request is past acquired records.",
        )),
        error => Some(error_message(error)),
    }
}

/// Returns Kafka's default message for an error.
pub(super) fn error_message(error: ResponseError) -> StrBytes {
    StrBytes::from_static_str(default_message(error))
}
