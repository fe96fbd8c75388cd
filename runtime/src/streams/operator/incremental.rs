//! The store of an aggregation whose accumulators hold collections, such as the values of `count_distinct`.
//!
//! It adds an element store to a table, to windows or to sessions, so that a record costs the same however many values its key has.
//! Sliding windows are not supported, because each starts as a copy of another.

use std::borrow::Borrow as _;
use std::ops::{Deref, DerefMut};

use topology_codec::{Decode, Encode};

use super::aggregate::{Accumulator, Collection, Owner};
use super::change::Change;
use super::sessions::Sessions;
use super::table::{Table, written};
use super::window::Window;
use super::windowed::{Final, Windows};
use crate::streams::state::disk::{Disk, from_sortable, sortable};
use crate::streams::state::elements::ElementStore;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{ChangeSink, IncompatibleState, Readable, See, Store};

/// The origin of the collections of an aggregation without windows.
const NO_WINDOW: i64 = 0;

/// A store of accumulators that spills their large collections. It has the methods of that store.
#[derive(Debug)]
pub struct Incremental<S: Readable> {
    store: S,
    spiller: Spiller<S::Kept>,
}

/// The elements of the collections of one store.
#[doc(hidden)]
#[derive(Debug)]
pub struct Spiller<V> {
    elements: ElementStore,
    /// Whether an update returns an accumulator whose lists can be read.
    is_eager: bool,
    /// Copies with their lists loaded, if they have spilled lists: of the accumulator that was last returned, and of the one that it
    /// replaced.
    current: Option<V>,
    previous: Option<V>,
    /// The latest event time of an update, which is the timestamp of elements in the changelog.
    time: i64,
    /// A window start, and the rest of a name. No closed window has elements before that position.
    swept: (i64, Vec<u8>),
    /// A reusable buffer for the current key.
    key: Vec<u8>,
}

/// A store that an [`Incremental`] can wrap. Only the stores of this crate implement it.
pub trait Aggregation: Readable {
    /// Removes the elements of the accumulators that are about to be deleted, while a record is in flight.
    #[doc(hidden)]
    fn before_keep(&mut self, _spiller: &mut Spiller<Self::Kept>) {}

    /// Removes the elements of the accumulators that have been deleted.
    #[doc(hidden)]
    fn after_keep(&mut self, _spiller: &mut Spiller<Self::Kept>) {}
}

/// What the stores require of an accumulator.
pub trait Stored: Accumulator + Encode + Decode + Default + Send + Sync + std::fmt::Debug {}

impl<V: Accumulator + Encode + Decode + Default + Send + Sync + std::fmt::Debug> Stored for V {}

impl<S: Aggregation> Incremental<S> {
    /// Wraps an empty store.
    pub fn new(store: S) -> Self {
        let (elements, key) = (ElementStore::default(), Vec::new());
        let (time, swept) = (i64::MIN, (i64::MIN, Vec::new()));
        let spiller = Spiller { elements, is_eager: true, current: None, previous: None, time, swept, key };
        Self { store, spiller }
    }

    /// Declares that only the final results of windows are read, so an update need not load the lists of `collect`.
    #[must_use]
    pub fn emitting_final(mut self) -> Self {
        self.spiller.is_eager = false;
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

    /// See [`Table::previous`].
    pub fn previous(&self) -> Option<&V> {
        self.spiller.previous.as_ref().or(self.store.previous())
    }

    /// See [`Table::row`].
    pub fn row(&mut self, key: &K::Borrowed) -> Option<(&V, i64)> {
        let (value, time) = self.store.row(key)?;
        let Spiller { elements, current, key: buffer, .. } = &mut self.spiller;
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
        if window.start.0 < self.spiller.swept.0 {
            self.spiller.swept = (window.start.0, Vec::new());
        }
        let (value, time) = self.store.update(key, window, time, |value| {
            change(value);
            self.spiller.settle::<K>((key, time), window.start.0, value);
        });
        (self.spiller.current.as_ref().unwrap_or(value), time)
    }

    /// See [`Windows::next_final`].
    pub fn next_final(&mut self) -> Option<Final<K::Value, V>> {
        let closed = self.store.next_final()?;
        let key = written::<K>(&mut self.spiller.key, closed.key.borrow());
        Some(Final { value: loaded(closed.value, key, &self.spiller.elements), ..closed })
    }
}

impl<K: Key, V: Stored> Incremental<Sessions<K, V>> {
    /// See [`Sessions::update`]. It must follow [`Sessions::of`], because it completes a merge.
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

impl<K: Key, V: Stored> Aggregation for Table<K, V> {}

impl<K: Key, V: Stored> Aggregation for Windows<K, V> {
    fn after_keep(&mut self, Spiller { elements, swept, .. }: &mut Spiller<V>) {
        let end = self.first_start().unwrap_or(i64::MAX);
        if swept.0 >= end {
            return;
        }
        let (limit, first) = (self.limit(0), [&sortable(swept.0), &swept.1[..]].concat());
        let closed = elements.scan(&[], &first).map(|(name, _)| name).take_while(|name| name[..] < sortable(end)[..]);
        let names: Vec<Vec<u8>> = closed.take(limit).collect();
        if names.len() < limit {
            *swept = (end, Vec::new());
        } else if let Some((start, rest)) = names.last().and_then(|name| name.split_first_chunk()) {
            *swept = (from_sortable(*start), rest.to_vec());
        }
        self.limit(limit - names.len());
        names.into_iter().for_each(|name| elements.set(name, None, true));
    }
}

impl<K: Key, V: Stored> Aggregation for Sessions<K, V> {
    fn before_keep(&mut self, spiller: &mut Spiller<V>) {
        while let Some(mut closed) = self.next_final() {
            let key = written::<K>(&mut spiller.key, closed.key.borrow());
            remove_elements(&mut closed.value, key, &mut spiller.elements);
        }
    }
}

impl<V: Accumulator> Spiller<V> {
    /// Changes an accumulator of a table, whose previous result may have to be retracted.
    fn update_row<K: Key>(&mut self, (key, time): (&K::Borrowed, i64), value: &mut V, change: impl FnOnce(&mut V)) {
        let bytes = written::<K>(&mut self.key, key);
        self.previous = is_partial(value).then(|| loaded(value.clone(), bytes, &self.elements));
        change(value);
        self.settle::<K>((key, time), NO_WINDOW, value);
    }

