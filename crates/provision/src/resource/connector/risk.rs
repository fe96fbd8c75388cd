//! Says what a connector will read again, and what stays behind, when it is deleted, replaced or reset.

use topology::internal::ir::{ConfigText, ConnectorKind, DatabaseKind, replication_slot};

use super::model::{ConnectorDefinition, SetConnector};
use super::sink::SourceTables;
use crate::model::risk::Risk;

/// The keys by which a connector finds its offsets: those of all sinks, and those of common sources.
const OFFSET_KEYS: [&str; 6] = [
    "connector.class",
    "consumer.override.group.id",
    "offsets.storage.topic",
    "topic.prefix",
    "database.server.name",
    "file",
];

/// The words of keys that tune a connector or name its login, and so do not decide which data it copies, or where to.
const TUNING_WORDS: [&str; 15] = [
    "backoff", "batch", "buffer", "errors", "interval", "manifest", "ms", "override", "retries", "sasl", "ssl",
    "tasks", "timeout", "user", "username",
];

/// What a connector does once its offsets are reset, in full sentences.
pub fn reset_risk(kind: ConnectorKind) -> &'static str {
    match kind {
        ConnectorKind::Source => {
            "It reads its source again from the start, or takes a new snapshot. The records that it has written stay in \
             its topics, so consumers get them twice."
        }
        ConnectorKind::Sink => {
            "It reads its topics again from the oldest record. What it has written stays in the target, which gets those \
             records twice."
        }
    }
}

/// What a reset loses if the source captures changes, and does not list `tables`.
pub const LOST_DELETIONS: &str = "It takes a new snapshot, so consumers get every row twice. Rows that are deleted between \
                                  its last offset and that snapshot get no tombstone, and stay in its topics forever. \
                                  Debezium's signal `execute-snapshot` copies a table without that loss.";

/// What the snapshot of a source does if [`locks_server`] is true.
pub const SERVER_LOCK: &str = "Its snapshot takes a global lock, so all writers of the database server wait for the \
                               running queries, or for the whole snapshot. To avoid that, first deploy it with \
                               `snapshot.locking.mode: none` and `database.initial.statements: SET SESSION TRANSACTION \
                               ISOLATION LEVEL READ COMMITTED`.";

/// Whether a source copies the rows of MySQL or MariaDB with Debezium's default locks when it starts without offsets.
pub fn locks_server<'c>(setting: impl Fn(&str) -> Option<&'c str>) -> bool {
    const WITHOUT_ROWS: [&str; 5] = ["never", "no_data", "recovery", "schema_only", "schema_only_recovery"];
    let database = setting("connector.class").and_then(DatabaseKind::of_class);
    let mode = setting("snapshot.mode").unwrap_or_default().trim();
    matches!(database, Some(DatabaseKind::MySql | DatabaseKind::MariaDb))
        && setting("snapshot.locking.mode").is_none()
        && !WITHOUT_ROWS.iter().any(|it| it.eq_ignore_ascii_case(mode))
}

/// Whether a source of this class reads the change log of a database.
pub fn captures_changes(class: &str) -> bool {
    class.starts_with("io.debezium.") || DatabaseKind::of_class(class).is_some()
}

pub(crate) fn risks(change: &SetConnector) -> Vec<Risk> {
    let texts = match (&change.before, &change.after) {
        (Some(before), None) => {
            [Some(deleted(&change.connector, before)), slot(before)].into_iter().flatten().collect()
        }
        (Some(before), Some(after)) => match updated(before, after) {
            // The comparison knows whether a snapshot follows.
            losses if losses.is_empty() && !is_capture(after) && !change.needs_snapshot() => {
                let remedy = if change.source_tables.is_empty() {
                    copy_again(&change.connector, after)
                } else {
                    format!("To copy the rows again, run {} afterwards.", snapshot_commands(&change.source_tables))
                };
                Vec::from_iter(continued(before, after, &remedy))
            }
            losses => losses,
        },
        (None, Some(after)) if locks_server(|key| after.setting(key)) => vec![SERVER_LOCK.to_owned()],
        (None, _) => Vec::new(),
    };
    texts.into_iter().map(Risk::disruption).collect()
}

