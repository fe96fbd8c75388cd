//! The subjects of a schema registry: their schemas, compatibility levels, modes and other settings.

pub(crate) mod model;
mod pinned;
mod sharing;
pub(crate) mod deletion;
pub(crate) mod observe;
pub(crate) mod diff;
pub(crate) mod contracts;
pub(crate) mod differences;
pub(crate) mod partitioning;
pub(crate) mod external;
pub(crate) mod reader;
pub(crate) mod baseline;
pub(super) mod risk;
pub(crate) mod apply;
pub(crate) mod revert;
pub(super) mod render;
