//! Sends the admin requests that create, alter and delete topics.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use krafka::__private::protocol::{CreatableTopic, CreatableTopicConfig, CreatePartitionsTopic, DeleteTopicState};
use krafka::admin::{ConfigOp, ConfigResource, IncrementalAlterConfigsOptions};
use krafka::error::{ErrorCode, KrafkaError};

use super::errors::{ItemResponse, failed, response_for};
use super::mutation::{MutationMode, OnThrottle, is_throttled};
use super::{Cluster, broker};
use crate::model::config::is_implied_before_3_6;
use crate::model::error::Error;

/// The `ConfigSource` of a topic-level override in a DescribeConfigs response.
pub(crate) const DYNAMIC_TOPIC_CONFIG: i8 = 1;

/// The maximum number of topics in one Metadata request.
const TOPICS_PER_REQUEST: usize = 2_000;

/// The new value of each changed override. `None` resets a config to the broker's default.
pub(crate) type ConfigChanges<'a> = BTreeMap<&'a str, Option<&'a str>>;

#[derive(Clone, Debug)]
pub(crate) struct TopicToCreate<'a> {
    pub(crate) name: &'a str,
    pub(crate) partitions: u32,
    /// 0 for the cluster's default.
    pub(crate) replication_factor: u32,
    pub(crate) config: &'a BTreeMap<String, String>,
}

impl Cluster {
    /// Creates topics in one request, which the caller keeps below the controller's limit. Returns a response for each.
    pub(crate) async fn create_topics(
        &self,
        topics: &[TopicToCreate<'_>],
        notify: OnThrottle<'_>,
    ) -> Vec<ItemResponse> {
        self.send_topics(topics, MutationMode::Complete(notify)).await.into_iter().map(ItemResponse::of).collect()
    }

    /// Sends CreateTopics. A topic that is rejected for a setting that old brokers imply is sent again without that setting.
    pub(super) async fn send_topics(
        &self,
        topics: &[TopicToCreate<'_>],
        mode: MutationMode<'_>,
    ) -> Vec<Result<(), KrafkaError>> {
        let mut results = self.mutate(&topics.iter().map(new_topic).collect::<Vec<_>>(), mode).await;
        let retries = topics.iter().zip(&mut results).filter_map(|(topic, result)| {
            let config = without_unknown(topic.config, result.as_ref().err()?)?;
            Some((new_topic(&TopicToCreate { config: &config, ..topic.clone() }), result))
        });
        let (again, slots): (Vec<_>, Vec<_>) = retries.unzip();
        if !again.is_empty() {
            for (slot, result) in slots.into_iter().zip(self.mutate(&again, mode).await) {
                *slot = result;
            }
        }
        results
    }

    /// Increases the partition counts of topics to these totals in one request, and returns a response for each.
    pub(crate) async fn add_partitions(&self, totals: &[(&str, u32)], notify: OnThrottle<'_>) -> Vec<ItemResponse> {
        self.mutate(&new_partitions(totals), MutationMode::Complete(notify))
            .await
            .into_iter()
            .map(ItemResponse::of)
            .collect()
    }

    /// Deletes topics with their records. A missing topic is not an error.
    pub(crate) async fn delete_topics(&self, topics: &[String]) -> Result<(), Error> {
        let results = self.mutate(&deletions(topics), MutationMode::Complete(&|_, _| {})).await;
        results.into_iter().collect::<Result<(), _>>().map_err(|error| failed("delete topics", error))
    }

    /// Like [`Self::delete_topics`], but returns a response for each topic, or `None` if it exceeded the mutation quota.
    /// The throttle time has passed by then.
    pub(crate) async fn delete_each(&self, topics: &[&str], notify: OnThrottle<'_>) -> Vec<Option<ItemResponse>> {
        let results = self.mutate(&deletions(topics), MutationMode::Once(notify)).await;
        results.into_iter().map(|result| (!is_throttled(&result)).then(|| ItemResponse::of(result))).collect()
    }

    /// Sets and resets overrides of topics in one request, and returns a response for each topic.
    pub(crate) async fn alter_configs(&self, topics: &[(&str, ConfigChanges<'_>)]) -> Vec<ItemResponse> {
        let changes = topics.iter().map(|(name, changes)| (ConfigResource::topic(*name), operations(changes)));
        let result = self.admin.incremental_alter_configs(changes, IncrementalAlterConfigsOptions::default()).await;
        let mut result = result.map(|items| {
            items.into_iter().map(|(resource, result)| (resource.name, result)).collect::<HashMap<_, _>>()
        });
        topics.iter().map(|(name, _)| response_for(name, &mut result)).collect()
    }

    /// The topics among `topics` that this principal may not describe, whether they exist or not.
    ///
    /// A listing of all topics omits them silently; only a request by name returns an authorization error.
    pub(crate) async fn hidden_topics(&self, topics: &[&str]) -> Result<BTreeSet<String>, Error> {
        let mut hidden = BTreeSet::new();
        for names in topics.chunks(TOPICS_PER_REQUEST) {
            let request = async { broker::metadata(&*self.any_broker().await?, names.to_vec()).await };
            let response = request.await.map_err(|error| failed("describe its topics", error))?;
            let denied = response.topics.into_iter().filter(|it| it.error_code == ErrorCode::TopicAuthorizationFailed);
            hidden.extend(denied.filter_map(|topic| topic.name));
        }
        Ok(hidden)
    }
}

pub(crate) fn operations(changes: &ConfigChanges<'_>) -> Vec<ConfigOp> {
    let operation = |(key, value): (&str, Option<&str>)| match value {
        Some(value) => ConfigOp::set(key, value),
        None => ConfigOp::delete(key),
    };
    changes.iter().map(|(key, value)| operation((key, *value))).collect()
}

/// The config without the key that `error` reports as unknown, if its value is how old brokers behave anyway.
fn without_unknown(config: &BTreeMap<String, String>, error: &KrafkaError) -> Option<BTreeMap<String, String>> {
    let KrafkaError::Broker { code: ErrorCode::InvalidConfig, message } = error else { return None };
    let unknown = message.strip_prefix("Unknown topic config name: ")?.trim();
    let mut config = config.clone();
    is_implied_before_3_6(unknown, &config.remove(unknown)?).then_some(config)
}

fn new_topic(topic: &TopicToCreate<'_>) -> CreatableTopic {
    let partitions = i32::try_from(topic.partitions).unwrap_or(i32::MAX);
    let replicas = match topic.replication_factor {
        0 => -1,
        count => i16::try_from(count).unwrap_or(i16::MAX),
    };
    let configs =
        topic.config.iter().map(|(key, value)| CreatableTopicConfig { name: key.clone(), value: Some(value.clone()) });
    CreatableTopic {
        name: topic.name.to_owned(),
        num_partitions: partitions,
        replication_factor: replicas,
        assignments: Vec::new(),
        configs: configs.collect(),
    }
}

pub(super) fn new_partitions(totals: &[(&str, u32)]) -> Vec<CreatePartitionsTopic> {
    let topic = |&(name, total): &(&str, u32)| CreatePartitionsTopic {
        name: name.to_owned(),
        count: i32::try_from(total).unwrap_or(i32::MAX),
        assignments: None,
    };
    totals.iter().map(topic).collect()
}

fn deletions(topics: &[impl AsRef<str>]) -> Vec<DeleteTopicState> {
    topics.iter().map(|name| DeleteTopicState { name: Some(name.as_ref().to_owned()), topic_id: [0; 16] }).collect()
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
