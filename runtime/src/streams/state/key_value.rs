//! An in-memory key-value store that tracks its changes since the last record and since the last commit.
//!
//! A record that fails has no effect: [`KeyValueStore::rollback`] rolls back its changes. Each changed key is written to
//! the changelog once per commit, however often it changed.

use std::fmt;

use hashbrown::HashTable;

use super::small_key::SmallKey;
use super::tag::{Tags, hash};
use crate::record::bytes::is_same_key;

type SlotIndex = u32;

/// How many regions of the hash index a bulk load fills, one after another.
const REGIONS: usize = 256;

pub(crate) struct KeyValueStore<V> {
    slots: Vec<Slot<V>>,
    free: Vec<SlotIndex>,
    /// The hash index: the tag and the slot of each key.
    by_tag: HashTable<(u32, SlotIndex)>,
    tags: Tags,
    /// The slots that changed since the last write to the changelog, without duplicates.
    changed: Vec<SlotIndex>,
    /// The length of `changed` before the record in flight.
    changed_before: usize,
    /// The undo log of the record in flight, oldest change first.
    undo_log: Vec<(SlotIndex, Option<V>, i64)>,
    len: usize,
}

struct Slot<V> {
    key: SmallKey,
    value: Option<V>,
    time: i64,
    is_changed: bool,
    /// Whether the changelog has a value for the key.
    is_logged: bool,
}

impl<V> Default for KeyValueStore<V> {
    fn default() -> Self {
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            by_tag: HashTable::new(),
            tags: Tags::default(),
            changed: Vec::new(),
            changed_before: 0,
            undo_log: Vec::new(),
            len: 0,
        }
    }
}

