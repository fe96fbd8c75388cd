//! The classic group protocol: `JoinGroup`, `SyncGroup`, `Heartbeat` and `LeaveGroup`.
//!
//! [`group::ClassicGroup`] is the state machine of one group. This module connects it to requests, configs and the log.
//! The state machine addresses each response to a request id, which belongs either to the current request or to a
//! parked one.

pub(crate) mod response;
pub(crate) mod group;
pub(crate) mod join;
pub(crate) mod rebalance;
pub(crate) mod sync;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::leave_group_response::MemberResponse;
use kafka_protocol::messages::{
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, LeaveGroupRequest, LeaveGroupResponse, SyncGroupRequest,
};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use self::group::{ClassicGroup, State, Step, Waiter};
use self::join::Join;
use self::response::{join_error, sync_error};
use self::sync::{Departure, Sync};
use super::consumer::classic::handlers as classic_member;
use super::consumer::fresh_member_id;
use super::records::{Entry, classic as record};
use super::{Kind, access, store};
use crate::api::machine::{Context, Machine, Outcome};
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::Operation;

/// Handles `JoinGroup`, which is usually parked until the join phase completes.
pub(crate) fn join_group(machine: &mut Machine, cx: &Context, request: JoinGroupRequest) -> Outcome {
    let waiter = Waiter { request_id: cx.request_id, version: cx.version };
    let (id, member) = (request.group_id.to_string(), request.member_id.clone());
    let timeout = i64::from(request.session_timeout_ms);
    let opened = access::group(machine, cx, &id, Operation::Read).and_then(|key| {
        check_session(machine, timeout)?;
        open(machine, key, &id, member.is_empty()).map(|protocol| (key, protocol))
    });
    match opened {
        Ok((key, Protocol::Consumer)) => {
            let join = Join { fresh_id: fresh_member_id(), ..joining(cx, request, waiter) };
            classic_member::join(machine, key, &id, &join).into()
        }
        Ok((key, Protocol::Classic)) => {
            step(machine, key, &id, Some(cx), |group, step| group.join(&joining(cx, request, waiter), step))
        }
        Err(error) => join_error(waiter, &member, error).into(),
    }
}

fn check_session(machine: &Machine, timeout: i64) -> Result<(), ResponseError> {
    let min = machine.config().broker_i64("group.min.session.timeout.ms");
    let max = machine.config().broker_i64("group.max.session.timeout.ms");
    if (min..=max).contains(&timeout) { Ok(()) } else { Err(ResponseError::InvalidSessionTimeout) }
}

/// The type of the group that a classic request addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Protocol {
    Classic,
    /// A KIP-848 consumer group, which also supports classic members during a migration.
    Consumer,
}

/// Ensures that the group to join exists. A new member creates a classic group, which replaces an empty consumer group.
fn open(machine: &mut Machine, key: TopicPartition, id: &str, is_new_member: bool) -> Result<Protocol, ResponseError> {
    match machine.groups.kind(id) {
        Some(Kind::Classic(_)) => return Ok(Protocol::Classic),
        Some(Kind::Consumer(group)) if !group.members.is_empty() => return Ok(Protocol::Consumer),
        _ if !is_new_member => return Err(ResponseError::UnknownMemberId),
        Some(Kind::Consumer(group)) => {
            let tombstones = super::records::consumer::tombstones(id, group);
            store::append(machine, key, &tombstones)?;
            machine.groups.replace(id, Kind::Classic(Box::new(ClassicGroup::new(machine.now()))));
        }
        None => machine.groups.open_classic(id, machine.now()),
    }
    Ok(Protocol::Classic)
}

