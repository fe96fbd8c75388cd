//! Scenarios with Kafka's Java clients. Each runs the same program of the Java harness on both clusters.

use crate::Scenario;

/// Declares a scenario `java: NAME` for each name under which the harness lists a program.
macro_rules! java_scenarios {
    ($($name:literal,)+) => {
        &[$((concat!("java: ", $name), |client| client.java($name))),+]
    };
}

pub(crate) const SCENARIOS: &[Scenario] = java_scenarios![
    "the life cycle of a topic",
    "invalid topics",
    "partitions are added",
    "topic configs are altered",
    "invalid configs",
    "broker configs are altered",
    "records are deleted",
    "offsets by time",
    "quotas are altered",
    "scram users are altered",
    "acls are altered",
    "a partition is reassigned",
    "leaders are elected",
    "the cluster is described",
    "features",
    "invalid broker and voter changes",
    "a share consumer renews a record",
    "a share consumer polls one record at a time",
    "invalid produce requests",
    "every codec",
    "headers nulls and timestamps",
    "a compacted topic requires keys",
    "log append time",
    "two consumers share a topic",
    "two cooperative consumers share a topic",
    "two consumers of the new protocol share a topic",
    "a static member rejoins",
    "group offsets",
    "invalid group requests",
    "a transaction is committed and one is aborted",
    "a fenced producer",
    "offsets in a transaction",
    "a transaction that times out",
    "producers are described",
];
