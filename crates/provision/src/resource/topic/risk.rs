//! Assesses changes, renames and deletions of topics.
//!
//! A rename is assessed as a change from the old topic's configs to those of the new one, because copies keep their
//! timestamps.

pub(crate) mod configs;

use std::collections::BTreeMap;

use self::configs::ConfigTransition;
use super::diff::overrides;
use super::model::{AlterConfig, DesiredTopic, ObservedTopic};
use super::rename::{CopyRecords, ObservedRename};
use crate::model::risk::{Risk, RiskKind, Scope};
use crate::resource::risk::Assessor;

/// The cause of data loss that every topic deletion has.
pub(crate) const TOPIC_DELETED: &str = "the topic is deleted";

/// Settings that do not affect the copies of a rename as they affect an existing topic.
const IRRELEVANT_TO_COPIES: [&str; 2] = ["message.timestamp.type", "remote.storage.enable"];

/// The risks of adding partitions to a topic whose records have keys.
pub const KEYS_MOVE: [&str; 2] = [
    "New records of a key may go to a different partition than its old ones.",
    "Per-key ordering breaks at that point, and the partitioned state of services no longer matches the keys.",
];

pub(crate) fn added_partitions() -> Vec<Risk> {
    KEYS_MOVE.map(Risk::disruption).into()
}

impl<'a> Assessor<'a> {
    pub(crate) fn config_change(&self, change: &AlterConfig) -> Vec<Risk> {
        let topic = self.observed.topics.get(change.topic.as_str());
        topic.map_or_default(|topic| ConfigTransition { topic, changed: &change.config }.risks())
    }

    pub(crate) fn copy(&self, change: &CopyRecords) -> Vec<Risk> {
        let Some(rename) = self.observed.renames.get(change.topic.as_str()) else { return Vec::new() };
        let risks = setting_risks(&rename.old, &self.config_after(change.topic.as_str()));
        let introduce = |risk: Risk| {
            let text = format!("The settings differ from those of `{}`. {}", change.from, risk.text);
            Risk { text, ..risk }
        };
        risks.into_iter().map(introduce).collect()
    }

    pub(crate) fn deletion(&self, topic: &str) -> Vec<Risk> {
        let seen = self.uses.get(topic).cloned().unwrap_or_default();
        let text = seen.loss().map_or_default(|loss| format!("The topic is deleted permanently: {loss}."));
        let mut risks = vec![Risk::data_loss(TOPIC_DELETED.into(), Scope::Topic, text)];
        let groups = seen.readers.iter().map(|reader| format!("group `{}` has read it", reader.group));
        risks.extend(groups.map(|cause| Risk::data_loss(cause, Scope::Topic, "")));
        if let Some((new, rename)) = self.rename_of(topic) {
            let shorter = shorter_retention(&rename.old, &self.config_after(new));
            let why = shorter.or_else(|| (rename.deleted_copies > 0).then(|| "copies were deleted from it".to_owned()));
            risks.extend(why.map(|why| {
                let text = format!("This can be the only copy of some records: topic `{new}` may lack them ({why}).");
                let verb = if rename.deleted_copies > 0 { "lacks" } else { "may lack" };
                Risk::data_loss(format!("topic `{new}` {verb} some of its records"), Scope::Topic, text)
            }));
        }
        risks
    }

    /// The new name of a topic, with the state of the rename.
    pub(crate) fn rename_of(&self, old: &str) -> Option<(&'a String, &'a ObservedRename)> {
        self.observed.renames.iter().find(|(_, rename)| rename.from == old)
    }
}

/// Why a topic with these overrides would delete records that `old` retains.
pub(super) fn shorter_retention(old: &ObservedTopic, config: &BTreeMap<String, String>) -> Option<String> {
    setting_risks(old, config).into_iter().find_map(|risk| match risk.kind {
        RiskKind::DataLoss { cause, .. } => Some(cause),
        RiskKind::Lockout { .. } | RiskKind::Disruption => None,
    })
}

fn setting_risks(old: &ObservedTopic, config: &BTreeMap<String, String>) -> Vec<Risk> {
    if old.withheld {
        let text =
            "This principal lacks DescribeConfigs on the old topic, so the new one may delete records that it retains.";
        return vec![Risk::data_loss("the settings of the old topic cannot be read".into(), Scope::Any, text)];
    }
    let ObservedTopic { partitions, replication_factor, .. } = *old;
    let new = DesiredTopic { partitions, keeps_partitions: true, replication_factor, config: config.clone() };
    let mut changed = overrides(&new, old);
    changed.retain(|key, _| !IRRELEVANT_TO_COPIES.contains(&key.as_str()));
    ConfigTransition { topic: old, changed: &changed }.risks()
}
