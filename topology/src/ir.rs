//! The resolved topology, which lint, code generation, provisioning, graph and launch all read.
//!
//! References are ids into the arenas of [`Topology`], defaults are explicit, units are typed, and every node has its
//! source location. A value that cannot be resolved is reported as a finding, and the node that needs it is omitted, so
//! that later rules see only valid nodes.

mod access;
mod user;
mod quota;
mod contract;
mod failure;
mod service;
mod setting;
mod traffic;
mod flow;
mod aggregate;
mod expressions;
mod part;
mod changelog;
mod retractions;
mod rows;
mod schedule;
mod upstream;
mod event_time;
mod test;

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use indexmap::IndexMap;

use crate::name::{EnvironmentName, TopicName, TopologyName};
use crate::platform::Platform;
use crate::source::{FileId, Location, Spanned};
use crate::template::Template;

pub use access::{Access, Grant, Granted};
pub use aggregate::{Aggregate, Emit, Function, Lateness, Outcome, Results, Window, WindowShape};
pub use changelog::{ChangelogMode, Deletion, RowKey, Updates};
pub use contract::{
    Choice, DataRule, Metadata, Mode, Reference, RuleKind, RuleMode, RuleSet, Schema, SchemaFile, SchemaKind, Settings,
    Side, Subject, SubjectNameStrategy,
};
pub use event_time::{Dependencies, EventTime, InputTopic, Shuffle, Watermark};
pub use expressions::ExpressionRole;
pub use failure::{FailureRole, FailureTopic};
pub use flow::{Enrich, FieldMapping, Join, JoinKind, Mapping, Operation, Sink, Stage, StageId, Upcast, Within};
pub use part::{FlowRole, FlowTopic, Input, Part};
pub use quota::{Clients, Limit, Limits, Quota, Trait, Usage};
pub use retractions::Retractions;
pub use rows::Gives;
pub use schedule::Schedule;
pub use service::{
    Consumer, Database, Functions, Guarantee, Medium, OnError, Processor, Producer, Reading, Service, ServiceKind,
    Start, Then,
};
pub use setting::{Setting, SettingKind};
pub use test::{
    Datum, DatumKind, DeadLetter, Expected, ExpectedRecord, FAILED, GivenRecord, MISFIT, NEEDS_ONE_PARTITION, Step,
    Test, TestPartitions,
};
pub use traffic::{Budget, Traffic};
pub use user::{Credentials, PasswordSource, ScramMechanism, User};

/// A whole event-driven system.
#[derive(Clone, Debug)]
pub struct Topology {
    /// The prefix of crates and consumer groups.
    pub name: Spanned<TopologyName>,
    /// The source of the runtime for generated services.
    pub runtime: RuntimeSource,
    /// The clusters that it can run on; never empty, the first is the default.
    pub environments: Vec<Environment>,
    /// The schemas of `schemas`.
    pub schemas: Vec<Schema>,
    /// The files of those schemas and every file that they import.
    pub files: BTreeMap<FileId, SchemaFile>,
    /// Every Avro type of those files. Their places refer to [`Topology::avro_files`].
    pub avro: schema::avro::Schemas,
    /// The Avro files in the order of the places in [`Topology::avro`]; see [`Topology::avro_location`].
    pub avro_files: Vec<FileId>,
    /// The schema lists of topics whose keys or values have several schemas.
    pub choices: Vec<Choice>,
    /// The topics of `topics`.
    pub topics: Vec<Topic>,
    /// The `access` section, if there is one.
    pub access: Option<Access>,
    /// The cost budget, if there is one.
    pub budget: Option<Budget>,
    /// The findings that the manifest allows.
    pub allowances: Vec<Allowance>,
    /// The services: producers, then processors, then consumers, each in the order of the manifest.
    pub services: Vec<Service>,
}

