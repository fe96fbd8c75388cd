//! Implements [`Store`] for a stream-stream join: its clock, its changelog and its files.
//!
//! A changelog key is the record key, followed by the row's time and sequence number. A value is the fingerprint, the
//! row's age at the timestamp of the changelog record, whether the row is matched, and the row.

use topology_codec::{Cursor, Decode, Encode};

use super::side::Side;
use super::{RIGHT, StreamJoin};
use crate::streams::state::clock::Clock;
use crate::streams::state::disk::Disk;
use crate::streams::state::join_buffer::{JoinBuffer, Position, Row};
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{ChangeSink, IncompatibleState, StateFingerprint, Store};
use crate::streams::state::time_indexed::{SortKey, undated};

/// The disk section of each side. The names of format 1 differ, so each format rebuilds the files of the other.
const SECTIONS: [&[u8]; 2] = [b"2l", b"2r"];

/// Encodes rows as changelog records.
pub(super) struct ChangelogWriter {
    fingerprint: StateFingerprint,
    /// The latest timestamp that the changelog has.
    logged: i64,
    /// Reusable buffers for the key and value of a record.
    key: Vec<u8>,
    value: Vec<u8>,
}

impl ChangelogWriter {
    pub(super) fn new(fingerprint: u32) -> Self {
        Self { fingerprint: StateFingerprint(fingerprint), logged: i64::MIN, key: Vec::new(), value: Vec::new() }
    }

    /// Adapts a sink of changelog records to receive rows.
    fn encoding<'a>(
        &'a mut self,
        clock: Clock,
        sink: ChangeSink<'a>,
    ) -> impl FnMut(&[u8], Position, Option<Row<&[u8]>>) + 'a {
        move |key, position, row| {
            let timestamp = clock.timestamp(position.0);
            self.key.clear();
            self.key.extend_from_slice(key);
            position.write(&mut self.key);
            if let Some(row) = row {
                self.fingerprint.write(&(timestamp.saturating_sub(position.0), row.is_matched), &mut self.value);
                self.value.extend_from_slice(row.value);
            }
            sink(&self.key, row.map(|_| self.value.as_slice()), timestamp);
        }
    }

    /// Emits a tombstone that only carries the stream time.
    fn emit_clock(&mut self, clock: Clock, sink: ChangeSink<'_>) {
        self.encoding(clock, sink)(&[], Position::NOWHERE, None);
    }
}

impl<T: Encode + Decode> Side<T> {
    fn restore(
        &mut self,
        fingerprint: StateFingerprint,
        (key, position): (&[u8], Position),
        value: Option<&[u8]>,
    ) -> Result<(), IncompatibleState> {
        let row = value.map(|value| {
            let (_, (is_matched, _)): (i64, (bool, T)) = fingerprint.read(value)?;
            let row = undated(value, 0).and_then(|(.., flagged)| flagged.get(size_of::<bool>()..));
            Ok((is_matched, row.ok_or(IncompatibleState)?))
        });
        self.buffer.restore(key, position, row.transpose()?);
        Ok(())
    }

    /// Adopts the rows on disk. Returns the stream time of their checkpoint.
    fn attach(&mut self, fingerprint: StateFingerprint, disk: Disk) -> Result<i64, IncompatibleState> {
        let time = self.buffer.attach(fingerprint, disk)?;
        // A restore from the changelog would check the type of the rows.
        if let Some(value) = self.buffer.first_value() {
            let mut cursor = Cursor::new(&value);
            T::decode(&mut cursor).and_then(|_| cursor.finish()).map_err(|_| IncompatibleState)?;
        }
        Ok(time)
    }
}

impl<K, L, R> StreamJoin<K, L, R> {
    fn restore_clock(&mut self, time: i64) {
        self.clock.restore(time);
        self.changelog.logged = self.changelog.logged.max(time);
    }

    fn buffers(&mut self) -> [&mut JoinBuffer; 2] {
        [&mut self.left.buffer, &mut self.right.buffer]
    }

