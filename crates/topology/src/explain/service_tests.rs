//! The rules for resolving the tests in a manifest.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "test::unread-topic",
        severity: Severity::Error,
        summary: "A test with an input record for a topic that the processor does not read.",
        why: "The processor would never receive the record.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: b, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
    },
    Rule {
        code: "test::unwritten-topic",
        severity: Severity::Error,
        summary: "A test that expects records in a topic that the processor does not write.",
        why: "A test can check only the topics that the flow writes.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { a: [{ key: k, value: v }] } } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
    },
    Rule {
        code: "test::no-dead-letters",
        severity: Severity::Error,
        summary: "A test that expects dead letters from a processor without a dead-letter topic.",
        why: "A failed record stops the service or is skipped, unless `on_error` has `then: dead_letter`.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], dead_letters: [] } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    on_error: { then: dead_letter }
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], dead_letters: [] } }
",
    },
    Rule {
        code: "test::no-commands",
        severity: Severity::Error,
        summary: "A test that expects rejected commands from a processor that is not an aggregate.",
        why: "Only aggregates reject commands. In a processor, a failed record stops the service, is skipped or is \
              dead-lettered.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], rejected: [] } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k }] } } }
",
    },
];
