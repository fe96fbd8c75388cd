//! Records what a manifest has declared in an environment, so that `apply` knows what a later edit reverts.
//!
//! An ownership record says neither whether an ACL was declared or derived, nor who registered a version of a subject.
//! Whatever is missing here is never deleted without `--delete`. Earlier releases skip the key of this record.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::client::cluster::ownership_log::LogEntry;
use crate::resource::state::Desired;

/// The version of the stored format. Earlier releases would misread a field that is called `format_version`.
const HISTORY_FORMAT: u32 = 1;

/// How many versions of a subject are recorded, which bounds the size of the record.
const VERSIONS_KEPT: usize = 10;

/// The ACLs that a manifest has declared, and the versions that it has registered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AppliedHistory {
    /// The [`fingerprint`](super::baseline::fingerprint) of each ALLOW ACL of `grants` and `acls`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) acls: BTreeSet<u64>,
    /// The schema id of each version, by subject. The first version of a subject is omitted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) versions: BTreeMap<String, BTreeMap<u32, u32>>,
}

/// The records of all manifests by key, still serialized.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AppliedHistories(BTreeMap<Vec<u8>, Vec<u8>>);

/// The record that a plan writes, before the versions of its steps are added.
#[derive(Clone, Debug)]
pub(crate) struct PlannedHistory {
    key: Vec<u8>,
    stored: AppliedHistory,
    pub(crate) updated: AppliedHistory,
}

/// The record key: a manifest and an environment. Its stored form never changes.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Key<'a> {
    History(&'a str, &'a str),
}

#[derive(Serialize, Deserialize)]
struct Value {
    history_format: u32,
    history: AppliedHistory,
}

impl AppliedHistory {
    pub(crate) fn register(&mut self, subject: &str, version: u32, id: u32) {
        let versions = self.versions.entry(subject.to_owned()).or_default();
        versions.insert(version, id);
        if versions.len() > VERSIONS_KEPT {
            versions.pop_first();
        }
    }
}

impl AppliedHistories {
    /// Adds a record or a tombstone of the ownership topic. Returns `false` if it is of another kind.
    pub(crate) fn ingest(&mut self, key: &[u8], value: Option<&[u8]>) -> bool {
        let is_history = key.starts_with(br#"{"history":"#);
        match value {
            _ if !is_history => {}
            Some(value) => drop(self.0.insert(key.to_vec(), value.to_vec())),
            None => drop(self.0.remove(key)),
        }
        is_history
    }

    /// The history of a manifest in its environment. It is empty if the record is missing, damaged or of another format.
    pub(crate) fn of(&self, desired: &Desired) -> AppliedHistory {
        let value = key(desired).and_then(|key| serde_json::from_slice::<Value>(self.0.get(&key)?).ok());
        value.filter(|value| value.history_format == HISTORY_FORMAT).map_or_default(|value| value.history)
    }

    /// The same history, for a plan to update; `None` if the plan has no environment.
    pub(crate) fn planned(&self, desired: &Desired) -> Option<PlannedHistory> {
        let stored = self.of(desired);
        Some(PlannedHistory { key: key(desired)?, updated: stored.clone(), stored })
    }
}

impl PlannedHistory {
    /// The record or its tombstone; `None` if nothing has changed.
    pub(crate) fn into_entry(self) -> Option<LogEntry> {
        let (has_changed, is_empty) = (self.updated != self.stored, self.updated == AppliedHistory::default());
        let value = Value { history_format: HISTORY_FORMAT, history: self.updated };
        let value = || serde_json::to_vec(&value).expect("strings and numbers serialize");
        has_changed.then(|| (self.key, (!is_empty).then(value)))
    }
}

fn key(desired: &Desired) -> Option<Vec<u8>> {
    let key = Key::History(&desired.claimant.as_ref()?.manifest, &desired.environment.as_ref()?.name);
    Some(serde_json::to_vec(&key).expect("strings serialize"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resource::ownership::ClaimRecord;

    #[test]
    fn the_stored_format_is_stable_and_is_not_an_ownership_record() {
        let key = br#"{"history":["shop","live"]}"#;
        let value = br#"{"history_format":1,"history":{"acls":[5],"versions":{"a":{"2":7}}}}"#;
        assert_eq!(serde_json::to_vec(&Key::History("shop", "live")).unwrap(), key);
        let updated = serde_json::from_slice::<Value>(value).unwrap().history;
        let planned = PlannedHistory { key: key.to_vec(), stored: AppliedHistory::default(), updated };
        assert_eq!(planned.into_entry(), Some((key.to_vec(), Some(value.to_vec()))));
        assert_eq!(ClaimRecord::read(key, value), ClaimRecord::Other);
    }
}
