//! Configs as `DescribeConfigs` returns them: each with its value, its source and its synonyms.

use std::collections::BTreeSet;

use kafka_protocol::messages::describe_configs_response::DescribeConfigsSynonym;
use kafka_protocol::protocol::StrBytes;

use super::ClusterConfig;
use super::definition::{Definition, Scope, definitions};
use super::sources::{self, Source, SourceValue};
use crate::storage::metadata::ConfigResource;

/// A config with its effective value.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) definition: &'static Definition,
    pub(crate) value: Option<StrBytes>,
    pub(crate) source: Source,
    pub(crate) synonyms: Vec<DescribeConfigsSynonym>,
}

impl Entry {
    pub(crate) fn name(&self) -> StrBytes {
        StrBytes::from_static_str(self.definition.name)
    }

    /// Returns this entry with the resource's own value applied, if the resource sets one.
    pub(crate) fn overridden(&self, own: Option<&String>, source: Source) -> Self {
        let mut entry = self.clone();
        if let Some(own) = own {
            let value = StrBytes::from_string(self.definition.normalize(own).unwrap_or_else(|_| own.clone()));
            entry.synonyms.insert(0, synonym(self.name(), Some(value.clone()), source));
            (entry.value, entry.source) = (Some(value), source);
        }
        entry
    }
}

/// Returns the configs of a topic without overrides, sorted by name. They are the same for every topic, so a request
/// for many topics computes them once.
pub(crate) fn inherited_by_topics(config: ClusterConfig<'_>, broker: i32) -> Vec<Entry> {
    inherited(config, broker, Scope::Topic)
}

/// Returns the configs of a group without overrides, sorted by name.
pub(crate) fn inherited_by_groups(config: ClusterConfig<'_>, broker: i32) -> Vec<Entry> {
    let mut entries = inherited(config, broker, Scope::Group);
    for entry in entries.iter_mut().filter(|entry| entry.synonyms.is_empty()) {
        entry.synonyms.push(synonym(entry.name(), entry.value.clone(), Source::Default));
    }
    entries
}

fn inherited(config: ClusterConfig<'_>, broker: i32, scope: Scope) -> Vec<Entry> {
    let entry = |definition| {
        let (value, sourced) = sources::inherited(config, broker, definition);
        of(definition, value, sourced)
    };
    sorted(definitions(scope).iter().filter(|definition| !definition.internal).map(entry).collect())
}

/// Returns the default configs of a client metrics subscription.
pub(crate) fn client_metrics() -> Vec<Entry> {
    let entry =
        |definition: &'static Definition| of(definition, definition.default.map(StrBytes::from_static_str), Vec::new());
    sorted(definitions(Scope::ClientMetrics).iter().map(entry).collect())
}

/// Returns every config of a broker, sorted by name.
pub(crate) fn of_broker(config: ClusterConfig<'_>, broker: i32) -> Vec<Entry> {
    let entry = |definition: &'static Definition| {
        let sourced = sources::described_of_broker(config, broker, definition.name);
        let own = sourced.iter().find(|sourced| *sourced.name == *definition.name).map(|sourced| sourced.value.clone());
        let normal = own.map(|own| definition.normalize(&own).map_or(own, StrBytes::from_string));
        of(definition, normal, sourced)
    };
    let shown = |definition: &&Definition| !definition.internal && !QUOTAS.contains(&definition.name);
    sorted(definitions(Scope::Broker).iter().filter(shown).map(entry).collect())
}

/// A broker config that is described only when it is set.
#[derive(Clone, Debug)]
pub(crate) struct UnlistedEntry {
    pub(crate) name: String,
    /// The definition, if the name is known with or without its listener prefix.
    pub(crate) definition: Option<&'static Definition>,
    pub(crate) value: Option<StrBytes>,
    pub(crate) source: Source,
    pub(crate) synonyms: Vec<DescribeConfigsSynonym>,
}

/// Returns the dynamic cluster-wide defaults.
pub(crate) fn cluster_wide(config: ClusterConfig<'_>) -> Vec<UnlistedEntry> {
    let resource = ConfigResource { kind: ConfigResource::BROKER, name: String::new() };
    let set = config.metadata.configs.get(&resource).into_iter().flatten();
    let other = |(name, value): (&String, &String)| {
        let (synonym_name, value) = (StrBytes::from_string(name.clone()), StrBytes::from_string(value.clone()));
        other(name, vec![SourceValue { name: synonym_name, value, source: Source::DynamicDefaultBroker }])
    };
    set.map(other).collect()
}

/// Returns the configs that are set for a broker, but that [`of_broker`] does not list.
pub(crate) fn unlisted_of_broker(config: ClusterConfig<'_>, broker: i32) -> Vec<UnlistedEntry> {
    let mut names: BTreeSet<&String> = config.settings.configs.keys().collect();
    for resource in [String::new(), broker.to_string()] {
        let resource = ConfigResource { kind: ConfigResource::BROKER, name: resource };
        names.extend(config.metadata.configs.get(&resource).into_iter().flat_map(|set| set.keys()));
    }
    let unlisted = |name: &&String| {
        QUOTAS.contains(&name.as_str()) || definitions(Scope::Broker).get(name).is_none_or(|known| known.internal)
    };
    names
        .into_iter()
        .filter(unlisted)
        .map(|name| other(name, sources::described_of_broker(config, broker, name)))
        .collect()
}

fn other(name: &str, sourced: Vec<SourceValue>) -> UnlistedEntry {
    let table = definitions(Scope::Broker);
    let base = || sources::listener_config(name).and_then(|base| table.get(base));
    let definition = table.get(name).or_else(base);
    let hidden = definition.is_none_or(Definition::is_sensitive);
    let value = sourced.first().map(|sourced| sourced.value.clone()).filter(|_| !hidden);
    let source = sourced.first().map_or(Source::Default, |sourced| sourced.source);
    let to_synonym = |sourced: SourceValue| synonym(sourced.name, (!hidden).then_some(sourced.value), sourced.source);
    UnlistedEntry {
        name: name.to_owned(),
        definition,
        value,
        source,
        synonyms: sourced.into_iter().map(to_synonym).collect(),
    }
}

/// Returns the entry of an internal topic config, which is described only when it is set.
pub(crate) fn internal_of_topic(name: &str, value: &str) -> Option<Entry> {
    let definition = definitions(Scope::Topic).get(name).filter(|definition| definition.internal)?;
    let (name, value) = (StrBytes::from_static_str(definition.name), StrBytes::from_string(value.to_owned()));
    let sourced = SourceValue { name, value: value.clone(), source: Source::Topic };
    Some(of(definition, Some(value), vec![sourced]))
}

/// The replication quotas, which Kafka describes only when they are set.
const QUOTAS: [&str; 3] = [
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];

fn sorted(mut entries: Vec<Entry>) -> Vec<Entry> {
    entries.sort_by_key(|entry| entry.definition.name);
    entries
}

fn of(definition: &'static Definition, value: Option<StrBytes>, sourced: Vec<SourceValue>) -> Entry {
    let hidden = definition.is_sensitive();
    let source = sourced.first().map_or(Source::Default, |sourced| sourced.source);
    let to_synonym = |sourced: SourceValue| synonym(sourced.name, (!hidden).then_some(sourced.value), sourced.source);
    let synonyms = sourced.into_iter().map(to_synonym).collect();
    Entry { definition, value: value.filter(|_| !hidden), source, synonyms }
}

fn synonym(name: StrBytes, value: Option<StrBytes>, source: Source) -> DescribeConfigsSynonym {
    DescribeConfigsSynonym::default().with_name(name).with_value(value).with_source(source as i8)
}
