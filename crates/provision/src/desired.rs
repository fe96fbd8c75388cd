//! The desired state of the cluster and the registry, as plain data.
//!
//! This is the only module that reads the IR. Planning sees only names, numbers and strings, so it can be tested
//! without a manifest, and a saved plan can identify its input.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub use schema::compatibility::Level;

use schema::Format;
use schema::compatibility::Policy;
use topology::Topology;
use topology::ir::{
    self, Cluster, Environment, FailureTopic, FlowTopic, Metadata, Mode, RuleSet, Service, Settings, Side,
    SubjectNameStrategy, Topic,
};
use topology::name::TopicName;
use topology::platform::Platform;

use crate::claims::{Claimant, Deletion};

mod access;
mod clients;
mod environment;
mod external;
mod partitioning;

pub use access::{DesiredAccess, DesiredAcl};
pub use clients::DesiredUser;
pub use environment::DesiredEnvironment;
pub use external::{External, ExternalSubject, ExternalTopic};
pub use partitioning::{KeyedSource, Partitioning};

/// Everything that the manifest declares for a cluster and a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Desired {
    /// The topics by name.
    pub topics: BTreeMap<TopicName, DesiredTopic>,
    /// The subjects by name.
    pub subjects: BTreeMap<Subject, DesiredSubject>,
    /// The ACLs, users and quotas; `None` if the manifest does not manage them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<DesiredAccess>,
    /// The previous name of each renamed topic.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub renamed: BTreeMap<TopicName, TopicName>,
    /// The services whose consumer group is derived from their name. Nothing is applied for them, so they are not part
    /// of the digest.
    #[serde(skip)]
    pub readers: Vec<DesiredReader>,
    /// The aggregate of each command topic and event topic. Not part of the digest.
    #[serde(skip)]
    pub aggregates: BTreeMap<TopicName, String>,
    /// The key schemas whose ids determine how state is partitioned. They follow from the flows, so they are not part
    /// of the digest.
    #[serde(skip)]
    pub partitioning: Partitioning,
    /// The topics and subjects that other teams manage. Nothing is applied for them, so they are not part of the digest.
    #[serde(skip)]
    pub external: External,
    /// The owning manifest, if ownership is recorded. Not part of the digest.
    #[serde(skip)]
    pub claimant: Option<Claimant>,
    /// The `profile` of the environment. Not part of the digest.
    #[serde(skip)]
    pub platform: Option<Platform>,
    /// Where the manifest is applied from. If set, it distinguishes manifests of the same name.
    #[serde(skip)]
    pub origin: Option<crate::plan::Origin>,
    /// The environment that is applied. If set, ownership records store it.
    #[serde(skip)]
    pub environment: Option<DesiredEnvironment>,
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

/// A topic as declared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredTopic {
    /// The number of partitions, at least 1.
    pub partitions: u32,
    /// Whether an existing topic keeps its current partition count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_partitions: bool,
    /// The number of replicas of each partition, at least 1.
    pub replication_factor: u32,
    /// Configuration overrides, keys and values as Kafka writes them.
    pub config: BTreeMap<String, String>,
}

/// A subject as declared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredSubject {
    /// The schema format.
    #[serde(default = "avro")]
    pub format: Format,
    /// The schema definition.
    pub schema: String,
    /// The schema references, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<DesiredReference>,
    /// The compatibility level; the registry's default if absent.
    pub compatibility: Option<Level>,
    /// How JSON Schemas are compared; the registry's default if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// The metadata property that defines compatibility groups, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Whether schemas are normalised; the registry's default if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
    /// The subject mode; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<Mode>,
    /// The schema metadata; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// The rule set; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleSet>,
}

/// A reference from a schema to another subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredReference {
    /// The name that the referencing schema uses.
    pub name: String,
    /// The subject, which is declared too.
    pub subject: Subject,
}

fn avro() -> Format {
    Format::Avro
}

/// The name of a registry subject: not empty, and without control characters.
///
/// Declared subjects follow the topic's subject name strategy, by default `<topic>-key` and `<topic>-value`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Subject(Box<str>);

