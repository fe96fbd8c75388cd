//! Collects the records of a transaction into [packs](topology_codec::pack).
//!
//! A pack has the records of one partition and, if they are stamped, of one upstream task. The order among those
//! records is kept. The pending commits keep the single records, so after a refusal they are written without packs.

use std::collections::BTreeMap;

use topology_codec::pack::{self, Pack, PackWriter, PackedRecord};

use super::commit_loop::{Aborted, CommitLoop};
use crate::engine::watermark::{STAMP, Stamp, TaskId};
use crate::librdkafka::{Header, Outgoing};
use crate::record::time;

/// The most bytes that a record takes in a pack besides its key, its value and its headers.
const RECORD_OVERHEAD: usize = 48;

/// The unwritten packs of the open transaction.
#[derive(Default)]
pub(super) struct Packer {
    open: BTreeMap<Destination, OpenPack>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Destination {
    topic: usize,
    partition: i32,
    task: Option<TaskId>,
}

#[derive(Default)]
struct OpenPack {
    records: PackWriter,
    /// The stamp of the first record. As the stamp of the pack, it assigns the pack to its channel.
    stamp: Option<Stamp>,
    /// The latest timestamp. As the timestamp of the pack, it keeps retention and searches by time from missing a record.
    timestamp: i64,
}

impl Packer {
    /// Adds a record to its pack, or writes it alone.
    #[inline]
    pub(super) fn write(&mut self, record: &Outgoing<'_>, commit_loop: &CommitLoop) -> Result<(), Aborted> {
        let Some(limit) = commit_loop.producer.pack_limit(record.topic) else { return commit_loop.write_one(record) };
        // The client replaces timestamp 0 with 1, and the broker decides on a negative one.
        let (timestamp, size) = (record.timestamp.unwrap_or_else(time::now), record.bytes() + RECORD_OVERHEAD);
        let is_open = commit_loop.producer.accepts_new_formats(record.topic, record.partition, None);
        let Some(partition) = record.partition.filter(|_| is_open && size <= limit && timestamp > 0) else {
            let may_precede =
                |to: &Destination| to.topic == record.topic && record.partition.is_none_or(|own| own == to.partition);
            self.flush(may_precede, commit_loop)?;
            return commit_loop.write_one(record);
        };
        let is_stamp = |(name, _): &Header<'_>| *name == STAMP.as_bytes();
        let stamp = record.headers.iter().copied().rfind(is_stamp).and_then(|(_, value)| Stamp::read(value?));
        let destination = Destination { topic: record.topic, partition, task: stamp.map(|stamp| stamp.task) };
        let open = self.open.entry(destination).or_default();
        if open.records.value().len() + size > limit {
            open.write(destination, commit_loop)?;
        }
        if open.records.count() == 0 {
            (open.stamp, open.timestamp) = (stamp, timestamp);
        }
        open.timestamp = open.timestamp.max(timestamp);
        let stamp = stamp.map(|stamp| (stamp.time, stamp.watermark));
        let headers = record.headers.iter().copied().filter(|header| !is_stamp(header));
        open.records.push(PackedRecord { key: record.key, value: record.value, timestamp, stamp }, headers);
        Ok(())
    }

    /// Writes all packs.
    pub(super) fn finish(mut self, commit_loop: &CommitLoop) -> Result<(), Aborted> {
        self.flush(|_| true, commit_loop)
    }

    fn flush(&mut self, is_due: impl Fn(&Destination) -> bool, commit_loop: &CommitLoop) -> Result<(), Aborted> {
        let mut due = self.open.iter_mut().filter(|(destination, _)| is_due(destination));
        due.try_for_each(|(destination, open)| open.write(*destination, commit_loop))
    }
}

impl OpenPack {
    /// Writes the records, and removes them. A single record needs no pack.
    fn write(&mut self, to: Destination, commit_loop: &CommitLoop) -> Result<(), Aborted> {
        let count = self.records.count();
        if count == 0 {
            return Ok(());
        }
        let (header, value, mut stamp) = (self.records.header(), self.records.value(), Vec::new());
        let single = (count == 1).then(|| Pack::read(&header, value).ok()).flatten();
        let (key, value, mut headers): (_, _, Vec<Header<'_>>) = match &single {
            Some(single) => (single.record(0).key, single.record(0).value, single.headers(0).collect()),
            None => (None, Some(value), vec![(pack::HEADER.as_bytes(), Some(header.as_slice()))]),
        };
        if let Some(first) = self.stamp {
            first.write(&mut stamp);
            headers.push((STAMP.as_bytes(), Some(stamp.as_slice())));
        }
        let (topic, partition, timestamp) = (to.topic, Some(to.partition), Some(self.timestamp));
        commit_loop.write_one(&Outgoing {
            topic,
            partition,
            key,
            value,
            timestamp,
            headers: &headers,
            ..Outgoing::default()
        })?;
        commit_loop.producer.count_packed(topic, count);
        self.records.clear();
        Ok(())
    }
}
