//! A time to live for the rows of a table, or for the accumulators of an aggregation without windows.
//!
//! A row expires when the watermark reaches its timestamp plus the time to live. The timestamp is already part of each
//! changelog record, so the changelog is that of the wrapped store, and a flow can add, change or remove a time to
//! live. The index of the timestamps is local: a restore builds it.
//!
//! The store deletes nothing by itself, because each deletion has to be forwarded. Generated code calls
//! [`Expiring::expire`] for every key that is [due](Expiring::next_due), and before and after it updates a key.

use std::fmt;
use std::sync::Arc;

use topology_codec::{Decode, Encode};

use super::change::Change;
use super::incremental::{Incremental, Stored};
use super::table::{Table, written};
use crate::schema::format::Format;
use crate::streams::state::clock::Clock;
use crate::streams::state::disk::time_index::TimeIndex;
use crate::streams::state::disk::{Disk, EXPIRING};
use crate::streams::state::elements::ElementStore;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{ChangeSink, IncompatibleState, Readable, Store, UNLIMITED, Visitor};

type Borrowed<S> = <<S as Readable>::Key as Format>::Borrowed;

/// The old and the new timestamp of a key; `None` while it has no row.
type Timestamps = [Option<i64>; 2];

/// Wraps a store with one row for each key, and finds the rows whose time to live has ended. It must follow a
/// [`Watermark`](crate::stream::Watermark).
pub struct Expiring<S> {
    store: S,
    ttl: i64,
    /// The key of each row, at the timestamp of that row.
    order: TimeIndex,
    /// The keys that the record in flight has moved in `order`.
    undo_log: Vec<(Arc<[u8]>, Timestamps)>,
    clock: Clock,
    /// How many more keys may become due.
    limit: usize,
    /// A reusable buffer for the current key.
    key: Vec<u8>,
}

/// A store that an [`Expiring`] can wrap. Only the stores of this crate implement it.
pub trait Expirable: Readable<Span = (), Kept: Encode + Decode + Clone + Send + Sync> {
    /// The table of its rows, without their spilled collections.
    #[doc(hidden)]
    fn table(&mut self) -> &mut Table<Self::Key, Self::Kept>;

    /// See [`Table::row`].
    #[doc(hidden)]
    fn whole_row(&mut self, key: &Borrowed<Self>) -> Option<(&Self::Kept, i64)>;

    /// See [`Table::update`].
    #[doc(hidden)]
    fn update_row(
        &mut self,
        key: &Borrowed<Self>,
        time: i64,
        change: impl FnOnce(&mut Self::Kept),
    ) -> (&Self::Kept, i64)
    where
        Self::Kept: Default;

    /// See [`Table::previous`].
    #[doc(hidden)]
    fn previous_row(&self) -> Option<&Self::Kept>;

    /// See [`Table::remove`].
    #[doc(hidden)]
    fn take_row(&mut self, key: &Borrowed<Self>, time: i64) -> Option<Self::Kept>;
}

impl<S: Expirable> Expiring<S> {
    /// Wraps an empty store. `ttl` is in milliseconds.
    pub fn new(store: S, ttl: i64) -> Self {
        let (order, clock) = (TimeIndex::default(), Clock::default());
        Self { store, ttl, order, undo_log: Vec::new(), clock, limit: UNLIMITED, key: Vec::new() }
    }

    /// The next key whose row has expired at the watermark, the earliest first. Pass it to [`expire`](Self::expire).
    pub fn next_due(&mut self) -> Option<<S::Key as Format>::Value> {
        while self.limit > 0 && self.due().is_some_and(|due| due <= self.clock.now()) {
            self.limit -= 1;
            let (time, bytes) = self.order.pop_first()?;
            let key = S::Key::read(&bytes);
            self.undo_log.push((bytes, [Some(time), None]));
            if key.is_some() {
                return key;
            }
        }
        None
    }

    /// Deletes the row of a key if it has expired at the watermark, or at `time`, which can be ahead of the watermark.
    /// Returns the row, and the time at which it expired.
    pub fn expire(&mut self, key: &Borrowed<S>, time: i64) -> Option<(S::Kept, i64)> {
        let updated = self.timestamp(key)?;
        let expiry = updated.checked_add(self.ttl).filter(|expiry| *expiry <= time.max(self.clock.now()))?;
        self.reschedule([Some(updated), None]);
        Some((self.store.take_row(key, expiry)?, expiry))
    }

    /// The row of a key and its timestamp, unless it has expired at `time`. With `i64::MAX`, it returns any row that is
    /// not deleted yet, which a join of tables needs to retract its earlier result.
    pub fn row_at(&mut self, key: &Borrowed<S>, time: i64) -> Option<(&S::Kept, i64)> {
        let ttl = self.ttl;
        self.store.whole_row(key).filter(|(_, updated)| time == i64::MAX || time < updated.saturating_add(ttl))
    }

    /// The row of [`row_at`](Self::row_at).
    pub fn get(&mut self, key: &Borrowed<S>, time: i64) -> Option<&S::Kept> {
        self.row_at(key, time).map(|(row, _)| row)
    }

    /// See [`Table::update`].
    pub fn update(&mut self, key: &Borrowed<S>, time: i64, change: impl FnOnce(&mut S::Kept)) -> (&S::Kept, i64)
    where
        S::Kept: Default,
    {
        let old = self.timestamp(key);
        self.reschedule([old, old.max(Some(time))]);
        self.store.update_row(key, time, change)
    }

