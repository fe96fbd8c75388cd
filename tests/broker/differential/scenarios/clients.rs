//! Scenarios with Kafka's Java clients. Each runs the same program of the Java harness on both clusters.

use crate::Scenario;

/// Declares a scenario `java: NAME` for each name under which the harness lists a program.
macro_rules! java_scenarios {
    ($($name:literal,)+) => {
        &[$((concat!("java: ", $name), |client| client.java($name))),+]
    };
}

pub(crate) const SCENARIOS: &[Scenario] = java_scenarios![
    "a topic from birth to death",
    "topics that are refused",
    "partitions are added",
    "topic configs are altered",
    "configs that are refused",
    "broker configs are altered",
    "records are deleted",
    "offsets by time",
    "quotas are altered",
    "scram users are altered",
    "acls are altered",
    "a partition is reassigned",
    "leaders are elected",
    "what the cluster says",
    "features",
    "brokers and voters that are refused",
    "a share consumer holds a record for longer",
    "a share consumer wants one record at a time",
    "producing what is refused",
    "every codec",
    "headers nulls and timestamps",
    "a compacted topic wants keys",
    "log append time",
    "two consumers share a topic",
    "two cooperative consumers share a topic",
    "two consumers of the new protocol share a topic",
    "a static member comes back",
    "group offsets",
    "groups that are refused",
    "a transaction is committed and one is aborted",
    "a fenced producer",
    "offsets in a transaction",
    "a transaction that times out",
    "producers are described",
];