impl<V: Clone> KeyValueStore<V> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<(&V, i64)> {
        let slot = &self.slots[self.find(key)? as usize];
        slot.value.as_ref().map(|value| (value, slot.time))
    }

    /// The number of slots, including free ones.
    pub(crate) fn slot_count(&self) -> usize {
        self.slots.len()
    }

    /// The key and value in a slot, unless it is empty.
    pub(crate) fn at(&self, slot_id: usize) -> Option<(&[u8], &V, i64)> {
        let slot = self.slots.get(slot_id)?;
        Some((&slot.key, slot.value.as_ref()?, slot.time))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (&[u8], &V, i64)> {
        (0..self.slot_count()).filter_map(|slot_id| self.at(slot_id))
    }

    /// The keys that the changelog has a value for.
    pub(crate) fn logged(&self) -> impl Iterator<Item = &[u8]> {
        self.slots.iter().filter(|slot| slot.is_logged).map(|slot| &*slot.key)
    }

    /// Updates the value of a key, calling `first` if there is none. The timestamp becomes the later of the old
    /// timestamp and `time`.
    #[inline]
    pub(crate) fn update(
        &mut self,
        key: &[u8],
        time: i64,
        first: impl FnOnce() -> V,
        change: impl FnOnce(&mut V),
    ) -> (&V, i64) {
        let slot_id = self.slot_id(key);
        self.touch(slot_id);
        let slot = &mut self.slots[slot_id as usize];
        let old = slot.value.clone();
        self.len += usize::from(old.is_none());
        // The time of a deletion does not carry over to a new value.
        let last = if old.is_some() { slot.time } else { i64::MIN };
        self.undo_log.push((slot_id, old, slot.time));
        slot.time = last.max(time);
        let value = slot.value.get_or_insert_with(first);
        change(value);
        (value, slot.time)
    }

    /// Replaces or removes a value. Returns the previous value.
    pub(crate) fn replace(&mut self, key: &[u8], time: i64, value: Option<V>) -> Option<&V> {
        let slot_id = match self.find(key) {
            Some(slot_id) => slot_id,
            None if value.is_none() => return None,
            None => self.slot_id(key),
        };
        self.touch(slot_id);
        let slot = &mut self.slots[slot_id as usize];
        self.len += usize::from(value.is_some());
        let old = std::mem::replace(&mut slot.value, value);
        self.len -= usize::from(old.is_some());
        let undo_log = (slot_id, old, slot.time);
        slot.time = time;
        self.undo_log.push_mut(undo_log).1.as_ref()
    }

    /// The value that the latest change of the current record replaced.
    pub(crate) fn previous(&self) -> Option<&V> {
        self.undo_log.last()?.1.as_ref()
    }

    #[inline]
    pub(crate) fn commit(&mut self) {
        self.undo_log.clear();
        self.changed_before = self.changed.len();
    }

    pub(crate) fn rollback(&mut self) {
        while let Some((slot_id, value, time)) = self.undo_log.pop() {
            let slot = &mut self.slots[slot_id as usize];
            self.len += usize::from(value.is_some());
            self.len -= usize::from(slot.value.is_some());
            (slot.value, slot.time) = (value, time);
        }
        // Rolled-back values are not written again: the changelog already has them, and might reject them now.
        // An empty slot stays in `changed` until it is freed.
        for slot_id in self.changed.split_off(self.changed_before) {
            let slot = &mut self.slots[slot_id as usize];
            slot.is_changed = slot.value.is_none();
            self.changed.extend(slot.is_changed.then_some(slot_id));
        }
        self.changed_before = self.changed.len();
    }

    /// Emits the values that the record in flight has set.
    pub(crate) fn uncommitted(&self, mut sink: impl FnMut(&[u8], Option<&V>, i64)) {
        let values = self.undo_log.iter().filter_map(|(slot_id, ..)| self.at(*slot_id as usize));
        values.for_each(|(key, value, time)| sink(key, Some(value), time));
    }

    /// Emits the current value of every key that changed since the last call. Frees the slots of deleted keys.
    pub(crate) fn changes(&mut self, mut sink: impl FnMut(&[u8], Option<&V>, i64)) {
        debug_assert!(self.undo_log.is_empty(), "a record is still in flight");
        self.changed_before = 0;
        for slot_id in std::mem::take(&mut self.changed) {
            let slot = &mut self.slots[slot_id as usize];
            slot.is_changed = false;
            if slot.value.is_some() || slot.is_logged {
                sink(&slot.key, slot.value.as_ref(), slot.time);
            }
            slot.is_logged = slot.value.is_some();
            if slot.value.is_none() {
                self.free_slot(slot_id);
            }
        }
    }

    pub(crate) fn emit_all(&self, mut sink: impl FnMut(&[u8], Option<&V>, i64)) {
        self.all().for_each(|(key, value, time)| sink(key, Some(value), time));
    }

    /// Whether a key has a slot, with or without a value.
    pub(crate) fn has(&self, key: &[u8]) -> bool {
        self.find(key).is_some()
    }

    /// Reserves capacity for this many more keys.
    pub(crate) fn expect(&mut self, keys: usize) {
        self.slots.reserve(keys);
        self.by_tag.reserve(keys, |(tag, _)| hash(*tag));
    }

    /// Applies a changelog record.
    pub(crate) fn restore(&mut self, key: &[u8], value: Option<V>, time: i64) {
        let Some(value) = value else {
            if let Some(slot_id) = self.find(key) {
                self.len -= usize::from(self.slots[slot_id as usize].value.take().is_some());
                self.free_slot(slot_id);
            }
            return;
        };
        let slot_id = self.slot_id(key);
        let slot = &mut self.slots[slot_id as usize];
        self.len += usize::from(slot.value.is_none());
        (slot.value, slot.time, slot.is_logged) = (Some(value), time, true);
    }

    /// Appends a restored key that has no slot yet. Lookups find it only after [`Self::index`].
    pub(crate) fn append(&mut self, key: &[u8], value: V, time: i64) {
        let slot = Slot { key: key.into(), value: Some(value), time, is_changed: false, is_logged: true };
        self.slots.push(slot);
        self.len += 1;
    }

    /// Adds all appended keys to the index.
    ///
    /// The keys are inserted region by region of the hash table. In arrival order, each insert would be a CPU cache
    /// miss.
    pub(crate) fn index(&mut self) {
        let first = self.by_tag.len() + self.free.len();
        let count = self.slots.len() - first;
        self.by_tag.reserve(count, |(tag, _)| hash(*tag));
        // The hash table starts probing at the bucket that the lowest bits select.
        let shift = self.by_tag.capacity().next_power_of_two().ilog2().saturating_sub(REGIONS.ilog2());
        let capacity = count / REGIONS + count / REGIONS / 8;
        let mut regions: Vec<_> = std::iter::repeat_with(|| Vec::with_capacity(capacity)).take(REGIONS).collect();
        for (slot_id, slot) in self.slots.iter().enumerate().skip(first) {
            let tag = self.tags.of(&slot.key);
            regions[(tag >> shift) as usize % REGIONS].push((tag, slot_index(slot_id)));
        }
        for (tag, slot_id) in regions.into_iter().flatten() {
            self.by_tag.insert_unique(hash(tag), (tag, slot_id), |(tag, _)| hash(*tag));
        }
    }

    fn find(&self, key: &[u8]) -> Option<SlotIndex> {
        self.find_tagged(self.tags.of(key), key)
    }

    #[inline]
    fn find_tagged(&self, tag: u32, key: &[u8]) -> Option<SlotIndex> {
        let is_it =
            |(other, slot_id): &(u32, SlotIndex)| *other == tag && is_same_key(&self.slots[*slot_id as usize].key, key);
        self.by_tag.find(hash(tag), is_it).map(|(_, slot_id)| *slot_id)
    }

    /// The slot of a key, which is allocated if necessary.
    #[inline]
    fn slot_id(&mut self, key: &[u8]) -> SlotIndex {
        let tag = self.tags.of(key);
        self.find_tagged(tag, key).unwrap_or_else(|| self.allocate(tag, key))
    }

    #[inline(never)]
    fn allocate(&mut self, tag: u32, key: &[u8]) -> SlotIndex {
        let slot = Slot { key: key.into(), value: None, time: i64::MIN, is_changed: false, is_logged: false };
        let slot_id = match self.free.pop() {
            Some(slot_id) => {
                self.slots[slot_id as usize] = slot;
                slot_id
            }
            None => {
                self.slots.push(slot);
                slot_index(self.slots.len() - 1)
            }
        };
        self.by_tag.insert_unique(hash(tag), (tag, slot_id), |(tag, _)| hash(*tag));
        slot_id
    }

    #[inline]
    fn touch(&mut self, slot_id: SlotIndex) {
        let slot = &mut self.slots[slot_id as usize];
        if !slot.is_changed {
            slot.is_changed = true;
            self.changed.push(slot_id);
        }
    }

    fn free_slot(&mut self, slot_id: SlotIndex) {
        let slot = &mut self.slots[slot_id as usize];
        slot.is_logged = false;
        let key = std::mem::take(&mut slot.key);
        let tag = self.tags.of(&key);
        if let Ok(entry) = self.by_tag.find_entry(hash(tag), |found| *found == (tag, slot_id)) {
            entry.remove();
        }
        self.free.push(slot_id);
    }
}

