//! Converts YAML errors to findings.

use granit_parser::{ErrorKind, ScanError};
use schema::Span;

use super::look_alike;
use crate::diagnostic::Diagnostic;
use crate::limit;
use crate::source::{FileId, Location};

/// The finding for a parser error. `opened` is the innermost open collection.
pub(super) fn of(error: &ScanError, file: FileId, text: &str, opened: Option<Location>) -> Diagnostic {
    if *error.kind() == ErrorKind::RecursionLimitExceeded {
        return too_deep(at(error, file, text));
    }
    let mut place = at(error, file, text);
    if let Some(finding) = hidden_cause(place, opened, text) {
        return finding;
    }
    if is_about_a_tab(error.kind()) {
        place.span = tab_in_indentation(place.span.start as usize, text).unwrap_or(place.span);
    }
    let (what, help) = explain(error.kind());
    let finding = Diagnostic::error("yaml::syntax", format!("YAML syntax error: {what}"))
        .label(place, "here")
        .note("The file was checked only up to this point.")
        .help(help);
    match opened.filter(|_| needs_opening(error.kind())) {
        Some(opened) => {
            let span = first_character(text, opened.span.start as usize);
            finding.label(Location { span, ..opened }, "inside the value that starts here")
        }
        None => finding,
    }
}

/// The finding for an invisible or look-alike character that caused a parser error, if there is one.
fn hidden_cause(place: Location, opened: Option<Location>, text: &str) -> Option<Diagnostic> {
    let start = opened.map_or(0, |opened| opened.span.start as usize);
    let start = text[..start].rfind('\n').map_or(0, |end| end + 1);
    let end = place.span.start as usize;
    let end = text[end..].find('\n').map_or(text.len(), |length| end + length);
    look_alike::between(start, end, place.file, text)
}

/// The first tab in the indentation of a line, searching from the line of `from`. The search is needed because an
/// unquoted scalar can span lines, and the parser reports a tab in any of them at the start of the scalar.
fn tab_in_indentation(from: usize, text: &str) -> Option<Span> {
    let mut start = text[..from].rfind('\n').map_or(0, |end| end + 1);
    for line in text[start..].split_inclusive('\n') {
        let indentation = line.len() - line.trim_start_matches([' ', '\t']).len();
        if let Some(tab) = line[..indentation].find('\t').filter(|_| !line.trim().is_empty()) {
            return Some(Span::from(start + tab..start + tab + 1));
        }
        start += line.len();
    }
    None
}

/// The character at an error, or the last character of the file.
fn at(error: &ScanError, file: FileId, text: &str) -> Location {
    let mut start = error.marker().byte_offset().unwrap_or(text.len()).min(text.len());
    if start == text.len() {
        start = text.trim_end().char_indices().last().map_or(0, |(start, _)| start);
    }
    Location { file, span: first_character(text, start) }
}

/// The character at a byte offset; empty at the end of the file.
pub(super) fn first_character(text: &str, start: usize) -> Span {
    let width = text.get(start..).and_then(|rest| rest.chars().next()).map_or(0, char::len_utf8);
    Span::from(start..start + width)
}

fn is_about_a_tab(kind: &ErrorKind) -> bool {
    matches!(
        kind,
        ErrorKind::TabNotAllowed
            | ErrorKind::TabInBlockIndentation
            | ErrorKind::TabInIndentation
            | ErrorKind::TabAtBlockScalarStart
            | ErrorKind::TabInPlainScalar
    )
}

fn needs_opening(kind: &ErrorKind) -> bool {
    matches!(
        kind,
        ErrorKind::ExpectedBlockMappingKey
            | ErrorKind::ExpectedFlowMappingSeparator
            | ErrorKind::ExpectedFlowSequenceSeparator
            | ErrorKind::ExpectedBlockSequenceEntry
    )
}

