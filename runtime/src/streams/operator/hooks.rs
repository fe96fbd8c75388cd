//! Derives the [`Store`] implementation of an operator from its inner store and its hooks.
//!
//! An operator implements [`Operator`], and overrides only the hooks in which it differs from its inner store. [`store_methods`] then
//! writes the body of its `impl Store`. All calls are static. A blanket implementation would do the same, but rustdoc would no longer
//! show that the operators are stores.
//!
//! `Windows`, `StreamJoin` and `Timers` implement `Store` themselves, because they have several inner stores or their own clock.

use crate::streams::state::disk::Disk;
use crate::streams::state::key::KeyLayout;
use crate::streams::state::store::{ChangeSink, IncompatibleState, Store};

/// An operator whose state is in one inner store. By default, each hook calls that store.
pub(crate) trait Operator {
    /// See [`Store::has_own_clock`]. Watermarks do not reach the inner store of such an operator.
    const HAS_OWN_CLOCK: bool = false;

    /// Whether the inner store loads snapshots in bulk, which bypasses [`restore_record`](Self::restore_record).
    const LOADS_IN_BULK: bool = false;

    fn inner(&self) -> &impl Store;

    fn inner_mut(&mut self) -> &mut impl Store;

    /// See [`Store::key_layout`].
    fn layout(&self) -> Option<KeyLayout>;

    /// See [`Store::keep`]. An operator removes its expired entries here.
    fn commit_record(&mut self) {
        self.inner_mut().keep();
    }

    /// See [`Store::undo`].
    fn rollback_record(&mut self) {
        self.inner_mut().undo();
    }

    /// See [`Store::due`].
    fn due_time(&self) -> Option<i64> {
        self.inner().due()
    }

    /// See [`Store::close_until`].
    fn end_grace(&mut self, time: i64) {
        self.inner_mut().close_until(time);
    }

    /// See [`Store::changes`].
    fn emit_changes(&mut self, sink: ChangeSink<'_>) {
        self.inner_mut().changes(sink);
    }

    /// See [`Store::uncommitted`].
    fn emit_uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.inner_mut().uncommitted(sink);
    }

    /// See [`Store::all`].
    fn emit_all(&mut self, sink: ChangeSink<'_>) {
        self.inner_mut().all(sink);
    }

    /// See [`Store::restore`].
    fn restore_record(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        self.inner_mut().restore(key, value, time)
    }

    /// See [`Store::load`].
    fn load_entry(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        if Self::LOADS_IN_BULK {
            self.inner_mut().load(key, value, time)
        } else {
            self.restore_record(key, (!value.is_empty()).then_some(value), time)
        }
    }

    /// See [`Store::logged_len`].
    fn changelog_len(&self) -> usize {
        self.inner().len()
    }

    /// See [`Store::is_on_disk`].
    fn requires_disk(&self) -> bool {
        self.inner().is_on_disk()
    }

    /// See [`Store::attach`].
    fn attach_disk(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        self.inner_mut().attach(disk)
    }

    /// See [`Store::checkpoint`].
    fn write_checkpoint(&mut self) {
        self.inner_mut().checkpoint();
    }

    /// See [`Store::start_no_new_format`].
    fn retain_formats(&mut self) {
        self.inner_mut().start_no_new_format();
    }
}

/// Expands to the methods of [`Store`] for an [`Operator`]. Both traits and `KeyLayout` must be in scope.
macro_rules! store_methods {
    () => {
        fn keep(&mut self) {
            self.commit_record();
        }
        fn undo(&mut self) {
            self.rollback_record();
        }
        fn changes(&mut self, sink: $crate::streams::state::store::ChangeSink<'_>) {
            self.emit_changes(sink);
        }
        fn uncommitted(&mut self, sink: $crate::streams::state::store::ChangeSink<'_>) {
            self.emit_uncommitted(sink);
        }
        fn all(&mut self, sink: $crate::streams::state::store::ChangeSink<'_>) {
            self.emit_all(sink);
        }
        fn restore(
            &mut self,
            key: &[u8],
            value: Option<&[u8]>,
            time: i64,
        ) -> Result<(), $crate::streams::state::store::IncompatibleState> {
            self.restore_record(key, value, time)
        }
        fn expect(&mut self, keys: usize) {
            if Self::LOADS_IN_BULK {
                self.inner_mut().expect(keys);
            }
        }
        fn load(
            &mut self,
            key: &[u8],
            value: &[u8],
            time: i64,
        ) -> Result<(), $crate::streams::state::store::IncompatibleState> {
            self.load_entry(key, value, time)
        }
        fn loaded(&mut self) {
            if Self::LOADS_IN_BULK {
                self.inner_mut().loaded();
            }
        }
        fn has_dated_values(&self) -> bool {
            self.inner().has_dated_values()
        }
        fn key_layout(&self) -> Option<KeyLayout> {
            self.layout()
        }
        fn is_on_disk(&self) -> bool {
            self.requires_disk()
        }
        fn attach(
            &mut self,
            disk: $crate::streams::state::disk::Disk,
        ) -> Result<(), $crate::streams::state::store::IncompatibleState> {
            self.attach_disk(disk)
        }
        fn checkpoint(&mut self) {
            self.write_checkpoint();
        }
        fn start_no_new_format(&mut self) {
            self.retain_formats();
        }
        fn has_clock(&self) -> bool {
            self.inner().has_clock()
        }
        fn has_own_clock(&self) -> bool {
            Self::HAS_OWN_CLOCK
        }
        fn hold_clock(&mut self, limit: i64, time: i64) {
            if Self::HAS_OWN_CLOCK {
                self.inner_mut().hold_clock(limit, time);
            }
        }
        fn now(&self) -> Option<i64> {
            if Self::HAS_OWN_CLOCK { None } else { self.inner().now() }
        }
        fn advance(&mut self, watermark: i64) {
            if !Self::HAS_OWN_CLOCK {
                self.inner_mut().advance(watermark);
            }
        }
        fn reset_clock(&mut self, watermark: i64) {
            if !Self::HAS_OWN_CLOCK {
                self.inner_mut().reset_clock(watermark);
            }
        }
        fn close_until(&mut self, time: i64) {
            self.end_grace(time);
        }
        fn set_earlier_windows(&mut self, earlier: &[topology_codec::internal::migration::EarlierWindows]) {
            self.inner_mut().set_earlier_windows(earlier);
        }
        fn window_fingerprint(&self) -> Option<u32> {
            self.inner().window_fingerprint()
        }
        fn due(&self) -> Option<i64> {
            self.due_time()
        }
        fn limit(&mut self, entries: usize) -> usize {
            self.inner_mut().limit(entries)
        }
        fn len(&self) -> usize {
            self.inner().len()
        }
        fn logged_len(&self) -> usize {
            self.changelog_len()
        }
    };
}

pub(crate) use store_methods;
