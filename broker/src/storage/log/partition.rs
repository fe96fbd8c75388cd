//! The log of one partition: its segments, leader epochs and producer state.

use std::io;
use std::sync::Arc;

use bytes::Bytes;

use super::leader_epochs::Epochs;
use super::log_dir::Home;
use super::producer_state::Producers;
use super::segment::{self, Segment};
use super::segment_data::{Body, Chunks};
use super::shared::Common;
use crate::protocol::Timestamp;
use crate::protocol::records::Header;
use crate::protocol::records::header::place;

/// The number of bytes that a scan of the whole log reads at a time.
const STRETCH: usize = 1 << 20;

/// The limits at which the active segment is rolled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Rolling {
    /// `segment.bytes`.
    pub(crate) bytes: u64,
    /// `segment.ms`.
    pub(crate) ms: i64,
}

impl Default for Rolling {
    fn default() -> Self {
        Self { bytes: 1 << 30, ms: 7 * 24 * 3_600_000 }
    }
}

/// One partition's log.
#[derive(Debug)]
pub(crate) struct Log {
    pub(super) id: u64,
    pub(super) common: Arc<Common>,
    /// The log's directory, or `None` for a log in memory.
    pub(super) home: Option<Home>,
    /// Sorted by base offset. Empty until the first append.
    pub(super) segments: Vec<Segment>,
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) producers: Producers,
    pub(super) epochs: Epochs,
    pub(super) rolling: Rolling,
    /// The offset up to which the log has been compacted.
    pub(super) cleaned: i64,
    /// Whether appends fail with a simulated full disk.
    pub(super) disk_full: bool,
}

impl Log {
    pub(super) fn new(common: &Arc<Common>, home: Option<Home>) -> Self {
        Self {
            id: common.next_id(),
            common: Arc::clone(common),
            home,
            segments: Vec::new(),
            start: 0,
            end: 0,
            producers: Producers::default(),
            epochs: Epochs::default(),
            rolling: Rolling::default(),
            cleaned: 0,
            disk_full: false,
        }
    }

    /// Returns the log start offset.
    pub(crate) fn start_offset(&self) -> i64 {
        self.start
    }

    /// Returns the log end offset. It is also the high watermark, because replication is only simulated.
    pub(crate) fn end_offset(&self) -> i64 {
        self.end
    }

    /// Returns the limit for `read_committed` reads: the first offset of the oldest open transaction, or else the log
    /// end offset.
    pub(crate) fn last_stable_offset(&self) -> i64 {
        self.producers.first_open_offset().unwrap_or(self.end)
    }

    pub(crate) fn producers(&self) -> &Producers {
        &self.producers
    }

    pub(crate) fn producers_mut(&mut self) -> &mut Producers {
        &mut self.producers
    }

    /// Whether the log has never had a record.
    pub(crate) fn is_bare(&self) -> bool {
        self.segments.is_empty()
    }

