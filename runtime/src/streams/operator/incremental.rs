//! The store of an aggregation whose accumulators hold collections, such as the values of `count_distinct`.
//!
//! It adds an element store to a table, to windows or to sessions, so that an update costs the same however many values its key has.
//! A sliding window starts as a copy of another, so a record that opens one also copies the elements.

mod spiller;

use std::borrow::Borrow as _;
use std::ops::{Deref, DerefMut};
use std::vec::IntoIter;

use topology_codec::{Decode, Encode};

use super::aggregate::{Accumulator, LogPolicy};
use super::change::Change;
use super::hooks::{Operator, store_methods};
use super::sessions::Sessions;
use super::sliding::Sliding;
use super::table::{Table, written};
use super::window::Window;
use super::windowed::{Final, Windows};
use crate::streams::state::disk::Disk;
use crate::streams::state::elements::ElementStore;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{ChangeSink, IncompatibleState, Readable, Store, Visitor};
use spiller::{Spiller, each, has_list, loaded, remove_elements};

/// Wraps a store of accumulators, and spills their large collections. It dereferences to the wrapped store.
#[derive(Debug)]
pub struct Incremental<S: Readable> {
    store: S,
    spiller: Spiller<S::Kept>,
}

/// A store that an [`Incremental`] can wrap. Only the stores of this crate implement it.
pub trait Aggregation: Readable {
    /// Whether its accumulators can log their distinct values. Those that are merged or copied cannot.
    #[doc(hidden)]
    const CAN_LOG: bool = false;

    /// The fingerprint of its values.
    #[doc(hidden)]
    fn fingerprint(&self) -> u32;

    /// Called before `Store::keep`. Removes the elements of the accumulators that `keep` will delete.
    #[doc(hidden)]
    fn before_keep(&mut self, _spiller: &mut Spiller<Self::Kept>) {}

    /// Called after `Store::keep`. Removes the elements of the accumulators that `keep` has deleted.
    #[doc(hidden)]
    fn after_keep(&mut self, _spiller: &mut Spiller<Self::Kept>) {}
}

/// The traits that the stores require of an accumulator.
pub trait Stored: Accumulator + Encode + Decode + Default + Send + Sync + std::fmt::Debug {}

impl<V: Accumulator + Encode + Decode + Default + Send + Sync + std::fmt::Debug> Stored for V {}

impl<S: Aggregation<Kept: Accumulator>> Incremental<S> {
    /// Wraps an empty store.
    pub fn new(store: S) -> Self {
        Self { spiller: Spiller::new(store.fingerprint()), store }
    }

    /// Declares that only the final results of windows are read, so an update need not load the lists of `collect`.
    #[must_use]
    pub fn emitting_final(mut self) -> Self {
        self.spiller.is_eager = false;
        self
    }

    /// Logs the values of `count_distinct` as they are added, and looks them up in memory. Default: each function has a hash table in
    /// the changelog. Sessions and sliding windows always have those.
    #[must_use]
    pub fn logging_distinct(self) -> Self {
        self.with_logs(LogPolicy::Unbounded)
    }

    /// As [`logging_distinct`](Self::logging_distinct), for a store on disk: a key with many values changes to hash tables.
    #[must_use]
    pub fn logging_distinct_on_disk(self) -> Self {
        self.with_logs(LogPolicy::Bounded)
    }

    fn with_logs(mut self, policy: LogPolicy) -> Self {
        self.spiller.logs.policy = if S::CAN_LOG { policy } else { LogPolicy::Never };
        self
    }

    fn time(&self) -> i64 {
        self.spiller.time.max(self.store.now().unwrap_or(i64::MIN))
    }
}

impl<K: Key, V: Stored> Incremental<Table<K, V>> {
    /// See [`Table::update`].
    pub fn update(&mut self, key: &K::Borrowed, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        let (value, time) = self.store.update(key, time, |value| {
            self.spiller.update_row::<K>((key, time), value, change);
        });
        (self.spiller.current.as_ref().unwrap_or(value), time)
    }

    /// See [`Table::update_by`].
    pub fn update_by<R>(
        &mut self,
        key: &K::Borrowed,
        time: i64,
        row: &Change<R>,
        change: impl FnOnce(&mut V),
    ) -> Option<(&V, i64)> {
        let (value, time) = self.store.update_by(key, time, row, |value| {
            self.spiller.update_row::<K>((key, time), value, change);
        })?;
        Some((self.spiller.current.as_ref().unwrap_or(value), time))
    }

