//! Converts Avro to and from JSON with the lenient dialect of [`codec::dynamic`], and formats its errors.
//!
//! * `arena`: converts a parsed schema for the codec.
//! * `canonical`: the encoding of keys.
//! * `encoded`: navigates encoded values, for filters.
//! * `sample`: generates random values.

mod arena;
mod canonical;
mod encoded;
mod sample;
#[cfg(test)]
mod tests;

use codec::dynamic::{Cause, Dialect, JsonCodec, Logical, Node, Primitive, Problem, Segment, Time, simple};
use codec::internal::bytes_root;
use schema::avro::Document;
use schema::suggest::nearest;
use serde_json::Value;

use crate::timestamp;
use crate::validation::{ValidationError, describe_value};

pub(crate) use encoded::{Encoded, is_optional};
pub(crate) use sample::sample;

pub(crate) fn codec(document: &Document) -> JsonCodec {
    let (arena, root) = arena::arena(document);
    JsonCodec { arena, root, dialect: Dialect::Lenient { parse_time } }
}

/// Decodes one value. Bytes after it are an error.
pub(crate) fn read(codec: &JsonCodec, bytes: &[u8]) -> Result<Value, ValidationError> {
    let encoded = codec.arena.is_bytes(codec.root).then(|| bytes_root::with_length(bytes));
    codec.decode(encoded.as_deref().unwrap_or(bytes)).map_err(|error| ValidationError::at(error.path, error.reason))
}

/// Encodes one value. Missing fields get their defaults.
pub(crate) fn write(codec: &JsonCodec, value: &Value) -> Result<Vec<u8>, ValidationError> {
    encode(codec, value).map(|encoded| payload(codec, encoded))
}

/// Converts Avro's encoding to that of the wire format.
fn payload(codec: &JsonCodec, mut encoded: Vec<u8>) -> Vec<u8> {
    if codec.arena.is_bytes(codec.root) {
        bytes_root::remove_length(&mut encoded, 0);
    }
    encoded
}

fn encode(codec: &JsonCodec, value: &Value) -> Result<Vec<u8>, ValidationError> {
    codec.encode(value).map_err(|mismatch| {
        mismatch.path.iter().fold(describe(&mismatch.problem), |error, segment| match segment {
            Segment::Field(name) | Segment::Branch(name) => error.in_field(name),
            Segment::Item(index) => error.in_item(*index),
        })
    })
}

/// Encodes one value as generated types do.
pub(crate) fn write_key(codec: &JsonCodec, value: &Value) -> Result<Vec<u8>, ValidationError> {
    canonical::rewrite(&codec.arena, codec.root, &mut codec::Cursor::new(&encode(codec, value)?))
        .map(|encoded| payload(codec, encoded))
        .map_err(|error| ValidationError::new(format!("generated services cannot read it: {error}")))
}

/// The branch of a union at the root that has this name, with or without its namespace.
pub(crate) fn branch(codec: &JsonCodec, name: &str) -> Option<JsonCodec> {
    let Node::Union(branches) = codec.arena.node(codec.root) else { return None };
    let named = branches.iter().map(|branch| (*branch, codec.arena.node(*branch).name()));
    let mut by_simple_name = named.clone().filter(|(_, full)| simple(full) == name);
    let only = by_simple_name.next().filter(|_| by_simple_name.next().is_none());
    let (root, _) = named.clone().find(|(_, full)| *full == name).or(only)?;
    (!is_optional(&codec.arena, branches)).then(|| JsonCodec { root, ..codec.clone() })
}

/// Parses an RFC 3339 date or time. Returns `None` if it has more precision than the logical type.
fn parse_time(time: Time, text: &str) -> Option<i64> {
    to_units(time, text).filter(|(_, is_exact)| *is_exact).map(|(units, _)| units)
}

