//! A store with several values per key: sessions, versions, or the records buffered for a join.
//!
//! Each value has a sort key (its "place") within its key, and a time at which it is due, so expired values are found
//! without scanning the others. The store has a clock, which is its stream time. Like
//! [`KeyValueStore`](super::key_value::KeyValueStore), it commits or rolls back the record in flight, and writes each
//! change to the changelog once per commit.
//!
//! On disk, the entries in memory are a write-back cache of those in [`backing`], which [`reads`] fills. [`expiry`] uses the time
//! index.

mod backing;
mod expiry;
mod reads;
mod uncommitted;

use std::collections::BTreeSet;
use std::fmt;

use topology_codec::{Cursor, Decode, Encode};

use super::clock::Clock;
use super::disk::{self, Disk};
use super::interner::{KeyId, KeyInterner};
use super::ordered::OrderedEntries;
use super::store::{ChangeSink, IncompatibleState, StateFingerprint, UNLIMITED};
use backing::Backing;

/// Orders the values of one key.
pub trait SortKey: Copy + Ord + Send + Sync + 'static {
    /// A sentinel that holds no value while its key has no other.
    const NOWHERE: Self;

    /// Appends it to a changelog key.
    fn write(self, key: &mut Vec<u8>);

    /// Splits it off the end of a changelog key.
    fn split(key: &[u8]) -> Option<(&[u8], Self)>;
}

/// For keys with a single value.
impl SortKey for () {
    const NOWHERE: Self = ();

    fn write(self, _: &mut Vec<u8>) {}

    fn split(key: &[u8]) -> Option<(&[u8], ())> {
        Some((key, ()))
    }
}

/// A time.
impl SortKey for i64 {
    const NOWHERE: Self = i64::MIN;

    fn write(self, key: &mut Vec<u8>) {
        key.extend_from_slice(&self.to_be_bytes());
    }

    fn split(key: &[u8]) -> Option<(&[u8], Self)> {
        key.split_last_chunk().map(|(key, time)| (key, Self::from_be_bytes(*time)))
    }
}

/// A time, and a sequence number among the values with that time.
impl SortKey for (i64, u32) {
    const NOWHERE: Self = (i64::MIN, 0);

    fn write(self, key: &mut Vec<u8>) {
        self.0.write(key);
        key.extend_from_slice(&self.1.to_be_bytes());
    }

    fn split(key: &[u8]) -> Option<(&[u8], Self)> {
        let (key, number) = key.split_last_chunk()?;
        let (key, time) = i64::split(key)?;
        Some((key, (time, u32::from_be_bytes(*number))))
    }
}

/// Values by key and sort key.
pub(crate) struct TimeIndexedStore<P, V> {
    interner: KeyInterner,
    entries: OrderedEntries<P, Entry<V>>,
    /// Computes when a value is due from its sort key and timestamp. That time must never decrease while the value is
    /// stored.
    due: fn(P, i64) -> i64,
    /// The time index of a store in memory. Every value has an entry at or before its due time. Entries of removed values may
    /// remain.
    order: BTreeSet<(i64, KeyId, P)>,
    /// The position of `next_between` in that index.
    position: Option<(i64, KeyId)>,
    /// How many more items may be taken from the time index.
    limit: usize,
    backing: Option<Box<Backing<P>>>,
    /// The entries that changed since the last write to the changelog, without duplicates.
    changed: Vec<(KeyId, P)>,
    /// How many of them had changed before the record in flight.
    changed_before: usize,
    /// The undo log of the record in flight, oldest change first.
    before: Vec<Before<P, V>>,
    /// How many values there are.
    len: usize,
    clock: Clock,
    /// The latest time that was written to the changelog.
    logged: i64,
    fingerprint: StateFingerprint,
    /// Reusable buffers for the key and value of a changelog record.
    key: Vec<u8>,
    value: Vec<u8>,
}

