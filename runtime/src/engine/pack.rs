//! Reads the records of a [pack], tracks the packs that are partly processed, and samples their sizes.
//!
//! All records of a pack have its offset, so the committed offset stays at a pack until its last record is processed.
//! The task's checkpoint stores how many of its records are processed, and a reader skips those after a restore.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use topology_codec::pack::{self, Pack, PackError};

use super::RawRecord;
use super::watermark::{Framing, Stamp, TaskId};

/// The weight of earlier packs in an estimate halves whenever they span this many offsets.
const SAMPLE_OFFSETS: i64 = 256;

/// A pack that was read from a partition. Its records share it, and borrow their bytes from it.
#[derive(Debug)]
pub(crate) struct ConsumedPack {
    pub(crate) records: Pack,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    /// The upstream task that has stamped all its records.
    task: Option<TaskId>,
}

/// How far a pack is processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PackProgress {
    pub(crate) offset: i64,
    pub(crate) checksum: i64,
    /// The number of its leading records that are processed.
    pub(crate) processed: usize,
}

/// The partly processed packs of one partition. A shuffle can have one for each upstream task.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PartlyProcessed(pub(crate) Vec<PackProgress>);

/// How many records the recent offsets of a partition had. It converts a lag in offsets to an estimate in records.
#[derive(Debug, Default)]
pub(crate) struct PackSizes(Mutex<Option<SizeSample>>);

#[derive(Clone, Copy, Debug)]
struct SizeSample {
    /// The offset after the last pack.
    end: i64,
    offsets: i64,
    /// The records in those offsets besides the first of each.
    further_records: i64,
}

impl PackSizes {
    pub(crate) fn add(&self, pack: &ConsumedPack) {
        let mut sample = self.sample();
        let sample = sample.get_or_insert(SizeSample { end: pack.offset, offsets: 0, further_records: 0 });
        if sample.offsets >= SAMPLE_OFFSETS {
            (sample.offsets, sample.further_records) = (sample.offsets / 2, sample.further_records / 2);
        }
        // The packs of a shuffle are not processed in offset order.
        sample.offsets += (pack.offset + 1 - sample.end).max(0);
        sample.end = sample.end.max(pack.offset + 1);
        sample.further_records += i64::try_from(pack.records.count() - 1).unwrap_or_default();
    }

    pub(crate) fn clear(&self) {
        *self.sample() = None;
    }

    /// The estimated number of records in the offsets from `next` to `end`.
    pub(crate) fn records(&self, next: i64, end: i64) -> i64 {
        let offsets = (end - next).max(0);
        let further = |sample: SizeSample| {
            offsets.saturating_mul(sample.further_records) / (sample.offsets + (next - sample.end).max(0))
        };
        offsets + self.sample().map_or(0, further)
    }

    fn sample(&self) -> MutexGuard<'_, Option<SizeSample>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ConsumedPack {
    /// Reads the pack that a Kafka record is; `None` for any other record.
    #[inline]
    pub(crate) fn read(raw: &RawRecord<'_>) -> Option<Result<Arc<Self>, PackError>> {
        if raw.key.is_some() {
            return None;
        }
        let records = Pack::read(raw.header(pack::HEADER)?, raw.value.unwrap_or_default());
        let task = if let Framing::Stamped(stamp) = Framing::of(raw) { Some(stamp.task) } else { None };
        Some(records.map(|records| Arc::new(Self { records, partition: raw.partition, offset: raw.offset, task })))
    }

    /// Why a record of `topic` cannot be read, if it is the damaged rest of a pack, or a pack without an intact record.
    pub(crate) fn error(topic: &str, raw: &RawRecord<'_>) -> Option<PackError> {
        match raw.in_pack() {
            Some((pack, index)) => pack.records.error(index),
            None => pack::may_hold_packs(topic).then(|| Self::read(raw)?.err())?,
        }
    }

    #[inline]
    pub(crate) fn stamp(&self, index: usize) -> Option<Stamp> {
        let (task, (time, watermark)) = self.task.zip(self.records.record(index).stamp)?;
        Some(Stamp { task, time, watermark })
    }

    /// Whether more records follow the one at `index`.
    #[inline]
    pub(crate) fn continues_after(&self, index: usize) -> bool {
        index + 1 < self.records.count()
    }
}

impl PartlyProcessed {
    /// The index of the first record of a pack that is not processed.
    pub(crate) fn first_unprocessed(&self, pack: &ConsumedPack) -> usize {
        let own = self.0.iter().find(|own| (own.offset, own.checksum) == (pack.offset, pack.records.checksum()));
        own.map_or(0, |own| own.processed.min(pack.records.count() - 1))
    }

    /// Marks an item as processed.
    #[inline]
    pub(crate) fn advance(&mut self, raw: &RawRecord<'_>) {
        if self.0.is_empty() && raw.in_pack().is_none() {
            return;
        }
        let (own, resume) = (raw.in_pack(), raw.resume());
        self.0.retain(|other| other.offset >= resume && (own.is_none() || other.offset != raw.offset));
        if let Some((pack, index)) = own.filter(|(pack, index)| pack.continues_after(*index)) {
            self.0.push(PackProgress { offset: pack.offset, checksum: pack.records.checksum(), processed: index + 1 });
        }
    }
}

#[cfg(test)]
mod tests {
    use topology_codec::pack::{PackWriter, PackedRecord};

    use super::*;

    #[test]
    fn lag_is_estimated_from_the_recent_packs() {
        let (sizes, mut writer) = (PackSizes::default(), PackWriter::default());
        let record = PackedRecord { key: None, value: None, timestamp: 1, stamp: None };
        (0..99).for_each(|_| writer.push(record, std::iter::empty()));
        assert_eq!(sizes.records(0, 10), 10);
        // Every other offset has a single record.
        for offset in (0..2000).step_by(2) {
            let records = Pack::read(&writer.header(), writer.value()).expect("it is intact");
            sizes.add(&ConsumedPack { records, partition: 0, offset, task: None });
        }
        assert!((4900..5100).contains(&sizes.records(2000, 2100)), "{sizes:?}");
        assert_eq!((sizes.records(2000, 2000), sizes.records(1_000_000, 1_000_010)), (0, 10));
    }
}
