//! The Debezium configuration of a source that lists `tables`.
//!
//! It does not depend on the schema files, so writing them changes neither the connector nor its records.

use super::{Capture, Expansion, JSON_CONVERTER, is_json_converter, login};
use crate::internal::ir::{Connector, DatabaseKind, Topology};

const COMMON: &[(&str, &str)] = &[
    // Fails if the log no longer has the offset. `when_needed` would lose the deletions in between.
    ("snapshot.mode", "initial"),
    ("decimal.handling.mode", "string"),
    ("extended.headers.enabled", "false"),
    ("heartbeat.interval.ms", "10000"),
    // An hour, at one retry in 10 seconds.
    ("errors.max.retries", "360"),
    ("signal.kafka.poll.timeout.ms", "200"),
    ("signal.poll.interval.ms", "1000"),
];

const POSTGRESQL: &[(&str, &str)] = &[
    ("plugin.name", "pgoutput"),
    // After a restart, a task starts no snapshot until it has read a transaction, which idle tables never provide.
    ("heartbeat.action.query", "SELECT pg_logical_emit_message(true, 'topology', 'heartbeat')"),
    ("message.prefix.exclude.list", ".*"),
    ("publication.autocreate.mode", "filtered"),
    ("publish.via.partition.root", "true"),
    ("include.unknown.datatypes", "true"),
];

/// Reads the large values that an update has not changed, which PostgreSQL omits from its log.
const RESELECT: &[(&str, &str)] =
    &[("type", "io.debezium.processors.reselect.ReselectColumnsPostProcessor"), ("reselect.null.values", "false")];

const MYSQL: &[(&str, &str)] = &[
    // The default locks the whole server, until the snapshot ends if a query is running.
    ("snapshot.locking.mode", "none"),
    ("include.schema.changes", "false"),
    ("bigint.unsigned.handling.mode", "precise"),
    ("enable.time.adjuster", "false"),
];

/// Without it, a `BOOLEAN` is a number or a boolean, depending on whether the column is older than the connector.
const BOOLEANS: &[(&str, &str)] = &[("type", "io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter")];

/// `decimal.format` makes a `BIGINT UNSIGNED` a number instead of base64.
const PLAIN_JSON: &[(&str, &str)] =
    &[(".schemas.enable", "false"), (".replace.null.with.default", "false"), (".decimal.format", "NUMERIC")];

const ROW_CLASS: &str = "io.debezium.transforms.ExtractNewRecordState";
const ROW: &[(&str, &str)] = &[
    ("type", ROW_CLASS),
    ("delete.tombstone.handling.mode", "delete-to-tombstone"),
    ("replace.null.with.default", "false"),
];

pub(super) fn expand(topology: &Topology, connector: &Connector, capture: &Capture, config: &mut Expansion) {
    config.add_all("", COMMON);
    let policy = topology.worker_property("connector.client.config.override.policy");
    // A worker that tolerates errors would drop the record for which it has stopped waiting.
    let is_tolerant = config.get("errors.tolerance").is_some_and(|it| !it.eq_ignore_ascii_case("none"));
    if !is_tolerant && policy.is_none_or(|policy| policy == "All" || policy.contains("AllConnector")) {
        config.add("producer.override.max.block.ms", "60000");
    }
    for key in ["key.converter", "value.converter"] {
        config.add(key, JSON_CONVERTER);
        if config.get(key).is_some_and(is_json_converter) {
            config.add_all(key, PLAIN_JSON);
        }
    }
    topics(topology, capture, config);
    transformations(topology, capture, config);
    login::expand(topology, capture, config);
    let (name, number) = identity(topology, connector);
    if capture.database == DatabaseKind::PostgreSql {
        config.add_all("", POSTGRESQL);
        config.add_all("", &[("slot.name", &name), ("publication.name", &name)]);
        extension(("post.processors", "reselect"), "post.processors.reselect.", RESELECT, config);
    } else {
        config.add_all("", MYSQL);
        read_committed(config);
        config.add("database.server.id", &number.to_string());
        extension(("converters", "boolean"), "boolean.", BOOLEANS, config);
    }
}

/// Makes a snapshot without locks read the rows after it has read its position in the log.
///
/// Debezium lists the tables first, in the same transaction. With `REPEATABLE READ`, MySQL 8 fixes its view of the rows
/// there, and the changes between that view and the position would be lost.
fn read_committed(config: &mut Expansion) {
    const KEY: &str = "database.initial.statements";
    const STATEMENT: &str = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";
    let written = config.get(KEY).unwrap_or_default();
    let is_lockless = config.get("snapshot.locking.mode").is_some_and(|mode| mode.eq_ignore_ascii_case("none"));
    if is_lockless && !written.contains(STATEMENT) {
        let statements = if written.is_empty() { STATEMENT.to_owned() } else { format!("{STATEMENT};{written}") };
        config.replace(KEY, &statements);
    }
}

