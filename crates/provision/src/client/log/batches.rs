//! Splits a fetch response into record batches, and turns those into entries that cover each offset exactly once.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use bytes::{Buf as _, Bytes};
use krafka::__private::protocol::{
    Compression, FetchPartitionResponse, Record, RecordBatch, RecordBatchHeader, TimestampType,
};

use super::client::LogError;
use super::legacy;

/// The positions of the length and of the format version in a batch, which are the same in all formats.
const LENGTH: Range<usize> = 8..12;
const MAGIC_POSITION: usize = 16;

/// The response for one partition.
#[derive(Clone, Debug)]
pub struct Fetched {
    /// The last stable offset: the first offset of the oldest open transaction, or else the high watermark.
    pub stable: i64,
    /// The high watermark.
    pub end: i64,
    /// Whether the broker returned the last stable offset.
    pub(crate) has_stable: bool,
    /// The first offset and the producer of each aborted transaction, last first. Only a stable fetch has them.
    aborted: Vec<(i64, i64)>,
    /// The producers that are inside an aborted transaction at the next batch.
    aborting: BTreeSet<i64>,
    batches: Bytes,
}

/// A whole batch that is not decoded yet.
pub(crate) enum RawBatch {
    Current {
        header: RecordBatchHeader,
        bytes: Bytes,
        is_aborted: bool,
    },
    /// A message of format v0 or v1.
    Legacy(Bytes),
}

/// What a log has at one or more offsets.
#[derive(Debug)]
pub enum LogEntry<'a> {
    /// A record.
    Record(LogRecord<'a>),
    /// The offset of a marker that commits or aborts a transaction.
    Marker(i64),
    /// Offsets whose records compaction has removed.
    Compacted(Range<i64>),
}

/// A record that borrows from its batch.
#[derive(Debug)]
pub struct LogRecord<'a> {
    /// Its offset.
    pub offset: i64,
    /// Whether its transaction is known to be aborted.
    pub is_aborted: bool,
    batch: &'a RecordBatch,
    record: &'a Record,
}

impl Fetched {
    /// Whole batches, possibly followed by a part of one, and the aborted transactions that overlap them.
    pub(crate) fn new(batches: Bytes, mut aborted: Vec<(i64, i64)>) -> Self {
        aborted.sort_unstable_by(|one, other| other.cmp(one));
        Self { stable: 0, end: 0, has_stable: false, aborted, aborting: BTreeSet::new(), batches }
    }

    pub(super) fn of(response: FetchPartitionResponse) -> Self {
        let aborted = response.aborted_transactions.iter().map(|aborted| (aborted.first_offset, aborted.producer_id));
        let (end, has_stable) = (response.high_watermark, response.last_stable_offset >= 0);
        let stable = if has_stable { response.last_stable_offset } else { end };
        Self { stable, end, has_stable, ..Self::new(response.records.unwrap_or_default(), aborted.collect()) }
    }

    /// The size of the batches that remain.
    pub(crate) fn size(&self) -> u64 {
        self.batches.len() as u64
    }

