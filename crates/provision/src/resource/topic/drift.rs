//! Compares a topic with its last applied state.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::diff::overrides;
use super::model::{DEFAULT_REPLICAS, DesiredTopic, ObservedTopic};
use crate::model::config::Override;
use crate::model::drift::Fate;

/// The settings that differ from the last applied state. A setting that matches the current manifest is not drift.
pub(crate) fn changed(
    applied: Option<&DesiredTopic>,
    declared: Option<&DesiredTopic>,
    seen: &ObservedTopic,
) -> Option<Fate> {
    let applied = applied?;
    let mut settings = differences(applied, seen);
    if let Some(declared) = declared {
        let wrong: BTreeSet<String> = differences(declared, seen).into_keys().collect();
        settings.retain(|key, _| wrong.contains(key));
    }
    (!settings.is_empty()).then_some(Fate::Changed { settings })
}

/// The differences of a topic, each with the expected value as `before` and the current value as `after`.
fn differences(wanted: &DesiredTopic, seen: &ObservedTopic) -> BTreeMap<String, Override> {
    let numbers = [
        ("partitions", wanted.partitions, seen.partitions),
        ("replication_factor", wanted.replication_factor, seen.replication_factor),
    ];
    let is_ignored = |key: &str| {
        if key == "partitions" { wanted.keeps_partitions } else { wanted.replication_factor == DEFAULT_REPLICAS }
    };
    let numbers = numbers.into_iter().filter(|(key, wanted, seen)| wanted != seen && !is_ignored(key));
    let numbers = numbers.map(|(key, wanted, seen)| {
        let value = Override { before: Some(wanted.to_string()), after: Some(seen.to_string()), default: None };
        (key.to_owned(), value)
    });
    let config = overrides(wanted, seen).into_iter();
    let config = config.map(|(key, value)| (key, Override { before: value.after, after: value.before, ..value }));
    numbers.chain(config).collect_map()
}
