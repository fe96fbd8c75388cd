//! Subject prefixes, which filter listings.

use super::Context;
use super::subject::split;

/// A prefix: `:*:name` matches in all contexts, `:.context:name` in one, and `name` in the default context.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SubjectPrefix {
    /// `None` matches all contexts.
    pub(crate) context: Option<Context>,
    /// The prefix of the subject name, without the context.
    pub(crate) name: String,
}

impl SubjectPrefix {
    /// Matches every subject. Used for a listing without a prefix.
    pub(crate) fn all() -> Self {
        Self { context: None, name: String::new() }
    }

    /// Matches every subject of one context. Used for a listing under `/contexts/{context}`.
    pub(crate) fn of_context(context: Context) -> Self {
        Self { context: Some(context), name: String::new() }
    }

    /// Parses the parameter `subjectPrefix`. An invalid prefix is not an error, and simply matches nothing.
    pub(crate) fn parse(text: &str) -> Self {
        if let Some(name) = text.strip_prefix(":*:") {
            return Self { context: None, name: name.to_owned() };
        }
        let (context, name) = split(text);
        let context = context.and_then(Context::named).unwrap_or(Context::DEFAULT);
        Self { context: Some(context), name: name.to_owned() }
    }
}
