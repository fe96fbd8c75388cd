//! The values that do not depend on a kind of resource. This module sends no requests.

pub(crate) mod error;
pub(crate) mod problem;
pub(crate) mod config;
pub(crate) mod reply;
pub(crate) mod risk;
pub(crate) mod drift;
pub(crate) mod run;
pub(crate) mod revision;
pub(crate) mod check;
pub(crate) mod packing;
