//! SCRAM users. A cluster returns their names and mechanisms, and stores only salted hashes of their passwords.

pub(crate) mod model;
mod observe;
pub(crate) mod diff;
pub(super) mod risk;
pub(crate) mod apply;
pub(super) mod revert;
pub(super) mod render;
