//! Compacts one log, retaining only the latest record of each key, at its original offset.
//!
//! As in Kafka, the first pass builds an offset map from the dirty section. The second pass rewrites every segment up
//! to the end of that section. Each new file replaces the old one atomically, so a crash leaves one or the other. The
//! active segment, open transactions and records younger than `min.compaction.lag.ms` are not compacted.
//! [`compaction_filter`](super::compaction_filter) decides which records and batches are retained.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hasher};
use std::io;

use bytes::Bytes;

use super::compaction_filter::{Decision, Filter};
use super::partition::Log;
use super::segment::{BatchIter, Segment};
use super::segment_data::{Chunks, SegmentData};
use crate::protocol::Timestamp;
use crate::protocol::records::read;
use crate::storage::config::TopicConfig;
use crate::storage::metadata::TopicPartition;

/// The maximum size of the offset map, about 32 MB. A log with more dirty keys needs several compactions.
const MAX_OFFSET_MAP_KEYS: usize = 1 << 19;

/// The cleanable section of a log.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct DirtyRange {
    /// The first uncleanable offset, which is the base offset of a segment.
    pub(crate) until: i64,
    /// The dirty ratio: the share of the bytes before `until` that were written since the last compaction.
    pub(crate) ratio: f64,
    /// Whether a dirty segment is older than `max.compaction.lag.ms`.
    pub(crate) overdue: bool,
}

impl Log {
    /// Returns the cleanable section, or `None` if it has no dirty bytes.
    pub(crate) fn dirty_range(&self, settings: &TopicConfig, now: Timestamp) -> Option<DirtyRange> {
        let until = self.compactable_until(settings.min_compaction_lag_ms, now);
        let clean = self.clean_until();
        let size = |from: i64, to: i64| -> u64 {
            self.segments.iter().filter(|segment| segment.base >= from && segment.base < to).map(|s| s.size).sum()
        };
        let (before, dirty) = (size(0, clean), size(clean, until));
        if dirty == 0 {
            return None;
        }
        let mut waiting = self.segments.iter().filter(|segment| segment.base >= clean && segment.base < until);
        let latest = now.saturating_sub(settings.max_compaction_lag_ms);
        let overdue = waiting.any(|segment| segment.first_timestamp.is_some_and(|first| first > 0 && first < latest));
        #[expect(clippy::cast_precision_loss, reason = "a ratio of sizes need not be exact")]
        let ratio = dirty as f64 / (before + dirty) as f64;
        Some(DirtyRange { until, ratio, overdue })
    }

    /// Returns the offset up to which the log has been compacted.
    fn clean_until(&self) -> i64 {
        self.cleaned.max(self.start)
    }

    /// Returns the base offset of the first segment that must not be compacted.
    fn compactable_until(&self, min_lag_ms: i64, now: Timestamp) -> i64 {
        let Some(active) = self.segments.last() else { return self.start };
        let clean = self.clean_until();
        let young = |segment: &&Segment| {
            min_lag_ms > 0 && segment.base >= clean && segment.newest() > now.saturating_sub(min_lag_ms)
        };
        let first_young = self.segments.iter().find(young).map_or(i64::MAX, |segment| segment.base);
        let bound = self.last_stable_offset().min(active.base).min(first_young);
        // Only whole segments are compacted.
        let whole = self.segments.iter().zip(self.segments.iter().skip(1));
        whole.map(|(_, next)| next.base).take_while(|base| *base <= bound).last().unwrap_or(self.start)
    }

