//! Lists every kind of change, and dispatches each operation on a change to the folder of its resource.
//!
//! The compiler finds the matches that a new variant must extend, except those of `adds` and `destroys`. `api` exports
//! every public name of this file as part of `plan`.

use serde::{Deserialize, Serialize};
use topology::internal::access::Acl;
use topology::internal::ir::Mode;

use super::ownership::Claim;
use super::revert::{Reversal, RevertState};
use super::risk::Assessor;
use super::state::Observed;
use super::step::{EXTERNAL, Step};
use super::{Claimed, acl, connector, quota, replica, subject, topic, user};
use crate::model::config::Override;
use crate::model::risk::Risk;
use crate::model::run::Outcome;
use crate::text::{Paint, arrow, attributes, line, sign};

pub use super::connector::model::{ConnectorDefinition, ConnectorValue, SetConnector};
pub use super::connector::snapshot::model::SnapshotTables;
pub use super::quota::model::{LimitChange, SetQuota};
pub use super::replica::model::{
    CancelReassignment, ElectLeaders, ElectedLeader, LiftThrottle, Reassign, ReassignedPartition, ReplicaChange,
};
pub use super::subject::model::{
    CompatibilityOrder, ConfigureSubject, Contract, DeleteSubject, DeleteVersion, PlannedReference, RegisterSchema,
    SetCompatibility, SetMode,
};
pub use super::topic::model::{AddPartitions, AlterConfig, CreateTopic, DeleteTopic, ProtectTopic};
pub use super::topic::rename::CopyRecords;
pub use super::user::model::SetUser;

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
    /// Creates an ACL, as Kafka's CreateAcls does.
    GrantRight(Acl),
    /// Deletes an ACL, as Kafka's DeleteAcls does.
    RevokeRight(Acl),
    /// Creates, updates or deletes a SCRAM user.
    SetUser(SetUser),
    /// Sets and removes the limits of a client quota, together.
    SetQuota(SetQuota),
    /// Creates, updates, restarts or deletes a Kafka Connect connector.
    SetConnector(SetConnector),
    /// Copies tables of a source into their topics, and deletes the rows that only the topics have.
    SnapshotTables(SnapshotTables),
    /// Enables or disables the deletion protection of a topic.
    ProtectTopic(ProtectTopic),
    /// Changes the owner of a resource.
    HandOver(HandOver),
    /// Deletes a topic that was removed from the manifest, with all its records.
    DeleteTopic(DeleteTopic),
    /// Deletes a subject that was removed from the manifest. Its schemas stay readable by their ids, unless the step
    /// is [irreversible](Step::irreversible), which deletes them permanently.
    DeleteSubject(DeleteSubject),
    /// Deletes the newest version of a subject. Its schema stays readable by its id.
    DeleteVersion(DeleteVersion),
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
    DeleteConnectors,
    SetConnectors,
    DeleteUsers,
    DeleteAcls,
    DeleteQuotas,
    UpdateOwnership,
    DeleteTopics,
    DeleteSubjects,
    SnapshotTables,
}

impl Change {
    /// Whether the change creates a resource.
    pub(crate) fn adds(&self) -> bool {
        match self {
            Self::CreateTopic(_) | Self::GrantRight(_) => true,
            Self::RegisterSchema(change) => change.before.is_none(),
            Self::SetUser(change) => change.adds(),
            Self::SetQuota(change) => change.adds(),
            Self::SetConnector(change) => change.adds(),
            _ => false,
        }
    }

    /// Whether the change affects only an ownership record.
    pub(crate) fn is_ownership_only(&self) -> bool {
        matches!(self, Self::ProtectTopic(_) | Self::HandOver(_))
    }

    /// Whether the change alters the partitions, replicas or configs of an existing topic.
    pub(crate) fn alters_topic(&self) -> bool {
        matches!(self, Self::AddPartitions(_) | Self::Replicas(_) | Self::AlterConfig(_))
    }

