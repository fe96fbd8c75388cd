//! An ordered store of the elements of large collections, in memory or on disk.
//!
//! An accumulator that has outgrown one changelog record moves its collection here, and retains only a summary. The
//! elements are written to the accumulator's changelog under reserved keys, so an update writes only changed elements.

mod index;

use std::borrow::Cow;
use std::collections::btree_map::{BTreeMap, Entry};
use std::fmt;
use std::iter::from_fn;
use std::ops::Bound;

use topology_codec::Cursor;
use topology_codec::state_schema::ELEMENT_KEY;

use super::disk::{Disk, ELEMENTS, ENTRIES, MAX_NAME};
use super::small_key::SmallKey;
use super::store::{ChangeSink, IncompatibleState, StateFingerprint};
pub(crate) use index::HashIndex;
use index::IndexCache;

/// The fingerprint of the summary on disk. It is constant, because elements are discarded with their accumulators.
const SUMMARY: StateFingerprint = StateFingerprint(1);

/// The element values by name. Values are never empty, because a snapshot encodes a tombstone as an empty value.
#[doc(hidden)]
#[derive(Default)]
pub struct ElementStore {
    /// The elements that have been written to the changelog.
    logged: Backend,
    /// The changes since the last write to the changelog.
    changed: BTreeMap<Vec<u8>, Change>,
    /// The previous entry in `changed` for each change of the record in flight, oldest first.
    undo_log: Vec<(Vec<u8>, Option<Change>)>,
    len: usize,
    indexes: IndexCache,
}

enum Backend {
    Memory(BTreeMap<Box<[u8]>, SmallKey>),
    Disk { store: Disk, entries: Disk },
}

struct Change {
    value: Option<Vec<u8>>,
    /// Whether the changelog has a value for the name.
    is_logged: bool,
}

/// A name and its value.
pub(crate) type Element = (Vec<u8>, Vec<u8>);

impl ElementStore {
    pub(crate) fn owns(key: &[u8]) -> bool {
        key.starts_with(ELEMENT_KEY)
    }

    /// The element name in a changelog key.
    pub(crate) fn name_of(key: &[u8]) -> Option<&[u8]> {
        key.strip_prefix(ELEMENT_KEY)
    }

    /// Extracts the accumulator's key from the changelog key of an element. In the element's name, an 8-byte window
    /// start precedes that key.
    pub(crate) fn record_key(key: &[u8]) -> Option<&[u8]> {
        Cursor::new(Self::name_of(key)?.get(size_of::<i64>()..)?).byte_slice().ok()
    }

