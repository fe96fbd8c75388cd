//! The released paths, which `lib.rs` exports.

pub mod access;
pub mod compatibility;
pub mod graph;
pub mod rust;

pub use super::project::{Loaded, check, check_on, lint, load, load_project};
pub use super::topology::Topology;

/// The resolved topology. References are ids, defaults are explicit, and every node has its source location.
pub mod ir {
    pub use crate::facade::aggregate::{Aggregate, Function, Outcome, Results};
    pub use crate::facade::environment::{Environment, Namespace, Overrides, ServiceSettings, TopicSettings};
    pub use crate::facade::flow::{Part, Processor, Stage};
    pub use crate::facade::operation::Operation;
    pub use crate::facade::schema::{Policy, Schema};
    pub use crate::facade::service::{Consumer, Implementation, Producer, Service, ServiceKind};
    pub use crate::facade::topic::{FailureTopic, FlowTopic, Topic};
    pub use crate::facade::topology::Topology;
    #[doc(hidden)]
    pub use crate::internal::ir::VALUE_MISMATCH as MISFIT;
    pub use crate::internal::ir::{
        Access, Allocation, Allowance, AuthVariable, AuthVariableKind, Authentication, Bounds, Budget, Capture,
        CapturedTable, ChangelogMode, Choice, ChoiceId, ClientCertificate, ClientCredentials, Clients, Cluster,
        Command, ConfigEntry, ConfigPart, ConfigReference, ConfigText, Connect, ConnectProvider, Connector,
        ConnectorId, ConnectorKind, ConnectorSettings, Constraint, Coordination, Credentials, DataRule, Database,
        DatabaseKind, Date, Datum, DatumKind, DeadLetter, Declaration, Deletion, Dependencies, EmbeddedCluster, Emit,
        Enrich, EnvironmentSetting, EventTime, Exemption, Expected, ExpectedRecord, ExpressionRole, ExternalCluster,
        FAILED, FailureRole, FieldMapping, FlowRole, Functions, GitRevision, GivenRecord, Gives, Grant, Granted,
        Guarantee, Input, InputTopic, JavaDependency, JavaPackage, Join, JoinKind, KafkaCluster, KubernetesSettings,
        Language, Lateness, Layer, Limit, Limits, Mapping, MavenArtifact, Medium, MemorySize, Metadata, Millicores,
        Mode, NEEDS_ONE_PARTITION, OidcClient, OnError, Package, PasswordSource, Payload, Plugin, PolicyRules, Port,
        Property, PythonPackage, Quota, Ranking, Reading, RecordContext, Reference, Registry, Required, Retractions,
        RowKey, RuleKind, RuleMode, RuleSet, RuntimeDependency, RuntimeSource, RustPackage, Sasl, SaslMechanism,
        Schedule, SchemaFile, SchemaId, SchemaKind, ScramMechanism, Security, SecurityProtocol, ServiceId, Setting,
        SettingKind, Settings, Shuffle, Side, Sink, SourceModel, SourceTopic, SourceTopicRole, SpreadConstraint,
        StageId, Start, Step, StoredAccumulator, StoredRows, Subject, SubjectNameStrategy, SubjectReference,
        SubjectVersion, TaintEffect, Test, TestPartitions, Then, TimeZone, TokenSource, Toleration, TopicId, Traffic,
        Trait, Upcast, Updates, Usage, User, VALUE_MISMATCH, ValueRule, Watermark, Window, WindowShape, Within,
        Workload, publication, replication_slot, subject_context, subject_relative_to,
    };
}

/// Reads a manifest and the files that it names.
pub mod load {
    pub use crate::facade::project::{Loaded, load, load_project};
    pub use crate::internal::load::{DirectoryEntry, ProjectFiles};
}

/// Answers the questions of an editor: completion, hover, navigation and rename.
pub mod editor {
    pub use crate::facade::project::Project;
    pub use crate::internal::editor::{Completion, CompletionKind, Completions, RenameError};
}