    /// Rolls the active segment, so that it can be compacted.
    pub(crate) fn roll_for_cleaning(&mut self) -> io::Result<()> {
        if self.segments.last().is_none_or(|active| active.size == 0) {
            return Ok(());
        }
        self.roll()?;
        self.segments.last_mut().map_or(Ok(()), |active| active.data.touch())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    More,
    Done,
}

/// A 128-bit hash of a record key. Collisions are negligible.
type KeyHash = [u64; 2];

fn hash(key: &[u8]) -> KeyHash {
    [0, 1].map(|seed| {
        let mut hasher = DefaultHasher::new();
        hasher.write_u8(seed);
        hasher.write(key);
        hasher.finish()
    })
}

/// The latest offset of every key in the dirty section.
#[derive(Debug, Default)]
pub(crate) struct OffsetMap {
    offsets: HashMap<KeyHash, i64>,
}

impl OffsetMap {
    /// Whether the map has no later offset for this key.
    pub(crate) fn is_last(&self, key: &[u8], offset: i64) -> bool {
        self.offsets.get(&hash(key)).is_none_or(|last| offset >= *last)
    }

    fn add_to_offset_map(&mut self, key: &[u8], offset: i64) {
        self.offsets.insert(hash(key), offset);
    }
}

/// The current pass of a compaction, and its position.
#[derive(Debug)]
enum Phase {
    BuildOffsetMap { offset: i64 },
    Write { base: i64, position: u64, new: Option<CleanedSegment> },
}

/// The replacement for a segment, while it is being written.
#[derive(Debug)]
struct CleanedSegment {
    segment: Segment,
    changed: bool,
}

/// The compaction of one log, which runs in steps.
#[derive(Debug)]
pub(crate) struct Compaction {
    key: TopicPartition,
    log: u64,
    until: i64,
    last: OffsetMap,
    filter: Filter,
    phase: Phase,
}

impl Compaction {
    /// Starts a compaction up to `until`, which is the base offset of a segment.
    pub(crate) fn new(key: TopicPartition, log: &Log, until: i64, delete_retention_ms: i64, now: Timestamp) -> Self {
        let filter = Filter::new(log, until, delete_retention_ms, now);
        let phase = Phase::BuildOffsetMap { offset: log.clean_until() };
        Self { key, log: log.id, until, last: OffsetMap::default(), filter, phase }
    }

    pub(crate) fn key(&self) -> TopicPartition {
        self.key
    }

    /// Processes about `budget` bytes of the log. After an I/O error, each segment is unchanged or fully replaced.
    pub(crate) fn step(&mut self, log: &mut Log, budget: u64) -> io::Result<Progress> {
        // The topic may have been deleted and recreated since the last step.
        if log.id != self.log {
            return Ok(Progress::Done);
        }
        match &mut self.phase {
            Phase::BuildOffsetMap { offset } => {
                let from = *offset;
                match self.add_to_offset_map(log, from, budget)? {
                    Some(next) => self.phase = Phase::BuildOffsetMap { offset: next },
                    None => match log.segments.first() {
                        Some(first) => self.phase = Phase::Write { base: first.base, position: 0, new: None },
                        None => return Ok(Progress::Done),
                    },
                }
                Ok(Progress::More)
            }
            Phase::Write { base, position, new } => {
                let (base, position, new) = (*base, *position, new.take());
                self.write(log, (base, position), new, budget)
            }
        }
    }

    /// Adds the keys from offset `from` to the offset map. Returns the offset to resume at, or `None` when complete.
    fn add_to_offset_map(&mut self, log: &Log, from: i64, budget: u64) -> io::Result<Option<i64>> {
        let Some(segment) = log.segments.iter().find(|s| s.end > from && s.base < self.until) else { return Ok(None) };
        let mut walk = segment.walk();
        let mut read = 0;
        while let Some(located) = walk.next()? {
            let header = located.header;
            if header.next_offset() <= from {
                continue;
            }
            if read >= budget {
                return Ok(Some(header.base_offset));
            }
            read += header.size as u64;
            if header.is_control() || self.filter.is_aborted(&header) {
                continue;
            }
            let section = read::section(&walk.batch(&located)?, &header).map_err(io::Error::other)?;
            read::each(&section, &header, |record| {
                if let Some(key) = record.key {
                    self.last.add_to_offset_map(key, record.offset(&header));
                }
            })
            .map_err(io::Error::other)?;
        }
        if self.last.offsets.len() >= MAX_OFFSET_MAP_KEYS {
            // The map is full, so later segments are left for the next compaction.
            self.until = log.segments.iter().map(|s| s.base).find(|base| *base >= segment.end).unwrap_or(self.until);
        }
        Ok(Some(segment.end).filter(|end| *end < self.until))
    }

