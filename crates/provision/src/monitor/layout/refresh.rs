//! Keeps the client's cached metadata current.
//!
//! A full refresh builds a second cache beside the first, at more than a kilobyte for each topic. A poll therefore
//! compares the metadata with the cache, and lets the client fetch only the topics that differ.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::{MetadataResponse, MetadataTopicResponse};
use krafka::TopicInfo;
use tokio::time::timeout;

use crate::client::cluster::{Cluster, broker};

/// Rotates among the brokers, so that one with outdated metadata cannot keep confirming the cache.
static NEXT_BROKER: AtomicUsize = AtomicUsize::new(0);

impl Cluster {
    /// Refreshes the metadata of every topic, and returns whether that succeeded.
    pub(crate) async fn refresh(&self) -> bool {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let response = timeout(self.timeouts.request, self.all_metadata()).await.ok().flatten();
        let changed = match response.map(|response| self.changed_topics(&response)) {
            Some(None) => return true,
            Some(changed) => changed,
            None => None,
        };
        let names: Option<Vec<&str>> = changed.as_ref().map(|names| names.iter().map(String::as_str).collect());
        matches!(timeout(self.timeouts.call, metadata.force_refresh(names.as_deref())).await, Ok(Ok(())))
    }

    /// Refreshes the metadata if one of these topics has a new id. Offsets alone do not show that a topic was recreated.
    pub(crate) async fn refresh_if_recreated(&self, topics: Vec<&str>) {
        if topics.is_empty() {
            return;
        }
        let request = async { broker::metadata(&*self.next_broker().await?, topics).await.ok() };
        let Ok(Some(response)) = timeout(self.timeouts.request, request).await else { return };
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let is_recreated = |topic: &MetadataTopicResponse| {
            let cached = topic.name.as_ref().and_then(|name| metadata.topic_arc(name));
            topic.error_code.is_ok()
                && cached.is_some_and(|cached| cached.topic_id != topic.topic_id.unwrap_or_default())
        };
        if response.topics.iter().any(is_recreated) {
            self.refresh().await;
        }
    }

    async fn next_broker(&self) -> Option<Arc<BrokerConnection>> {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let brokers = metadata.brokers();
        let chosen = &brokers[NEXT_BROKER.fetch_add(1, Ordering::Relaxed).checked_rem(brokers.len())?];
        metadata.get_broker_connection(chosen.id()).await.ok()
    }

    async fn all_metadata(&self) -> Option<MetadataResponse> {
        let response = broker::all_metadata(&*self.next_broker().await?).await.ok()?;
        (response.error_code.is_ok() && !response.brokers.is_empty()).then_some(response)
    }

    /// The topics that are new, changed or gone; `None` if the cache equals the response, including its brokers.
    fn changed_topics(&self, response: &MetadataResponse) -> Option<Vec<String>> {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let (mut changed, mut listed) = (Vec::new(), HashSet::with_capacity(response.topics.len()));
        for topic in &response.topics {
            let Some(name) = &topic.name else { continue };
            listed.insert(name.as_str());
            // The client evicts a topic that was neither fetched nor used for some minutes.
            metadata.touch_topic(name);
            if !metadata.topic_arc(name).is_some_and(|cached| is_same(&cached, topic)) {
                changed.push(name.clone());
            }
        }
        let gone = metadata.topics_arc().into_iter().filter(|topic| !listed.contains(topic.name.as_str()));
        changed.extend(gone.map(|topic| topic.name.clone()));
        let has_same_brokers = metadata.brokers().len() == response.brokers.len()
            && response.brokers.iter().all(|broker| {
                metadata.broker(broker.node_id).is_some_and(|cached| {
                    (cached.host(), cached.port(), cached.rack()) == (&broker.host, broker.port, broker.rack.as_deref())
                })
            });
        let is_same_cluster = metadata.cluster_id() == response.cluster_id
            && metadata.controller().map_or(-1, |broker| broker.id()) == response.controller_id;
        (!changed.is_empty() || !has_same_brokers || !is_same_cluster).then_some(changed)
    }
}

fn is_same(cached: &TopicInfo, topic: &MetadataTopicResponse) -> bool {
    topic.error_code.is_ok()
        && cached.topic_id == topic.topic_id.unwrap_or_default()
        && cached.partition_count() == topic.partitions.len()
        && topic.partitions.iter().all(|partition| {
            cached.partition(partition.partition_index).is_some_and(|cached| {
                // The client discards the leader of a partition that has an error.
                let has_same_leader = !partition.error_code.is_ok()
                    || (cached.leader, cached.leader_epoch) == (partition.leader_id, partition.leader_epoch);
                has_same_leader
                    && cached.error_code == partition.error_code
                    && (&cached.replicas, &cached.isr) == (&partition.replica_nodes, &partition.isr_nodes)
            })
        })
}
