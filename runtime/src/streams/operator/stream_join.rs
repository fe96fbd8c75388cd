//! Windowed stream-stream joins: matches records with the same key whose event times are close.
//!
//! A record is buffered as long as a match can still arrive, by the stream time of both inputs. In a left or outer
//! join, an unmatched record is emitted when its window closes.
//!
//! Stages that join payments with their orders, and also emit orders that are not paid within an hour:
//!
//! ```
//! use topology_runtime::format::{Long, Utf8};
//! use topology_runtime::stream::{Join, Joined, StreamJoin, JoinWindow};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const PAID: Topic<Utf8, Utf8> = Topic::new("paid");
//!
//! struct State {
//!     paid: StreamJoin<Utf8, String, i64>,
//! }
//!
//! fn order(key: &str, event: &str, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     for pair in state.paid.left(key, output.time(), event.to_owned()) {
//!         paid(&pair, output)?;
//!     }
//!     Ok(())
//! }
//!
//! fn payment(key: &str, event: &i64, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     for pair in state.paid.right(key, output.time(), *event) {
//!         paid(&pair, output)?;
//!     }
//!     Ok(())
//! }
//!
//! fn paid(pair: &Joined<String, String, i64>, output: &mut Output) -> Result<(), HandlerError> {
//!     let Some(order) = &pair.left else { return Ok(()) };
//!     let event = format!("{order}: {}", pair.right.unwrap_or(0));
//!     output.at(pair.time, |output| output.send(&PAID, &pair.key, &event))
//! }
//! # let within = JoinWindow { before: 0, after: 3_600_000, grace: 60_000 };
//! # let _ = (order, payment, StreamJoin::<Utf8, String, i64>::new(1, within, Join::Left));
//! ```

use std::fmt;
use std::marker::PhantomData;
use std::vec::IntoIter;

use topology_codec::{Decode, Encode};

use super::table::written;
use crate::streams::state::disk::Disk;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{ChangeSink, IncompatibleState, Store};
use crate::streams::state::time_indexed::TimeIndexedStore;

/// The join window: how far apart the event times of two records may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoinWindow {
    /// How much earlier than the left record the right one may be, in milliseconds.
    pub before: i64,
    /// How much later the right record may be, in milliseconds.
    pub after: i64,
    /// How long after the window late records are still accepted, in milliseconds.
    pub grace: i64,
}

/// The join type, which determines whether unmatched records are emitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Join {
    /// Emits only matches.
    Inner,
    /// Also emits unmatched left records.
    Left,
    /// Also emits unmatched records of both sides.
    Outer,
}

/// Two matching records, or an unmatched one.
#[derive(Clone, Debug, PartialEq)]
pub struct Joined<K, L, R> {
    /// The join key.
    pub key: K,
    /// The left record.
    pub left: Option<L>,
    /// The right record.
    pub right: Option<R>,
    /// The later of their event times.
    pub time: i64,
}

/// The records of both sides that are buffered for a join.
pub struct StreamJoin<K, L, R> {
    within: JoinWindow,
    join: Join,
    left: Side<L>,
    right: Side<R>,
    was_late: bool,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

/// The records of one stream, sorted by time and sequence number, each with whether it has been matched.
type Side<T> = TimeIndexedStore<(i64, u32), (bool, T)>;

/// The first sequence number of right records. It keeps the keys of both sides distinct in their shared changelog.
const RIGHT: u32 = 1 << 31;

impl<K, L, R> StreamJoin<K, L, R>
where
    K: Key,
    L: Encode + Decode + Clone + Send + Sync,
    R: Encode + Decode + Clone + Send + Sync,
{
    /// An empty store. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32, within: JoinWindow, join: Join) -> Self {
        let (left, right) = (
            TimeIndexedStore::new(fingerprint, |(time, _), _| time),
            TimeIndexedStore::new(fingerprint, |(time, _), _| time),
        );
        Self { within, join, left, right, was_late: false, key: Vec::new(), keys: PhantomData }
    }

