//! Persists share partitions in `__share_group_state` in Kafka's format: a snapshot for each change, and a tombstone on
//! deletion.

use uuid::Uuid;

use super::queue::{Queue, StateBatch};
use super::{SharePartition, SharePartitionKey};
use crate::api::controller::coordinator::{CoordinatorKind, partition_of};
use crate::api::machine::Machine;
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::storage::log::replay::{Source, UnreadableRecord};
use crate::storage::metadata::TopicPartition;

/// Writes a snapshot of a share partition, if its state has changed since the last one.
pub(super) fn persist(machine: &mut Machine, key: &SharePartitionKey) {
    let Some(share_partition) = machine.shares.partitions.get_mut(key) else { return };
    let now = (share_partition.queue.start(), share_partition.queue.state_batches());
    if share_partition.persisted.as_ref() == Some(&now) {
        return;
    }
    share_partition.snapshot_epoch += 1;
    let value = value(share_partition, &now.1);
    share_partition.persisted = Some(now);
    write(machine, key, Some(&value));
}

/// Deletes a share partition, and writes its tombstone.
pub(super) fn delete(machine: &mut Machine, key: &SharePartitionKey) {
    if machine.shares.partitions.remove(key).is_some() {
        write(machine, key, None);
    }
}

fn write(machine: &mut Machine, key: &SharePartitionKey, value: Option<&[u8]>) {
    let (group, TopicPartition { topic, partition }) = key;
    let name = format!("{group}:{topic}:{partition}");
    let mut batch = BatchBuilder::default();
    let (bytes, timestamp) = (key_bytes(key), machine.now());
    batch.push(&NewRecord { timestamp, key: Some(&bytes), value, ..NewRecord::default() });
    let written = partition_of(machine, CoordinatorKind::Share, &name).and_then(|tp| {
        let epoch = machine.metadata.partition(tp).map_or(0, |partition| partition.leader_epoch);
        let log = machine.logs.get_mut(tp).ok_or_else(|| std::io::Error::other("the partition has no log"))?;
        log.append(&batch.finish(), epoch).map(|_| tp)
    });
    match written {
        Ok(tp) => crate::api::data::appended(machine, tp),
        Err(error) => tracing::warn!(%error, group, "cannot write the state of a share group"),
    }
}

fn key_bytes((group, partition): &SharePartitionKey) -> Vec<u8> {
    let mut out = vec![0, 0];
    out.extend_from_slice(&u16::try_from(group.len()).unwrap_or(u16::MAX).to_be_bytes());
    out.extend_from_slice(group.as_bytes());
    out.extend_from_slice(partition.topic.as_bytes());
    out.extend_from_slice(&partition.partition.to_be_bytes());
    out
}

fn value(share_partition: &SharePartition, state_batches: &[StateBatch]) -> Vec<u8> {
    let mut out = vec![0, 0];
    out.extend_from_slice(&share_partition.snapshot_epoch.to_be_bytes());
    out.extend_from_slice(&0_i32.to_be_bytes());
    out.extend_from_slice(&0_i32.to_be_bytes());
    out.extend_from_slice(&share_partition.queue.start().to_be_bytes());
    out.extend_from_slice(&(-1_i64).to_be_bytes());
    out.extend_from_slice(&(-1_i64).to_be_bytes());
    unsigned(&mut out, state_batches.len() + 1);
    for range in state_batches {
        out.extend_from_slice(&range.first.to_be_bytes());
        out.extend_from_slice(&range.last.to_be_bytes());
        out.push(range.state);
        out.extend_from_slice(&range.deliveries.to_be_bytes());
        out.push(0);
    }
    out.push(0);
    out
}

fn unsigned(out: &mut Vec<u8>, mut rest: usize) {
    while rest >= 0x80 {
        out.push(u8::try_from(rest & 0x7f).unwrap_or(0) | 0x80);
        rest >>= 7;
    }
    out.push(u8::try_from(rest).unwrap_or(0));
}

/// Loads all share partitions. The last record of each key wins.
pub(super) fn load(machine: &mut Machine) {
    let topic = machine.metadata.topic(CoordinatorKind::Share.topic());
    let Some((topic, count)) = topic.map(|topic| (topic.id, topic.partitions.len())) else { return };
    for partition in 0..i32::try_from(count).unwrap_or(i32::MAX) {
        for (key, share_partition) in read_partition(machine, TopicPartition { topic, partition }) {
            match share_partition {
                Some(share_partition) if machine.metadata.partition(key.1).is_some() => {
                    machine.shares.groups.entry(key.0.clone()).or_default();
                    machine.shares.partitions.insert(key, share_partition);
                }
                _ => {
                    machine.shares.partitions.remove(&key);
                }
            }
        }
    }
}

fn read_partition(machine: &Machine, tp: TopicPartition) -> Vec<(SharePartitionKey, Option<SharePartition>)> {
    let (Some(log), mut found) = (machine.logs.get(tp), Vec::new()) else { return Vec::new() };
    let topic = CoordinatorKind::Share.topic();
    let source = Source { topic, partition: tp.partition, contents: "share group acknowledgements" };
    let (mut at, end) = (log.start_offset(), log.end_offset());
    while at < end {
        for record in log.replay(&source, &mut at, end).into_iter().flat_map(|(_, records)| records) {
            let Some(key) = record.key.as_deref().and_then(read_key) else { continue };
            match record.value.as_deref().map(read_value) {
                Some(None) => source.warn_lost(record.offset, record.offset, &UnreadableRecord),
                value => found.push((key, value.flatten())),
            }
        }
    }
    found
}

fn read_key(bytes: &[u8]) -> Option<SharePartitionKey> {
    let mut rest = bytes;
    if take::<2>(&mut rest)? != [0, 0] {
        return None;
    }
    let length = usize::from(u16::from_be_bytes(take(&mut rest)?));
    let (group, tail) = rest.split_at_checked(length)?;
    rest = tail;
    let topic = Uuid::from_bytes(take(&mut rest)?);
    let partition = i32::from_be_bytes(take(&mut rest)?);
    Some((String::from_utf8(group.to_vec()).ok()?, TopicPartition { topic, partition }))
}

fn read_value(bytes: &[u8]) -> Option<SharePartition> {
    let mut rest = bytes;
    if take::<2>(&mut rest)? != [0, 0] {
        return None;
    }
    let snapshot_epoch = i32::from_be_bytes(take(&mut rest)?);
    take::<8>(&mut rest)?;
    let start = i64::from_be_bytes(take(&mut rest)?);
    take::<16>(&mut rest)?;
    let (mut count, mut shift) = (0_usize, 0);
    loop {
        let [byte] = take(&mut rest)?;
        count |= usize::from(byte & 0x7f).checked_shl(shift)?;
        shift += 7;
        if byte & 0x80 == 0 {
            break;
        }
    }
    let mut state_batches = Vec::new();
    for _ in 1..count {
        let (first, last) = (i64::from_be_bytes(take(&mut rest)?), i64::from_be_bytes(take(&mut rest)?));
        let [state] = take(&mut rest)?;
        state_batches.push(StateBatch { first, last, state, deliveries: i16::from_be_bytes(take(&mut rest)?) });
        take::<1>(&mut rest)?;
    }
    let queue = Queue::restored(start, &state_batches);
    Some(SharePartition { queue, persisted: Some((start, state_batches)), snapshot_epoch })
}

fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (head, tail) = rest.split_first_chunk::<N>()?;
    *rest = tail;
    Some(*head)
}
