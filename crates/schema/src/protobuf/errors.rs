//! Converts the compiler's errors to findings, and adds explanations and help.

use miette::{Diagnostic, LabeledSpan};

use super::spans::Spans;
use crate::Finding;
use crate::span::{Place, Span};

/// The maximum number of syntax errors to report for one file. Half a million `/*` would produce as many errors.
const MAX_FINDINGS: usize = 100;

/// Converts the syntax errors of a file. Their spans are byte offsets in `text`.
pub(super) fn parse_errors(error: &dyn Diagnostic, file: usize, text: &str) -> Vec<Finding> {
    each(error)
        .take(MAX_FINDINGS)
        .map(|error| {
            let mut labels = labels(error).map(|(span, label)| (Place { file, span }, label));
            let end = || (Place { file, span: Span::from(text.len()..text.len()) }, "the text ends here".to_owned());
            let (place, label) = labels.next().unwrap_or_else(end);
            let mut finding = Finding::error("schema::not-protobuf", place, quoted(&error.to_string())).label(label);
            finding.secondary.extend(labels);
            explain(finding, error)
        })
        .collect()
}

/// Converts the link errors of a file. The offsets in their labels are indexes into `spans`, because the compiler was
/// told that element `n` is at byte `n`.
pub(super) fn link_errors(error: &dyn Diagnostic, file: usize, spans: &Spans) -> Vec<Finding> {
    each(error)
        .filter(|error| !is_redundant(&error.to_string()))
        .map(|error| {
            let mut labels: Vec<_> = labels(error)
                .filter_map(|(span, label)| Some((Place { file, span: spans.nth(span.start as usize)? }, label)))
                .collect();
            // The primary label is `found here`, or else the last one. The others mark the conflicting definitions.
            let wrong = labels.iter().position(|(_, label)| label == "found here").or(labels.len().checked_sub(1));
            let nowhere = || (Place { file, span: Span::default() }, String::new());
            let (place, label) = wrong.map_or_else(nowhere, |wrong| labels.remove(wrong));
            let mut finding = Finding::error("schema::protobuf", place, quoted(&error.to_string())).label(label);
            finding.secondary = labels;
            explain(finding, error)
        })
        .collect()
}

/// Whether the error is redundant: two fields with the same name necessarily have the same camel-case name.
fn is_redundant(message: &str) -> bool {
    let names: Vec<_> = message.split('\'').collect();
    message.starts_with("camel-case name") && names.get(1) == names.get(3)
}

fn each(error: &dyn Diagnostic) -> impl Iterator<Item = &dyn Diagnostic> {
    std::iter::once(error).chain(error.related().into_iter().flatten())
}

fn labels(error: &dyn Diagnostic) -> impl Iterator<Item = (Span, String)> {
    error.labels().into_iter().flatten().map(|label: LabeledSpan| {
        let text = label.label().unwrap_or_default().trim_matches('…').to_owned();
        (Span::from(label.offset()..label.offset() + label.len()), text)
    })
}

/// Replaces the compiler's single quotes with backticks, as in this crate's own messages.
fn quoted(message: &str) -> String {
    message.replace('\'', "`")
}

/// Adds a note and help to the most common errors.
fn explain(mut finding: Finding, error: &dyn Diagnostic) -> Finding {
    finding.help = error.help().map(|help| quoted(&help.to_string()));
    let Some(known) = EXPLANATIONS.iter().find(|known| finding.message.contains(known.pattern)) else {
        return finding;
    };
    finding.code = known.code.unwrap_or(finding.code);
    finding.note = Some(known.note.to_owned());
    finding.help.get_or_insert_with(|| known.help.to_owned());
    finding
}

struct Explanation {
    pattern: &'static str,
    code: Option<&'static str>,
    note: &'static str,
    help: &'static str,
}

const EXPLANATIONS: &[Explanation] = &[
    Explanation {
        pattern: "is not defined",
        code: Some("schema::unknown-type"),
        note: "Types are looked up from the innermost message outwards, in this file and in the files that it imports.",
        help: "define it, import the file that does, or correct the name",
    },
    Explanation {
        pattern: "is defined twice",
        code: Some("schema::duplicate-type"),
        note: "Messages, fields, enums, enum values and oneofs of one scope share a namespace; enum values belong to \
            the scope that encloses the enum.",
        help: "rename one of the two",
    },
    Explanation {
        pattern: "is already defined in file",
        code: Some("schema::duplicate-type"),
        note: "A full name must identify one definition in a file and everything that it imports.",
        help: "rename it, give this file a package of its own, or import the definition that exists",
    },
    Explanation {
        pattern: "is already used",
        code: Some("schema::duplicate-number"),
        note: "Encoded data identifies a field only by its number, so two fields with the same number cannot be \
            distinguished.",
        help: "give one of the two a number that has never been used",
    },
    Explanation {
        pattern: "with JSON name",
        code: None,
        note: "In JSON both fields would be one property.",
        help: "rename one of the two, or set another `json_name`",
    },
    Explanation {
        pattern: "camel-case name",
        code: None,
        note: "proto3 maps fields to JSON by their names in camel case: both fields would be one property.",
        help: "rename one of the two",
    },
    Explanation {
        pattern: "conflicts with reserved range",
        code: None,
        note: "The number was used before: old data may still hold it with another meaning.",
        help: "choose a number that is not reserved",
    },
    Explanation {
        pattern: "first value for proto3 enums",
        code: None,
        note: "An absent enum field reads as 0, so 0 must have a name.",
        help: "begin the enum with a value such as `UNSPECIFIED = 0`",
    },
    Explanation {
        pattern: "must have a label with proto2",
        code: None,
        note: "A file without a `syntax` line is proto2, where every field needs a label.",
        help: "add `syntax = \"proto3\";` as the first line, or a label to the field",
    },
    Explanation {
        pattern: "must have at least one value",
        code: None,
        note: "A field of an enum without values could hold nothing.",
        help: "add a value such as `UNSPECIFIED = 0`",
    },
];
