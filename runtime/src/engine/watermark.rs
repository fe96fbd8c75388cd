//! Encodes watermarks as record headers in internal topics: stamps on data records, and markers as control records.
//!
//! A data record has the header `topology-origin`. A marker has a null key, a null value and the header
//! `topology-watermark`. If the marker's `position` is a sum of offsets, it can also have the header
//! `topology-complete`, which earlier releases ignore. Each header value is a version byte followed by Avro `long`s.

use topology_codec::{Cursor, Decode as _, Encode as _};

use super::RawRecord;
use crate::record::headers::COMPLETE;

pub(crate) use crate::record::headers::{MARKER, STAMP};

/// The event time before the first record.
pub(crate) const UNKNOWN: i64 = i64::MIN;

/// A bound on event time that imposes no limit.
pub(crate) const UNBOUNDED: i64 = i64::MAX;

const VERSION: u8 = 1;

/// An upstream task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TaskId {
    pub(crate) writer: u32,
    pub(crate) partition: i32,
}

impl TaskId {
    /// The writer of records without a stamp.
    pub(crate) const UNSTAMPED: Self = Self { writer: 0, partition: -1 };
}

/// The progress of an upstream task when it wrote a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stamp {
    pub(crate) task: TaskId,
    /// The latest event time that the task had processed. Downstream tasks merge their inputs by this time.
    pub(crate) time: i64,
    /// The task's watermark, which is earlier than `time` while one of its inputs lags.
    pub(crate) watermark: i64,
}

/// The progress of an upstream task at the end of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Marker {
    pub(crate) stamp: Stamp,
    /// The limit for downstream watermarks while the task is idle. The records that it holds back have later times.
    pub(crate) hold: i64,
    /// The sum of the source offsets that the task has processed, directly or through upstream tasks.
    pub(crate) position: i64,
    /// Whether only `position` has changed since the previous marker, and no record with an event time has arrived.
    pub(crate) is_repeat: bool,
}

/// The kind of a record in an internal topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Framing {
    /// Data from a release or a flow without watermarks.
    Unstamped,
    Stamped(Stamp),
    Marker(Marker),
    /// A control record that this release cannot read.
    Unknown,
}

impl Framing {
    pub(crate) fn of(raw: &RawRecord<'_>) -> Self {
        if let Some((pack, index)) = raw.in_pack() {
            return pack.stamp(index).map_or(Self::Unstamped, Self::Stamped);
        }
        if raw.key.is_none()
            && let Some(value) = raw.header(MARKER)
        {
            return Marker::read(value).map_or(Self::Unknown, Self::Marker);
        }
        raw.header(STAMP).and_then(Stamp::read).map_or(Self::Unstamped, Self::Stamped)
    }

    pub(crate) fn is_control(self) -> bool {
        matches!(self, Self::Marker(_) | Self::Unknown)
    }
}

impl Stamp {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        let Self { task, time, watermark } = *self;
        write([task.writer.into(), task.partition.into(), time, time.wrapping_sub(watermark)], out);
    }

    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        Self::of(read(bytes)?)
    }

    fn of([writer, partition, time, lag]: [i64; 4]) -> Option<Self> {
        let task = TaskId { writer: writer.try_into().ok()?, partition: partition.try_into().ok()? };
        Some(Self { task, time, watermark: time.wrapping_sub(lag) })
    }
}

impl Marker {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        self.stamp.write(out);
        [self.hold, self.position, self.is_repeat.into()].iter().for_each(|number: &i64| number.encode(out));
    }

    /// The headers of the marker's record. `topology-complete` is omitted if `complete` is `UNKNOWN`.
    pub(crate) fn headers(&self, complete: i64) -> Vec<(&'static str, Vec<u8>)> {
        let mut headers = vec![(MARKER, Vec::new())];
        self.write(&mut headers[0].1);
        if complete != UNKNOWN {
            write([complete], &mut headers.push_mut((COMPLETE, Vec::new())).1);
        }
        headers
    }

    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        let [writer, partition, time, lag, hold, position, is_repeat] = read(bytes)?;
        Some(Self { stamp: Stamp::of([writer, partition, time, lag])?, hold, position, is_repeat: is_repeat != 0 })
    }
}

