//! The rules for resolving topics.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "topic::not-a-record",
        severity: Severity::Error,
        summary: "A list of schemas that includes an Avro schema whose root has no name, such as a string or a union.",
        why: "Consumers tell the schemas of a list apart by the names of their roots.",
        example: "\
schemas: { order: schemas/order.avsc, note: text.avsc }
topics: { orders: { value: [order, note], subject_name_strategy: record } }
",
        fix: "\
schemas: { order: schemas/order.avsc, note: text.avsc }
topics: { orders: { value: order }, notes: { value: note } }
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
