//! Encodes the records of `__transaction_state` in Kafka's format, so that Kafka's tools can read the log.
//!
//! The key has version 0. The value has version 0, or the flexible version 1 since transaction version 1.

use std::collections::{BTreeMap, BTreeSet};

use super::state::{NamedPartition, Producer, State, Transaction};
use crate::protocol::primitives::{Reader, Writer};

/// Encodes the key of a transactional id.
pub(super) fn key(id: &str) -> Vec<u8> {
    Writer::versioned(0).string(id).0
}

/// Decodes the transactional id of a key. Returns `None` for other types of keys.
pub(super) fn read_key(bytes: &[u8]) -> Option<String> {
    let mut read = Reader(bytes);
    (read.i16()? == 0).then_some(())?;
    read.string()
}

/// Encodes a transaction. The value is flexible since transaction version 1.
pub(super) fn value(transaction: &Transaction, transaction_version: i16) -> Vec<u8> {
    let flexible = transaction_version >= 1;
    let Transaction { producer, timeout_ms, state, .. } = *transaction;
    let out = Writer::versioned(flexible.into()).i64(producer.id).i16(producer.epoch).i32(timeout_ms).i8(state as i8);
    let topics = by_topic(&transaction.partitions);
    let topics = (state != State::Empty).then_some(&topics);
    let out = if flexible { write_compact_partitions(out, topics) } else { write_partitions(out, topics) };
    let out = out.i64(transaction.updated).i64(transaction.started);
    if flexible { write_tags(out, transaction).0 } else { out.0 }
}

/// Decodes a transaction. Returns `None` if the value is malformed or has an unknown version.
pub(super) fn read_value(bytes: &[u8]) -> Option<Transaction> {
    let mut read = Reader(bytes);
    let version = read.i16()?;
    let flexible = match version {
        0 => false,
        1 => true,
        _ => return None,
    };
    let producer = Producer { id: read.i64()?, epoch: read.i16()? };
    let mut transaction = Transaction::new(producer.id, read.i32()?, -1);
    transaction.producer = producer;
    let status = read.i8()?;
    transaction.state = State::ALL.into_iter().find(|state| *state as i8 == status)?;
    transaction.partitions = if flexible { read_compact_partitions(&mut read)? } else { read_partitions(&mut read)? };
    (transaction.updated, transaction.started) = (read.i64()?, read.i64()?);
    if flexible {
        for (tag, bytes) in read.tags()? {
            let mut field = Reader(bytes);
            match tag {
                0 => transaction.previous_id = field.i64()?,
                1 => transaction.next_id = field.i64()?,
                2 => transaction.version = field.i16()?,
                _ => {}
            }
        }
    }
    Some(transaction)
}

fn by_topic(partitions: &BTreeSet<NamedPartition>) -> BTreeMap<&str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in partitions {
        topics.entry(topic).or_default().push(*partition);
    }
    topics
}

fn write_partitions(out: Writer, topics: Option<&BTreeMap<&str, Vec<i32>>>) -> Writer {
    let Some(topics) = topics else { return out.i32(-1) };
    topics.iter().fold(out.count(topics.len()), |out, (topic, ids)| {
        ids.iter().fold(out.string(topic).count(ids.len()), |out, id| out.i32(*id))
    })
}

fn write_compact_partitions(out: Writer, topics: Option<&BTreeMap<&str, Vec<i32>>>) -> Writer {
    let Some(topics) = topics else { return out.varint(0) };
    topics.iter().fold(out.varint(topics.len() + 1), |out, (topic, ids)| {
        ids.iter().fold(out.compact(Some(topic)).varint(ids.len() + 1), |out, id| out.i32(*id)).varint(0)
    })
}

/// Writes the tagged fields that differ from their defaults, sorted by tag.
fn write_tags(out: Writer, transaction: &Transaction) -> Writer {
    let mut fields: Vec<(usize, Vec<u8>)> = Vec::new();
    if transaction.previous_id != -1 {
        fields.push((0, transaction.previous_id.to_be_bytes().to_vec()));
    }
    if transaction.next_id != -1 {
        fields.push((1, transaction.next_id.to_be_bytes().to_vec()));
    }
    if transaction.version != 0 {
        fields.push((2, transaction.version.to_be_bytes().to_vec()));
    }
    fields.iter().fold(out.varint(fields.len()), |out, (tag, bytes)| out.varint(*tag).varint(bytes.len()).raw(bytes))
}

fn read_partitions(read: &mut Reader<'_>) -> Option<BTreeSet<NamedPartition>> {
    let mut partitions = BTreeSet::new();
    for _ in 0..read.i32()?.max(0) {
        let topic = read.string()?;
        for _ in 0..read.i32()? {
            partitions.insert((topic.clone(), read.i32()?));
        }
    }
    Some(partitions)
}

fn read_compact_partitions(read: &mut Reader<'_>) -> Option<BTreeSet<NamedPartition>> {
    let mut partitions = BTreeSet::new();
    for _ in 1..read.varint()?.max(1) {
        let topic = read.compact()??;
        for _ in 1..read.varint()?.max(1) {
            partitions.insert((topic.clone(), read.i32()?));
        }
        read.tags()?;
    }
    Some(partitions)
}

#[cfg(test)]
mod tests;
