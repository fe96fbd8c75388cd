//! Describes the topics and subjects that an environment needs.
//!
//! The caller derives them from the same desired state as `topology apply`, so both create the same resources. They are
//! plain data here because the crate that computes that state also connects to clusters.

use std::collections::BTreeMap;

use serde_json::Value;

/// The topics and subjects of an environment, including internal ones.
#[derive(Clone, Debug)]
pub struct Resources {
    /// The topics, in the order in which they are exported.
    pub topics: Vec<TopicSpec>,
    /// The subjects by name.
    pub subjects: BTreeMap<String, SubjectSpec>,
    /// Pairs of a partitioning subject and a key subject. The first pins the current schema id of the second.
    pub pins: Vec<(String, String)>,
    /// The schema of a partitioning subject, with the JSON string `"ID"` in place of the pinned id.
    pub pin_schema: String,
}

/// A topic to create.
#[derive(Clone, Debug)]
pub struct TopicSpec {
    /// The topic name.
    pub name: String,
    /// The number of partitions.
    pub partitions: u32,
    /// The number of replicas of each partition; 0 for the cluster's default.
    pub replication_factor: u32,
    /// The config overrides.
    pub config: BTreeMap<String, String>,
}

/// The request bodies that create a subject in a schema registry.
#[derive(Clone, Debug)]
pub struct SubjectSpec {
    /// The body of `PUT /config/{subject}`; `None` if the subject uses the registry's defaults.
    pub config: Option<Value>,
    /// The body of `POST /subjects/{subject}/versions`.
    pub version: Value,
}
