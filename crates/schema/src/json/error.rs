//! JSON syntax errors, and the findings for them and for duplicate keys.

use thiserror::Error;

use super::{DuplicateKey, MAX_DEPTH};
use crate::span::Place;
use crate::{Finding, Severity, Span};

/// A JSON syntax error with its location.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{message}")]
pub struct JsonError {
    /// The kind of error.
    pub fault: JsonFault,
    /// What was expected, and what was found instead.
    pub message: String,
    /// The span of the unexpected input. It is empty at the end of the input.
    pub span: Span,
    /// The opening delimiter of the value that was left unclosed, if any.
    pub opened: Option<Span>,
}

/// The kinds of errors, each of which gets different help.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JsonFault {
    /// The input violates the grammar of RFC 8259.
    Syntax,
    /// Arrays and objects are nested deeper than [`MAX_DEPTH`].
    TooDeep,
    /// A string has an unpaired surrogate, which is not a Unicode character.
    HalfOfPair,
}

impl JsonError {
    /// Converts the error to a finding. `message` names the file, and `rules` is the note for a syntax error.
    pub(crate) fn finding(&self, file: usize, severity: Severity, message: String, rules: &'static str) -> Finding {
        let place = Place { file, span: self.span };
        let finding = |code| Finding::new(severity, code, place, message);
        let finding = match self.fault {
            JsonFault::Syntax => finding("schema::not-json").label("parsing stopped here").note(rules),
            JsonFault::TooDeep => finding("schema::too-deep")
                .label(format!("level {} begins here", MAX_DEPTH + 1))
                .note("Unlimited nesting could overflow the parser's stack.")
                .help("reduce the nesting: give the inner parts names and refer to them"),
            JsonFault::HalfOfPair => finding("schema::not-json")
                .label("the other half is missing")
                .note("An unpaired surrogate is not a Unicode character, so the string cannot be stored or printed.")
                .help("write both halves, or the character itself"),
        };
        match self.opened {
            Some(span) if self.span.start == self.span.end => {
                finding.also(Place { file, span }, "opened here").help("add the missing closing delimiter")
            }
            Some(span) => finding.also(Place { file, span }, "opened here"),
            None => finding,
        }
    }
}

impl DuplicateKey<'_> {
    pub(crate) fn finding(&self, file: usize, severity: Severity) -> Finding {
        let message = format!("key `{}` is given twice", self.key);
        Finding::new(severity, "schema::duplicate-key", Place { file, span: self.again }, message)
            .label("given again here")
            .also(Place { file, span: self.first }, "given first here")
            .note("JSON parsers disagree about which duplicate wins, so programs could see different schemas.")
            .help("remove one of the two")
    }
}
