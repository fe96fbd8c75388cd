//! The keys of `connectors`.

use super::environment::ONLY_IN;
use super::{ALLOW, DOC, Key, Shape, Symbol, TEXT_MAP, Type, key, word};
use crate::internal::ir::DatabaseKind;

const TOPIC: Type = Type::Reference(Symbol::Topic);

const TASKS: Key = key("tasks", Type::Integer, "The maximum number of tasks (`tasks.max`). Default: 1.");
const PRINCIPAL: Key = key(
    "principal",
    Type::Text,
    "The principal in the connector's ACLs, if `config` gives it a login of its own. Default: that of the workers.",
);
const CONFIG: Key = key(
    "config",
    TEXT_MAP,
    "The configuration. `${VARIABLE}` is substituted, `${provider:...}` is left to the worker, and `$${` is a literal `${`.",
);

pub(crate) const CONNECTOR: Shape = Shape {
    noun: "connector",
    keys: &[
        DOC,
        key("owner", Type::Text, "The team that is responsible for the connector."),
        key("database", word::<DatabaseKind>(), "The kind of database that has the `tables`."),
        key("tables", super::TEXTS, "The tables that a source copies, as `SCHEMA.TABLE`. Each gets a compacted topic."),
        key("table", Type::Text, "The database table in which a sink mirrors its topic."),
        key("key_column", Type::Text, "The column of `table` for a key that is not a record."),
        key("class", Type::Text, "The connector class (`connector.class`). Required without `tables` or `table`."),
        key("plugins", super::TEXTS, "What a worker needs for it: Maven coordinates, or paths relative to this file."),
        key("writes", Type::List(&TOPIC), "The topics that a source connector writes."),
        key("reads", Type::List(&TOPIC), "The topics that a sink connector reads."),
        key("dead_letters", TOPIC, "The topic for the records that a sink connector cannot process."),
        key("group", Type::Text, "The consumer group of a sink connector. Default: `connect-<connector>`."),
        TASKS,
        PRINCIPAL,
        CONFIG,
        key(
            "unchecked_keys",
            super::TEXTS,
            "Keys of `config` that `plan` accepts although the class does not declare them. `*` at the end matches any rest.",
        ),
        ONLY_IN,
        ALLOW,
    ],
    later: &[],
};

pub(crate) const CONNECTOR_OVERRIDE: Shape =
    Shape { noun: "the override of connector", keys: &[TASKS, PRINCIPAL, CONFIG], later: &[] };
