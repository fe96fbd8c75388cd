//! Defines the inverse of each kind of change, if it has one.
//!
//! This module does not look at a cluster; `undo` checks the current state.

use super::change::{
    AlterConfig, Change, CompatibilityOrder, ConfigureSubject, CreateTopic, DeleteSubject, DeleteTopic, DeleteVersion,
    HandOver, LimitChange, Override, ProtectTopic, RegisterSchema, SetCompatibility, SetMode, SetQuota, SetUser,
};
use super::{Reassign, ReassignedPartition, ReplicaChange};
use crate::claims::Claim;
use std::collections::BTreeMap;
use topology::ir::{Mode, Usage};

/// The inverse of a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reversal {
    /// The change that restores the previous state, if there is one.
    pub(crate) by: Option<Change>,
    /// A sentence about what cannot be restored.
    pub(crate) lost: Option<&'static str>,
}

impl Reversal {
    fn by(change: Change) -> Self {
        Self { by: Some(change), lost: None }
    }

    fn never(lost: &'static str) -> Self {
        Self { by: None, lost: Some(lost) }
    }
}

impl Change {
    /// The inverse of this change. `claim` is the ownership record that the resource had before the change.
    pub(crate) fn reversal(&self, claim: Option<&Claim>) -> Reversal {
        match self {
            Self::CreateTopic(CreateTopic { topic, .. }) => {
                let topic = topic.to_string();
                Reversal::by(Self::DeleteTopic(DeleteTopic { topic, records: 0, accepted: false }))
            }
            Self::AddPartitions(_) => Reversal::never("Kafka cannot remove partitions."),
            Self::Replicas(ReplicaChange::Reassign(change)) => {
                Reversal::by(Self::Replicas(ReplicaChange::Reassign(moved_back(change))))
            }
            Self::Replicas(_) => Reversal::never("Leader elections and cancelled reassignments are not reverted."),
            Self::AlterConfig(AlterConfig { topic, config }) => {
                Reversal::by(Self::AlterConfig(AlterConfig { topic: topic.clone(), config: swapped(config) }))
            }
            // The old topic is as it was, and the copies go with the new one.
            Self::CopyRecords(_) => Reversal { by: None, lost: None },
            Self::SetCompatibility(SetCompatibility { subject, before, after, order }) => {
                let order = match order {
                    CompatibilityOrder::BeforeSchema => CompatibilityOrder::AfterSchema,
                    CompatibilityOrder::AfterSchema => CompatibilityOrder::BeforeSchema,
                };
                let (subject, before, after) = (subject.clone(), *after, *before);
                Reversal::by(Self::SetCompatibility(SetCompatibility { subject, before, after, order }))
            }
            Self::ConfigureSubject(ConfigureSubject { subject, config }) => {
                let config = swapped(config);
                Reversal::by(Self::ConfigureSubject(ConfigureSubject { subject: subject.clone(), config }))
            }
            Self::SetMode(SetMode { subject, before, after }) => match before.as_deref().and_then(mode) {
                Some(mode) => {
                    let (subject, before) = (subject.clone(), Some(after.as_str().to_owned()));
                    Reversal::by(Self::SetMode(SetMode { subject, before, after: mode }))
                }
                None => Reversal::never("The subject inherited its mode before, and keeps the mode that is set now."),
            },
            Self::RegisterSchema(RegisterSchema { subject, before: None, .. }) => {
                Reversal::by(Self::DeleteSubject(DeleteSubject { subject: subject.clone() }))
            }
            Self::RegisterSchema(RegisterSchema { subject, before: Some(before), .. }) => {
                let version = before.version + 1;
                Reversal::by(Self::DeleteVersion(DeleteVersion { subject: subject.clone(), version }))
            }
            Self::GrantRight(right) => Reversal::by(Self::RevokeRight(right.clone())),
            Self::RevokeRight(right) => Reversal::by(Self::GrantRight(right.clone())),
            Self::SetUser(change) if change.adds() => {
                let (user, earlier, credentials) = (change.user.clone(), change.credentials.clone(), [].into());
                Reversal::by(Self::SetUser(SetUser { user, earlier, credentials, password: None, revision: None }))
            }
            Self::SetUser(_) => Reversal::never("The old password cannot be read, so it cannot be restored."),
            Self::SetQuota(SetQuota { clients, limits }) => {
                let swap = |(usage, limit): (&Usage, &LimitChange)| {
                    (*usage, LimitChange { before: limit.after, after: limit.before })
                };
                Reversal::by(Self::SetQuota(SetQuota {
                    clients: clients.clone(),
                    limits: limits.iter().map(swap).collect(),
                }))
            }
            Self::ProtectTopic(ProtectTopic { topic, protected }) => {
                Reversal::by(Self::ProtectTopic(ProtectTopic { topic: topic.clone(), protected: !protected }))
            }
            Self::HandOver(HandOver { claimed, before, after }) => {
                let (claimed, before, after) = (claimed.clone(), after.clone(), before.clone());
                Reversal::by(Self::HandOver(HandOver { claimed, before, after }))
            }
            Self::DeleteTopic(DeleteTopic { topic, .. }) => Reversal {
                by: recreation(topic, claim).map(Self::CreateTopic),
                lost: Some("The topic's records and committed offsets cannot be restored."),
            },
            Self::DeleteSubject(_) | Self::DeleteVersion(_) => Reversal::never(
                "Deleted versions cannot be restored: a schema that is registered again gets a new version.",
            ),
        }
    }
}

/// Recreates a topic with its last applied settings, if they are known.
fn recreation(name: &str, claim: Option<&Claim>) -> Option<CreateTopic> {
    let was = claim?.topic.as_ref()?;
    Some(CreateTopic {
        topic: name.parse().ok()?,
        partitions: was.partitions,
        replication_factor: was.replication_factor,
        config: was.config.clone(),
    })
}

/// Moves the replicas back to their previous brokers. A temporary `min.insync.replicas` depends on the cluster's state,
/// and is added later.
fn moved_back(change: &Reassign) -> Reassign {
    let back = |moved: &ReassignedPartition| {
        let ReassignedPartition { partition, before, after, .. } = moved.clone();
        ReassignedPartition { partition, before: after, after: before, bytes: None }
    };
    Reassign {
        topic: change.topic.clone(),
        before: change.after,
        after: change.before,
        partitions: change.partitions.iter().map(back).collect(),
        min_in_sync: None,
        throttle: None,
    }
}

fn swapped(config: &BTreeMap<String, Override>) -> BTreeMap<String, Override> {
    let swap = |value: &Override| {
        let Override { before, after, default } = value.clone();
        Override { before: after, after: before, default }
    };
    config.iter().map(|(key, value)| (key.clone(), swap(value))).collect()
}

fn mode(name: &str) -> Option<Mode> {
    [Mode::ReadWrite, Mode::ReadOnly, Mode::Import].into_iter().find(|mode| mode.as_str() == name)
}
