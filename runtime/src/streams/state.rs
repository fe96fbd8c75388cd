//! State stores, and how they survive a restart.
//!
//! * [`store`]: what every store does: commit or roll back the record in flight, and report its changes. [`key`], [`whole`]: keys and
//!   events as stores encode them. [`clock`]: the stream time of a store.
//! * [`key_value`]: one value for each key, which spills to [`disk`] as an [`entry`].
//! * [`time_indexed`]: several values for each key, built on [`interner`] and [`ordered`].
//! * [`small_key`], [`tag`]: how their indexes hold keys.
//! * [`changelog`]: the topics that hold the changes. [`restore`] reads them through [`changelog_reader`], starting from a
//!   [`snapshot`] or a [`standby`] replica where there is one.

pub(crate) mod changelog;
pub(crate) mod changelog_reader;
pub(crate) mod clock;
pub(crate) mod disk;
pub(crate) mod entry;
pub(crate) mod interner;
pub mod key;
pub(crate) mod key_value;
pub(crate) mod ordered;
pub(crate) mod restore;
pub(crate) mod small_key;
pub(crate) mod snapshot;
pub(crate) mod standby;
pub(crate) mod store;
mod tag;
pub(crate) mod time_indexed;
pub(crate) mod whole;
