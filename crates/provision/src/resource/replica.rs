//! The replicas of topics: replication factors, reassignments, throttles and leader elections.

pub(crate) mod model;
mod observe;
pub(super) mod diff;
pub(crate) mod manual;
pub(super) mod placement;
pub(crate) mod risk;
pub(crate) mod apply;
pub(crate) mod throttle;
pub(crate) mod revert;
pub(super) mod render;
