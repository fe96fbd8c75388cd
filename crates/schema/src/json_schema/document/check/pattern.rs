//! Reports regular expressions that some or all validators cannot parse.
//!
//! JSON Schema specifies ECMA-262 syntax, but registries written in Java use Java's. A pattern that is invalid in both
//! dialects is an error, and one that is valid in only one is a warning. Patterns are never compiled or matched,
//! because that could take unbounded time.

use jsonschema_regex::{is_valid_ecma_regex, to_rust_regex};

use super::super::Node;
use crate::json::JsonKind;
use crate::span::Place;
use crate::{Finding, Severity};

/// The maximum length of a checked pattern, in bytes.
const MAX_LENGTH: usize = 10_000;

/// The escapes that Java and Perl support and ECMA-262 does not.
const OTHER_ESCAPES: [&str; 15] =
    ["\\A", "\\Z", "\\z", "\\h", "\\H", "\\R", "\\X", "\\e", "\\Q", "\\E", "\\G", "\\a", "\\C", "\\V", "\\K"];

/// Checks `pattern` and the keys of `patternProperties`.
pub(super) fn check(node: Node<'_>, findings: &mut Vec<Finding>) {
    if node.ref_overrides_siblings() {
        return;
    }
    let pattern = node.get("pattern").and_then(|json| Some((node.place_of(json), json.as_str()?)));
    findings.extend(pattern.and_then(|(place, text)| expression(place, text)));
    if let Some(JsonKind::Object(members)) = node.get("patternProperties").map(|json| &json.kind) {
        for member in members {
            let place = Place { span: member.key_span, ..node.place_of(&member.value) };
            findings.extend(expression(place, &member.key));
        }
    }
}

fn expression(place: Place, text: &str) -> Option<Finding> {
    let new = |severity, code, message: &str| Finding::new(severity, code, place, message);
    if text.len() > MAX_LENGTH {
        let message = format!("a regular expression of {} bytes is not checked; the limit is {MAX_LENGTH}", text.len());
        let finding = new(Severity::Warning, "schema::unread-pattern", &message).label("this expression");
        return Some(finding.note("Validators may also reject it.").help("list the values in an `enum`"));
    }
    let is_ecma = is_valid_ecma_regex(text);
    match (is_ecma, is_rust(text)) {
        (true, true) => None,
        (true, false) => Some(
            new(
                Severity::Warning,
                "schema::unread-pattern",
                "topology's validator does not support this regular \
                expression",
            )
            .label("valid, but not supported")
            .note("Every record of a topic that is validated with this schema is rejected.")
            .help("use simpler syntax, such as a character class instead of a name"),
        ),
        (false, true) => Some(dialect(place)),
        (false, false) if is_rust(&without_other_escapes(text)) => Some(dialect(place)),
        (false, false) => Some(
            new(Severity::Error, "schema::invalid-pattern", "this is not a regular expression")
                .label("not an ECMA-262 regular expression")
                .note("Validators and Confluent Schema Registry reject the whole schema.")
                .help("escape the characters `\\ ^ $ . * + ? ( ) [ ] { } |` with a `\\` to match them literally"),
        ),
    }
}

fn dialect(place: Place) -> Finding {
    Finding::warning("schema::foreign-pattern", place, "this regular expression is not valid in ECMA-262")
        .label("some validators reject this")
        .note(
            "JSON Schema uses JavaScript's regular expressions; extensions from other dialects are invalid there \
            or have a different meaning.",
        )
        .help("use only syntax that JavaScript accepts with the `u` flag")
}

/// Whether the pattern translates to Rust's syntax. The translation rescans it for each `\c`, so a pattern with many of
/// them is assumed to be valid.
fn is_rust(text: &str) -> bool {
    text.matches("\\c").count() > 16 || to_rust_regex(text).is_ok()
}

fn without_other_escapes(text: &str) -> String {
    OTHER_ESCAPES.iter().fold(text.to_owned(), |text, escape| text.replace(escape, "x"))
}
