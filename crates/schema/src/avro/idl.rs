//! Converts Avro IDL (`.avdl`) to the equivalent JSON (Avro 1.12 specification, "IDL Language").
//!
//! * `token` is the lexer.
//! * `literal` and `documentation` decode strings, numbers and documentation comments.
//! * `cursor` consumes tokens and reports unexpected ones.
//! * `annotation` parses `@name(value)`, `schema` parses types, `declaration` parses files and named types, and
//!   `protocol` parses protocols.
//!
//! Every JSON value has a span in the IDL source. The main schema of a file is its `schema` declaration, or else the
//! last type that it defines. Java has no rule for the second case, but definitions usually precede their use. Protocol
//! messages are parsed and discarded. This module resolves no names; `parse` does that for all notations.

mod token;
mod literal;
mod documentation;
mod cursor;
mod annotation;
mod schema;
mod declaration;
mod protocol;
#[cfg(test)]
mod tests;

use super::tree::{Notation, Tree};
use crate::imports::Import;
use crate::json::{Json, JsonKind, Member, Text};
use crate::{Finding, Severity, Span};
use cursor::Cursor;

/// The maximum nesting depth of types and values.
const MAX_DEPTH: usize = 64;

/// Parses an IDL file. After a syntax error, adds a finding and returns `None`.
pub(super) fn read(file: usize, text: &str, findings: &mut Vec<Finding>) -> Option<Tree> {
    let mut cursor = Cursor::new(file, text);
    let read = cursor.file();
    findings.append(&mut cursor.findings);
    match read {
        Ok(contents) => Some(Tree {
            root: contents.main.or_else(|| contents.items.len().checked_sub(1)),
            items: contents.items,
            namespace: contents.namespace,
            notation: Notation::Idl,
        }),
        Err(finding) => {
            findings.push(*finding);
            None
        }
    }
}

/// The imports of a file, up to its first syntax error.
pub(crate) fn imports(text: &str) -> Vec<Import> {
    let mut cursor = Cursor::new(0, text);
    // Syntax errors are reported later, when the file is parsed for its types.
    let _read = cursor.file();
    cursor.imports
}

/// The declarations of a file.
struct Contents {
    items: Vec<Json>,
    main: Option<usize>,
    namespace: Option<String>,
}

fn string(text: impl Into<Text>, span: Span) -> Json {
    Json { span, kind: JsonKind::String(text.into()) }
}

fn member(key: &str, value: Json) -> Member {
    Member { key: key.into(), key_span: value.span, value }
}

fn object(span: Span, members: Vec<Member>) -> Json {
    Json { span, kind: JsonKind::Object(members) }
}

fn advice(place: crate::Place, message: impl Into<String>) -> Finding {
    Finding::new(Severity::Advice, "schema::idl-ignored", place, message)
}