/// The complete position of a marker, or [`UNKNOWN`]. It is a sum of source end offsets up to which the marker's task
/// has processed every record.
pub(crate) fn complete_position(raw: &RawRecord<'_>) -> i64 {
    raw.header(COMPLETE).and_then(read).map_or(UNKNOWN, |[position]| position)
}

fn write<const N: usize>(numbers: [i64; N], out: &mut Vec<u8>) {
    out.push(VERSION);
    numbers.iter().for_each(|number| number.encode(out));
}

fn read<const N: usize>(bytes: &[u8]) -> Option<[i64; N]> {
    let (mut cursor, mut numbers) = (Cursor::new(bytes.strip_prefix(&[VERSION])?), [0; N]);
    for number in &mut numbers {
        *number = i64::decode(&mut cursor).ok()?;
    }
    cursor.finish().is_ok().then_some(numbers)
}

/// Reports a control record that is skipped.
pub(crate) fn warn_unknown(topic: &str, raw: &RawRecord<'_>) {
    tracing::warn!(
        topic,
        partition = raw.partition,
        offset = raw.offset,
        "skipped a control record with an unreadable `{MARKER}` header. It carries no data, but the watermark does \
         not advance with it: check that all instances run the same release, and that no other client writes this \
         topic"
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::owned::OwnedRecord;
    use crate::streams::watermark::{UNBOUNDED, UNKNOWN};

    fn framing(name: &str, value: &[u8]) -> Framing {
        Framing::of(&RawRecord::from_owned(&OwnedRecord {
            headers: vec![(name.into(), Some(value.to_vec()))],
            ..OwnedRecord::default()
        }))
    }

    #[test]
    fn format_1_stays_readable() {
        let stamp = Stamp { task: TaskId { writer: 3, partition: 2 }, time: 100, watermark: 99 };
        assert_eq!(framing(STAMP, &[1, 6, 4, 200, 1, 2]), Framing::Stamped(stamp));
        let marker = Marker { stamp, hold: 5, position: 7, is_repeat: true };
        assert_eq!(framing(MARKER, &[1, 6, 4, 200, 1, 2, 10, 14, 2]), Framing::Marker(marker));
    }

    #[test]
    fn a_complete_position_is_optional_and_leaves_the_marker_in_format_1() {
        let bytes = vec![1, 6, 4, 200, 1, 2, 10, 14, 2];
        let marker = Marker::read(&bytes).expect("it is of format 1");
        assert_eq!(marker.headers(UNKNOWN), [(MARKER, bytes.clone())]);
        assert_eq!(marker.headers(6), [(MARKER, bytes), ("topology-complete", vec![1, 12])]);
        for complete in [UNKNOWN, 6] {
            let headers = marker.headers(complete).into_iter().map(|(name, value)| (name.into(), Some(value)));
            let record = OwnedRecord { headers: headers.collect(), ..OwnedRecord::default() };
            let raw = RawRecord::from_owned(&record);
            assert_eq!((Framing::of(&raw), complete_position(&raw)), (Framing::Marker(marker), complete));
        }
    }

    #[test]
    fn extreme_times_round_trip_and_other_versions_are_unknown() {
        let stamp = Stamp { task: TaskId { writer: u32::MAX, partition: 0 }, time: 7, watermark: UNKNOWN };
        let (marker, mut bytes) = (Marker { stamp, hold: UNBOUNDED, position: 0, is_repeat: false }, Vec::new());
        marker.write(&mut bytes);
        assert_eq!(framing(MARKER, &bytes), Framing::Marker(marker));
        bytes[0] = 2;
        assert_eq!(framing(MARKER, &bytes), Framing::Unknown);
    }
}
