//! The abandoned consumer groups that the list of problems ignores.
//!
//! Muting changes no figure, no status and no metric. It ends as soon as the group is used again, or its committed
//! offset leaves the log. Several consoles can share the saved list, so each writes only its own changes into it.

use std::collections::{BTreeMap, BTreeSet};

use provision::GroupStatus;
use serde::{Deserialize, Serialize};

use crate::history::Verdict;

const VERSION: u32 = 1;

/// The muted groups of a cluster.
#[derive(Debug, Default)]
pub(crate) struct MutedGroups {
    /// The sum of each group's committed offsets when it was muted.
    groups: BTreeMap<String, i64>,
    /// The groups whose committed offset was already outside the log then.
    outside_log: BTreeSet<String>,
    /// The groups that this console has muted or unmuted since it last saved the list.
    pub(crate) unsaved: BTreeSet<String>,
    pub(crate) cluster_id: Option<String>,
    /// Why the list could not be saved.
    pub(crate) problem: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
struct Saved {
    version: u32,
    groups: BTreeMap<String, i64>,
    #[serde(default)]
    outside_log: BTreeSet<String>,
}

impl MutedGroups {
    pub(crate) fn names(&self) -> impl ExactSizeIterator<Item = &str> {
        self.groups.keys().map(String::as_str)
    }

    pub(crate) fn mute(&mut self, status: &GroupStatus, verdict: Verdict) {
        self.groups.insert(status.group.clone(), committed(status));
        self.outside_log.extend(is_outside_log(verdict).then(|| status.group.clone()));
        self.unsaved.insert(status.group.clone());
    }

    pub(crate) fn unmute(&mut self, group: &str) {
        self.unsaved.extend(self.groups.remove(group).map(|_| group.to_owned()));
        self.outside_log.remove(group);
    }

    /// Unmutes the groups that are in use again or have begun to lose records, and returns whether there were any.
    pub(crate) fn unmute_active<'a>(&mut self, groups: impl Iterator<Item = (&'a GroupStatus, Verdict)>) -> bool {
        let before = self.groups.len();
        for (status, verdict) in groups {
            if !self.contains(status) || (is_outside_log(verdict) && !self.outside_log.contains(&status.group)) {
                self.unmute(&status.group);
            }
        }
        self.groups.len() < before
    }

    /// Sets the cluster, and returns whether it is a new one. The list of another cluster is dropped.
    pub(crate) fn select(&mut self, cluster_id: &str) -> bool {
        let is_new = self.cluster_id.as_deref() != Some(cluster_id);
        if is_new && self.cluster_id.is_some() {
            *self = Self::default();
        }
        self.cluster_id = Some(cluster_id.to_owned());
        is_new
    }

    /// Replaces the list with the saved one plus the unsaved changes, and returns the JSON to save if there are any. A
    /// damaged list, or one of another version, mutes nothing.
    pub(crate) fn merge(&mut self, text: Option<&str>) -> Option<String> {
        let saved = text.and_then(|text| serde_json::from_str::<Saved>(text).ok());
        let Saved { mut groups, mut outside_log, .. } =
            saved.filter(|saved| saved.version == VERSION).unwrap_or_default();
        for name in &self.unsaved {
            groups.remove(name);
            outside_log.remove(name);
            groups.extend(self.groups.remove_entry(name));
            outside_log.extend(self.outside_log.take(name));
        }
        let merged = Saved { version: VERSION, groups, outside_log };
        let text = (!self.unsaved.is_empty()).then(|| serde_json::to_string(&merged));
        (self.groups, self.outside_log) = (merged.groups, merged.outside_log);
        text.map(|text| text.expect("strings and numbers serialize to JSON"))
    }

    /// A consumer that assigns its own partitions is no member, so a new commit also counts as use.
    pub(crate) fn contains(&self, status: &GroupStatus) -> bool {
        status.members == 0 && self.groups.get(&status.group).is_some_and(|then| committed(status) <= *then)
    }
}

/// Whether records were or will be skipped. A group with such a status is muted only by name.
pub(crate) fn is_outside_log(verdict: Verdict) -> bool {
    matches!(verdict, Verdict::DataLost | Verdict::OutOfRange)
}

fn committed(status: &GroupStatus) -> i64 {
    status.partitions.iter().filter_map(|partition| partition.committed).fold(0, i64::saturating_add)
}
