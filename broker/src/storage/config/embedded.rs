//! This cluster's equivalent of `server.properties`. `topology` starts Apache Kafka with the same values.

use std::collections::BTreeMap;

use super::ClusterConfig;
use super::definition::{Scope, definitions};
use super::sources::listener_config;

/// The defaults that do not depend on the size of the cluster.
const DEFAULTS: [(&str, &str); 10] = [
    ("auto.create.topics.enable", "false"),
    ("background.threads", "2"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("log.cleaner.dedupe.buffer.size", "2097152"),
    ("num.io.threads", "4"),
    ("num.network.threads", "2"),
    ("num.partitions", "3"),
    ("offsets.topic.num.partitions", "5"),
    ("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"),
    ("transaction.state.log.num.partitions", "5"),
];

/// Returns the static configs of a cluster of this size. The user's `overrides` take precedence.
pub(crate) fn configs(brokers: u16, overrides: BTreeMap<String, String>) -> BTreeMap<String, String> {
    let mut configs: BTreeMap<String, String> =
        DEFAULTS.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    let replicas = brokers.min(3);
    let in_sync = if replicas >= 3 { 2 } else { 1 };
    for (key, value) in [
        ("default.replication.factor", replicas),
        ("min.insync.replicas", in_sync),
        ("offsets.topic.replication.factor", replicas),
        ("transaction.state.log.replication.factor", replicas),
        ("transaction.state.log.min.isr", in_sync),
        ("share.coordinator.state.topic.num.partitions", 5),
        ("share.coordinator.state.topic.replication.factor", replicas),
        ("share.coordinator.state.topic.min.isr", in_sync),
    ] {
        configs.insert(key.to_owned(), value.to_string());
    }
    configs.extend(overrides);
    configs
}

/// Configs that differ between brokers, and so cannot be set for the whole cluster.
const PER_BROKER_CONFIGS: [&str; 8] = [
    "advertised.listeners",
    "broker.id",
    "broker.rack",
    "controller.listener.names",
    "listeners",
    "log.dirs",
    "node.id",
    "process.roles",
];

/// The authorizer's configs, which are not in the table of definitions.
const AUTHORIZER_CONFIGS: [&str; 2] = ["allow.everyone.if.no.acl.found", "super.users"];

/// Validates the user's static configs. Kafka ignores an unknown name because a plugin may read it. This broker has no
/// plugins, so an unknown name is an error.
///
/// # Errors
///
/// Returns a message about the first invalid config.
pub(crate) fn check(overrides: &BTreeMap<String, String>) -> Result<(), String> {
    overrides.iter().try_for_each(|(name, value)| check_one(name, value))
}

fn check_one(name: &str, value: &str) -> Result<(), String> {
    if PER_BROKER_CONFIGS.contains(&name) {
        return Err(format!("`{name}` cannot be set: the cluster assigns it to each broker"));
    }
    if AUTHORIZER_CONFIGS.contains(&name) {
        return Ok(());
    }
    let base = listener_config(name).unwrap_or(name);
    let known = |name: &str| definitions(Scope::Broker).get(name);
    if let Some(definition) = known(base).or_else(|| known(base.split_once('.')?.1)) {
        return definition.normalize(value).map(drop);
    }
    let of_topic = definitions(Scope::Topic).get(name).and_then(|definition| definition.synonyms.first());
    Err(match of_topic {
        Some(broker) => format!("`{name}` is a topic config; the broker config is `{}`", broker.name),
        None => format!("`{name}` is not a broker config of Kafka 4.3"),
    })
}

/// Returns a static config that is specific to one broker, such as its id or its listeners.
pub(crate) fn of_broker(config: ClusterConfig<'_>, broker: i32, name: &str) -> Option<String> {
    let known = config.metadata.brokers.get(&broker)?;
    let listeners = || {
        let each = known.endpoints.iter().map(|(name, (host, port))| format!("{name}://{host}:{port}"));
        each.collect::<Vec<_>>().join(",")
    };
    match name {
        "node.id" | "broker.id" => Some(broker.to_string()),
        "broker.rack" => known.rack.clone(),
        "process.roles" => Some("broker,controller".to_owned()),
        "controller.listener.names" => Some("CONTROLLER".to_owned()),
        "listeners" | "advertised.listeners" => Some(listeners()),
        "log.dirs" => Some(log_dir(config, broker)),
        _ => None,
    }
}

/// Returns the log directory that a broker reports. All brokers share one store, but tools expect one directory each.
pub(crate) fn log_dir(config: ClusterConfig<'_>, broker: i32) -> String {
    match &config.settings.folder {
        Some(folder) => folder.join(format!("broker-{broker}")).display().to_string(),
        None => format!("/memory/broker-{broker}"),
    }
}