    /// Processes a left record. Returns the unmatched records whose windows have closed, then its own matches.
    pub fn left(&mut self, key: &K::Borrowed, time: i64, value: L) -> IntoIter<Joined<K::Value, L, R>> {
        let mut pairs = self.over(time);
        let (JoinWindow { before, after, .. }, emits_unmatched) = (self.within, self.join != Join::Inner);
        let (is_closed, earliest) = (time < self.left_open(), time.saturating_sub(before).max(self.right_open()));
        self.was_late = is_closed;
        let key = written::<K>(&mut self.key, key);
        let others = find_matches(&mut self.right, key, (earliest, time.saturating_add(after)));
        let is_unmatched = others.is_empty();
        let pair = |right, time| Some(Joined { key: K::read(key)?, left: Some(value.clone()), right, time });
        pairs.extend(others.into_iter().filter_map(|(right, at)| pair(Some(right), time.max(at))));
        if is_closed && is_unmatched && emits_unmatched {
            pairs.extend(pair(None, time));
        }
        if !is_closed {
            buffer_record(&mut self.left, key, (time, 0), (!is_unmatched, value));
        }
        pairs.into_iter()
    }

    /// Processes a right record. Returns the unmatched records whose windows have closed, then its own matches.
    pub fn right(&mut self, key: &K::Borrowed, time: i64, value: R) -> IntoIter<Joined<K::Value, L, R>> {
        let mut pairs = self.over(time);
        let (JoinWindow { before, after, .. }, emits_unmatched) = (self.within, self.join == Join::Outer);
        let (is_closed, earliest) = (time < self.right_open(), time.saturating_sub(after).max(self.left_open()));
        self.was_late = is_closed;
        let key = written::<K>(&mut self.key, key);
        let others = find_matches(&mut self.left, key, (earliest, time.saturating_add(before)));
        let is_unmatched = others.is_empty();
        let pair = |left, time| Some(Joined { key: K::read(key)?, left, right: Some(value.clone()), time });
        pairs.extend(others.into_iter().filter_map(|(left, at)| pair(Some(left), time.max(at))));
        if is_closed && is_unmatched && emits_unmatched {
            pairs.extend(pair(None, time));
        }
        if !is_closed {
            buffer_record(&mut self.right, key, (time, RIGHT), (!is_unmatched, value));
        }
        pairs.into_iter()
    }

    /// Advances the stream time. Returns the unmatched records whose windows have closed, if the join type emits them, the earliest
    /// first.
    pub fn over(&mut self, time: i64) -> Vec<Joined<K::Value, L, R>> {
        self.left.pass(time);
        self.right.pass(time);
        let (left_open, right_open) = (self.left_open(), self.right_open());
        let mut pairs = Vec::new();
        while self.join != Join::Inner
            && let Some(due) = self.left.next_due(left_open)
        {
            if let (false, left) = due.value
                && let Some(key) = K::read(due.key)
            {
                pairs.push(Joined { key, left: Some(left.clone()), right: None, time: due.time });
            }
        }
        while self.join == Join::Outer
            && let Some(due) = self.right.next_due(right_open)
        {
            if let (false, right) = due.value
                && let Some(key) = K::read(due.key)
            {
                pairs.push(Joined { key, left: None, right: Some(right.clone()), time: due.time });
            }
        }
        pairs.sort_by_key(|pair| pair.time);
        pairs
    }

    /// Whether the last record came after its join window had closed, so that it was not stored and may have missed partners.
    pub fn was_late(&self) -> bool {
        self.was_late
    }

    /// Whether join partners of a record with this event time may have expired. It is unknown whether any existed.
    pub fn has_expired(&self, time: i64) -> bool {
        time < self.left.now().saturating_sub(self.within.grace)
    }

    /// A lower bound on the times of the buffered left records.
    pub fn earliest_left(&self) -> i64 {
        self.left.first_due(i64::MIN).unwrap_or(i64::MAX)
    }

    /// The watermark at which the first unmatched record is emitted, given the earliest record time of each side.
    fn first_due(&self, left: Option<i64>, right: Option<i64>) -> Option<i64> {
        let JoinWindow { before, after, grace } = self.within;
        let left = left.filter(|_| self.join != Join::Inner).map(|time| time.saturating_add(after));
        let right = right.filter(|_| self.join == Join::Outer).map(|time| time.saturating_add(before));
        Some(left.into_iter().chain(right).min()?.saturating_add(grace).saturating_add(1))
    }

