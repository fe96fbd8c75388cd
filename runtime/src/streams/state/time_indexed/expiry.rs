//! Finds the values of a time-indexed store that are due.

use std::ops::RangeInclusive;

use topology_codec::{Decode, Encode};

use super::backing::split;
use super::reads::Needed;
use super::{KeyId, SortKey, TimeIndexedStore, UndoEntry};
use crate::streams::state::disk::time_index;

#[derive(Debug)]
pub(crate) struct Due<'a, P, V> {
    pub(crate) key: &'a [u8],
    pub(crate) sort_key: P,
    pub(crate) value: &'a V,
    pub(crate) time: i64,
}

impl<P: SortKey, V: Encode + Decode + Clone> TimeIndexedStore<P, V> {
    /// A lower bound for the earliest due time at or after `from`.
    pub(crate) fn first_due(&self, from: i64) -> Option<i64> {
        let first = match &self.backing {
            _ if self.len == 0 => return None,
            None if from == i64::MIN => self.order.first(),
            None => self.order.range((from, 0, P::NOWHERE)..).next(),
            Some(backing) if from == i64::MIN => return backing.index.first(),
            Some(backing) => return backing.index.seek(&time_index::first_at(from)).map(|(due, _)| due),
        };
        first.map(|(due, ..)| *due)
    }

    /// Removes and returns the next value that is due before `horizon`.
    pub(crate) fn next_due(&mut self, horizon: i64) -> Option<Due<'_, P, V>> {
        while let Some((due, id, time)) = self.pop(|due| due < horizon) {
            let later = (self.due)(id.1, time);
            // An update has postponed the value's due time, so other values may be due first.
            if later > due {
                self.schedule(later, id);
                continue;
            }
            self.expire(id);
            let value = self.before.last().and_then(|before| before.value.as_ref());
            let value = value.expect("the value was just pushed to the undo log");
            return Some(Due { key: self.interner.key(id.0), sort_key: id.1, value, time });
        }
        None
    }

    /// Adds a cached entry to the time index.
    #[inline]
    pub(super) fn schedule(&mut self, due: i64, (key_id, sort_key): (KeyId, P)) {
        match &mut self.backing {
            None => drop(self.order.insert((due, key_id, sort_key))),
            Some(backing) => backing.schedule(due, self.interner.key(key_id), sort_key),
        }
    }

    /// Removes due items from the front of the time index until one has a value. Returns its due time, the id of its
    /// entry, which is now cached, and the entry's timestamp.
    #[inline]
    fn pop(&mut self, is_due: impl Fn(i64) -> bool) -> Option<(i64, (KeyId, P), i64)> {
        loop {
            let (due, id) = if let Some(backing) = &mut self.backing {
                backing.index.first().filter(|due| is_due(*due))?;
                self.limit = self.limit.checked_sub(1)?;
                let (due, full_key) = backing.index.pop_first()?;
                (due, self.locate(&full_key))
            } else {
                self.order.first().filter(|(due, ..)| is_due(*due))?;
                self.limit = self.limit.checked_sub(1)?;
                self.order.pop_first().map(|(due, key_id, sort_key)| (due, Some((key_id, sort_key))))?
            };
            let entry = id.and_then(|id| self.entries.get(id)).filter(|entry| entry.value.is_some());
            if let Some((id, entry)) = id.zip(entry) {
                return Some((due, id, entry.time));
            }
        }
    }

    /// Loads the entry that an item of the index on disk refers to.
    fn locate(&mut self, full_key: &[u8]) -> Option<(KeyId, P)> {
        let (key, sort_key) = split(full_key)?;
        self.fetch_one(key, sort_key);
        Some((self.interner.find(key)?, sort_key))
    }

    /// Removes a cached value, and pushes it to the undo log.
    fn expire(&mut self, id: (KeyId, P)) {
        let entry = self.entries.get_mut(id).expect("a value that is due is cached");
        entry.mark_changed(id, &mut self.changed);
        self.before.push(UndoEntry { id, value: entry.value.take(), time: entry.time });
        entry.time = self.clock.now();
        self.len -= 1;
    }
}

/// For stores whose sort key is the due time.
impl<V: Encode + Decode + Clone> TimeIndexedStore<i64, V> {
    /// The next value that is due in `from..horizon`. The value stays in the store, and is returned only once for the
    /// record in flight. It counts towards the limit, but is returned even if the limit is exhausted, because nothing
    /// would record where to resume.
    pub(crate) fn next_between(&mut self, from: i64, horizon: i64) -> Option<Due<'_, i64, V>> {
        let id = loop {
            let id = if let Some(backing) = &mut self.backing {
                let position = backing.position.get_or_insert_with(|| time_index::first_at(from));
                let item = backing.index.seek(position).filter(|(due, _)| *due < horizon)?;
                *position = time_index::after(&item);
                let full_key = backing.index.key_of(item.1);
                self.locate(&full_key)
            } else {
                let (time, key_id) = self.position.unwrap_or((from, 0));
                let (due, key_id, sort_key) = *self.order.range((time, key_id, i64::MIN)..).next()?;
                self.position = (due < horizon).then_some((due, key_id + 1)).or(self.position);
                (due < horizon).then_some(Some((key_id, sort_key)))?
            };
            if let Some(id) = id.filter(|id| self.entries.get(*id).is_some_and(|entry| entry.value.is_some())) {
                break id;
            }
        };
        self.limit = self.limit.saturating_sub(1);
        let entry = self.entries.get(id)?;
        Some(Due { key: self.interner.key(id.0), sort_key: id.1, value: entry.value.as_ref()?, time: entry.time })
    }
}

/// For versioned values, whose sort key is the time from which they are valid.
impl<V: Encode + Decode + Clone> TimeIndexedStore<i64, V> {
    /// Schedules the version at `sort_key`, which has just been read, to expire at `due`.
    pub(crate) fn schedule_expiry(&mut self, key: &[u8], sort_key: i64, due: i64) {
        if let Some(key_id) = self.interner.find(key) {
            self.schedule(due, (key_id, sort_key));
        }
    }

    /// Removes the next expired version, and returns whether there was one. A version expires if its successor starts
    /// at or before `horizon`, or if it is the latest version and `is_needed` rejects it.
    pub(crate) fn expire_version(&mut self, horizon: i64, is_needed: fn(&V) -> bool) -> bool {
        while let Some((_, (key_id, sort_key), _)) = self.pop(|due| due <= horizon) {
            let next = self.first_version(key_id, sort_key.saturating_add(1)..=i64::MAX);
            let value = self.entries.get((key_id, sort_key)).and_then(|entry| entry.value.as_ref());
            let expired = match next {
                Some(next) if next > horizon => {
                    self.schedule(next, (key_id, sort_key));
                    continue;
                }
                Some(_) => sort_key,
                None if value.is_some_and(is_needed) => continue,
                // A tombstone must expire last, or the row before it would become the latest again.
                None => self.first_version(key_id, i64::MIN..=sort_key).unwrap_or(sort_key),
            };
            if expired != sort_key {
                self.schedule(sort_key, (key_id, sort_key));
            }
            self.expire((key_id, expired));
            return true;
        }
        false
    }

    /// Finds and loads the first version of a cached key in a range.
    fn first_version(&mut self, key_id: KeyId, sort_keys: RangeInclusive<i64>) -> Option<i64> {
        if self.backing.is_some() {
            let key = self.interner.key(key_id).to_vec();
            self.fetch(&key, sort_keys.clone(), Needed::First);
        }
        self.entries.range(key_id, sort_keys).find(|(_, entry)| entry.value.is_some()).map(|(sort_key, _)| sort_key)
    }
}