fn deleted(name: &str, definition: &ConnectorDefinition) -> String {
    match definition.group(name) {
        Some(group) => format!(
            "Its offsets stay in consumer group `{group}` until they expire, and what it has written stays in the target. A \
             sink with that group continues from there; any other reads the topics again from the oldest record."
        ),
        None => "Its offsets stay on the Connect cluster, and its records in its topics. A source of the same name continues \
                 from there; one with another name reads everything again."
            .to_owned(),
    }
}

/// What a source for PostgreSQL leaves in its database.
fn slot(definition: &ConnectorDefinition) -> Option<String> {
    let [slot, ..] = replication_slot(definition.class(), |key| definition.setting(key))?;
    let publication = definition.setting("publication.name").unwrap_or("dbz_publication");
    (definition.setting("slot.drop.on.stop") != Some("true")).then(|| {
        format!(
            "The replication slot `{slot}` and the publication `{publication}` stay in the database. PostgreSQL keeps its log \
             for an unused slot until the disk is full. Unless another connector uses the slot, drop it with \
             `pg_drop_replication_slot`."
        )
    })
}

/// The ways in which an update may lose the offsets.
pub(super) fn updated(before: &ConnectorDefinition, after: &ConnectorDefinition) -> Vec<String> {
    let differs = |key: &&str| before.config.get(*key) != after.config.get(*key);
    let applies = |key: &&str| after.kind == ConnectorKind::Source || *key == "consumer.override.group.id";
    let mut risks = Vec::new();
    if let Some(key) = OFFSET_KEYS.into_iter().filter(applies).find(differs) {
        risks.push(format!("With another `{key}`, it may not find its offsets. {}", reset_risk(after.kind)));
    }
    if let Some(left) = slot(before).filter(|_| differs(&"slot.name")) {
        risks.push(format!("The new slot lacks the changes that the old one has not delivered. {left}"));
    }
    risks
}

/// The risk of an update that keeps the offsets, but may select other data or another target. Each class has its own keys
/// for that, so every key counts unless it is known not to.
fn continued(before: &ConnectorDefinition, after: &ConnectorDefinition, remedy: &str) -> Option<String> {
    let is_tuning = |key: &str| {
        // A sink reads a new topic from its start.
        let has_word = key.split('.').any(|word| TUNING_WORDS.contains(&word)) && !key.ends_with(".bootstrap.servers");
        key == "topics" || ConfigText::is_likely_secret_key(key) || has_word
    };
    let mut keys = after.config.keys().chain(before.config.keys());
    let key = keys.find(|key| before.config.get(*key) != after.config.get(*key) && !is_tuning(key))?.escape_debug();
    let consequence = match after.kind {
        ConnectorKind::Source => "It takes no new snapshot, so it misses the existing data of a new table or database",
        ConnectorKind::Sink => "A new target lacks the earlier ones",
    };
    Some(format!(
        "It continues from its offsets, so the change of `{key}` applies only to later records. {consequence}. {remedy}"
    ))
}

/// The risks of an update to a source that captures changes, and does not list `tables`.
pub(super) fn continued_source(name: &str, before: &ConnectorDefinition, after: &ConnectorDefinition) -> Vec<String> {
    if !is_capture(after) {
        return Vec::new();
    }
    let remedy = copy_again(name, after);
    let mut risks = Vec::from_iter(continued(before, after, &remedy).filter(|_| updated(before, after).is_empty()));
    let lists = ["table.include.list", "table.exclude.list", "schema.include.list", "schema.exclude.list"];
    if lists.iter().any(|key| before.config.get(*key) != after.config.get(*key)) {
        risks.extend(unpublished(after));
    }
    risks
}

/// The risk of a PostgreSQL source that does not add its tables to its publication.
pub(super) fn unpublished(after: &ConnectorDefinition) -> Option<String> {
    let is_filtered = after.setting("publication.autocreate.mode") == Some("filtered");
    (after.setting("plugin.name") == Some("pgoutput") && !is_filtered).then(|| {
        let publication = after.setting("publication.name").unwrap_or("dbz_publication");
        format!(
            "A table outside the publication gets no changes. Unless the publication is for all tables, first run `ALTER \
             PUBLICATION {publication} ADD TABLE` with the name of each new table."
        )
    })
}

