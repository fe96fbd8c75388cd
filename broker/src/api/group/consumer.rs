//! The consumer group protocol of KIP-848, in which members send heartbeats and the coordinator assigns partitions.
//!
//! [`group::ConsumerGroup`] is the state machine of one group. This module connects it to requests, configs and the
//! log.

pub(crate) mod check;
pub(crate) mod classic;
pub(crate) mod describe;
pub(crate) mod group;
pub(crate) mod heartbeat;
pub(crate) mod reconcile;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use kafka_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use self::group::{ConsumerGroup, LEAVE, STATIC_LEAVE, StepContext};
use self::heartbeat::{Heartbeat, HeartbeatResult};
use super::assign::{Assignor, Partitions};
use super::records::consumer as record;
use super::{Group, Kind, access, due, migration, store};
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::{ConfigResource, TopicPartition};

pub(crate) fn heartbeat(machine: &mut Machine, cx: &Context, request: ConsumerGroupHeartbeatRequest) -> Outcome {
    let id = request.group_id.to_string();
    let result = check::heartbeat(machine, cx, request).and_then(|beat| {
        let key = access::coordinated(machine, cx, &id).map_err(without_message)?;
        check::subscription(machine, cx, beat).and_then(|beat| take(machine, key, &beat))
    });
    let response = ConsumerGroupHeartbeatResponse::default();
    match result {
        Ok(beat) if beat.epoch < 0 => with_result(response, beat),
        Ok(beat) => {
            let interval = interval(machine, &id, "consumer.heartbeat.interval.ms");
            with_result(response, beat).with_heartbeat_interval_ms(i32::try_from(interval).unwrap_or(i32::MAX))
        }
        Err(ApiError { error, message }) => response
            .with_error_code(error.code())
            .with_error_message(Some(message).filter(|message| !message.is_empty()).map(StrBytes::from_string)),
    }
    .into()
}

/// Generates a member id in the format of Kafka's UUIDs.
pub(crate) fn fresh_member_id() -> String {
    URL_SAFE_NO_PAD.encode(Uuid::new_v4())
}

pub(crate) fn without_message(error: ResponseError) -> ApiError {
    ApiError::new(error, "")
}

fn with_result(response: ConsumerGroupHeartbeatResponse, beat: HeartbeatResult) -> ConsumerGroupHeartbeatResponse {
    let response = response.with_member_epoch(beat.epoch).with_member_id(Some(StrBytes::from_string(beat.member)));
    response.with_assignment(beat.assignment.map(|partitions| {
        let topics = by_topic(&partitions)
            .into_iter()
            .map(|(topic, partitions)| TopicPartitions::default().with_topic_id(topic).with_partitions(partitions));
        Assignment::default().with_topic_partitions(topics.collect())
    }))
}

/// Groups partitions by topic, as most messages list them.
pub(crate) fn by_topic(partitions: &Partitions) -> Vec<(uuid::Uuid, Vec<i32>)> {
    let mut out: Vec<(uuid::Uuid, Vec<i32>)> = Vec::new();
    for key in partitions {
        match out.last_mut() {
            Some((topic, partitions)) if *topic == key.topic => partitions.push(key.partition),
            _ => out.push((key.topic, vec![key.partition])),
        }
    }
    out
}

fn take(machine: &mut Machine, key: TopicPartition, beat: &Heartbeat) -> Result<HeartbeatResult, ApiError> {
    open(machine, key, beat)?;
    step(machine, key, &beat.group, |group, context| match beat.epoch {
        LEAVE | STATIC_LEAVE => group.leave(beat, context),
        _ => group.beat(beat, context),
    })
    .unwrap_or_else(|| Err(without_message(ResponseError::UnknownServerError)))
}

/// Ensures that the consumer group exists. A joining member creates it, or converts a classic group of the same id.
fn open(machine: &mut Machine, key: TopicPartition, beat: &Heartbeat) -> Result<(), ApiError> {
    let id = &beat.group;
    let joins = beat.epoch == 0;
    let missing = |message: String| ApiError::new(ResponseError::GroupIdNotFound, message);
    match machine.groups.kind(id) {
        Some(Kind::Consumer(_)) => return Ok(()),
        None if !joins && beat.epoch < 0 => return Err(missing(format!("Group {id} not found."))),
        None if !joins => return Err(missing(format!("Consumer group {id} not found."))),
        Some(Kind::Classic(_)) if !joins => return Err(missing(format!("Group {id} is not a consumer group."))),
        Some(Kind::Classic(known)) if known.state != super::classic::group::State::Empty => {
            return migration::upgrade(machine, key, id);
        }
        Some(Kind::Classic(_)) => {
            let tombstone = super::records::Entry { key: super::records::classic::key(id), value: None };
            store::append(machine, key, &[tombstone]).map_err(without_message)?;
        }
        None => {}
    }
    machine.groups.replace(id, Kind::Consumer(Box::default()));
    Ok(())
}

/// Returns a group's own timeout or interval, clamped to the broker's bounds, or else the broker's default.
fn interval(machine: &Machine, group: &str, name: &str) -> i64 {
    let broker = format!("group.{name}");
    let own = machine.metadata.config(ConfigResource::GROUP, group, name).and_then(|value| value.parse::<i64>().ok());
    let Some(own) = own else { return machine.config().broker_i64(&broker) };
    let bound =
        |which: &str| machine.config().broker_i64(&broker.replacen("consumer.", &format!("consumer.{which}."), 1));
    own.max(bound("min")).min(bound("max").max(1))
}

/// Runs one step of a group's state machine, and persists the changes. Downgrades the group if only classic members
/// remain and the migration policy allows it.
pub(crate) fn step<R>(
    machine: &mut Machine,
    key: TopicPartition,
    id: &str,
    act: impl FnOnce(&mut ConsumerGroup, &StepContext<'_>) -> R,
) -> Option<R> {
    let assignors: Vec<Assignor> = machine
        .config()
        .broker_str("group.consumer.assignors")
        .split(',')
        .filter_map(|name| Assignor::named(name.trim()))
        .collect();
    let session_timeout = interval(machine, id, "consumer.session.timeout.ms");
    let assignment_interval = interval(machine, id, "consumer.assignment.interval.ms");
    let max_size = usize::try_from(machine.config().broker_i64("group.consumer.max.size")).unwrap_or(usize::MAX);
    let context = StepContext {
        now: machine.now(),
        metadata: &machine.metadata,
        session_timeout,
        assignment_interval,
        max_size,
        assignors: &assignors,
    };
    let Some(Group { kind: Kind::Consumer(group), .. }) = machine.groups.all.get_mut(id) else { return None };
    let before = group.clone();
    let out = act(group, &context);
    let Some(Kind::Consumer(group)) = machine.groups.kind(id) else { return None };
    if migration::should_downgrade(machine, &before, group) {
        migration::downgrade(machine, key, id, &before);
        return Some(out);
    }
    let (entries, deadline) = (record::changes(id, &before, group), group.deadline());
    if let Err(error) = store::append(machine, key, &entries) {
        tracing::warn!(group = id, %error, "cannot write the group's metadata records");
    }
    if let Some(at) = deadline {
        due(machine, at);
    }
    Some(out)
}

#[cfg(test)]
mod tests;