impl Desired {
    /// The desired state of a topology.
    ///
    /// Each key or value with a schema has a subject, and so does each referenced schema.
    pub fn of(topology: &Topology) -> Self {
        let mut desired =
            Self { partitioning: Partitioning::of(topology), external: External::of(topology), ..Self::default() };
        for topic in topology.managed_topics() {
            desired.topics.insert(topic.name.clone(), DesiredTopic::of(topic));
            desired.renamed.extend(topic.was.as_ref().map(|was| (topic.name.clone(), was.value.clone())));
        }
        for topic in topology.services.iter().flat_map(|service| topology.failure_topics(service)) {
            desired.topics.insert(topic.name.clone(), DesiredTopic::of_failures(topic));
        }
        for topic in topology.services.iter().flat_map(|service| topology.flow_topics(service)) {
            desired.topics.insert(topic.name.clone(), DesiredTopic::of_flow(topic));
        }
        for subject in topology.subjects() {
            let declared = DesiredSubject::of(topology, &subject);
            desired.subjects.insert(Subject(subject.name.into()), declared);
        }
        desired.leave_external_subjects();
        for (service, _) in topology.processors().filter(|(service, _)| service.is_aggregate()) {
            let topics = service.reads().chain(service.writes());
            let topics = topics.map(|topic| (topology[topic.value].name.clone(), service.name.to_string()));
            desired.aggregates.extend(topics);
        }
        desired.readers = topology.services.iter().filter_map(|service| DesiredReader::of(topology, service)).collect();
        desired
    }

    /// The desired state of a topology in an environment. Enables schema validation (`validate: true`) if the brokers
    /// support it.
    pub fn for_environment(topology: &Topology, environment: &Environment) -> Self {
        let topology = &*topology.with_environment(Some(environment.name.as_str()));
        let mut desired =
            Self { platform: environment.profile.as_ref().map(|profile| profile.value), ..Self::of(topology) };
        if !matches!(environment.cluster, Cluster::Embedded(_)) {
            return desired;
        }
        for topic in topology.topics.iter().filter(|topic| topic.validate.is_some()) {
            for side in [Side::Key, Side::Value] {
                if topology.named(topic, side).is_empty() {
                    continue;
                }
                if let Some(declared) = desired.topics.get_mut(&topic.name) {
                    declared.config.extend(validation_configs(topic, side));
                }
            }
        }
        desired
    }

    /// Records ownership for this manifest, so that resources that are removed from it can be detected.
    #[must_use]
    pub fn claimed_by(mut self, topology: &Topology) -> Self {
        let protected = topology.topics.iter().filter(|topic| topic.protected).map(|topic| topic.name.to_string());
        let (manifest, protected) = (topology.prefixed_name(), protected.collect());
        self.claimant = Some(Claimant { manifest, protected, deletion: None });
        self
    }

    /// Also deletes resources that the manifest owns and no longer declares. Data loss is accepted for the topics in
    /// `accepted`.
    #[must_use]
    pub fn deleting(mut self, accepted: BTreeSet<String>) -> Self {
        if let Some(claimant) = &mut self.claimant {
            claimant.deletion = Some(Deletion { accepted, everything: false });
        }
        self.revoking()
    }

    /// The empty desired state, which deletes all resources that the manifest owns. Data loss is accepted for the
    /// topics in `accepted`.
    pub fn nothing_of(topology: &Topology, accepted: BTreeSet<String>) -> Self {
        let mut nothing = Self { external: External::of(topology), ..Self::default() }.claimed_by(topology);
        if let Some(claimant) = &mut nothing.claimant {
            claimant.deletion = Some(Deletion { accepted, everything: true });
        }
        nothing
    }

    /// A topic, if it is declared.
    pub(crate) fn topic(&self, name: &str) -> Option<&DesiredTopic> {
        self.topics.get(&name.parse().ok()?)
    }

    /// The SHA-256 of all declarations, in lower-case hexadecimal. Two digests are equal exactly if the declarations
    /// are.
    ///
    /// # Panics
    ///
    /// Never: maps with string keys can always be serialized to JSON.
    pub fn digest(&self) -> String {
        let mut hash = Sha256::new();
        // Serializing directly into the hash avoids a second copy of thousands of schemas in memory.
        serde_json::to_writer(&mut hash, self).expect("maps with string keys serialize");
        hash.finalize().iter().fold(String::with_capacity(64), |hex, byte| hex + &format!("{byte:02x}"))
    }
}

