//! Counts the records of a Fetch response as a `read_committed` consumer would receive them.
//!
//! Batch headers give the counts. A batch is decompressed only if an offset that is asked about lies inside it, if
//! compaction may have removed its first record, or if it can have packs or watermark markers.

use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use krafka::__private::protocol::{Record, RecordBatch, RecordBatchHeader, TimestampType};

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

/// The header of a watermark marker, which has no key.
const WATERMARK_HEADER: &[u8] = b"topology-watermark";

/// The result of reading batches.
#[derive(Debug, Default)]
pub(super) struct Scan {
    /// Contiguous spans from the requested offset on; empty if there was no whole batch.
    pub(super) spans: Vec<Span>,
    pub(super) has_transactions: bool,
    pub(super) skips_watermarks: bool,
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
            let mut batch = Batch { header, bytes, skips_watermarks: scan.skips_watermarks, decoded: Decoded::NotYet };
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
    skips_watermarks: bool,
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
        let has_only_data = !self.skips_watermarks || self.records().is_some_and(|records| records.len() as u64 == all);
        let is_dense = has_only_data && all == distance(base, end);
        let records = if is_dense || (has_only_data && part == (base..end)) {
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

    /// The batch without skipped watermark markers. Its offsets and timestamps are kept for [`Self::records`].
    fn decode(&mut self) -> Option<RecordBatch> {
        self.decoded = Decoded::Failed;
        if self.header.records_count > MAX_DECODED_RECORDS {
            return None;
        }
        let mut batch = RecordBatch::decode_with_limit(&mut self.bytes.clone(), MAX_DECODED_BYTES).ok()?;
        batch.records.retain(|one| !(self.skips_watermarks && is_watermark(one)));
        let records = batch.records.iter().map(|one| record(&self.header, one.offset_delta, one.timestamp_delta));
        self.decoded = Decoded::Records(records.collect());
        Some(batch)
    }

    /// The offset and the timestamp of each record; `None` if the batch is too large or corrupt.
    fn records(&mut self) -> Option<&[NextRecord]> {
        if matches!(self.decoded, Decoded::NotYet) {
            self.decode();
        }
        if let Decoded::Records(records) = &self.decoded { Some(records) } else { None }
    }
}

fn is_watermark(record: &Record) -> bool {
    record.key.is_none() && record.headers.iter().any(|header| header.key == WATERMARK_HEADER)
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
