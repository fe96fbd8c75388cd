//! The error for bytes or a JSON value that do not match their schema.

use std::fmt;

/// A mismatch between a value and its schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidationError {
    /// The path of the mismatch, such as `items[2].price`; empty for the whole value.
    place: String,
    reason: String,
    is_absence: bool,
}

impl ValidationError {
    /// Creates an error for the whole value. The reason is a phrase.
    pub fn new(reason: impl Into<String>) -> Self {
        Self::at("", reason)
    }

    /// Creates an error for the part of the value at this path.
    pub fn at(place: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { place: place.into(), reason: reason.into(), is_absence: false }
    }

    /// Nothing is where something must be.
    pub(crate) fn absence(reason: impl Into<String>) -> Self {
        Self { is_absence: true, ..Self::new(reason) }
    }

    /// The path of the mismatch, such as `items[2].price`; empty for the whole value.
    pub fn place(&self) -> &str {
        &self.place
    }

    /// The reason, as a phrase.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    pub(crate) fn is_absence(&self) -> bool {
        self.is_absence
    }

    /// The value is a field of another one.
    pub(crate) fn in_field(self, name: &str) -> Self {
        self.inside(name)
    }

    /// The value is an item of a list.
    pub(crate) fn in_item(self, index: usize) -> Self {
        self.inside(&format!("[{index}]"))
    }

    fn inside(self, outer: &str) -> Self {
        let point = if self.place.is_empty() || self.place.starts_with('[') { "" } else { "." };
        Self { place: format!("{outer}{point}{}", self.place), ..self }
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

/// What a JSON value is, with its article.
pub(crate) fn described(value: &serde_json::Value) -> String {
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
