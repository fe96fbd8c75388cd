//! Scopes: the targets of configurations and modes.

use super::{Context, Subject};
use crate::core::error::ApiError;

/// The subjects to which a setting applies, unless a narrower scope overrides it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Scope {
    /// The default context, which `/config` and `/mode` address when the path has no subject.
    Global,
    /// A named context (`:.name:`), or all contexts (`:.__GLOBAL:`).
    Context(Context),
    Subject(Subject),
}

impl Scope {
    /// Parses the path segment after `/config` or `/mode`, which must be a subject or a context qualifier.
    pub(crate) fn parse(text: &str) -> Result<Self, ApiError> {
        text.parse().map(|subject: Subject| Self::from_subject(&subject, text))
    }

    /// Like [`Scope::parse`], for a path under `/contexts/{context}`. Without a segment, the scope is the context.
    /// Fails if the segment is neither a subject nor a context.
    pub(crate) fn within(context: &Context, text: Option<&str>) -> Result<Self, ApiError> {
        match text {
            None if context.is_default() => Ok(Self::Global),
            None => Ok(Self::Context(context.clone())),
            Some(text) => Subject::within(context, text).map(|subject| Self::from_subject(&subject, text)),
        }
    }

    fn from_subject(subject: &Subject, text: &str) -> Self {
        match subject.context() {
            context if !context.is_default() && subject.name().is_empty() => Self::Context(context),
            // `:.:` is the default context, whereas the empty string is the subject with an empty name.
            context if context.is_default() && text == ":.:" => Self::Global,
            _ => Self::Subject(subject.clone()),
        }
    }

    /// The value of `subject` in this scope's log records.
    pub(crate) fn key(&self) -> Option<String> {
        match self {
            Self::Global => None,
            Self::Context(context) => Some(context.qualifier()),
            Self::Subject(subject) => Some(subject.to_string()),
        }
    }

    /// The scope from which this scope inherits its settings.
    pub(crate) fn parent(&self) -> Option<Self> {
        match self {
            Self::Subject(subject) if subject.is_unqualified() => Some(Self::Global),
            Self::Subject(subject) => Some(Self::Context(subject.context())),
            Self::Context(context) if context.is_global() => None,
            Self::Context(_) | Self::Global => Some(Self::Context(Context::global())),
        }
    }

    /// Whether this scope contains the subject.
    pub(crate) fn covers(&self, subject: &Subject) -> bool {
        match self {
            Self::Global => subject.is_unqualified(),
            Self::Context(context) => context.is_global() || subject.context() == *context,
            Self::Subject(own) => own == subject,
        }
    }
}

impl std::fmt::Display for Scope {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Global => f.write_str("null"),
            Self::Context(context) => f.write_str(&context.qualifier()),
            Self::Subject(subject) => subject.fmt(f),
        }
    }
}
