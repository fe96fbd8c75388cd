//! Finds records by timestamp, for `ListOffsets`.

use std::io;

use bytes::Bytes;

use super::partition::Log;
use super::segment::{BatchPosition, Segment};
use crate::protocol::Timestamp;
use crate::protocol::records::header::TimestampType;
use crate::protocol::records::{Header, read};

/// The timestamp, offset and leader epoch of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimestampAndOffset {
    pub(crate) timestamp: Timestamp,
    pub(crate) offset: i64,
    pub(crate) leader_epoch: i32,
}

impl Log {
    /// Finds the first record whose timestamp is at least `timestamp`.
    pub(crate) fn at_time(&self, timestamp: Timestamp) -> io::Result<Option<TimestampAndOffset>> {
        let mut from = self.start;
        for segment in self.segments.iter().filter(|segment| segment.end > self.start) {
            while let Some(located) = segment.first_at(timestamp, from)? {
                let found = record(segment, &located, |offset, time| time >= timestamp && offset >= self.start)?;
                if found.is_some() {
                    return Ok(found);
                }
                from = located.header.next_offset();
            }
        }
        Ok(None)
    }

    /// Finds the first record that has the largest timestamp in the log.
    pub(crate) fn latest_time(&self) -> io::Result<Option<TimestampAndOffset>> {
        let mut best: Option<&Segment> = None;
        for segment in &self.segments {
            if best.is_none_or(|best| segment.max_timestamp > best.max_timestamp) {
                best = Some(segment);
            }
        }
        let Some(segment) = best else { return Ok(None) };
        match segment.latest()? {
            None => Ok(None),
            Some(located) => record(segment, &located, |_, time| time == located.header.max_timestamp),
        }
    }
}

/// Finds the first record of a batch whose offset and timestamp match. With `LogAppendTime`, all records have the
/// batch's timestamp, so the batch is not decompressed.
fn record(
    segment: &Segment,
    located: &BatchPosition,
    matches: impl Fn(i64, Timestamp) -> bool,
) -> io::Result<Option<TimestampAndOffset>> {
    let header = &located.header;
    let leader_epoch = header.leader_epoch;
    if header.timestamp_type() == TimestampType::LogAppendTime {
        let timestamp = header.max_timestamp;
        let offset = (header.base_offset..header.next_offset()).find(|offset| matches(*offset, timestamp));
        return Ok(offset.map(|offset| TimestampAndOffset { timestamp, offset, leader_epoch }));
    }
    let batch = segment.batch(located)?;
    Ok(first(&batch, header, matches).map(|(offset, timestamp)| TimestampAndOffset { timestamp, offset, leader_epoch }))
}

fn first(batch: &Bytes, header: &Header, matches: impl Fn(i64, Timestamp) -> bool) -> Option<(i64, Timestamp)> {
    let section = read::section(batch, header).ok()?;
    let mut found = None;
    let walked = read::each(&section, header, |record| {
        let (offset, timestamp) = (record.offset(header), record.timestamp(header));
        if found.is_none() && matches(offset, timestamp) {
            found = Some((offset, timestamp));
        }
    });
    walked.ok().and(found)
}
