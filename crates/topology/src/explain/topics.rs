//! The rules for resolving topics.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "topic::not-a-record",
        severity: Severity::Error,
        summary: "A topic whose key or value schema is not a record.",
        why: "A record can evolve by adding fields. Any other type cannot change without breaking its consumers.",
        example: "\
schemas: { area: region.avsc }
topics: { areas: { value: area } }
",
        fix: "\
schemas: { order: schemas/order.avsc }
topics: { areas: { value: order } }
",
    },
    Rule {
        code: "topic::setting-twice",
        severity: Severity::Error,
        summary: "A topic setting that is specified both as a key and under `config`.",
        why: "It is ambiguous which value applies.",
        example: "topics: { clicks: { value: string, retention: 7d, config: { retention.ms: 1000 } } }\n",
        fix: "topics: { clicks: { value: string, retention: 7d } }\n",
    },
];
