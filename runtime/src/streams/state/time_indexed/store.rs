//! Implements [`Store`] for a time-indexed store: commit and rollback, the changelog and the clock.

use topology_codec::{Cursor, Decode, Encode};

use super::{Backing, Entry, KeyId, SortKey, TimeIndexedStore, UndoEntry, entry};
use crate::streams::state::disk::{self, Disk};
use crate::streams::state::store::{ChangeSink, IncompatibleState, StateFingerprint, Store};

/// A changelog value, prefixed with its age: the record timestamp, which is the stream time, minus the value's event
/// time. The age can be negative.
struct Dated<'a, V>(i64, &'a V);

impl<V: Encode> Encode for Dated<'_, V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
}

/// The parts of a changelog value that do not depend on its write time: its fingerprint, event time and payload.
pub(crate) fn undated(record: &[u8], timestamp: i64) -> Option<(&[u8], i64, &[u8])> {
    let (fingerprint, dated) = record.split_at_checked(size_of::<StateFingerprint>())?;
    let mut cursor = Cursor::new(dated);
    let age = i64::decode(&mut cursor).ok()?;
    Some((fingerprint, timestamp.saturating_sub(age), cursor.rest()))
}

impl<P: SortKey, V: Encode + Decode + Clone + Send + Sync> Store for TimeIndexedStore<P, V> {
    fn keep(&mut self) {
        self.before.clear();
        self.changed_before = self.changed.len();
        self.clock.commit();
        self.rewind();
    }

    fn undo(&mut self) {
        while let Some(UndoEntry { id, value, time }) = self.before.pop() {
            self.put(id, time, value);
        }
        // Rolled-back values are not written again: the changelog already has them, and might reject them now.
        // An empty entry stays in `changed` until it is freed.
        for id in self.changed.split_off(self.changed_before) {
            let entry = self.entries.get_mut(id).expect("a changed entry stays until it is written to the changelog");
            entry.is_changed = entry.value.is_none();
            self.changed.extend(entry.is_changed.then_some(id));
        }
        self.changed_before = self.changed.len();
        self.clock.rollback();
        self.rewind();
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        debug_assert!(self.before.is_empty(), "a record is still in flight");
        self.changed_before = 0;
        for id in std::mem::take(&mut self.changed) {
            let entry = self.entries.get_mut(id).expect("a changed entry stays until it is written to the changelog");
            entry.is_changed = false;
            // An entry that never reached the changelog gets a tombstone only to carry the stream time.
            if entry.value.is_some() || entry.is_logged || self.clock.now() > self.logged {
                self.key.clear();
                self.key.extend_from_slice(self.interner.key(id.0));
                id.1.write(&mut self.key);
                let now = self.clock.timestamp(entry.time);
                let value = entry.value.as_ref().map(|value| {
                    self.fingerprint.write(&Dated(now - entry.time, value), &mut self.value);
                    self.value.as_slice()
                });
                sink(&self.key, value, now);
                self.logged = self.logged.max(now);
                if let Some(backing) = &mut self.backing {
                    let record = value.map(|value| disk::timestamped(now, value));
                    backing.write((self.interner.key(id.0), id.1), record.as_deref(), entry.is_logged);
                    backing.cached_bytes += disk::cached_size::<(P, Entry<V>)>(value.map_or(0, <[u8]>::len));
                }
            }
            entry.is_logged = entry.value.is_some();
            if entry.value.is_none() {
                self.entries.remove(id);
                self.interner.release(id.0);
            }
        }
        self.limit_cache();
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        for (key_id, sort_key) in self.before.iter().map(|before| before.id) {
            let Some(entry) = self.entries.get((key_id, sort_key)) else { continue };
            let Some(value) = &entry.value else { continue };
            self.key.clear();
            self.key.extend_from_slice(self.interner.key(key_id));
            sort_key.write(&mut self.key);
            let now = self.clock.timestamp(entry.time);
            self.fingerprint.write(&Dated(now - entry.time, value), &mut self.value);
            sink(&self.key, Some(&self.value), now);
        }
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        if self.backing.is_some() {
            return;
        }
        if self.len == 0 && self.clock.now() > i64::MIN {
            self.key.clear();
            P::NOWHERE.write(&mut self.key);
            return sink(&self.key, None, self.clock.now());
        }
        for (key_id, sort_key, entry) in self.entries.all() {
            let Some(value) = &entry.value else { continue };
            self.key.clear();
            self.key.extend_from_slice(self.interner.key(key_id));
            sort_key.write(&mut self.key);
            let now = self.clock.timestamp(entry.time);
            self.fingerprint.write(&Dated(now - entry.time, value), &mut self.value);
            sink(&self.key, Some(&self.value), now);
        }
    }

