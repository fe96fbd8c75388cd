//! The rules for resolving connectors.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "connector::misplaced-key",
        severity: Severity::Error,
        summary: "A key of a sink on a source, or a key in `config` that is derived from the manifest.",
        why: "ACLs, prefixes and checks follow the keys of the connector, and would not see the value.",
        example: "\
topics: { lines: { value: string } }
connectors: { archive: { class: FileStreamSink, reads: [lines], config: { tasks.max: 2 } } }
",
        fix: "\
topics: { lines: { value: string } }
connectors: { archive: { class: FileStreamSink, reads: [lines], tasks: 2 } }
",
    },
    Rule {
        code: "connector::unknown-topics",
        severity: Severity::Warning,
        summary: "A source with `writes: []`, or a sink with `reads: []` and a `topics.regex`.",
        why: "`import` writes this if a configuration does not name its topics. The connector is applied, but its topics are not \
              created and get no ACLs.",
        example: "\
connectors: { orders-in: { class: OrderSource, writes: [] } }
",
        fix: "\
topics: { orders: { value: bytes, external: true } }
connectors: { orders-in: { class: OrderSource, writes: [orders] } }
",
    },
    Rule {
        code: "connector::written-secret",
        severity: Severity::Error,
        summary: "A secret in plain text in the `config` of a connector or a worker.",
        why: "Anyone who can read the manifest can read the secret, and plans, ownership records and exports contain the \
              configuration as it is written.",
        example: "\
topics: { orders: { value: bytes } }
connectors: { cdc: { class: PostgresConnector, writes: [orders], config: { database.password: hunter2 } } }
",
        fix: "\
topics: { orders: { value: bytes } }
connectors: { cdc: { class: PostgresConnector, writes: [orders], config: { database.password: \"${env:PGPASSWORD}\" } } }
",
    },
    Rule {
        code: "connector::likely-secret",
        severity: Severity::Warning,
        summary: "A value in the `config` of a connector or a worker that looks like a secret, by its key or its form.",
        why: "Anyone who can read the manifest can read the value. Plans mask it. Exports replace it with a variable of the \
              workers if its key clearly names a secret, unless `allow` states that it is none.",
        example: "\
topics: { orders: { value: bytes, external: true } }
connectors: { copy: { class: OrderSink, reads: [orders], config: { db.pass: hunter2 } } }
",
        fix: "\
topics: { orders: { value: bytes, external: true } }
connectors: { copy: { class: OrderSink, reads: [orders], config: { db.pass: \"${env:DB_PASS}\" } } }
",
    },
    Rule {
        code: "connector::placeholder",
        severity: Severity::Error,
        summary: "A `${` in a `config` that is neither an upper-case variable nor a reference to a config provider.",
        why: "Some classes have placeholders of their own, which must not be taken for environment variables. `$${` passes \
              `${` to the connector.",
        example: "\
topics: { orders: { value: bytes } }
connectors: { copy: { class: JdbcSinkConnector, reads: [orders], config: { collection.name.format: \"${topic}\" } } }
",
        fix: "\
topics: { orders: { value: bytes } }
connectors: { copy: { class: JdbcSinkConnector, reads: [orders], config: { collection.name.format: \"$${topic}\" } } }
",
    },
    Rule {
        code: "connector::untyped-table",
        severity: Severity::Warning,
        summary: "A flow that reads a table whose schema files do not exist.",
        why: "Keys and rows are then strings of JSON, so naming a column is an error. `topology connectors schemas` \
              writes the files. To read the strings on purpose, declare the topic with those types.",
        example: "\
topics: { copy: { key: string, value: string, cleanup: compact, external: true } }
connectors: { db: { database: postgresql, tables: [public.orders] } }
processors: { copy: { flow: { rows: { table: db.public.orders }, out: { from: rows, sink: copy } } } }
",
        fix: "\
topics:
  copy: { key: string, value: string, cleanup: compact, external: true }
  db.public.orders: { key: string, value: string }
connectors: { db: { database: postgresql, tables: [public.orders] } }
processors: { copy: { flow: { rows: { table: db.public.orders }, out: { from: rows, sink: copy } } } }
",
    },
];
