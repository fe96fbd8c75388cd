//! Pairs of schemas with their expected differences. `tests/schemas` also checks these pairs with a Python library.

// The paths are explicit because `tests/schemas` includes this file with `#[path]`.
#[path = "rows/scalars.rs"]
mod scalars;
#[path = "rows/properties.rs"]
mod properties;
#[path = "rows/objects.rs"]
mod objects;
#[path = "rows/arrays.rs"]
mod arrays;
#[path = "rows/combinations.rs"]
mod combinations;

/// A test case: a description, two schemas, the differences if the second schema is the reader's, and the differences
/// if the first is. Each difference is written as `RULE path`.
pub(crate) type Row = (&'static str, [&'static str; 2], &'static [&'static str], &'static [&'static str]);

/// Every test case, grouped by subject.
pub(crate) const ROWS: &[&[Row]] = &[scalars::ROWS, properties::ROWS, objects::ROWS, arrays::ROWS, combinations::ROWS];
