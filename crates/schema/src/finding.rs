//! Diagnostics about a schema, each with a location, an explanation and a fix.
//!
//! `topology` converts each finding verbatim into one of its own diagnostics. This crate prints nothing.

use crate::span::Place;

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Informational.
    Advice,
    /// Likely a mistake; the schema can be used.
    Warning,
    /// The file cannot be used.
    Error,
}

/// A diagnostic about a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The stable code, such as `schema::unknown-type`.
    pub code: &'static str,
    /// The severity.
    pub severity: Severity,
    /// What is wrong: one lower-case phrase without a period.
    pub message: String,
    /// The primary location.
    pub place: Place,
    /// The label of the primary location.
    pub label: String,
    /// Why the problem matters, in full sentences.
    pub note: Option<String>,
    /// What to do, in the imperative.
    pub help: Option<String>,
    /// Related locations, each with its label.
    pub secondary: Vec<(Place, String)>,
}

impl Finding {
    pub(crate) fn new(severity: Severity, code: &'static str, place: Place, message: impl Into<String>) -> Self {
        Self {
            code,
            severity,
            message: message.into(),
            place,
            label: String::new(),
            note: None,
            help: None,
            secondary: Vec::new(),
        }
    }

    pub(crate) fn error(code: &'static str, place: Place, message: impl Into<String>) -> Self {
        Self::new(Severity::Error, code, place, message)
    }

    pub(crate) fn warning(code: &'static str, place: Place, message: impl Into<String>) -> Self {
        Self::new(Severity::Warning, code, place, message)
    }

    pub(crate) fn label(mut self, text: impl Into<String>) -> Self {
        self.label = text.into();
        self
    }

    pub(crate) fn note(mut self, text: impl Into<String>) -> Self {
        self.note = Some(text.into());
        self
    }

    pub(crate) fn help(mut self, text: impl Into<String>) -> Self {
        self.help = Some(text.into());
        self
    }

    pub(crate) fn also(mut self, place: Place, text: impl Into<String>) -> Self {
        self.secondary.push((place, text.into()));
        self
    }
}
