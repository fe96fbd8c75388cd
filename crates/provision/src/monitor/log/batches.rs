//! Turns the record batches of a fetch response into entries that cover each offset exactly once.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use krafka::__private::protocol::{FetchPartitionResponse, Record, RecordBatch, RecordBatchHeader, TimestampType};
use krafka::error::KrafkaError;

use super::client::LogError;

/// The position of the format version in a batch, which is the same in all formats.
const MAGIC_POSITION: usize = 16;

/// The key of a control record that aborts a transaction: version 0 and type 0.
const ABORT_MARKER: [u8; 4] = [0; 4];

/// The response for one partition.
#[derive(Debug)]
pub struct Fetched {
    /// The last stable offset: the first offset of the oldest open transaction, or else the high watermark.
    pub stable: i64,
    /// The high watermark.
    pub end: i64,
    /// The first offset and the producer of each aborted transaction, last first. Only a stable fetch has them.
    aborted: Vec<(i64, i64)>,
    batches: Bytes,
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
    pub(super) fn new(response: FetchPartitionResponse) -> Self {
        let mut aborted: Vec<_> =
            response.aborted_transactions.iter().map(|aborted| (aborted.first_offset, aborted.producer_id)).collect();
        aborted.sort_unstable_by(|one, other| other.cmp(one));
        let end = response.high_watermark;
        let stable = if response.last_stable_offset < 0 { end } else { response.last_stable_offset };
        Self { stable, end, aborted, batches: response.records.unwrap_or_default() }
    }

    /// Calls `each` with the entries in `offsets`, which starts at the fetched offset, until it returns `Break`.
    pub fn visit(
        mut self,
        mut offsets: Range<i64>,
        each: &mut dyn FnMut(LogEntry<'_>) -> ControlFlow<()>,
    ) -> Result<(), LogError> {
        let mut aborting = BTreeSet::new();
        while !offsets.is_empty() {
            let Some(batch) = self.next_batch(offsets.start)? else { break };
            let last = batch.base_offset.saturating_add(batch.last_offset_delta.into());
            while let Some((_, producer)) = self.aborted.pop_if(|(first, _)| *first <= last) {
                aborting.insert(producer);
            }
            let key = batch.records.first().and_then(|record| record.key.as_deref());
            if batch.attributes.is_control_batch && key == Some(&ABORT_MARKER) {
                aborting.remove(&batch.producer_id);
            }
            let is_aborted = batch.attributes.is_transactional && aborting.contains(&batch.producer_id);
            if visit_batch(&batch, is_aborted, &mut offsets, each).is_break() {
                break;
            }
        }
        Ok(())
    }

    /// Decodes the next batch. A response may end with a part of a batch, which is ignored.
    fn next_batch(&mut self, offset: i64) -> Result<Option<RecordBatch>, LogError> {
        let corrupt = |error: KrafkaError| {
            LogError::Permanent(format!("the record batch at offset {offset} cannot be decoded: {error}"))
        };
        if let Some(magic @ (0 | 1)) = self.batches.get(MAGIC_POSITION) {
            return Err(LogError::Permanent(format!(
                "offset {offset} has message format v{magic}, from before Kafka 0.11; read it with `topology topic tail`"
            )));
        }
        if self.batches.len() < RecordBatchHeader::SIZE
            || self.batches.len() < RecordBatchHeader::peek(&self.batches).map_err(corrupt)?.total_size()
        {
            return Ok(None);
        }
        RecordBatch::decode(&mut self.batches).map(Some).map_err(corrupt)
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
