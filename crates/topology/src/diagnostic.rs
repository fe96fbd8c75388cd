//! A finding about a topology: what is wrong, where, why it matters, what to do.
//!
//! Findings are values: a check returns all of them, and a renderer in `cli` shows them. Nothing here prints.

use crate::source::Location;

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Worth knowing; never changes the exit code.
    Advice,
    /// Likely a mistake; the topology still runs.
    Warning,
    /// The topology cannot run; `lint` exits with 1 and nothing is generated or applied.
    Error,
}

/// One finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The stable code, such as `topic::too-many-replicas`, which `topology explain` documents.
    pub code: &'static str,
    /// The severity.
    pub severity: Severity,
    /// The problem, as one lower-case phrase without a period. It names the kind of declaration, and has the
    /// declaration's name in backticks.
    pub message: String,
    /// The labelled locations: the primary one first, then its causes.
    pub labels: Vec<Label>,
    /// Why it matters, in full sentences.
    pub note: Option<String>,
    /// What to do, in the imperative.
    pub help: Option<String>,
    /// A likely correction. Editors offer it, and [`crate::fix`] decides whether it is applied without review.
    pub fix: Option<Fix>,
}

/// A location with a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Label {
    /// The location.
    pub location: Location,
    /// The message.
    pub text: String,
}

/// An automatic fix: the bytes at `location` are replaced with `replacement`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fix {
    /// The bytes to replace.
    pub location: Location,
    /// The replacement.
    pub replacement: String,
}

impl Diagnostic {
    /// Creates an error without labels.
    pub fn error(code: &'static str, message: impl Into<String>) -> Self {
        Self::new(Severity::Error, code, message)
    }

    /// Creates a warning without labels.
    pub fn warning(code: &'static str, message: impl Into<String>) -> Self {
        Self::new(Severity::Warning, code, message)
    }

    /// Creates advice without labels.
    pub fn advice(code: &'static str, message: impl Into<String>) -> Self {
        Self::new(Severity::Advice, code, message)
    }

    fn new(severity: Severity, code: &'static str, message: impl Into<String>) -> Self {
        Self { code, severity, message: message.into(), labels: Vec::new(), note: None, help: None, fix: None }
    }

    /// Adds a label. The first label is the primary location of the finding.
    pub fn label(mut self, location: Location, text: impl Into<String>) -> Self {
        self.labels.push(Label { location, text: text.into() });
        self
    }

    /// Sets the note, which explains why the finding matters.
    pub fn note(mut self, note: impl Into<String>) -> Self {
        self.note = Some(note.into());
        self
    }

    /// Sets the help, which says what to do.
    pub fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }

    /// Adds an automatic fix.
    pub fn fix(mut self, location: Location, replacement: impl Into<String>) -> Self {
        self.fix = Some(Fix { location, replacement: replacement.into() });
        self
    }
}
