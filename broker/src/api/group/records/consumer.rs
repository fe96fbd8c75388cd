//! The `ConsumerGroup*` records of a consumer group, types 3 and 5 to 8. Each step writes only what it has changed.
//!
//! A member's regex is stored with the member, and is resolved again at its next heartbeat, so type 16 is not written.
//! Nor is the partition metadata of type 4, which Kafka no longer writes either.

use uuid::Uuid;

use super::Entry;
use crate::api::group::assign::Partitions;
use crate::api::group::consumer::by_topic;
use crate::api::group::consumer::group::{ClassicMember, ConsumerGroup, Member, MemberState};
use crate::protocol::primitives::{Reader, Writer};
use crate::storage::metadata::TopicPartition;

const GROUP: i16 = 3;
const MEMBER: i16 = 5;
const TARGET: i16 = 6;
const TARGET_MEMBER: i16 = 7;
const CURRENT: i16 = 8;

/// The content of one record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// The group was deleted.
    Deleted,
    Epoch(i32),
    Target {
        epoch: i32,
        at: i64,
    },
    /// The metadata and the subscription of a member.
    Member(Box<Member>),
    MemberRemoved(String),
    TargetOf(String, Option<Partitions>),
    /// The current assignment of a member. Only its epochs, state and partitions are set.
    Current(Box<Member>),
    CurrentRemoved(String),
}

/// Returns the records that turn `before` into `after`, in the order in which Kafka writes them.
pub(crate) fn changes(id: &str, before: &ConsumerGroup, after: &ConsumerGroup) -> Vec<Entry> {
    let mut out = Vec::new();
    for (member, existing) in &after.members {
        if before.members.get(member).is_none_or(|old| encode_metadata(old) != encode_metadata(existing)) {
            out.push(Entry { key: key(MEMBER, id, Some(member)), value: Some(encode_metadata(existing)) });
        }
    }
    for member in before.members.keys().filter(|member| !after.members.contains_key(*member)) {
        out.extend(
            [CURRENT, TARGET_MEMBER, MEMBER].map(|kind| Entry { key: key(kind, id, Some(member)), value: None }),
        );
    }
    if before.epoch != after.epoch {
        out.push(Entry { key: key(GROUP, id, None), value: Some(Writer::versioned(0).i32(after.epoch).varint(0).0) });
    }
    for (member, target) in &after.target {
        if before.target.get(member) != Some(target) {
            let value = Some(partitions(Writer::versioned(0), target).varint(0).0);
            out.push(Entry { key: key(TARGET_MEMBER, id, Some(member)), value });
        }
    }
    if before.assignment_epoch != after.assignment_epoch {
        let value = target(after.assignment_epoch, after.assigned_at);
        out.push(Entry { key: key(TARGET, id, None), value: Some(value) });
    }
    for (member, existing) in &after.members {
        if before.members.get(member).is_none_or(|old| current(old) != current(existing)) {
            out.push(Entry { key: key(CURRENT, id, Some(member)), value: Some(current(existing)) });
        }
    }
    out
}

/// Returns all records of a group that has not been stored yet.
pub(crate) fn whole(id: &str, group: &ConsumerGroup) -> Vec<Entry> {
    changes(id, &ConsumerGroup { epoch: 0, assignment_epoch: 0, ..ConsumerGroup::default() }, group)
}

/// Returns the tombstones that delete a group.
pub(crate) fn tombstones(id: &str, group: &ConsumerGroup) -> Vec<Entry> {
    let removed =
        ConsumerGroup { epoch: group.epoch, assignment_epoch: group.assignment_epoch, ..ConsumerGroup::default() };
    let mut out = changes(id, group, &removed);
    out.extend([TARGET, GROUP].map(|kind| Entry { key: key(kind, id, None), value: None }));
    out
}

fn key(kind: i16, id: &str, member: Option<&str>) -> Vec<u8> {
    let out = Writer::versioned(kind).string(id);
    member.map_or_else(|| Writer(out.0.clone()), |member| Writer(out.0.clone()).string(member)).0
}