/// The risk of creating a source that was deleted.
pub(super) fn recreated_source(name: &str, new: &ConnectorDefinition) -> String {
    format!(
        "A source of this name was deleted, and its offsets have stayed. It continues from them, so a new topic lacks \
         what it has read before. {}",
        copy_again(name, new)
    )
}

/// The risk of creating a deleted topic of a source again.
pub(super) fn recreated_topic(name: &str, source: &ConnectorDefinition) -> String {
    format!(
        "Connector `{name}` continues from its offsets, so the topic lacks what it has read before. {}",
        copy_again(name, source)
    )
}

/// The risk of creating a sink with `table`. One that has offsets does not fill an emptied table by itself.
pub(super) fn stale_target(name: &str, table: &str, sources: &SourceTables) -> String {
    let refill =
        if sources.is_empty() { format!("`topology connectors reset {name}`") } else { snapshot_commands(sources) };
    format!(
        "Rows that `{table}` already has and the topic lacks stay, because only a tombstone deletes a row. To remove \
         them, empty `{table}` first. If the sink has already run, then also run {refill}."
    )
}

/// The risk of creating the topic of a table for a source that is not new.
pub(super) fn stale_readers(source: &str, table: &str) -> String {
    format!(
        "If the topic has existed before, rows that a reader already has and the new topic lacks stay, because they get \
         no tombstone. To remove them from the table of a sink, empty it first, or empty it later and run `topology \
         connectors snapshot {source} {table}`."
    )
}

fn snapshot_commands(sources: &SourceTables) -> String {
    let commands =
        sources.iter().map(|(name, tables)| format!("`topology connectors snapshot {name} {}`", tables.join(" ")));
    commands.collect::<Vec<_>>().join(" and ")
}

fn copy_again(name: &str, definition: &ConnectorDefinition) -> String {
    if !is_capture(definition) {
        return format!("To copy everything again, run `topology connectors reset {name}` afterwards.");
    }
    let short = DatabaseKind::of_class(definition.class()).map(|_| "; for a source with `tables`, `apply` does that");
    format!("To copy a table, send Debezium's signal `execute-snapshot` afterwards{}.", short.unwrap_or_default())
}

fn is_capture(definition: &ConnectorDefinition) -> bool {
    definition.kind == ConnectorKind::Source && captures_changes(definition.class())
}

/// The risk of a new connector that has the class of a removed one.
pub(super) fn renamed(
    (old_name, old): (&str, &ConnectorDefinition),
    (name, new): (&str, &ConnectorDefinition),
) -> String {
    let replaces = format!("If it replaces connector `{old_name}`");
    match old.group(old_name) {
        Some(group) if new.group(name).as_ref() == Some(&group) => {
            format!("{replaces}, it continues from the offsets of group `{group}`.")
        }
        Some(group) => format!(
            "{replaces}, it lacks the offsets. {} To continue instead, write `group: {group}`.",
            reset_risk(new.kind)
        ),
        None => format!("{replaces}, it lacks the offsets, which belong to the old name. {}", reset_risk(new.kind)),
    }
}

/// The risk of creating a connector that the environment has applied under another prefix.
pub(super) fn prefixed(old: &str, kind: ConnectorKind) -> String {
    format!(
        "It was `{old}` before the prefix changed, and lacks those offsets. {} The old connector is not deleted, nor is its \
         replication slot; run `topology destroy` with the old prefix first.",
        reset_risk(kind)
    )
}

/// The risk of creating a connector that was last applied to another Connect cluster.
pub(super) fn moved(old: &ConnectorDefinition) -> String {
    let offsets = if old.kind == ConnectorKind::Source { format!(" {}", reset_risk(old.kind)) } else { String::new() };
    let place =
        old.url.as_ref().map_or_else(|| "the worker of `up`".to_owned(), |url| format!("the Connect cluster at {url}"));
    format!("It was applied to {place}, and keeps running there until you delete it by hand.{offsets}")
}