struct Entry<V> {
    value: Option<V>,
    time: i64,
    is_changed: bool,
    /// Whether the changelog has a value for this entry.
    is_logged: bool,
}

struct Before<P, V> {
    place: (KeyId, P),
    value: Option<V>,
    time: i64,
}

impl<V> Entry<V> {
    /// Marks the entry for the next write to the changelog.
    fn mark_changed<P>(&mut self, place: (KeyId, P), changed: &mut Vec<(KeyId, P)>) {
        if !std::mem::replace(&mut self.is_changed, true) {
            changed.push(place);
        }
    }
}

/// The entry of a key at a sort key, which is created if necessary.
fn entry<'e, P: SortKey, V>(
    entries: &'e mut OrderedEntries<P, Entry<V>>,
    interner: &mut KeyInterner,
    key: &[u8],
    place: P,
) -> ((KeyId, P), &'e mut Entry<V>) {
    let place = (interner.take(key), place);
    let new = || Entry { value: None, time: i64::MIN, is_changed: false, is_logged: false };
    let (entry, is_new) = entries.entry(place, new);
    if !is_new {
        interner.release(place.0);
    }
    (place, entry)
}

/// A changelog value, prefixed with its age, which can be negative. The timestamp of the changelog record itself is the stream time.
struct Dated<'a, V>(i64, &'a V);

impl<V: Encode> Encode for Dated<'_, V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
}

/// What a changelog record with this timestamp means, whenever it was written: its fingerprint, and the time and bytes of its value.
pub(crate) fn undated(record: &[u8], timestamp: i64) -> Option<(&[u8], i64, &[u8])> {
    let (fingerprint, dated) = record.split_at_checked(size_of::<StateFingerprint>())?;
    let mut cursor = Cursor::new(dated);
    let age = i64::decode(&mut cursor).ok()?;
    Some((fingerprint, timestamp.saturating_sub(age), cursor.rest()))
}

impl<P: SortKey, V: Encode + Decode + Clone> TimeIndexedStore<P, V> {
    pub(crate) fn new(fingerprint: u32, due: fn(P, i64) -> i64) -> Self {
        Self {
            interner: KeyInterner::default(),
            entries: OrderedEntries::default(),
            due,
            order: BTreeSet::new(),
            position: None,
            limit: UNLIMITED,
            backing: None,
            changed: Vec::new(),
            changed_before: 0,
            before: Vec::new(),
            len: 0,
            clock: Clock::default(),
            logged: i64::MIN,
            fingerprint: StateFingerprint(fingerprint),
            key: Vec::new(),
            value: Vec::new(),
        }
    }

    /// See [`Store::attach`](super::store::Store::attach). `sharers` stores divide one cache budget among them.
    pub(crate) fn attach(&mut self, disk: Disk, sharers: usize) -> Result<(), IncompatibleState> {
        let (len, time): (i64, i64) = disk.summary(self.fingerprint)?.unwrap_or((0, i64::MIN));
        self.len = len.try_into().map_err(|_| IncompatibleState)?;
        self.restore_clock(time);
        // A restore from the changelog would check the type of the values.
        let first = self.backing.insert(Box::new(Backing::new(disk, sharers))).all().next();
        first.map_or(Ok(()), |(.., record)| self.decode(&record).map(drop).ok_or(IncompatibleState))
    }

    /// See [`Store::checkpoint`](super::store::Store::checkpoint).
    pub(crate) fn checkpoint(&self) {
        if let Some(backing) = &self.backing {
            let len = i64::try_from(self.len).unwrap_or(i64::MAX);
            backing.store.write_summary(self.fingerprint, &(len, self.clock.now()));
        }
    }

