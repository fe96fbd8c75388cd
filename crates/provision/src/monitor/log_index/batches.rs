//! Counts the records of a Fetch response as a `read_committed` consumer would receive them.
//!
//! Batch headers give the counts. A batch is decompressed only if an offset that is asked about lies inside it, if
//! compaction may have removed its first record, or if it can have packs.

use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use krafka::__private::protocol::{RecordBatch, RecordBatchHeader, TimestampType};

use super::packs::PackSample;
use super::spans::{Span, distance};
use crate::client::log::Fetched;
use crate::client::log::batches::RawBatch;
use crate::monitor::lag::backlog::{NextRecord, ReadProblem};

/// Batches beyond these limits are not decoded, which bounds the memory of a poll.
const MAX_DECODED_BYTES: usize = 8 * 1024 * 1024;
const MAX_DECODED_RECORDS: i32 = 20_000;

/// The low byte of a batch's attributes, and the bit that compaction sets when it overwrites the base timestamp.
const ATTRIBUTES_BYTE: usize = 22;
const HAS_DELETE_HORIZON: u8 = 0x40;

/// The result of reading batches.
#[derive(Debug, Default)]
pub(super) struct Scan {
    /// Contiguous spans from the requested offset on; empty if there was no whole batch.
    pub(super) spans: Vec<Span>,
    pub(super) has_transactions: bool,
    /// The sample that the batches are added to, if they can have packs.
    pub(super) packs: Option<PackSample>,
}

impl Scan {
    /// Counts the records in `range`, with a new span at each of the sorted `splits`.
    pub(super) fn read(
        self,
        mut fetched: Fetched,
        range: Range<i64>,
        splits: &[i64],
        now: Instant,
    ) -> Result<Self, ReadProblem> {
        let (mut scan, mut offset) = (self, range.start);
        while offset < range.end {
            let Some(raw) = fetched.next_batch().map_err(|_| ReadProblem::Format)? else { break };
            let RawBatch::Current { header, bytes, is_aborted } = raw else { return Err(ReadProblem::Format) };
            scan.has_transactions |= header.attributes.is_transactional;
            let is_skipped = is_aborted || header.attributes.is_control_batch;
            let end = range.end.min(header.last_offset().saturating_add(1));
            let mut batch = Batch { header, bytes, decoded: Decoded::NotYet };
            if let Some(packs) = scan.packs.as_mut().filter(|_| !is_skipped) {
                packs.add(batch.decode().as_ref());
            }
            while offset < end {
                let split = splits.partition_point(|split| *split < offset);
                let is_split = splits.get(split) == Some(&offset);
                if is_split || scan.spans.is_empty() {
                    let (start, first) = (offset, None);
                    scan.spans.push(Span {
                        start,
                        end: start,
                        records: 0,
                        is_exact: true,
                        first,
                        bytes: 0,
                        read_at: now,
                    });
                }
                let span = scan.spans.last_mut().expect("a span was added");
                span.end = splits.get(split + usize::from(is_split)).map_or(end, |split| end.min(*split));
                span.bytes += batch.bytes_before(span.end) - batch.bytes_before(offset);
                if !is_skipped {
                    batch.add_to(span, offset);
                }
                offset = span.end;
            }
        }
        Ok(scan)
    }
}

struct Batch {
    header: RecordBatchHeader,
    bytes: Bytes,
    decoded: Decoded,
}

enum Decoded {
    NotYet,
    Records(Vec<NextRecord>),
    Failed,
}

impl Batch {
    /// The share of the batch's size that falls on the offsets before this one.
    fn bytes_before(&self, offset: i64) -> u64 {
        let offsets = u64::from(self.header.last_offset_delta.unsigned_abs()) + 1;
        self.bytes.len() as u64 * distance(self.header.base_offset, offset) / offsets
    }

    /// Adds the records from `from` to the end of the span.
    fn add_to(&mut self, span: &mut Span, from: i64) {
        let (base, end) = (self.header.base_offset, self.header.last_offset().saturating_add(1));
        let (part, all) = (from.max(base)..span.end, u64::from(self.header.records_count.unsigned_abs()));
        if part.is_empty() || all == 0 {
            return;
        }
        let is_dense = all == distance(base, end);
        let records = if is_dense || part == (base..end) {
            Some(all.min(distance(part.start, part.end)))
        } else {
            self.records().map(|records| records.iter().filter(|record| part.contains(&record.offset)).count() as u64)
        };
        span.is_exact &= records.is_some();
        span.records += records.unwrap_or(all.min(distance(part.start, part.end)));
        if span.first.is_some() || records == Some(0) {
            return;
        }
        let is_in_header = is_dense && part.start == base && self.bytes[ATTRIBUTES_BYTE] & HAS_DELETE_HORIZON == 0;
        span.first = if is_in_header {
            Some(record(&self.header, 0, 0))
        } else {
            let first = self.records().and_then(|records| records.iter().find(|record| record.offset >= part.start));
            Some(first.copied().unwrap_or(NextRecord { offset: part.start, timestamp_ms: None }))
        };
    }

    fn decode(&self) -> Option<RecordBatch> {
        let is_small = self.header.records_count <= MAX_DECODED_RECORDS;
        is_small.then(|| RecordBatch::decode_with_limit(&mut self.bytes.clone(), MAX_DECODED_BYTES).ok())?
    }

    /// The offset and the timestamp of each record; `None` if the batch is too large or corrupt.
    fn records(&mut self) -> Option<&[NextRecord]> {
        if matches!(self.decoded, Decoded::NotYet) {
            self.decoded = self.decode().map_or(Decoded::Failed, |batch| {
                let records = batch.records.iter();
                Decoded::Records(
                    records.map(|one| record(&self.header, one.offset_delta, one.timestamp_delta)).collect(),
                )
            });
        }
        if let Decoded::Records(records) = &self.decoded { Some(records) } else { None }
    }
}

fn record(header: &RecordBatchHeader, offset_delta: i32, timestamp_delta: i64) -> NextRecord {
    let timestamp = if header.attributes.timestamp_type == TimestampType::LogAppendTime {
        header.max_timestamp
    } else {
        header.base_timestamp.wrapping_add(timestamp_delta)
    };
    NextRecord {
        offset: header.base_offset.saturating_add(offset_delta.into()),
        timestamp_ms: timestamp.try_into().ok(),
    }
}
