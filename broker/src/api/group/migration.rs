//! Upgrades a live classic group to a consumer group (KIP-848), and downgrades it again, as Kafka does.
//!
//! The first member that uses the consumer protocol triggers the upgrade, and the existing members become
//! [`classic`](super::consumer::classic) members of the consumer group. The group is downgraded when only classic
//! members remain. Offsets belong to the group id, and are not affected.

use kafka_protocol::error::ResponseError;

use super::classic::group::{ClassicGroup, Member as ClassicGroupMember, State};
use super::consumer::classic::{by_id, encode_assignment};
use super::consumer::group::{ClassicMember, ConsumerGroup, Member, State as ConsumerState, Timers};
use super::consumer::heartbeat::full;
use super::records::{Entry, classic as classic_record, consumer as consumer_record};
use super::subscription::{Assignment, Subscription};
use super::{Kind, classic, consumer, store};
use crate::api::machine::Machine;
use crate::protocol::Timestamp;
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::{Metadata, TopicPartition};

/// The allowed directions of migration, from `group.consumer.migration.policy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Policy {
    Bidirectional,
    Upgrade,
    Downgrade,
    /// Also prevents classic members from joining a consumer group.
    Disabled,
}

impl Policy {
    pub(crate) fn of(machine: &Machine) -> Self {
        match machine.config().broker_str("group.consumer.migration.policy").to_ascii_lowercase().as_str() {
            "bidirectional" => Self::Bidirectional,
            "upgrade" => Self::Upgrade,
            "downgrade" => Self::Downgrade,
            _ => Self::Disabled,
        }
    }
}

/// Converts a non-empty classic group to a consumer group, when a member joins with the consumer protocol.
///
/// # Errors
///
/// `GROUP_ID_NOT_FOUND` with Kafka's reason if the group cannot be converted. The group is then unchanged.
pub(crate) fn upgrade(machine: &mut Machine, key: TopicPartition, id: &str) -> Result<(), ApiError> {
    let Some(Kind::Classic(current)) = machine.groups.kind(id) else { return Ok(()) };
    let max_size = usize::try_from(machine.config().broker_i64("group.consumer.max.size")).unwrap_or(usize::MAX);
    let upgraded = if !matches!(Policy::of(machine), Policy::Bidirectional | Policy::Upgrade) {
        Err("online upgrade is disabled.")
    } else if current.protocol_type.as_deref() != Some("consumer") {
        Err("the group does not use the consumer embedded protocol.")
    } else if current.members.len() > max_size {
        Err("the group size exceeds the consumer group maximum size.")
    } else if current.members.len() == max_size {
        return Err(full(max_size));
    } else {
        upgraded(current, &machine.metadata, machine.now())
    };
    let group = upgraded.map_err(|why| {
        let message = format!("Cannot upgrade classic group {id} to consumer group because {why}");
        ApiError::new(ResponseError::GroupIdNotFound, message)
    })?;
    let mut entries = vec![Entry { key: classic_record::key(id), value: None }];
    entries.extend(consumer_record::whole(id, &group));
    store::append(machine, key, &entries).map_err(consumer::without_message)?;
    let Some(current) = machine.groups.all.get_mut(id) else { return Ok(()) };
    if let Kind::Classic(group) = std::mem::replace(&mut current.kind, Kind::Consumer(Box::new(group))) {
        classic::fail_parked_requests(machine, &group, ResponseError::RebalanceInProgress);
    }
    tracing::info!(group = id, "upgraded a classic group to a consumer group");
    Ok(())
}

