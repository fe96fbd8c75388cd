//! Parses, validates, builds and compresses record batches of format v2 (magic 2).
//!
//! Older formats are rejected, as in Kafka 4. This module sees single batches, and has no access to logs.

pub(crate) mod build;
pub(crate) mod compression;
pub(crate) mod header;
pub(crate) mod read;
pub(crate) mod validate;
pub(crate) mod walk;

#[cfg(test)]
mod tests;

pub(crate) use header::Header;
