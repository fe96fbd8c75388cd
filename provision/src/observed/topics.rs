//! Topics as they are.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::setting::is_implied_before_3_6;

/// A topic as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedTopic {
    /// The number of partitions.
    pub partitions: u32,
    /// The number of replicas; of the partition with the fewest.
    pub replication_factor: u32,
    /// Whether Kafka says that it keeps the topic for itself.
    pub internal: bool,
    /// The dynamic overrides of the topic; defaults of the broker are not here.
    pub config: BTreeMap<String, String>,
    /// The values that hold where the topic has no override, as far as the cluster tells. Most topics share them.
    #[serde(default)]
    pub defaults: Defaults,
    /// Whether the cluster keeps its settings from this principal; then there are none above.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub withheld: bool,
    /// Kafka's id of the topic, which no other topic of the same name has; absent where the cluster gives none.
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

/// What holds for topics without an override, by the names of settings. A copy costs nothing: thousands of topics have the same.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct Defaults(Arc<BTreeMap<String, String>>);

impl Defaults {
    /// The value of a setting, if the cluster tells it.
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

/// How much is in a topic, over all its partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicLog {
    /// How many records have been written to it since it exists, with those that are gone.
    pub written: u64,
    /// How many of them it still has, about: compaction leaves gaps.
    pub kept: u64,
    /// The bytes of one copy.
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
