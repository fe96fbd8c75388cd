//! Finds the values of a time-indexed store that are due.

use std::ops::RangeInclusive;

use topology_codec::{Decode, Encode};

use super::backing::split;
use super::reads::Needed;
use super::{Before, KeyId, SortKey, TimeIndexedStore};
use crate::streams::state::disk::time_index;

/// A value that is due.
#[derive(Debug)]
pub(crate) struct Due<'a, P, V> {
    pub(crate) key: &'a [u8],
    pub(crate) place: P,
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

    /// As [`first_due`](Self::first_due), for the values that match `is_wanted`.
    pub(crate) fn first_due_of(&self, is_wanted: fn(&V) -> bool) -> Option<i64> {
        const MAX_SEARCH: usize = 1000;
        if let Some(backing) = &self.backing {
            let matches =
                |whole: &[u8]| split(whole).is_some_and(|(key, place)| self.has_matching(key, place, is_wanted));
            let mut all = backing.index.iter().enumerate();
            return all.find(|(seen, (_, whole))| *seen == MAX_SEARCH || matches(whole)).map(|(_, (due, _))| due);
        }
        let value = |number: KeyId, place: P| self.entries.get((number, place))?.value.as_ref();
        let mut all = self.order.iter().enumerate();
        let first =
            all.find(|(seen, (_, number, place))| *seen == MAX_SEARCH || value(*number, *place).is_some_and(is_wanted));
        first.map(|(_, (due, ..))| *due)
    }

    /// Removes and returns the next value that is due before `horizon`.
    pub(crate) fn next_due(&mut self, horizon: i64) -> Option<Due<'_, P, V>> {
        while let Some((due, place, time)) = self.pop(|due| due < horizon) {
            let later = (self.due)(place.1, time);
            // The value is now due later, so others may come first.
            if later > due {
                self.schedule(later, place);
                continue;
            }
            self.expire(place);
            let value = self.before.last().and_then(|before| before.value.as_ref());
            let value = value.expect("the value was just pushed to the undo log");
            return Some(Due { key: self.interner.key(place.0), place: place.1, value, time });
        }
        None
    }

    /// Adds a cached entry to the time index.
    #[inline]
    pub(super) fn schedule(&mut self, due: i64, (number, place): (KeyId, P)) {
        match &mut self.backing {
            None => drop(self.order.insert((due, number, place))),
            Some(backing) => backing.schedule(due, self.interner.key(number), place),
        }
    }

    /// Removes due items from the front of the time index until one has a value. Returns its due time, the id of its
    /// entry, which is now cached, and the entry's timestamp.
    #[inline]
    fn pop(&mut self, is_due: impl Fn(i64) -> bool) -> Option<(i64, (KeyId, P), i64)> {
        loop {
            let (due, place) = if let Some(backing) = &mut self.backing {
                backing.index.first().filter(|due| is_due(*due))?;
                self.limit = self.limit.checked_sub(1)?;
                let (due, whole) = backing.index.pop_first()?;
                (due, self.locate(&whole))
            } else {
                self.order.first().filter(|(due, ..)| is_due(*due))?;
                self.limit = self.limit.checked_sub(1)?;
                self.order.pop_first().map(|(due, number, place)| (due, Some((number, place))))?
            };
            let entry = place.and_then(|place| self.entries.get(place)).filter(|entry| entry.value.is_some());
            if let Some((place, entry)) = place.zip(entry) {
                return Some((due, place, entry.time));
            }
        }
    }

    /// Loads the entry that an item of the index on disk refers to.
    fn locate(&mut self, whole: &[u8]) -> Option<(KeyId, P)> {
        let (key, place) = split(whole)?;
        self.fetch_one(key, place);
        Some((self.interner.find(key)?, place))
    }

    /// Moves a cached value to the undo log.
    fn expire(&mut self, place: (KeyId, P)) {
        let entry = self.entries.get_mut(place).expect("a value that is due is cached");
        entry.mark_changed(place, &mut self.changed);
        self.before.push(Before { place, value: entry.value.take(), time: entry.time });
        entry.time = self.clock.now();
        self.len -= 1;
    }
}

/// For stores whose sort key is the due time.
impl<V: Encode + Decode + Clone> TimeIndexedStore<i64, V> {
    /// The next value that is due at or after `from` and before `horizon`. It stays in the store, and is returned once
    /// for the record in flight. It counts towards the limit, but the limit does not stop it, because nothing would
    /// record where to resume.
    pub(crate) fn next_between(&mut self, from: i64, horizon: i64) -> Option<Due<'_, i64, V>> {
        let place = loop {
            let place = if let Some(backing) = &mut self.backing {
                let position = backing.position.get_or_insert_with(|| time_index::first_at(from));
                let item = backing.index.seek(position).filter(|(due, _)| *due < horizon)?;
                *position = time_index::after(&item);
                let whole = backing.index.key_of(item.1);
                self.locate(&whole)
            } else {
                let (time, number) = self.position.unwrap_or((from, 0));
                let (due, number, place) = *self.order.range((time, number, i64::MIN)..).next()?;
                self.position = Some((due, number + 1)).filter(|_| due < horizon).or(self.position);
                (due < horizon).then_some(Some((number, place)))?
            };
            if let Some(place) =
                place.filter(|place| self.entries.get(*place).is_some_and(|entry| entry.value.is_some()))
            {
                break place;
            }
        };
        self.limit = self.limit.saturating_sub(1);
        let entry = self.entries.get(place)?;
        Some(Due { key: self.interner.key(place.0), place: place.1, value: entry.value.as_ref()?, time: entry.time })
    }
}

/// For versioned values, whose sort key is the time from which they are valid.
impl<V: Encode + Decode + Clone> TimeIndexedStore<i64, V> {
    /// Schedules the version at `place`, which has just been read, to expire at `due`.
    pub(crate) fn remind(&mut self, key: &[u8], place: i64, due: i64) {
        if let Some(number) = self.interner.find(key) {
            self.schedule(due, (number, place));
        }
    }

    /// Removes the next version that was superseded by `horizon`, or that is the latest and not needed. Returns whether
    /// there was one.
    pub(crate) fn expire_version(&mut self, horizon: i64, is_needed: fn(&V) -> bool) -> bool {
        while let Some((_, (number, place), _)) = self.pop(|due| due <= horizon) {
            let next = self.first_version(number, place.saturating_add(1)..=i64::MAX);
            let value = self.entries.get((number, place)).and_then(|entry| entry.value.as_ref());
            let expired = match next {
                Some(next) if next > horizon => {
                    self.schedule(next, (number, place));
                    continue;
                }
                Some(_) => place,
                None if value.is_some_and(is_needed) => continue,
                // A deletion must expire last, or the row before it would become the latest again.
                None => self.first_version(number, i64::MIN..=place).unwrap_or(place),
            };
            if expired != place {
                self.schedule(place, (number, place));
            }
            self.expire((number, expired));
            return true;
        }
        false
    }

    /// The first version of a cached key in a range, which is then cached.
    fn first_version(&mut self, number: KeyId, places: RangeInclusive<i64>) -> Option<i64> {
        if self.backing.is_some() {
            let key = self.interner.key(number).to_vec();
            self.fetch(&key, places.clone(), Needed::First);
        }
        self.entries.range(number, places).find(|(_, entry)| entry.value.is_some()).map(|(place, _)| place)
    }
}
