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

mod side;
mod store;

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::vec::IntoIter;

use topology_codec::{Decode, Encode};

use super::table::written;
use crate::streams::state::clock::Clock;
use crate::streams::state::key::Key;
use side::Side;
use store::ChangelogWriter;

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

/// A buffered record that matches the record in flight.
#[derive(Clone, Debug, PartialEq)]
pub struct Partner<T> {
    /// The buffered record; `None` if the record in flight is late, and is emitted without a match.
    pub row: Option<Arc<T>>,
    /// The later of their event times.
    pub time: i64,
}

/// The records of both sides that are buffered for a join.
pub struct StreamJoin<K, L, R> {
    within: JoinWindow,
    left: Side<L>,
    right: Side<R>,
    clock: Clock,
    changelog: ChangelogWriter,
    was_late: bool,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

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
        Self {
            within,
            left: Side::new(0, within.after.saturating_add(within.grace), join != Join::Inner),
            right: Side::new(RIGHT, within.before.saturating_add(within.grace), join == Join::Outer),
            clock: Clock::default(),
            changelog: ChangelogWriter::new(fingerprint),
            was_late: false,
            key: Vec::new(),
            keys: PhantomData,
        }
    }

    /// Processes a left record. Returns the unmatched records whose windows have closed, then its own matches.
    #[expect(clippy::needless_pass_by_value, reason = "the signature is released")]
    pub fn left(&mut self, key: &K::Borrowed, time: i64, value: L) -> IntoIter<Joined<K::Value, L, R>> {
        let mut pairs = self.over(time);
        pairs.extend(self.join_left(key, time, &value).into_iter().filter_map(|Partner { row, time }| {
            let (left, right) = (Some(value.clone()), row.map(Arc::unwrap_or_clone));
            Some(Joined { key: K::read(&self.key)?, left, right, time })
        }));
        pairs.into_iter()
    }

    /// Processes a right record. Returns the unmatched records whose windows have closed, then its own matches.
    #[expect(clippy::needless_pass_by_value, reason = "the signature is released")]
    pub fn right(&mut self, key: &K::Borrowed, time: i64, value: R) -> IntoIter<Joined<K::Value, L, R>> {
        let mut pairs = self.over(time);
        pairs.extend(self.join_right(key, time, &value).into_iter().filter_map(|Partner { row, time }| {
            let (left, right) = (row.map(Arc::unwrap_or_clone), Some(value.clone()));
            Some(Joined { key: K::read(&self.key)?, left, right, time })
        }));
        pairs.into_iter()
    }

    /// As [`left`](Self::left), without copying records. Returns only the record's own matches, so a left or outer join
    /// must call [`over`](Self::over) first.
    pub fn join_left(&mut self, key: &K::Borrowed, time: i64, value: &L) -> Vec<Partner<R>> {
        self.match_left(key, time, value).collect()
    }

    /// As [`join_left`](Self::join_left), without allocating a list.
    #[inline]
    pub fn match_left(
        &mut self,
        key: &K::Borrowed,
        time: i64,
        value: &L,
    ) -> impl Iterator<Item = Partner<R>> + use<K, L, R> {
        self.clock.observe(time);
        let earliest = time.saturating_sub(self.within.before).max(self.right_open());
        self.was_late = time < self.left_open();
        let key = written::<K>(&mut self.key, key);
        let mut partners = self.right.partners(key, time, earliest..=time.saturating_add(self.within.after));
        if !self.was_late {
            self.left.push(key, time, value, !partners.is_empty());
        } else if partners.is_empty() && self.left.emits_unmatched {
            partners.push(Partner { row: None, time });
        }
        partners.in_order()
    }

    /// As [`join_left`](Self::join_left), for a right record.
    pub fn join_right(&mut self, key: &K::Borrowed, time: i64, value: &R) -> Vec<Partner<L>> {
        self.match_right(key, time, value).collect()
    }

    /// As [`join_right`](Self::join_right), without allocating a list.
    #[inline]
    pub fn match_right(
        &mut self,
        key: &K::Borrowed,
        time: i64,
        value: &R,
    ) -> impl Iterator<Item = Partner<L>> + use<K, L, R> {
        self.clock.observe(time);
        let earliest = time.saturating_sub(self.within.after).max(self.left_open());
        self.was_late = time < self.right_open();
        let key = written::<K>(&mut self.key, key);
        let mut partners = self.left.partners(key, time, earliest..=time.saturating_add(self.within.before));
        if !self.was_late {
            self.right.push(key, time, value, !partners.is_empty());
        } else if partners.is_empty() && self.right.emits_unmatched {
            partners.push(Partner { row: None, time });
        }
        partners.in_order()
    }

    /// Advances the stream time. Returns the unmatched records whose windows have closed, if the join type emits them, the earliest
    /// first.
    pub fn over(&mut self, time: i64) -> Vec<Joined<K::Value, L, R>> {
        self.clock.observe(time);
        let (left_open, right_open, mut pairs) = (self.left_open(), self.right_open(), Vec::new());
        self.left.each_unmatched(left_open, |key, left, time| {
            pairs.extend(K::read(key).map(|key| Joined { key, left: Some(left), right: None, time }));
        });
        self.right.each_unmatched(right_open, |key, right, time| {
            pairs.extend(K::read(key).map(|key| Joined { key, left: None, right: Some(right), time }));
        });
        pairs.sort_by_key(|pair| pair.time);
        pairs
    }

    /// Whether the last record came after its join window had closed, so that it was not stored and may have missed partners.
    pub fn was_late(&self) -> bool {
        self.was_late
    }

    /// Whether join partners of a record with this event time may have expired. It is unknown whether any existed.
    pub fn has_expired(&self, time: i64) -> bool {
        time < self.clock.now().saturating_sub(self.within.grace)
    }

    /// A lower bound on the times of the buffered left records.
    pub fn earliest_left(&self) -> i64 {
        self.left.buffer.first_time().unwrap_or(i64::MAX)
    }

    /// The earliest time of a left record that can still be matched.
    fn left_open(&self) -> i64 {
        self.clock.now().saturating_sub(self.within.grace).saturating_sub(self.within.after)
    }

    fn right_open(&self) -> i64 {
        self.clock.now().saturating_sub(self.within.grace).saturating_sub(self.within.before)
    }
}