    /// See [`Table::remove`].
    pub fn remove(&mut self, key: &K::Borrowed, time: i64) {
        self.spiller.remove::<K>(key, self.store.remove(key, time));
    }

    /// See [`Table::previous`].
    pub fn previous(&self) -> Option<&V> {
        self.spiller.previous.as_ref().or(self.store.previous())
    }

    /// See [`Table::row`].
    pub fn row(&mut self, key: &K::Borrowed) -> Option<(&V, i64)> {
        let (value, time) = self.store.row(key)?;
        let Spiller { elements, current, key: buffer, has_lists, .. } = &mut self.spiller;
        if !*has_lists.get_or_insert_with(has_list::<V>) {
            return Some((value, time));
        }
        Some((current.insert(loaded(value.clone(), written::<K>(buffer, key), elements)), time))
    }

    /// See [`Table::get`].
    pub fn get(&mut self, key: &K::Borrowed) -> Option<&V> {
        self.row(key).map(|(value, _)| value)
    }
}

impl<K: Key, V: Stored> Incremental<Windows<K, V>> {
    /// See [`Windows::update`].
    pub fn update(&mut self, key: &K::Borrowed, window: Window, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        self.spiller.reopen(window);
        let (value, time) = self.store.update(key, window, time, |value| {
            change(value);
            self.spiller.settle::<K>((key, time), window.start.0, value);
        });
        (self.spiller.current.as_ref().unwrap_or(value), time)
    }

    /// See [`Windows::remove`].
    pub fn remove(&mut self, key: &K::Borrowed, window: Window, time: i64) {
        self.spiller.remove::<K>(key, self.store.remove(key, window, time));
    }

    /// See [`Windows::next_final`].
    pub fn next_final(&mut self) -> Option<Final<K::Value, V>> {
        let closed = self.store.next_final()?;
        let key = written::<K>(&mut self.spiller.key, closed.key.borrow());
        Some(Final { value: loaded(closed.value, key, &self.spiller.elements), ..closed })
    }
}

impl<K: Key, V: Stored> Incremental<Sliding<K, V>> {
    /// See [`Sliding::of`].
    pub fn of(&mut self, key: &K::Borrowed, time: i64) -> IntoIter<Window> {
        let Spiller { elements, .. } = &mut self.spiller;
        self.store.of_with(key, time, |key, start, copy| {
            each(copy, key, |collection, owner| {
                if let Some(origin) = collection.origin() {
                    elements.copy_all(&owner.prefix(origin), &owner.prefix(start));
                    collection.set_origin(start);
                }
            });
        })
    }

    /// See [`Sliding::update`].
    pub fn update(&mut self, key: &K::Borrowed, window: Window, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        self.spiller.reopen(window);
        let (value, time) = self.store.update_then(key, (window, time), change, |value| {
            self.spiller.settle::<K>((key, time), window.start.0, value);
        });
        (self.spiller.current.as_ref().unwrap_or(value), time)
    }

    /// See [`Sliding::next_final`].
    pub fn next_final(&mut self) -> Option<Final<K::Value, V>> {
        let closed = self.store.next_final()?;
        let key = written::<K>(&mut self.spiller.key, closed.key.borrow());
        Some(Final { value: loaded(closed.value, key, &self.spiller.elements), ..closed })
    }
}

impl<K: Key, V: Stored> Incremental<Sessions<K, V>> {
    /// See [`Sessions::update`]. Must be called after [`Sessions::of`], to complete any merge of sessions.
    pub fn update(&mut self, key: &K::Borrowed, window: Window, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        let (value, time) = self.store.update(key, window, time, |value| {
            change(value);
            self.spiller.settle::<K>((key, time), window.start.0, value);
        });
        (self.spiller.current.as_ref().unwrap_or(value), time)
    }

    /// See [`Sessions::next_final`].
    pub fn next_final(&mut self) -> Option<Final<K::Value, V>> {
        let mut closed = self.store.next_final()?;
        let key = written::<K>(&mut self.spiller.key, closed.key.borrow());
        let value = loaded(closed.value.clone(), key, &self.spiller.elements);
        remove_elements(&mut closed.value, key, &mut self.spiller.elements);
        Some(Final { value, ..closed })
    }
}

