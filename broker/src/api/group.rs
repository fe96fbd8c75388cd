//! The group coordinator: membership with the classic protocol and with KIP-848, and committed offsets.
//!
//! - [`classic`], [`consumer`]: the state machine of one group in each protocol
//! - [`migration`]: converts a live group from one protocol to the other
//! - [`offsets`]: committed offsets
//! - [`store`], [`records`]: write the state to `__consumer_offsets`; [`load`] reads it back
//! - [`access`]: checks that a request is authorized and has reached the group's coordinator

pub(crate) mod access;
pub(crate) mod admin;
pub(crate) mod assign;
pub(crate) mod classic;
pub(crate) mod consumer;
pub(crate) mod kind;
pub(crate) mod load;
pub(crate) mod migration;
pub(crate) mod offsets;
pub(crate) mod store;
pub(crate) mod records;
pub(crate) mod subscription;

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use self::classic::group::ClassicGroup;
use self::consumer::group::ConsumerGroup;
use self::offsets::{Committed, NamedPartition, Offsets};
use crate::api::controller::coordinator::{CoordinatorKind, known_partition};
use crate::api::machine::Machine;
use crate::protocol::Timestamp;

/// The protocol of a group, with its membership state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Classic(Box<ClassicGroup>),
    Consumer(Box<ConsumerGroup>),
}

/// A group and its committed offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    pub(crate) kind: Kind,
    pub(crate) offsets: Offsets,
}

/// Offsets that take effect when their transaction commits, by group and partition.
pub(crate) type Pending = BTreeMap<(String, NamedPartition), Committed>;

/// The state of all group coordinators in the cluster.
#[derive(Debug, Default)]
pub(crate) struct Groups {
    pub(crate) all: BTreeMap<String, Group>,
    /// The pending transactional offsets, by `__consumer_offsets` partition and producer id.
    pub(crate) pending: BTreeMap<(i32, i64), Pending>,
    /// The earliest deadline of any group.
    due: Option<Timestamp>,
    /// The time of the next check for expired offsets.
    expiry: Timestamp,
}

impl Groups {
    pub(crate) fn kind(&self, id: &str) -> Option<&Kind> {
        self.all.get(id).map(|group| &group.kind)
    }

    pub(crate) fn classic_mut(&mut self, id: &str) -> Option<&mut ClassicGroup> {
        match &mut self.all.get_mut(id)?.kind {
            Kind::Classic(group) => Some(group),
            Kind::Consumer(_) => None,
        }
    }

    /// Creates an empty classic group, unless a group with this id exists.
    pub(crate) fn open_classic(&mut self, id: &str, now: Timestamp) {
        let group = || Group { kind: Kind::Classic(Box::new(ClassicGroup::new(now))), offsets: Offsets::new() };
        self.all.entry(id.to_owned()).or_insert_with(group);
    }

    /// Replaces a group's membership state, and retains its offsets.
    pub(crate) fn replace(&mut self, id: &str, kind: Kind) {
        let offsets = self.all.remove(id).map_or_default(|current| current.offsets);
        self.all.insert(id.to_owned(), Group { kind, offsets });
    }

    pub(crate) fn offsets(&self, id: &str) -> Option<&Offsets> {
        self.all.get(id).map(|group| &group.offsets)
    }

    pub(crate) fn commit(&mut self, id: &str, partition: NamedPartition, committed: Committed) {
        if let Some(group) = self.all.get_mut(id) {
            group.offsets.insert(partition, committed);
        }
    }

    /// Whether an open transaction has committed offsets for this group.
    pub(crate) fn has_pending_offsets(&self, id: &str) -> bool {
        self.pending.values().any(|pending| pending.keys().any(|(group, _)| group == id))
    }

    /// Whether an open transaction has committed an offset for this group and partition.
    pub(crate) fn is_pending(&self, id: &str, partition: &NamedPartition) -> bool {
        let wanted = (id.to_owned(), partition.clone());
        self.pending.values().any(|pending| pending.contains_key(&wanted))
    }
}

