//! Reads and changes topic-level configs.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use krafka::admin::{ConfigEntry, ConfigOp, ConfigResource, DescribeConfigsOptions, IncrementalAlterConfigsOptions};
use krafka::error::{ErrorCode, KrafkaError};
use tokio::time::{Instant, sleep};

use super::{Cluster, ItemResponse, failed, response_for};
use crate::error::Error;
use crate::observed::{Defaults, ObservedTopic};

/// The `ConfigSource` of a topic-level override in a DescribeConfigs response.
pub(super) const DYNAMIC_TOPIC_CONFIG: i8 = 1;

const RETENTION: &str = "retention.ms";

/// The broker configs behind [`RETENTION`], in order of precedence, each with its unit in milliseconds. Kafka lists
/// them as synonyms of a topic's override only if the first one is set.
const BROKER_RETENTION: [(&str, i64); 3] =
    [("log.retention.ms", 1), ("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)];

/// The maximum number of topics in one DescribeConfigs request. Each adds up to 6 KB to the response, which a slow
/// broker must still send within the request timeout.
const TOPICS_PER_CONFIG_REQUEST: usize = 250;

/// How long a broker may take to learn of a new topic that another broker has already listed.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_BACKOFF: Duration = Duration::from_millis(200);

/// The new value of each changed override. `None` resets a config to the broker's default.
pub(crate) type ConfigChanges<'a> = BTreeMap<&'a str, Option<&'a str>>;

/// Topics that override the same configs and inherit the same values for all others. Thousands of topics form a few
/// groups.
struct ConfigGroup {
    inherited: Vec<ConfigEntry>,
    /// Never empty.
    topics: Vec<String>,
}

impl Cluster {
    /// Fills in the config overrides and the defaults of these topics, which must exist.
    pub(crate) async fn describe(
        &self,
        names: &[String],
        topics: &mut BTreeMap<String, ObservedTopic>,
    ) -> Result<(), Error> {
        let mut groups: Vec<ConfigGroup> = Vec::new();
        for names in names.chunks(TOPICS_PER_CONFIG_REQUEST) {
            for (name, entries) in self.entries(names, DescribeConfigsOptions::default()).await? {
                let Some(topic) = topics.get_mut(&name) else { continue };
                let Some(entries) = entries else {
                    topic.withheld = true;
                    continue;
                };
                let (set, inherited): (Vec<_>, Vec<_>) = entries.into_iter().partition(is_override);
                topic.config = set.into_iter().filter_map(|entry| Some((entry.name, entry.value?))).collect();
                match groups.iter_mut().rfind(|group| group.has(&inherited)) {
                    Some(group) => group.topics.push(name),
                    None => groups.push(ConfigGroup { inherited, topics: vec![name] }),
                }
            }
        }
        self.fill_in_defaults(groups, topics).await
    }

    /// The default behind an override is reported only among its synonyms, which make up most of a response. Synonyms
    /// are therefore requested for only one topic of each group.
    async fn fill_in_defaults(
        &self,
        groups: Vec<ConfigGroup>,
        topics: &mut BTreeMap<String, ObservedTopic>,
    ) -> Result<(), Error> {
        let has_overrides = |name: &&String| topics.get(*name).is_some_and(|topic| !topic.config.is_empty());
        let examples: Vec<String> =
            groups.iter().map(|group| &group.topics[0]).filter(has_overrides).cloned().collect();
        let mut response = HashMap::new();
        for names in examples.chunks(TOPICS_PER_CONFIG_REQUEST) {
            response.extend(self.entries(names, DescribeConfigsOptions::default().include_synonyms(true)).await?);
        }
        let mut retention = None;
        for group in groups {
            let entries = response.remove(&group.topics[0]).flatten().unwrap_or(group.inherited);
            let values = entries.iter().filter_map(|entry| Some((entry.name.clone(), inherited(entry)?)));
            let mut defaults: BTreeMap<String, String> = values.collect();
            if !defaults.contains_key(RETENTION) {
                if retention.is_none() {
                    retention = Some(self.default_retention().await);
                }
                defaults.extend(retention.clone().flatten().map(|value| (RETENTION.to_owned(), value)));
            }
            let defaults = Defaults::from(defaults);
            for name in group.topics {
                topics.entry(name).and_modify(|topic| topic.defaults = defaults.clone());
            }
        }
        Ok(())
    }

    /// The config entries of each topic; `None` for a topic whose configs this principal may not describe.
    async fn entries(
        &self,
        names: &[String],
        options: DescribeConfigsOptions,
    ) -> Result<Vec<(String, Option<Vec<ConfigEntry>>)>, Error> {
        let fail = |error| failed("return its topic configurations", error);
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        let responses = loop {
            let resources = names.iter().map(ConfigResource::topic);
            let responses = self.admin.describe_configs(resources, options.clone()).await.map_err(fail)?;
            let has_unknown_topic = responses.values().any(|entries| {
                matches!(entries, Err(KrafkaError::Broker { code: ErrorCode::UnknownTopicOrPartition, .. }))
            });
            if !has_unknown_topic || Instant::now() >= deadline {
                break responses;
            }
            sleep(RETRY_BACKOFF).await;
        };
        let response = responses.into_iter().map(|(resource, entries)| match entries {
            Err(KrafkaError::Broker { code: ErrorCode::TopicAuthorizationFailed, .. }) => Ok((resource.name, None)),
            entries => Ok((resource.name, Some(entries.map_err(fail)?))),
        });
        response.collect()
    }

    /// The broker's default for `retention.ms`; `None` if it cannot be read, as on platforms that hide broker configs.
    async fn default_retention(&self) -> Option<String> {
        let broker = krafka::__private::kafka_metadata(&self.kafka).brokers().first()?.id();
        let keys = BROKER_RETENTION.iter().map(|(key, _)| (*key).to_owned()).collect();
        let options = DescribeConfigsOptions::default().config_names(keys);
        let mut response = self.admin.describe_configs([ConfigResource::broker(broker)], options).await.ok()?;
        let entries = response.drain().next()?.1.ok()?;
        let milliseconds = BROKER_RETENTION.iter().find_map(|(key, unit)| {
            let entry = entries.iter().find(|entry| entry.name == *key)?;
            let value: i64 = entry.value.as_ref()?.parse().ok()?;
            Some(if value < 0 { -1 } else { value.saturating_mul(*unit) })
        })?;
        Some(milliseconds.to_string())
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
}

impl ConfigGroup {
    fn has(&self, inherited: &[ConfigEntry]) -> bool {
        let is_same = |(one, other): (&ConfigEntry, &ConfigEntry)| one.name == other.name && one.value == other.value;
        self.inherited.len() == inherited.len() && self.inherited.iter().zip(inherited).all(is_same)
    }
}

fn is_override(entry: &ConfigEntry) -> bool {
    entry.config_source == DYNAMIC_TOPIC_CONFIG
}

/// The value that applies if the topic has no override.
fn inherited(entry: &ConfigEntry) -> Option<String> {
    if !is_override(entry) {
        return entry.value.clone();
    }
    // Synonyms are listed in order of precedence.
    entry.synonyms.iter().find(|synonym| synonym.source != DYNAMIC_TOPIC_CONFIG)?.value.clone()
}

pub(super) fn operations(changes: &ConfigChanges<'_>) -> Vec<ConfigOp> {
    let operation = |(key, value): (&str, Option<&str>)| match value {
        Some(value) => ConfigOp::set(key, value),
        None => ConfigOp::delete(key),
    };
    changes.iter().map(|(key, value)| operation((key, *value))).collect()
}