fn joining(cx: &Context, request: JoinGroupRequest, waiter: Waiter) -> Join {
    let session_timeout = i64::from(request.session_timeout_ms);
    let instance = request.group_instance_id.map(|instance| instance.to_string());
    let prefix = instance.as_deref().unwrap_or(&cx.client_id);
    let rebalance_timeout = if cx.version == 0 { session_timeout } else { i64::from(request.rebalance_timeout_ms) };
    Join {
        waiter,
        member_id: request.member_id.to_string(),
        fresh_id: format!("{prefix}-{}", Uuid::new_v4()),
        instance,
        client_id: cx.client_id.clone(),
        client_host: access::host(cx),
        session_timeout,
        rebalance_timeout,
        protocol_type: request.protocol_type.to_string(),
        protocols: request.protocols.into_iter().map(|known| (known.name.to_string(), known.metadata)).collect(),
    }
}

/// Handles `SyncGroup`, which is parked until the leader has sent the assignment.
pub(crate) fn sync_group(machine: &mut Machine, cx: &Context, request: SyncGroupRequest) -> Outcome {
    let id = request.group_id.to_string();
    let sync = Sync {
        waiter: Waiter { request_id: cx.request_id, version: cx.version },
        member_id: request.member_id.to_string(),
        instance: request.group_instance_id.map(|instance| instance.to_string()),
        generation: request.generation_id,
        protocol_type: request.protocol_type.map(|name| name.to_string()),
        protocol: request.protocol_name.map(|name| name.to_string()),
        assignments: request.assignments.into_iter().map(|to| (to.member_id.to_string(), to.assignment)).collect(),
    };
    if cx.version >= 5 && (sync.protocol_type.is_none() || sync.protocol.is_none()) {
        return sync_error(ResponseError::InconsistentGroupProtocol).into();
    }
    match member_of(machine, cx, &id) {
        Ok((key, Protocol::Consumer)) => classic_member::sync(machine, key, &id, &sync).into(),
        Ok((key, Protocol::Classic)) => step(machine, key, &id, Some(cx), |group, step| group.sync(sync, step)),
        Err(error) => sync_error(error).into(),
    }
}

pub(crate) fn heartbeat(machine: &mut Machine, cx: &Context, request: &HeartbeatRequest) -> Outcome {
    let id = request.group_id.to_string();
    let response = HeartbeatResponse::default();
    let waiter = Waiter { request_id: cx.request_id, version: cx.version };
    match member_of(machine, cx, &id) {
        Ok((key, Protocol::Consumer)) => {
            let alive = classic_member::heartbeat(machine, key, request);
            response.with_error_code(alive.err().map_or(0, |error| error.code())).into()
        }
        Ok((key, Protocol::Classic)) => step(machine, key, &id, Some(cx), |group, step| {
            let instance = request.group_instance_id.as_deref();
            let alive = group.heartbeat(&request.member_id, instance, request.generation_id, step);
            step.respond(waiter, response.with_error_code(alive.err().map_or(0, |error| error.code())));
        }),
        Err(error) => response.with_error_code(error.code()).into(),
    }
}

/// Handles `LeaveGroup`, which has a single member before version 3 and a batch of members since then.
pub(crate) fn leave_group(machine: &mut Machine, cx: &Context, request: LeaveGroupRequest) -> Outcome {
    let id = request.group_id.to_string();
    let members: Vec<LeavingMember> = if cx.version >= 3 {
        request.members.into_iter().map(|member| (member.member_id, member.group_instance_id)).collect()
    } else {
        vec![(request.member_id, None)]
    };
    let waiter = Waiter { request_id: cx.request_id, version: cx.version };
    match member_of(machine, cx, &id) {
        Ok((key, Protocol::Consumer)) => {
            let left = classic_member::leave(machine, key, &id, &members);
            left_response(cx.version, members, left).into()
        }
        Ok((key, Protocol::Classic)) => step(machine, key, &id, Some(cx), |group, step| {
            let left = leave_all(group, &members, step);
            step.respond(waiter, left_response(cx.version, members, left));
        }),
        Err(error @ ResponseError::UnknownMemberId) => {
            let left = vec![Err(error); members.len()];
            left_response(cx.version, members, left).into()
        }
        Err(error) => LeaveGroupResponse::default().with_error_code(error.code()).into(),
    }
}

