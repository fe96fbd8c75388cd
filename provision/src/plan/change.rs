//! What a step does, as plain data: a type for each kind of change, with the state before and after it.
//!
//! A new kind is a type here, a variant of [`Change`], a file of its own under `plan` that finds it and under `apply`
//! that carries it out, and a line in `reversal` with what undoes it: none of them compiles before it is handled.

use std::collections::BTreeMap;

use schema::Format;
use serde::{Deserialize, Serialize};
use topology::ir::{Metadata, Mode, RuleSet};
use topology::name::TopicName;

use super::replicas::ReplicaChange;
use crate::claims::Claimed;
use crate::desired::{Level, Subject};
use crate::observed::{ObservedRight, Registered};

mod access;

pub use access::{LimitChange, SetQuota, SetUser};

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
#[expect(clippy::large_enum_variant, reason = "a plan has few steps, and most of the large ones register a schema")]
pub enum Change {
    /// Creates a topic.
    CreateTopic(CreateTopic),
    /// Adds partitions to a topic.
    AddPartitions(AddPartitions),
    /// Gives partitions of a topic other brokers, or other leaders.
    Replicas(ReplicaChange),
    /// Sets and resets overrides of a topic, together.
    AlterConfig(AlterConfig),
    /// Copies the records of a topic to its new name, and gives groups their positions there.
    CopyRecords(CopyRecords),
    /// Sets or resets a subject's compatibility level.
    SetCompatibility(SetCompatibility),
    /// Sets and resets other settings of a subject, together.
    ConfigureSubject(ConfigureSubject),
    /// Sets a subject's mode.
    SetMode(SetMode),
    /// Registers a schema as the newest version of a subject.
    RegisterSchema(RegisterSchema),
    /// Lets a principal do something.
    GrantRight(ObservedRight),
    /// Takes such a right away.
    RevokeRight(ObservedRight),
    /// Lets a user log in, in another way or with another password, or no longer.
    SetUser(SetUser),
    /// Sets and removes limits of what clients may use, together.
    SetQuota(SetQuota),
    /// Keeps a topic from being deleted, or lets it be again.
    ProtectTopic(ProtectTopic),
    /// Says whose something is.
    HandOver(HandOver),
    /// Deletes a topic that left the manifest, with all that is in it.
    DeleteTopic(DeleteTopic),
    /// Deletes a subject that left the manifest. Its schemas stay readable by their ids.
    DeleteSubject(DeleteSubject),
    /// Deletes the newest version of a subject. Its schema stays readable by its id.
    DeleteVersion(DeleteVersion),
}

/// A topic that comes into being.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateTopic {
    /// Its name.
    pub topic: TopicName,
    /// The number of partitions.
    pub partitions: u32,
    /// The number of replicas of each.
    pub replication_factor: u32,
    /// Its overrides.
    pub config: BTreeMap<String, String>,
}

/// A topic that gets more partitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddPartitions {
    /// Its name.
    pub topic: TopicName,
    /// The number of partitions that it has.
    pub before: u32,
    /// The number that it shall have; more than `before`.
    pub after: u32,
}

/// A topic whose overrides change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlterConfig {
    /// Its name.
    pub topic: TopicName,
    /// The overrides by key; keys that stay are not here.
    pub config: BTreeMap<String, Override>,
}

/// A topic that gets what its earlier name has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyRecords {
    /// Its name.
    pub topic: TopicName,
    /// Its earlier name.
    pub from: TopicName,
    /// How many records are left to copy, about.
    pub records: u64,
    /// Where the old partitions end. Where they end elsewhere later, somebody still writes them.
    pub ends: Vec<i64>,
    /// The groups that have a position in the old topic.
    pub groups: Vec<String>,
}

/// A subject whose compatibility level changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetCompatibility {
    /// The subject.
    pub subject: Subject,
    /// Its own level; the registry's default if absent.
    pub before: Option<Level>,
    /// The level that it shall have; back to the registry's default if absent.
    pub after: Option<Level>,
    /// Whether this comes before the subject's schema (looser) or after it (stricter).
    pub order: CompatibilityOrder,
}

/// A subject whose other settings change: `compatibilityPolicy`, `compatibilityGroup`, `normalize`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigureSubject {
    /// The subject.
    pub subject: Subject,
    /// The settings by Confluent's names; those that stay are not here.
    pub config: BTreeMap<String, Override>,
}

