//! State stores, and how they survive a restart.
//!
//! * [`store`]: the interface of all stores, which commit or roll back the record in flight and emit their changes.
//! * [`key`], [`whole`]: the encoding of keys and events in stores. [`clock`]: the stream time of a store.
//! * [`keyed`]: one value for each key, built on [`key_value`].
//! * [`time_indexed`]: several values for each key, built on [`interner`] and [`ordered`].
//! * [`join_buffer`]: the encoded records that wait in a stream-stream join.
//! * [`elements`]: an ordered store for the large collections of accumulators.
//! * [`disk`]: on-disk storage for state that exceeds the caches. [`local`]: the on-disk stores of one task.
//! * [`small_key`], [`tag`]: the representation of keys in indexes.
//! * [`changelog`]: the topics that hold the changes. [`restore`] reads them through [`changelog_reader`]. It starts
//!   from a checkpoint on disk, a [`snapshot`] of [`entry`] records or a [`standby`] replica, if one exists.
//! * [`extents`]: the offset ranges of changelogs.
//! * [`evolution`]: converts values that were written with other schema versions.
//! * [`rewrite_start`]: lets a restore skip the values that a migration has replaced.
//! * [`identity`]: rejects the state of another flow.

pub(crate) mod changelog;
pub(crate) mod changelog_reader;
pub(crate) mod clock;
pub(crate) mod disk;
pub(crate) mod elements;
pub(crate) mod entry;
pub(crate) mod evolution;
mod extents;
pub(crate) mod identity;
pub(crate) mod interner;
pub(crate) mod join_buffer;
pub mod key;
pub(crate) mod key_value;
pub(crate) mod keyed;
pub(crate) mod local;
pub(crate) mod ordered;
pub(crate) mod restore;
pub(crate) mod rewrite_start;
pub(crate) mod small_key;
pub(crate) mod snapshot;
pub(crate) mod standby;
pub(crate) mod store;
mod tag;
pub(crate) mod time_indexed;
pub(crate) mod whole;
