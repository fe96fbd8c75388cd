//! The log of one partition: its segments, leader epochs and producer state.

use std::io;
use std::sync::Arc;

use bytes::Bytes;

use super::leader_epochs::LeaderEpochCache;
use super::log_dir::LogDir;
use super::producer_state::Producers;
use super::segment::{self, Segment};
use super::segment_data::{Chunks, SegmentData};
use super::shared::SharedResources;
use crate::protocol::Timestamp;
use crate::protocol::records::Header;
use crate::protocol::records::header::set_offset_and_epoch;

/// The number of bytes that a scan of the whole log reads at a time.
const SCAN_BYTES: usize = 1 << 20;

/// The limits at which the active segment is rolled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RollConfig {
    /// `segment.bytes`.
    pub(crate) bytes: u64,
    /// `segment.ms`.
    pub(crate) ms: i64,
}

impl Default for RollConfig {
    fn default() -> Self {
        Self { bytes: 1 << 30, ms: 7 * 24 * 3_600_000 }
    }
}

#[derive(Debug)]
pub(crate) struct Log {
    pub(super) id: u64,
    pub(super) shared: Arc<SharedResources>,
    /// The log's directory, or `None` for a log in memory.
    pub(super) dir: Option<LogDir>,
    /// Sorted by base offset. Empty until the first append.
    pub(super) segments: Vec<Segment>,
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) producers: Producers,
    pub(super) epochs: LeaderEpochCache,
    pub(super) roll_config: RollConfig,
    /// The offset up to which the log has been compacted.
    pub(super) cleaned: i64,
    /// Whether appends fail with a simulated full disk.
    pub(super) disk_full: bool,
}

impl Log {
    pub(super) fn new(shared: &Arc<SharedResources>, dir: Option<LogDir>) -> Self {
        Self {
            id: shared.next_id(),
            shared: Arc::clone(shared),
            dir,
            segments: Vec::new(),
            start: 0,
            end: 0,
            producers: Producers::default(),
            epochs: LeaderEpochCache::default(),
            roll_config: RollConfig::default(),
            cleaned: 0,
            disk_full: false,
        }
    }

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
    pub(crate) fn has_no_segments(&self) -> bool {
        self.segments.is_empty()
    }

    /// Returns the size of the log in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.segments.iter().map(|segment| segment.size).sum()
    }

    pub(crate) fn set_roll_config(&mut self, roll_config: RollConfig) {
        self.roll_config = roll_config;
    }

    /// Starts a new leader epoch at the log end offset.
    pub(crate) fn start_leader_epoch(&mut self, epoch: i32) {
        self.epochs.begin(epoch, self.end);
    }

    /// Returns the largest leader epoch up to `requested` and its end offset, or `None` for a future epoch.
    pub(crate) fn epoch_end(&self, requested: i32) -> Option<(i32, i64)> {
        self.epochs.end(requested, self.end)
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
            set_offset_and_epoch(&mut bytes[at..], next, leader_epoch);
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
        self.index_appended(headers.as_slice(), &bytes);
        if self.dir.is_some() {
            self.shared.tail().push(self.id, first, next, bytes);
        }
        Ok(first)
    }

    fn write(&mut self, bytes: &Bytes, max_timestamp: Timestamp) -> io::Result<()> {
        if self.disk_full {
            return Err(io::ErrorKind::StorageFull.into());
        }
        if self.should_roll(bytes.len() as u64, max_timestamp) {
            self.roll()?;
        }
        let now = self.shared.now();
        let Some(active) = self.segments.last_mut() else { return Err(io::Error::other("a log has no segment")) };
        let at = active.size;
        active.data.write(at, bytes)?;
        active.last_append = now;
        Ok(())
    }

    /// Updates the index, the producer state and the log end offset for batches written to the active segment.
    fn index_appended(&mut self, headers: &[Header], bytes: &Bytes) {
        let (now, mut at) = (self.shared.now(), 0);
        let Some(active) = self.segments.last_mut() else { return };
        for header in headers {
            active.index_batch(header);
            let marker =
                if header.is_control() { segment::marker(header, &bytes.slice(at..at + header.size)) } else { None };
            self.producers.observe(header, marker, header.base_offset, now);
            at += header.size;
            self.end = header.next_offset();
        }
    }

    /// Whether a new segment must be rolled before `bytes` more bytes are appended.
    fn should_roll(&self, bytes: u64, max_timestamp: Timestamp) -> bool {
        let Some(active) = self.segments.last() else { return true };
        active.size > 0
            && (active.size + bytes > self.roll_config.bytes
                || self.age_for_roll(active, max_timestamp) > self.roll_config.ms
                || self.end - active.base > i64::from(i32::MAX))
    }

    /// Returns the segment's age as Kafka computes it: from the timestamp of its first batch to that of the new batch.
    fn age_for_roll(&self, active: &Segment, timestamp: Timestamp) -> i64 {
        match active.first_timestamp {
            Some(first) if first >= 0 && timestamp >= 0 => timestamp.saturating_sub(first),
            _ => self.shared.now().saturating_sub(active.created),
        }
    }

    /// Starts a new segment at the log end offset.
    pub(super) fn roll(&mut self) -> io::Result<()> {
        let data = self.new_segment_data(self.end)?;
        self.segments.push(Segment::new(self.end, data, self.shared.now()));
        self.shared.set_used();
        Ok(())
    }

    pub(super) fn new_segment_data(&mut self, base: i64) -> io::Result<SegmentData> {
        match &mut self.dir {
            None => Ok(SegmentData::Memory(Chunks::default())),
            Some(dir) => {
                dir.create()?;
                Ok(SegmentData::file(dir.segment(base), &self.shared))
            }
        }
    }

    /// Reads whole batches, from the batch that contains offset `from` up to the exclusive offset `bound`. The result
    /// is limited to `max_bytes`, except that the first batch is always returned.
    pub(crate) fn read(&self, from: i64, bound: i64, max_bytes: usize) -> io::Result<Bytes> {
        if from >= bound.min(self.end) {
            return Ok(Bytes::new());
        }
        if self.dir.is_some()
            && let Some(bytes) = self.shared.tail().read(self.id, from, bound, max_bytes)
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
        let mut bytes = self.read(from, bound, SCAN_BYTES)?;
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
        if let Some(dir) = &mut self.dir {
            dir.write_start(offset)?;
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
        let deleted = next_bases.take_while(|base| *base <= offset).count();
        let deleted = if last && deleted + 1 == self.segments.len() { deleted + 1 } else { deleted };
        if deleted == 0 {
            return Ok(());
        }
        if deleted == self.segments.len() {
            self.roll()?;
            if let Some(active) = self.segments.last_mut() {
                active.data.touch()?;
            }
        }
        self.shared.tail().invalidate(self.id);
        for segment in self.segments.drain(..deleted) {
            segment.data.remove()?;
        }
        Ok(())
    }

    /// Deletes the log and its files.
    pub(super) fn remove(mut self) -> io::Result<()> {
        self.shared.tail().invalidate(self.id);
        for segment in &self.segments {
            segment.data.close();
        }
        self.dir.take().map_or(Ok(()), LogDir::remove)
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
