//! The earlier names of renamed public items.

#[doc(hidden)]
pub use crate::api::fault::FaultEffect as Mishap;
