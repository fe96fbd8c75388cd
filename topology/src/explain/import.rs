//! Rules of files that are imported from other tools.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    rule(
        "import::empty",
        "A file without anything in it, among those to import.",
        "Often its name is mistyped, or what wrote it has failed.",
    ),
    rule("import::syntax", "A file to import that is no HCL.", "Nothing after the mistake can be read with certainty."),
    rule(
        "import::template",
        "A file to import that another program has to work out first.",
        "What it says depends on values that are elsewhere: its topics would have other names.",
    ),
    Rule {
        code: "import::unresolved",
        severity: Severity::Error,
        summary: "A value that `import` could not read, marked with the tag `!unresolved`.",
        why: "`apply` resets what a manifest omits, so a default in its place could shorten a retention or drop a denial.",
        example: "topics: { ledger: { value: string, retention: !unresolved \"main.tf:8: `var.retention` has no value\" } }\n",
        fix: "topics: { ledger: { value: string, retention: 365d } }\n",
    },
    rule(
        "import::other-tool",
        "A file to import that has nothing of the tool that was named.",
        "Read as a file of another tool, it would say nothing, and its topics would be missing.",
    ),
];

const fn rule(code: &'static str, summary: &'static str, why: &'static str) -> Rule {
    Rule { code, severity: Severity::Error, summary, why, example: "", fix: "" }
}