    /// The watermark at which the first unmatched record is emitted. `first_time` bounds the time of that of a side.
    #[inline]
    fn first_due(&self, first_time: impl Fn(&JoinBuffer) -> Option<i64>) -> Option<i64> {
        let left = self.left.emits_unmatched.then(|| first_time(&self.left.buffer)).flatten();
        let right = self.right.emits_unmatched.then(|| first_time(&self.right.buffer)).flatten();
        let left = left.map(|time| time.saturating_add(self.within.after));
        let right = right.map(|time| time.saturating_add(self.within.before));
        Some(left.into_iter().chain(right).min()?.saturating_add(self.within.grace).saturating_add(1))
    }
}

impl<K, L, R> Store for StreamJoin<K, L, R>
where
    K: Key,
    L: Encode + Decode + Clone + Send + Sync,
    R: Encode + Decode + Clone + Send + Sync,
{
    fn keep(&mut self) {
        let (left_open, right_open) = (self.left_open(), self.right_open());
        self.left.commit(left_open);
        self.right.commit(right_open);
        self.clock.commit();
    }

    fn undo(&mut self) {
        self.buffers().into_iter().for_each(JoinBuffer::rollback);
        self.clock.rollback();
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        let mut logged = self.changelog.logged;
        for buffer in [&mut self.left.buffer, &mut self.right.buffer] {
            buffer.changes(&mut self.changelog.encoding(self.clock, &mut |key, value, time| {
                logged = logged.max(time);
                sink(key, value, time);
            }));
        }
        // The checkpoint of the task records a watermark.
        if self.clock.now() > logged && !self.clock.follows_watermark() {
            self.changelog.emit_clock(self.clock, sink);
            logged = self.clock.now();
        }
        self.changelog.logged = logged;
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        let mut sink = self.changelog.encoding(self.clock, sink);
        self.left.buffer.uncommitted(&mut sink);
        self.right.buffer.uncommitted(&mut sink);
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        if self.left.buffer.is_attached() {
            return;
        }
        if self.is_empty() && self.clock.now() > i64::MIN {
            return self.changelog.emit_clock(self.clock, sink);
        }
        let mut sink = self.changelog.encoding(self.clock, sink);
        self.left.buffer.all(&mut sink);
        self.right.buffer.all(&mut sink);
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let ((key, position), fingerprint) =
            (Position::split(key).ok_or(IncompatibleState)?, self.changelog.fingerprint);
        self.restore_clock(time);
        if position.1 < RIGHT {
            self.left.restore(fingerprint, (key, position), value)
        } else {
            self.right.restore(fingerprint, (key, position), value)
        }
    }

    fn advance(&mut self, watermark: i64) {
        self.clock.advance(watermark);
    }

    fn reset_clock(&mut self, watermark: i64) {
        self.clock.reset(watermark);
        self.changelog.logged = watermark;
    }

    fn due(&self) -> Option<i64> {
        self.first_due(JoinBuffer::first_time)
    }

    fn pending(&self) -> Option<i64> {
        self.first_due(JoinBuffer::first_unmatched_time)
    }

    fn now(&self) -> Option<i64> {
        Some(self.clock.now())
    }

    fn limit(&mut self, entries: usize) -> usize {
        let [left, right] = self.buffers().map(|buffer| std::mem::replace(&mut buffer.limit, entries));
        left.min(right)
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        let ([left, right], fingerprint) = (SECTIONS.map(|name| disk.section(name)), self.changelog.fingerprint);
        let time = self.left.attach(fingerprint, left)?.max(self.right.attach(fingerprint, right)?);
        self.restore_clock(time);
        Ok(())
    }

    fn has_dated_values(&self) -> bool {
        true
    }

    fn key_layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(size_of::<i64>() + size_of::<u32>()))
    }

    fn checkpoint(&mut self) {
        let (fingerprint, now) = (self.changelog.fingerprint, self.clock.now());
        self.buffers().into_iter().for_each(|buffer| buffer.checkpoint(fingerprint, now));
    }

    fn len(&self) -> usize {
        self.left.buffer.len() + self.right.buffer.len()
    }
}
