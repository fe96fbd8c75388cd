//! Handles `JoinGroup`, `SyncGroup`, `Heartbeat` and `LeaveGroup` for the classic members of a consumer group.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{HeartbeatRequest, JoinGroupResponse, SyncGroupResponse};
use kafka_protocol::protocol::StrBytes;

use crate::api::group::classic::join::Join;
use crate::api::group::classic::response::{join_error, sync_error};
use crate::api::group::classic::sync::Sync;
use crate::api::group::consumer::step;
use crate::api::group::migration::Policy;
use crate::api::machine::Machine;
use crate::protocol::text;
use crate::storage::metadata::TopicPartition;

/// Handles `JoinGroup`. There is no leader, so the response never lists the members.
pub(crate) fn join(machine: &mut Machine, key: TopicPartition, id: &str, join: &Join) -> JoinGroupResponse {
    if Policy::of(machine) == Policy::Disabled {
        return join_error(join.waiter, "", ResponseError::InconsistentGroupProtocol);
    }
    let joined = step(machine, key, id, |group, context| group.join_classic(join, context));
    match joined.unwrap_or(Err(ResponseError::UnknownServerError)) {
        Ok(beat) => {
            let protocol = join.protocols.first().map(|(name, _)| text(name));
            JoinGroupResponse::default()
                .with_generation_id(beat.epoch)
                .with_protocol_type(Some(StrBytes::from_static_str("consumer")))
                .with_protocol_name(protocol)
                .with_member_id(text(&beat.member))
        }
        Err(error @ ResponseError::MemberIdRequired) => join_error(join.waiter, &join.fresh_id, error),
        Err(error) => join_error(join.waiter, "", error),
    }
}

pub(crate) fn sync(machine: &mut Machine, key: TopicPartition, id: &str, sync: &Sync) -> SyncGroupResponse {
    let synced = step(machine, key, id, |group, context| group.sync_classic(sync, context));
    match synced.unwrap_or(Err(ResponseError::UnknownMemberId)) {
        Ok(assignment) => SyncGroupResponse::default()
            .with_protocol_type(sync.protocol_type.as_deref().map(text))
            .with_protocol_name(sync.protocol.as_deref().map(text))
            .with_assignment(assignment),
        Err(error) => sync_error(error),
    }
}

/// Handles `Heartbeat`, and returns the error for its response.
pub(crate) fn heartbeat(
    machine: &mut Machine,
    key: TopicPartition,
    request: &HeartbeatRequest,
) -> Result<(), ResponseError> {
    let beat = step(machine, key, &request.group_id, |group, context| {
        let instance = request.group_instance_id.as_deref();
        group.heartbeat_classic(&request.member_id, instance, request.generation_id, context)
    });
    beat.unwrap_or(Err(ResponseError::UnknownMemberId))
}

/// Handles `LeaveGroup` for members of either protocol, and returns a result for each member in order.
pub(crate) fn leave(
    machine: &mut Machine,
    key: TopicPartition,
    id: &str,
    members: &[(StrBytes, Option<StrBytes>)],
) -> Vec<Result<(), ResponseError>> {
    let left = step(machine, key, id, |group, context| {
        let found: Vec<Result<String, ResponseError>> =
            members.iter().map(|(id, instance)| group.leaving(id, instance.as_deref())).collect();
        let removed: Vec<String> = found.iter().flatten().cloned().collect();
        group.fence(&removed, context);
        found.into_iter().map(|found| found.map(drop)).collect()
    });
    left.unwrap_or_else(|| vec![Err(ResponseError::UnknownMemberId); members.len()])
}
