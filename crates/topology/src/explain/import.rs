//! Rules of files that are imported from other tools.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    rule(
        "import::empty",
        "An empty file among the files to import.",
        "Often the file name is mistyped, or the command that wrote the file failed.",
    ),
    rule(
        "import::syntax",
        "A file to import that is not valid HCL.",
        "The rest of the file cannot be parsed reliably after a syntax error.",
    ),
    rule(
        "import::template",
        "A file to import that is a template and must be rendered first.",
        "The file depends on values that are defined elsewhere, so the imported topic names would be wrong.",
    ),
    Rule {
        code: "import::unresolved",
        severity: Severity::Error,
        summary: "A value that `import` could not read, marked with the tag `!unresolved`.",
        why: "`apply` resets what a manifest omits, so a default in its place could shorten a retention or drop a \
              denial.",
        example: "topics: { ledger: { value: string, retention: !unresolved \"main.tf:8: `var.retention` has no value\" } }\n",
        fix: "topics: { ledger: { value: string, retention: 365d } }\n",
    },
    rule(
        "import::other-tool",
        "A file to import that has no declarations of the specified tool.",
        "The file probably belongs to another tool. Nothing would be imported from it, so its topics would be missing.",
    ),
];

const fn rule(code: &'static str, summary: &'static str, why: &'static str) -> Rule {
    Rule { code, severity: Severity::Error, summary, why, example: "", fix: "" }
}
