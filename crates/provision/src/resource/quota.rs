//! The client quotas of users and client ids. No quota change loses data or locks out a client, so none has a risk.

pub(crate) mod model;
mod observe;
pub(crate) mod diff;
pub(crate) mod apply;
pub(super) mod revert;
pub(super) mod render;
