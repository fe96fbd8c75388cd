//! Loads groups by replaying a partition of `__consumer_offsets`.

use super::records::{self, classic, consumer, offset};
use super::{Group, Kind, classic as classic_group, consumer as consumer_group, due};
use crate::api::controller::coordinator::{CoordinatorKind, known_partition};
use crate::api::machine::Machine;
use crate::protocol::records::Header;
use crate::protocol::records::read::Record;
use crate::storage::log::replay::Source;
use crate::storage::metadata::TopicPartition;

/// Replays one partition from its start to its end, as a coordinator does when it becomes the leader.
pub(crate) fn partition(machine: &mut Machine, partition: i32) {
    let name = CoordinatorKind::Group.topic();
    let source = Source { topic: name, partition, contents: "groups and committed offsets" };
    let Some(topic) = machine.metadata.topic(name).map(|topic| topic.id) else { return };
    let key = TopicPartition { topic, partition };
    let Some((mut at, end)) = machine.logs.get(key).map(|log| (log.start_offset(), log.end_offset())) else { return };
    while at < end {
        let Some(log) = machine.logs.get(key) else { return };
        for (header, records) in log.replay(&source, &mut at, end) {
            replay(machine, partition, &header, records);
        }
    }
}

fn replay(machine: &mut Machine, partition: i32, header: &Header, records: Vec<Record>) {
    for record in records {
        let Some(key) = record.key.as_deref() else { continue };
        if header.is_control() {
            // A marker's key has a version and a type, which is 0 for abort and 1 for commit.
            let committed = key.get(2..4) == Some(&[0, 1]);
            super::transaction_ended(machine, header.producer_id, partition, committed);
        } else {
            match records::kind(key) {
                Some(0 | offset::KIND) => replay_offset(machine, partition, header, &record),
                Some(classic::KIND) => replay_classic(machine, &record),
                Some(_) => replay_consumer(machine, &record),
                None => {}
            }
        }
    }
}

fn replay_offset(machine: &mut Machine, partition: i32, header: &Header, record: &Record) {
    let Some((group, topic, index)) = record.key.as_deref().and_then(offset::read_key) else { return };
    let key = (topic, index);
    match record.value.as_deref() {
        None => {
            if let Some(group) = machine.groups.all.get_mut(&group) {
                group.offsets.remove(&key);
            }
        }
        Some(value) => {
            let Some(mut committed) = offset::read_value(value) else { return };
            committed.record_offset = record.offset;
            if header.is_transactional() {
                let pending = machine.groups.pending.entry((partition, header.producer_id)).or_default();
                pending.insert((group, key), committed);
            } else {
                machine.groups.open_classic(&group, machine.now());
                machine.groups.commit(&group, key, committed);
            }
        }
    }
}

fn replay_classic(machine: &mut Machine, record: &Record) {
    let Some(id) = record.key.as_deref().and_then(classic::read_key) else { return };
    let Some(value) = record.value.as_deref() else {
        return remove_group(machine, &id);
    };
    let Some(group) = classic::read_value(value, machine.now()) else { return };
    if let Some(at) = group.deadline() {
        due(machine, at);
    }
    machine.groups.replace(&id, Kind::Classic(Box::new(group)));
}

/// Applies a group's tombstone. Offsets have their own records and are retained, because the group may only have
/// changed its protocol.
fn remove_group(machine: &mut Machine, id: &str) {
    let now = machine.now();
    match machine.groups.all.get_mut(id) {
        Some(group) if !group.offsets.is_empty() => group.kind = Kind::Classic(Box::new(super::ClassicGroup::new(now))),
        _ => _ = machine.groups.all.remove(id),
    }
}

/// Applies a record of a consumer group to the state in memory.
fn replay_consumer(machine: &mut Machine, record: &Record) {
    let Some((id, change)) = record.key.as_deref().and_then(|key| consumer::read(key, record.value.as_deref())) else {
        return;
    };
    if change == consumer::Change::Deleted {
        return remove_group(machine, &id);
    }
    let group = machine
        .groups
        .all
        .entry(id)
        .or_insert_with(|| Group { kind: Kind::Consumer(Box::default()), offsets: super::Offsets::new() });
    if let Kind::Classic(_) = group.kind {
        group.kind = Kind::Consumer(Box::default());
    }
    if let Kind::Consumer(current) = &mut group.kind {
        consumer::apply(current, change);
    }
}

/// Resumes groups that were just loaded. Members of consumer groups start new sessions here; members of classic groups
/// got theirs when they were decoded.
pub(crate) fn start_sessions(machine: &mut Machine, groups: &[String]) {
    for id in groups {
        let Some(key) = known_partition(machine, CoordinatorKind::Group, id) else { continue };
        match machine.groups.kind(id) {
            Some(Kind::Consumer(_)) => _ = consumer_group::step(machine, key, id, super::ConsumerGroup::resume),
            Some(Kind::Classic(_)) => _ = classic_group::step(machine, key, id, None, super::ClassicGroup::resume),
            None => {}
        }
    }
}
