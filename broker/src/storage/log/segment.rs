//! One segment of a log: its bytes, and a sparse in-memory index that is rebuilt from the batch headers at startup.

use std::io;

use bytes::Bytes;

use super::producer_state::Marker;
use super::segment_data::SegmentData;
use crate::protocol::Timestamp;
use crate::protocol::records::header::HEADER_LENGTH;
use crate::protocol::records::{Header, read};

/// The minimum number of bytes between two index entries, which is Kafka's default `log.index.interval.bytes`.
const INDEX_INTERVAL: u64 = 4096;
/// The number of bytes that a scan of a segment reads at a time.
const READ_BUFFER_SIZE: usize = 128 * 1024;

/// An index entry: the offset and position of a batch, and the largest timestamp before it in the segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Entry {
    offset: i64,
    position: u64,
    max_before: Timestamp,
}

/// A batch header with the batch's byte position in the segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchPosition {
    pub(crate) header: Header,
    pub(crate) position: u64,
}

/// One segment of a log, starting at offset `base`.
#[derive(Debug)]
pub(crate) struct Segment {
    pub(crate) base: i64,
    /// The offset after the last batch, or `base` if the segment is empty.
    pub(crate) end: i64,
    pub(crate) size: u64,
    pub(crate) data: SegmentData,
    index: Vec<Entry>,
    /// The largest timestamp, or −1. `max_position` is the position of the first batch with that timestamp.
    pub(crate) max_timestamp: Timestamp,
    max_position: u64,
    /// The timestamp of the first batch, from which `segment.ms` is measured.
    pub(crate) first_timestamp: Option<Timestamp>,
    pub(crate) created: Timestamp,
    pub(crate) last_append: Timestamp,
}

impl Segment {
    pub(crate) fn new(base: i64, data: SegmentData, now: Timestamp) -> Self {
        Self {
            base,
            end: base,
            size: 0,
            data,
            index: Vec::new(),
            max_timestamp: -1,
            max_position: 0,
            first_timestamp: None,
            created: now,
            last_append: now,
        }
    }

    /// Returns the largest record timestamp, or the time of the last append if the records have no timestamps.
    pub(crate) fn newest(&self) -> Timestamp {
        if self.max_timestamp >= 0 { self.max_timestamp } else { self.last_append }
    }

    /// Updates the index, size and timestamps for a batch that was appended.
    pub(crate) fn index_batch(&mut self, header: &Header) {
        let position = self.size;
        if self.index.last().is_none_or(|entry| position - entry.position >= INDEX_INTERVAL) {
            self.index.push(Entry { offset: header.base_offset, position, max_before: self.max_timestamp });
        }
        if header.max_timestamp > self.max_timestamp {
            (self.max_timestamp, self.max_position) = (header.max_timestamp, position);
        }
        self.first_timestamp.get_or_insert(header.max_timestamp);
        self.size += header.size as u64;
        self.end = header.next_offset();
    }

    /// Reads whole batches from this segment, like [`Log::read`](super::Log::read).
    pub(crate) fn read(&self, from: i64, bound: i64, max_bytes: usize) -> io::Result<Bytes> {
        let entry = self.index.partition_point(|entry| entry.offset <= from).saturating_sub(1);
        let mut at = self.index.get(entry).map_or(0, |entry| entry.position);
        loop {
            let want = max_bytes.max(HEADER_LENGTH).saturating_add(READ_BUFFER_SIZE / 8);
            let bytes = self.bytes(at, want)?;
            let cut = super::slices::whole_batches(std::iter::once(&bytes), from, bound, max_bytes);
            if !cut.is_empty() {
                return Ok(cut);
            }
            // The buffer has no complete batch to return: the batch is larger than the buffer, or starts after it.
            match first_from(at, &bytes, from) {
                Some(found) if found.header.base_offset < bound => {
                    return self.bytes(found.position, found.header.size);
                }
                Some(_) => return Ok(Bytes::new()),
                None if at + bytes.len() as u64 >= self.size => return Ok(Bytes::new()),
                None => at = after(at, &bytes)?,
            }
        }
    }

    fn bytes(&self, at: u64, length: usize) -> io::Result<Bytes> {
        let left = usize::try_from(self.size - at.min(self.size)).unwrap_or(usize::MAX);
        self.data.read(at, length.min(left))
    }

    pub(crate) fn batch(&self, located: &BatchPosition) -> io::Result<Bytes> {
        self.bytes(located.position, located.header.size)
    }

