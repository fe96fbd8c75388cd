//! The entries of each key, ordered by a sort key.
//!
//! Most keys have few entries, which are added and removed at the ends. Both cost the same however many keys there are.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use super::interner::KeyId;

/// Entries by key id and sort key.
pub(crate) struct OrderedEntries<P, T> {
    keys: Vec<VecDeque<(P, T)>>,
}

impl<P, T> Default for OrderedEntries<P, T> {
    fn default() -> Self {
        Self { keys: Vec::new() }
    }
}

impl<P: Copy + Ord, T> OrderedEntries<P, T> {
    pub(crate) fn get(&self, (key, place): (KeyId, P)) -> Option<&T> {
        let things = self.keys.get(key as usize)?;
        things.get(things.binary_search_by_key(&place, |(place, _)| *place).ok()?).map(|(_, thing)| thing)
    }

    pub(crate) fn get_mut(&mut self, (key, place): (KeyId, P)) -> Option<&mut T> {
        let things = self.keys.get_mut(key as usize)?;
        let at = things.binary_search_by_key(&place, |(place, _)| *place).ok()?;
        things.get_mut(at).map(|(_, thing)| thing)
    }

    /// Every entry with its key id and sort key.
    pub(crate) fn all(&self) -> impl Iterator<Item = (KeyId, P, &T)> {
        let keys = (0..).zip(&self.keys);
        keys.flat_map(|(key, things)| things.iter().map(move |(place, thing)| (key, *place, thing)))
    }

    /// The entries of a key in a range of sort keys, in order.
    pub(crate) fn range(&self, key: KeyId, places: RangeInclusive<P>) -> impl DoubleEndedIterator<Item = (P, &T)> {
        let (first, last) = places.into_inner();
        self.keys.get(key as usize).into_iter().flat_map(move |things| {
            let from = things.partition_point(|(place, _)| *place < first);
            let to = things.partition_point(|(place, _)| *place <= last);
            things.range(from..to.max(from)).map(|(place, thing)| (*place, thing))
        })
    }

    /// The entry at a sort key, and whether `make` has just created it.
    pub(crate) fn entry(&mut self, (key, place): (KeyId, P), make: impl FnOnce() -> T) -> (&mut T, bool) {
        let key = key as usize;
        if self.keys.len() <= key {
            self.keys.resize_with(key + 1, VecDeque::new);
        }
        let things = &mut self.keys[key];
        let found = things.binary_search_by_key(&place, |(place, _)| *place);
        let (Ok(at) | Err(at)) = found;
        if found.is_err() {
            things.insert(at, (place, make()));
        }
        (&mut things[at].1, found.is_err())
    }

    pub(crate) fn remove(&mut self, (key, place): (KeyId, P)) {
        let Some(things) = self.keys.get_mut(key as usize) else { return };
        if let Ok(at) = things.binary_search_by_key(&place, |(place, _)| *place) {
            things.remove(at);
        }
        if things.is_empty() {
            // The key may never recur, so release its memory.
            *things = VecDeque::new();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_stand_in_order_whenever_they_came() {
        let mut places = OrderedEntries::default();
        for place in [5, 1, 9, 3] {
            assert_eq!(places.entry((7, place), || place * 10), (&mut (place * 10), true));
        }
        places.remove((7, 9));
        assert_eq!(places.entry((7, 3), || 0), (&mut 30, false));
        assert_eq!(places.range(7, 2..=9).collect::<Vec<_>>(), [(3, &30), (5, &50)]);
        assert_eq!((places.range(7, 6..=9).count(), places.range(8, 0..=9).count()), (0, 0));
        assert_eq!((places.get((7, 1)), places.get((7, 9)), places.get((0, 1))), (Some(&10), None, None));
    }
}
