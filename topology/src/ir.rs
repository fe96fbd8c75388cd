//! The resolved topology: the one value that lint, code generation, provisioning, graph and launch read.
//!
//! References are ids into the arenas of [`Topology`], defaults are explicit, units are typed, and every node knows
//! where it was written. A value that resolution could not make is not here: it is a finding, and the node that
//! needed it is left out, so that later rules speak only of what exists.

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
    /// Where generated services take the runtime from.
    pub runtime: RuntimeSource,
    /// The clusters that it can run on; never empty, the first is the default.
    pub environments: Vec<Environment>,
    /// The schemas of `schemas`.
    pub schemas: Vec<Schema>,
    /// The files of those schemas and every file that they import.
    pub files: BTreeMap<FileId, SchemaFile>,
    /// Every Avro type of those files. Their places are those of [`Topology::avro_files`].
    pub avro: schema::avro::Schemas,
    /// The Avro files in the order of the places in [`Topology::avro`]; see [`Topology::avro_location`].
    pub avro_files: Vec<FileId>,
    /// The lists of schemas that keys and values of topics are.
    pub choices: Vec<Choice>,
    /// The topics of `topics`.
    pub topics: Vec<Topic>,
    /// Who may do what, if the manifest decides that.
    pub access: Option<Access>,
    /// What it may cost, if that is written.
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
    /// The code of the finding, which is known and no error.
    pub code: Spanned<String>,
    /// Why it is accepted.
    pub reason: String,
    /// The entry that it stands in.
    pub scope: Location,
}

/// Where generated services take `topology-runtime` and `topology-codec` from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuntimeSource {
    /// Their source is written into `generated/`. The default.
    Vendored,
    /// A folder, relative to the manifest, that holds `runtime/` and `codec/`.
    Path(String),
}

/// A cluster and a registry that the topology can run on.
#[derive(Clone, Debug)]
pub struct Environment {
    /// Its name.
    pub name: EnvironmentName,
    /// Where its name is written.
    pub declared: Location,
    /// The platform that the cluster is on, where the manifest says so.
    pub profile: Option<Spanned<Platform>>,
    /// The cluster.
    pub cluster: Cluster,
    /// The schema registry.
    pub registry: Registry,
    /// What it says of the settings of services.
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
    /// Where its name is written.
    pub declared: Location,
}

/// A Kafka cluster.
#[derive(Clone, Debug)]
pub enum Cluster {
    /// This program's own cluster for development, started by `up` as one process.
    Embedded(EmbeddedCluster),
    /// Apache Kafka on this machine, started by `up`.
    Kafka(KafkaCluster),
    /// A cluster that somebody else runs.
    External(ExternalCluster),
}

/// This program's own cluster: one process that answers as all brokers, each in a rack of its own.
#[derive(Clone, Debug)]
pub struct EmbeddedCluster {
    /// How many brokers it answers as. Default: 3.
    pub brokers: Spanned<NonZeroU32>,
    /// Whether its data lives in memory only and is gone when it stops. Default: no.
    pub ephemeral: bool,
}

/// Apache Kafka on this machine.
#[derive(Clone, Debug)]
pub struct KafkaCluster {
    /// The version, such as `4.3.1`.
    pub version: Spanned<String>,
    /// How many brokers. Default: 3.
    pub brokers: Spanned<NonZeroU32>,
    /// Who coordinates them. Default: KRaft.
    pub coordination: Spanned<Coordination>,
}

/// Who coordinates the brokers of a local cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coordination {
    /// A Raft quorum of the brokers themselves (KIP-500).
    Kraft,
    /// A ZooKeeper ensemble of three; Kafka 3.x only.
    Zookeeper,
}

/// A cluster that somebody else runs.
#[derive(Clone, Debug)]
pub struct ExternalCluster {
    /// `host:port` of at least one broker.
    pub bootstrap_servers: Spanned<Vec<String>>,
    /// How to talk to it.
    pub security: Security,
    /// How many brokers it has, where the manifest says so (`brokers`), for checks against replication.
    pub brokers: Option<Spanned<NonZeroU32>>,
}

/// How clients talk to brokers.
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
    /// Ours, started by `up` over the environment's cluster.
    Local,
    /// One that somebody else runs.
    External {
        /// Its base URL.
        url: Spanned<String>,
        /// Basic authentication.
        credentials: Option<(Template, Template)>,
    },
    /// None: schemas are not registered. Only where no topic needs one.
    Absent,
}

/// A topic.
#[derive(Clone, Debug)]
pub struct Topic {
    /// Its name.
    pub name: TopicName,
    /// Where its name is written.
    pub declared: Location,
    /// What people should know.
    pub doc: Option<String>,
    /// The producer or team that answers for it.
    pub owner: Option<Spanned<String>>,
    /// Its earlier name: what a topic of that name has is copied to it.
    pub was: Option<Spanned<TopicName>>,
    /// What keys are.
    pub key: Spanned<Payload>,
    /// What values are.
    pub value: Spanned<Payload>,
    /// How the subjects of keys are named. Default: by topic.
    pub key_strategy: Spanned<SubjectNameStrategy>,
    /// How the subjects of values are named. Default: by topic.
    pub value_strategy: Spanned<SubjectNameStrategy>,
    /// Where the manifest asks for brokers to refuse records that are not of the schema (`validate: true`).
    pub validate: Option<Location>,
    /// Whether it is never deleted, not even after it left the manifest. Default: false.
    pub protected: bool,
    /// Whether values may be null (tombstones): true exactly if `cleanup.policy` holds `compact`.
    pub tombstones: bool,
    /// The number of partitions. Default: 1.
    pub partitions: Spanned<NonZeroU32>,
    /// The number of replicas. Default: 3.
    pub replication_factor: Spanned<NonZeroU32>,
    /// Kafka's topic configuration, keys and values as Kafka writes them, from `config`, `retention` and `cleanup`.
    pub config: IndexMap<String, Spanned<String>>,
    /// How much it has to carry, where the manifest says so.
    pub traffic: Option<Traffic>,
}

/// What the bytes of a key or value are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Payload {
    /// Nothing: always null. The default for keys.
    Nothing,
    /// Bytes as they are.
    Bytes,
    /// UTF-8 text.
    String,
    /// 32 bits, big endian (Kafka's `IntegerSerializer`).
    Int,
    /// 64 bits, big endian (Kafka's `LongSerializer`).
    Long,
    /// A record of a schema in the registry's framing.
    Schema(SchemaId),
    /// A record of one of several schemas in the registry's framing.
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
