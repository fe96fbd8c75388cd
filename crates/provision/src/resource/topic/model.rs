//! The declared state, the observed state and the changes of topics, and the groups that consume them.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::{Arc, LazyLock};

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};
use topology::internal::ir::{FailureTopic, FlowTopic, Replicas, Service, Side, SubjectNameStrategy, Topic, Topology};
use topology::name::TopicName;

use crate::model::config::{Override, is_implied_before_3_6};

/// The replication factor that stands for the cluster's default. It is not Kafka's -1, because earlier releases read
/// ownership records and runs into unsigned fields.
pub(crate) const DEFAULT_REPLICAS: u32 = 0;

fn stored_replicas(replicas: Replicas) -> u32 {
    replicas.count().map_or(DEFAULT_REPLICAS, NonZeroU32::get)
}

/// Whether a topic with `actual` replicas has the wanted replication factor. The cluster's default accepts any.
pub(crate) fn has_replicas(actual: u32, wanted: u32) -> bool {
    wanted == DEFAULT_REPLICAS || actual == wanted
}

/// A topic as declared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredTopic {
    /// The number of partitions, at least 1.
    pub partitions: u32,
    /// Whether an existing topic keeps its current partition count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_partitions: bool,
    /// The number of replicas of each partition; 0 for the cluster's default, which never changes an existing topic.
    pub replication_factor: u32,
    /// Configuration overrides, keys and values as Kafka writes them.
    pub config: BTreeMap<String, String>,
}

/// A service whose consumer group is derived from its name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredReader {
    /// The service.
    pub service: String,
    /// Its group.
    pub group: String,
    /// The prefix of the topology's group ids.
    pub prefix: String,
    /// The topics that it consumes.
    pub topics: BTreeSet<TopicName>,
    /// Its changelog topics.
    pub changelogs: BTreeSet<TopicName>,
    /// The changelogs of stages that aggregate tables, which need the previous value of a row to retract it.
    pub sums_of_rows: BTreeSet<TopicName>,
}

/// The current state of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedTopic {
    /// The number of partitions.
    pub partitions: u32,
    /// The lowest replica count of its partitions.
    pub replication_factor: u32,
    /// Whether the topic is internal to the brokers, or to the workers of Kafka Connect.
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

/// The default topic configs, by name. Cheap to clone, because thousands of topics share them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct Defaults(Arc<BTreeMap<String, String>>);

/// A consumer group and the topics that it has consumed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedGroup {
    /// Its id.
    pub name: String,
    /// The topics for which it has committed offsets. Not read for the groups of declared services.
    pub topics: BTreeSet<String>,
}

/// The size and the consumers of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicUse {
    /// The approximate number of records.
    pub records: u64,
    /// The groups that consume it or have committed offsets for it.
    pub readers: Vec<TopicReader>,
    /// The groups that this principal may not describe. Any of them may consume it.
    pub hidden_groups: Vec<String>,
}

/// A consumer group that uses a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicReader {
    /// Its id.
    pub group: String,
    /// The number of members that read partitions of the topic.
    pub members: usize,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateTopic {
    /// Its name.
    pub topic: TopicName,
    /// The number of partitions.
    pub partitions: u32,
    /// The number of replicas of each; 0 for the cluster's default.
    pub replication_factor: u32,
    /// Its overrides.
    pub config: BTreeMap<String, String>,
}

/// A topic that gets more partitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddPartitions {
    /// Its name.
    pub topic: TopicName,
    /// The current partition count.
    pub before: u32,
    /// The new partition count, which is greater than `before`.
    pub after: u32,
}

/// A topic whose overrides change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlterConfig {
    /// Its name.
    pub topic: TopicName,
    /// The changed overrides, by key.
    pub config: BTreeMap<String, Override>,
}

/// A topic whose protection changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtectTopic {
    /// Its name.
    pub topic: TopicName,
    /// Whether the topic is protected from deletion afterwards.
    pub protected: bool,
}

/// A topic to delete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteTopic {
    /// Its name.
    pub topic: String,
    /// The approximate number of records that are deleted with it.
    pub records: u64,
    /// Whether the deletion loses data and the user has accepted that.
    pub accepted: bool,
}

impl DesiredTopic {
    pub(crate) fn of_flow(topic: FlowTopic) -> Self {
        Self {
            partitions: topic.partitions.get(),
            keeps_partitions: topic.keeps_partitions,
            replication_factor: stored_replicas(topic.replication_factor),
            config: topic.config.into_iter().collect_map(),
        }
    }

