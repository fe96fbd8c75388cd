//! The views of declared and internal topics.

use std::num::NonZeroU32;

use indexmap::IndexMap;

use super::topology::Topology;
use super::view::{Named, Node, View};
use crate::internal::ir::{
    self, FailureRole, FlowRole, Payload, Replicas, SchemaId, Side, SubjectNameStrategy, Traffic,
};
use crate::name::TopicName;
use crate::source::{Location, Spanned};

view! {
    /// A topic.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Topic {
        /// Its name, including the selected environment's prefix if that applies to this topic.
        pub name: TopicName,
        /// Whether the name includes the environment's prefix.
        pub is_prefixed: bool,
        /// Whether it exists in the selected environment.
        pub exists: bool,
        /// The location of its name.
        pub declared: Location,
        /// Its description.
        pub doc: Option<String>,
        /// The owning producer or team.
        pub owner: Option<Spanned<String>>,
        /// The location of `external: true`, if another team manages the topic and its schemas.
        pub external: Option<Location>,
        /// Its previous name.
        pub was: Option<Spanned<TopicName>>,
        /// The key type.
        pub key: Spanned<Payload>,
        /// The value type.
        pub value: Spanned<Payload>,
        /// How the subjects of keys are named.
        pub key_strategy: Spanned<SubjectNameStrategy>,
        /// How the subjects of values are named.
        pub value_strategy: Spanned<SubjectNameStrategy>,
        /// The location of `framing: none`, if its values are plain JSON without a schema id.
        pub unframed: Option<Location>,
        /// The location of `validate: true`, which makes brokers reject records that do not match the schema.
        pub validate: Option<Location>,
        /// Whether it is protected from deletion, even after it is removed from the manifest.
        pub protected: bool,
        /// Whether values may be null (tombstones), which is the case if `cleanup.policy` includes `compact`.
        pub tombstones: bool,
        /// The number of partitions.
        pub partitions: Spanned<NonZeroU32>,
        /// The topic configuration in Kafka's notation, merged from `config`, `retention` and `cleanup`.
        pub config: IndexMap<String, Spanned<String>>,
        /// The expected traffic, if declared.
        pub traffic: Option<Traffic>,
    }
    converted {
        /// The number of replicas, which is 3 for the cluster's default; see [`Topology::known_replicas`].
        pub replication_factor: Spanned<NonZeroU32>,
    }
    retained { unframed_keys, has_double_values, key_version, null_keys, headers, partitioner, compression }
}

named!(Topic in topics);

view! {
    /// An internal topic of a processor.
    #[derive(Clone, Debug)]
    pub struct FlowTopic {
        /// Its name, which consists of the group, the stage and the role, such as `<group>-<stage>-changelog`.
        pub name: TopicName,
        /// Its role.
        pub role: FlowRole,
        /// The key type; bytes in a changelog.
        pub key: Payload,
        /// The value type.
        pub value: Payload,
        /// The partition count of its sub-topology: the highest count among the topics that the sub-topology reads.
        pub partitions: NonZeroU32,
        /// Whether an existing topic keeps its partition count when `partitions` changes.
        pub keeps_partitions: bool,
        /// Kafka's topic configuration.
        pub config: IndexMap<String, String>,
    }
    converted {
        /// The highest replication factor of the processor's topics.
        pub replication_factor: NonZeroU32,
    }
    retained {}
}

view! {
    /// A retry or dead-letter topic.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct FailureTopic {
        /// `<group>-dead-letters`, `<group>-retry` or `<group>-retry-<delay>`.
        pub name: TopicName,
        /// Its role.
        pub role: FailureRole,
        /// For a retry topic, the highest partition count of the service's input topics.
        pub partitions: NonZeroU32,
        /// Kafka's topic configuration.
        pub config: IndexMap<String, String>,
    }
    converted {
        /// The highest replication factor of the service's input topics.
        pub replication_factor: NonZeroU32,
    }
    retained {}
}

/// A replication factor is shown as its estimate.
impl View for NonZeroU32 {
    type Model = Replicas;

    fn of(model: &Replicas) -> Self {
        model.estimate()
    }

    fn to_model(&self, original: Option<&Replicas>) -> Replicas {
        original.copied().filter(|it| it.estimate() == *self).unwrap_or(Replicas::Count(*self))
    }
}

impl Topic {
    /// The name of the topic with the ownership records of all manifests on a cluster. No manifest manages it.
    pub const OWNERSHIP_RECORDS: &str = ir::Topic::OWNERSHIP_RECORDS;

    /// The configuration that the clients of a topic depend on.
    pub const CLIENT_CONFIG: [&str; 2] = ir::Topic::CLIENT_CONFIG;

    /// The type of its keys or values.
    pub fn payload(&self, side: Side) -> &Spanned<Payload> {
        match side {
            Side::Key => &self.key,
            Side::Value => &self.value,
        }
    }

    /// Whether `side` is the value and is plain JSON. [`Topology::is_unframed`] also covers keys.
    pub fn is_unframed(&self, side: Side) -> bool {
        side == Side::Value && self.unframed.is_some()
    }

    forward! {
        |topic| topic.to_model(None);

        /// The partition count; `None` for an external topic that does not declare it.
        fn known_partitions() -> Option<NonZeroU32>;

        /// How the subjects of its keys or of its values are named.
        fn strategy(side: Side) -> SubjectNameStrategy;
    }
}

impl FlowTopic {
    /// The schemas of its keys or values, each with its subject.
    pub fn subjects(&self, topology: &Topology, side: Side) -> Vec<(SchemaId, String)> {
        self.to_model(None).subjects(&topology.model(), side)
    }
}