fn slot_index(slot_id: usize) -> SlotIndex {
    SlotIndex::try_from(slot_id).expect("a partition has fewer than 4 billion keys")
}

impl<V> fmt::Debug for KeyValueStore<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyValueStore").field("len", &self.len).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn emitted(slots: &mut KeyValueStore<i64>) -> Vec<(String, Option<i64>, i64)> {
        let mut emitted = Vec::new();
        slots.changes(|key, value, time| {
            emitted.push((String::from_utf8_lossy(key).into_owned(), value.copied(), time));
        });
        emitted
    }

    fn add(slots: &mut KeyValueStore<i64>, key: &str, time: i64, amount: i64) -> i64 {
        *slots.update(key.as_bytes(), time, || 0, |value| *value += amount).0
    }

    #[test]
    fn emits_the_last_value_of_each_key_once() {
        let mut slots = KeyValueStore::default();
        assert_eq!([1, 2, 3].map(|amount| add(&mut slots, "a", 10 - amount, amount)), [1, 3, 6]);
        add(&mut slots, "b", 5, 1);
        slots.commit();
        assert_eq!(emitted(&mut slots), [("a".to_owned(), Some(6), 9), ("b".to_owned(), Some(1), 5)]);
        assert_eq!(emitted(&mut slots), []);
    }

    #[test]
    fn a_record_that_failed_leaves_no_trace() {
        let mut slots = KeyValueStore::default();
        add(&mut slots, "a", 1, 1);
        slots.commit();
        add(&mut slots, "a", 7, 10);
        add(&mut slots, "a", 8, 10);
        slots.replace(b"a", 9, None);
        add(&mut slots, "b", 9, 1);
        slots.rollback();
        assert_eq!((slots.len(), slots.get(b"a"), slots.get(b"b")), (1, Some((&1, 1)), None));
        assert_eq!(emitted(&mut slots), [("a".to_owned(), Some(1), 1)]);
        add(&mut slots, "a", 9, 10);
        slots.rollback();
        assert_eq!(emitted(&mut slots), [], "the value that the changelog has is not written again");
    }

    #[test]
    fn emits_a_tombstone_only_if_the_changelog_has_the_key() {
        let mut slots = KeyValueStore::default();
        add(&mut slots, "a", 1, 1);
        slots.replace(b"a", 2, None);
        slots.commit();
        assert_eq!(emitted(&mut slots), []);
        slots.restore(b"a", Some(4), 3);
        assert_eq!(slots.replace(b"a", 5, None), Some(&4));
        slots.commit();
        assert_eq!(emitted(&mut slots), [("a".to_owned(), None, 5)]);
        assert_eq!(slots.len(), 0);
    }

    #[test]
    fn slots_are_reused() {
        let mut slots = KeyValueStore::default();
        for round in 0..100 {
            add(&mut slots, &round.to_string(), round, 1);
            slots.commit();
            emitted(&mut slots);
            slots.replace(round.to_string().as_bytes(), round, None);
            slots.commit();
            emitted(&mut slots);
        }
        assert_eq!((slots.len(), slots.slots.len()), (0, 1));
    }

    fn rng(seed: u64) -> impl FnMut(u64) -> u64 {
        let mut rng = fastrand::Rng::with_seed(seed);
        move |sides| rng.u64(..sides)
    }

    #[test]
    fn keys_from_a_snapshot_behave_like_any_others() {
        for seed in 0..40 {
            let (mut slots, mut map, mut rng) = (KeyValueStore::default(), BTreeMap::new(), rng(seed));
            let count = [0, 1, 7, 300, 5000][usize::try_from(rng(5)).unwrap()];
            // The key count in a snapshot can be wrong.
            slots.expect(usize::try_from(rng(2 * count + 1)).unwrap());
            // Some keys are too long to be stored inline.
            let key = |number: u64| format!("{number:0width$}", width = if number.is_multiple_of(3) { 30 } else { 1 });
            for number in 0..count {
                let time = i64::try_from(rng(100)).unwrap();
                slots.append(key(number).as_bytes(), number, time);
                map.insert(key(number).into_bytes(), (number, time));
            }
            slots.index();
            for step in 0..2000 {
                let (key, time) = (key(rng(count + 20)).into_bytes(), i64::try_from(rng(100)).unwrap());
                let found = slots.get(&key).map(|(value, time)| (*value, time));
                assert_eq!((found, slots.len()), (map.get(&key).copied(), map.len()), "seed {seed}, step {step}");
                // The first 500 steps restore changelog records. Later steps apply new records.
                match rng(3) + if step < 500 { 0 } else { 2 } {
                    0 => {
                        slots.restore(&key, None, time);
                        map.remove(&key);
                    }
                    1 | 2 if step < 500 => {
                        slots.restore(&key, Some(step), time);
                        map.insert(key, (step, time));
                    }
                    2 => {
                        slots.replace(&key, time, None);
                        map.remove(&key);
                    }
                    3 => {
                        slots.update(&key, time, || 0, |value| *value += step);
                        slots.rollback();
                    }
                    _ => {
                        slots.update(&key, time, || 0, |value| *value += step);
                        let (value, last) = map.entry(key).or_insert((0, time));
                        (*value, *last) = (*value + step, time.max(*last));
                    }
                }
                slots.commit();
                if rng(9) == 0 {
                    slots.changes(|key, value, time| {
                        assert_eq!(map.get(key), value.map(|value| (*value, time)).as_ref(), "seed {seed}");
                    });
                }
            }
            let all: BTreeMap<_, _> = slots.all().map(|(key, value, time)| (key.to_vec(), (*value, time))).collect();
            assert_eq!(all, map, "seed {seed}");
        }
    }
}
