//! State stores, and how they survive a restart.
//!
//! * [`store`]: what every store does: commit or roll back the record in flight, and report its changes. [`key`], [`whole`]: keys and
//!   events as stores encode them. [`clock`]: the stream time of a store.
//! * [`keyed`]: one value for each key, built on [`key_value`].
//! * [`time_indexed`]: several values for each key, built on [`interner`] and [`ordered`].
//! * [`elements`]: the large collections of accumulators, in order.
//! * [`disk`]: where they keep what exceeds their caches. [`local`]: the stores that one task has there.
//! * [`small_key`], [`tag`]: how their indexes hold keys.
//! * [`changelog`]: the topics that hold the changes. [`restore`] reads them through [`changelog_reader`], starting from a
//!   checkpoint on disk, a [`snapshot`] of [`entry`] records or a [`standby`] replica where there is one.
//! * [`evolution`]: converts the values that other versions of a schema have written. [`identity`]: refuses those of another flow.

pub(crate) mod changelog;
pub(crate) mod changelog_reader;
pub(crate) mod clock;
pub(crate) mod disk;
pub(crate) mod elements;
pub(crate) mod entry;
pub(crate) mod evolution;
pub(crate) mod identity;
pub(crate) mod interner;
pub mod key;
pub(crate) mod key_value;
pub(crate) mod keyed;
pub(crate) mod local;
pub(crate) mod ordered;
pub(crate) mod restore;
pub(crate) mod small_key;
pub(crate) mod snapshot;
pub(crate) mod standby;
pub(crate) mod store;
mod tag;
pub(crate) mod time_indexed;
pub(crate) mod whole;
