//! The batch reference: what each stage emits, computed from its complete input. It has no clock, no partitions and no order of
//! arrival, and shares no code with the engine.

use std::collections::BTreeMap;

use super::event::{Event, mixed};

/// What a stage does. Durations are in milliseconds; a grace period does not matter here.
#[derive(Clone, Copy, Debug)]
pub(super) enum Operator {
    /// Drops the multiples of a number.
    Filter(i64),
    /// Sums in tumbling or hopping windows, and emits final results.
    Window {
        size: i64,
        every: i64,
    },
    /// Sums in tumbling windows of this size in the local time of [`ZONE`], and emits final results.
    Zoned(i64),
    /// Sums in sessions with this gap, and emits final results.
    Session(i64),
    /// Sums in sliding windows of this size, and emits final results.
    Sliding(i64),
    Dedupe(i64),
    /// Emits the last value of a key that has had no record for this long.
    Timeout(i64),
    /// Joins with the side stream.
    Join {
        before: i64,
        after: i64,
        is_left: bool,
        is_right: bool,
    },
    /// Joins with the latest side record of the key, unless that is a tombstone.
    Lookup,
    /// As `Lookup`, with this grace period.
    DelayedLookup(i64),
    /// As `Lookup`, in a table with this time to live.
    ExpiringLookup(i64),
    /// Sums with this time to live. It emits every sum, and the negative of a sum when that expires.
    ExpiringSum(i64),
}

impl Operator {
    pub(super) fn is_lookup(self) -> bool {
        matches!(self, Self::Lookup | Self::DelayedLookup(_) | Self::ExpiringLookup(_))
    }
}

/// A time zone whose clocks skip a second soon after the first record, and later repeat one.
pub(super) const ZONE: &[(i64, i32)] = &[(0, 0), (1001, 1), (1002, 0)];

/// The table row for the value of a side record. Multiples of 4 are tombstones.
pub(super) fn row(value: i64) -> Option<i64> {
    (value % 4 != 0).then_some(value)
}

/// The local time of an instant. It stands still while clocks repeat a time.
fn local(time: i64) -> i64 {
    match time {
        1_001_000..1_002_000 => time + 1000,
        1_002_000..1_003_000 => 1_002_999,
        _ => time,
    }
}

/// The events that an operator emits, in event-time order.
pub(super) fn evaluate(operator: Operator, input: &[Event], side: &[Event]) -> Vec<Event> {
    let mut keys: BTreeMap<&str, (Vec<&Event>, Vec<&Event>)> = BTreeMap::new();
    input.iter().for_each(|event| keys.entry(&event.key).or_default().0.push(event));
    side.iter().for_each(|event| keys.entry(&event.key).or_default().1.push(event));
    let mut output = Vec::new();
    for (key, (mut own, mut side)) in keys {
        own.sort();
        side.sort();
        output.extend(of_key(operator, &own, &side).into_iter().map(|(time, value)| Event {
            time,
            key: key.to_owned(),
            value,
        }));
    }
    output.sort();
    output
}

/// The times and values that are emitted for one key.
fn of_key(operator: Operator, own: &[&Event], side: &[&Event]) -> Vec<(i64, i64)> {
    let window = |start: i64, end: i64| {
        let inside = || own.iter().filter(move |event| (start..end).contains(&event.time));
        let sum = inside().fold(0_i64, |sum, event| sum.wrapping_add(event.value));
        Some((inside().map(|event| event.time).max()?, mixed(sum, start)))
    };
    let windows = |mut starts: Vec<i64>, size: i64| {
        starts.sort_unstable();
        starts.dedup();
        starts.into_iter().filter_map(|start| window(start, start + size)).collect()
    };
    match operator {
        Operator::Filter(by) => {
            own.iter().filter(|event| event.value % by != 0).map(|event| (event.time, event.value)).collect()
        }
        Operator::Window { size, every } => windows(
            own.iter().flat_map(|event| (0..=size / every).map(|back| (event.time / every - back) * every)).collect(),
            size,
        ),
        Operator::Zoned(size) => {
            let groups = own.chunk_by(|earlier, later| local(earlier.time) / size == local(later.time) / size);
            let result = |group: &[&Event]| {
                let (first, last) = (group[0].time, group[group.len() - 1].time);
                let start = (0..=first).rev().take_while(|time| local(*time) / size == local(first) / size).last()?;
                window(start, last + 1)
            };
            groups.filter_map(result).collect()
        }
        Operator::Sliding(size) => {
            windows(own.iter().flat_map(|event| [event.time - size, event.time + 1]).collect(), size + 1)
        }
        Operator::Session(gap) => {
            let sessions = own.chunk_by(|earlier, later| later.time - earlier.time <= gap);
            sessions.filter_map(|session| window(session[0].time, session[session.len() - 1].time + 1)).collect()
        }
        Operator::Dedupe(within) => own.iter().fold(Vec::new(), |mut first: Vec<(i64, i64)>, event| {
            if first.last().is_none_or(|(time, _)| event.time - time > within) {
                first.push((event.time, event.value));
            }
            first
        }),
        Operator::Timeout(wait) => {
            let bursts = own.chunk_by(|earlier, later| later.time - earlier.time < wait);
            bursts.filter_map(|burst| burst.last()).map(|last| (last.time + wait, last.value)).collect()
        }
        Operator::Lookup | Operator::DelayedLookup(_) => {
            let found = |event: &Event| row(side.iter().rfind(|latest| latest.time <= event.time)?.value);
            own.iter().map(|event| (event.time, mixed(event.value, found(event).unwrap_or(-1)))).collect()
        }
        Operator::ExpiringLookup(ttl) => {
            let latest = |event: &Event| side.iter().rfind(|row| (0..ttl).contains(&(event.time - row.time)));
            let found = |event: &Event| row(latest(event)?.value);
            own.iter().map(|event| (event.time, mixed(event.value, found(event).unwrap_or(-1)))).collect()
        }
        Operator::ExpiringSum(ttl) => {
            let mut emitted = Vec::new();
            for life in own.chunk_by(|earlier, later| later.time - earlier.time < ttl) {
                let mut sum = 0_i64;
                for event in life {
                    sum = sum.wrapping_add(event.value);
                    emitted.push((event.time, sum));
                }
                emitted.push((life[life.len() - 1].time + ttl, sum.wrapping_neg()));
            }
            emitted
        }
        Operator::Join { before, after, is_left, is_right } => {
            let matches = |left: &Event, right: &Event| (left.time - before..=left.time + after).contains(&right.time);
            let all = own.iter().flat_map(|left| side.iter().map(move |right| (left, right)));
            let pairs = all.filter(|(left, right)| matches(left, right));
            let unmatched_left = own.iter().filter(|left| is_left && !side.iter().any(|right| matches(left, right)));
            let unmatched_right = side.iter().filter(|right| is_right && !own.iter().any(|left| matches(left, right)));
            pairs
                .map(|(left, right)| (left.time.max(right.time), mixed(left.value, right.value)))
                .chain(unmatched_left.map(|left| (left.time, mixed(left.value, -1))))
                .chain(unmatched_right.map(|right| (right.time, mixed(-1, right.value))))
                .collect()
        }
    }
}