    /// See [`Table::previous`].
    pub fn previous(&self) -> Option<&S::Kept> {
        self.store.previous_row()
    }

    /// The timestamp of the row of a key, which becomes the current key.
    fn timestamp(&mut self, key: &Borrowed<S>) -> Option<i64> {
        self.store.table().timestamp(written::<S::Key>(&mut self.key, key))
    }

    /// Moves the current key from its old timestamp to its new one.
    fn reschedule(&mut self, times: Timestamps) {
        if times[0] != times[1] {
            move_key(&mut self.order, &self.key, times);
            self.undo_log.push((self.key.as_slice().into(), times));
        }
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Expiring<Table<K, V>> {
    /// See [`Table::change`]. An out-of-order row keeps the timestamp, and so the expiry, of the row that it replaces.
    pub fn change(&mut self, key: &K::Borrowed, time: i64, row: Option<V>) -> Change<V> {
        let old = self.timestamp(key);
        let latest = old.map_or(time, |old| old.max(time));
        self.reschedule([old, row.is_some().then_some(latest)]);
        Change { time, ..self.store.change(key, latest, row) }
    }
}

fn move_key(order: &mut TimeIndex, key: &[u8], [from, to]: Timestamps) {
    from.into_iter().for_each(|time| order.remove(time, key));
    to.into_iter().for_each(|time| order.insert(time, key));
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Expirable for Table<K, V> {
    fn table(&mut self) -> &mut Self {
        self
    }

    fn whole_row(&mut self, key: &K::Borrowed) -> Option<(&V, i64)> {
        self.row(key)
    }

    fn update_row(&mut self, key: &K::Borrowed, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64)
    where
        V: Default,
    {
        self.update(key, time, change)
    }

    fn previous_row(&self) -> Option<&V> {
        self.previous()
    }

    fn take_row(&mut self, key: &K::Borrowed, time: i64) -> Option<V> {
        self.remove(key, time)
    }
}

impl<K: Key, V: Stored> Expirable for Incremental<Table<K, V>> {
    fn table(&mut self) -> &mut Table<K, V> {
        self
    }

    fn whole_row(&mut self, key: &K::Borrowed) -> Option<(&V, i64)> {
        self.row(key)
    }

    fn update_row(&mut self, key: &K::Borrowed, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        self.update(key, time, change)
    }

    fn previous_row(&self) -> Option<&V> {
        self.previous()
    }

    fn take_row(&mut self, key: &K::Borrowed, time: i64) -> Option<V> {
        let row = self.get(key).cloned();
        self.remove(key, time);
        row
    }
}

impl<S: Expirable> Store for Expiring<S> {
    fn keep(&mut self) {
        self.store.keep();
        self.clock.commit();
        self.undo_log.clear();
    }

    fn undo(&mut self) {
        self.store.undo();
        self.clock.rollback();
        while let Some((key, [old, new])) = self.undo_log.pop() {
            move_key(&mut self.order, &key, [new, old]);
        }
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        self.store.changes(sink);
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.store.uncommitted(sink);
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        self.store.all(sink);
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        if ElementStore::owns(key) {
            return self.store.restore(key, value, time);
        }
        let mut old = None;
        self.store.table().values(key, &mut |(), _, time| old = Some(time));
        self.store.restore(key, value, time)?;
        move_key(&mut self.order, key, [old, value.map(|_| time)]);
        Ok(())
    }

    fn expect(&mut self, keys: usize) {
        self.store.expect(keys);
    }

    fn load(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        if !ElementStore::owns(key) {
            self.order.insert(time, key);
        }
        self.store.load(key, value, time)
    }

    fn loaded(&mut self) {
        self.store.loaded();
    }

    fn key_layout(&self) -> Option<KeyLayout> {
        self.store.key_layout()
    }

    fn is_on_disk(&self) -> bool {
        self.store.is_on_disk()
    }

    /// The store has a section of its own, so files without a complete index are rebuilt from the changelog.
    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        let disk = disk.section(&[EXPIRING]);
        self.order = TimeIndex::on(&disk);
        self.store.attach(disk)
    }

    fn checkpoint(&mut self) {
        self.store.checkpoint();
    }

    fn start_no_new_format(&mut self) {
        self.store.start_no_new_format();
    }

    fn missed_lookups(&self) -> u64 {
        self.store.missed_lookups()
    }

    fn now(&self) -> Option<i64> {
        Some(self.clock.now())
    }

    fn advance(&mut self, watermark: i64) {
        self.clock.advance(watermark);
    }

    fn reset_clock(&mut self, watermark: i64) {
        self.clock.reset(watermark);
    }

    fn due(&self) -> Option<i64> {
        self.order.first()?.checked_add(self.ttl)
    }

    fn limit(&mut self, entries: usize) -> usize {
        std::mem::replace(&mut self.limit, entries)
    }

    fn len(&self) -> usize {
        self.store.len()
    }

    fn logged_len(&self) -> usize {
        self.store.logged_len()
    }
}

impl<S: Expirable> Readable for Expiring<S> {
    type Key = S::Key;
    type Kept = S::Kept;
    type Span = ();

    fn keys(&self, visit: &mut dyn FnMut(&[u8], ())) {
        self.store.keys(visit);
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, (), S::Kept>) {
        self.store.values(key, visit);
    }
}

impl<S: fmt::Debug> fmt::Debug for Expiring<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Expiring").field("ttl", &self.ttl).field("store", &self.store).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
