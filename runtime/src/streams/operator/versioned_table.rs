//! A versioned table: one value for each key and time.
//!
//! A lookup returns the row that was valid at the record's event time, even if the record is late. Old versions are
//! retained for the table's history, measured in its own stream time. Rows that are ahead of the wall clock do not
//! advance that time. The latest row of a key is stored however old it is, and never expires. The versions of a key
//! expire in order, so a lookup finds the right version or none.
//!
//! Stages that retain the prices of one day, and use the price at the time of each order:
//!
//! ```
//! use topology_runtime::format::{Long, Nullable, Utf8};
//! use topology_runtime::stream::VersionedTable;
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const PRICED: Topic<Utf8, Long> = Topic::new("priced");
//!
//! struct State {
//!     prices: VersionedTable<Utf8, i64>,
//! }
//!
//! fn price(key: &str, event: &Option<i64>, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     state.prices.change(key, output.time(), event.clone());
//!     Ok(())
//! }
//!
//! fn order(key: &str, event: &i64, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     let Some(price) = state.prices.get(key, output.time()) else { return Ok(()) };
//!     output.send(&PRICED, key, &(event * price))
//! }
//! # let _ = (price, order, VersionedTable::<Utf8, i64>::new(1, 86_400_000));
//! ```

use std::fmt;
use std::marker::PhantomData;

use topology_codec::{Decode, Encode};

use super::change::Change;
use super::hooks::{Operator, store_methods};
use super::table::written;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{IncompatibleState, Readable, Store, Visitor};
use crate::streams::state::time_indexed::{SortKey as _, TimeIndexedStore};

