//! JSON Schema: drafts 4, 6, 7, 2019-09 and 2020-12.
//!
//! * [`document`]: one schema with its references, as a registry stores it.
//! * `logical`: decimals, UUIDs, times and bytes.
//! * `validator`: whether a value matches a schema.
//! * [`compatibility`]: whether a reader's schema accepts every instance that a writer's schema accepts.

pub mod document;
pub(crate) mod logical;
pub(crate) mod validator;
pub mod compatibility;

pub use document::{Document, Draft, Node};
