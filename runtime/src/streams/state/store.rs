//! The interface of all state stores: they commit or roll back the record in flight, and have a changelog.

use std::fmt;

use topology_codec::state_schema::RETRACTING;
use topology_codec::{Cursor, Decode, Encode};

use super::disk::Disk;
use super::key::{Key, KeyLayout};
use crate::streams::operator::window::Window;

/// A state store: data that a stage retains between records.
///
/// Its changes are committed together with the records that caused them. Only the stores of this crate implement it.
pub trait Store: Send + Sync + fmt::Debug {
    /// Commits the changes of the record in flight.
    #[doc(hidden)]
    fn keep(&mut self);

    /// Rolls back the changes of the record in flight.
    #[doc(hidden)]
    fn undo(&mut self);

    /// Emits every key that changed since the last call, with its value (or a tombstone) and its timestamp.
    #[doc(hidden)]
    fn changes(&mut self, sink: ChangeSink<'_>);

    /// Emits the values that the record in flight has set, as [`changes`](Self::changes) would, without changing the
    /// store.
    #[doc(hidden)]
    fn uncommitted(&mut self, _sink: ChangeSink<'_>) {}

    /// Emits every key that has a value, in the form of [`changes`](Self::changes). Adds a tombstone if one is needed
    /// to carry the stream time. Entries on disk are omitted. No record may be in flight.
    #[doc(hidden)]
    fn all(&mut self, sink: ChangeSink<'_>);

    /// Applies a changelog record.
    #[doc(hidden)]
    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState>;

    /// Reserves capacity for this many keys, before a snapshot is loaded.
    #[doc(hidden)]
    fn expect(&mut self, _keys: usize) {}

    /// Loads a snapshot entry; an empty value is a tombstone. The store starts empty, and each key occurs once.
    #[doc(hidden)]
    fn load(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        self.restore(key, (!value.is_empty()).then_some(value), time)
    }

    /// Finishes loading a snapshot. Lookups find its keys from now on.
    #[doc(hidden)]
    fn loaded(&mut self) {}

    /// Whether changelog values include their age relative to the record timestamp, so equal entries can differ.
    #[doc(hidden)]
    fn has_dated_values(&self) -> bool {
        false
    }

    /// Where the record key is within a changelog key; `None` if the state cannot be moved to other partitions.
    #[doc(hidden)]
    fn key_layout(&self) -> Option<KeyLayout> {
        None
    }

    /// Whether it belongs on disk even if the other stores of its sub-topology do not.
    #[doc(hidden)]
    fn is_on_disk(&self) -> bool {
        false
    }

    /// Attaches an empty store to a disk, and adopts the content of the checkpoint there.
    #[doc(hidden)]
    fn attach(&mut self, _disk: Disk) -> Result<(), IncompatibleState> {
        Ok(())
    }

    /// Writes the metadata that [`attach`](Self::attach) needs to disk. The store must have emitted all changes.
    #[doc(hidden)]
    fn checkpoint(&mut self) {}

    /// Keeps the entries that earlier releases can read in their format, because one may still restore the changelog.
    #[doc(hidden)]
    fn start_no_new_format(&mut self) {}

    /// How many lookups have found no row since the store was created.
    #[doc(hidden)]
    fn missed_lookups(&self) -> u64 {
        0
    }

    /// Whether its content depends on stream time.
    #[doc(hidden)]
    fn has_clock(&self) -> bool {
        true
    }

    /// Whether its own records advance its stream time, even in a flow with watermarks.
    #[doc(hidden)]
    fn has_own_clock(&self) -> bool {
        false
    }

    /// If the record in flight has advanced the store's own clock beyond `limit`, advances the clock only to `time`.
    #[doc(hidden)]
    fn hold_clock(&mut self, _limit: i64, _time: i64) {}

    /// Its stream time, if it has entries that can become due.
    #[doc(hidden)]
    fn now(&self) -> Option<i64> {
        None
    }

    /// Advances the clock to a watermark. From then on, records do not move the clock.
    #[doc(hidden)]
    fn advance(&mut self, _watermark: i64) {}

    /// Sets its clock to the watermark of a checkpoint, after a restore.
    #[doc(hidden)]
    fn reset_clock(&mut self, _watermark: i64) {}

    /// Treats the grace period as over for all event times up to `time`, because a shorter one had already passed.
    #[doc(hidden)]
    fn close_until(&mut self, _time: i64) {}

    /// Declares the tumbling or hopping windows that it had before migrations, which still apply to earlier event times.
    #[doc(hidden)]
    fn set_earlier_windows(&mut self, _earlier: &[topology_codec::internal::migration::EarlierWindows]) {}

    /// The fingerprint of its values, if it has tumbling or hopping windows.
    #[doc(hidden)]
    fn window_fingerprint(&self) -> Option<u32> {
        None
    }

    /// A lower bound for the watermark at which the store next emits. Emitting due entries moves it forward.
    #[doc(hidden)]
    fn due(&self) -> Option<i64> {
        None
    }

    /// As [`due`](Self::due), but tightened by a bounded search.
    #[doc(hidden)]
    fn pending(&self) -> Option<i64> {
        self.due()
    }

    /// Limits how many more entries the store emits as due, or expires in [`keep`](Self::keep). The other entries stay.
    /// Returns the remainder of the previous limit. A limit of 0 during `keep` means that the step was interrupted.
    #[doc(hidden)]
    fn limit(&mut self, _entries: usize) -> usize {
        UNLIMITED
    }

    /// The time of the timer that is firing.
    #[doc(hidden)]
    fn rings(&self) -> Option<i64> {
        None
    }

    /// How many keys have a value.
    #[doc(hidden)]
    fn len(&self) -> usize;

    /// How many changelog keys have a value. A truncated changelog is still complete if it restores this many keys.
    #[doc(hidden)]
    fn logged_len(&self) -> usize {
        self.len()
    }

    /// Whether it has no values.
    #[doc(hidden)]
    fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The initial [limit](Store::limit) of a store.
pub(crate) const UNLIMITED: usize = usize::MAX;

/// The prefix of changelog keys that are not record keys: checkpoints, schemas, command ids and collection elements.
pub(crate) const RESERVED_PREFIX: &[u8] = b"\xff\xfftopology-";

/// A store that supports interactive queries. Only the stores of this crate implement it.
pub trait Readable: Store {
    /// The format of its keys.
    type Key: Key;
    /// The type of its stored values.
    type Kept;
    /// The type that distinguishes the values of one key: a window, or `()`.
    type Span: Span;

    /// Visits the bytes of each key, once for each of its values.
    #[doc(hidden)]
    fn keys(&self, visit: &mut dyn FnMut(&[u8], Self::Span));

    /// Visits the values of a key in order, each with its timestamp. A stored tombstone is `None`.
    #[doc(hidden)]
    fn values(&self, key: &[u8], visit: Visitor<'_, Self::Span, Self::Kept>);
}

/// Receives a span, its value (or `None` for a tombstone) and its timestamp.
#[doc(hidden)]
pub type Visitor<'a, Span, Kept> = &'a mut dyn FnMut(Span, Option<&Kept>, i64);

/// The time range that a stored value covers, if any.
pub trait Span: Copy {
    /// Whether this type is a window.
    #[doc(hidden)]
    const HAS_WINDOW: bool;

    /// The window.
    #[doc(hidden)]
    fn window(self) -> Option<Window>;
}

impl Span for () {
    const HAS_WINDOW: bool = false;

    fn window(self) -> Option<Window> {
        None
    }
}

impl Span for Window {
    const HAS_WINDOW: bool = true;

    fn window(self) -> Option<Window> {
        Some(self)
    }
}

/// A changelog record does not match the store, because another version of the flow wrote it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncompatibleState;

/// Receives an encoded key, its encoded value (or `None` for a tombstone) and its timestamp.
#[doc(hidden)]
pub type ChangeSink<'a> = &'a mut dyn FnMut(&[u8], Option<&[u8]>, i64);

/// The fingerprint of a store's definition, which prefixes every value in its changelog.
///
/// It lets a changed flow detect incompatible state before processing any record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StateFingerprint(pub(crate) u32);

impl StateFingerprint {
    /// Adapts a sink of bytes to receive typed values.
    pub(crate) fn encoding<'a, V: Encode>(
        self,
        buffer: &'a mut Vec<u8>,
        sink: ChangeSink<'a>,
    ) -> impl FnMut(&[u8], Option<&V>, i64) + 'a {
        move |key, value, time| {
            let value = value.map(|value| {
                self.write(value, buffer);
                buffer.as_slice()
            });
            sink(key, value, time);
        }
    }

    pub(crate) fn write(self, value: &impl Encode, out: &mut Vec<u8>) {
        out.clear();
        out.extend_from_slice(&self.0.to_be_bytes());
        value.encode(out);
    }

    pub(crate) fn read<V: Decode>(self, bytes: &[u8]) -> Result<V, IncompatibleState> {
        let fingerprints = [self.0, self.0 ^ RETRACTING];
        let body = fingerprints
            .iter()
            .find_map(|fingerprint| bytes.strip_prefix(&fingerprint.to_be_bytes()))
            .ok_or(IncompatibleState)?;
        let mut cursor = Cursor::new(body);
        let value = V::decode(&mut cursor).map_err(|_| IncompatibleState)?;
        cursor.finish().map_err(|_| IncompatibleState)?;
        Ok(value)
    }
}