macro_rules! id {
    ($(#[$doc:meta])* $id:ident, $node:ident, $arena:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $id(pub(crate) usize);

        impl $id {
            /// The position in the arena.
            pub fn index(self) -> usize {
                self.0
            }
        }

        impl std::ops::Index<$id> for Topology {
            type Output = $node;

            fn index(&self, id: $id) -> &$node {
                &self.$arena[id.0]
            }
        }
    };
}

id! {
    /// The identity of a [`Schema`].
    SchemaId, Schema, schemas
}
id! {
    /// The identity of a [`Choice`].
    ChoiceId, Choice, choices
}
id! {
    /// The identity of a [`Topic`].
    TopicId, Topic, topics
}

id! {
    /// The identity of a [`Service`].
    ServiceId, Service, services
}

/// A finding that the manifest allows.
#[derive(Clone, Debug)]
pub struct Allowance {
    /// The code of the finding: a known code that is not an error.
    pub code: Spanned<String>,
    /// Why it is accepted.
    pub reason: String,
    /// The declaration that contains the `allow` entry.
    pub scope: Location,
}

/// Where generated services take `topology-runtime` and `topology-codec` from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuntimeSource {
    /// Their source is written into `generated/`. The default.
    Vendored,
    /// A directory, relative to the manifest, that contains `runtime/` and `codec/`.
    Path(String),
}

/// A cluster and a registry that the topology can run on.
#[derive(Clone, Debug)]
pub struct Environment {
    /// Its name.
    pub name: EnvironmentName,
    /// The location of its name.
    pub declared: Location,
    /// The platform of the cluster, if declared.
    pub profile: Option<Spanned<Platform>>,
    /// The cluster.
    pub cluster: Cluster,
    /// The schema registry.
    pub registry: Registry,
    /// The values that it gives to the settings of services.
    pub settings: Vec<EnvironmentSetting>,
}

/// The value of a service's setting in an environment.
#[derive(Clone, Debug)]
pub struct EnvironmentSetting {
    /// The name of the service, as it is written.
    pub service: String,
    /// The name of the setting, as it is written.
    pub setting: String,
    /// Its value.
    pub value: Template,
    /// The location of its name.
    pub declared: Location,
}

/// A Kafka cluster.
#[derive(Clone, Debug)]
pub enum Cluster {
    /// The embedded development cluster, which `up` starts as one process.
    Embedded(EmbeddedCluster),
    /// Apache Kafka on this machine, started by `up`.
    Kafka(KafkaCluster),
    /// An externally managed cluster.
    External(ExternalCluster),
}

/// The embedded cluster: one process that acts as all brokers, each in its own rack.
#[derive(Clone, Debug)]
pub struct EmbeddedCluster {
    /// The number of brokers. Default: 3.
    pub brokers: Spanned<NonZeroU32>,
    /// Whether its data is only in memory, and is lost when it stops. Default: false.
    pub ephemeral: bool,
}

/// Apache Kafka on this machine.
#[derive(Clone, Debug)]
pub struct KafkaCluster {
    /// The version, such as `4.3.1`.
    pub version: Spanned<String>,
    /// The number of brokers. Default: 3.
    pub brokers: Spanned<NonZeroU32>,
    /// The coordination mode. Default: KRaft.
    pub coordination: Spanned<Coordination>,
}

/// The coordination mode of a local cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coordination {
    /// A Raft quorum of the brokers themselves (KIP-500).
    Kraft,
    /// A ZooKeeper ensemble of three; Kafka 3.x only.
    Zookeeper,
}

/// An externally managed cluster.
#[derive(Clone, Debug)]
pub struct ExternalCluster {
    /// `host:port` of at least one broker.
    pub bootstrap_servers: Spanned<Vec<String>>,
    /// The security settings.
    pub security: Security,
    /// The number of brokers, if declared (`brokers`), for checking replication factors.
    pub brokers: Option<Spanned<NonZeroU32>>,
}

/// The security settings of clients.
#[derive(Clone, Debug)]
pub struct Security {
    /// `security.protocol`. Default: plaintext.
    pub protocol: SecurityProtocol,
    /// The SASL mechanism and credentials; present exactly if the protocol is a SASL one.
    pub sasl: Option<Sasl>,
    /// A PEM file of certificate authorities; the system's if absent.
    pub ca_file: Option<String>,
}

/// Kafka's `security.protocol`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecurityProtocol {
    /// No encryption, no authentication.
    Plaintext,
    /// TLS.
    Ssl,
    /// SASL without encryption.
    SaslPlaintext,
    /// SASL over TLS.
    SaslSsl,
}

