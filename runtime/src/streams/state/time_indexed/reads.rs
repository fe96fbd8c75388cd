//! Reads a time-indexed store. On disk, a read first loads the entries that it needs into the cache.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use topology_codec::{Decode, Encode};

use super::{Entry, SortKey, TimeIndexedStore, entry};
use crate::streams::state::disk;

/// Which entries of a range are needed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needed {
    All,
    First,
    Last,
}

impl<P: SortKey, V: Encode + Decode + Clone> TimeIndexedStore<P, V> {
    pub(crate) fn get(&mut self, key: &[u8], sort_key: P) -> Option<(&V, i64)> {
        self.fetch_one(key, sort_key);
        let entry = self.cached(key, sort_key)?;
        entry.value.as_ref().map(|value| (value, entry.time))
    }

    /// The values of a key in a range of sort keys, in order, each with its timestamp.
    pub(crate) fn range(
        &mut self,
        key: &[u8],
        sort_keys: RangeInclusive<P>,
    ) -> impl DoubleEndedIterator<Item = (P, &V, i64)> + use<'_, P, V> {
        self.fetch(key, sort_keys.clone(), Needed::All);
        self.cached_range(key, sort_keys)
    }

    /// The first value of a [`range`](Self::range).
    pub(crate) fn first(&mut self, key: &[u8], sort_keys: RangeInclusive<P>) -> Option<(P, &V, i64)> {
        self.fetch(key, sort_keys.clone(), Needed::First);
        self.cached_range(key, sort_keys).next()
    }

    /// The last value of a [`range`](Self::range).
    pub(crate) fn last(&mut self, key: &[u8], sort_keys: RangeInclusive<P>) -> Option<(P, &V, i64)> {
        self.fetch(key, sort_keys.clone(), Needed::Last);
        self.cached_range(key, sort_keys).next_back()
    }

    /// Visits the values of a [`range`](Self::range) without caching them. `sort_keys` must not be empty.
    pub(crate) fn peek(&self, key: &[u8], sort_keys: RangeInclusive<P>, mut visit: impl FnMut(P, &V, i64)) {
        let on_disk = self.backing.iter().flat_map(|backing| backing.range(key, sort_keys.clone()));
        let uncached = on_disk.filter(|(sort_key, _)| self.cached(key, *sort_key).is_none());
        let uncached: Vec<_> =
            uncached.filter_map(|(sort_key, record)| Some((sort_key, self.decode(&record)?))).collect();
        let uncached = uncached.iter().map(|(sort_key, (value, time))| (*sort_key, (value, *time)));
        let cached = self.cached_range(key, sort_keys.clone()).map(|(sort_key, value, time)| (sort_key, (value, time)));
        let all: BTreeMap<P, (&V, i64)> = uncached.chain(cached).collect();
        all.into_iter().for_each(|(sort_key, (value, time))| visit(sort_key, value, time));
    }

    /// Visits the key, the sort key and the timestamp of every value.
    pub(crate) fn each(&self, mut visit: impl FnMut(&[u8], P, i64)) {
        for (key_id, sort_key, entry) in self.entries.all().filter(|(.., entry)| entry.value.is_some()) {
            visit(self.interner.key(key_id), sort_key, entry.time);
        }
        for (key, sort_key, record) in self.backing.iter().flat_map(|backing| backing.all()) {
            if self.cached(&key, sort_key).is_none()
                && let Some((_, time)) = self.decode(&record)
            {
                visit(&key, sort_key, time);
            }
        }
    }

    fn cached(&self, key: &[u8], sort_key: P) -> Option<&Entry<V>> {
        self.entries.get((self.interner.find(key)?, sort_key))
    }

    fn cached_range(
        &self,
        key: &[u8],
        sort_keys: RangeInclusive<P>,
    ) -> impl DoubleEndedIterator<Item = (P, &V, i64)> + use<'_, P, V> {
        let range = self.interner.find(key).map(|key_id| {
            let entries = self.entries.range(key_id, sort_keys);
            entries.filter_map(|(sort_key, entry)| Some((sort_key, entry.value.as_ref()?, entry.time)))
        });
        range.into_iter().flatten()
    }

    #[inline]
    pub(super) fn fetch_one(&mut self, key: &[u8], sort_key: P) {
        if self.backing.is_some() && self.cached(key, sort_key).is_none() {
            self.fetch(key, sort_key..=sort_key, Needed::All);
        }
    }

    /// Loads entries from the disk into the cache. Cached entries, including deletions, are newer and are retained.
    #[inline]
    pub(super) fn fetch(&mut self, key: &[u8], sort_keys: RangeInclusive<P>, needed: Needed) {
        let Some(backing) = &mut self.backing else { return };
        let mut candidates = backing.candidates(key, sort_keys);
        while let Some((sort_key, record)) =
            if needed == Needed::Last { candidates.next_back() } else { candidates.next() }
        {
            let has_value = match self.cached(key, sort_key) {
                Some(entry) => entry.value.is_some(),
                None => self.load(key, sort_key, record).is_some(),
            };
            if has_value && needed != Needed::All {
                break;
            }
        }
    }

    fn load(&mut self, key: &[u8], sort_key: P, record: Option<disk::Slice>) -> Option<()> {
        let backing = self.backing.as_mut()?;
        let record = record.or_else(|| backing.store.check(backing.get(key, sort_key)))?;
        backing.cached_bytes += disk::cached_size::<(P, Entry<V>)>(record.len());
        let (value, time) = self.decode(&record)?;
        let (_, entry) = entry(&mut self.entries, &mut self.interner, key, sort_key);
        *entry = Entry { value: Some(value), time, is_changed: false, is_logged: true };
        Some(())
    }

    /// The value and the timestamp of a record on disk.
    pub(super) fn decode(&self, record: &[u8]) -> Option<(V, i64)> {
        let read = disk::read_timestamped::<(i64, V)>(self.fingerprint, record);
        let ((age, value), time) = self.backing.as_ref()?.store.check(read)?;
        Some((value, time.saturating_sub(age)))
    }
}
