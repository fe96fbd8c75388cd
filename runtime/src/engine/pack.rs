//! Reads the records of a [pack], and tracks the packs that are partly processed.
//!
//! All records of a pack have its offset, so the committed offset stays at a pack until its last record is processed.
//! The task's checkpoint stores how many of its records are processed, and a reader skips those after a restore.

use std::sync::Arc;

use topology_codec::pack::{self, Pack, PackError};

use super::RawRecord;
use super::watermark::{Framing, Stamp, TaskId};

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

    /// Why a Kafka record of `topic` cannot be unpacked, if it is a pack.
    pub(crate) fn error(topic: &str, raw: &RawRecord<'_>) -> Option<PackError> {
        pack::may_hold_packs(topic).then(|| Self::read(raw)?.err())?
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
        let (own, resume) = (raw.in_pack(), raw.resume());
        self.0.retain(|other| other.offset >= resume && (own.is_none() || other.offset != raw.offset));
        if let Some((pack, index)) = own.filter(|(pack, index)| pack.continues_after(*index)) {
            self.0.push(PackProgress { offset: pack.offset, checksum: pack.records.checksum(), processed: index + 1 });
        }
    }
}
