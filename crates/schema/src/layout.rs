//! Formats schema files. Only whitespace changes.
//!
//! * [`json()`] formats JSON Schemas, and [`avro()`] formats `.avsc` and `.avpr` files.
//! * [`braces()`] formats `.proto` and `.avdl` files, and preserves their comments and line breaks.

mod json;
mod braces;
#[cfg(test)]
mod tests;

pub use braces::braces;
pub use json::{avro, json};

/// The maximum line width.
const WIDTH: usize = 100;

/// The number of spaces per indentation level.
const INDENT: usize = 2;