impl<K: Key, V: Stored> Aggregation for Table<K, V> {
    const CAN_LOG: bool = true;

    fn fingerprint(&self) -> u32 {
        self.fingerprint().0
    }
}

impl<K: Key, V: Stored> Aggregation for Windows<K, V> {
    const CAN_LOG: bool = true;

    fn fingerprint(&self) -> u32 {
        self.fingerprint().0
    }

    fn after_keep(&mut self, spiller: &mut Spiller<V>) {
        spiller.sweep(self.first_start(), self);
    }
}

impl<K: Key, V: Stored> Aggregation for Sliding<K, V> {
    fn fingerprint(&self) -> u32 {
        self.fingerprint().0
    }

    fn after_keep(&mut self, spiller: &mut Spiller<V>) {
        spiller.sweep(self.first_start(), self);
    }
}

impl<K: Key, V: Stored> Aggregation for Sessions<K, V> {
    fn fingerprint(&self) -> u32 {
        self.fingerprint().0
    }

    fn before_keep(&mut self, spiller: &mut Spiller<V>) {
        while let Some(mut closed) = self.next_final() {
            let key = written::<K>(&mut spiller.key, closed.key.borrow());
            remove_elements(&mut closed.value, key, &mut spiller.elements);
        }
    }
}

impl<S: Readable> Deref for Incremental<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.store
    }
}

impl<S: Readable> DerefMut for Incremental<S> {
    fn deref_mut(&mut self) -> &mut S {
        &mut self.store
    }
}

impl<S: Aggregation<Kept: Stored>> Readable for Incremental<S> {
    type Key = S::Key;
    type Kept = S::Kept;
    type Span = S::Span;

    fn keys(&self, visit: &mut dyn FnMut(&[u8], S::Span)) {
        self.store.keys(visit);
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, S::Span, S::Kept>) {
        let elements = &self.spiller.elements;
        if elements.is_unused() {
            return self.store.values(key, visit);
        }
        self.store.values(key, &mut |span, value, time| {
            visit(span, value.map(|value| loaded(value.clone(), key, elements)).as_ref(), time);
        });
    }
}

impl<S: Aggregation<Kept: Stored>> Operator for Incremental<S> {
    const LOADS_IN_BULK: bool = true;

    fn inner(&self) -> &impl Store {
        &self.store
    }

    fn inner_mut(&mut self) -> &mut impl Store {
        &mut self.store
    }

    fn layout(&self) -> Option<KeyLayout> {
        self.store.key_layout()
    }

    fn commit_record(&mut self) {
        if self.spiller.elements.is_unused() {
            return self.store.keep();
        }
        self.store.before_keep(&mut self.spiller);
        self.store.keep();
        self.store.after_keep(&mut self.spiller);
        self.spiller.elements.commit();
    }

    fn retain_formats(&mut self) {
        self.spiller.logs.starts_none = true;
    }

    fn rollback_record(&mut self) {
        self.spiller.elements.rollback();
        self.store.undo();
    }

    fn emit_changes(&mut self, sink: ChangeSink<'_>) {
        // The accumulators come last, because `plan` looks for a fingerprint at the end of a changelog.
        self.spiller.elements.changes(self.time(), sink);
        self.store.changes(sink);
    }

    fn emit_uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.spiller.elements.uncommitted(self.time(), sink);
        self.store.uncommitted(sink);
    }

    fn emit_all(&mut self, sink: ChangeSink<'_>) {
        self.spiller.elements.emit_all(sink);
        self.store.all(sink);
    }

    fn restore_record(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        if !ElementStore::owns(key) {
            return self.store.restore(key, value, time);
        }
        self.spiller.elements.restore(key, value);
        self.spiller.swept = (i64::MIN, Vec::new());
        Ok(())
    }

    fn load_entry(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        if ElementStore::owns(key) { self.restore(key, Some(value), time) } else { self.store.load(key, value, time) }
    }

    fn changelog_len(&self) -> usize {
        self.store.len() + self.spiller.elements.len()
    }

    fn attach_disk(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        self.spiller.elements.attach(&disk)?;
        self.store.attach(disk)
    }

    fn write_checkpoint(&mut self) {
        self.spiller.elements.checkpoint();
        self.store.checkpoint();
    }
}

impl<S: Aggregation<Kept: Stored>> Store for Incremental<S> {
    store_methods!();
}

#[cfg(test)]
mod tests;