    /// The earliest time of a left record that can still be matched.
    fn left_open(&self) -> i64 {
        self.left.now().saturating_sub(self.within.grace).saturating_sub(self.within.after)
    }

    fn right_open(&self) -> i64 {
        self.right.now().saturating_sub(self.within.grace).saturating_sub(self.within.before)
    }
}

/// The buffered records of a key in a time range. Marks them as matched.
fn find_matches<T: Encode + Decode + Clone>(side: &mut Side<T>, key: &[u8], (from, to): (i64, i64)) -> Vec<(T, i64)> {
    let mut alone = Vec::new();
    let matches = side.range(key, (from, 0)..=(to, u32::MAX)).map(|(sort_key, (is_matched, value), time)| {
        if !is_matched {
            alone.push(sort_key);
        }
        (value.clone(), time)
    });
    let matches = matches.collect();
    for sort_key in alone {
        let (_, value) = side.get(key, sort_key).expect("the record was found above").0.clone();
        side.replace(key, sort_key, sort_key.0, Some((true, value)));
    }
    matches
}

/// Buffers a record after those with the same time.
fn buffer_record<T: Encode + Decode + Clone>(
    side: &mut Side<T>,
    key: &[u8],
    (time, first): (i64, u32),
    value: (bool, T),
) {
    let last = side.last(key, (time, 0)..=(time, u32::MAX));
    let number = last.map_or(first, |((_, number), ..)| number + 1);
    side.replace(key, (time, number), time, Some(value));
}

impl<K, L, R> Store for StreamJoin<K, L, R>
where
    K: Key,
    L: Encode + Decode + Clone + Send + Sync,
    R: Encode + Decode + Clone + Send + Sync,
{
    fn keep(&mut self) {
        let (left_open, right_open) = (self.left_open(), self.right_open());
        while self.join == Join::Inner && self.left.next_due(left_open).is_some() {}
        while self.join != Join::Outer && self.right.next_due(right_open).is_some() {}
        self.left.keep();
        self.right.keep();
    }

    fn undo(&mut self) {
        self.left.undo();
        self.right.undo();
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        self.left.changes(sink);
        self.right.changes(sink);
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.left.uncommitted(sink);
        self.right.uncommitted(sink);
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        self.left.all(sink);
        self.right.all(sink);
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let number = key.last_chunk().copied().map(u32::from_be_bytes).ok_or(IncompatibleState)?;
        self.left.restore_clock(time);
        self.right.restore_clock(time);
        if number < RIGHT { self.left.restore(key, value, time) } else { self.right.restore(key, value, time) }
    }

    fn advance(&mut self, watermark: i64) {
        self.left.advance(watermark);
        self.right.advance(watermark);
    }

    fn reset_clock(&mut self, watermark: i64) {
        self.left.reset_clock(watermark);
        self.right.reset_clock(watermark);
    }

    fn due(&self) -> Option<i64> {
        self.first_due(self.left.first_due(i64::MIN), self.right.first_due(i64::MIN))
    }

    fn pending(&self) -> Option<i64> {
        let left = (self.join != Join::Inner).then(|| self.left.first_due_of(|(is_matched, _)| !is_matched));
        let right = (self.join == Join::Outer).then(|| self.right.first_due_of(|(is_matched, _)| !is_matched));
        self.first_due(left.flatten(), right.flatten())
    }

    fn now(&self) -> Option<i64> {
        Some(self.left.now())
    }

    fn limit(&mut self, entries: usize) -> usize {
        self.left.limit(entries).min(self.right.limit(entries))
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        self.left.attach_shared(disk.section(b"left"), 2)?;
        self.right.attach_shared(disk.section(b"right"), 2)
    }

    fn has_dated_values(&self) -> bool {
        true
    }

    fn key_layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(size_of::<i64>() + size_of::<u32>()))
    }

    fn checkpoint(&mut self) {
        self.left.checkpoint();
        self.right.checkpoint();
    }

    fn len(&self) -> usize {
        self.left.len() + self.right.len()
    }
}