/// The member id and the instance id of a leaving member.
type LeavingMember = (StrBytes, Option<StrBytes>);

fn leave_all(group: &mut ClassicGroup, members: &[LeavingMember], step: &mut Step) -> Vec<Result<(), ResponseError>> {
    let mut rebalance = false;
    let mut out = Vec::new();
    for (id, instance) in members {
        let left = group.leave(id, instance.as_deref(), step);
        rebalance |= left.is_ok();
        // Removing a pending member does not trigger a new rebalance.
        if left == Ok(Departure::Pending) && group.state != State::PreparingRebalance {
            rebalance = false;
        }
        out.push(left.map(drop));
    }
    if rebalance {
        group.after_removal(step);
    }
    out
}

fn left_response(
    version: i16,
    members: Vec<LeavingMember>,
    left: Vec<Result<(), ResponseError>>,
) -> LeaveGroupResponse {
    let mut codes = left.into_iter().map(|left| left.err().map_or(0, |error| error.code()));
    if version < 3 {
        return LeaveGroupResponse::default().with_error_code(codes.next().unwrap_or(0));
    }
    let member = |((id, instance), error)| {
        MemberResponse::default().with_member_id(id).with_group_instance_id(instance).with_error_code(error)
    };
    LeaveGroupResponse::default().with_members(members.into_iter().zip(codes).map(member).collect())
}

/// Checks access to an existing group, and returns its partition of `__consumer_offsets` and its type.
fn member_of(machine: &Machine, cx: &Context, id: &str) -> Result<(TopicPartition, Protocol), ResponseError> {
    let key = access::group(machine, cx, id, Operation::Read)?;
    match machine.groups.kind(id).ok_or(ResponseError::UnknownMemberId)? {
        Kind::Classic(_) => Ok((key, Protocol::Classic)),
        Kind::Consumer(_) => Ok((key, Protocol::Consumer)),
    }
}

/// Runs one step of a group's state machine, persists the group if necessary, and sends the resulting responses.
pub(crate) fn step(
    machine: &mut Machine,
    key: TopicPartition,
    id: &str,
    cx: Option<&Context>,
    act: impl FnOnce(&mut ClassicGroup, &mut Step),
) -> Outcome {
    let mut step = Step {
        now: machine.now(),
        initial_delay: machine.config().broker_i64("group.initial.rebalance.delay.ms"),
        max_size: usize::try_from(machine.config().broker_i64("group.max.size")).unwrap_or(0),
        responses: Vec::new(),
        persist: false,
    };
    let Some(group) = machine.groups.classic_mut(id) else { return Outcome::Close };
    act(group, &mut step);
    let deadline = group.deadline();
    let entry = step.persist.then(|| Entry { key: record::key(id), value: Some(record::value(group)) });
    if let Some(entry) = entry
        && let Err(error) = store::append(machine, key, &[entry])
    {
        tracing::warn!(group = id, %error, "cannot write the group's metadata record");
    }
    if let Some(at) = deadline {
        super::due(machine, at);
    }
    let mut outcome = Outcome::Parked;
    for (request_id, response) in step.responses {
        if cx.is_some_and(|cx| cx.request_id == request_id) {
            outcome = Outcome::Reply(Box::new(response));
        } else {
            machine.reply(request_id, response);
        }
    }
    outcome
}

/// Fails the parked requests of a group that moves to another coordinator or converts to the other protocol.
pub(crate) fn fail_parked_requests(machine: &mut Machine, group: &ClassicGroup, why: ResponseError) {
    for member in group.members.values() {
        if let Some(waiter) = member.joining {
            machine.reply(waiter.request_id, join_error(waiter, &member.id, why));
        }
        if let Some(waiter) = member.syncing {
            machine.reply(waiter.request_id, sync_error(why));
        }
    }
}

#[cfg(test)]
mod tests;
