//! Finds the keys of a configuration that its class does not declare.
//!
//! A worker ignores a misspelt key, but many classes read more keys than they declare. Real keys can be as close as
//! `include` and `exclude`, so only a single typo counts as a mistake.

use std::collections::BTreeSet;

use schema::suggest::nearest;
use topology::internal::ir::Connector;

use super::model::{ConnectorDefinition, SetConnector};
use super::plugins::Validation;

/// The prefixes under which common classes read keys without declaring them.
const FREE_PREFIXES: [&str; 17] = [
    "key.converter.",
    "value.converter.",
    "header.converter.",
    "topic.creation.",
    "database.",
    "driver.",
    "hibernate.",
    "column.",
    "schema.history.internal.",
    "snapshot.select.statement.overrides.",
    "signal.consumer.",
    "signal.",
    "post.processors",
    "topic.heartbeat.",
    "topic.transaction",
    "source.",
    "target.",
];

/// The undeclared keys that a step adds, each as a line of a message.
#[derive(Default)]
pub(super) struct UnknownKeys {
    /// Near misses of a declared key that is not set.
    pub(super) misspelt: Vec<String>,
    /// The others, unless classes commonly read them.
    pub(super) others: Vec<String>,
}

impl UnknownKeys {
    pub(super) fn of(change: &SetConnector, after: &ConnectorDefinition, validation: &Validation) -> Self {
        let known = validation.configs.iter().filter_map(|entry| Some(entry.definition.as_ref()?.name.as_str()));
        let known: BTreeSet<&str> = known.collect();
        let is_exempt = |key: &str| {
            let matches =
                |pattern: &String| pattern.strip_suffix('*').map_or(pattern == key, |start| key.starts_with(start));
            key == Connector::MANIFEST_KEY
                || change.unchecked_keys.iter().any(matches)
                || change.before.as_ref().is_some_and(|it| it.config.contains_key(key))
        };
        let unset = || known.iter().copied().filter(|other| !after.config.contains_key(*other));
        let mut keys = Self::default();
        for key in after.config.keys().filter(|key| !known.contains(key.as_str()) && !is_exempt(key)) {
            if let Some(other) = unset().find(|other| is_near_miss(key, other)) {
                keys.misspelt.push(format!("`{key}`: did you mean `{other}`?"));
            } else if let Some(other) = nearest(key, unset()) {
                keys.others.push(format!("`{key}`, which resembles `{other}`"));
            } else if !is_passed_on(key, after) {
                keys.others.push(format!("`{key}`"));
            }
        }
        keys
    }
}

/// Whether two keys differ only in case and separators, or by one typo. A digit numbers a key, and is no typo.
fn is_near_miss(key: &str, known: &str) -> bool {
    fn common(one: impl Iterator<Item = u8>, other: impl Iterator<Item = u8>) -> usize {
        one.zip(other).take_while(|(one, other)| one == other).count()
    }
    let start = common(key.bytes(), known.bytes());
    let end = common(key.bytes().skip(start).rev(), known.bytes().skip(start).rev());
    match [key, known].map(|text| &text.as_bytes()[start..text.len() - end]) {
        [[extra], []] => !extra.is_ascii_digit(),
        [[], [_]] => true,
        [[one], [other]] => !(one.is_ascii_digit() && other.is_ascii_digit()),
        [[first, second], other] if other == [*second, *first] => true,
        _ => key.replace(['_', '-'], ".").eq_ignore_ascii_case(&known.replace(['_', '-'], ".")),
    }
}

/// Whether a key is usually read without being declared. Kafka's own transformations and predicates declare all their keys,
/// but Debezium's do not.
fn is_passed_on(key: &str, definition: &ConnectorDefinition) -> bool {
    let is_of_a_plugin = |list: &str| {
        let aliases = definition.setting(list).unwrap_or_default().split(',');
        aliases.map(|alias| format!("{list}.{}.", alias.trim())).any(|prefix| {
            let class = definition.setting(&format!("{prefix}type"));
            key.starts_with(&prefix) && class.is_some_and(|class| !class.starts_with("org.apache.kafka."))
        })
    };
    FREE_PREFIXES.iter().any(|prefix| key.starts_with(prefix))
        || ["transforms", "predicates"].into_iter().any(is_of_a_plugin)
}

#[cfg(test)]
mod tests {
    use super::is_near_miss;

    #[test]
    fn only_a_typo_is_a_near_miss() {
        for typo in ["slot.nmae", "slot.names", "slotname", "slot.nane", "SLOT_NAME", "sslot.name"] {
            assert!(is_near_miss(typo, "slot.name"), "{typo}");
        }
        for (key, known) in [
            ("topic.heartbeat.prefix", "heartbeat.topics.prefix"),
            ("schema.exclude.list", "schema.include.list"),
            ("batch.size.min", "batch.size.max"),
            ("database.sslMode", "database.ssl.mode"),
            ("api2.url", "api1.url"),
            ("größe", "grün"),
        ] {
            assert!(!is_near_miss(key, known), "{key}");
        }
    }
}