/// Translates a parser error to a message and advice.
fn explain(kind: &ErrorKind) -> (String, &'static str) {
    const INDENT: &str = "indent the line with spaces to match the lines around it";
    const BRACKETS: &str = "close every `{` with `}` and every `[` with `]`, and separate entries with `,`";
    const COLON: &str = "write `key: value`, with a space after the colon; quote a value that contains `: `";
    const QUOTES: &str = "close the quote; inside `\"...\"` write `\\\"`, inside `'...'` write `''`";
    let (what, help): (&str, _) = match kind {
        ErrorKind::UnclosedFlowCollection { open } => return (format!("this `{open}` is never closed"), BRACKETS),
        ErrorKind::MismatchedFlowCollectionEnd { open, close } => {
            return (format!("`{open}` is closed with `{close}`"), BRACKETS);
        }
        ErrorKind::UnexpectedCharacter { character } => {
            let what = format!("the character `{character}` cannot begin a value");
            return (what, "put the value in quotes");
        }
        ErrorKind::MisplacedFlowCollectionEnd => ("a closing bracket has no opening bracket", BRACKETS),
        ErrorKind::ExpectedFlowMappingSeparator => ("a `,` or `}` is missing", BRACKETS),
        ErrorKind::ExpectedFlowSequenceSeparator => ("a `,` or `]` is missing", BRACKETS),
        ErrorKind::UnexpectedEofFlowMapping | ErrorKind::UnexpectedEofImplicitFlowMapping => {
            ("the file ends inside `{`", BRACKETS)
        }
        ErrorKind::UnexpectedEofFlowSequence => ("the file ends inside `[`", BRACKETS),
        ErrorKind::UnclosedQuotedScalar => ("this quote is never closed", QUOTES),
        ErrorKind::UnknownQuotedScalarEscape => ("this escape sequence is unknown", "write `\\\\` for a backslash"),
        ErrorKind::InvalidTrailingSingleQuotedScalar | ErrorKind::InvalidTrailingDoubleQuotedScalar => {
            ("there is more text after the closing quote", QUOTES)
        }
        tab if is_about_a_tab(tab) => {
            ("a tab is used where only spaces are allowed", "indent with spaces; YAML does not allow tabs there")
        }
        ErrorKind::SimpleKeyExpected | ErrorKind::InvalidSimpleKey => ("a key has no `:`", COLON),
        ErrorKind::MappingValueNotAllowed | ErrorKind::MappingKeyNotAllowed => {
            ("a `key: value` pair is not allowed here", COLON)
        }
        ErrorKind::ExpectedBlockMappingKey => ("a key was expected", INDENT),
        ErrorKind::ExpectedBlockSequenceEntry => ("an item with `- ` was expected", INDENT),
        ErrorKind::InvalidIndentation
        | ErrorKind::InvalidFlowScalarIndent
        | ErrorKind::InvalidQuotedScalarIndent
        | ErrorKind::InvalidBlockScalarIndent => ("this line is not indented like the lines around it", INDENT),
        ErrorKind::CommentNotSeparated => {
            ("a comment is not preceded by a space", "write a space before `#`, or quote the value that contains it")
        }
        ErrorKind::BomInsideDocument => ("a byte-order mark is in the middle of the file", "delete it"),
        other => return (other.to_string(), "correct the YAML at this place"),
    };
    (what.to_owned(), help)
}

pub(super) fn too_deep(location: Location) -> Diagnostic {
    Diagnostic::error("yaml::depth-limit", format!("collections are nested more than {} levels deep", limit::DEPTH))
        .label(location, format!("level {} begins here", limit::DEPTH + 1))
        .note("The limit protects the parser from a stack overflow; no manifest needs such deep nesting.")
        .help("remove the nesting")
}

pub(super) fn too_many_aliased(location: Location) -> Diagnostic {
    let limit = limit::ALIASED_NODES;
    Diagnostic::error("yaml::alias-limit", format!("the aliases in this file expand to more than {limit} nodes"))
        .label(location, "this alias exceeds the limit")
        .note("Nested aliases multiply, so a small file can expand beyond the available memory.")
        .help("use fewer aliases, or aliases of smaller values")
}

pub(super) fn unknown_alias(name: &str, location: Location) -> Diagnostic {
    let name = name.trim_start_matches('*');
    Diagnostic::error("yaml::unknown-alias", format!("alias `*{name}` has no anchor"))
        .label(location, "used here")
        .note("An alias refers to an anchor that is defined earlier in the file.")
        .help(format!("write `&{name}` before the intended value, above this line"))
}

pub(super) fn recursive_alias(location: Location, anchored: Location) -> Diagnostic {
    Diagnostic::error("yaml::recursive-alias", "an alias refers to a value that contains it")
        .label(location, "this alias")
        .label(anchored, "the anchored value starts here")
        .help("move the alias out of the anchored value")
}

pub(super) fn duplicate_key(key: &str, first: Location, second: Location) -> Diagnostic {
    Diagnostic::error("yaml::duplicate-key", format!("key `{key}` appears twice"))
        .label(second, "again here")
        .label(first, "first here")
        .note("YAML allows each key only once in a mapping; the second value was not checked.")
        .help("remove or rename one of them")
}

pub(super) fn key_without_text(location: Location) -> Diagnostic {
    Diagnostic::error("yaml::key-type", "a key is not a string")
        .label(location, "this key")
        .note("YAML allows any value as a key, but a manifest allows only strings.")
        .help("write a name; quote it if it contains brackets")
}

pub(super) fn merge_of_no_mapping(location: Location) -> Diagnostic {
    Diagnostic::error("yaml::merge", "the value of `<<` is not a mapping")
        .label(location, "this value")
        .help("give `<<` an alias of a mapping, or a list of such aliases")
}

pub(super) fn unknown_tag(tag: &str, location: Location) -> Diagnostic {
    Diagnostic::error("yaml::unknown-tag", format!("tag `{tag}` is not supported"))
        .label(location, "the tagged value")
        .note("A manifest uses only the standard YAML types.")
        .help("remove the tag, or quote a string that starts with `!`")
}

pub(super) fn second_document(location: Location, first: Option<Location>) -> Diagnostic {
    let finding = Diagnostic::error("yaml::second-document", "the file contains more than one document")
        .label(location, "the second document begins here")
        .note("A manifest is a single document; everything after this line was ignored.");
    let finding = match first {
        Some(first) => finding.label(first, "the first document begins here"),
        None => finding,
    };
    finding.help("remove `---` to merge the documents, or move the second document to a separate file")
}

pub(super) fn empty(location: Location) -> Diagnostic {
    Diagnostic::error("yaml::empty", "the manifest is empty")
        .label(location, "nothing is declared")
        .help("begin with `topology: NAME` and `version: 1`")
}
