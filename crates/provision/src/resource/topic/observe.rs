//! Reads topics and their configs, and the consumer groups of the declared services.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use krafka::admin::{
    ConfigEntry, ConfigResource, DescribeConfigsOptions, ListConsumerGroupOffsetsOptions, ListConsumerGroupsOptions,
};
use krafka::error::{ErrorCode, KrafkaError};
use krafka::{PartitionInfo, TopicInfo};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::model::{Defaults, DesiredReader, ObservedGroup, ObservedTopic};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::topics::DYNAMIC_TOPIC_CONFIG;
use crate::client::poll::Polling;
use crate::model::error::Error;
use crate::resource::connector::storage::mark_internal;
use crate::resource::state::Observed;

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

/// Topics that override the same configs and inherit the same values for all others. Thousands of topics form a few
/// groups.
struct ConfigGroup {
    inherited: Vec<ConfigEntry>,
    /// Never empty.
    topics: Vec<String>,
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
        let mut all = topics.iter().map(|topic| (topic.name.clone(), observed(topic))).collect();
        mark_internal(&mut all);
        Observed {
            cluster_id: self.id(),
            brokers,
            leaderless: count(|partition| partition.leader < 0),
            under_replicated: count(|partition| partition.isr.len() < partition.replicas.len()),
            topics: all,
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

    /// Lists the groups whose names follow the pattern of these services. Reads the topics of those that belong to no
    /// service, or to a service whose changelogs are missing. The result is only used for advice, so it is empty if the
    /// cluster refuses.
    pub(crate) async fn groups_of(&self, readers: &[DesiredReader], present: &BTreeSet<&str>) -> Vec<ObservedGroup> {
        let prefixes: BTreeSet<&str> = readers.iter().map(|reader| reader.prefix.as_str()).collect();
        if prefixes.is_empty() {
            return Vec::new();
        }
        let Ok(mut names) = self.group_names().await else {
            return Vec::new();
        };
        names.retain(|name| prefixes.iter().any(|prefix| name.starts_with(prefix)));
        let has_state =
            |reader: &DesiredReader| reader.changelogs.iter().all(|changelog| present.contains(changelog.as_str()));
        if readers.iter().all(|reader| names.contains(&reader.group) && has_state(reader)) {
            return Vec::new();
        }
        let mut groups = Vec::new();
        for name in names {
            let is_intact = readers.iter().any(|reader| reader.group == name && has_state(reader));
            let topics = if is_intact { BTreeSet::new() } else { self.topics_read_by(&name).await };
            groups.push(ObservedGroup { name, topics });
        }
        groups
    }

    /// The names of all groups whose coordinator responds.
    pub(crate) async fn group_names(&self) -> Result<BTreeSet<String>, Error> {
        let responses = self.admin.list_consumer_groups(ListConsumerGroupsOptions::default()).await;
        let responses = responses.map_err(|error| failed("list its consumer groups", error))?;
        Ok(responses.into_values().flatten().flatten().map(|group| group.group_id).collect())
    }

    async fn topics_read_by(&self, group: &str) -> BTreeSet<String> {
        let options = ListConsumerGroupOffsetsOptions::default();
        let offsets = self.admin.list_consumer_group_offsets(group.to_owned(), options).await.unwrap_or_default();
        let committed = offsets.into_iter().filter(|(_, offset)| offset.as_ref().is_ok_and(|it| it.offset.is_some()));
        committed.map(|(partition, _)| partition.topic).collect()
    }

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
        // Only the synonyms show whether this is needed, so it is requested with them and may never be awaited.
        let mut early_retention = JoinSet::new();
        if examples.iter().any(|name| topics[name].config.contains_key(RETENTION)) {
            let cluster = self.clone();
            early_retention.spawn(async move { cluster.default_retention().await });
        }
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
                    retention = Some(match early_retention.join_next().await {
                        Some(Ok(value)) => value,
                        _ => self.default_retention().await,
                    });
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
        let mut polling = Polling::every(RETRY_BACKOFF).timeout(PROPAGATION_TIMEOUT);
        let responses = loop {
            let resources = names.iter().map(ConfigResource::topic);
            let responses = self.admin.describe_configs(resources, options.clone()).await.map_err(fail)?;
            let has_unknown_topic = responses.values().any(|entries| {
                matches!(entries, Err(KrafkaError::Broker { code: ErrorCode::UnknownTopicOrPartition, .. }))
            });
            if !has_unknown_topic || !polling.wait().await {
                break responses;
            }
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
