//! Defines the baseline of a topic or a subject: the state that `drift` expects and that a manifest does not declare.
//!
//! A baseline is a record of its own in the ownership topic, because earlier releases drop unknown fields when they
//! rewrite an ownership record. It belongs to the resource, so unaccepted drift survives a change of owner.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use topology::internal::access::Acl;

use super::history::PlannedHistory;
use crate::client::cluster::ownership_log::LogEntry;
use crate::resource::Claimed;

/// The version of the stored format. Earlier releases would misread a field that is called `format_version`.
const BASELINE_FORMAT: u32 = 1;

/// The known ACLs of a topic, or the known versions and settings of a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Baseline {
    #[serde(rename = "baseline_format")]
    format: u32,
    /// The [`fingerprint`] of each accepted ACL. The ACLs of the topic's owner need no entry.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) acls: BTreeSet<u64>,
    /// Each version, with its schema id if that is known. A permanent deletion frees the number of a version.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) versions: BTreeMap<u32, Option<u32>>,
    /// The subject's own settings, and its mode.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) settings: BTreeMap<String, String>,
    /// The registry's global compatibility level.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) inherited: Option<String>,
}

/// The baselines of a cluster. They stay serialized, which takes a fraction of the memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Baselines {
    topics: BTreeMap<Box<str>, Box<[u8]>>,
    subjects: BTreeMap<Box<str>, Box<[u8]>>,
}

/// The baselines that a plan writes. They follow from the cluster and are not reviewed, so they are not saved with the
/// plan, and do not make two plans differ.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlannedBaselines {
    /// The baselines to which the completed steps are added.
    pub(crate) known: BTreeMap<Claimed, Baseline>,
    /// The resources whose state before the first step becomes their baseline.
    pub(crate) missing: BTreeSet<Claimed>,
    /// The history of the manifest, which is written together with the baselines.
    pub(crate) history: Option<PlannedHistory>,
}

/// The record key. Its stored form never changes.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Key {
    Baseline(Claimed),
}

impl Default for Baseline {
    fn default() -> Self {
        Self {
            format: BASELINE_FORMAT,
            acls: BTreeSet::new(),
            versions: BTreeMap::new(),
            settings: BTreeMap::new(),
            inherited: None,
        }
    }
}

impl Baselines {
    /// Adds a record or a tombstone of the ownership topic. Returns `false` if it is of another kind.
    pub(crate) fn ingest(&mut self, key: &[u8], value: Option<&[u8]>) -> bool {
        if !key.starts_with(br#"{"baseline":"#) {
            return false;
        }
        let (table, name) = match serde_json::from_slice(key) {
            Ok(Key::Baseline(Claimed::Topic(name))) => (&mut self.topics, name),
            Ok(Key::Baseline(Claimed::Subject(name))) => (&mut self.subjects, name),
            _ => return false,
        };
        match value {
            Some(value) => table.insert(name.into(), value.into()),
            None => table.remove(name.as_str()),
        };
        true
    }

    /// `None` if the record is missing, damaged or of another format.
    pub(crate) fn get(&self, claimed: &Claimed) -> Option<Baseline> {
        let value = match claimed {
            Claimed::Topic(name) => self.topics.get(name.as_str())?,
            Claimed::Subject(name) => self.subjects.get(name.as_str())?,
            _ => return None,
        };
        serde_json::from_slice::<Baseline>(value).ok().filter(|baseline| baseline.format == BASELINE_FORMAT)
    }
}

impl PartialEq for PlannedBaselines {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for PlannedBaselines {}

/// The record of a baseline, or its tombstone.
pub(crate) fn entry(claimed: &Claimed, baseline: Option<&Baseline>) -> LogEntry {
    let key = serde_json::to_vec(&Key::Baseline(claimed.clone())).expect("strings serialize");
    (key, baseline.map(|baseline| serde_json::to_vec(baseline).expect("strings and numbers serialize")))
}

/// Identifies an ACL in few bytes, because a wildcard ACL is in the baseline of every topic.
pub(crate) fn fingerprint(acl: &Acl) -> u64 {
    let hash = Sha256::digest(Claimed::Right(acl.clone()).to_bytes());
    hash[..8].iter().fold(0, |number, byte| (number << 8) | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use topology::internal::access::{Operation, Right};

    use super::*;
    use crate::resource::ownership::ClaimRecord;

    #[test]
    fn the_stored_format_is_stable_and_is_not_an_ownership_record() {
        let key = br#"{"baseline":{"subject":"a"}}"#;
        let value = br#"{"baseline_format":1,"acls":[5],"versions":{"1":null,"2":7},"settings":{"mode":"IMPORT"},"inherited":"FULL"}"#;
        let claimed = Claimed::Subject("a".into());
        let mut baselines = Baselines::default();
        assert!(baselines.ingest(key, Some(value.as_slice())));
        assert_eq!(entry(&claimed, baselines.get(&claimed).as_ref()), (key.to_vec(), Some(value.to_vec())));
        assert_eq!(ClaimRecord::read(key, value), ClaimRecord::Other);
        baselines.ingest(key, Some(br#"{"baseline_format":2}"#.as_slice()));
        assert_eq!(baselines.get(&claimed), None);
        assert_eq!(fingerprint(&Acl::granted("User:a", Right::topic(Operation::Read, &"t"))), 0x289f_9d38_b931_a79a);
    }
}