    pub(crate) fn get(&self, name: &[u8]) -> Option<Cow<'_, [u8]>> {
        self.changed
            .get(name)
            .map_or_else(|| self.logged.get(name), |change| change.value.as_deref().map(Cow::Borrowed))
    }

    /// Sets or removes an element. The caller passes in `existed` whether [`get`](Self::get) would find the element.
    pub(crate) fn set(&mut self, name: Vec<u8>, value: Option<Vec<u8>>, existed: bool) {
        self.indexes.invalidate(&name);
        let before = match self.changed.entry(name.clone()) {
            Entry::Occupied(mut entry) => Some(entry.insert(Change { value, is_logged: entry.get().is_logged })),
            Entry::Vacant(entry) => {
                entry.insert(Change { value, is_logged: existed });
                None
            }
        };
        self.undo_log.push((name, before));
    }

    /// The elements whose names start with `prefix`, in order, from the name `first` on.
    pub(crate) fn scan<'a>(&'a self, prefix: &'a [u8], first: &'a [u8]) -> impl Iterator<Item = Element> + 'a {
        let changed = self.changed.range::<[u8], _>((Bound::Included(first), Bound::Unbounded));
        let mut changed = changed.take_while(|(name, _)| name.starts_with(prefix)).peekable();
        let mut logged = self.logged.scan(prefix, first).peekable();
        let merged = from_fn(move || {
            if let Some(element) = logged.next_if(|(name, _)| changed.peek().is_none_or(|(next, _)| name < *next)) {
                return Some(Some(element));
            }
            let (name, change) = changed.next()?;
            logged.next_if(|(replaced, _)| replaced == name);
            Some(change.value.clone().map(|value| (name.clone(), value)))
        });
        merged.flatten()
    }

    /// Visits the values of the elements whose names start with `prefix`, in any order.
    pub(crate) fn each_value(&self, prefix: &[u8], mut visit: impl FnMut(&[u8])) {
        let next_change = self.changed.range::<[u8], _>((Bound::Included(prefix), Bound::Unbounded)).next();
        let is_unchanged = next_change.is_none_or(|(name, _)| !name.starts_with(prefix));
        match &self.logged {
            Backend::Disk { entries, .. } if is_unchanged && prefix.len() <= MAX_NAME => {
                entries.scan(prefix).for_each(|(_, value)| visit(&value));
            }
            _ => self.scan(prefix, prefix).for_each(|(_, value)| visit(&value)),
        }
    }

    /// Removes and returns the elements whose names start with `prefix`.
    pub(crate) fn take(&mut self, prefix: &[u8]) -> Vec<Element> {
        let all: Vec<Element> = self.scan(prefix, prefix).collect();
        all.iter().for_each(|(name, _)| self.set(name.clone(), None, true));
        all
    }

    /// Copies the elements whose names start with `from` to unused names that start with `to`.
    pub(crate) fn copy_all(&mut self, from: &[u8], to: &[u8]) {
        let all: Vec<Element> = self.scan(from, from).collect();
        all.into_iter().for_each(|(name, value)| self.set([to, &name[from.len()..]].concat(), Some(value), false));
    }

    /// Removes the elements whose names start with `prefix`, without holding their values in memory.
    pub(crate) fn remove_all(&mut self, prefix: &[u8]) {
        let names: Vec<Vec<u8>> = self.scan(prefix, prefix).map(|(name, _)| name).collect();
        names.into_iter().for_each(|name| self.set(name, None, true));
    }

    /// Takes the index of the elements under `prefix` from the cache.
    pub(crate) fn take_index(&mut self, prefix: &[u8]) -> Option<HashIndex> {
        self.indexes.take(prefix)
    }

    /// Caches an index until one of its elements changes, or until a store on disk needs the memory.
    pub(crate) fn cache_index(&mut self, index: HashIndex) {
        let limit = if let Backend::Disk { store, .. } = &self.logged { store.cache_limit() / 2 } else { usize::MAX };
        self.indexes.insert(index, limit);
    }

    /// How many elements the changelog has.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Whether the store is known to have no elements.
    pub(crate) fn is_unused(&self) -> bool {
        self.len == 0 && self.changed.is_empty()
    }

    pub(crate) fn commit(&mut self) {
        self.undo_log.clear();
    }

    pub(crate) fn rollback(&mut self) {
        while let Some((name, before)) = self.undo_log.pop() {
            self.indexes.invalidate(&name);
            match before {
                Some(change) => self.changed.insert(name, change),
                None => self.changed.remove(&name),
            };
        }
    }

    /// Emits the values that the record in flight has set.
    pub(crate) fn uncommitted(&self, time: i64, sink: ChangeSink<'_>) {
        for (name, _) in &self.undo_log {
            if let Some(value) = self.changed.get(name).and_then(|change| change.value.as_deref()) {
                sink(&[ELEMENT_KEY, name].concat(), Some(value), time);
            }
        }
    }

    /// Emits every element that changed since the last call.
    pub(crate) fn changes(&mut self, time: i64, sink: ChangeSink<'_>) {
        self.commit();
        for (name, Change { value, is_logged }) in std::mem::take(&mut self.changed) {
            if value.is_some() || is_logged {
                self.log(&name, value.as_deref(), is_logged);
                sink(&[ELEMENT_KEY, &name].concat(), value.as_deref(), time);
            }
        }
    }

    /// Emits every element that the changelog has, unless the store is on disk.
    pub(crate) fn emit_all(&self, sink: ChangeSink<'_>) {
        if let Backend::Memory(all) = &self.logged {
            all.iter().for_each(|(name, value)| sink(&[ELEMENT_KEY, name].concat(), Some(value), 0));
        }
    }

    /// Applies a changelog record whose key it [owns](Self::owns).
    pub(crate) fn restore(&mut self, key: &[u8], value: Option<&[u8]>) {
        let name = &key[ELEMENT_KEY.len()..];
        self.indexes.invalidate(name);
        let existed = self.logged.get(name).is_some();
        if existed || value.is_some() {
            self.log(name, value, existed);
        }
    }

    /// See [`Store::attach`](super::store::Store::attach).
    pub(crate) fn attach(&mut self, disk: &Disk) -> Result<(), IncompatibleState> {
        let store = disk.section(&[ELEMENTS]);
        let len: Option<i64> = store.summary(SUMMARY)?;
        self.len = len.unwrap_or_default().try_into().map_err(|_| IncompatibleState)?;
        self.logged = Backend::Disk { entries: store.section(&[ENTRIES]), store };
        Ok(())
    }

    /// See [`Store::checkpoint`](super::store::Store::checkpoint).
    pub(crate) fn checkpoint(&self) {
        if let Backend::Disk { store, .. } = &self.logged {
            store.write_summary(SUMMARY, &i64::try_from(self.len).unwrap_or(i64::MAX));
        }
    }

    fn log(&mut self, name: &[u8], value: Option<&[u8]>, existed: bool) {
        self.len = (self.len + usize::from(value.is_some())).saturating_sub(usize::from(existed));
        match (&mut self.logged, value) {
            (Backend::Memory(all), Some(value)) => drop(all.insert(name.into(), value.into())),
            (Backend::Memory(all), None) => drop(all.remove(name)),
            (Backend::Disk { entries, .. }, Some(value)) => entries.put(&entries.name(name), value),
            (Backend::Disk { entries, .. }, None) => entries.remove(&entries.name(name)),
        }
    }
}

