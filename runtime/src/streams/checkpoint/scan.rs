//! Collects the offset checkpoints of changelog partitions, without restoring their state.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use auth::kafka::ClientConfig;
use rdkafka::error::KafkaResult;

use super::format::{InputOffset, OffsetCheckpoint, READ_KEY, ReadPartitions, is_announcement, is_reserved};
use super::placement::{self, Placement};
use crate::client::range_read::{self, Next, OffsetRange, RangeRecord};
use crate::service::Shutdown;
use crate::streams::admin_io::QuietContext;
use crate::streams::state::evolution::is_schema_key;
use crate::streams::watermark;

/// How many partitions are read at a time. Each prefetches several megabytes.
const MAX_CONCURRENT_PARTITIONS: usize = 8;

type ChangelogPartition = (&'static str, i32);

/// The progress and the results of a scan. No record is read twice.
#[derive(Debug, Default)]
pub(super) struct Scan {
    next: HashMap<ChangelogPartition, i64>,
    /// The last value of each key.
    checkpoints: HashMap<(ChangelogPartition, Vec<u8>), Vec<u8>>,
    /// The numbers of the partitions in which the scan has seen a record with store data.
    pub(super) with_state: BTreeSet<i32>,
    placements: HashMap<ChangelogPartition, Placement>,
}

impl Scan {
    /// A scan that skips the records before these offsets.
    pub(super) fn starting_at(next: HashMap<ChangelogPartition, i64>) -> Self {
        Self { next, ..Self::default() }
    }

    /// Reads each partition up to its offset in `ends`. Blocks, and waits for open transactions before that offset.
    pub(super) fn read(
        &mut self,
        mut ends: Vec<(ChangelogPartition, i64)>,
        config: &ClientConfig,
        shutdown: &Shutdown,
    ) -> KafkaResult<()> {
        ends.retain(|(partition, end)| self.next(*partition) < *end);
        ends.chunks(MAX_CONCURRENT_PARTITIONS).try_for_each(|ends| self.read_together(ends, config, shutdown))
    }

    /// The checkpoints that this release can read. An announcement is behind the state, and remains after the flow has
    /// stopped reading its input. So announcements are included only if nothing else shows that a flow has run.
    pub(super) fn checkpoints(&self) -> Vec<OffsetCheckpoint> {
        let current = self.checkpoints.iter().filter(|((_, key), _)| !is_announcement(key));
        let mut checkpoints: Vec<_> = current.filter_map(|(_, value)| OffsetCheckpoint::read(value).ok()).collect();
        if checkpoints.iter().flat_map(|checkpoint| &checkpoint.inputs).all(|input| input.offset == 0) {
            checkpoints.extend(self.announcements());
        }
        checkpoints
    }

    pub(super) fn announcements(&self) -> impl Iterator<Item = OffsetCheckpoint> {
        let announced = self.checkpoints.iter().filter(|((_, key), _)| is_announcement(key));
        announced.filter_map(|(_, value)| OffsetCheckpoint::read(value).ok())
    }

    /// The input partitions that any changelog lists as read.
    pub(super) fn read_partitions(&self) -> ReadPartitions {
        let mut partitions = ReadPartitions::default();
        let values = self.checkpoints.iter().filter(|((_, key), _)| key == READ_KEY);
        values.for_each(|(_, value)| partitions.add_value(value));
        partitions
    }

    /// The keys with the prefix of checkpoints that have a value, each with its changelog.
    pub(super) fn reserved_keys(&self) -> impl Iterator<Item = (&'static str, &[u8])> {
        let live = self.checkpoints.iter().filter(|(_, value)| !value.is_empty());
        live.map(|(((changelog, _), key), _)| (*changelog, key.as_slice()))
    }

    /// The last value of a key with the prefix of checkpoints, in each partition of a changelog.
    pub(super) fn values<'s>(&'s self, changelog: &'s str, key: &'s [u8]) -> impl Iterator<Item = &'s [u8]> {
        let found = self.checkpoints.iter().filter(move |(((topic, _), own), _)| *topic == changelog && own == key);
        found.map(|(_, value)| value.as_slice())
    }

    /// The input offsets in the checkpoints of one changelog.
    pub(super) fn inputs_in(&self, changelog: &str) -> Vec<InputOffset> {
        let own = self.checkpoints.iter().filter(|(((topic, _), _), _)| *topic == changelog);
        own.filter_map(|(_, value)| OffsetCheckpoint::read(value).ok())
            .flat_map(|checkpoint| checkpoint.inputs)
            .collect()
    }

    /// For each partition number, the smallest placement in any changelog.
    pub(super) fn placements(&self) -> BTreeMap<i32, Placement> {
        let mut all = BTreeMap::new();
        for (&(_, partition), &placement) in &self.placements {
            all.entry(partition)
                .and_modify(|known: &mut Placement| *known = placement.min(*known))
                .or_insert(placement);
        }
        all
    }

    pub(super) fn get(&self, partition: ChangelogPartition, key: &[u8]) -> Option<OffsetCheckpoint> {
        OffsetCheckpoint::read(self.checkpoints.get(&(partition, key.to_vec()))?).ok()
    }

    fn next(&self, partition: ChangelogPartition) -> i64 {
        self.next.get(&partition).copied().unwrap_or_default()
    }

    fn read_together(
        &mut self,
        ends: &[(ChangelogPartition, i64)],
        config: &ClientConfig,
        shutdown: &Shutdown,
    ) -> KafkaResult<()> {
        let client = Arc::new(QuietContext::consumer(config)?);
        let range = |&(tp @ (topic, partition), end): &(ChangelogPartition, i64)| OffsetRange {
            topic,
            partition,
            next: self.next.get(&tp).copied(),
            end: Some(end),
        };
        let mut ranges: Vec<_> = ends.iter().map(range).collect();
        let add = |index: usize, record: KafkaResult<RangeRecord<'_>>| {
            self.add(ends[index].0, &record?);
            Ok(Next::Continue)
        };
        let outcome = range_read::read(&client, &mut ranges, || shutdown.is_set(), add);
        self.next.extend(ends.iter().zip(ranges).filter_map(|((tp, _), range)| Some((*tp, range.next?))));
        outcome
    }

    fn add(&mut self, tp: ChangelogPartition, record: &RangeRecord<'_>) {
        let key = record.key.unwrap_or_default();
        if key == placement::KEY {
            self.placements.extend(record.value.and_then(|value| Some((tp, Placement::read(value)?))));
        } else if is_reserved(key) {
            self.checkpoints.insert((tp, key.to_vec()), record.value.unwrap_or_default().to_vec());
        } else if key != watermark::checkpoint::KEY && !is_schema_key(key) {
            self.with_state.insert(tp.1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::producer::{Broadcast, BroadcastContent};
    use crate::streams::checkpoint::format::FlowSummary;

    #[test]
    fn an_input_that_was_only_announced_has_no_offset_to_recover() {
        let input = |topic: &str| InputOffset { topic: topic.to_owned(), id: None, partition: 0, offset: 5 };
        let (flow, mut scan) = (FlowSummary::default(), Scan::default());
        let mut inputs_after = |record: Broadcast| {
            let BroadcastContent::Keyed { key, value } = record.content else { panic!("a checkpoint has a key") };
            scan.checkpoints.insert(((record.topic, 0), key), value);
            scan.checkpoints().into_iter().flat_map(|checkpoint| checkpoint.inputs).collect::<Vec<_>>()
        };
        assert_eq!(inputs_after(flow.announcement(input("dropped"), "changelog")), [input("dropped")]);
        assert_eq!(inputs_after(flow.input_record(input("orders"), ("changelog", 1))), [input("orders")]);
        assert_eq!(scan.inputs_in("changelog").len(), 2);
    }
}
