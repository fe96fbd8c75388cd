//! Builds the responses of the classic protocol for each API version.

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::join_group_response::JoinGroupResponseMember;
use kafka_protocol::messages::{JoinGroupResponse, SyncGroupResponse};
use kafka_protocol::protocol::StrBytes;

use super::group::{ClassicGroup, Waiter};
use crate::protocol::text;

pub(crate) fn join_error(waiter: Waiter, member: &str, error: ResponseError) -> JoinGroupResponse {
    JoinGroupResponse::default()
        .with_error_code(error.code())
        .with_generation_id(-1)
        .with_protocol_name((waiter.version < 7).then(StrBytes::default))
        .with_member_id(text(member))
}

/// Whether a `JoinGroup` response lists the members, as it does for the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listing {
    Members,
    Omitted,
}

/// Builds a successful `JoinGroup` response for the current generation.
pub(crate) fn joined(group: &ClassicGroup, waiter: Waiter, member: &str, listing: Listing) -> JoinGroupResponse {
    let protocol = group.protocol.as_deref();
    let members = group.members.values().filter(|_| listing == Listing::Members).map(|member| {
        JoinGroupResponseMember::default()
            .with_member_id(text(&member.id))
            .with_group_instance_id(member.instance.as_deref().map(text))
            .with_metadata(member.metadata(protocol))
    });
    JoinGroupResponse::default()
        .with_generation_id(group.generation)
        .with_protocol_type(group.protocol_type.as_deref().map(text))
        .with_protocol_name(protocol.map(text).or_else(|| (waiter.version < 7).then(StrBytes::default)))
        .with_leader(text(group.leader.as_deref().unwrap_or_default()))
        .with_member_id(text(member))
        .with_members(members.collect())
}

pub(crate) fn sync_error(error: ResponseError) -> SyncGroupResponse {
    SyncGroupResponse::default().with_error_code(error.code())
}

/// Builds a `SyncGroup` response with a member's assignment.
pub(crate) fn synced(group: &ClassicGroup, assignment: Bytes) -> SyncGroupResponse {
    SyncGroupResponse::default()
        .with_protocol_type(group.protocol_type.as_deref().map(text))
        .with_protocol_name(group.protocol.as_deref().map(text))
        .with_assignment(assignment)
}
