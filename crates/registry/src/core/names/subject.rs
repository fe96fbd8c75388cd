//! Subjects: the names under which the versions of a schema are registered.

use std::borrow::Borrow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::Context;
use crate::core::error::{ApiError, truncated};

/// A subject name with its context: `orders-value`, or `:.staging:orders-value`.
///
/// A name may be any string, even the empty string, except one that has control characters or that Confluent reserves.
/// Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Subject(Arc<str>);

impl Subject {
    /// The name length limit, which bounds listings. Confluent's only limit is the size of a Kafka record.
    pub(crate) const MAX_BYTES: usize = 32 * 1024;

    /// The qualified name, as it is listed and stored.
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// The name without its context.
    pub(crate) fn name(&self) -> &str {
        split(&self.0).1
    }

    pub(crate) fn context(&self) -> Context {
        split(&self.0).0.and_then(Context::named).unwrap_or(Context::DEFAULT)
    }

    pub(crate) fn is_unqualified(&self) -> bool {
        split(&self.0).0.is_none()
    }

    /// Parses `name` as a subject of `context`, unless the name has a context qualifier of its own.
    pub(crate) fn within(context: &Context, name: &str) -> Result<Self, ApiError> {
        if name.starts_with(":.") { name.parse() } else { format!("{}{name}", context.qualifier()).parse() }
    }

    /// The subject with the same name in another context.
    pub(crate) fn moved_to(&self, context: &Context) -> Self {
        Self(format!("{}{}", context.qualifier(), self.name()).into())
    }
}

/// Splits `text` into its context, including the leading dot, and the remaining name.
pub(super) fn split(text: &str) -> (Option<&str>, &str) {
    let qualified = text.strip_prefix(':').filter(|rest| rest.starts_with('.'));
    match qualified.and_then(|rest| rest.split_once(':')) {
        Some((context, name)) => (Some(context), name),
        None => (None, text),
    }
}

impl FromStr for Subject {
    type Err = ApiError;

    fn from_str(text: &str) -> Result<Self, ApiError> {
        let (context, name) = split(text);
        let reason = if text.len() > Self::MAX_BYTES {
            "it is longer than 32768 bytes"
        } else if text.chars().any(char::is_control) {
            "it contains a control character"
        } else if matches!(name, "__GLOBAL" | "__EMPTY") {
            "Confluent reserves this word"
        } else if text.starts_with(":.") && context.is_none() {
            "its context prefix is not terminated: write `:.context:subject`"
        } else if context == Some(".") {
            return Ok(Self(name.into()));
        } else {
            return Ok(Self(text.into()));
        };
        Err(ApiError::InvalidSubject { subject: truncated(text), reason })
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Borrow<str> for Subject {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl Serialize for Subject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}
