//! Converts between Avro's binary encoding and JSON, for schemas that are known only at run time.
//!
//! An optional value is `null` or the value. A value of any other union is an object with one field, which is named
//! after the branch, as in Avro's JSON encoding. Bytes are base64. Decimals, dates, times, `NaN`, `Infinity` and
//! `-Infinity` are strings. In reading order:
//!
//! * `schema`, with `logical`: schemas as an arena of nodes. `parse` fills an arena from a schema's text.
//! * `decode`: bytes to JSON.
//! * `encode`, with `scalar`: JSON, including the defaults of fields, to bytes.
//! * `mismatch`: why a JSON value does not match its schema.

mod schema;
mod logical;
mod parse;
mod decode;
mod encode;
mod scalar;
mod mismatch;

pub use decode::{JsonOutput, MalformedData};
pub use logical::{Logical, Time};
pub use mismatch::{Cause, Mismatch, Problem, Segment};
pub use scalar::whole_number;
pub use schema::{Arena, Field, Name, Node, NodeId, Primitive, simple};

/// Converts the values of one schema to and from JSON.
#[derive(Clone, Debug)]
pub struct JsonCodec {
    /// The types of the schema.
    pub arena: Arena,
    /// The type of the values.
    pub root: NodeId,
    /// The input that is accepted.
    pub dialect: Dialect,
}

/// The input that a [`JsonCodec`] accepts. Both dialects produce the same JSON.
#[derive(Clone, Copy, Debug)]
pub enum Dialect {
    /// Each value in the form in which it is decoded; a union branch may omit its namespace. Services use this.
    Strict,
    /// Also what is convenient to type: `2.0` for an integer, a number for a decimal or a time, and a union value
    /// without the name of its branch. A `uuid` string is validated, a `duration` is base64, and enums and fixed types
    /// count towards the depth limit. The command line uses this.
    Lenient {
        /// Parses a date or a time, in place of [`Time::parse`].
        parse_time: fn(Time, &str) -> Option<i64>,
    },
}

impl JsonCodec {
    /// Creates a strict codec for a schema that defines every type it uses.
    pub fn parse(schema: &str) -> Result<Self, String> {
        let mut arena = Arena::default();
        let root = arena.parse(&[], schema)?;
        Ok(Self { arena, root, dialect: Dialect::Strict })
    }
}

impl Dialect {
    fn is_lenient(self) -> bool {
        matches!(self, Self::Lenient { .. })
    }
}

#[cfg(test)]
mod tests;
