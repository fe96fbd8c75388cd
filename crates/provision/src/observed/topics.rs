//! The current state of topics.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::setting::is_implied_before_3_6;

/// The current state of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedTopic {
    /// The number of partitions.
    pub partitions: u32,
    /// The lowest replica count of its partitions.
    pub replication_factor: u32,
    /// Whether Kafka marks the topic as internal.
    pub internal: bool,
    /// The dynamic overrides of the topic; defaults of the broker are not here.
    pub config: BTreeMap<String, String>,
    /// The defaults that apply without an override, as far as the cluster reports them. Most topics share them.
    #[serde(default)]
    pub defaults: Defaults,
    /// Whether this principal may not read the topic's configs, which are then empty.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub withheld: bool,
    /// Kafka's topic id, which changes when a topic is recreated; `None` if the cluster reports none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}

impl ObservedTopic {
    /// Whether the brokers are too old to have a setting, and behave as if it had this value.
    pub(crate) fn implies(&self, key: &str, value: &str) -> bool {
        let is_unknown = !self.defaults.0.is_empty() && self.defaults.get(key).is_none();
        is_unknown && !self.config.contains_key(key) && is_implied_before_3_6(key, value)
    }
}

/// The default topic configs, by name. Cheap to clone, because thousands of topics share them.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct Defaults(Arc<BTreeMap<String, String>>);

impl Defaults {
    /// The value of a config, if the cluster reports it.
    pub fn get(&self, key: &str) -> Option<&String> {
        self.0.get(key)
    }
}

impl From<BTreeMap<String, String>> for Defaults {
    fn from(values: BTreeMap<String, String>) -> Self {
        Self(values.into())
    }
}

impl From<Defaults> for BTreeMap<String, String> {
    fn from(defaults: Defaults) -> Self {
        Arc::unwrap_or_clone(defaults.0)
    }
}

/// The size of a topic, across all partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicLog {
    /// The number of records ever written, including deleted ones.
    pub written: u64,
    /// The approximate number of retained records; compaction leaves offset gaps.
    pub kept: u64,
    /// The size of one replica, in bytes.
    pub bytes: u64,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::desired::DesiredTopic;
    use crate::plan::overrides;

    #[test]
    fn an_unlimited_timestamp_bound_is_a_change_only_where_brokers_have_the_setting() {
        let key = "message.timestamp.after.max.ms";
        let config = BTreeMap::from([(key.to_owned(), i64::MAX.to_string())]);
        let desired = DesiredTopic { partitions: 1, keeps_partitions: false, replication_factor: 1, config };
        let changes = |known: &str| {
            let defaults = BTreeMap::from([(known.to_owned(), "3600000".to_owned())]).into();
            overrides(&desired, &ObservedTopic { defaults, ..ObservedTopic::default() }).len()
        };
        assert_eq!((changes("segment.ms"), changes(key)), (0, 1));
    }
}
