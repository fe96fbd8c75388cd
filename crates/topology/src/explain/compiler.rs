//! Rules that this crate cannot check, because they need the Rust compiler, serialized values, a test run or the
//! installed programs.
//!
//! The commands that build a project or run its tests report these findings, with locations in the manifest. The tests
//! of this crate therefore cannot verify that the examples trigger their rules.

use super::Rule;
use crate::diagnostic::Severity;
use crate::internal::ir;

/// An example manifest with this filter expression, and with further keys of its processor.
macro_rules! filter {
    ($expression:literal $(, $keys:literal)?) => {
        concat!(
            "schemas: { order: schemas/order.avsc }\n",
            "topics: { orders: { key: string, value: order }, large: { key: string, value: order } }\n",
            "producers: { checkout: { topics: [orders] } }\n",
            "processors:\n",
            "  pick:\n",
            $($keys,)?
            "    flow:\n",
            "      orders: { source: orders }\n",
            "      picked: { from: orders, filter: '",
            $expression,
            "' }\n",
            "      out: { from: picked, sink: large }\n",
            "consumers: { billing: { topics: [large] } }\n",
        )
    };
}

/// An example manifest with a test that has this input value and expected output value.
macro_rules! test {
    ($given:literal, $expected:literal) => {
        concat!(
            "schemas: { order: schemas/order.avsc }\n",
            "topics: { orders: { key: string, value: order }, customers: { key: string, value: string } }\n",
            "producers: { checkout: { topics: [orders] } }\n",
            "processors:\n",
            "  pick:\n",
            "    flow:\n",
            "      orders: { source: orders }\n",
            "      who: { from: orders, map: customer, into: string }\n",
            "      out: { from: who, sink: customers }\n",
            "    tests:\n",
            "      the customer is picked:\n",
            "        given: [{ in: orders, key: o1, value: ",
            $given,
            " }]\n",
            "        expect: { customers: [{ key: o1, value: ",
            $expected,
            " }] }\n",
            "consumers: { billing: { topics: [customers] } }\n",
        )
    };
}

/// An example manifest with a test that has these settings. The test relies on a record of one key to close the window
/// of another key.
macro_rules! partitioned_test {
    ($settings:literal) => {
        concat!(
            "topics: { clicks: { key: string, value: string, partitions: 6 }, counts: { key: string, value: long } }\n",
            "producers: { site: { topics: [clicks] } }\n",
            "processors:\n",
            "  count:\n",
            "    idle: 1h\n",
            "    flow:\n",
            "      clicks: { source: clicks }\n",
            "      minutes: { from: clicks, window: { tumbling: 1m, emit: final }, aggregate: count(), into: long }\n",
            "      out: { from: minutes, sink: counts }\n",
            "    tests:\n",
            "      a window closes:\n",
            $settings,
            "        given: [{ in: clicks, key: tea, value: a }, { in: clicks, key: rice, value: a, at: 2m }]\n",
            "        expect: { counts: [{ key: tea, value: 1 }] }\n",
            "consumers: { board: { topics: [counts] } }\n",
        )
    };
}

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "expression::rejected",
        severity: Severity::Error,
        summary: "An expression that the Rust compiler rejects.",
        why: "Expressions are compiled into the generated crate. `lint` checks names and simple types. Anything that \
              needs the full type system, such as methods and their return types, is checked when the project is \
              built.",
        example: filter!("customer.size() > 20"),
        fix: filter!("customer.len() > 20"),
    },
    Rule {
        code: "package::unresolved",
        severity: Severity::Error,
        summary: "An entry of `dependencies` that Cargo cannot resolve.",
        why: "Cargo looks for the crate, its version and its features when the project is built.",
        example: filter!("true", "    dependencies: { regex: '99' }\n"),
        fix: filter!("true", "    dependencies: { regex: '1' }\n"),
    },
    Rule {
        code: "service::command-not-found",
        severity: Severity::Error,
        summary: "A service whose `command` names a program that is not installed.",
        why: "`up` looks for the program in PATH, or relative to the declaring file if its name contains `/`. It checks \
              every program before it starts or changes anything.",
        example: "topics: { orders: { key: string, value: string } }\n\
                  producers: { checkout: { topics: [orders] } }\n\
                  consumers: { fraud: { topics: [orders], command: [pyhton3, fraud.py] } }\n",
        fix: "topics: { orders: { key: string, value: string } }\n\
              producers: { checkout: { topics: [orders] } }\n\
              consumers: { fraud: { topics: [orders], command: [python3, fraud.py] } }\n",
    },
    Rule {
        code: ir::VALUE_MISMATCH,
        severity: Severity::Error,
        summary: "A key or value in a test that does not match the schema of its topic.",
        why: "A test serializes its records as a producer would, and this value cannot be serialized.",
        example: test!("{ custmer: ada }", "ada"),
        fix: test!("{ customer: ada }", "ada"),
    },
    Rule {
        code: ir::FAILED,
        severity: Severity::Error,
        summary: "A test whose actual output differs from the expected output.",
        why: "Either the flow or the expectation is wrong. The finding shows both outputs side by side.",
        example: test!("{ customer: ada }", "grace"),
        fix: test!("{ customer: ada }", "ada"),
    },
    Rule {
        code: ir::NEEDS_ONE_PARTITION,
        severity: Severity::Warning,
        summary: "A test that passes on one partition, and fails on the partitions that the manifest declares.",
        why: "Each partition has its own state and watermark. The test relies on records with different keys sharing \
              a partition, which a cluster does not guarantee.",
        example: partitioned_test!(""),
        fix: partitioned_test!("        partitions: 1\n"),
    },
];
