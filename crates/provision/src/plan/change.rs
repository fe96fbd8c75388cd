//! The changes that steps make, as plain data: one type for each kind, with the state before and after.
//!
//! A new kind needs a type here, a variant of [`Change`], a file under `plan` that detects it, a file under `apply`
//! that executes it, and its inverse in `reversal`. The crate does not compile until all of them handle it.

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

/// The change that a step makes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
#[expect(clippy::large_enum_variant, reason = "a plan has few steps, and most of the large ones register a schema")]
pub enum Change {
    /// Creates a topic.
    CreateTopic(CreateTopic),
    /// Adds partitions to a topic.
    AddPartitions(AddPartitions),
    /// Reassigns the partitions of a topic, or elects their leaders.
    Replicas(ReplicaChange),
    /// Sets and resets overrides of a topic, together.
    AlterConfig(AlterConfig),
    /// Copies the records of a topic to its new name, and translates the committed offsets of its groups.
    CopyRecords(CopyRecords),
    /// Sets or resets a subject's compatibility level.
    SetCompatibility(SetCompatibility),
    /// Sets and resets other settings of a subject, together.
    ConfigureSubject(ConfigureSubject),
    /// Sets a subject's mode.
    SetMode(SetMode),
    /// Registers a schema as the newest version of a subject.
    RegisterSchema(RegisterSchema),
    /// Creates an ACL.
    GrantRight(ObservedRight),
    /// Deletes an ACL.
    RevokeRight(ObservedRight),
    /// Creates, updates or deletes a SCRAM user.
    SetUser(SetUser),
    /// Sets and removes the limits of a client quota, together.
    SetQuota(SetQuota),
    /// Enables or disables the deletion protection of a topic.
    ProtectTopic(ProtectTopic),
    /// Changes the owner of a resource.
    HandOver(HandOver),
    /// Deletes a topic that was removed from the manifest, with all its records.
    DeleteTopic(DeleteTopic),
    /// Deletes a subject that was removed from the manifest. Its schemas stay readable by their ids.
    DeleteSubject(DeleteSubject),
    /// Deletes the newest version of a subject. Its schema stays readable by its id.
    DeleteVersion(DeleteVersion),
}

/// A topic to create.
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

/// A renamed topic that receives the records of its old topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyRecords {
    /// Its name.
    pub topic: TopicName,
    /// Its earlier name.
    pub from: TopicName,
    /// The approximate number of records that remain to be copied.
    pub records: u64,
    /// The end offsets of the old partitions. If they change later, a producer is still writing.
    pub ends: Vec<i64>,
    /// The groups that have committed offsets for the old topic.
    pub groups: Vec<String>,
}

/// A subject whose compatibility level changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetCompatibility {
    /// The subject.
    pub subject: Subject,
    /// The current subject-level setting; the registry's default if absent.
    pub before: Option<Level>,
    /// The new level; the registry's default if absent.
    pub after: Option<Level>,
    /// Whether this comes before the subject's schema (looser) or after it (stricter).
    pub order: CompatibilityOrder,
}

/// A subject whose other settings change: `compatibilityPolicy`, `compatibilityGroup`, `normalize`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigureSubject {
    /// The subject.
    pub subject: Subject,
    /// The changed settings, by their Confluent names.
    pub config: BTreeMap<String, Override>,
}

/// A subject whose mode changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetMode {
    /// The subject.
    pub subject: Subject,
    /// The current subject-level mode; that of its context if absent.
    pub before: Option<String>,
    /// The new mode.
    pub after: Mode,
}

/// A subject that gets a new version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterSchema {
    /// The subject.
    pub subject: Subject,
    /// The current latest version.
    pub before: Option<Registered>,
    /// The schema to register.
    pub schema: String,
    /// The format, references, metadata and rules, unless it is a plain Avro schema.
    #[serde(flatten)]
    pub contract: Contract,
    /// The partitioning subject that this plan has to register first, to pin the id of the newest version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pinned_by: Option<Subject>,
}

/// Everything that is registered together with a schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contract {
    /// The schema format.
    #[serde(default = "avro", skip_serializing_if = "is_avro")]
    pub format: Format,
    /// The schema references, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<PlannedReference>,
    /// The schema metadata; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// The rule set; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleSet>,
    /// Whether the registry should normalize the schema.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
}

/// A reference from a schema to a version of another subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedReference {
    /// The name that the referencing schema uses.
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
    /// Whether the topic is protected from deletion afterwards.
    pub protected: bool,
}

/// A resource that this manifest adopts or releases. The resource itself is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandOver {
    /// The resource.
    pub claimed: Claimed,
    /// The previous owner, if any.
    pub before: Option<String>,
    /// The new owner, if any.
    pub after: Option<String>,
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

/// A subject to delete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteSubject {
    /// Its name.
    pub subject: Subject,
}

/// A version of a subject to delete.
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
    /// The current value.
    pub before: Option<String>,
    /// The new value.
    pub after: Option<String>,
    /// The default that applies where `before` or `after` is absent, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
}

/// When a subject's compatibility level changes, relative to the registration of its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CompatibilityOrder {
    /// Before it: the level gets looser, or neither looser nor stricter.
    BeforeSchema,
    /// After it: the level gets stricter.
    AfterSchema,
}

/// The execution order of steps. Steps of one phase do not depend on each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    CreateTopics,
    AddPartitions,
    MoveReplicas,
    AlterConfigs,
    CreateAcls,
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
    DeleteAcls,
    DeleteQuotas,
    UpdateOwnership,
    DeleteTopics,
    DeleteSubjects,
}

impl Change {
    /// Whether the change creates a resource.
    pub(crate) fn adds(&self) -> bool {
        match self {
            Self::CreateTopic(_) | Self::GrantRight(_) => true,
            Self::RegisterSchema(change) => change.before.is_none(),
            Self::SetUser(change) => change.adds(),
            Self::SetQuota(change) => change.adds(),
            _ => false,
        }
    }

    /// Whether the change affects only an ownership record.
    pub(crate) fn is_ownership_only(&self) -> bool {
        matches!(self, Self::ProtectTopic(_) | Self::HandOver(_))
    }

    /// Whether the change alters the partitions, replicas or configs of an existing topic.
    pub(super) fn alters_topic(&self) -> bool {
        matches!(self, Self::AddPartitions(_) | Self::Replicas(_) | Self::AlterConfig(_))
    }

    /// Whether the change deletes a resource.
    pub(crate) fn destroys(&self) -> bool {
        match self {
            Self::RevokeRight(_) | Self::DeleteTopic(_) | Self::DeleteSubject(_) | Self::DeleteVersion(_) => true,
            Self::SetUser(change) => change.destroys(),
            Self::SetQuota(change) => change.destroys(),
            _ => false,
        }
    }

    /// Whether a review of `other` also covers this change. A field that one side lacks, as in a plan of an earlier
    /// release, is not compared.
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
            Self::GrantRight(_) => Phase::CreateAcls,
            Self::RevokeRight(_) => Phase::DeleteAcls,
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
            Self::ProtectTopic(_) | Self::HandOver(_) => Phase::UpdateOwnership,
            Self::DeleteTopic(_) => Phase::DeleteTopics,
            Self::DeleteSubject(_) | Self::DeleteVersion(_) => Phase::DeleteSubjects,
        }
    }

    /// The resource that is changed.
    pub(crate) fn resource(&self) -> Claimed {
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
