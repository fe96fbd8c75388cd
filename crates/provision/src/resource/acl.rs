//! The ACLs of the principals that a manifest names. An ACL step has no attributes, so `change` renders it.

pub(crate) mod model;
mod observe;
mod wire;
mod resource_ids;
pub(crate) mod authorized;
pub(crate) mod authorization;
pub(crate) mod index;
pub(crate) mod diff;
pub(crate) mod risk;
pub(crate) mod apply;
pub(super) mod revert;
