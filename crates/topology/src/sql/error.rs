//! Why a query is refused, and where.

use std::ops::Range;

use crate::diagnostic::Diagnostic;
use crate::source::Location;

/// The code of a query whose result the stages cannot compute exactly.
pub(crate) const INEXACT: &str = "sql::inexact";

pub(super) type Result<T> = std::result::Result<T, Error>;

/// A range of bytes in the text of a query.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Span {
    pub(super) start: usize,
    pub(super) end: usize,
}

/// The first error in a query.
#[derive(Clone, Debug)]
pub(crate) struct Error {
    code: &'static str,
    message: String,
    pub(crate) at: Span,
    note: Option<&'static str>,
    help: Option<String>,
}

impl Span {
    /// The smallest range that contains both. An empty range is no position.
    pub(super) fn to(self, other: Self) -> Self {
        match (self.range().is_empty(), other.range().is_empty()) {
            (true, _) => other,
            (_, true) => self,
            _ => Self { start: self.start.min(other.start), end: self.end.max(other.end) },
        }
    }

    pub(super) fn range(self) -> Range<usize> {
        self.start..self.end
    }

    fn error(self, code: &'static str, message: impl Into<String>) -> Error {
        Error { code, message: message.into(), at: self, note: None, help: None }
    }

    pub(super) fn syntax(self, message: impl Into<String>) -> Error {
        self.error("sql::syntax", message)
    }

    pub(super) fn unknown(self, message: impl Into<String>) -> Error {
        self.error("sql::name", message)
    }

    pub(super) fn mistyped(self, message: impl Into<String>) -> Error {
        self.error("sql::type", message)
    }

    pub(super) fn misgrouped(self, message: impl Into<String>) -> Error {
        self.error("sql::grouping", message)
    }

    pub(super) fn unfit(self, message: impl Into<String>) -> Error {
        self.error("sql::result", message)
    }

    pub(super) fn inexact(self, message: impl Into<String>) -> Error {
        self.error(INEXACT, message)
    }

    /// The error for a construct, with what to write instead.
    pub(super) fn unsupported(self, construct: &str, help: impl Into<String>) -> Error {
        self.error("sql::unsupported", format!("{construct} is not supported")).help(help)
    }

    pub(super) fn too_complex(self) -> Error {
        self.error("sql::unsupported", "the query is too long or too deeply nested")
            .help("split it into several stages, or put long lists of values into a table")
    }
}

impl Error {
    pub(super) fn note(mut self, note: &'static str) -> Self {
        self.note = Some(note);
        self
    }

    pub(super) fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }

    /// The finding, if its range is at `location`.
    pub(crate) fn finding(&self, location: Location) -> Diagnostic {
        let finding = Diagnostic::error(self.code, self.message.clone()).label(location, "here");
        Diagnostic { note: self.note.map(str::to_owned), help: self.help.clone(), ..finding }
    }
}
