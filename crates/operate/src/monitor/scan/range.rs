//! Parses the start, the end and the page cursor of a search.
//!
//! Timestamps need not grow with offsets. A start time selects the first offset at or after it, which skips no match.
//! No offset corresponds to an end time, so the scan reads on and tests the timestamp of each record.

use std::collections::BTreeMap;
use std::ops::Range;

use monitoring::messages::ScanRequest;
use monitoring::search::SearchRequest;
use records::partitions::PartitionId;
use records::{Point, timestamp};

use super::page::Direction;
use crate::log::scan::Selection;

/// In a cursor, the start of a range that begins at the log start offset.
pub(super) const LOG_START: i64 = -1;

/// The part of each partition that a search covers.
pub(in crate::operations::monitor) struct ScanRange {
    pub(in crate::operations::monitor) from: Option<Point>,
    /// The exclusive end offset.
    end: i64,
    pub(in crate::operations::monitor) times: TimeRange,
    /// The offsets that earlier pages have left in each partition.
    cursor: Option<BTreeMap<i32, Range<i64>>>,
}

/// The earliest and the latest timestamp to include, in epoch milliseconds.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::operations::monitor) struct TimeRange {
    pub(super) from: Option<i64>,
    pub(super) to: Option<i64>,
}

impl ScanRange {
    pub(in crate::operations::monitor) fn parse(request: &SearchRequest) -> Result<Self, String> {
        let (from, to) = (parse_point(&request.scan.from, "start")?, parse_point(&request.to, "end")?);
        let time = |point| if let Some(Point::Time(millis)) = point { Some(millis) } else { None };
        let end = match (from, to) {
            (Some(Point::Time(from)), Some(Point::Time(to))) if to < from => {
                return Err(ends_before_start(timestamp::text(from), timestamp::text(to)));
            }
            (Some(Point::Offset(from)), Some(Point::Offset(to))) if to < from => {
                return Err(ends_before_start(format!("offset {from}"), format!("offset {to}")));
            }
            (_, Some(Point::Offset(last))) => last.saturating_add(1),
            (_, None | Some(Point::Latest | Point::Time(_))) => i64::MAX,
            (_, Some(Point::Earliest | Point::Relative(_))) => {
                return Err(format!("`{}` is not an end position; give a time, a duration or an offset", request.to));
            }
        };
        let mut range = Self { from, end, times: TimeRange { from: time(from), to: time(to) }, cursor: None };
        if !request.scan.cursor.is_empty() {
            range.resume(&request.scan.cursor).ok_or("the page cursor in the URL is malformed; search again")?;
        }
        Ok(range)
    }

    pub(super) fn direction(&self) -> Direction {
        if matches!(self.from, None | Some(Point::Relative(_))) { Direction::Backward } else { Direction::Forward }
    }

    pub(super) fn is_first_page(&self) -> bool {
        self.cursor.is_none()
    }

    /// The range of a partition; `None` if earlier pages have exhausted it.
    pub(super) fn select(&self, id: PartitionId) -> Option<Selection> {
        let Some(cursor) = &self.cursor else {
            return Some(Selection { id, start: self.from.unwrap_or(Point::Earliest), end: self.end });
        };
        let Range { start, end } = *cursor.get(&id.1)?;
        let start = match (start, self.from) {
            (0.., _) => Point::Offset(start),
            (_, Some(Point::Time(_))) => self.times.from.map_or(Point::Earliest, Point::Time),
            _ => Point::Earliest,
        };
        Some(Selection { id, start, end })
    }

    /// The cursor for these offsets. It includes the times, because a start such as `10m` would move between pages.
    pub(super) fn cursor(&self, ranges: impl Iterator<Item = (i32, Range<i64>)>) -> String {
        let text = |time: Option<i64>| time.map_or_default(|time| time.to_string());
        let times = format!("t.{}.{}", text(self.times.from), text(self.times.to));
        let ranges = ranges.map(|(partition, offsets)| ScanRequest::cursor_of(partition, offsets));
        ranges.chain((self.times != TimeRange::default()).then_some(times)).collect::<Vec<_>>().join("_")
    }

    fn resume(&mut self, cursor: &str) -> Option<()> {
        let time = |text: &str| if text.is_empty() { Some(None) } else { text.parse().ok().map(Some) };
        let mut ranges = BTreeMap::new();
        for piece in cursor.split('_') {
            let (partition, bounds) = piece.split_once('.')?;
            let (start, end) = bounds.split_once('.')?;
            if partition == "t" {
                self.times = TimeRange { from: time(start)?, to: time(end)? };
            } else {
                ranges.insert(partition.parse().ok()?, start.parse().ok()?..end.parse().ok()?);
            }
        }
        self.cursor = Some(ranges);
        Some(())
    }
}

impl TimeRange {
    /// Whether a timestamp is in the range. A record without one is only in an unlimited range.
    pub(super) fn contains(self, timestamp: Option<i64>) -> bool {
        self.from.is_none_or(|from| timestamp.is_some_and(|time| time >= from))
            && self.to.is_none_or(|to| timestamp.is_some_and(|time| time <= to))
    }
}

fn parse_point(text: &str, role: &str) -> Result<Option<Point>, String> {
    match text.trim() {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|error| format!("`{text}` is not a valid {role} position: {error}")),
    }
}

fn ends_before_start(from: impl std::fmt::Display, to: impl std::fmt::Display) -> String {
    format!("the end, {to}, is before the start, {from}; swap them or leave one empty")
}
