//! Moves the collections of accumulators into an element store, loads them again, and removes them with their windows.

use crate::streams::operator::aggregate::{Accumulator, Collection, DistinctLogs, Owner};
use crate::streams::operator::table::written;
use crate::streams::operator::window::Window;
use crate::streams::state::disk::{from_sortable, sortable};
use crate::streams::state::elements::ElementStore;
use crate::streams::state::key::Key;
use crate::streams::state::store::Store;

/// The origin of the collections of an aggregation without windows.
const NO_WINDOW: i64 = 0;

/// The elements of the collections of one store.
#[doc(hidden)]
#[derive(Debug)]
pub struct Spiller<V> {
    pub(super) elements: ElementStore,
    pub(super) logs: DistinctLogs,
    fingerprint: u32,
    /// Whether an update loads the spilled lists of the accumulator that it returns.
    pub(super) is_eager: bool,
    /// Whether the accumulators have lists, without which a read needs no copy; `None` until the first read.
    pub(super) has_lists: Option<bool>,
    /// Copies of the accumulator that was last returned, and of the accumulator that it replaced, with their lists
    /// loaded. `None` for an accumulator without spilled lists.
    pub(super) current: Option<V>,
    pub(super) previous: Option<V>,
    /// The latest event time of an update, which is the timestamp of elements in the changelog.
    pub(super) time: i64,
    /// Where the next sweep starts: a window start, and the rest of an element name. Earlier elements are removed.
    pub(super) swept: (i64, Vec<u8>),
    /// A reusable buffer for the current key.
    pub(super) key: Vec<u8>,
}

impl<V: Accumulator> Spiller<V> {
    pub(super) fn new(fingerprint: u32) -> Self {
        let (elements, key, swept) = (ElementStore::default(), Vec::new(), (i64::MIN, Vec::new()));
        let logs = DistinctLogs::default();
        Self {
            elements,
            logs,
            fingerprint,
            is_eager: true,
            has_lists: None,
            current: None,
            previous: None,
            time: i64::MIN,
            swept,
            key,
        }
    }

    /// Moves the sweep position back to a window that may get new elements.
    pub(super) fn reopen(&mut self, window: Window) {
        if window.start.0 < self.swept.0 {
            self.swept = (window.start.0, Vec::new());
        }
    }

    /// Removes the elements of the windows that start before `first_start`, as many as the limit of `store` allows.
    pub(super) fn sweep(&mut self, first_start: Option<i64>, store: &mut dyn Store) {
        let (Self { elements, swept, .. }, end) = (self, first_start.unwrap_or(i64::MAX));
        if swept.0 >= end {
            return;
        }
        let (limit, first) = (store.limit(0), [&sortable(swept.0), &swept.1[..]].concat());
        let closed = elements.scan(&[], &first).map(|(name, _)| name).take_while(|name| name[..] < sortable(end)[..]);
        let names: Vec<Vec<u8>> = closed.take(limit).collect();
        if names.len() < limit {
            *swept = (end, Vec::new());
        } else if let Some((start, rest)) = names.last().and_then(|name| name.split_first_chunk()) {
            *swept = (from_sortable(*start), rest.to_vec());
        }
        store.limit(limit - names.len());
        names.into_iter().for_each(|name| elements.set(name, None, true));
    }

    /// Updates an accumulator of a table, and saves its old value in `previous` for the retraction.
    pub(super) fn update_row<K: Key>(
        &mut self,
        (key, time): (&K::Borrowed, i64),
        value: &mut V,
        change: impl FnOnce(&mut V),
    ) {
        let bytes = written::<K>(&mut self.key, key);
        self.previous = is_partial(value).then(|| loaded(value.clone(), bytes, &self.elements));
        change(value);
        self.settle::<K>((key, time), NO_WINDOW, value);
    }

    /// Removes the elements of an accumulator that its store no longer has.
    pub(super) fn remove<K: Key>(&mut self, key: &K::Borrowed, value: Option<V>) {
        if let Some(mut value) = value {
            remove_elements(&mut value, written::<K>(&mut self.key, key), &mut self.elements);
        }
    }

    pub(super) fn settle<K: Key>(&mut self, (key, time): (&K::Borrowed, i64), origin: i64, value: &mut V) {
        let (key, fingerprint) = (written::<K>(&mut self.key, key), self.fingerprint);
        self.logs.settle(value, (key, origin), &mut self.elements);
        each(value, key, |collection, owner| {
            collection.settle(Owner { fingerprint, ..owner }, origin, &mut self.elements);
        });
        self.current = (self.is_eager && is_partial(value)).then(|| loaded(value.clone(), key, &self.elements));
        self.time = self.time.max(time);
    }
}

pub(super) fn each(value: &mut impl Accumulator, key: &[u8], mut visit: impl FnMut(&mut dyn Collection, Owner<'_>)) {
    let mut owner = Owner { key, position: 0, fingerprint: 0 };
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

pub(super) fn has_list<V: Accumulator + Default>() -> bool {
    let mut has_list = false;
    V::default().collections(&mut |collection| has_list |= collection.is_list());
    has_list
}

pub(super) fn loaded<V: Accumulator>(mut value: V, key: &[u8], elements: &ElementStore) -> V {
    each(&mut value, key, |collection, owner| collection.load(owner, elements));
    value
}

pub(super) fn remove_elements(value: &mut impl Accumulator, key: &[u8], elements: &mut ElementStore) {
    each(value, key, |collection, owner| {
        collection.origin().into_iter().for_each(|origin| elements.remove_all(&owner.prefix(origin)));
    });
}