    /// Returns the size of the log in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.segments.iter().map(|segment| segment.size).sum()
    }

    pub(crate) fn set_rolling(&mut self, rolling: Rolling) {
        self.rolling = rolling;
    }

    /// Starts a new leader epoch at the log end offset.
    pub(crate) fn lead(&mut self, epoch: i32) {
        self.epochs.begin(epoch, self.end);
    }

    /// Returns the largest leader epoch that is at most `requested`, and its end offset. Returns `None` for a future
    /// epoch.
    pub(crate) fn epoch_end(&self, asked: i32) -> Option<(i32, i64)> {
        self.epochs.end(asked, self.end)
    }

    /// Returns the leader epoch of the record at an offset.
    pub(crate) fn epoch_at(&self, offset: i64) -> Option<i32> {
        self.epochs.at(offset)
    }

    /// Assigns offsets and the leader epoch to validated batches, appends them, and returns the first offset. After an
    /// I/O error, nothing has been appended.
    pub(crate) fn append(&mut self, batches: &[u8], leader_epoch: i32) -> io::Result<i64> {
        let first = self.end;
        let mut bytes = batches.to_vec();
        let (mut headers, mut at, mut next) = (Headers::default(), 0, first);
        while at < bytes.len() {
            place(&mut bytes[at..], next, leader_epoch);
            let header = Header::parse(&bytes[at..]).map_err(io::Error::other)?;
            if at + header.size > bytes.len() {
                return Err(io::Error::other("the batch to append is truncated"));
            }
            next = header.next_offset();
            at += header.size;
            headers.push(header);
        }
        if headers.is_empty() {
            return Ok(first);
        }
        let bytes = Bytes::from(bytes);
        self.write(&bytes, headers.max_timestamp())?;
        self.epochs.begin(leader_epoch, first);
        self.take_in(headers.as_slice(), &bytes);
        if self.home.is_some() {
            self.common.tail().push(self.id, first, next, bytes);
        }
        Ok(first)
    }

    fn write(&mut self, bytes: &Bytes, max_timestamp: Timestamp) -> io::Result<()> {
        if self.disk_full {
            return Err(io::ErrorKind::StorageFull.into());
        }
        if self.is_full(bytes.len() as u64, max_timestamp) {
            self.roll()?;
        }
        let now = self.common.now();
        let Some(active) = self.segments.last_mut() else { return Err(io::Error::other("a log has no segment")) };
        let at = active.size;
        active.body.write(at, bytes)?;
        active.last_append = now;
        Ok(())
    }

    /// Updates the index, the producer state and the log end offset for batches that were written to the active
    /// segment.
    fn take_in(&mut self, headers: &[Header], bytes: &Bytes) {
        let (now, mut at) = (self.common.now(), 0);
        let Some(active) = self.segments.last_mut() else { return };
        for header in headers {
            active.note(header);
            let marker =
                if header.is_control() { segment::marker(header, &bytes.slice(at..at + header.size)) } else { None };
            self.producers.observe(header, marker, header.base_offset, now);
            at += header.size;
            self.end = header.next_offset();
        }
    }

    /// Whether a new segment must be rolled before `bytes` more bytes are appended.
    fn is_full(&self, bytes: u64, max_timestamp: Timestamp) -> bool {
        let Some(active) = self.segments.last() else { return true };
        active.size > 0
            && (active.size + bytes > self.rolling.bytes
                || self.waited(active, max_timestamp) > self.rolling.ms
                || self.end - active.base > i64::from(i32::MAX))
    }

    /// Returns the segment's age as Kafka computes it: from the timestamp of its first batch to that of the new batch.
    fn waited(&self, active: &Segment, timestamp: Timestamp) -> i64 {
        match active.first_timestamp {
            Some(first) if first >= 0 && timestamp >= 0 => timestamp.saturating_sub(first),
            _ => self.common.now().saturating_sub(active.created),
        }
    }

    /// Starts a new segment at the log end offset.
    pub(super) fn roll(&mut self) -> io::Result<()> {
        let body = self.new_body(self.end)?;
        self.segments.push(Segment::new(self.end, body, self.common.now()));
        self.common.set_used();
        Ok(())
    }

    pub(super) fn new_body(&mut self, base: i64) -> io::Result<Body> {
        match &mut self.home {
            None => Ok(Body::Memory(Chunks::default())),
            Some(home) => {
                home.make()?;
                Ok(Body::file(home.segment(base), &self.common))
            }
        }
    }

    /// Reads whole batches, from the batch that contains offset `from` up to the exclusive offset `bound`. The result
    /// is limited to `max_bytes`, except that the first batch is always returned.
    pub(crate) fn read(&self, from: i64, bound: i64, max_bytes: usize) -> io::Result<Bytes> {
        if from >= bound.min(self.end) {
            return Ok(Bytes::new());
        }
        if self.home.is_some()
            && let Some(bytes) = self.common.tail().read(self.id, from, bound, max_bytes)
        {
            return Ok(bytes);
        }
        let first = self.segments.partition_point(|segment| segment.end <= from);
        for segment in &self.segments[first..] {
            if segment.base >= bound {
                break;
            }
            let bytes = segment.read(from, bound, max_bytes)?;
            if !bytes.is_empty() {
                return Ok(bytes);
            }
        }
        Ok(Bytes::new())
    }

    /// Reads about one megabyte of batches as [`read`](Self::read) does, and parses their headers. The result is empty
    /// at the end of the log, or if the bytes are not a valid batch.
    pub(crate) fn batches(&self, from: i64, bound: i64) -> io::Result<Vec<(Header, Bytes)>> {
        let mut bytes = self.read(from, bound, STRETCH)?;
        let mut batches = Vec::new();
        while let Ok(header) = Header::parse(&bytes) {
            let batch = bytes.split_to(header.size.min(bytes.len()));
            batches.push((header, batch));
        }
        Ok(batches)
    }

    /// Durably advances the log start offset, and deletes the segments before it. If the new offset cannot be written,
    /// the log is unchanged.
    pub(crate) fn delete_before(&mut self, offset: i64) -> io::Result<()> {
        let offset = offset.min(self.end);
        if offset <= self.start {
            return Ok(());
        }
        if let Some(home) = &mut self.home {
            home.write_start(offset)?;
        }
        self.start = offset;
        self.producers.trim(offset);
        self.epochs.trim(offset);
        self.drop_before(offset)
    }

    /// Deletes the segments that end at or before `offset`. If none would remain, an empty segment preserves the log
    /// end offset.
    pub(super) fn drop_before(&mut self, offset: i64) -> io::Result<()> {
        let last = self.segments.last().is_some_and(|last| last.end <= offset && last.size > 0);
        let next_bases = self.segments.iter().skip(1).map(|segment| segment.base);
        let gone = next_bases.take_while(|base| *base <= offset).count();
        let gone = if last && gone + 1 == self.segments.len() { gone + 1 } else { gone };
        if gone == 0 {
            return Ok(());
        }
        if gone == self.segments.len() {
            self.roll()?;
            if let Some(active) = self.segments.last_mut() {
                active.body.touch()?;
            }
        }
        self.common.tail().forget(self.id);
        for segment in self.segments.drain(..gone) {
            segment.body.remove()?;
        }
        Ok(())
    }

    /// Deletes the log and its files.
    pub(super) fn remove(mut self) -> io::Result<()> {
        self.common.tail().forget(self.id);
        for segment in &self.segments {
            segment.body.close();
        }
        self.home.take().map_or(Ok(()), Home::remove)
    }
}

/// The batch headers of one append. Avoids an allocation in the usual case of a single batch.
#[derive(Debug, Default)]
struct Headers {
    first: Option<Header>,
    all: Vec<Header>,
}

impl Headers {
    fn push(&mut self, header: Header) {
        match self.first {
            None => self.first = Some(header),
            Some(first) => {
                if self.all.is_empty() {
                    self.all.push(first);
                }
                self.all.push(header);
            }
        }
    }

    fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    fn as_slice(&self) -> &[Header] {
        if self.all.is_empty() { self.first.as_slice() } else { &self.all }
    }

    fn max_timestamp(&self) -> Timestamp {
        self.as_slice().iter().map(|header| header.max_timestamp).max().unwrap_or(-1)
    }
}