    pub(crate) fn of_failures(topic: FailureTopic) -> Self {
        Self {
            partitions: topic.partitions.get(),
            keeps_partitions: false,
            replication_factor: stored_replicas(topic.replication_factor),
            config: topic.config.into_iter().collect_map(),
        }
    }

    pub(crate) fn of(topic: &Topic) -> Self {
        Self {
            partitions: topic.partitions.value.get(),
            keeps_partitions: false,
            replication_factor: stored_replicas(topic.replication_factor.value),
            config: topic.config.iter().map(|(key, value)| (key.clone(), value.value.clone())).collect_map(),
        }
    }
}

/// The Confluent Server configs that make brokers reject records without a valid schema of the topic.
pub(crate) fn validation_configs(topic: &Topic, side: Side) -> Vec<(String, String)> {
    let key = |what: &str| format!("confluent.{}.{what}", side.as_str());
    let strategy = match topic.strategy(side) {
        SubjectNameStrategy::Topic => None,
        SubjectNameStrategy::Record => Some("RecordNameStrategy"),
        SubjectNameStrategy::TopicRecord => Some("TopicRecordNameStrategy"),
    };
    let class = strategy.map(|name| format!("io.confluent.kafka.serializers.subject.{name}"));
    let mut settings = vec![(key("schema.validation"), "true".to_owned())];
    settings.extend(class.map(|class| (key("subject.name.strategy"), class)));
    settings
}

impl DesiredReader {
    /// `None` if the service names its group explicitly, because its author has then chosen where it starts.
    pub(crate) fn of(topology: &Topology, service: &Service) -> Option<Self> {
        let reading = service.membership().filter(|reading| reading.group_named.is_none())?;
        let topics = service.reads_as_group().map(|topic| topology[topic.value].name.clone()).collect();
        let prefix = format!("{}-", topology.prefixed_name());
        let own = topology.flow_topics(service);
        let changelogs = own.iter().filter(|topic| topic.role.is_changelog());
        let name = |topic: &FlowTopic| topic.name.clone();
        let adds_up_rows =
            |topic: &&FlowTopic| service.processor().is_some_and(|flow| flow.adds_up_rows(topic.role.stage()));
        Some(Self {
            service: service.name.to_string(),
            group: reading.group.to_string(),
            prefix,
            topics,
            changelogs: changelogs.clone().map(name).collect(),
            sums_of_rows: changelogs.filter(adds_up_rows).map(name).collect(),
        })
    }
}

impl ObservedTopic {
    /// Whether the brokers are too old to have a setting, and behave as if it had this value.
    pub(super) fn implies(&self, key: &str, value: &str) -> bool {
        let is_unknown = !self.defaults.0.is_empty() && self.defaults.get(key).is_none();
        is_unknown && !self.config.contains_key(key) && is_implied_before_3_6(key, value)
    }
}

impl Defaults {
    /// The value of a config, if the cluster reports it.
    pub fn get(&self, key: &str) -> Option<&String> {
        self.0.get(key)
    }
}

impl Default for Defaults {
    /// Shares one empty map among the topics whose configs were not read.
    fn default() -> Self {
        static EMPTY: LazyLock<Defaults> = LazyLock::new(|| Defaults(Arc::default()));
        EMPTY.clone()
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

impl TopicUse {
    /// The groups that have active members on the topic.
    pub(crate) fn reading(&self) -> impl Iterator<Item = &TopicReader> {
        self.readers.iter().filter(|reader| reader.members > 0)
    }

    /// Describes the records and committed offsets that would be deleted with the topic.
    pub(crate) fn loss(&self) -> Option<String> {
        let records = match self.records {
            0 => None,
            1 => Some("it has 1 record".to_owned()),
            count => Some(format!("it has about {count} records")),
        };
        let readers: Vec<String> = self.readers.iter().map(|reader| format!("`{}`", reader.group)).collect();
        let readers = (!readers.is_empty()).then(|| format!("it was recently read by {}", readers.join(", ")));
        let phrases: Vec<String> = records.into_iter().chain(readers).collect();
        (!phrases.is_empty()).then(|| phrases.join(", and "))
    }
}

/// Names a group that consumes the topic or may consume it, for an error message.
pub(crate) fn active_reader(seen: &TopicUse) -> Option<String> {
    let reading = seen.reading().next().map(|reader| format!("group `{}` reads it", reader.group));
    reading.or_else(|| seen.hidden_groups.first().map(|group| format!("group `{group}` may read it")))
}

/// Whether this is the name of an internal topic of Kafka or a schema registry.
pub fn is_internal(name: &str) -> bool {
    name.starts_with("__") || name == "_schemas"
}
