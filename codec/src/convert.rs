//! Converts logical types to and from the types of other crates, each behind a feature with that crate's name.
//!
//! A time that is more precise than the target type is rounded down, as in the conversion from `SystemTime`. A decimal
//! with too many places is an error, and so is any value that is out of range.

#[cfg(feature = "chrono")]
mod chrono;
#[cfg(feature = "rust_decimal")]
mod rust_decimal;
#[cfg(feature = "uuid")]
mod uuid;

use std::fmt;

/// A value is outside the range of the target type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutOfRangeError;

impl fmt::Display for OutOfRangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the value is out of the type's range")
    }
}

impl std::error::Error for OutOfRangeError {}

#[cfg(test)]
mod tests;