/// Encodes a `ConsumerGroupMemberMetadataValue`.
fn encode_metadata(member: &Member) -> Vec<u8> {
    let mut out = Writer::versioned(0)
        .compact(member.instance.as_deref())
        .compact(member.rack.as_deref())
        .compact(Some(&member.client_id))
        .compact(Some(&member.client_host))
        .varint(member.topics.len() + 1);
    for topic in &member.topics {
        out = out.compact(Some(topic));
    }
    let timeout = i32::try_from(member.rebalance_timeout).unwrap_or(i32::MAX);
    out = out.compact(member.regex.as_deref()).i32(timeout).compact(member.assignor.as_deref());
    out.tagged(0, &classic(member.classic.as_ref())).0
}

/// Encodes a nullable `ClassicMemberMetadata`. The tag is written for every member, because Kafka treats a member
/// without the tag as classic.
fn classic(member: Option<&ClassicMember>) -> Vec<u8> {
    let Some(member) = member else { return Writer::default().varint(0).0 };
    let timeout = i32::try_from(member.session_timeout).unwrap_or(i32::MAX);
    let mut out = Writer::default().varint(1).i32(timeout).varint(member.protocols.len() + 1);
    for (name, metadata) in &member.protocols {
        out = out.compact(Some(name)).compact_blob(metadata).varint(0);
    }
    out.varint(0).0
}

fn read_classic(bytes: &[u8]) -> Option<ClassicMember> {
    let mut subscriber = Reader(bytes);
    subscriber.varint().filter(|there| *there > 0)?;
    let mut member = ClassicMember { session_timeout: i64::from(subscriber.i32()?), protocols: Vec::new() };
    for _ in 1..subscriber.varint()? {
        member.protocols.push((subscriber.compact()??, subscriber.compact_blob()?.into()));
        subscriber.tags()?;
    }
    Some(member)
}

fn read_metadata(id: String, value: &[u8]) -> Option<Member> {
    let mut subscriber = Reader(value);
    subscriber.i16().filter(|version| *version == 0)?;
    let mut member = Member { id, instance: subscriber.compact()?, rack: subscriber.compact()?, ..Member::default() };
    member.client_id = subscriber.compact()??;
    member.client_host = subscriber.compact()??;
    for _ in 1..subscriber.varint()? {
        member.topics.insert(subscriber.compact()??);
    }
    member.regex = subscriber.compact()?;
    member.rebalance_timeout = i64::from(subscriber.i32()?);
    member.assignor = subscriber.compact()?;
    let tags = subscriber.tags()?;
    member.classic = tags.iter().find(|(tag, _)| *tag == 0).and_then(|(_, bytes)| read_classic(bytes));
    Some(member)
}

/// Encodes a `ConsumerGroupTargetAssignmentMetadataValue`, whose timestamp is a tagged field.
fn target(epoch: i32, at: i64) -> Vec<u8> {
    Writer::versioned(0).i32(epoch).varint(1).varint(0).varint(8).i64(at).0
}

/// Encodes a `ConsumerGroupCurrentMemberAssignmentValue`.
fn current(member: &Member) -> Vec<u8> {
    let state = match member.state {
        MemberState::Stable => 0,
        MemberState::Unrevoked => 1,
        MemberState::Unreleased => 2,
    };
    let out = Writer::versioned(0).i32(member.epoch).i32(member.previous_epoch).i8(state);
    partitions(partitions(out, &member.assigned), &member.revoking).varint(0).0
}

fn read_current(id: String, value: &[u8]) -> Option<Member> {
    let mut subscriber = Reader(value);
    subscriber.i16().filter(|version| *version == 0)?;
    let (epoch, previous_epoch) = (subscriber.i32()?, subscriber.i32()?);
    let state = match subscriber.i8()? {
        1 => MemberState::Unrevoked,
        2 => MemberState::Unreleased,
        _ => MemberState::Stable,
    };
    let (assigned, revoking) = (read_partitions(&mut subscriber)?, read_partitions(&mut subscriber)?);
    Some(Member { id, epoch, previous_epoch, state, assigned, revoking, ..Member::default() })
}

