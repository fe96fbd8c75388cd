//! Parses and evaluates record filters such as `value.amount > 10 && key == "a"`.
//!
//! A filter compares parts of a record and literals with `==`, `!=`, `<`, `<=`, `>`, `>=`, `contains` and
//! `starts_with`, and combines comparisons with `&&`, `||`, `!` and parentheses. A missing field is null, and null
//! equals only null.
//!
//! * `token`: the tokenizer.
//! * `parse`: builds an `Expression`, which this module evaluates.

mod parse;
mod token;

use std::cmp::Ordering;
use std::fmt;

use serde_json::Value;

#[doc(hidden)]
pub use crate::aliases::Mistake;

/// A condition on a record.
#[derive(Clone, Debug, PartialEq)]
pub struct Filter {
    expression: Expression,
}

#[derive(Clone, Debug, PartialEq)]
enum Expression {
    Or(Box<Expression>, Box<Expression>),
    And(Box<Expression>, Box<Expression>),
    Not(Box<Expression>),
    /// An operand without a comparison, which matches if its value is `true`.
    IsTrue(Operand),
    Compare(Operand, Operator, Operand),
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
    Literal(Value),
    /// The field names and list indexes of a path into the record.
    Path(Vec<Step>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    Name(String),
    Item(usize),
}

/// The parts of a record that a filter can refer to.
pub const PARTS: [&str; 7] = ["key", "value", "headers", "partition", "offset", "timestamp", "unreadable"];

/// A syntax error in a filter.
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
        let column = self.text[..self.at].chars().count();
        write!(f, "{}\n{}\n{:column$}^", self.reason, self.text.replace('\n', " "), "")
    }
}

impl std::error::Error for SyntaxError {}

impl std::str::FromStr for Filter {
    type Err = SyntaxError;

    fn from_str(text: &str) -> Result<Self, SyntaxError> {
        parse::parse(text).map(|expression| Self { expression })
    }
}

impl Filter {
    /// Whether a record, given as an object with the [`PARTS`], matches the filter.
    pub fn admits(&self, record: &Value) -> bool {
        self.expression.evaluate(record)
    }

    /// The paths that the filter refers to. A path that is null in every record may be misspelled.
    pub fn parts(&self) -> Vec<Part> {
        let mut parts = Vec::new();
        self.expression.collect(&mut parts);
        parts
    }
}

/// A path into a record that a filter refers to.
#[derive(Clone, Debug, PartialEq)]
pub struct Part(Operand);

impl Part {
    /// Whether the record has a value at this path.
    pub fn is_in(&self, record: &Value) -> bool {
        !self.0.value(record).is_null()
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Operand::Path(steps) = &self.0 else { return Ok(()) };
        for (position, step) in steps.iter().enumerate() {
            match step {
                Step::Name(name) if position == 0 => f.write_str(name),
                Step::Name(name) => write!(f, ".{name}"),
                Step::Item(index) => write!(f, "[{index}]"),
            }?;
        }
        Ok(())
    }
}

impl Expression {
    fn collect(&self, parts: &mut Vec<Part>) {
        match self {
            Self::Or(left, right) | Self::And(left, right) => {
                left.collect(parts);
                right.collect(parts);
            }
            Self::Not(inner) => inner.collect(parts),
            Self::IsTrue(operand) => parts.push(Part(operand.clone())),
            Self::Compare(left, _, right) => parts.extend([left, right].map(|operand| Part(operand.clone()))),
        }
        parts.retain(|part| matches!(part.0, Operand::Path(_)));
    }

    fn evaluate(&self, record: &Value) -> bool {
        match self {
            Self::Or(left, right) => left.evaluate(record) || right.evaluate(record),
            Self::And(left, right) => left.evaluate(record) && right.evaluate(record),
            Self::Not(inner) => !inner.evaluate(record),
            Self::IsTrue(operand) => *operand.value(record) == Value::Bool(true),
            Self::Compare(left, operator, right) => operator.compare(left.value(record), right.value(record)),
        }
    }
}

impl Operand {
    fn value<'a>(&'a self, record: &'a Value) -> &'a Value {
        match self {
            Self::Literal(value) => value,
            Self::Path(steps) => steps.iter().fold(record, |value, step| match step {
                Step::Name(name) => &value[name.as_str()],
                Step::Item(index) => &value[*index],
            }),
        }
    }
}