/// Converts a date or time to the unit of its logical type, and reports whether the conversion is exact.
fn to_units(time: Time, text: &str) -> Option<(i64, bool)> {
    let (timestamp, nanos_per_unit) = match time {
        Time::Date => (format!("{text}T00:00:00Z"), 86_400_000_000_000),
        Time::TimeMillis => (format!("1970-01-01T{text}Z"), 1_000_000),
        Time::TimeMicros => (format!("1970-01-01T{text}Z"), 1_000),
        Time::TimestampMillis => (text.to_owned(), 1_000_000),
        Time::TimestampMicros => (text.to_owned(), 1_000),
        Time::TimestampNanos => (text.to_owned(), 1),
        Time::LocalTimestampMillis => (format!("{text}Z"), 1_000_000),
        Time::LocalTimestampMicros => (format!("{text}Z"), 1_000),
        Time::LocalTimestampNanos => (format!("{text}Z"), 1),
    };
    let nanos = timestamp::nanos(&timestamp)?;
    Some((i64::try_from(nanos.div_euclid(nanos_per_unit)).ok()?, nanos % nanos_per_unit == 0))
}

fn describe(problem: &Problem<'_>) -> ValidationError {
    let mismatch = |expected: &str, found: &Value| {
        ValidationError::new(format!("expected {expected}, found {}", describe_value(found)))
    };
    match problem {
        Problem::Value { expected, found, cause } => match (cause, expected) {
            (Cause::Int(number), Node::Primitive { logical: Some(_), .. }) => {
                mismatch("a 32-bit integer", &(*number).into())
            }
            (Cause::Type, Node::Primitive { logical: Some(logical @ Logical::Time(time)), .. })
                if found.as_str().and_then(|text| to_units(*time, text)).is_some_and(|(_, is_exact)| !is_exact) =>
            {
                mismatch(&format!("a time that a `{logical}` holds without losing digits"), found)
            }
            (Cause::Type | Cause::Int(_), _) => mismatch(&expectation(expected), found),
            (Cause::Bytes, _) => mismatch("bytes in base64", found),
            (Cause::Float, _) => mismatch("a number within the range of a 32-bit float", found),
            (Cause::Decimal, _) => mismatch("a decimal within the precision of the type, and within 128 bits", found),
            (Cause::Rounded, _) => {
                mismatch("a decimal in quotes, because a number with over 15 digits is rounded", found)
            }
            (Cause::Length { size, length }, _) => {
                ValidationError::new(format!("expected {size} bytes, found {length}"))
            }
        },
        Problem::Branch { names, found } => mismatch(&format!("a value of one of {}", names.join(", ")), found),
        Problem::UnknownField { name, fields } => {
            let suggestion = nearest(name, fields.iter().map(|field| &field.name));
            let help = suggestion.map_or_default(|suggestion| format!("; did you mean `{suggestion}`?"));
            ValidationError::at(*name, format!("the schema has no such field{help}"))
        }
        Problem::MissingField(name) => {
            ValidationError::missing_field("the field is missing, and the schema has no default for it").in_field(name)
        }
    }
}

/// The values of a type, as a phrase that follows "expected".
fn expectation(node: &Node) -> String {
    let phrase = match node {
        Node::Primitive { logical: Some(logical), .. } | Node::Fixed { logical: Some(logical), .. } => match logical {
            Logical::Decimal { scale, .. } => return format!("a decimal with at most {scale} digits after the point"),
            Logical::Time(Time::Date) => "a date such as `2026-03-01`",
            Logical::Time(Time::TimeMillis | Time::TimeMicros) => "a time such as `09:30:00`",
            Logical::Time(Time::TimestampMillis | Time::TimestampMicros | Time::TimestampNanos) => {
                "a time such as `2026-03-01T09:30:00Z`"
            }
            Logical::Time(_) => "a time such as `2026-03-01T09:30:00`",
            Logical::Uuid => "a UUID",
            Logical::Duration | Logical::Other(_) => "bytes in base64",
        },
        Node::Primitive { primitive, .. } => match primitive {
            Primitive::Null => "null",
            Primitive::Boolean => "true or false",
            Primitive::Int => "a 32-bit integer",
            Primitive::Long => "a 64-bit integer",
            Primitive::Float | Primitive::Double => "a number",
            Primitive::Bytes => "bytes in base64",
            Primitive::String => "a string",
        },
        Node::Enum { symbols, .. } => return format!("one of {}", symbols.join(", ")),
        Node::Array(_) => "a list",
        _ => "an object",
    };
    phrase.to_owned()
}