    fn settle<K: Key>(&mut self, (key, time): (&K::Borrowed, i64), origin: i64, value: &mut V) {
        let key = written::<K>(&mut self.key, key);
        each(value, key, |collection, owner| collection.settle(owner, origin, &mut self.elements));
        self.current = (self.is_eager && is_partial(value)).then(|| loaded(value.clone(), key, &self.elements));
        self.time = self.time.max(time);
    }
}

fn each(value: &mut impl Accumulator, key: &[u8], mut visit: impl FnMut(&mut dyn Collection, Owner<'_>)) {
    let mut owner = Owner { key, position: 0 };
    value.collections(&mut |collection| {
        visit(collection, owner);
        owner.position += 1;
    });
}

fn is_partial(value: &mut impl Accumulator) -> bool {
    let mut is_partial = false;
    value.collections(&mut |collection| is_partial |= collection.is_partial());
    is_partial
}

fn loaded<V: Accumulator>(mut value: V, key: &[u8], elements: &ElementStore) -> V {
    each(&mut value, key, |collection, owner| collection.load(owner, elements));
    value
}

fn remove_elements(value: &mut impl Accumulator, key: &[u8], elements: &mut ElementStore) {
    each(value, key, |collection, owner| {
        collection.origin().into_iter().for_each(|origin| elements.remove_all(&owner.prefix(origin)));
    });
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

    fn values(&self, key: &[u8], visit: See<'_, S::Span, S::Kept>) {
        let elements = &self.spiller.elements;
        if elements.is_unused() {
            return self.store.values(key, visit);
        }
        self.store.values(key, &mut |span, value, time| {
            visit(span, value.map(|value| loaded(value.clone(), key, elements)).as_ref(), time);
        });
    }
}

impl<S: Aggregation<Kept: Stored>> Store for Incremental<S> {
    fn keep(&mut self) {
        if self.spiller.elements.is_unused() {
            return self.store.keep();
        }
        self.store.before_keep(&mut self.spiller);
        self.store.keep();
        self.store.after_keep(&mut self.spiller);
        self.spiller.elements.keep();
    }

    fn undo(&mut self) {
        self.spiller.elements.undo();
        self.store.undo();
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        // The accumulators come last, because `plan` looks for a fingerprint at the end of a changelog.
        self.spiller.elements.changes(self.time(), sink);
        self.store.changes(sink);
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.spiller.elements.uncommitted(self.time(), sink);
        self.store.uncommitted(sink);
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        self.spiller.elements.emit_all(sink);
        self.store.all(sink);
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        if !ElementStore::owns(key) {
            return self.store.restore(key, value, time);
        }
        self.spiller.elements.restore(key, value);
        self.spiller.swept = (i64::MIN, Vec::new());
        Ok(())
    }

    fn expect(&mut self, keys: usize) {
        self.store.expect(keys);
    }

    fn load(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        if ElementStore::owns(key) { self.restore(key, Some(value), time) } else { self.store.load(key, value, time) }
    }

    fn loaded(&mut self) {
        self.store.loaded();
    }

    fn has_dated_values(&self) -> bool {
        self.store.has_dated_values()
    }

    fn is_on_disk(&self) -> bool {
        self.store.is_on_disk()
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        self.spiller.elements.attach(&disk)?;
        self.store.attach(disk)
    }

    fn key_layout(&self) -> Option<KeyLayout> {
        self.store.key_layout()
    }

    fn checkpoint(&mut self) {
        self.spiller.elements.checkpoint();
        self.store.checkpoint();
    }

    fn has_clock(&self) -> bool {
        self.store.has_clock()
    }

    fn now(&self) -> Option<i64> {
        self.store.now()
    }

    fn advance(&mut self, watermark: i64) {
        self.store.advance(watermark);
    }

    fn reset_clock(&mut self, watermark: i64) {
        self.store.reset_clock(watermark);
    }

    fn limit(&mut self, entries: usize) -> usize {
        self.store.limit(entries)
    }

    fn due(&self) -> Option<i64> {
        self.store.due()
    }

    fn len(&self) -> usize {
        self.store.len()
    }

    fn logged_len(&self) -> usize {
        self.store.len() + self.spiller.elements.len()
    }
}

#[cfg(test)]
mod tests;
