//! Rules of Protobuf files, and of limits that all formats share.

use super::Rule;
use crate::diagnostic::Severity;

/// A rule without an example. Examples are manifest snippets, and these findings are in schema files.
const fn rule(code: &'static str, severity: Severity, summary: &'static str, why: &'static str) -> Rule {
    Rule { code, severity, summary, why, example: "", fix: "" }
}

pub(super) const RULES: &[Rule] = &[
    rule(
        "schema::not-protobuf",
        Severity::Error,
        "A schema file that is not valid Protobuf syntax.",
        "The file violates the `.proto` grammar, so no compiler can parse it.",
    ),
    rule(
        "schema::protobuf",
        Severity::Error,
        "A Protobuf file with a semantic error.",
        "Every Protobuf compiler rejects an undefined name, and a field, option or range that the language forbids.",
    ),
    rule(
        "schema::duplicate-number",
        Severity::Error,
        "Two fields of a message with the same number.",
        "Encoded data identifies a field only by its number, so the two fields cannot be distinguished.",
    ),
    rule(
        "schema::duplicate-import",
        Severity::Warning,
        "A duplicate import in a Protobuf file.",
        "Compilers reject a duplicate import. In a schema that is already registered, the duplicate is ignored.",
    ),
    rule(
        "schema::edition",
        Severity::Error,
        "A Protobuf file with an unsupported edition.",
        "The semantics of a field depend on the edition, so a file with an unknown edition cannot be checked.",
    ),
    rule(
        "schema::missing-reference",
        Severity::Error,
        "A schema with a reference that was not supplied.",
        "A schema can be parsed only together with all of its direct and transitive references.",
    ),
    rule(
        "schema::too-deep",
        Severity::Error,
        "A schema that exceeds the nesting limit.",
        "Unlimited nesting would overflow the parser's stack. Real schemas are far below the limit.",
    ),
];