/// Builds a consumer group with the same members and partitions, or returns the reason why that is impossible.
fn upgraded(group: &ClassicGroup, metadata: &Metadata, now: Timestamp) -> Result<ConsumerGroup, &'static str> {
    const MALFORMED: &str = "the embedded consumer protocol is malformed.";
    const CUSTOM: &str = "an unsupported custom assignor is in use. Please refer to the documentation or switch to a \
                          default assignor before re-attempting the upgrade.";
    let protocol = group.protocol.clone().or_else(|| group.select_protocol());
    let epoch = group.generation;
    let mut out = ConsumerGroup { epoch, assignment_epoch: epoch, ..ConsumerGroup::default() };
    for current in group.members.values() {
        let subscription = Subscription::read(&current.metadata(protocol.as_deref())).ok_or(MALFORMED)?;
        let details = subscription.details.ok_or(MALFORMED)?;
        let assignment = if current.assignment.is_empty() {
            Assignment::default()
        } else {
            Assignment::read(&current.assignment).ok_or(MALFORMED)?
        };
        if !assignment.user_data.is_empty() {
            return Err(CUSTOM);
        }
        // A member that has not yet received its assignment still reads the owned partitions of its subscription.
        let mut assigned = by_id(&assignment.partitions, metadata);
        assigned.extend(by_id(&details.owned, metadata));
        let member = Member {
            id: current.id.clone(),
            instance: current.instance.clone(),
            rack: details.rack,
            client_id: current.client_id.clone(),
            client_host: current.client_host.clone(),
            topics: subscription.topics,
            regex: Some(String::new()),
            rebalance_timeout: current.rebalance_timeout,
            epoch,
            previous_epoch: epoch,
            assigned: assigned.clone(),
            classic: Some(ClassicMember {
                session_timeout: current.session_timeout,
                protocols: current.protocols.clone(),
            }),
            ..Member::default()
        };
        out.target.insert(current.id.clone(), assigned);
        out.timers.insert(current.id.clone(), Timers { session: now + current.session_timeout, ..Timers::default() });
        out.members.insert(current.id.clone(), member);
    }
    out.topics = out.subscribed(metadata);
    Ok(out)
}

/// Whether a step has removed a member, only classic members remain, and the group may be downgraded.
pub(crate) fn should_downgrade(machine: &Machine, before: &ConsumerGroup, after: &ConsumerGroup) -> bool {
    let max_size = usize::try_from(machine.config().broker_i64("group.max.size")).unwrap_or(usize::MAX);
    before.members.keys().any(|id| !after.members.contains_key(id))
        && !after.members.is_empty()
        && after.members.values().all(|member| member.classic.is_some())
        && matches!(Policy::of(machine), Policy::Bidirectional | Policy::Downgrade)
        && after.members.len() <= max_size
}

/// Converts a consumer group with only classic members to a classic group. `before` is the group's persisted state. The
/// members must rejoin unless the group was stable.
pub(crate) fn downgrade(machine: &mut Machine, key: TopicPartition, id: &str, before: &ConsumerGroup) {
    let Some(Kind::Consumer(current)) = machine.groups.kind(id) else { return };
    let settled = current.state() == ConsumerState::Stable;
    let group = downgraded(current, settled, &machine.metadata, machine.now());
    let mut entries = consumer_record::tombstones(id, before);
    entries.push(Entry { key: classic_record::key(id), value: Some(classic_record::value(&group)) });
    if let Err(error) = store::append(machine, key, &entries) {
        tracing::warn!(group = id, %error, "cannot write the group's metadata records");
    }
    if let Some(current) = machine.groups.all.get_mut(id) {
        current.kind = Kind::Classic(Box::new(group));
    }
    classic::step(machine, key, id, None, ClassicGroup::resume);
    tracing::info!(group = id, "downgraded a consumer group to a classic group");
}

/// Builds a classic group in which each member has every partition that it may still read, so that no other member gets
/// it. A group that must rebalance has no leader, which also triggers the rebalance after a restart.
fn downgraded(group: &ConsumerGroup, settled: bool, metadata: &Metadata, now: Timestamp) -> ClassicGroup {
    let mut out = ClassicGroup::new(now);
    out.generation = group.assignment_epoch;
    for current in group.members.values() {
        let classic = current.classic.clone().unwrap_or_default();
        let member = ClassicGroupMember {
            id: current.id.clone(),
            instance: current.instance.clone(),
            client_id: current.client_id.clone(),
            client_host: current.client_host.clone(),
            rebalance_timeout: current.rebalance_timeout,
            session_timeout: classic.session_timeout,
            protocols: classic.protocols,
            expires: Some(now + classic.session_timeout),
            ..ClassicGroupMember::default()
        };
        out.add(member, "consumer");
    }
    out.protocol = out.select_protocol();
    out.enter(State::Stable, now);
    for current in group.members.values() {
        let Some(member) = out.members.get_mut(&current.id) else { continue };
        let owned = current.assigned.union(&current.revoking).copied().collect();
        member.assignment = encode_assignment(&owned, &member.metadata(out.protocol.as_deref()), metadata);
    }
    if !settled {
        out.leader = None;
    }
    out
}