    /// Finds the first batch that ends after offset `from` and whose largest timestamp is at least `timestamp`.
    pub(crate) fn first_at(&self, timestamp: Timestamp, from: i64) -> io::Result<Option<BatchPosition>> {
        if self.max_timestamp < timestamp {
            return Ok(None);
        }
        let by_time = self.index.partition_point(|entry| entry.max_before < timestamp);
        let by_offset = self.index.partition_point(|entry| entry.offset <= from);
        // Every batch before the later of the two entries has too low an offset or too old a timestamp.
        let entry = by_time.max(by_offset).saturating_sub(1);
        let at = self.index.get(entry).map_or(0, |entry| entry.position);
        let mut walk = BatchIter::new(self, at);
        while let Some(located) = walk.next()? {
            if located.header.next_offset() > from && located.header.max_timestamp >= timestamp {
                return Ok(Some(located));
            }
        }
        Ok(None)
    }

    /// Finds the first batch that has the segment's largest timestamp.
    pub(crate) fn latest(&self) -> io::Result<Option<BatchPosition>> {
        if self.max_timestamp < 0 { Ok(None) } else { BatchIter::new(self, self.max_position).next() }
    }

    /// Iterates over all batches in offset order.
    pub(crate) fn walk(&self) -> BatchIter<'_> {
        BatchIter::new(self, 0)
    }
}

/// Iterates over the batch headers of a segment, with buffered reads.
#[derive(Debug)]
pub(crate) struct BatchIter<'a> {
    segment: &'a Segment,
    at: u64,
    window: Bytes,
    window_at: u64,
}

impl<'a> BatchIter<'a> {
    pub(crate) fn new(segment: &'a Segment, at: u64) -> Self {
        Self { segment, at, window: Bytes::new(), window_at: 0 }
    }

    /// Returns the next batch, or `None` at the end of the segment or at an invalid batch.
    pub(crate) fn next(&mut self) -> io::Result<Option<BatchPosition>> {
        let position = self.at;
        let bytes = self.bytes(position, HEADER_LENGTH)?;
        let Ok(header) = Header::parse(&bytes) else { return Ok(None) };
        self.at = position + header.size as u64;
        if self.at > self.segment.size { Ok(None) } else { Ok(Some(BatchPosition { header, position })) }
    }

    /// Reads the bytes of a batch that [`next`](Self::next) returned. Consecutive batches share one buffer.
    pub(crate) fn batch(&mut self, located: &BatchPosition) -> io::Result<Bytes> {
        self.bytes(located.position, located.header.size)
    }

    /// Returns the byte position of the next batch.
    pub(crate) fn position(&self) -> u64 {
        self.at
    }

    fn bytes(&mut self, at: u64, length: usize) -> io::Result<Bytes> {
        let inside = at.checked_sub(self.window_at).and_then(|start| usize::try_from(start).ok());
        if let Some(start) = inside.filter(|start| start.saturating_add(length) <= self.window.len()) {
            return Ok(self.window.slice(start..start + length));
        }
        self.window = self.segment.bytes(at, length.max(READ_BUFFER_SIZE))?;
        self.window_at = at;
        Ok(self.window.slice(..length.min(self.window.len())))
    }
}

/// Finds the first batch that ends after offset `from` and has its header in `bytes`, which were read at position `at`.
fn first_from(at: u64, bytes: &[u8], from: i64) -> Option<BatchPosition> {
    let mut position = 0;
    while let Some(header) = bytes.get(position..).and_then(|bytes| Header::parse(bytes).ok()) {
        if header.next_offset() > from {
            return Some(BatchPosition { header, position: at + position as u64 });
        }
        position += header.size;
    }
    None
}

/// Returns the position of the first batch whose header is not in `bytes`, which were read at position `at`.
fn after(at: u64, bytes: &[u8]) -> io::Result<u64> {
    let mut position = 0;
    while let Some(header) = bytes.get(position..).and_then(|bytes| Header::parse(bytes).ok()) {
        position += header.size;
    }
    let moved = (position > 0).then(|| at + position as u64);
    moved.ok_or_else(|| io::Error::other("a written batch is missing from its segment"))
}

/// Parses the transaction marker of a control batch.
pub(crate) fn marker(header: &Header, batch: &Bytes) -> Option<Marker> {
    if !header.is_control() {
        return None;
    }
    let records = read::records(batch).ok()?;
    let record = records.first()?;
    let key = record.key.as_ref()?;
    let kind = i16::from_be_bytes([*key.get(2)?, *key.get(3)?]);
    let value = record.value.as_ref()?;
    let coordinator_epoch = i32::from_be_bytes(*value.get(2..)?.first_chunk::<4>()?);
    matches!(kind, 0 | 1).then_some(Marker { commit: kind == 1, coordinator_epoch })
}
