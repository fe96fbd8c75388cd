//! Reads the input of [`topology::import`] from a cluster and its registry.
//!
//! * `registry`: the subjects with their versions.
//! * `sampling`: which records are read; `writers`: the schemas that they were written with.
//! * `keys`: whether generated producers would move their keys.

mod registry;
mod keys;
mod writers;
mod sampling;

use std::collections::BTreeMap;

use provision::Connection;
use provision::internal::Observed;
use provision::observed::ObservedTopic;
use provision::plan::{KEPT_CONFIG, is_internal};
use schema::internal::CollectMap as _;
use topology::import::{FoundTopic, Place};

pub use self::registry::{catalog, partial_catalog, subject_names};
pub use self::sampling::sample;

/// The topics whose configs cannot be described.
pub fn withheld(observed: &Observed) -> Vec<String> {
    observed.topics.iter().filter(|(_, topic)| topic.withheld).map(|(name, _)| name.clone()).collect()
}

/// The internal topics of Connect workers, which are not imported.
pub fn worker_topics(observed: &Observed) -> Vec<String> {
    let own = observed.topics.iter().filter(|(name, topic)| topic.internal && !is_internal(name));
    own.map(|(name, _)| name.clone()).collect()
}

/// The topics, except those of Connect workers and those that the brokers mark as internal.
pub fn topics(observed: Observed) -> BTreeMap<String, FoundTopic> {
    let found = |(name, topic): (String, ObservedTopic)| {
        let ObservedTopic { partitions, replication_factor, mut config, .. } = topic;
        config.retain(|key, _| !KEPT_CONFIG.contains(&key.as_str()));
        (name, FoundTopic { partitions, replication_factor, config, ..FoundTopic::default() })
    };
    observed.topics.into_iter().filter(|(_, topic)| !topic.internal).map(found).collect_map()
}

/// The addresses of the cluster and the registry, for the environment of the new manifest.
pub fn place(connection: &Connection, observed: &Observed) -> Place {
    let registry = connection.registry.as_ref().map(|registry| (registry.url.clone(), registry.credentials.is_some()));
    Place::At { bootstrap_servers: connection.bootstrap_servers.clone(), brokers: observed.brokers, registry }
}
