//! Persists share partitions in `__share_group_state` in Kafka's format: a snapshot for each change, and a tombstone on
//! deletion.

use super::queue::{Queue, StateBatch};
use super::{SharePartition, SharePartitionKey};
use crate::api::controller::coordinator::{CoordinatorKind, partition_of};
use crate::api::machine::Machine;
use crate::protocol::primitives::{Reader, Writer};
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::storage::log::replay::Source;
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
    let length = u16::try_from(group.len()).unwrap_or(u16::MAX).cast_signed();
    Writer::versioned(0).i16(length).raw(group.as_bytes()).uuid(partition.topic).i32(partition.partition).0
}

fn value(share_partition: &SharePartition, state_batches: &[StateBatch]) -> Vec<u8> {
    // The state epoch and the leader epoch are 0, and the two timestamps are unknown.
    let out = Writer::versioned(0).i32(share_partition.snapshot_epoch).i32(0).i32(0);
    let mut out = out.i64(share_partition.queue.start()).i64(-1).i64(-1).varint(state_batches.len() + 1);
    for range in state_batches {
        out = out.i64(range.first).i64(range.last).i8(range.state.cast_signed()).i16(range.deliveries).varint(0);
    }
    out.varint(0).0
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
    let topic = CoordinatorKind::Share.topic();
    let source = Source { topic, partition: tp.partition, contents: "share group acknowledgements" };
    machine.logs.get(tp).map_or_default(|log| log.replay_decoded(&source, read_key, read_value))
}

fn read_key(bytes: &[u8]) -> Option<SharePartitionKey> {
    let mut read = Reader(bytes);
    (read.i16()? == 0).then_some(())?;
    let length = usize::from(read.i16()?.cast_unsigned());
    Some((read.text(length)?, TopicPartition { topic: read.uuid()?, partition: read.i32()? }))
}

fn read_value(bytes: &[u8]) -> Option<SharePartition> {
    let mut read = Reader(bytes);
    (read.i16()? == 0).then_some(())?;
    let (snapshot_epoch, _state_epoch, _leader_epoch) = (read.i32()?, read.i32()?, read.i32()?);
    let (start, _created, _written) = (read.i64()?, read.i64()?, read.i64()?);
    let mut state_batches = Vec::new();
    for _ in 1..read.varint()? {
        let (first, last, state) = (read.i64()?, read.i64()?, read.i8()?.cast_unsigned());
        state_batches.push(StateBatch { first, last, state, deliveries: read.i16()? });
        let _tag_count = read.i8()?;
    }
    let queue = Queue::restored(start, &state_batches);
    Some(SharePartition { queue, persisted: Some((start, state_batches)), snapshot_epoch })
}
