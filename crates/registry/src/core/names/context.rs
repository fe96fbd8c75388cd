//! Schema contexts: namespaces for subjects and ids.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Serialize, Serializer};

use crate::core::error::{ApiError, truncated};

/// A schema context. `.` is the default context, and other names start with a dot, such as `.staging`.
///
/// Schema ids are unique within a context. `.__GLOBAL` is the parent of all contexts, and has settings but no subjects.
/// This type is the size of one pointer, because every index entry contains a context.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Context(Option<Arc<Box<str>>>);

impl Context {
    /// The context of unqualified subjects.
    pub(crate) const DEFAULT: Self = Self(None);

    pub(crate) fn global() -> Self {
        Self(Some(Arc::new(".__GLOBAL".into())))
    }

    pub(crate) fn as_str(&self) -> &str {
        self.0.as_ref().map_or(".", |name| name)
    }

    pub(crate) fn is_default(&self) -> bool {
        self.0.is_none()
    }

    pub(crate) fn is_global(&self) -> bool {
        self.as_str() == ".__GLOBAL"
    }

    /// The prefix of this context's subjects: `:.name:`, or the empty string for the default context.
    pub(crate) fn qualifier(&self) -> String {
        self.0.as_ref().map_or_default(|name| format!(":{name}:"))
    }

    /// Validates a context name, which starts with a dot and has no colons or control characters.
    pub(super) fn named(name: &str) -> Option<Self> {
        let is_name = name.starts_with('.') && !name.contains(':') && !name.chars().any(char::is_control);
        is_name.then(|| Self((name != ".").then(|| Arc::new(name.into()))))
    }
}

impl FromStr for Context {
    type Err = ApiError;

    /// Parses `.name`, `:.name:` or `name`.
    fn from_str(text: &str) -> Result<Self, ApiError> {
        let name = text.strip_prefix(':').unwrap_or(text);
        let name = name.strip_suffix(':').unwrap_or(name);
        let dotted = if name.starts_with('.') { name.to_owned() } else { format!(".{name}") };
        let reason = "a context is a dot and a name without colons and control characters, such as `.staging`";
        Self::named(&dotted).ok_or_else(|| ApiError::InvalidSubject { subject: truncated(text), reason })
    }
}

impl fmt::Display for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Serialize for Context {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}