    fn write(
        &mut self,
        log: &mut Log,
        at: (i64, u64),
        new: Option<CleanedSegment>,
        budget: u64,
    ) -> io::Result<Progress> {
        let (base, position) = at;
        let Some(index) = log.segments.iter().position(|s| s.base >= base && s.base < self.until) else {
            return self.finish(log);
        };
        let old = &log.segments[index];
        // Retention may have deleted the segment that was being rewritten.
        let (position, new) = if old.base == base { (position, new) } else { (0, None) };
        let mut new = match new {
            Some(new) => new,
            None => {
                CleanedSegment { segment: Segment::new(old.base, cleaned_data(log, old), old.created), changed: false }
            }
        };
        let next = self.copy(old, &mut new, position, budget)?;
        if let Some(position) = next {
            self.phase = Phase::Write { base: old.base, position, new: Some(new) };
            return Ok(Progress::More);
        }
        let next = log.segments.get(index + 1).map_or(i64::MAX, |next| next.base);
        replace(log, index, new)?;
        self.phase = Phase::Write { base: next, position: 0, new: None };
        Ok(Progress::More)
    }

    /// Copies the retained batches of a segment. Returns the position to resume at, or `None` at the segment's end.
    fn copy(&mut self, old: &Segment, new: &mut CleanedSegment, from: u64, budget: u64) -> io::Result<Option<u64>> {
        let mut walk = BatchIter::new(old, from);
        let mut out = Vec::new();
        let mut headers = Vec::new();
        while walk.position() - from < budget
            && let Some(located) = walk.next()?
        {
            let batch = walk.batch(&located)?;
            match self.filter.decide(&located.header, &batch, &self.last)? {
                Decision::Keep => {
                    out.extend_from_slice(&batch);
                    headers.push(located.header);
                }
                Decision::Drop => new.changed = true,
                Decision::Replace(header, bytes) => {
                    new.changed = true;
                    out.extend_from_slice(&bytes);
                    headers.push(header);
                }
            }
        }
        if !out.is_empty() {
            new.segment.data.write(new.segment.size, &Bytes::from(out))?;
            for header in &headers {
                new.segment.index_batch(header);
            }
        }
        Ok(Some(walk.position()).filter(|position| *position < old.size && *position > from))
    }

    fn finish(&mut self, log: &mut Log) -> io::Result<Progress> {
        log.cleaned = log.cleaned.max(self.until);
        if let Some(dir) = &mut log.dir {
            dir.write_cleaned(log.cleaned)?;
        }
        Ok(Progress::Done)
    }
}

fn cleaned_data(log: &Log, old: &Segment) -> SegmentData {
    match &log.dir {
        None => SegmentData::Memory(Chunks::default()),
        Some(dir) => SegmentData::file(dir.segment(old.base).with_extension("cleaned"), &log.shared),
    }
}

/// Replaces a segment with its cleaned copy. An empty result is deleted, unless it is the first segment of the log.
fn replace(log: &mut Log, index: usize, new: CleanedSegment) -> io::Result<()> {
    let CleanedSegment { mut segment, changed } = new;
    if !changed {
        return segment.data.remove();
    }
    log.shared.tail().invalidate(log.id);
    if segment.size == 0 && index > 0 {
        segment.data.remove()?;
        return log.segments.remove(index).data.remove();
    }
    if let Some(dir) = &log.dir {
        segment.data.touch()?;
        segment.data.rename(dir.segment(segment.base))?;
    }
    segment.last_append = log.segments[index].last_append;
    let old = std::mem::replace(&mut log.segments[index], segment);
    old.data.close();
    Ok(())
}