/// A subject whose mode changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetMode {
    /// The subject.
    pub subject: Subject,
    /// Its own mode; that of its context if absent.
    pub before: Option<String>,
    /// The mode that it shall have.
    pub after: Mode,
}

/// A subject that gets a new version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterSchema {
    /// The subject.
    pub subject: Subject,
    /// The newest version that it has.
    pub before: Option<Registered>,
    /// The text to register.
    pub schema: String,
    /// The rest of what is registered, where there is more than an Avro text.
    #[serde(flatten)]
    pub contract: Contract,
    /// The partitioning subject that this plan has to register first, to pin the id of the newest version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pinned_by: Option<Subject>,
}

/// What is registered beside the text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contract {
    /// How the text is written.
    #[serde(default = "avro", skip_serializing_if = "is_avro")]
    pub format: Format,
    /// What the text refers to, in its order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<PlannedReference>,
    /// What is stored beside it; left as it is if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// What serializers do; left as it is if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleSet>,
    /// Whether the registry shall normalise the text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
}

/// A name in a text and the version that it means.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedReference {
    /// The name in the text.
    pub name: String,
    /// The subject.
    pub subject: Subject,
    /// Its version; absent where this plan registers it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
}

/// A topic whose protection changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtectTopic {
    /// Its name.
    pub topic: TopicName,
    /// Whether it shall never be deleted.
    pub protected: bool,
}

/// Something that this manifest takes or gives up. The thing itself stays as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandOver {
    /// What it is.
    pub claimed: Claimed,
    /// The manifest whose it was; nobody's if absent.
    pub before: Option<String>,
    /// The manifest whose it shall be; nobody's if absent.
    pub after: Option<String>,
}

/// A topic that goes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteTopic {
    /// Its name.
    pub topic: String,
    /// How many records go with it, about.
    pub records: u64,
    /// Whether something is lost with it, and somebody has accepted that.
    pub accepted: bool,
}

/// A subject that goes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteSubject {
    /// Its name.
    pub subject: Subject,
}

/// A version of a subject that goes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteVersion {
    /// The subject.
    pub subject: Subject,
    /// The version.
    pub version: u32,
}

/// A value of an override before and after; absent means that the broker's default applies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Override {
    /// What it is.
    pub before: Option<String>,
    /// What it shall be.
    pub after: Option<String>,
    /// What holds where one of the two is absent, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
}

/// When a subject's level changes, seen from its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CompatibilityOrder {
    /// Before it: the level gets looser, or neither looser nor stricter.
    BeforeSchema,
    /// After it: the level gets stricter.
    AfterSchema,
}

/// Steps of one phase do not depend on each other; a phase runs after the one before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    CreateTopics,
    AddPartitions,
    MoveReplicas,
    AlterConfigs,
    GrantRights,
    SetQuotas,
    SetUsers,
    OpenSubjects,
    LoosenCompatibility,
    ConfigureSubjects,
    RegisterSchemas,
    TightenCompatibility,
    CloseSubjects,
    CopyRecords,
    DeleteUsers,
    RevokeRights,
    DeleteQuotas,
    WriteNotes,
    DeleteTopics,
    DeleteSubjects,
}

impl Change {
    /// Whether something comes into being, as opposed to being changed.
    pub(crate) fn adds(&self) -> bool {
        match self {
            Self::CreateTopic(_) | Self::GrantRight(_) => true,
            Self::RegisterSchema(change) => change.before.is_none(),
            Self::SetUser(change) => change.adds(),
            Self::SetQuota(change) => change.adds(),
            _ => false,
        }
    }

    /// Whether nothing changes but what the cluster remembers.
    pub(crate) fn is_note(&self) -> bool {
        matches!(self, Self::ProtectTopic(_) | Self::HandOver(_))
    }

    /// Whether a topic that is there gets other partitions, replicas or settings.
    pub(super) fn alters_topic(&self) -> bool {
        matches!(self, Self::AddPartitions(_) | Self::Replicas(_) | Self::AlterConfig(_))
    }

    /// Whether something goes.
    pub(crate) fn destroys(&self) -> bool {
        match self {
            Self::RevokeRight(_) | Self::DeleteTopic(_) | Self::DeleteSubject(_) | Self::DeleteVersion(_) => true,
            Self::SetUser(change) => change.destroys(),
            Self::SetQuota(change) => change.destroys(),
            _ => false,
        }
    }