    /// Whether the change deletes a resource.
    pub(crate) fn destroys(&self) -> bool {
        match self {
            Self::RevokeRight(_) | Self::DeleteTopic(_) | Self::DeleteSubject(_) | Self::DeleteVersion(_) => true,
            Self::SetUser(change) => change.destroys(),
            Self::SetQuota(change) => change.destroys(),
            Self::SetConnector(change) => change.destroys(),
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
        if let (Self::SnapshotTables(one), Self::SnapshotTables(other)) = (self, other) {
            return one.is_covered_by(other);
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
            Self::SetConnector(change) if change.destroys() => Phase::DeleteConnectors,
            Self::SetConnector(_) => Phase::SetConnectors,
            Self::SnapshotTables(_) => Phase::SnapshotTables,
            Self::ProtectTopic(_) | Self::HandOver(_) => Phase::UpdateOwnership,
            Self::DeleteTopic(_) => Phase::DeleteTopics,
            Self::DeleteSubject(_) | Self::DeleteVersion(_) => Phase::DeleteSubjects,
        }
    }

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
            Self::SetConnector(SetConnector { connector, .. })
            | Self::SnapshotTables(SnapshotTables { connector, .. }) => Claimed::Connector(connector.clone()),
            Self::HandOver(HandOver { claimed, .. }) => claimed.clone(),
        }
    }

    /// The risks of this change on its own. ACL changes depend on each other, so `acl::risk` assesses them as a set.
    pub(crate) fn risks(&self, assessor: &Assessor<'_>) -> Vec<Risk> {
        match self {
            Self::AddPartitions(_) => topic::risk::added_partitions(),
            Self::AlterConfig(change) => assessor.config_change(change),
            Self::Replicas(ReplicaChange::Reassign(change)) => assessor.reassignment(change),
            Self::Replicas(ReplicaChange::Cancel(change)) => assessor.cancellation(change),
            Self::CopyRecords(change) => assessor.copy(change),
            Self::DeleteTopic(change) => assessor.deletion(&change.topic),
            Self::SetUser(change) => Vec::from_iter(user::risk::lockout(change, assessor.observed)),
            Self::SetConnector(change) => connector::risk::risks(change),
            Self::SnapshotTables(change) => connector::snapshot::step::risks(change),
            Self::SetMode(change) => Vec::from_iter(subject::risk::mode(change)),
            Self::CreateTopic(_)
            | Self::Replicas(ReplicaChange::LiftThrottle(_) | ReplicaChange::ElectLeaders(_))
            | Self::SetCompatibility(_)
            | Self::ConfigureSubject(_)
            | Self::RegisterSchema(_)
            | Self::GrantRight(_)
            | Self::RevokeRight(_)
            | Self::SetQuota(_)
            | Self::ProtectTopic(_)
            | Self::HandOver(_)
            | Self::DeleteSubject(_)
            | Self::DeleteVersion(_) => Vec::new(),
        }
    }

    /// The inverse of this change. `claim` is the ownership record that the resource had before the change.
    pub(crate) fn reversal(&self, claim: Option<&Claim>) -> Reversal {
        match self {
            Self::CreateTopic(change) => topic::revert::creation(change),
            Self::AddPartitions(_) => topic::revert::added_partitions(),
            Self::AlterConfig(change) => topic::revert::config(change),
            Self::CopyRecords(_) => topic::revert::copy(),
            Self::ProtectTopic(change) => topic::revert::protection(change),
            Self::DeleteTopic(change) => topic::revert::deletion(change, claim),
            Self::Replicas(change) => replica::revert::reversal(change),
            Self::SetCompatibility(change) => subject::revert::compatibility(change),
            Self::ConfigureSubject(change) => subject::revert::config(change),
            Self::SetMode(change) => subject::revert::mode(change),
            Self::RegisterSchema(change) => subject::revert::registration(change),
            Self::DeleteSubject(_) | Self::DeleteVersion(_) => subject::revert::deletion(),
            Self::GrantRight(acl) => acl::revert::creation(acl),
            Self::RevokeRight(acl) => acl::revert::deletion(acl),
            Self::SetUser(change) => user::revert::reversal(change),
            Self::SetQuota(change) => quota::revert::reversal(change),
            Self::SetConnector(change) => connector::revert::reversal(change),
            Self::SnapshotTables(_) => Reversal { by: None, lost: None },
            Self::HandOver(HandOver { claimed, before, after }) => {
                let (claimed, before, after) = (claimed.clone(), after.clone(), before.clone());
                Reversal::by(Self::HandOver(HandOver { claimed, before, after }))
            }
        }
    }

    /// What can go wrong because this change reverts another.
    pub(crate) fn risk_as_undo(&self) -> Option<&'static str> {
        if let Self::SetConnector(change) = self { connector::revert::risk(change) } else { None }
    }

    /// Checks this change, which is the [`Self::reversal`] of `done`, against the current state of its resource.
    pub(crate) fn revert_state(self, done: &Self, observed: &Observed) -> RevertState {
        match self {
            Self::CreateTopic(change) => topic::revert::check_creation(change, observed),
            Self::AlterConfig(change) => topic::revert::check_config(change, observed),
            Self::Replicas(ReplicaChange::Reassign(change)) => replica::revert::check(change, observed),
            Self::SetCompatibility(change) => subject::revert::check_compatibility(&change, observed),
            Self::ConfigureSubject(change) => subject::revert::check_config(change, observed),
            Self::SetMode(change) => subject::revert::check_mode(&change, observed),
            Self::DeleteSubject(DeleteSubject { subject }) | Self::DeleteVersion(DeleteVersion { subject, .. }) => {
                subject::revert::check_deletion(subject, done, observed)
            }
            Self::GrantRight(acl) => acl::revert::check_creation(acl, observed),
            Self::RevokeRight(acl) => acl::revert::check_deletion(acl, observed),
            Self::SetUser(change) => user::revert::check(&change, observed),
            Self::SetQuota(change) => quota::revert::check(&change, observed),
            Self::SetConnector(change) => connector::revert::check(&change, observed),
            // The engine checks the first three against the ownership records. The others are never a reversal.
            Self::DeleteTopic(_)
            | Self::ProtectTopic(_)
            | Self::HandOver(_)
            | Self::Replicas(_)
            | Self::AddPartitions(_)
            | Self::CopyRecords(_)
            | Self::SnapshotTables(_)
            | Self::RegisterSchema(_) => RevertState::Pending(self),
        }
    }

    /// An outcome of this change as a run stores it.
    pub(crate) fn recorded(&self, outcome: &Outcome) -> Outcome {
        match self {
            Self::SetConnector(_) | Self::SnapshotTables(_) => connector::redaction::recorded(outcome),
            _ => outcome.clone(),
        }
    }
}

