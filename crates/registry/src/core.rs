//! The registry's logic, between HTTP and the log: the in-memory state, and how requests read and change it.
//!
//! In reading order:
//! * [`names`]: contexts, subjects, scopes, versions and ids.
//! * [`error`]: API errors, with Confluent's error codes.
//! * [`content`]: a schema and its identity.
//! * [`config`] and [`mode`]: the settings of a scope.
//! * [`record`]: the records of the schemas topic, in Confluent's format.
//! * [`state`]: the state, which depends only on those records.
//! * [`request`] and [`response`]: request and response bodies.
//! * [`engine`]: parses and compares schemas, and caches the results.
//! * [`read`] and [`decide`]: pure functions for read requests and for write requests.
//!
//! This module does not wait, read a clock or use the network.

pub(crate) mod names;
pub(crate) mod error;
pub(crate) mod content;
pub(crate) mod config;
pub(crate) mod mode;
pub(crate) mod record;
pub(crate) mod state;
pub(crate) mod request;
pub(crate) mod response;
pub(crate) mod engine;
pub(crate) mod read;
pub(crate) mod decide;
#[cfg(test)]
mod tests;