/// Loads all groups from `__consumer_offsets`.
pub(crate) fn recover(machine: &mut Machine) {
    let Some(topic) = machine.metadata.topic(CoordinatorKind::Group.topic()) else { return };
    for partition in 0..i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX) {
        load::partition(machine, partition);
    }
    let all: Vec<String> = machine.groups.all.keys().cloned().collect();
    load::start_sessions(machine, &all);
}

/// Schedules a tick of the groups no later than `at`.
pub(crate) fn due(machine: &mut Machine, at: Timestamp) {
    machine.groups.due = Some(machine.groups.due.map_or(at, |current| current.min(at)));
    machine.wake_at(at);
}

/// Processes the expired timers of all groups.
pub(crate) fn tick(machine: &mut Machine) {
    let now = machine.now();
    check_offset_expiry(machine);
    let Some(at) = machine.groups.due else { return };
    if at > now {
        return machine.wake_at(at);
    }
    machine.groups.due = None;
    for id in machine.groups.all.keys().cloned().collect::<Vec<_>>() {
        let Some(key) = known_partition(machine, CoordinatorKind::Group, &id) else { continue };
        match machine.groups.kind(&id) {
            Some(Kind::Classic(_)) => {
                classic::step(machine, key, &id, None, classic::group::ClassicGroup::tick);
            }
            Some(Kind::Consumer(_)) => {
                consumer::step(machine, key, &id, ConsumerGroup::tick);
            }
            None => {}
        }
    }
}

/// Handles a new leader epoch in partitions of `__consumer_offsets`. Their groups are unloaded and reloaded from the
/// log, and parked requests fail with `NOT_COORDINATOR`.
pub(crate) fn coordinators_moved(machine: &mut Machine, partitions: &[i32]) {
    let here = |machine: &Machine, id: &str| {
        known_partition(machine, CoordinatorKind::Group, id).is_some_and(|key| partitions.contains(&key.partition))
    };
    let moved: Vec<String> = machine.groups.all.keys().filter(|id| here(machine, id)).cloned().collect();
    for id in moved {
        let Some(group) = machine.groups.all.remove(&id) else { continue };
        if let Kind::Classic(group) = group.kind {
            classic::fail_parked_requests(machine, &group, ResponseError::NotCoordinator);
        }
    }
    machine.groups.pending.retain(|(partition, _), _| !partitions.contains(partition));
    for partition in partitions {
        load::partition(machine, *partition);
    }
    let back: Vec<String> = machine.groups.all.keys().filter(|id| here(machine, id)).cloned().collect();
    load::start_sessions(machine, &back);
}

fn check_offset_expiry(machine: &mut Machine) {
    if machine.groups.all.is_empty() {
        return;
    }
    let (now, every) = (machine.now(), machine.config().broker_i64("offsets.retention.check.interval.ms").max(1));
    if machine.groups.expiry == 0 {
        machine.groups.expiry = now + every;
    } else if machine.groups.expiry <= now {
        machine.groups.expiry = now + every;
        offsets::expire::expire(machine);
    }
    machine.wake_at(machine.groups.expiry);
}

/// Deletes the committed offsets of a deleted topic.
pub(crate) fn topic_deleted(machine: &mut Machine, _id: Uuid, name: &str) {
    offsets::delete::topic_deleted(machine, name);
}

/// Applies or discards a producer's pending offsets when its transaction marker is written to a partition of
/// `__consumer_offsets`.
pub(crate) fn transaction_ended(machine: &mut Machine, producer_id: i64, partition: i32, committed: bool) {
    let Some(pending) = machine.groups.pending.remove(&(partition, producer_id)) else { return };
    if !committed {
        return;
    }
    for ((group, key), offset) in pending {
        let current = machine.groups.offsets(&group).and_then(|offsets| offsets.get(&key));
        if current.is_none_or(|current| current.record_offset < offset.record_offset) {
            machine.groups.open_classic(&group, machine.now());
            machine.groups.commit(&group, key, offset);
        }
    }
}

#[cfg(test)]
mod tests;
