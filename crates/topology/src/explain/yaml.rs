//! Rules of reading a file as YAML.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "file::encoding",
        severity: Severity::Error,
        summary: "A file that is not UTF-8.",
        why: "Manifests and schemas are always decoded as UTF-8, so another encoding would corrupt names.",
        example: "",
        fix: "",
    },
    Rule {
        code: "file::too-large",
        severity: Severity::Error,
        summary: "A manifest that exceeds the size limit.",
        why: "A file of this size is almost certainly a mistake. Split a larger system into several topologies.",
        example: "",
        fix: "",
    },
    Rule {
        code: "yaml::syntax",
        severity: Severity::Error,
        summary: "A YAML syntax error.",
        why: "The rest of the file cannot be parsed reliably, so findings about missing declarations are suppressed.",
        example: "topics: { clicks: { value: string }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "yaml::look-alike",
        severity: Severity::Error,
        summary: "A Unicode space or invisible character where YAML requires an ASCII space.",
        why: "YAML treats it as an ordinary character: `value:` followed by a no-break space is a string, not a key. \
              Text copied from a web page or a chat often contains such characters.",
        example: "topics: { clicks: { value:\u{a0}string } }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "yaml::empty",
        severity: Severity::Error,
        summary: "An empty manifest.",
        why: "A manifest needs at least `topology` and `version`.",
        example: "",
        fix: "",
    },
    Rule {
        code: "yaml::second-document",
        severity: Severity::Error,
        summary: "A second YAML document in one file.",
        why: "A manifest is a single document, so everything after `---` would be ignored.",
        example: "\
topics: { clicks: { value: string } }
---
topics: { views: { value: string } }
",
        fix: "topics: { clicks: { value: string }, views: { value: string } }\n",
    },
    Rule {
        code: "yaml::duplicate-key",
        severity: Severity::Error,
        summary: "A duplicate key in a mapping.",
        why: "YAML forbids duplicate keys, and parsers disagree on which value wins.",
        example: "topics: { clicks: { value: string, value: bytes } }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "yaml::key-type",
        severity: Severity::Error,
        summary: "A key that is a list or a mapping.",
        why: "All keys in a manifest are strings.",
        example: "topics: { [a, b]: { value: string } }\n",
        fix: "topics: { a: { value: string }, b: { value: string } }\n",
    },
    Rule {
        code: "yaml::merge",
        severity: Severity::Error,
        summary: "A merge key (`<<`) whose value is not a mapping.",
        why: "Only a mapping has keys to merge.",
        example: "topics: { clicks: { <<: base, value: string } }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "yaml::unknown-tag",
        severity: Severity::Error,
        summary: "An unsupported YAML tag.",
        why: "The type of a value in a manifest is determined by its key, not by a tag.",
        example: "topics: { clicks: { value: !avro string } }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "yaml::unknown-alias",
        severity: Severity::Error,
        summary: "An alias to an undefined anchor.",
        why: "The alias cannot be resolved.",
        example: "topics: { clicks: *base }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "yaml::recursive-alias",
        severity: Severity::Error,
        summary: "An alias inside the value that it refers to.",
        why: "The value would be infinitely large.",
        example: "topics: &all { clicks: *all }\n",
        fix: "topics: { clicks: { value: string } }\n",
    },
    Rule {
        code: "yaml::alias-limit",
        severity: Severity::Error,
        summary: "Aliases that expand beyond the size limit.",
        why: "A few lines of nested aliases can expand to billions of values.",
        example: "",
        fix: "",
    },
    Rule {
        code: "yaml::depth-limit",
        severity: Severity::Error,
        summary: "Values that exceed the nesting limit.",
        why: "No manifest needs such deep nesting, and it can exhaust the parser's memory.",
        example: "",
        fix: "",
    },
];
