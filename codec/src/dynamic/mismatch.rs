//! Describes why a JSON value does not match its schema.
//!
//! `Display` gives the messages of services. The command line derives its own messages from the fields.

use std::fmt;

use serde_json::Value;

use super::{Field, Node};

/// A part of a JSON value that does not match its type.
#[derive(Debug)]
pub struct Mismatch<'a> {
    /// The path to the part, innermost segment first.
    pub path: Vec<Segment<'a>>,
    /// What is wrong with the part.
    pub problem: Problem<'a>,
    pub(super) is_default: bool,
}

/// One step of a path into a JSON value.
#[derive(Clone, Copy, Debug)]
pub enum Segment<'a> {
    /// A field of a record, or a key of a map.
    Field(&'a str),
    /// An index of an array.
    Item(usize),
    /// The name of a union branch.
    Branch(&'a str),
}

/// What is wrong with a JSON value.
#[derive(Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Problem<'a> {
    /// `found` is not a value of the type `expected`.
    Value { expected: &'a Node, found: &'a Value, cause: Cause },
    /// `found` selects none of the union branches `names`.
    Branch { names: Vec<&'a str>, found: &'a Value },
    /// `name` is not one of the record's `fields`.
    UnknownField { name: &'a str, fields: &'a [Field] },
    /// This field has neither a value nor a usable default.
    MissingField(&'a str),
}

/// Why JSON is not a value of a type.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Cause {
    /// It has another JSON type, or a string does not parse.
    Type,
    /// It is not a string of bytes.
    Bytes,
    /// This integer needs more than 32 bits.
    Int(i64),
    /// The number is too large for a 32-bit float.
    Float,
    /// The decimal is too large for its precision, for its fixed type, or for 128 bits.
    Decimal,
    /// The decimal is a JSON number with so many digits that parsing may have rounded it.
    Rounded,
    /// It has `length` bytes, but its fixed type has `size`.
    Length { size: usize, length: usize },
}

impl<'a> From<Problem<'a>> for Mismatch<'a> {
    fn from(problem: Problem<'a>) -> Self {
        Self { path: Vec::new(), problem, is_default: false }
    }
}

impl<'a> Mismatch<'a> {
    pub(super) fn within(mut self, segment: Segment<'a>) -> Self {
        self.path.push(segment);
        self
    }

    fn expectation(&self, node: &Node) -> String {
        match (node, self.is_default) {
            (Node::Primitive { logical: Some(logical), .. }, false) => logical.to_string(),
            (Node::Fixed { size, logical: Some(logical), .. }, false) => format!("{logical} of {size} bytes"),
            (Node::Fixed { size, .. }, false) => format!("base64 of {size} bytes"),
            (Node::Fixed { size, .. }, true) => format!("{size} bytes"),
            (Node::Enum { symbols, .. }, false) => format!("one of {}", symbols.join(", ")),
            (Node::Enum { name, .. }, true) => format!("a symbol of `{}`", name.full),
            (Node::Array(_), false) => "a list".to_owned(),
            (Node::Array(_), true) => "an array".to_owned(),
            (Node::Map(_) | Node::Record { .. }, _) => "an object".to_owned(),
            _ => node.name().to_owned(),
        }
    }
}

impl fmt::Display for Mismatch<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.path.iter().rev().fold(String::new(), |path, segment| match segment {
            Segment::Field(name) if path.is_empty() => (*name).to_owned(),
            Segment::Field(name) => format!("{path}.{name}"),
            Segment::Item(index) => format!("{path}[{index}]"),
            Segment::Branch(_) => path,
        });
        if !path.is_empty() && !self.is_default {
            write!(f, "`{path}`: ")?;
        }
        match (&self.problem, self.is_default) {
            (Problem::Value { expected, found, .. }, false) => {
                write!(f, "expected {}, found `{found}`", self.expectation(expected))
            }
            (Problem::Value { expected, found, .. }, true) => {
                write!(f, "is `{found}` where {} is expected", self.expectation(expected))
            }
            (Problem::Branch { names, .. }, false) => {
                write!(f, "expected an object that names one of {}", names.join(", "))
            }
            (Problem::Branch { found, .. }, true) => write!(f, "is `{found}` where a branch of the union is expected"),
            (Problem::MissingField(name), false) => write!(f, "the field `{name}` is missing"),
            (Problem::MissingField(name), true) => write!(f, "has no value for `{name}`"),
            (Problem::UnknownField { name, fields }, _) => {
                let names: Vec<&str> = fields.iter().map(|field| field.name.as_str()).collect();
                write!(f, "there is no field `{name}`, only {}", names.join(", "))
            }
        }
    }
}
