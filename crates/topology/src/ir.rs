//! The resolved topology, which lint, code generation, provisioning, graph and launch all read.
//!
//! References are ids into the arenas of [`Topology`], defaults are explicit, units are typed, and every node has its
//! source location. A value that cannot be resolved is reported as a finding, and the node that needs it is omitted, so
//! that later rules see only valid nodes.

mod access;
mod environment;
mod authentication;
mod layers;
mod namespace;
mod replicas;
mod schema_overrides;
mod lints;
mod policy;
mod value_rule;
mod boundary;
mod user;
mod quota;
mod contract;
mod pinned;
pub(crate) mod name_lock;
mod subjects;
mod key_version;
mod plain_keys;
mod failure;
mod internal;
mod service;
mod config_text;
mod connector;
mod capture;
mod connect;
mod source_model;
mod sink;
mod language;
mod hosting;
mod wire;
mod unknown_fields;
mod protobuf_form;
mod json_typing;
mod apply_defaults;
mod headers;
mod package;
mod version;
mod setting;
mod workload;
mod kubernetes;
mod traffic;
mod flow;
mod aggregate;
mod time_zone;
mod stored_values;
mod empty_groups;
mod context;
mod unused_keys;
mod root;
mod routing;
mod expressions;
mod sub_topology;
mod changelog;
mod retractions;
mod rows;
mod schedule;
mod ttl;
mod upstream;
mod event_time;
pub(crate) mod rebuild;
mod stored;
mod damage;
mod test;

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;

use indexmap::IndexMap;

use crate::name::{TopicName, TopologyName};
use crate::source::{FileId, Location, Spanned};

pub use crate::kafka::SaslMechanism;
pub use crate::setting_kind::SettingKind;
pub(crate) use access::overrides::{AccessOverride, EnvironmentAccess};
pub use access::{Access, Grant, Granted};
pub use aggregate::{Aggregate, Emit, Function, Lateness, Outcome, Ranking, Results, Window, WindowShape};
pub use apply_defaults::{ApplyDefaults, NewerVersions, OnProblem, RemovedAccess};
pub use authentication::{
    AuthVariable, AuthVariableKind, Authentication, ClientCertificate, ClientCredentials, OidcClient, TokenSource,
};
pub(crate) use boundary::{Action, Boundaries, DelegatedScope, Delegation};
pub(crate) use capture::Mirror;
pub use capture::{Capture, CapturedTable};
pub use changelog::{ChangelogMode, Deletion, RowKey, Updates};
pub use config_text::{ConfigPart, ConfigReference, ConfigText};
pub use connect::{Connect, ConnectProvider};
pub(crate) use connector::converter_key;
pub use connector::{ConfigEntry, Connector, ConnectorKind, ConnectorSettings, MavenArtifact, Plugin};
pub use context::RecordContext;
pub use contract::{
    Choice, DataRule, Metadata, Mode, Reference, RuleKind, RuleMode, RuleSet, Schema, SchemaFile, SchemaKind, Settings,
    Side, Subject, SubjectNameStrategy,
};
pub(crate) use damage::Damage;
pub use damage::SchemaDraft;
pub use environment::{
    Cluster, Coordination, EmbeddedCluster, Environment, EnvironmentSetting, ExternalCluster, KafkaCluster, Registry,
    Sasl, Security, SecurityProtocol,
};
pub use event_time::{Dependencies, EventTime, InputTopic, Shuffle, Watermark};
pub use expressions::ExpressionRole;
pub(crate) use expressions::mapped;
pub(crate) use failure::DEFAULT_MAX_MESSAGE_BYTES;
pub(crate) use failure::format_duration;
pub use failure::{FailureRole, FailureTopic};
pub use flow::{
    Enrich, EnrichInput, FieldMapping, Join, JoinKind, Mapping, Operation, Query, Sink, Stage, StageId, Upcast, Within,
};
pub(crate) use headers::HeaderValue;
pub use headers::{ConstantHeader, TypeSource};
pub(crate) use internal::{InternalKind, InternalRetention, InternalTopic};
pub(crate) use json_typing::{JsonTypeStyle, JsonTyping};
pub use kubernetes::{KubernetesSettings, SpreadConstraint, TaintEffect, Toleration};
pub use language::Language;
pub(crate) use language::Library;
pub(crate) use layers::Layers;
pub use layers::{Layer, Overrides, ServiceSettings, TopicSettings};
pub(crate) use lints::{Lint, LintLevel, Lints};
pub use namespace::Namespace;
pub use package::{
    ApplicationTypes, CrateDependencies, CrateDependency, GitRevision, JavaDependency, JavaPackage, Package,
    PythonPackage, RuntimeDependency, RustPackage,
};
pub(crate) use pinned::pinned_files;
pub use policy::{Bounds, Constraint, Date, Declaration, Exemption, Policy, PolicyRules, Required};
pub(crate) use protobuf_form::ProtobufForm;
pub use quota::{Clients, Limit, Limits, Quota, Trait, Usage};
pub use replicas::Replicas;
pub use retractions::Retractions;
pub use rows::Gives;
pub use schedule::Schedule;
pub(crate) use schema_overrides::SchemaOverrides;
pub use service::{
    Command, Consumer, Database, Functions, Guarantee, Implementation, Medium, OnError, Processor, Producer, Reading,
    Service, ServiceKind, Start, Then,
};
pub use setting::Setting;
pub(crate) use source_model::{ConnectShape, SourceRecords};
pub use source_model::{DatabaseKind, SourceModel, SourceTopic, SourceTopicRole, publication, replication_slot};
pub use stored::{StoredAccumulator, StoredRows};
pub use sub_topology::{FlowRole, FlowTopic, Input, Part};
pub(crate) use subjects::DeclaredSubject;
pub use subjects::{SubjectReference, SubjectVersion, subject_context, subject_relative_to};
pub use test::{
    Datum, DatumKind, DeadLetter, Expected, ExpectedRecord, FAILED, GivenRecord, NEEDS_ONE_PARTITION, Step, Stub, Test,
    TestPartitions, VALUE_MISMATCH,
};
pub use time_zone::TimeZone;
pub use traffic::{Budget, Traffic};
pub use unknown_fields::UnknownFields;
pub use user::{Credentials, PasswordSource, ScramMechanism, User};
pub use value_rule::{Property, ValueRule};
pub(crate) use version::Version;
pub(crate) use wire::ServiceDefaults;
pub use wire::{Assignor, Compression, InheritedHeaders, Partitioner};
pub use workload::{Allocation, MemorySize, Millicores, Port, Workload};

