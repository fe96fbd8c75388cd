//! The rules for queries.

use super::Rule;
use crate::diagnostic::Severity;

/// An example manifest with this query.
macro_rules! query {
    ($query:literal) => {
        concat!(
            "topics: { sales: { key: string, value: long }, totals: { key: string, value: long, cleanup: compact } }\n",
            "processors:\n",
            "  report:\n",
            "    flow:\n",
            "      sales: { source: sales }\n",
            "      totals:\n",
            "        sql: ",
            $query,
            "\n",
            "      out: { from: totals, sink: totals }\n",
        )
    };
}

const SUMS: &str = query!("SELECT key, sum(value) FROM sales GROUP BY key");

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "sql::syntax",
        severity: Severity::Error,
        summary: "A query that cannot be parsed.",
        why: "A stage has one `SELECT` in the syntax of PostgreSQL, with the windows of Flink.",
        example: query!("SELECT key, sum(value) FROM sales GROUP key"),
        fix: SUMS,
    },
    Rule {
        code: "sql::name",
        severity: Severity::Error,
        summary: "An unknown or ambiguous name in a query.",
        why: "The tables of a query are other stages of its flow. Their columns are the fields of their values, `key` \
              and `event_time`.",
        example: query!("SELECT key, sum(amount) FROM sales GROUP BY key"),
        fix: SUMS,
    },
    Rule {
        code: "sql::type",
        severity: Severity::Error,
        summary: "An operator or a function of a query whose arguments have the wrong types.",
        why: "As in PostgreSQL, only a `CAST` converts between text, numbers and times.",
        example: query!("SELECT key, sum(value + key) FROM sales GROUP BY key"),
        fix: query!("SELECT key, sum(value + CAST(key AS bigint)) FROM sales GROUP BY key"),
    },
    Rule {
        code: "sql::grouping",
        severity: Severity::Error,
        summary: "A column that is neither grouped nor aggregated, or an aggregate function in the wrong place.",
        why: "A group has many rows, and the query must say how their values become one.",
        example: query!("SELECT key, value FROM sales GROUP BY key"),
        fix: SUMS,
    },
    Rule {
        code: "sql::result",
        severity: Severity::Error,
        summary: "The result of a query does not fit the key or the value that its readers require.",
        why: "Each column sets the field of its name. A field that is not nullable needs a column that cannot be null.",
        example: query!("SELECT key, sum(nullif(value, 0)) FROM sales GROUP BY key"),
        fix: query!("SELECT key, coalesce(sum(nullif(value, 0)), 0) FROM sales GROUP BY key"),
    },
    Rule {
        code: "sql::unsupported",
        severity: Severity::Error,
        summary: "A construct of SQL that a query cannot use.",
        why: "A query becomes ordinary stages, which compute an endless result. So it cannot sort that result, for \
              example.",
        example: query!("SELECT key, sum(value) FROM sales GROUP BY key ORDER BY key"),
        fix: SUMS,
    },
    Rule {
        code: crate::sql::INEXACT,
        severity: Severity::Error,
        summary: "A query whose result the stages cannot compute exactly.",
        why: "A join finds the row of a table only by its key, and stores the records of two streams only for a \
              bounded time. Such a query is refused, because its result would be wrong.",
        example: query!("SELECT count(*) FROM sales a JOIN sales b ON a.key = b.key"),
        fix: query!("SELECT count(*) FROM sales a JOIN sales b ON a.key = b.key AND a.event_time = b.event_time"),
    },
];
