//! Converts the topics of a cluster and the subjects of a registry to the input of [`topology::import`].

use std::collections::BTreeMap;

use codec::flow_record::CHANGELOG_SUFFIX;
use provision::observed::ObservedTopic;
use provision::plan::{KEPT_CONFIG, is_internal};
use provision::registry::{Archive, ArchivedSubject, Config};
use provision::{Connection, Observed};
use serde_json::Value;
use topology::import::{FoundSubject, FoundTopic, Place};

/// The suffixes of the internal topics of stream processors.
const INTERNAL_SUFFIXES: [&str; 2] = [CHANGELOG_SUFFIX, "-repartition"];

/// The topics whose configs cannot be described.
pub fn withheld(observed: &Observed) -> impl Iterator<Item = String> {
    let withheld =
        observed.topics.iter().filter(|(name, topic)| topic.withheld && !topic.internal && !is_internal(name));
    withheld.map(|(name, _)| name.clone())
}

/// The internal topics of Connect workers, which are not imported.
pub fn worker_topics(observed: &Observed) -> Vec<String> {
    let own = observed.topics.iter().filter(|(name, topic)| topic.internal && !is_internal(name));
    own.map(|(name, _)| name.clone()).collect()
}

/// The topics to import, and the names of the internal topics of stream processors.
pub fn topics(observed: Observed) -> (BTreeMap<String, FoundTopic>, Vec<String>) {
    let is_own = |name: &str| INTERNAL_SUFFIXES.iter().any(|end| name.ends_with(end));
    let all = observed.topics.into_iter().filter(|(name, topic)| !topic.internal && !is_internal(name));
    let (own, others): (BTreeMap<_, _>, _) = all.partition(|(name, _)| is_own(name));
    let found = |(name, topic): (String, ObservedTopic)| {
        let ObservedTopic { partitions, replication_factor, mut config, .. } = topic;
        config.retain(|key, _| !KEPT_CONFIG.contains(&key.as_str()));
        (name, FoundTopic { partitions, replication_factor, config, ..FoundTopic::default() })
    };
    let others: BTreeMap<String, ObservedTopic> = others;
    (others.into_iter().map(found).collect(), own.into_keys().collect())
}

/// The newest version of each subject that has one.
pub fn subjects(archive: Archive) -> BTreeMap<String, FoundSubject> {
    let newest = |subject: ArchivedSubject| {
        let version = subject.versions.into_values().rev().find(|version| !version.deleted)?;
        let config: Config = serde_json::from_value(Value::Object(subject.settings.config)).unwrap_or_default();
        let settings = [
            ("compatibility", config.compatibility.map(|level| level.to_string().to_lowercase())),
            ("policy", config.policy.map(|policy| format!("{policy:?}").to_lowercase())),
            ("normalize", config.normalize.map(|normalize| normalize.to_string())),
        ];
        Some(FoundSubject {
            format: version.schema_type.as_deref().map_or(Some(schema::Format::Avro), schema::Format::from_registry)?,
            schema: version.schema,
            references: version.references.into_iter().map(|other| (other.name, other.subject)).collect(),
            settings: settings.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect(),
        })
    };
    archive.subjects.into_iter().filter_map(|(name, subject)| Some((name, newest(subject)?))).collect()
}

/// The addresses of the cluster and the registry, for the environment of the new manifest.
pub fn place(connection: &Connection, observed: &Observed) -> Place {
    let registry = connection.registry.as_ref().map(|registry| (registry.url.clone(), registry.credentials.is_some()));
    Place::At { bootstrap_servers: connection.bootstrap_servers.clone(), brokers: observed.brokers, registry }
}
