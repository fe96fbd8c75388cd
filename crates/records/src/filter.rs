//! Parses and evaluates record filters such as `value.amount > 10 && key == "a"`.
//!
//! A filter compares parts of a record and literals with `==`, `!=`, `<`, `<=`, `>`, `>=`, `contains` and
//! `starts_with`, and combines comparisons with `&&`, `||`, `!` and parentheses. A missing field is null, and null
//! equals only null. A literal alone, and text without any operator, is searched for in the whole record.
//!
//! * `token`: the tokenizer; `parse`: builds an `Expression`.
//! * `compare`, with `number` and `moment`: the operators.
//! * `subject`: the parts of a record; `declared`: the fields of their schemas; `evaluate`: tests a record.
//! * `tally`: whether the comparisons could be applied to the records of a scan; `explain`: why not.

mod token;
mod parse;
mod number;
mod moment;
mod compare;
mod subject;
mod declared;
mod explain;
mod evaluate;
mod tally;
#[cfg(test)]
mod tests;

use std::fmt;

use serde_json::Value;

#[doc(hidden)]
pub use self::evaluate::{Match, RecordFilter};
#[doc(hidden)]
pub use self::parse::literal_bytes;
#[doc(hidden)]
pub use self::tally::Tally;
#[doc(hidden)]
pub use crate::aliases::Mistake;
use crate::datum::Datum;

/// A condition on a record.
#[derive(Clone, Debug, PartialEq)]
pub struct Filter {
    expression: Expression,
    /// The paths of the operands, in order.
    paths: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq)]
enum Expression {
    Or(Vec<Expression>),
    And(Vec<Expression>),
    Not(Box<Expression>),
    Compare(Operand, Operator, Operand),
    /// A search in the key, the value and the headers, for bytes or for text in lower case.
    Search(Literal),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Contains,
    StartsWith,
}

#[derive(Clone, Debug, PartialEq)]
enum Operand {
    Literal(Literal),
    /// An index into [`Filter::paths`].
    Path(usize),
}

#[derive(Clone, Debug, PartialEq)]
enum Literal {
    Null,
    Boolean(bool),
    /// A number as it was written.
    Number(String),
    Text(String),
    Bytes(Vec<u8>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    Name(String),
    Item(usize),
}

/// One of the [`PARTS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Root {
    Key,
    Value,
    Headers,
    Partition,
    Offset,
    Timestamp,
    Unreadable,
}

/// The parts of a record that a filter can refer to.
pub const PARTS: [&str; 7] = ["key", "value", "headers", "partition", "offset", "timestamp", "unreadable"];

/// A path into a record that a filter refers to.
#[derive(Clone, Debug, PartialEq)]
pub struct Part {
    root: Root,
    steps: Vec<Step>,
}

/// A syntax error in a filter, or a comparison that no record can satisfy because of its types.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyntaxError {
    text: String,
    /// The byte offset of the error.
    at: usize,
    reason: String,
}

impl fmt::Display for SyntaxError {
    /// Writes the reason, then the filter with a caret under the error.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let indent = " ".repeat(self.text[..self.at].chars().count());
        write!(f, "{}\n{}\n{indent}^", self.reason, self.text.replace('\n', " "))
    }
}

impl std::error::Error for SyntaxError {}

impl std::str::FromStr for Filter {
    type Err = SyntaxError;

    fn from_str(text: &str) -> Result<Self, SyntaxError> {
        parse::parse(text)
    }
}

impl Filter {
    /// Whether a record, given as an object with the [`PARTS`], matches the filter.
    pub fn admits(&self, record: &Value) -> bool {
        evaluate::admits(self, record)
    }

    /// The paths that the filter refers to. A path that is null in every record may be misspelled.
    pub fn parts(&self) -> Vec<Part> {
        self.paths.clone()
    }
}

impl Part {
    /// Whether the record has a value at this path.
    pub fn is_in(&self, record: &Value) -> bool {
        let value = self.steps.iter().fold(&record[self.root.name()], |value, step| match step {
            Step::Name(name) => &value[name.as_str()],
            Step::Item(index) => &value[*index],
        });
        !value.is_null()
    }

    /// The path with only its first `length` steps.
    fn prefix(&self, length: usize) -> Self {
        Self { root: self.root, steps: self.steps[..length].to_vec() }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.root.name())?;
        self.steps.iter().try_for_each(|step| match step {
            Step::Name(name) => write!(f, ".{name}"),
            Step::Item(index) => write!(f, "[{index}]"),
        })
    }
}

impl Root {
    fn named(name: &str) -> Option<Self> {
        let all =
            [Self::Key, Self::Value, Self::Headers, Self::Partition, Self::Offset, Self::Timestamp, Self::Unreadable];
        all.into_iter().find(|root| root.name() == name)
    }

    fn name(self) -> &'static str {
        PARTS[self as usize]
    }
}

impl Literal {
    fn datum(&self) -> Datum<'_> {
        match self {
            Self::Null => Datum::Null,
            Self::Boolean(value) => Datum::Boolean(*value),
            Self::Number(text) => Datum::of_number(text),
            Self::Text(text) => Datum::Text(text.into()),
            Self::Bytes(bytes) => Datum::Bytes(bytes),
        }
    }
}

impl fmt::Display for Literal {
    /// Describes the literal for an error message.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Boolean(value) => write!(f, "`{value}`"),
            Self::Number(text) => write!(f, "the number {text}"),
            Self::Text(text) => write!(f, "the string {text:?}"),
            Self::Bytes(_) => f.write_str("bytes"),
        }
    }
}
