//! The counted ranges of one partition's log.
//!
//! A range stores only its number of records and its first record. Ranges are split at the offsets that are asked
//! about and merged elsewhere, so their number does not depend on the size of the log.

use std::ops::Range;
use std::time::Instant;

use crate::monitor::lag::backlog::NextRecord;
use crate::monitor::lag::quantity::Quantity;

/// Adjacent spans are merged up to this size, so that one read covers the rest of a span from any offset in it.
pub(super) const SPAN_BYTES: u64 = 256 * 1024;

/// The limit on merged spans grows beyond `SPAN_BYTES` to this fraction of all counted bytes.
const SPANS_PER_LOG: u64 = 128;

/// A range of offsets that has been read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) start: i64,
    pub(super) end: i64,
    /// The records that a `read_committed` consumer receives.
    pub(super) records: u64,
    /// False if `records` is an upper bound, because a batch could not be decoded.
    pub(super) is_exact: bool,
    /// The first of those records, if it is known.
    pub(super) first: Option<NextRecord>,
    /// Its size in the log. A batch is divided evenly among its offsets.
    pub(super) bytes: u64,
    pub(super) read_at: Instant,
}

/// The records in a range of offsets.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Count {
    /// The records in the counted offsets.
    pub(super) counted: Quantity,
    /// The offsets that have not been counted, each of which may be a record.
    pub(super) uncounted: u64,
}

impl Count {
    pub(super) fn bound(self) -> Quantity {
        self.counted + Quantity::at_most(self.uncounted)
    }
}

/// The first record in a range of offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum First {
    Record(NextRecord),
    Nothing,
    /// The log must be read from this offset to find out.
    Unread(i64),
}

/// Disjoint spans, in offset order.
#[derive(Debug, Default)]
pub(super) struct Spans(Vec<Span>);

/// The number of offsets from `start` to `end`; 0 if `end` is lower.
pub(super) fn distance(start: i64, end: i64) -> u64 {
    u64::try_from(end.saturating_sub(start)).unwrap_or_default()
}

impl Span {
    /// Whether every offset is a record.
    fn is_dense(&self) -> bool {
        self.is_exact && self.records == distance(self.start, self.end)
    }

    /// The records in the part of the span that is within `range`; `None` if that takes another read.
    fn records_in(&self, range: &Range<i64>) -> Option<u64> {
        let is_whole = range.end >= self.end && range.start <= self.first.map_or(self.start, |first| first.offset);
        if self.is_dense() {
            Some(distance(range.start.max(self.start), range.end.min(self.end)))
        } else {
            (self.records == 0 || is_whole).then_some(self.records)
        }
    }

    /// Whether compaction may have removed records since the span was read.
    fn is_stale(&self, fresh_since: Option<Instant>) -> bool {
        self.records > 0 && fresh_since.is_some_and(|since| self.read_at < since)
    }

    /// What remains known about this span before and after `read`, whose parts in this span are `new`.
    fn remainders(self, read: &Range<i64>, new: &[Self]) -> impl Iterator<Item = Self> {
        let inside = new.iter().filter(|new| self.start <= new.start && new.end <= self.end);
        let is_exact = self.is_exact && inside.clone().all(|new| new.is_exact);
        let rest_bytes = self.bytes.saturating_sub(inside.clone().map(|new| new.bytes).sum());
        let rest = self.records.checked_sub(inside.map(|new| new.records).sum()).filter(|_| is_exact);
        let parts = [self.start..read.start, read.end..self.end];
        let offsets: u64 = parts.iter().map(|part| distance(part.start, part.end)).sum();
        parts.into_iter().filter(|part| !part.is_empty()).filter_map(move |part| {
            let length = distance(part.start, part.end);
            // The rest cannot be divided between two parts, unless all or none of their offsets are records.
            let records = rest.filter(|rest| length == offsets || *rest == 0 || *rest >= offsets)?.min(length);
            let first = self.first.filter(|first| records > 0 && part.contains(&first.offset));
            let bytes = rest_bytes.saturating_mul(length) / offsets;
            Some(Self { start: part.start, end: part.end, records, first, bytes, ..self })
        })
    }
}

impl Spans {
    /// Counts the records in a range. Spans that were read before `fresh_since` give only an upper bound.
    pub(super) fn count(&self, range: Range<i64>, fresh_since: Option<Instant>) -> Count {
        let mut count = Count { counted: Quantity::exact(0), uncounted: distance(range.start, range.end) };
        for span in self.within(&range) {
            let Some(records) = span.records_in(&range) else { continue };
            let is_exact = span.is_exact && !span.is_stale(fresh_since);
            count.counted =
                count.counted + if is_exact { Quantity::exact(records) } else { Quantity::at_most(records) };
            count.uncounted -= distance(range.start.max(span.start), range.end.min(span.end));
        }
        count
    }

