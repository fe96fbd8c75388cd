//! Describes, creates and deletes topics, and adds partitions.

use std::collections::{BTreeMap, HashMap};

use krafka::admin::{CreatePartitionsOptions, CreateTopicsOptions, DeleteTopicsOptions, NewTopic};
use krafka::error::{ErrorCode, KrafkaError};
use krafka::{PartitionInfo, TopicInfo};
use tokio::time::timeout;

use super::{Cluster, ItemResponse, failed, response_for, result_for};
use crate::desired::DesiredTopic;
use crate::error::Error;
use crate::observed::{Defaults, Observed, ObservedTopic};
use crate::plan::CreateTopic;
use crate::setting::is_implied_before_3_6;

/// A topic to create.
#[derive(Clone, Debug)]
pub(crate) struct TopicToCreate<'a> {
    pub(crate) name: &'a str,
    pub(crate) partitions: u32,
    pub(crate) replication_factor: u32,
    pub(crate) config: &'a BTreeMap<String, String>,
}

impl<'a> TopicToCreate<'a> {
    /// The topic as the manifest declares it.
    pub(crate) fn of(name: &'a str, declared: &'a DesiredTopic) -> Self {
        let DesiredTopic { partitions, replication_factor, config, .. } = declared;
        Self { name, partitions: *partitions, replication_factor: *replication_factor, config }
    }

    /// The topic as a step creates it.
    pub(crate) fn planned(change: &'a CreateTopic) -> Self {
        let CreateTopic { topic, partitions, replication_factor, config } = change;
        Self { name: topic.as_str(), partitions: *partitions, replication_factor: *replication_factor, config }
    }
}

impl Cluster {
    /// The brokers and topics in the cached metadata, without topic configs.
    pub(crate) fn overview(&self) -> Observed {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let brokers = u32::try_from(metadata.brokers().len()).unwrap_or(u32::MAX);
        let topics = metadata.topics_arc();
        let count = |is_one: fn(&&PartitionInfo) -> bool| {
            topics.iter().flat_map(|topic| topic.partitions_iter()).filter(is_one).count()
        };
        Observed {
            cluster_id: self.id(),
            brokers,
            leaderless: count(|partition| partition.leader < 0),
            under_replicated: count(|partition| partition.isr.len() < partition.replicas.len()),
            topics: topics.iter().map(|topic| (topic.name.clone(), observed(topic))).collect(),
            ..Observed::default()
        }
    }

    /// Fetches the current metadata and configs of these topics. Topics that do not exist are omitted.
    pub(crate) async fn refresh_topics(&self, topics: &[&str]) -> Result<BTreeMap<String, ObservedTopic>, Error> {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let action = "describe its topics";
        let refreshed = timeout(self.timeouts.call, metadata.force_refresh(Some(topics))).await;
        refreshed.unwrap_or_else(|_| Err(KrafkaError::timeout(action))).map_err(|error| failed(action, error))?;
        let mut found: BTreeMap<String, ObservedTopic> = topics
            .iter()
            .filter_map(|name| metadata.topic_arc(name))
            .map(|topic| (topic.name.clone(), observed(&topic)))
            .collect();
        let existing: Vec<String> = found.keys().cloned().collect();
        self.describe(&existing, &mut found).await?;
        Ok(found)
    }