/// The path of the built-in schema `double`, which is not a file of the project.
pub(crate) const DOUBLE_SCHEMA_PATH: &str = "/double.avsc";

/// A whole event-driven system.
#[derive(Clone, Debug)]
pub struct Topology {
    /// The prefix of crates and consumer groups.
    pub name: Spanned<TopologyName>,
    /// The source of the runtime for generated services, unless there is a [`Topology::runtime_dependency`].
    pub runtime: RuntimeSource,
    pub(crate) runtime_dependency: Option<Arc<RuntimeDependency>>,
    /// The included files, each with the location of the `include` entry that names it.
    pub includes: BTreeMap<FileId, Location>,
    /// The environments. The list is never empty, and the first is the default.
    pub environments: Vec<Environment>,
    /// The declarations under `schemas`.
    pub schemas: Vec<Schema>,
    /// The files of those schemas and every file that they import.
    pub files: BTreeMap<FileId, SchemaFile>,
    /// Every Avro type of those files. The file indexes in their positions refer to [`Topology::avro_files`].
    pub avro: schema::avro::Schemas,
    /// The Avro files, in the order in which [`Topology::avro`] numbers them; see [`Topology::avro_location`].
    pub avro_files: Vec<FileId>,
    /// The schema lists of topics whose keys or values have several schemas.
    pub choices: Vec<Choice>,
    /// The declarations under `topics`.
    pub topics: Vec<Topic>,
    /// The `access` of the selected environment, if it has any. Without a selection, the entries of all environments.
    pub access: Option<Access>,
    /// The cost budget, if there is one.
    pub budget: Option<Budget>,
    /// The policies.
    pub policies: Vec<Policy>,
    /// The principals that policy exemptions name, without duplicates.
    pub(crate) exempt_principals: Vec<Spanned<String>>,
    /// The files, and what they may do to each other's declarations.
    pub(crate) boundaries: Arc<Boundaries>,
    /// The lint suppressions (`allow` entries).
    pub allowances: Vec<Allowance>,
    /// The lint levels.
    pub(crate) lints: Lints,
    /// The defaults of generated services.
    pub(crate) service_defaults: ServiceDefaults,
    /// The form in which Protobuf files are registered.
    pub(crate) protobuf_form: ProtobufForm,
    /// The compatibility level of subjects that declare none, if the manifest states it.
    pub(crate) global_compatibility: Option<schema::compatibility::Level>,
    /// What `apply` does without being asked.
    pub apply_defaults: ApplyDefaults,
    /// The services: producers, then processors, then consumers, each in the order of the manifest.
    pub services: Vec<Service>,
    /// The declarations under `connectors`; see [`Topology::connectors`].
    pub connectors: Vec<Connector>,
    /// The overridable values as written; see [`Topology::select`].
    pub(crate) layers: Arc<Layers>,
    /// The names and the version of the generated packages.
    pub(crate) package: Arc<Package>,
    /// The names that generated types already have.
    pub(crate) name_lock: Arc<name_lock::NameLock>,
    /// The declarations that errors in the manifest have affected.
    pub(crate) damage: Arc<Damage>,
    /// Set if topics were omitted because of errors: a copy of this topology that keeps those topics, with `bytes` for
    /// each broken key or value type. Their other values can then still be compared with an earlier revision.
    pub(crate) with_untyped_topics: Option<Arc<Topology>>,
    /// Set if types were inferred: a copy of this topology with a placeholder for each of them.
    pub(crate) before_inference: Option<Arc<Topology>>,
    /// The index of the selected environment. Its overrides have been applied to the topics and services.
    pub(crate) selected: Option<usize>,
    /// This topology before the selected environment's [`Namespace`] was applied; `None` if none was applied.
    pub(crate) as_declared: Option<Arc<Topology>>,
}