fn partitions(out: Writer, partitions: &Partitions) -> Writer {
    let topics = by_topic(partitions);
    let mut out = out.varint(topics.len() + 1);
    for (topic, indexes) in topics {
        out = out.uuid(topic).varint(indexes.len() + 1);
        for index in indexes {
            out = out.i32(index);
        }
        out = out.varint(0);
    }
    out
}

fn read_partitions(subscriber: &mut Reader<'_>) -> Option<Partitions> {
    let mut out = Partitions::new();
    for _ in 1..subscriber.varint()? {
        let topic: Uuid = subscriber.uuid()?;
        for _ in 1..subscriber.varint()? {
            out.insert(TopicPartition { topic, partition: subscriber.i32()? });
        }
        subscriber.tags()?;
    }
    Some(out)
}

/// Decodes a record into its group id and its content.
pub(crate) fn read(key: &[u8], value: Option<&[u8]>) -> Option<(String, Change)> {
    let mut subscriber = Reader(key);
    let (kind, id) = (subscriber.i16()?, subscriber.string()?);
    let change = match (kind, value) {
        (GROUP, None) => Change::Deleted,
        (GROUP, Some(value)) => Change::Epoch(Reader(value.get(2..)?).i32()?),
        (TARGET, Some(value)) => read_target(value)?,
        (MEMBER, None) => Change::MemberRemoved(subscriber.string()?),
        (MEMBER, Some(value)) => Change::Member(Box::new(read_metadata(subscriber.string()?, value)?)),
        (TARGET_MEMBER, None) => Change::TargetOf(subscriber.string()?, None),
        (TARGET_MEMBER, Some(value)) => {
            Change::TargetOf(subscriber.string()?, Some(read_partitions(&mut Reader(value.get(2..)?))?))
        }
        (CURRENT, None) => Change::CurrentRemoved(subscriber.string()?),
        (CURRENT, Some(value)) => Change::Current(Box::new(read_current(subscriber.string()?, value)?)),
        _ => return None,
    };
    Some((id, change))
}

fn read_target(value: &[u8]) -> Option<Change> {
    let mut subscriber = Reader(value.get(2..)?);
    let epoch = subscriber.i32()?;
    let at = subscriber.tags()?.into_iter().find(|(tag, _)| *tag == 0).and_then(|(_, bytes)| Reader(bytes).i64());
    Some(Change::Target { epoch, at: at.unwrap_or(0) })
}

pub(crate) fn apply(group: &mut ConsumerGroup, change: Change) {
    match change {
        Change::Deleted => *group = ConsumerGroup::default(),
        Change::Epoch(epoch) => group.epoch = epoch,
        Change::Target { epoch, at } => (group.assignment_epoch, group.assigned_at) = (epoch, at),
        Change::Member(metadata) => {
            let existing = group.members.remove(&metadata.id).unwrap_or_default();
            let (epoch, previous_epoch, state) = (existing.epoch, existing.previous_epoch, existing.state);
            let (assigned, revoking, matched) = (existing.assigned, existing.revoking, existing.matched);
            let id = metadata.id.clone();
            group.members.insert(id, Member { matched, epoch, previous_epoch, state, assigned, revoking, ..*metadata });
        }
        Change::MemberRemoved(id) => {
            group.members.remove(&id);
        }
        Change::TargetOf(id, Some(target)) => {
            group.target.insert(id, target);
        }
        Change::TargetOf(id, None) => {
            group.target.remove(&id);
        }
        Change::Current(current) => {
            let existing = group.members.remove(&current.id).unwrap_or_default();
            let Member { epoch, previous_epoch, state, assigned, revoking, id, .. } = *current;
            let member = Member { id: id.clone(), epoch, previous_epoch, state, assigned, revoking, ..existing };
            group.members.insert(id, member);
        }
        Change::CurrentRemoved(id) => {
            if let Some(member) = group.members.get_mut(&id) {
                member.assigned.clear();
                member.revoking.clear();
            }
        }
    }
}