impl<K, L, R> fmt::Debug for StreamJoin<K, L, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("StreamJoin");
        fields.field("left", &self.left).field("right", &self.right).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    type Letters = StreamJoin<Utf8, String, String>;

    const WITHIN: JoinWindow = JoinWindow { before: 2, after: 10, grace: 5 };

    fn text(pairs: IntoIter<Joined<String, String, String>>) -> Vec<(String, i64)> {
        let text = |value: Option<String>| value.unwrap_or_else(|| "-".to_owned());
        pairs.map(|pair| (format!("{}{}{}", pair.key, text(pair.left), text(pair.right)), pair.time)).collect()
    }

    fn left(pairs: &mut Letters, key: &str, time: i64, value: &str) -> Vec<(String, i64)> {
        let found = text(pairs.left(key, time, value.to_owned()));
        pairs.keep();
        found
    }

    fn right(pairs: &mut Letters, key: &str, time: i64, value: &str) -> Vec<(String, i64)> {
        let found = text(pairs.right(key, time, value.to_owned()));
        pairs.keep();
        found
    }

    fn found(expected: &[(&str, i64)]) -> Vec<(String, i64)> {
        expected.iter().map(|(pair, time)| ((*pair).to_owned(), *time)).collect()
    }

    #[test]
    fn window_bounds_are_inclusive_and_mirrored_for_the_other_side() {
        let mut pairs = Letters::new(1, WITHIN, Join::Inner);
        left(&mut pairs, "a", 100, "x");
        let times = [97, 98, 110, 111];
        let ends = times.map(|time| right(&mut pairs, "a", time, "y").len());
        assert_eq!(ends, [0, 1, 1, 0]);
        let mut pairs = Letters::new(1, WITHIN, Join::Inner);
        right(&mut pairs, "a", 100, "y");
        let ends = [89, 90, 102, 103].map(|time| left(&mut pairs, "a", time, "x").len());
        assert_eq!(ends, [0, 1, 1, 0]);
    }

    #[test]
    fn records_of_the_same_key_and_time_all_count() {
        let mut pairs = Letters::new(1, WITHIN, Join::Inner);
        left(&mut pairs, "a", 5, "x");
        left(&mut pairs, "a", 5, "y");
        assert_eq!(right(&mut pairs, "a", 5, "v"), found(&[("axv", 5), ("ayv", 5)]));
        assert_eq!(right(&mut pairs, "a", 5, "w"), found(&[("axw", 5), ("ayw", 5)]));
    }

    #[test]
    fn a_pair_has_the_later_time() {
        let mut pairs = Letters::new(1, WITHIN, Join::Inner);
        right(&mut pairs, "a", 9, "y");
        assert_eq!(left(&mut pairs, "a", 5, "x"), found(&[("axy", 9)]));
    }

    #[test]
    fn unmatched_records_are_emitted_once_in_order_after_the_grace_period() {
        let mut pairs = Letters::new(1, WITHIN, Join::Outer);
        left(&mut pairs, "b", 3, "x");
        left(&mut pairs, "a", 2, "x");
        right(&mut pairs, "c", 11, "y");
        right(&mut pairs, "d", 11, "y");
        left(&mut pairs, "d", 11, "x");
        // The other side advances the stream time too.
        assert_eq!(right(&mut pairs, "e", 17, "y"), []);
        assert_eq!(text(pairs.right("e", 19, "z".to_owned())), found(&[("ax-", 2), ("bx-", 3), ("c-y", 11)]));
        pairs.undo();
        assert_eq!(right(&mut pairs, "e", 19, "z"), found(&[("ax-", 2), ("bx-", 3), ("c-y", 11)]));
        assert_eq!(right(&mut pairs, "e", 20, "z"), []);
    }

    #[test]
    fn a_late_unmatched_record_is_emitted_at_once() {
        let mut pairs = Letters::new(1, WITHIN, Join::Left);
        right(&mut pairs, "a", 100, "y");
        assert_eq!(left(&mut pairs, "a", 84, "x"), found(&[("ax-", 84)]));
        assert_eq!(left(&mut pairs, "a", 85, "x"), []);
        assert_eq!(pairs.len(), 2);
    }
}