/// Kafka's `sasl.mechanism` and its credentials.
#[derive(Clone, Debug)]
pub struct Sasl {
    /// The mechanism.
    pub mechanism: SaslMechanism,
    /// The user name.
    pub username: Template,
    /// The password.
    pub password: Template,
}

/// Kafka's `sasl.mechanism`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SaslMechanism {
    /// `PLAIN`
    Plain,
    /// `SCRAM-SHA-256`
    ScramSha256,
    /// `SCRAM-SHA-512`
    ScramSha512,
}

/// A schema registry.
#[derive(Clone, Debug)]
pub enum Registry {
    /// The built-in registry, which `up` starts on the environment's cluster.
    Local,
    /// An externally managed registry.
    External {
        /// Its base URL.
        url: Spanned<String>,
        /// Basic authentication.
        credentials: Option<(Template, Template)>,
    },
    /// No registry. Valid only if no topic has a schema.
    Absent,
}

/// A topic.
#[derive(Clone, Debug)]
pub struct Topic {
    /// Its name.
    pub name: TopicName,
    /// The location of its name.
    pub declared: Location,
    /// Its description.
    pub doc: Option<String>,
    /// The owning producer or team.
    pub owner: Option<Spanned<String>>,
    /// Its previous name. The records of that topic are copied to this one.
    pub was: Option<Spanned<TopicName>>,
    /// The key type.
    pub key: Spanned<Payload>,
    /// The value type.
    pub value: Spanned<Payload>,
    /// How the subjects of keys are named. Default: by topic.
    pub key_strategy: Spanned<SubjectNameStrategy>,
    /// How the subjects of values are named. Default: by topic.
    pub value_strategy: Spanned<SubjectNameStrategy>,
    /// The location of `validate: true`, which makes brokers reject records that do not match the schema.
    pub validate: Option<Location>,
    /// Whether it is protected from deletion, even after it is removed from the manifest. Default: false.
    pub protected: bool,
    /// Whether values may be null (tombstones): true exactly if `cleanup.policy` holds `compact`.
    pub tombstones: bool,
    /// The number of partitions. Default: 1.
    pub partitions: Spanned<NonZeroU32>,
    /// The number of replicas. Default: 3.
    pub replication_factor: Spanned<NonZeroU32>,
    /// Kafka's topic configuration, keys and values as Kafka writes them, from `config`, `retention` and `cleanup`.
    pub config: IndexMap<String, Spanned<String>>,
    /// The expected traffic, if declared.
    pub traffic: Option<Traffic>,
}

/// The type of a key or value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Payload {
    /// Nothing: always null. The default for keys.
    Nothing,
    /// Raw bytes.
    Bytes,
    /// UTF-8 text.
    String,
    /// 32 bits, big endian (Kafka's `IntegerSerializer`).
    Int,
    /// 64 bits, big endian (Kafka's `LongSerializer`).
    Long,
    /// A record of a schema, in the Schema Registry wire format.
    Schema(SchemaId),
    /// A record of one of several schemas, in the Schema Registry wire format.
    OneOf(ChoiceId),
}

impl Topology {
    /// Every schema with its id.
    pub fn schemas(&self) -> impl Iterator<Item = (SchemaId, &Schema)> {
        self.schemas.iter().enumerate().map(|(index, node)| (SchemaId(index), node))
    }

    /// Every topic with its id.
    pub fn topics(&self) -> impl Iterator<Item = (TopicId, &Topic)> {
        self.topics.iter().enumerate().map(|(index, node)| (TopicId(index), node))
    }

    /// Every service with its id.
    pub fn services(&self) -> impl Iterator<Item = (ServiceId, &Service)> {
        self.services.iter().enumerate().map(|(index, node)| (ServiceId(index), node))
    }

    /// Every processor, with the service that it is.
    pub fn processors(&self) -> impl Iterator<Item = (&Service, &Processor)> {
        self.services.iter().filter_map(|service| match &service.kind {
            ServiceKind::Processor(processor) => Some((service, processor)),
            ServiceKind::Producer(_) | ServiceKind::Consumer(_) => None,
        })
    }

    /// The environment of this name, or the default one.
    pub fn environment(&self, name: Option<&str>) -> Option<&Environment> {
        match name {
            Some(name) => self.environments.iter().find(|environment| environment.name.as_str() == name),
            None => self.environments.first(),
        }
    }
}