/// Values by key and by when they became valid.
pub struct VersionedTable<K, V> {
    history: i64,
    /// The earliest time that a delayed record will look up.
    retained_since: i64,
    /// Whether tombstones are ordered by arrival, because their times are not comparable with those of rows.
    has_untimed_tombstones: bool,
    /// A tombstone is stored as a version with the value `None`.
    store: TimeIndexedStore<i64, Option<V>>,
    missed_lookups: u64,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> VersionedTable<K, V> {
    /// An empty table. `fingerprint` identifies the values' definition. `history` is how long a replaced row can
    /// still be looked up, in milliseconds.
    pub fn new(fingerprint: u32, history: i64) -> Self {
        let store = TimeIndexedStore::new(fingerprint, |from, _| from);
        Self {
            history,
            retained_since: i64::MAX,
            has_untimed_tombstones: false,
            store,
            missed_lookups: 0,
            key: Vec::new(),
            keys: PhantomData,
        }
    }

    /// Declares that rows take their event time from a field, which a tombstone lacks. A tombstone then deletes the
    /// latest row of its key, and the next row replaces the tombstone, regardless of their times.
    #[must_use]
    pub fn with_untimed_tombstones(self) -> Self {
        Self { has_untimed_tombstones: true, ..self }
    }

    /// Retains the versions from `time` on, even beyond the history. A join with a grace period calls this with the time of its earliest
    /// buffered record, because the table can advance any distance while the stream is quiet.
    pub fn retain_since(&mut self, time: i64) {
        self.retained_since = time;
    }

    /// The row that was valid at a time, unless it [has expired](Self::has_expired).
    pub fn get(&mut self, key: &K::Borrowed, time: i64) -> Option<&V> {
        self.row_at(key, time).map(|(row, _)| row)
    }

    /// The row that was valid at a time, and the start of its validity.
    pub fn row_at(&mut self, key: &K::Borrowed, time: i64) -> Option<(&V, i64)> {
        let version = self.store.last(written::<K>(&mut self.key, key), i64::MIN..=time);
        self.missed_lookups += u64::from(version.is_none());
        let (_, row, since) = version?;
        row.as_ref().map(|row| (row, since))
    }

    /// The latest row of a key, and the start of its validity.
    pub fn row(&mut self, key: &K::Borrowed) -> Option<(&V, i64)> {
        self.row_at(key, i64::MAX)
    }

    /// Whether the version of a key that was valid at a time may have expired. An expired version leaves no trace, so
    /// there may have been none.
    #[inline]
    pub fn has_expired(&mut self, key: &K::Borrowed, time: i64) -> bool {
        time < self.horizon() && self.first_version(key).is_none_or(|first| time < first)
    }

    /// Whether [`change`](Self::change) would store a row of this time although a later tombstone of its key may have
    /// expired. The row cannot be discarded, because it may also be the latest version of its key.
    #[inline]
    pub fn may_undo_deletion(&mut self, key: &K::Borrowed, time: i64) -> bool {
        let horizon = self.horizon();
        time < horizon && !self.has_untimed_tombstones && self.first_version(key).is_none_or(|first| first > horizon)
    }

    /// Sets or deletes the row that is valid from `time` on. Returns a change only if this is the latest version by
    /// event time. The version is discarded if it precedes the oldest stored version of its key, and that version
    /// already covers the start of the history. `time` then [has expired](Self::has_expired).
    pub fn change(&mut self, key: &K::Borrowed, mut time: i64, row: Option<V>) -> Option<Change<V>> {
        let mut was_deleted = false;
        if self.has_untimed_tombstones {
            (time, was_deleted) = self.order_by_arrival(key, time, row.as_ref());
        }
        let horizon = self.horizon();
        if time < horizon && self.first_version(key).is_some_and(|first| time < first && first <= horizon) {
            return None;
        }
        self.store.pass(time);
        let key = written::<K>(&mut self.key, key);
        let is_latest = self.store.first(key, time.saturating_add(1)..=i64::MAX).is_none();
        let before = self.store.last(key, i64::MIN..=time);
        let old = before.and_then(|(_, row, _)| row.clone()).filter(|_| is_latest && !was_deleted);
        if let Some(from) = before.map(|(from, ..)| from).filter(|from| *from < time) {
            self.store.schedule_expiry(key, from, time);
        }
        self.store.replace(key, time, time, Some(row.clone()));
        is_latest.then_some(Change { old, new: row, time })
    }

    /// Makes a tombstone, or the row that follows a tombstone, the latest version of its key. Returns the time of the
    /// version, and whether a later tombstone was removed.
    fn order_by_arrival(&mut self, key: &K::Borrowed, time: i64, row: Option<&V>) -> (i64, bool) {
        let (key, later) = (written::<K>(&mut self.key, key), time.saturating_add(1)..=i64::MAX);
        match self.store.last(key, later.clone()) {
            Some((latest, ..)) if row.is_none() => (latest, false),
            Some((_, None, _)) => {
                for from in self.store.range(key, later).map(|(from, ..)| from).collect::<Vec<_>>() {
                    self.store.replace(key, from, self.store.now(), None);
                }
                (time, true)
            }
            _ => (time, false),
        }
    }

    /// The time of the earliest stored version of a key.
    fn first_version(&mut self, key: &K::Borrowed) -> Option<i64> {
        self.store.first(written::<K>(&mut self.key, key), i64::MIN..=i64::MAX).map(|(from, ..)| from)
    }

    /// The earliest time in the retained history.
    fn horizon(&self) -> i64 {
        self.store.now().saturating_sub(self.history)
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Operator for VersionedTable<K, V> {
    const HAS_OWN_CLOCK: bool = true;

    fn inner(&self) -> &impl Store {
        &self.store
    }

    fn inner_mut(&mut self) -> &mut impl Store {
        &mut self.store
    }

    fn layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(size_of::<i64>()))
    }

    fn commit_record(&mut self) {
        let horizon = self.horizon().min(self.retained_since);
        while self.store.expire_version(horizon, Option::is_some) {}
        self.store.keep();
    }

    fn restore_record(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        self.store.restore(key, value, time)?;
        // The previous version may have left the expiry index while it was the latest, so schedule its expiry again.
        if let Some((key, from)) = value.and(i64::split(key))
            && let Some((previous, ..)) = self.store.last(key, i64::MIN..=from.saturating_sub(1))
        {
            self.store.schedule_expiry(key, previous, previous);
        }
        Ok(())
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Store for VersionedTable<K, V> {
    store_methods!();

    fn missed_lookups(&self) -> u64 {
        self.missed_lookups
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Readable for VersionedTable<K, V> {
    type Key = K;
    type Kept = V;
    type Span = ();

    fn keys(&self, visit: &mut dyn FnMut(&[u8], ())) {
        self.store.each(|key, _, _| visit(key, ()));
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, (), V>) {
        self.store.peek(key, i64::MIN..=i64::MAX, |_, row, since| visit((), row.as_ref(), since));
    }
}

impl<K, V> fmt::Debug for VersionedTable<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VersionedTable")
            .field("history", &self.history)
            .field("rows", &self.store)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    fn put(rows: &mut VersionedTable<Utf8, i64>, time: i64, row: Option<i64>) -> Option<(Option<i64>, Option<i64>)> {
        let change = rows.change("a", time, row);
        rows.keep();
        change.map(|change| (change.old, change.new))
    }

    #[test]
    fn the_times_of_rows_decide_which_one_is_valid() {
        let mut rows = VersionedTable::new(1, 100);
        assert_eq!(put(&mut rows, 10, Some(1)), Some((None, Some(1))));
        assert_eq!(put(&mut rows, 30, Some(3)), Some((Some(1), Some(3))));
        assert_eq!(put(&mut rows, 20, Some(2)), None);
        assert_eq!(put(&mut rows, 40, None), Some((Some(3), None)));
        let valid = [9, 10, 19, 20, 29, 30, 39, 40].map(|time| rows.get("a", time).copied());
        assert_eq!(valid, [None, Some(1), Some(1), Some(2), Some(2), Some(3), Some(3), None]);
    }

    #[test]
    fn only_versions_that_can_be_looked_up_are_retained() {
        let mut rows = VersionedTable::new(1, 10);
        for time in 0..100 {
            put(&mut rows, time, Some(time));
            rows.changes(&mut |_, _, _| {});
        }
        assert_eq!((rows.len(), rows.get("a", 89).copied(), rows.get("a", 88)), (11, Some(89), None));
        assert_eq!(put(&mut rows, 88, Some(0)), None);
        rows.change("b", 200, Some(1));
        rows.keep();
        // The latest row stays, however old it is.
        assert_eq!((rows.len(), rows.get("a", 99).copied(), rows.get("a", 98)), (2, Some(99), None));
        rows.change("a", 200, None);
        rows.change("b", 220, Some(2));
        rows.keep();
        // A tombstone expires.
        assert_eq!((rows.len(), rows.row("a")), (2, None));
        assert_eq!(rows.row("b"), Some((&2, 220)));
    }

    #[test]
    fn the_latest_row_of_a_key_is_stored_however_far_other_keys_are_ahead() {
        let mut rows = VersionedTable::new(1, 10);
        rows.change("b", 1000, Some(0));
        assert_eq!(put(&mut rows, 20, Some(2)), Some((None, Some(2))));
        assert_eq!(put(&mut rows, 30, Some(3)), Some((Some(2), Some(3))));
        assert_eq!(put(&mut rows, 25, Some(0)), None);
        assert_eq!([29, 30, 1000].map(|time| rows.get("a", time).copied()), [None, Some(3), Some(3)]);
        assert_eq!([29, 30].map(|time| rows.has_expired("a", time)), [true, false]);
        assert_eq!(put(&mut rows, 40, None), Some((Some(3), None)));
        assert_eq!((rows.len(), rows.row("a")), (1, None));
    }

    #[test]
    fn a_row_before_a_tombstone_stays_deleted_or_is_reported() {
        // `now` is the time of another key's row. `is_recreated` gives the deleted key a new row after that time.
        for (now, is_recreated) in (20..45).flat_map(|now| [(now, false), (now, true)]) {
            let mut rows = VersionedTable::new(1, 10);
            put(&mut rows, 20, None);
            rows.change("b", now, Some(0));
            rows.keep();
            if is_recreated {
                put(&mut rows, now + 1, Some(2));
            }
            let is_reported = rows.may_undo_deletion("a", 19);
            put(&mut rows, 19, Some(1));
            assert_eq!(is_reported, rows.get("a", now).is_some(), "{now} {is_recreated}");
            assert_eq!(is_reported, now >= 30, "{now} {is_recreated}");
        }
    }

    #[test]
    fn an_old_row_is_not_reported_if_no_tombstone_can_have_overridden_it() {
        let (mut timed, mut untimed) =
            (VersionedTable::new(1, 10), VersionedTable::new(1, 10).with_untimed_tombstones());
        for rows in [&mut timed, &mut untimed] {
            put(rows, 20, Some(1));
            rows.change("b", 100, Some(0));
        }
        let reported =
            [("a", 10), ("a", 30), ("c", 90), ("c", 89)].map(|(key, time)| timed.may_undo_deletion(key, time));
        assert_eq!((reported, untimed.may_undo_deletion("c", 89)), ([false, false, false, true], false));
    }

    #[test]
    fn an_old_version_is_stored_while_it_is_valid_within_the_history() {
        let mut rows = VersionedTable::new(1, 10);
        put(&mut rows, 1000, Some(2));
        assert_eq!(put(&mut rows, 20, Some(1)), None);
        assert_eq!([19, 20].map(|time| rows.has_expired("a", time)), [true, false]);
        assert_eq!([19, 20, 995].map(|time| rows.get("a", time).copied()), [None, Some(1), Some(1)]);
    }

    #[test]
    fn an_untimed_tombstone_and_the_row_after_it_apply_in_the_order_of_arrival() {
        let mut rows = VersionedTable::new(1, 100).with_untimed_tombstones();
        put(&mut rows, 10, Some(1));
        put(&mut rows, 50, Some(5));
        assert_eq!(put(&mut rows, 20, None), Some((Some(5), None)));
        assert_eq!([49, 50].map(|time| rows.get("a", time).copied()), [Some(1), None]);
        assert_eq!(put(&mut rows, 30, Some(3)), Some((None, Some(3))));
        assert_eq!(put(&mut rows, 60, None), Some((Some(3), None)));
        assert_eq!(put(&mut rows, 5, Some(7)), Some((None, Some(7))));
        assert_eq!((rows.len(), rows.row("a")), (1, Some((&7, 5))));
    }

    #[test]
    fn rollback_restores_superseded_versions() {
        let mut rows = VersionedTable::new(1, 10);
        put(&mut rows, 0, Some(0));
        rows.change("a", 5, Some(5));
        rows.undo();
        put(&mut rows, 50, Some(50));
        assert_eq!((rows.len(), rows.get("a", 45).copied()), (2, Some(0)));
        put(&mut rows, 60, Some(60));
        put(&mut rows, 70, Some(70));
        assert_eq!(rows.len(), 2);
    }
}