    /// Calls `each` with the entries in `offsets`, which starts at the fetched offset, until it returns `Break`.
    pub fn visit(
        mut self,
        mut offsets: Range<i64>,
        each: &mut dyn FnMut(LogEntry<'_>) -> ControlFlow<()>,
    ) -> Result<(), LogError> {
        while !offsets.is_empty() {
            let corrupt = |why: String| {
                LogError::Permanent(format!("the record batch at offset {} cannot be decoded: {why}", offsets.start))
            };
            let Some(raw) = self.next_batch().map_err(corrupt)? else { break };
            let (batch, is_aborted) = raw.decode().map_err(corrupt)?;
            if visit_batch(&batch, is_aborted, &mut offsets, each).is_break() {
                break;
            }
        }
        Ok(())
    }

    /// The leader epoch of the batch that has this offset. The two identify a record: if a log is truncated, the
    /// records that take its offsets have a later epoch.
    pub fn epoch_at(mut self, offset: i64) -> Option<i32> {
        loop {
            if let RawBatch::Current { header, .. } = self.next_batch().ok()??
                && header.last_offset() >= offset
            {
                return (header.base_offset <= offset).then_some(header.partition_leader_epoch);
            }
        }
    }

    /// Takes the next batch. A response may end with a part of a batch, which is ignored.
    pub(crate) fn next_batch(&mut self) -> Result<Option<RawBatch>, String> {
        let Some(&magic) = self.batches.get(MAGIC_POSITION) else { return Ok(None) };
        let length = (&self.batches[LENGTH]).get_i32();
        let size = LENGTH.end + usize::try_from(length).map_err(|_| format!("its length is {length}"))?;
        if size > self.batches.len() {
            return Ok(None);
        }
        let bytes = self.batches.split_to(size);
        if magic < 2 {
            return Ok(Some(RawBatch::Legacy(bytes)));
        }
        let header = RecordBatchHeader::peek(&bytes).map_err(|error| error.to_string())?;
        while let Some((_, producer)) = self.aborted.pop_if(|(first, _)| *first <= header.last_offset()) {
            self.aborting.insert(producer);
        }
        // The next marker of a producer ends its aborted transaction.
        if header.attributes.is_control_batch {
            self.aborting.remove(&header.producer_id);
        }
        let is_aborted = header.attributes.is_transactional && self.aborting.contains(&header.producer_id);
        Ok(Some(RawBatch::Current { header, bytes, is_aborted }))
    }
}

impl RawBatch {
    /// The records, and whether their transaction is aborted.
    fn decode(self) -> Result<(RecordBatch, bool), String> {
        match self {
            Self::Current { mut bytes, is_aborted, .. } => {
                Ok((RecordBatch::decode(&mut bytes).map_err(|error| error.to_string())?, is_aborted))
            }
            Self::Legacy(bytes) => {
                Ok((legacy::decode(bytes).ok_or("its message of format v0 or v1 is corrupt or too large")?, false))
            }
        }
    }
}

/// Visits the entries up to the end of a batch, and advances the start of `offsets` past them.
fn visit_batch(
    batch: &RecordBatch,
    is_aborted: bool,
    offsets: &mut Range<i64>,
    each: &mut dyn FnMut(LogEntry<'_>) -> ControlFlow<()>,
) -> ControlFlow<()> {
    for record in &batch.records {
        let offset = batch.base_offset.saturating_add(record.offset_delta.into());
        skip_to(offset, offsets, each)?;
        if offsets.contains(&offset) {
            offsets.start = offset + 1;
            each(if batch.attributes.is_control_batch {
                LogEntry::Marker(offset)
            } else {
                LogEntry::Record(LogRecord { offset, is_aborted, batch, record })
            })?;
        }
    }
    // Compaction preserves the last offset of a batch, even if it removes that record.
    skip_to(batch.base_offset.saturating_add(i64::from(batch.last_offset_delta) + 1), offsets, each)
}

fn skip_to(
    offset: i64,
    offsets: &mut Range<i64>,
    each: &mut dyn FnMut(LogEntry<'_>) -> ControlFlow<()>,
) -> ControlFlow<()> {
    let skipped = offsets.start..offset.min(offsets.end);
    if skipped.is_empty() {
        return ControlFlow::Continue(());
    }
    offsets.start = skipped.end;
    each(LogEntry::Compacted(skipped))
}

impl LogRecord<'_> {
    /// Its timestamp in epoch milliseconds, if it has one.
    pub fn timestamp(&self) -> Option<i64> {
        let timestamp = match self.batch.attributes.timestamp_type {
            TimestampType::LogAppendTime => self.batch.max_timestamp,
            _ => self.batch.base_timestamp.saturating_add(self.record.timestamp_delta),
        };
        (timestamp != -1).then_some(timestamp)
    }

    /// Whether it was produced in a transaction.
    pub fn is_transactional(&self) -> bool {
        self.batch.attributes.is_transactional
    }

    /// The `compression.type` of its batch, unless that is uncompressed.
    #[doc(hidden)]
    pub fn codec(&self) -> Option<&'static str> {
        match self.batch.attributes.compression {
            Compression::Gzip => Some("gzip"),
            Compression::Snappy => Some("snappy"),
            Compression::Lz4 => Some("lz4"),
            Compression::Zstd => Some("zstd"),
            _ => None,
        }
    }

    /// Its key.
    pub fn key(&self) -> Option<&[u8]> {
        self.record.key.as_deref()
    }

    /// Its value; `None` in a tombstone.
    pub fn value(&self) -> Option<&[u8]> {
        self.record.value.as_deref()
    }

    /// The names and the values of its headers, in order.
    pub fn headers(&self) -> impl ExactSizeIterator<Item = (&[u8], Option<&[u8]>)> {
        self.record.headers.iter().map(|header| (header.key.as_ref(), header.value.as_deref()))
    }
}
