//! Says what a connector will read again, and what stays behind, when it is deleted, replaced or reset.

use topology::ir::{ConfigText, ConnectorKind, replication_slot};

use super::model::{ConnectorDefinition, SetConnector};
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

pub(crate) fn risks(change: &SetConnector) -> Vec<Risk> {
    let texts = match (&change.before, &change.after) {
        (Some(before), None) => {
            [Some(deleted(&change.connector, before)), slot(before)].into_iter().flatten().collect()
        }
        (Some(before), Some(after)) => match updated(before, after) {
            losses if losses.is_empty() => Vec::from_iter(continued(&change.connector, before, after)),
            losses => losses,
        },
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
fn continued(name: &str, before: &ConnectorDefinition, after: &ConnectorDefinition) -> Option<String> {
    let is_tuning = |key: &str| {
        // A sink reads a new topic from its start.
        let has_word = key.split('.').any(|word| TUNING_WORDS.contains(&word)) && !key.ends_with(".bootstrap.servers");
        key == "topics" || ConfigText::is_secret_key(key) || has_word
    };
    let mut keys = after.config.keys().chain(before.config.keys());
    let key = keys.find(|key| before.config.get(*key) != after.config.get(*key) && !is_tuning(key))?.escape_debug();
    let consequence = match after.kind {
        ConnectorKind::Source => "It takes no new snapshot, so it misses the existing data of a new table or database",
        ConnectorKind::Sink => "A new target lacks the earlier ones",
    };
    Some(format!(
        "It continues from its offsets, so the change of `{key}` applies only to later records. {consequence}. To copy \
         everything again, run `topology connectors reset {name}` afterwards."
    ))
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
