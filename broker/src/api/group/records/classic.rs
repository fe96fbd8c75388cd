//! The record of a classic group: `GroupMetadataKey` (type 2) and `GroupMetadataValue`. Reads versions 0 to 3, and
//! writes version 3.

use bytes::Bytes;

use crate::api::group::classic::group::{ClassicGroup, Member, State};
use crate::protocol::Timestamp;
use crate::protocol::primitives::{Reader, Writer};

/// The record type of a classic group.
pub(crate) const KIND: i16 = 2;

pub(crate) fn key(group: &str) -> Vec<u8> {
    Writer::versioned(KIND).string(group).0
}

pub(crate) fn read_key(key: &[u8]) -> Option<String> {
    let mut subscriber = Reader(key);
    subscriber.i16().filter(|kind| *kind == KIND)?;
    subscriber.string()
}

pub(crate) fn value(group: &ClassicGroup) -> Vec<u8> {
    let milliseconds = |value: i64| i32::try_from(value).unwrap_or(i32::MAX);
    let mut out = Writer::versioned(3)
        .string(group.protocol_type.as_deref().unwrap_or_default())
        .i32(group.generation)
        .nullable(group.protocol.as_deref())
        .nullable(group.leader.as_deref())
        .i64(group.since)
        .i32(i32::try_from(group.members.len()).unwrap_or(i32::MAX));
    for member in group.members.values() {
        out = out
            .string(&member.id)
            .nullable(member.instance.as_deref())
            .string(&member.client_id)
            .string(&member.client_host)
            .i32(milliseconds(member.rebalance_timeout))
            .i32(milliseconds(member.session_timeout))
            .blob(&member.metadata(group.protocol.as_deref()))
            .blob(&member.assignment);
    }
    out.0
}

/// Decodes a group. The sessions of its members start at `now`.
pub(crate) fn read_value(value: &[u8], now: Timestamp) -> Option<ClassicGroup> {
    let mut subscriber = Reader(value);
    let version = subscriber.i16().filter(|version| *version <= 3)?;
    let mut group = ClassicGroup::new(now);
    let protocol_type = subscriber.string()?;
    group.protocol_type = Some(protocol_type.clone()).filter(|name| !name.is_empty());
    group.generation = subscriber.i32()?;
    group.protocol = subscriber.nullable()?;
    group.leader = subscriber.nullable()?;
    group.since = if version >= 2 { subscriber.i64()? } else { now };
    let leader = group.leader.clone();
    for _ in 0..subscriber.i32()? {
        let member = read_member(&mut subscriber, version, group.protocol.as_deref(), now)?;
        group.add(member, &protocol_type);
    }
    group.leader = leader;
    if !group.members.is_empty() {
        group.state = State::Stable;
    }
    Some(group)
}

fn read_member(subscriber: &mut Reader<'_>, version: i16, protocol: Option<&str>, now: Timestamp) -> Option<Member> {
    let id = subscriber.string()?;
    let instance = if version >= 3 { subscriber.nullable()? } else { None };
    let (client_id, client_host) = (subscriber.string()?, subscriber.string()?);
    let rebalance = if version >= 1 { Some(i64::from(subscriber.i32()?)) } else { None };
    let session_timeout = i64::from(subscriber.i32()?);
    let subscription = Bytes::from(subscriber.blob()?);
    let assignment = Bytes::from(subscriber.blob()?);
    Some(Member {
        id,
        instance,
        client_id,
        client_host,
        rebalance_timeout: rebalance.unwrap_or(session_timeout),
        session_timeout,
        protocols: protocol.map(|name| (name.to_owned(), subscription)).into_iter().collect(),
        assignment,
        expires: Some(now + session_timeout),
        ..Member::default()
    })
}
