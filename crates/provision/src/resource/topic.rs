//! Topics: their partitions, configs, renames and deletion. Their replicas are a separate kind, `replica`.

pub(crate) mod model;
mod observe;
mod usage;
pub(crate) mod diff;
pub(crate) mod abandoned;
pub(crate) mod external;
pub(crate) mod drift;
pub(crate) mod risk;
pub(crate) mod apply;
pub(crate) mod recreate;
pub(super) mod revert;
pub(super) mod render;
pub(crate) mod rename;