impl Operator {
    fn compare(self, left: &Value, right: &Value) -> bool {
        match self {
            Self::Equal => is_equal(left, right),
            Self::NotEqual => !is_equal(left, right),
            Self::Less => order(left, right) == Some(Ordering::Less),
            Self::LessOrEqual => order(left, right).is_some_and(Ordering::is_le),
            Self::Greater => order(left, right) == Some(Ordering::Greater),
            Self::GreaterOrEqual => order(left, right).is_some_and(Ordering::is_ge),
            Self::Contains => match left {
                Value::Array(items) => items.iter().any(|item| is_equal(item, right)),
                _ => texts(left, right).is_some_and(|(left, right)| left.contains(right)),
            },
            Self::StartsWith => texts(left, right).is_some_and(|(left, right)| left.starts_with(right)),
        }
    }
}

fn is_equal(left: &Value, right: &Value) -> bool {
    left == right || order(left, right) == Some(Ordering::Equal)
}

/// Compares numbers numerically, also with a numeric string, because decimals are strings. Compares two timestamps
/// as instants, and other strings lexicographically. Other values are unordered.
fn order(left: &Value, right: &Value) -> Option<Ordering> {
    if let Some((left, right)) = texts(left, right) {
        let instant =
            |text: &str| if text.as_bytes().get(4) == Some(&b'-') { crate::timestamp::nanos(text) } else { None };
        let instants = instant(right).and_then(|right| Some(instant(left)?.cmp(&right)));
        return Some(instants.unwrap_or_else(|| left.cmp(right)));
    }
    if let (Some(left), Some(right)) = (left.as_i64(), right.as_i64()) {
        return Some(left.cmp(&right));
    }
    number(left)?.partial_cmp(&number(right)?)
}

fn texts<'a>(left: &'a Value, right: &'a Value) -> Option<(&'a str, &'a str)> {
    left.as_str().zip(right.as_str())
}

fn number(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn admits(filter: &str) -> bool {
        let record = json!({
            "key": "a", "partition": 3, "offset": 7, "timestamp": "2026-03-01T09:30:00.000Z",
            "headers": { "trace-id": "t1" },
            "value": { "amount": 12.5, "price": "9.90", "paid": true, "note": null, "items": [{ "sku": "x" }], "tags": ["new"] },
        });
        filter.parse::<Filter>().expect("the filter is valid").admits(&record)
    }

    #[test]
    fn filters_compare_keys_values_and_headers() {
        for filter in [
            r#"value.amount > 10 && key == "a""#,
            "value.paid",
            "!(value.amount <= 12.5) || partition == 3",
            r#"headers["trace-id"] == 't1'"#,
            r#"value.items[0].sku == "x""#,
            r#"value.tags contains "new""#,
            r#"timestamp >= "2026-03-01""#,
            r#"timestamp > "2026-03-01T10:00:00+0100" && timestamp == "2026-03-01T09:30:00Z""#,
            r#"key starts_with "a" && offset != 8"#,
            "value.price < 10",
            "value.note == null",
            "value.nothing.at.all == null",
        ] {
            assert!(admits(filter), "{filter}");
        }
        for filter in ["value.amount < 10", "value.note > 0", "value.nothing", "!value.paid", "key > 1"] {
            assert!(!admits(filter), "{filter}");
        }
    }

    #[test]
    fn syntax_errors_show_their_position() {
        let error = |text: &str| text.parse::<Filter>().expect_err("the filter must be rejected").to_string();
        assert_eq!(
            error("amount > 1"),
            "`amount` is not a part of a record: did you mean `value.amount`?\namount > 1\n^"
        );
        assert_eq!(error("value.a >"), "a value is missing after `>`\nvalue.a >\n         ^");
        assert!(error("value.a = 1").starts_with("`=` is not a comparison: use `==`"));
        assert!(error("(key == 1").starts_with("a `)` is missing"));
        assert!(error("key == 'a").starts_with("unterminated string"));
        assert!(error("").starts_with("the filter is empty"));
        assert!(error("key == a").starts_with("`a` is not a part of a record"));
        assert!(error("key == 1 value").starts_with("`&&` or `||` is missing"));
    }
}
