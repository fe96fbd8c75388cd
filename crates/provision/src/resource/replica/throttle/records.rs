//! Records which replication throttles this program has set, and which rates they replaced.
//!
//! Kafka does not say who set a throttle, and `kafka-reassign-partitions` uses the same configs. Only recorded
//! throttles are ever removed. The records are in the ownership topic, whose other readers skip unknown keys.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::ownership_log::LogEntry;
use crate::model::config::{KEPT_CONFIG, words};
use crate::model::error::Error;
use crate::resource::replica::diff::listed_brokers;
use crate::resource::state::Observed;

/// The version of the stored format. It is not called `format_version`, which earlier releases would read as the
/// version of an ownership record.
const THROTTLE_FORMAT: u32 = 1;

/// The throttles that this program has set and not yet removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Throttles {
    pub(crate) topics: BTreeMap<String, TopicThrottle>,
    pub(crate) brokers: BTreeMap<i32, BrokerThrottle>,
}

/// The entries that were added to a topic's lists of throttled replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TopicThrottle {
    /// `partition:broker`, for the leader list and the follower list.
    pub(crate) added: [BTreeSet<String>; 2],
    /// The brokers whose rates the topic's reassignment needs.
    pub(crate) brokers: BTreeSet<i32>,
}

/// The rate that was set on a broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BrokerThrottle {
    /// In bytes per second.
    pub(crate) rate: u64,
    pub(crate) previous: Rates,
}

/// The leader rate and the follower rate in a broker's dynamic configs, as Kafka formats them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rates(pub(crate) [Option<String>; 2]);

/// The key of a throttle record. Its serialized form must never change.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Key {
    ThrottledTopic(String),
    ThrottledBroker(i32),
}

#[derive(Serialize, Deserialize)]
struct Stored<T> {
    throttle_format: u32,
    #[serde(flatten)]
    content: T,
}

impl Throttles {
    /// Parses the throttle records. Other records are skipped, and so are damaged ones and those of a newer release,
    /// whose throttles are left alone.
    pub(crate) fn read<'r>(records: impl Iterator<Item = (&'r [u8], &'r [u8])>) -> Self {
        let mut throttles = Self::default();
        for (key, value) in records {
            match serde_json::from_slice(key) {
                Ok(Key::ThrottledTopic(name)) => throttles.topics.extend(content(value).map(|topic| (name, topic))),
                Ok(Key::ThrottledBroker(id)) => throttles.brokers.extend(content(value).map(|broker| (id, broker))),
                Err(_) => {}
            }
        }
        throttles
    }

    pub(crate) fn entries(&self) -> Vec<LogEntry> {
        let topics = self.topics.iter().map(|(name, topic)| entry(&Key::ThrottledTopic(name.clone()), topic));
        topics.chain(self.brokers.iter().map(|(id, broker)| entry(&Key::ThrottledBroker(*id), broker))).collect()
    }

    /// The rates that a broker would have without this program. A rate that was changed since this program set it
    /// belongs to another tool.
    pub(crate) fn original(&self, broker: i32, current: &Rates) -> Rates {
        let Some(own) = self.brokers.get(&broker) else { return current.clone() };
        let is_own = |side: usize| current.0[side] == Some(own.rate.to_string());
        Rates([0, 1].map(|side| if is_own(side) { own.previous.0[side].clone() } else { current.0[side].clone() }))
    }
}

impl TopicThrottle {
    /// Whether a topic with these overrides still has any of the added entries.
    pub(super) fn is_in_force(&self, config: &BTreeMap<String, String>) -> bool {
        let lists = throttled_replicas(config);
        self.added.iter().zip(&lists).any(|(added, list)| !added.is_disjoint(list))
    }
}

impl Rates {
    pub(crate) fn is_unset(&self) -> bool {
        *self == Self::default()
    }
}

/// The leader list and the follower list of a topic with these overrides.
pub(super) fn throttled_replicas(config: &BTreeMap<String, String>) -> [BTreeSet<String>; 2] {
    KEPT_CONFIG.map(|key| config.get(key).into_iter().flat_map(|list| words(list)).map(str::to_owned).collect())
}

fn entry(key: &Key, content: &impl Serialize) -> LogEntry {
    let value = serde_json::to_vec(&Stored { throttle_format: THROTTLE_FORMAT, content });
    (serde_json::to_vec(key).expect("a key has a JSON form"), Some(value.expect("a throttle has a JSON form")))
}

fn content<T: DeserializeOwned>(value: &[u8]) -> Option<T> {
    let stored: Stored<T> = serde_json::from_slice(value).ok()?;
    (stored.throttle_format <= THROTTLE_FORMAT).then_some(stored.content)
}

impl Cluster {
    /// The throttles that this program has set.
    pub(crate) async fn throttles(&self) -> Result<Throttles, Error> {
        if !self.has_ownership_log() {
            return Ok(Throttles::default());
        }
        let reader = self.log_reader().await.map_err(|error| failed("return the record of its throttles", error))?;
        Ok(Throttles::read(reader.table().iter().map(|(key, entry)| (&key[..], &entry.value[..]))))
    }

    /// The observed topics that have a throttle of this program; empty if the throttle records cannot be read.
    pub(crate) async fn throttled_topics(&self, observed: &Observed) -> BTreeSet<String> {
        if observed.topics.values().all(|topic| listed_brokers(&topic.config).is_empty()) {
            return BTreeSet::new();
        }
        let mut own = self.throttles().await.unwrap_or_default().topics;
        own.retain(|name, own| observed.topics.get(name).is_some_and(|topic| own.is_in_force(&topic.config)));
        own.into_keys().collect()
    }

    /// Writes or deletes records of throttles.
    pub(super) async fn write_throttles(&self, entries: Vec<LogEntry>) -> Result<(), Error> {
        self.append(entries, "record its throttles").await
    }
}
