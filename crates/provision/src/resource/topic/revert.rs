//! The inverse of each change to a topic.

use super::model::{AlterConfig, CreateTopic, DeleteTopic, ProtectTopic};
use crate::model::config::swapped;
use crate::resource::change::Change;
use crate::resource::ownership::Claim;
use crate::resource::revert::{Reversal, RevertState, compared_settings, missing};
use crate::resource::state::Observed;

pub(crate) fn creation(change: &CreateTopic) -> Reversal {
    Reversal::by(Change::DeleteTopic(DeleteTopic { topic: change.topic.to_string(), records: 0, accepted: false }))
}

pub(crate) fn added_partitions() -> Reversal {
    Reversal::never("Kafka cannot remove partitions.")
}

pub(crate) fn config(AlterConfig { topic, config }: &AlterConfig) -> Reversal {
    Reversal::by(Change::AlterConfig(AlterConfig { topic: topic.clone(), config: swapped(config) }))
}

/// A copy needs no reversal: the old topic is unchanged, and the copies are deleted with the new topic.
pub(crate) fn copy() -> Reversal {
    Reversal { by: None, lost: None }
}

pub(crate) fn protection(ProtectTopic { topic, protected }: &ProtectTopic) -> Reversal {
    Reversal::by(Change::ProtectTopic(ProtectTopic { topic: topic.clone(), protected: !protected }))
}

pub(crate) fn deletion(change: &DeleteTopic, claim: Option<&Claim>) -> Reversal {
    Reversal {
        by: recreation(&change.topic, claim).map(Change::CreateTopic),
        lost: Some("The topic's records and committed offsets cannot be restored."),
    }
}

pub(crate) fn check_creation(change: CreateTopic, observed: &Observed) -> RevertState {
    if observed.topics.contains_key(change.topic.as_str()) {
        return RevertState::Blocked("it has been recreated".into());
    }
    RevertState::Pending(Change::CreateTopic(change))
}

pub(crate) fn check_config(AlterConfig { topic, config }: AlterConfig, observed: &Observed) -> RevertState {
    let Some(seen) = observed.topics.get(topic.as_str()) else { return missing() };
    let now = |key: &str| seen.config.get(key).cloned();
    compared_settings(config, now, |config| Change::AlterConfig(AlterConfig { topic, config }))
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