    /// Creates topics in one request, which the caller keeps below the controller's limit. Returns a response for each
    /// topic.
    pub(crate) async fn create_topics(&self, topics: &[TopicToCreate<'_>]) -> Vec<ItemResponse> {
        self.send_topics(topics, CreateTopicsOptions::default()).await.into_iter().map(ItemResponse::of).collect()
    }

    /// Sends CreateTopics. A topic that is rejected for a setting that old brokers imply is sent again without that setting.
    pub(super) async fn send_topics(
        &self,
        topics: &[TopicToCreate<'_>],
        options: CreateTopicsOptions,
    ) -> Vec<Result<(), KrafkaError>> {
        let mut results = self.send_once(topics.iter().map(new_topic).collect(), options.clone()).await;
        let retries = topics.iter().zip(&mut results).filter_map(|(topic, result)| {
            let config = without_unknown(topic.config, result.as_ref().err()?)?;
            Some((new_topic(&TopicToCreate { config: &config, ..topic.clone() }), result))
        });
        let (again, slots): (Vec<_>, Vec<_>) = retries.unzip();
        if !again.is_empty() {
            for (slot, result) in slots.into_iter().zip(self.send_once(again, options).await) {
                *slot = result;
            }
        }
        results
    }

    async fn send_once(
        &self,
        topics: Vec<Result<NewTopic, KrafkaError>>,
        options: CreateTopicsOptions,
    ) -> Vec<Result<(), KrafkaError>> {
        let requested: Vec<NewTopic> = topics.iter().flatten().cloned().collect();
        let mut result = self.admin.create_topics(requested, options).await;
        topics.into_iter().map(|topic| result_for(&topic?.name, &mut result)).collect()
    }

    /// Deletes topics with their records. A missing topic is not an error.
    pub(crate) async fn delete_topics(&self, topics: &[String]) -> Result<(), Error> {
        let deleted = self.deleted(topics).await.and_then(|responses| responses.into_values().collect());
        deleted.map_err(|error| failed("delete topics", error))
    }

    /// Like [`Self::delete_topics`], but returns a response for each topic.
    pub(crate) async fn delete_each(&self, topics: &[&str]) -> Vec<ItemResponse> {
        let mut result = self.deleted(topics).await;
        topics.iter().map(|name| response_for(name, &mut result)).collect()
    }

    async fn deleted<T: AsRef<str>>(
        &self,
        topics: &[T],
    ) -> Result<HashMap<String, Result<(), KrafkaError>>, KrafkaError> {
        let mut responses = self.admin.delete_topics(topics, DeleteTopicsOptions::default()).await?;
        let is_gone = |response: &Result<(), KrafkaError>| {
            matches!(response, Err(KrafkaError::Broker { code: ErrorCode::UnknownTopicOrPartition, .. }))
        };
        responses.values_mut().filter(|response| is_gone(response)).for_each(|response| *response = Ok(()));
        Ok(responses)
    }

    /// The topic ids of these topics, where the cluster reports them.
    pub(crate) async fn topic_ids(&self, topics: &[&str]) -> BTreeMap<String, String> {
        if topics.is_empty() {
            return BTreeMap::new();
        }
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        // If the refresh fails, the topics are identified by name only.
        drop(timeout(self.timeouts.call, metadata.force_refresh(Some(topics))).await);
        let found = topics.iter().filter_map(|name| metadata.topic_arc(name));
        found.filter_map(|topic| Some((topic.name.clone(), observed(&topic).id?))).collect()
    }

    /// Increases the partition counts of topics to these totals in one request, and returns a response for each.
    pub(crate) async fn add_partitions(&self, totals: &[(&str, u32)]) -> Vec<ItemResponse> {
        let requested = totals.iter().map(|(name, total)| (*name, i32::try_from(*total).unwrap_or(i32::MAX)));
        let mut result = self.admin.create_partitions(requested, CreatePartitionsOptions::default()).await;
        totals.iter().map(|(name, _)| response_for(name, &mut result)).collect()
    }
}

fn observed(topic: &TopicInfo) -> ObservedTopic {
    let replicas = topic.partitions_iter().map(|partition| partition.replicas.len()).min().unwrap_or_default();
    ObservedTopic {
        partitions: u32::try_from(topic.partition_count()).unwrap_or(u32::MAX),
        replication_factor: u32::try_from(replicas).unwrap_or(u32::MAX),
        internal: topic.is_internal,
        config: BTreeMap::new(),
        defaults: Defaults::default(),
        withheld: false,
        id: (topic.topic_id != [0; 16]).then(|| topic.topic_id.iter().map(|byte| format!("{byte:02x}")).collect()),
    }
}

/// The config without the key that `error` reports as unknown, if brokers that lack the key already behave as its value
/// says.
fn without_unknown(config: &BTreeMap<String, String>, error: &KrafkaError) -> Option<BTreeMap<String, String>> {
    let KrafkaError::Broker { code: ErrorCode::InvalidConfig, message } = error else { return None };
    let unknown = message.strip_prefix("Unknown topic config name: ")?.trim();
    let mut config = config.clone();
    is_implied_before_3_6(unknown, &config.remove(unknown)?).then_some(config)
}

fn new_topic(topic: &TopicToCreate<'_>) -> Result<NewTopic, KrafkaError> {
    let partitions = i32::try_from(topic.partitions).unwrap_or(i32::MAX);
    let replicas = i16::try_from(topic.replication_factor).unwrap_or(i16::MAX);
    let mut new = NewTopic::new(topic.name, partitions, replicas)?;
    new.configs = topic.config.iter().map(|(key, value)| (key.clone(), value.clone())).collect();
    Ok(new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_implied_setting_is_dropped_for_brokers_that_do_not_know_it() {
        let key = "message.timestamp.after.max.ms";
        let config = |value: i64| BTreeMap::from([(key.to_owned(), value.to_string())]);
        let unknown = KrafkaError::broker(ErrorCode::InvalidConfig, format!("Unknown topic config name: {key}"));
        assert_eq!(without_unknown(&config(i64::MAX), &unknown), Some(BTreeMap::new()));
        assert_eq!(without_unknown(&config(1000), &unknown), None);
        let forbidden = KrafkaError::broker(ErrorCode::InvalidConfig, format!("{key} must not be set"));
        assert_eq!(without_unknown(&config(i64::MAX), &forbidden), None);
    }
}
