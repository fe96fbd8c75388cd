//! Waits until a change is visible through every broker.
//!
//! Kafka responds as soon as the controller has a change, and brokers learn of it shortly afterwards. A service that
//! starts in between would not find its topic, and a new plan would repeat the change.

use std::collections::BTreeMap;
use std::time::Duration;

use krafka::__private::protocol::MetadataTopicResponse;
use schema::internal::CollectMap as _;

use super::topics::ConfigChanges;
use super::{Cluster, broker};
use crate::client::join::join_all;
use crate::client::poll::Polling;
use crate::model::config::same_value;

/// The first poll interval. It doubles after each poll, to limit the load on brokers.
const POLL_INTERVAL: Duration = Duration::from_millis(25);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The maximum number of topics in one Metadata request.
const TOPICS_PER_REQUEST: usize = 2_000;
/// The maximum number of such requests at a time.
const CONCURRENT_BROKERS: usize = 8;

impl Cluster {
    /// Waits until every live broker knows leaders for the given number of partitions of each topic. Returns the topics
    /// that are still not usable after the timeout.
    pub(crate) async fn wait_until_usable(
        &self,
        mut topics: BTreeMap<String, u32>,
        timeout: Duration,
        waiting: impl Fn(usize),
    ) -> BTreeMap<String, u32> {
        let mut polling = Polling::backoff(POLL_INTERVAL, MAX_POLL_INTERVAL).timeout(timeout);
        loop {
            topics = self.not_usable(&topics).await;
            if topics.is_empty() || polling.is_expired() {
                return topics;
            }
            waiting(topics.len());
            polling.sleep().await;
        }
    }

    /// Waits until every live broker reports these overrides of a topic, or until the timeout.
    ///
    /// Brokers apply metadata changes in the controller's order, so waiting for the last change covers earlier ones.
    pub(crate) async fn wait_until_altered(&self, topic: &str, changes: &ConfigChanges<'_>, timeout: Duration) {
        let mut polling = Polling::backoff(POLL_INTERVAL, MAX_POLL_INTERVAL).timeout(timeout);
        while !self.is_altered_everywhere(topic, changes).await && polling.wait().await {}
    }

    async fn is_altered_everywhere(&self, topic: &str, changes: &ConfigChanges<'_>) -> bool {
        let brokers = krafka::__private::kafka_metadata(&self.kafka).brokers();
        let checks = brokers.iter().map(|broker| self.is_altered_at(broker.address(), topic, changes)).collect();
        !join_all(checks).await.contains(&false)
    }

    async fn is_altered_at(&self, address: &str, topic: &str, changes: &ConfigChanges<'_>) -> bool {
        let Ok(connection) = krafka::__private::kafka_pool(&self.kafka).get_connection(address).await else {
            return true;
        };
        let Ok(Some(overrides)) = broker::overrides(&connection, topic).await else {
            return false;
        };
        changes.iter().all(|(key, value)| match (overrides.get(*key), value) {
            (Some(known), Some(after)) => same_value(key, known, after),
            (known, after) => known.is_none() && after.is_none(),
        })
    }

    async fn not_usable(&self, topics: &BTreeMap<String, u32>) -> BTreeMap<String, u32> {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        // A broker that is down stays in the metadata until its session times out, and is skipped until then.
        if tokio::time::timeout(self.call_timeout(), metadata.refresh_for_topics(Some(&[]))).await.is_err() {
            return topics.clone();
        }
        let brokers = metadata.brokers();
        let mut missing = BTreeMap::new();
        for brokers in brokers.chunks(CONCURRENT_BROKERS) {
            let checks = brokers.iter().map(|broker| self.not_usable_at(broker.address(), topics)).collect();
            missing.extend(join_all(checks).await.into_iter().flatten());
        }
        missing
    }

    async fn not_usable_at(&self, address: &str, topics: &BTreeMap<String, u32>) -> BTreeMap<String, u32> {
        let mut missing = BTreeMap::new();
        let Ok(connection) = krafka::__private::kafka_pool(&self.kafka).get_connection(address).await else {
            return missing;
        };
        let names: Vec<&str> = topics.keys().map(String::as_str).collect();
        for names in names.chunks(TOPICS_PER_REQUEST) {
            let known = broker::metadata(&connection, names.to_vec()).await.map_or_default(|response| response.topics);
            let known: BTreeMap<&str, &MetadataTopicResponse> =
                known.iter().filter_map(|topic| Some((topic.name.as_deref()?, topic))).collect_map();
            for name in names {
                let wanted = topics[*name];
                if !known.get(name).is_some_and(|topic| is_usable(topic, wanted)) {
                    missing.insert((*name).to_owned(), wanted);
                }
            }
        }
        missing
    }
}

fn is_usable(topic: &MetadataTopicResponse, partitions: u32) -> bool {
    let led = topic.partitions.iter().filter(|partition| partition.leader_id >= 0).count();
    topic.error_code.is_ok() && led >= partitions as usize
}