    /// Whether this is the same change. What one of the two does not tell, such as one that an older version planned, is
    /// not compared.
    pub(super) fn is_covered_by(&self, other: &Self) -> bool {
        if let (Self::DeleteTopic(one), Self::DeleteTopic(other)) = (self, other) {
            return one.topic == other.topic && (other.accepted || !one.accepted);
        }
        if let (Self::CopyRecords(one), Self::CopyRecords(other)) = (self, other) {
            return (&one.topic, &one.from, &one.ends) == (&other.topic, &other.from, &other.ends);
        }
        if let (Self::Replicas(one), Self::Replicas(other)) = (self, other) {
            return one.is_covered_by(other);
        }
        let (Self::AlterConfig(one), Self::AlterConfig(other)) = (self, other) else { return self == other };
        let is_covered = |(key, value): (&String, &Override)| {
            other.config.get(key).is_some_and(|other| {
                (&value.before, &value.after) == (&other.before, &other.after)
                    && value.default.as_ref().zip(other.default.as_ref()).is_none_or(|(one, other)| one == other)
            })
        };
        one.topic == other.topic && one.config.len() == other.config.len() && one.config.iter().all(is_covered)
    }

    pub(crate) fn phase(&self) -> Phase {
        match self {
            Self::CreateTopic(_) => Phase::CreateTopics,
            Self::AddPartitions(_) => Phase::AddPartitions,
            Self::Replicas(_) => Phase::MoveReplicas,
            Self::AlterConfig(_) => Phase::AlterConfigs,
            Self::CopyRecords(_) => Phase::CopyRecords,
            Self::SetCompatibility(level) => match level.order {
                CompatibilityOrder::BeforeSchema => Phase::LoosenCompatibility,
                CompatibilityOrder::AfterSchema => Phase::TightenCompatibility,
            },
            Self::ConfigureSubject(_) => Phase::ConfigureSubjects,
            Self::SetMode(mode) => match mode.after {
                Mode::ReadOnly => Phase::CloseSubjects,
                Mode::ReadWrite | Mode::Import => Phase::OpenSubjects,
            },
            Self::RegisterSchema(_) => Phase::RegisterSchemas,
            Self::GrantRight(_) => Phase::GrantRights,
            Self::RevokeRight(_) => Phase::RevokeRights,
            Self::SetUser(change) => {
                if change.destroys() {
                    Phase::DeleteUsers
                } else {
                    Phase::SetUsers
                }
            }
            Self::SetQuota(change) => {
                if change.destroys() {
                    Phase::DeleteQuotas
                } else {
                    Phase::SetQuotas
                }
            }
            Self::ProtectTopic(_) | Self::HandOver(_) => Phase::WriteNotes,
            Self::DeleteTopic(_) => Phase::DeleteTopics,
            Self::DeleteSubject(_) | Self::DeleteVersion(_) => Phase::DeleteSubjects,
        }
    }

    /// What it changes.
    pub(crate) fn subject_matter(&self) -> Claimed {
        match self {
            Self::CreateTopic(CreateTopic { topic, .. })
            | Self::AddPartitions(AddPartitions { topic, .. })
            | Self::AlterConfig(AlterConfig { topic, .. })
            | Self::CopyRecords(CopyRecords { topic, .. })
            | Self::ProtectTopic(ProtectTopic { topic, .. }) => Claimed::Topic(topic.to_string()),
            Self::Replicas(change) => Claimed::Topic(change.topic().to_owned()),
            Self::DeleteTopic(DeleteTopic { topic, .. }) => Claimed::Topic(topic.clone()),
            Self::SetCompatibility(SetCompatibility { subject, .. })
            | Self::ConfigureSubject(ConfigureSubject { subject, .. })
            | Self::SetMode(SetMode { subject, .. })
            | Self::RegisterSchema(RegisterSchema { subject, .. })
            | Self::DeleteVersion(DeleteVersion { subject, .. })
            | Self::DeleteSubject(DeleteSubject { subject }) => Claimed::Subject(subject.to_string()),
            Self::GrantRight(right) | Self::RevokeRight(right) => Claimed::Right(right.clone()),
            Self::SetUser(SetUser { user, .. }) => Claimed::User(user.clone()),
            Self::SetQuota(SetQuota { clients, .. }) => Claimed::Quota(clients.clone()),
            Self::HandOver(HandOver { claimed, .. }) => claimed.clone(),
        }
    }
}

impl Default for Contract {
    fn default() -> Self {
        Self { format: avro(), references: Vec::new(), metadata: None, rules: None, normalize: None }
    }
}

fn avro() -> Format {
    Format::Avro
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_avro(format: &Format) -> bool {
    *format == Format::Avro
}