    /// The size of a range, if it consists of whole spans.
    pub(super) fn bytes(&self, range: &Range<i64>) -> Option<u64> {
        let spans = self.within(range);
        let end = spans.iter().try_fold(range.start, |offset, span| (span.start == offset).then_some(span.end))?;
        (end == range.end).then(|| spans.iter().map(|span| span.bytes).sum())
    }

    pub(super) fn first(&self, range: Range<i64>) -> First {
        let mut offset = range.start;
        for span in self.within(&range) {
            match span.first.filter(|first| first.offset >= offset) {
                _ if span.start > offset => break,
                _ if span.records == 0 => offset = span.end,
                Some(first) if first.offset < range.end => return First::Record(first),
                Some(_) => return First::Nothing,
                None => break,
            }
        }
        if offset < range.end { First::Unread(offset) } else { First::Nothing }
    }

    /// The first offset from which the log must be read to count a range.
    pub(super) fn first_uncounted(&self, range: Range<i64>, fresh_since: Option<Instant>) -> Option<i64> {
        let mut offset = range.start;
        for span in self.within(&range) {
            if span.start > offset || span.records_in(&range).is_none() || span.is_stale(fresh_since) {
                break;
            }
            offset = span.end;
        }
        (offset < range.end).then_some(offset)
    }

    /// Whether the offset is in a span that has both records and other offsets.
    pub(super) fn is_mixed_at(&self, offset: i64) -> bool {
        self.within(&(offset..offset + 1)).iter().any(|span| span.records > 0 && !span.is_dense())
    }

    pub(super) fn boundaries(&self) -> impl Iterator<Item = i64> {
        self.0.iter().flat_map(|span| [span.start, span.end])
    }

    /// Adds the contiguous spans of one read, which must be split at all [`Spans::boundaries`].
    pub(super) fn insert(&mut self, new: &[Span]) {
        let Some(read) = new.first().zip(new.last()).map(|(first, last)| first.start..last.end) else { return };
        let replaced = self.indexes(&read);
        let mut spans: Vec<Span> = self.0[replaced.clone()].iter().flat_map(|old| old.remainders(&read, new)).collect();
        spans.extend(new);
        spans.sort_unstable_by_key(|span| span.start);
        self.0.splice(replaced, spans);
    }

    /// Drops the spans that are not connected to one of the sorted `anchors`, and merges the others between anchors.
    /// Spans from before and after `expiry` stay apart, or a recount that takes several polls would never end.
    pub(super) fn compact(&mut self, anchors: &[i64], expiry: Option<Instant>) {
        let Some(lowest) = anchors.first() else { return self.0.clear() };
        let is_anchored = |run: &&[Span]| {
            let next = anchors.get(anchors.partition_point(|anchor| *anchor < run[0].start));
            next.is_some_and(|anchor| *anchor <= run[run.len() - 1].end)
        };
        let runs = self.0.chunk_by(|one, next| one.end == next.start).filter(is_anchored);
        self.0 = runs.flatten().filter(|span| span.end > *lowest).copied().collect();
        let limit = SPAN_BYTES.max(self.0.iter().map(|span| span.bytes).sum::<u64>() / SPANS_PER_LOG);
        self.0.dedup_by(|next, span| {
            let is_uniform = (span.is_dense() && next.is_dense()) || span.records + next.records == 0;
            // An anchor inside a span is harmless only while the span is uniform.
            let between = if is_uniform { span.end..span.end + 1 } else { span.start + 1..next.end };
            let has_anchor = anchors
                .get(anchors.partition_point(|anchor| *anchor < between.start))
                .is_some_and(|anchor| between.contains(anchor));
            let have_records = span.records > 0 && next.records > 0;
            let is_separate = has_anchor || (have_records && span.is_stale(expiry) != next.is_stale(expiry));
            let merges = span.end == next.start && !is_separate && (is_uniform || span.bytes + next.bytes <= limit);
            if merges {
                *span = Span {
                    start: span.start,
                    end: next.end,
                    records: span.records + next.records,
                    is_exact: span.is_exact && next.is_exact,
                    first: if span.records > 0 { span.first } else { next.first },
                    bytes: span.bytes + next.bytes,
                    // Compaction cannot change a span without records, however old it is.
                    read_at: [&*span, &*next]
                        .iter()
                        .filter(|part| part.records > 0)
                        .map(|part| part.read_at)
                        .min()
                        .unwrap_or(span.read_at),
                };
            }
            merges
        });
        self.0.shrink_to_fit();
    }

    /// Drops the spans that reach beyond an offset.
    pub(super) fn truncate(&mut self, end: i64) {
        self.0.retain(|span| span.end <= end);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn within(&self, range: &Range<i64>) -> &[Span] {
        if range.is_empty() { &[] } else { &self.0[self.indexes(range)] }
    }

    fn indexes(&self, range: &Range<i64>) -> Range<usize> {
        self.0.partition_point(|span| span.end <= range.start)..self.0.partition_point(|span| span.start < range.end)
    }
}