impl Step {
    /// Appends the lines that show the change of this step, without its risks.
    pub(crate) fn render_change(&self, text: &mut String, paint: Paint) {
        match &self.change {
            Change::CreateTopic(change) => topic::render::creation(text, change, paint),
            Change::AddPartitions(change) => topic::render::added_partitions(text, change, paint),
            Change::AlterConfig(change) => topic::render::config(text, change, paint),
            Change::CopyRecords(change) => topic::render::copy(text, change, paint),
            Change::ProtectTopic(change) => topic::render::protection(text, change, paint),
            Change::Replicas(change) => replica::render::write(text, change, paint),
            Change::SetCompatibility(change) => subject::render::compatibility(text, change, paint),
            Change::ConfigureSubject(change) => subject::render::config(text, change, paint),
            Change::SetMode(change) => subject::render::mode(text, change, paint),
            Change::RegisterSchema(change) => subject::render::registration(text, self, change, paint),
            Change::DeleteVersion(change) => subject::render::version_deletion(text, self, change, paint),
            Change::SetUser(change) => user::render::write(text, self, change, paint),
            Change::SetQuota(change) => quota::render::write(text, self, change, paint),
            Change::SetConnector(change) => connector::render::write(text, self, change, paint),
            Change::SnapshotTables(change) => connector::snapshot::step::write(text, change, paint),
            // These changes have no attributes, so the resource and the reason describe them.
            change @ (Change::GrantRight(_)
            | Change::RevokeRight(_)
            | Change::DeleteTopic(_)
            | Change::DeleteSubject(_)) => {
                line(text, 0, format!("{} {}", sign(change.adds(), change.destroys(), paint), change.resource()));
                line(text, 4, &self.reason);
            }
            Change::HandOver(HandOver { claimed, before, after }) => {
                line(text, 0, format!("{} {claimed}", paint.change("~")));
                let shown = |manifest: &Option<String>| manifest.clone().unwrap_or_else(|| "(none)".into());
                attributes(text, [("manifest", arrow(&shown(before), &shown(after)))]);
                if before.is_some() && (after.is_some() || self.reason == EXTERNAL) {
                    line(text, 4, &self.reason);
                }
            }
        }
    }
}