fn topics(topology: &Topology, capture: &Capture, config: &mut Expansion) {
    let tables: Vec<String> = capture.tables.iter().map(|table| pattern(&table.name.value)).collect();
    config.add("table.include.list", &tables.join(","));
    config.add(Capture::PREFIX_KEY, &capture.prefix);
    // These records pass the transformation that adds the environment's prefix.
    let declared = topology.as_declared();
    let heartbeats = declared[capture.heartbeats].name.as_str();
    config.add(Capture::HEARTBEATS_KEY, heartbeats.strip_suffix(&format!(".{}", capture.prefix)).unwrap_or(heartbeats));
    config.prepend("notification.enabled.channels", "sink");
    config.add(Capture::NOTIFICATIONS_KEY, declared[capture.notifications].name.as_str());
    // Debezium's own clients do not. Each group has the name of its topic, which is unique on the cluster.
    config.prepend("signal.enabled.channels", "kafka");
    config.replace(Capture::SIGNALS_KEY, topology[capture.signals].name.as_str());
    config.add("signal.kafka.groupId", topology[capture.signals].name.as_str());
    if let Some(history) = capture.history {
        config.replace(Capture::HISTORY_KEY, topology[history].name.as_str());
        config.add("schema.history.internal.consumer.group.id", topology[history].name.as_str());
    }
    if !topology.prefix().is_empty() {
        // A task waits for minutes if another task of its worker has metrics of the same name.
        config.add("custom.metric.tags", &format!("prefix={}", topology.prefix()));
    }
}

/// Turns change events into rows, and limits the written transformations to the tables.
fn transformations(topology: &Topology, capture: &Capture, config: &mut Expansion) {
    let written = config.items("transforms");
    // A second transformation of this class could drop the tombstones of the first.
    let own = written.iter().find(|alias| config.get(&format!("transforms.{alias}.type")) == Some(ROW_CLASS));
    let row = own.map_or("topologyRow", String::as_str);
    config.prepend("transforms", row);
    config.add_all(&format!("transforms.{row}."), ROW);
    // The header tells the rows of a snapshot from changes.
    config.prepend(&format!("transforms.{row}.add.headers"), "op");
    for alias in written.iter().filter(|alias| *alias != row) {
        let key = |name: &str| format!("transforms.{alias}.{name}");
        if config.get(&key("predicate")).is_some() {
            continue;
        }
        // A transformation has only one predicate. This class fails on tombstones, but accepts any other record.
        let (predicate, class) = if config.get(&key("type")).is_some_and(|class| class.ends_with("MaskField$Value")) {
            config.add(&key("negate"), "true");
            ("topologyTombstones", "RecordIsTombstone")
        } else {
            let topics = capture.tables.iter().map(|table| pattern(topology.as_declared()[table.topic].name.as_str()));
            config.add("predicates.topologyTables.pattern", &topics.collect::<Vec<_>>().join("|"));
            ("topologyTables", "TopicNameMatches")
        };
        config.add(&key("predicate"), predicate);
        config.prepend("predicates", predicate);
        config.add(
            &format!("predicates.{predicate}.type"),
            &format!("org.apache.kafka.connect.transforms.predicates.{class}"),
        );
    }
}

/// Adds a post-processor or a custom converter, unless its list is written as empty.
fn extension((list, alias): (&str, &str), prefix: &str, entries: &[(&str, &str)], config: &mut Expansion) {
    if config.get(list) == Some("") {
        config.config.shift_remove(list);
    } else {
        config.prepend(list, alias);
        config.add_all(prefix, entries);
    }
}

fn pattern(name: &str) -> String {
    name.replace('.', r"\.")
}

/// The name and the number by which a database tells this source from all others.
///
/// Neither may ever change, because a slot with another name has lost the changes. The hash (FNV-1a) keeps names apart that
/// differ only in their punctuation, or beyond PostgreSQL's 63 characters.
fn identity(topology: &Topology, connector: &Connector) -> (String, u32) {
    let environment = topology.environments.get(topology.selected.unwrap_or(0)).map_or("", |it| it.name.as_str());
    let full = format!("{}/{environment}/{}", topology.name.value, connector.name);
    let hash = full.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    let plain = full.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    // Servers usually have small ids.
    (format!("{plain:.54}_{hash:08x}"), (hash >> 2) | (1 << 30))
}