impl Default for Backend {
    fn default() -> Self {
        Self::Memory(BTreeMap::new())
    }
}

impl Backend {
    fn get(&self, name: &[u8]) -> Option<Cow<'_, [u8]>> {
        match self {
            Self::Memory(all) => all.get(name).map(|value| Cow::Borrowed(&**value)),
            Self::Disk { entries, .. } => entries.get(&entries.name(name)).map(|value| Cow::Owned(value.to_vec())),
        }
    }

    fn scan<'a>(&'a self, prefix: &'a [u8], first: &'a [u8]) -> Box<dyn Iterator<Item = Element> + 'a> {
        let entries = match self {
            Self::Memory(all) => {
                let tail = all.range::<[u8], _>((Bound::Included(first), Bound::Unbounded));
                let within = tail.take_while(|(name, _)| name.starts_with(prefix));
                return Box::new(within.map(|(name, value)| (name.to_vec(), value.to_vec())));
            }
            Self::Disk { entries, .. } => entries,
        };
        let mut local = entries.scan_from(sorted_part(prefix), sorted_part(first)).peekable();
        // On disk, long names with a common prefix are adjacent, but not sorted.
        let runs = from_fn(move || {
            let mut run = vec![local.next()?];
            while let Some(next) = local.next_if(|(name, _)| sorted_part(name) == sorted_part(&run[0].0)) {
                run.push(next);
            }
            let mut run: Vec<Element> =
                run.into_iter().map(|(name, value)| (entries.key_of(&name).into_owned(), value.to_vec())).collect();
            run.sort_unstable();
            Some(run)
        });
        Box::new(runs.flatten().filter(move |(name, _)| name.starts_with(prefix) && name.as_slice() >= first))
    }
}

/// The part of a name that determines its position on disk.
fn sorted_part(name: &[u8]) -> &[u8] {
    &name[..name.len().min(MAX_NAME)]
}

impl fmt::Debug for ElementStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ElementStore").field("len", &self.len).finish_non_exhaustive()
    }
}