    pub(crate) fn fingerprint(&self) -> StateFingerprint {
        self.fingerprint
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Observes the event time of a record. Returns the stream time.
    pub(crate) fn pass(&mut self, time: i64) -> i64 {
        self.clock.pass(time)
    }

    pub(crate) fn hold_clock(&mut self, limit: i64, time: i64) {
        self.clock.hold(limit, time);
    }

    pub(crate) fn advance(&mut self, watermark: i64) {
        self.clock.advance(watermark);
    }

    pub(crate) fn reset_clock(&mut self, watermark: i64) {
        self.clock.reset(watermark);
        self.logged = watermark;
    }

    /// See [`Store::limit`](super::store::Store::limit).
    pub(crate) fn limit(&mut self, entries: usize) -> usize {
        std::mem::replace(&mut self.limit, entries)
    }

    /// The stream time.
    pub(crate) fn now(&self) -> i64 {
        self.clock.now()
    }

    /// The value of [`now`](Self::now) before the record in flight.
    pub(crate) fn before(&self) -> i64 {
        self.clock.before()
    }

    /// Updates a value; `first` creates a missing one. Its timestamp becomes the later of the old and the new.
    pub(crate) fn update(
        &mut self,
        key: &[u8],
        place: P,
        time: i64,
        first: impl FnOnce() -> V,
        change: impl FnOnce(&mut V),
    ) -> (&V, i64) {
        self.fetch_one(key, place);
        let (place, entry) = entry(&mut self.entries, &mut self.interner, key, place);
        entry.mark_changed(place, &mut self.changed);
        self.before.push(Before { place, value: entry.value.clone(), time: entry.time });
        if entry.value.is_none() {
            entry.time = time;
            self.len += 1;
            let due = (self.due)(place.1, time);
            match &mut self.backing {
                None => drop(self.order.insert((due, place.0, place.1))),
                Some(backing) => backing.schedule(due, key, place.1),
            }
        }
        entry.time = entry.time.max(time);
        let value = entry.value.get_or_insert_with(first);
        change(value);
        (value, entry.time)
    }

    /// Replaces or removes a value.
    pub(crate) fn replace(&mut self, key: &[u8], place: P, time: i64, value: Option<V>) {
        self.fetch_one(key, place);
        if value.is_none() && self.get(key, place).is_none() {
            return;
        }
        let has_value = value.is_some();
        let (place, entry) = entry(&mut self.entries, &mut self.interner, key, place);
        entry.mark_changed(place, &mut self.changed);
        self.len += usize::from(has_value);
        self.len -= usize::from(entry.value.is_some());
        self.before.push(Before { place, value: std::mem::replace(&mut entry.value, value), time: entry.time });
        entry.time = time;
        if has_value {
            self.schedule((self.due)(place.1, time), place);
        }
    }

    /// Commits the changes of the record in flight.
    pub(crate) fn keep(&mut self) {
        self.before.clear();
        self.changed_before = self.changed.len();
        self.clock.keep();
        self.rewind();
    }

    /// Rolls back the changes of the record in flight.
    pub(crate) fn undo(&mut self) {
        while let Some(Before { place, value, time }) = self.before.pop() {
            self.put(place, time, value);
        }
        // The changelog has these values already, and may no longer accept them. An empty entry stays listed until it is freed.
        for place in self.changed.split_off(self.changed_before) {
            let entry =
                self.entries.get_mut(place).expect("a changed entry stays until it is written to the changelog");
            entry.is_changed = entry.value.is_none();
            self.changed.extend(entry.is_changed.then_some(place));
        }
        self.changed_before = self.changed.len();
        self.clock.undo();
        self.rewind();
    }

    fn rewind(&mut self) {
        self.position = None;
        self.backing.iter_mut().for_each(|backing| backing.position = None);
    }

    /// Emits the current value of every entry that changed since the last call.
    pub(crate) fn changes(&mut self, sink: ChangeSink<'_>) {
        debug_assert!(self.before.is_empty(), "a record is still in flight");
        self.changed_before = 0;
        for place in std::mem::take(&mut self.changed) {
            let entry =
                self.entries.get_mut(place).expect("a changed entry stays until it is written to the changelog");
            entry.is_changed = false;
            // An entry that was added and removed since then gets a tombstone only if no other record carries the
            // stream time.
            if entry.value.is_some() || entry.is_logged || self.clock.now() > self.logged {
                self.key.clear();
                self.key.extend_from_slice(self.interner.key(place.0));
                place.1.write(&mut self.key);
                let now = self.clock.timestamp(entry.time);
                let value = entry.value.as_ref().map(|value| {
                    self.fingerprint.write(&Dated(now - entry.time, value), &mut self.value);
                    self.value.as_slice()
                });
                sink(&self.key, value, now);
                self.logged = self.logged.max(now);
                if let Some(backing) = &mut self.backing {
                    let record = value.map(|value| disk::timestamped(now, value));
                    backing.write((self.interner.key(place.0), place.1), record.as_deref(), entry.is_logged);
                    backing.cached_bytes += disk::cached_size::<(P, Entry<V>)>(value.map_or(0, <[u8]>::len));
                }
            }
            entry.is_logged = entry.value.is_some();
            if entry.value.is_none() {
                self.entries.remove(place);
                self.interner.release(place.0);
            }
        }
        self.limit_cache();
    }

    /// Drops the cached entries of a store on disk if they exceed its budget. It must have emitted all its changes.
    fn limit_cache(&mut self) {
        if let Some(backing) = self.backing.as_mut().filter(|backing| backing.is_cache_full()) {
            backing.empty_cache();
            (self.interner, self.entries, self.changed) = Default::default();
        }
    }

    /// Emits every entry that has a value, or a tombstone with the stream time if there is none. A store on disk emits nothing.
    pub(crate) fn emit_all(&mut self, sink: ChangeSink<'_>) {
        if self.backing.is_some() {
            return;
        }
        if self.len == 0 && self.clock.now() > i64::MIN {
            self.key.clear();
            P::NOWHERE.write(&mut self.key);
            return sink(&self.key, None, self.clock.now());
        }
        for (number, place, entry) in self.entries.all() {
            let Some(value) = &entry.value else { continue };
            self.key.clear();
            self.key.extend_from_slice(self.interner.key(number));
            place.write(&mut self.key);
            let now = self.clock.timestamp(entry.time);
            self.fingerprint.write(&Dated(now - entry.time, value), &mut self.value);
            sink(&self.key, Some(&self.value), now);
        }
    }

    /// Applies a changelog record.
    pub(crate) fn restore(&mut self, key: &[u8], bytes: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let (key, place) = P::split(key).ok_or(IncompatibleState)?;
        self.restore_clock(time);
        let value: Option<(i64, V)> = bytes.map(|bytes| self.fingerprint.read(bytes)).transpose()?;
        self.limit_cache();
        let old = (value.is_none() || self.backing.is_some()).then(|| self.get(key, place).map(|(_, time)| time));
        let old = old.flatten();
        if let Some(backing) = &mut self.backing {
            let record = bytes.map(|bytes| disk::timestamped(time, bytes));
            backing.write((key, place), record.as_deref(), old.is_some());
            backing.cached_bytes += disk::cached_size::<(P, Entry<V>)>(bytes.map_or(0, <[u8]>::len));
            // A standby replica expires nothing, so it would retain these items for ever.
            old.into_iter().for_each(|old| backing.unschedule((self.due)(place, old), key, place));
        }
        if let Some((older, value)) = value {
            let (place, entry) = entry(&mut self.entries, &mut self.interner, key, place);
            entry.is_logged = true;
            self.put(place, time.saturating_sub(older), Some(value));
        } else if old.is_some() {
            let (place, _) = entry(&mut self.entries, &mut self.interner, key, place);
            self.put(place, time, None);
            self.entries.remove(place);
            self.interner.release(place.0);
        }
        Ok(())
    }

    /// Advances the clock to the time of a change that was committed elsewhere.
    pub(crate) fn restore_clock(&mut self, time: i64) {
        self.clock.restore(time);
        self.logged = self.logged.max(time);
    }

    fn put(&mut self, place: (KeyId, P), time: i64, value: Option<V>) {
        let entry = self.entries.get_mut(place).expect("only existing entries are changed");
        self.len += usize::from(value.is_some());
        self.len -= usize::from(entry.value.is_some());
        (entry.value, entry.time) = (value, time);
        if entry.value.is_some() {
            self.schedule((self.due)(place.1, time), place);
        }
    }
}

impl<V: Encode + Decode + Clone> TimeIndexedStore<i64, V> {
    /// Emits the stream time if the last changes did not carry it: a record can advance the clock without changing any
    /// value.
    pub(crate) fn emit_clock(&mut self, sink: ChangeSink<'_>) {
        let now = self.clock.now();
        if now > self.logged {
            self.logged = now;
            sink(&i64::NOWHERE.to_be_bytes(), None, now);
        }
    }
}

impl<P, V> fmt::Debug for TimeIndexedStore<P, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimeIndexedStore").field("len", &self.len).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series() -> TimeIndexedStore<i64, i64> {
        TimeIndexedStore::new(1, |_, time| time)
    }

    fn values(series: &mut TimeIndexedStore<i64, i64>, key: &str) -> Vec<(i64, i64, i64)> {
        series.range(key.as_bytes(), i64::MIN..=i64::MAX).map(|(place, value, time)| (place, *value, time)).collect()
    }

    /// The number of pending changelog records.
    fn told(series: &mut TimeIndexedStore<i64, i64>) -> usize {
        let mut told = 0;
        series.changes(&mut |_, _, _| told += 1);
        told
    }

    fn due(series: &mut TimeIndexedStore<i64, i64>, horizon: i64) -> Vec<i64> {
        std::iter::from_fn(|| series.next_due(horizon).map(|due| due.place)).collect()
    }

    #[test]
    fn values_stand_in_order_whatever_the_keys_are() {
        let mut series = series();
        for (key, place) in [("ab", 1), ("a", 5), ("a", -2), ("a\0", 3)] {
            series.update(key.as_bytes(), place, place, || 0, |value| *value += place);
        }
        assert_eq!(values(&mut series, "a"), [(-2, -2, -2), (5, 5, 5)]);
    }

    #[test]
    fn due_values_are_removed_once_and_return_on_rollback() {
        let mut series = series();
        for place in [1, 2, 3] {
            series.update(b"a", place, place, || 0, |value| *value += 1);
        }
        // The update postpones the due time of the first value.
        series.update(b"a", 1, 7, || 0, |value| *value += 1);
        series.keep();
        assert_eq!(due(&mut series, 3), [2]);
        series.undo();
        assert_eq!(values(&mut series, "a"), [(1, 2, 7), (2, 1, 2), (3, 1, 3)]);
        assert_eq!(due(&mut series, 8), [2, 3, 1]);
        series.keep();
        assert_eq!((due(&mut series, 100), series.len(), told(&mut series)), (vec![], 0, 0));
        assert_eq!((series.interner.find(b"a"), series.order.len()), (None, 0));
    }

    #[test]
    fn values_and_stream_time_are_restored() {
        let (mut series, mut other) = (series(), series());
        series.pass(9);
        series.update(b"a", 1, 4, || 0, |value| *value += 1);
        series.update(b"a", 2, 5, || 0, |value| *value += 1);
        series.keep();
        series.changes(&mut |key, value, time| other.restore(key, value, time).expect("it is of the same form"));
        assert_eq!(values(&mut other, "a"), [(1, 1, 4), (2, 1, 5)]);
        series.replace(b"a", 1, 9, None);
        series.keep();
        series.changes(&mut |key, value, time| other.restore(key, value, time).expect("it is of the same form"));
        assert_eq!((values(&mut other, "a"), other.now()), (vec![(2, 1, 5)], 9));
    }
}