impl<K, L, R> fmt::Debug for StreamJoin<K, L, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("StreamJoin");
        fields.field("left", &self.left.buffer.len()).field("right", &self.right.buffer.len()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;
    use crate::streams::state::disk::tests::{commit, restore, rng};
    use crate::streams::state::store::Store;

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

    #[test]
    fn an_inner_join_logs_a_row_once_and_only_if_it_outlives_its_commit() {
        let (mut pairs, mut log) =
            (Letters::new(1, JoinWindow { before: 0, after: 100, grace: 0 }, Join::Inner), Vec::new());
        pairs.advance(5);
        left(&mut pairs, "a", 5, "x");
        commit(&mut pairs, &mut log);
        assert_eq!(right(&mut pairs, "a", 6, "y"), found(&[("axy", 6)]));
        pairs.advance(7);
        pairs.keep();
        commit(&mut pairs, &mut log);
        assert_eq!((log.len(), pairs.len()), (1, 1));
    }

    #[test]
    fn a_one_sided_window_equals_a_nested_loop_across_rollbacks_and_restores() {
        let new = || Letters::new(1, JoinWindow { before: 0, after: 4, grace: 0 }, Join::Inner);
        let mut pairs = new();
        let mut log = Vec::new();
        let mut rng = rng(1);
        let mut seen: Vec<(bool, String, i64, i32)> = Vec::new();
        let mut time = 1;
        for value in 0..1000 {
            time += i64::from(rng(4) == 0);
            let is_left = rng(4) == 0;
            let key = rng(3).to_string();
            let earliest = if is_left { time } else { time - 4 };
            let partners = seen.iter().filter(|(side, of, at, _)| *side != is_left && *of == key && *at >= earliest);
            let expected: Vec<String> = partners.map(|(.., value)| value.to_string()).collect();
            let join = if is_left { Letters::join_left } else { Letters::join_right };
            let partners = join(&mut pairs, &key, time, &value.to_string());
            let rows = partners.into_iter().filter_map(|partner| partner.row).map(Arc::unwrap_or_clone);
            assert_eq!(rows.collect::<Vec<_>>(), expected);
            if rng(6) == 0 {
                pairs.undo();
            } else {
                pairs.keep();
                seen.push((is_left, key, time, value));
            }
            if rng(20) == 0 {
                commit(&mut pairs, &mut log);
                pairs = new();
                restore(&mut pairs, &log);
            }
        }
    }

    #[test]
    fn the_changelog_has_format_1() {
        let record = |key: &[u8], value: &[u8]| (key.to_vec(), Some(value.to_vec()), 9);
        let records = [
            record(b"a\0\0\0\0\0\0\0\x09\0\0\0\0", b"\0\0\0\x01\0\0\x02x"),
            record(b"b\0\0\0\0\0\0\0\x07\x80\0\0\0", b"\0\0\0\x01\x04\0\x02y"),
        ];
        let (mut pairs, mut log) = (Letters::new(1, WITHIN, Join::Outer), Vec::new());
        left(&mut pairs, "a", 9, "x");
        right(&mut pairs, "b", 7, "y");
        commit(&mut pairs, &mut log);
        assert_eq!(log, records);

        // A row that is matched while the join is an inner join is not emitted alone after another change of its kind.
        let (mut inner, mut outer) = (Letters::new(1, WITHIN, Join::Inner), Letters::new(1, WITHIN, Join::Outer));
        restore(&mut inner, &log);
        assert_eq!(right(&mut inner, "a", 9, "z"), found(&[("axz", 9)]));
        commit(&mut inner, &mut log);
        restore(&mut outer, &log);
        assert_eq!(text(outer.over(100).into_iter()), found(&[("b-y", 7)]));
    }
}
