//! Codes that no check reports any more. They stay known, so that a manifest that allows one still loads.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "flow::join-with-itself",
        severity: Severity::Warning,
        summary: "No longer reported: a join of two tables that derive from the same table.",
        why: "Such a join gives the same result as in SQL. Remove the code from `allow`.",
        example: "",
        fix: "",
    },
    Rule {
        code: "flow::empty-groups",
        severity: Severity::Warning,
        summary: "No longer reported: an aggregate that includes the empty groups of another aggregate.",
        why: "A group is deleted with its last row, as in SQL. Remove the code from `allow`.",
        example: "",
        fix: "",
    },
    Rule {
        code: "flow::enrich-too-late",
        severity: Severity::Warning,
        summary: "No longer reported: an `enrich` downstream of a stage other than a `source` and its filters.",
        why: "Such an `enrich` reads a repartition topic. Remove the code from `allow`.",
        example: "",
        fix: "",
    },
];
