//! The error for bytes or a JSON value that do not match their schema.

use std::fmt;

/// A mismatch between a value and its schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidationError {
    /// The path of the mismatch, such as `items[2].price`; empty for the whole value.
    place: String,
    reason: String,
    is_missing_field: bool,
}

impl ValidationError {
    /// Creates an error for the whole value. The reason is a phrase.
    pub fn new(reason: impl Into<String>) -> Self {
        Self::at("", reason)
    }

    /// Creates an error for the part of the value at this path.
    pub fn at(place: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { place: place.into(), reason: reason.into(), is_missing_field: false }
    }

    pub(crate) fn missing_field(reason: impl Into<String>) -> Self {
        Self { is_missing_field: true, ..Self::new(reason) }
    }

    /// The path of the mismatch, such as `items[2].price`; empty for the whole value.
    pub fn place(&self) -> &str {
        &self.place
    }

    /// The reason, as a phrase.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    pub(crate) fn is_missing_field(&self) -> bool {
        self.is_missing_field
    }

    /// Prepends a field name to the path.
    pub fn in_field(self, name: &str) -> Self {
        self.inside(name)
    }

    /// Prepends a list index to the path.
    pub fn in_item(self, index: usize) -> Self {
        self.inside(&format!("[{index}]"))
    }

    fn inside(self, outer: &str) -> Self {
        let separator = if self.place.is_empty() || self.place.starts_with('[') { "" } else { "." };
        Self { place: format!("{outer}{separator}{}", self.place), ..self }
    }
}

impl fmt::Display for ValidationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.place.as_str() {
            "" => f.write_str(&self.reason),
            place => write!(f, "`{place}`: {}", self.reason),
        }
    }
}

impl std::error::Error for ValidationError {}

/// Describes a JSON value for an error message, such as "the number 7".
pub(crate) fn describe_value(value: &serde_json::Value) -> String {
    match value {
        serde_json::Value::Null => "null".to_owned(),
        serde_json::Value::Bool(value) => format!("{value}"),
        serde_json::Value::Number(number) => format!("the number {number}"),
        serde_json::Value::String(text) if text.chars().count() <= 40 => format!("the string {text:?}"),
        serde_json::Value::String(_) => "a string".to_owned(),
        serde_json::Value::Array(_) => "a list".to_owned(),
        serde_json::Value::Object(_) => "an object".to_owned(),
    }
}