impl DesiredReader {
    /// `None` if the service names its group explicitly, because its author has then chosen where it starts.
    fn of(topology: &Topology, service: &Service) -> Option<Self> {
        let reading = service.reading().filter(|reading| reading.group_named.is_none())?;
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

impl DesiredTopic {
    fn of_flow(topic: FlowTopic) -> Self {
        Self {
            partitions: topic.partitions.get(),
            keeps_partitions: topic.keeps_partitions,
            replication_factor: topic.replication_factor.get(),
            config: topic.config.into_iter().collect(),
        }
    }

    fn of_failures(topic: FailureTopic) -> Self {
        Self {
            partitions: topic.partitions.get(),
            keeps_partitions: false,
            replication_factor: topic.replication_factor.get(),
            config: topic.config.into_iter().collect(),
        }
    }

    fn of(topic: &Topic) -> Self {
        Self {
            partitions: topic.partitions.value.get(),
            keeps_partitions: false,
            replication_factor: topic.replication_factor.value.get(),
            config: topic.config.iter().map(|(key, value)| (key.clone(), value.value.clone())).collect(),
        }
    }
}

/// The Confluent Server configs that make brokers reject records without a valid schema of the topic.
fn validation_configs(topic: &Topic, side: Side) -> Vec<(String, String)> {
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

impl DesiredSubject {
    /// Creates a subject with no references and the registry's default settings.
    pub fn new(format: Format, schema: impl Into<String>) -> Self {
        Self {
            format,
            schema: schema.into(),
            references: Vec::new(),
            compatibility: None,
            policy: None,
            group: None,
            normalize: None,
            mode: None,
            metadata: None,
            rules: None,
        }
    }

    /// Whether the subject has settings other than its compatibility level.
    pub fn has_settings(&self) -> bool {
        self.policy.is_some() || self.group.is_some() || self.normalize.is_some()
    }

    fn of(topology: &Topology, subject: &ir::Subject) -> Self {
        let bare = Self {
            references: subject
                .references
                .iter()
                .map(|(name, subject)| DesiredReference {
                    name: name.clone(),
                    subject: Subject(subject.as_str().into()),
                })
                .collect(),
            ..Self::new(subject.format, &*subject.text)
        };
        let Some(schema) = subject.schema else { return bare };
        let Settings { compatibility, policy, mode, normalize, compatibility_group, metadata, rules } =
            &topology[schema].settings;
        Self {
            compatibility: compatibility.as_ref().map(|level| level.value),
            policy: policy.as_ref().map(|policy| policy.value),
            group: compatibility_group.as_ref().map(|group| group.value.clone()),
            normalize: normalize.as_ref().map(|normalize| normalize.value),
            mode: mode.as_ref().map(|mode| mode.value),
            metadata: metadata.as_ref().map(|metadata| metadata.value.clone()),
            rules: rules.as_ref().map(|rules| rules.value.clone()),
            ..bare
        }
    }
}

impl Subject {
    /// The name as a string.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for Subject {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl TryFrom<String> for Subject {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        if text.is_empty() || text.chars().any(char::is_control) {
            return Err(format!("{text:?} is not a subject name: it is empty or contains control characters"));
        }
        Ok(Self(text.into()))
    }
}

impl From<Subject> for String {
    fn from(subject: Subject) -> Self {
        subject.0.into()
    }
}

/// Whether `level` accepts every schema that `other` accepts.
pub(crate) fn allows_all_of(level: Level, other: Level) -> bool {
    strictness(level).iter().zip(strictness(other)).all(|(ours, theirs)| *ours <= theirs)
}

/// How many versions a level checks, backward and forward: 0 for none, 1 for the latest, 2 for all.
fn strictness(level: Level) -> [u8; 2] {
    match level {
        Level::None => [0, 0],
        Level::Backward => [1, 0],
        Level::BackwardTransitive => [2, 0],
        Level::Forward => [0, 1],
        Level::ForwardTransitive => [0, 2],
        Level::Full => [1, 1],
        Level::FullTransitive => [2, 2],
    }
}