    fn restore(&mut self, key: &[u8], bytes: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let (key, sort_key) = P::split(key).ok_or(IncompatibleState)?;
        self.restore_clock(time);
        let value: Option<(i64, V)> = bytes.map(|bytes| self.fingerprint.read(bytes)).transpose()?;
        self.limit_cache();
        let old = (value.is_none() || self.backing.is_some()).then(|| self.get(key, sort_key).map(|(_, time)| time));
        let old = old.flatten();
        if let Some(backing) = &mut self.backing {
            let record = bytes.map(|bytes| disk::timestamped(time, bytes));
            backing.write((key, sort_key), record.as_deref(), old.is_some());
            backing.cached_bytes += disk::cached_size::<(P, Entry<V>)>(bytes.map_or(0, <[u8]>::len));
            // A standby replica expires nothing, so the old value's item would stay in the time index forever.
            old.into_iter().for_each(|old| backing.unschedule((self.due)(sort_key, old), key, sort_key));
        }
        if let Some((older, value)) = value {
            let (id, entry) = entry(&mut self.entries, &mut self.interner, key, sort_key);
            entry.is_logged = true;
            self.put(id, time.saturating_sub(older), Some(value));
        } else if old.is_some() {
            let (id, _) = entry(&mut self.entries, &mut self.interner, key, sort_key);
            self.put(id, time, None);
            self.entries.remove(id);
            self.interner.release(id.0);
        }
        Ok(())
    }

    fn has_dated_values(&self) -> bool {
        true
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        let (len, time): (i64, i64) = disk.summary(self.fingerprint)?.unwrap_or((0, i64::MIN));
        self.len = len.try_into().map_err(|_| IncompatibleState)?;
        self.restore_clock(time);
        // A restore from the changelog would check the type of the values.
        let first = self.backing.insert(Box::new(Backing::new(disk))).all().next();
        first.map_or(Ok(()), |(.., record)| self.decode(&record).map(drop).ok_or(IncompatibleState))
    }

    fn checkpoint(&mut self) {
        if let Some(backing) = &self.backing {
            let len = i64::try_from(self.len).unwrap_or(i64::MAX);
            backing.store.write_summary(self.fingerprint, &(len, self.clock.now()));
        }
    }

    fn hold_clock(&mut self, limit: i64, time: i64) {
        self.clock.hold(limit, time);
    }

    fn now(&self) -> Option<i64> {
        Some(self.clock.now())
    }

    fn advance(&mut self, watermark: i64) {
        self.clock.advance(watermark);
    }

    fn reset_clock(&mut self, watermark: i64) {
        self.clock.reset(watermark);
        self.logged = watermark;
    }

    fn limit(&mut self, entries: usize) -> usize {
        std::mem::replace(&mut self.limit, entries)
    }

    fn len(&self) -> usize {
        self.len
    }
}

impl<P: SortKey, V: Encode + Decode + Clone> TimeIndexedStore<P, V> {
    fn rewind(&mut self) {
        self.position = None;
        self.backing.iter_mut().for_each(|backing| backing.position = None);
    }

    /// Drops the cache of a store on disk if it exceeds its budget. The store must have emitted all its changes.
    fn limit_cache(&mut self) {
        if let Some(backing) = self.backing.as_mut().filter(|backing| backing.is_cache_full()) {
            backing.empty_cache();
            (self.interner, self.entries, self.changed) = Default::default();
        }
    }

    fn put(&mut self, id: (KeyId, P), time: i64, value: Option<V>) {
        let entry = self.entries.get_mut(id).expect("only existing entries are changed");
        self.len += usize::from(value.is_some());
        self.len -= usize::from(entry.value.is_some());
        (entry.value, entry.time) = (value, time);
        if entry.value.is_some() {
            self.schedule((self.due)(id.1, time), id);
        }
    }
}

impl<V: Encode + Decode + Clone> TimeIndexedStore<i64, V> {
    /// Emits the stream time if no change has carried it. A record can advance the time without changing a value.
    pub(crate) fn emit_clock(&mut self, sink: ChangeSink<'_>) {
        let now = self.clock.now();
        if now > self.logged {
            self.logged = now;
            sink(&i64::NOWHERE.to_be_bytes(), None, now);
        }
    }
}