macro_rules! id {
    ($(#[$doc:meta])* $id:ident, $node:ident, $arena:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $id(pub(crate) usize);

        impl $id {
            /// The index in the arena.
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
id! {
    /// The identity of a [`Connector`].
    ConnectorId, Connector, connectors
}

/// A lint suppression: one entry of `allow`.
#[derive(Clone, Debug, PartialEq)]
pub struct Allowance {
    /// The lint code to suppress. It is a known code whose severity is not `error`.
    pub code: Spanned<String>,
    /// Why the finding is acceptable.
    pub reason: String,
    /// The declaration that contains the `allow` entry.
    pub scope: Location,
}

/// The source of `topology-runtime` and `topology-codec` for generated services.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuntimeSource {
    /// The crates' source is copied into `generated/`. The default.
    Vendored,
    /// A directory, relative to the manifest, that contains `runtime/` and `codec/`.
    Path(String),
}

/// A topic.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent properties")]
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
    /// The location of `framing: none`, if its values are plain JSON without a schema id.
    pub unframed: Option<Location>,
    /// The location of `key_framing: none`, if its keys are plain JSON without a schema id.
    pub unframed_keys: Option<Location>,
    /// Whether its values are those of Kafka's `DoubleSerializer`. They have an Avro schema, and are unframed.
    pub has_double_values: bool,
    /// The registered version of the key subject whose id its keys are written with, if declared.
    pub key_version: Option<Spanned<NonZeroU32>>,
    /// The location of `null_keys: true`; see [`Topic::has_null_keys`].
    pub null_keys: Option<Location>,
    /// The headers of all its values; see [`Topology::constant_headers`].
    pub headers: Vec<ConstantHeader>,
    /// The partitioner of its keys, if declared.
    pub partitioner: Option<Spanned<Partitioner>>,
    /// The codec of its producers, if declared; see [`Topology::compression`].
    pub compression: Option<Compression>,
    /// The location of `validate: true`, which makes brokers reject records that do not match the schema.
    pub validate: Option<Location>,
    /// Whether it is protected from deletion, even after it is removed from the manifest. Default: false.
    pub protected: bool,
    /// Whether values may be null (tombstones), which is the case if `cleanup.policy` includes `compact`.
    pub tombstones: bool,
    /// The number of partitions. Default: 1; see [`Topic::known_partitions`].
    pub partitions: Spanned<NonZeroU32>,
    /// The number of replicas. Default: 3.
    pub replication_factor: Spanned<Replicas>,
    /// The topic configuration in Kafka's notation, merged from `config`, `retention` and `cleanup`.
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
    /// A record of a schema, in the Schema Registry wire format unless the topic is unframed.
    Schema(SchemaId),
    /// A record of one of several schemas, in the Schema Registry wire format.
    OneOf(ChoiceId),
}

impl Topology {
    /// Every schema with its id.
    pub fn schemas(&self) -> impl Iterator<Item = (SchemaId, &Schema)> {
        self.schemas.iter().enumerate().map(|(index, node)| (SchemaId(index), node))
    }

    /// Every topic that exists in the selected environment, with its id.
    pub fn topics(&self) -> impl Iterator<Item = (TopicId, &Topic)> {
        self.topics.iter().enumerate().filter(|(_, topic)| topic.exists).map(|(index, node)| (TopicId(index), node))
    }

    /// The topics that exist in the selected environment.
    pub fn existing_topics(&self) -> impl Iterator<Item = &Topic> + Clone {
        self.topics.iter().filter(|topic| topic.exists)
    }

    /// The topics that this manifest manages: all except the external ones and [`Topic::OWNERSHIP_RECORDS`].
    pub fn managed_topics(&self) -> impl Iterator<Item = &Topic> + Clone {
        self.existing_topics()
            .filter(|topic| topic.external.is_none() && topic.name.as_str() != Topic::OWNERSHIP_RECORDS)
    }

    /// The services that are built from a Rust stub; see also [`Topology::rust_libraries`].
    pub fn generated_services(&self) -> impl Iterator<Item = &Service> + Clone {
        self.services.iter().filter(|service| service.is_rust())
    }

    /// The services that are launched and exported: all except the external ones and the guests.
    pub fn deployed_services(&self) -> impl Iterator<Item = &Service> + Clone {
        self.services.iter().filter(|service| service.has_process())
    }

    /// Every service with its id.
    pub fn services(&self) -> impl Iterator<Item = (ServiceId, &Service)> {
        self.services.iter().enumerate().map(|(index, node)| (ServiceId(index), node))
    }

    /// Every processor, with its [`Service`].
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
