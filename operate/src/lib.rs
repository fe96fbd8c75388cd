//! Operations on a running system, shared by the command line and the console.

pub mod failure;
pub mod event;
pub mod interrupt;
pub mod local;
pub mod schema_diff;
