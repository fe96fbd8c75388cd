//! Renames a topic (`was`) by copying its records, because Kafka cannot rename topics.
//!
//! The old topic is then treated like any topic that was removed from the manifest.

pub(super) mod observe;
pub(crate) mod diff;
pub(crate) mod apply;
mod records;

use serde::{Deserialize, Serialize};
use topology::name::TopicName;

use super::model::{ObservedTopic, TopicUse};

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

/// The old topic of a rename, and the copy progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedRename {
    /// The offsets of the old partitions, in partition order.
    pub partitions: Vec<Stretch>,
    /// Whether a transaction is open in one of the old partitions.
    pub is_in_transaction: bool,
    /// The size and the consumers of the old topic.
    pub seen: TopicUse,
    /// Whether the new topic has records.
    pub is_new_in_use: bool,
    /// The name of the old topic.
    #[serde(default)]
    pub from: String,
    /// The settings of the old topic.
    #[serde(default)]
    pub old: ObservedTopic,
    /// The approximate number of copied records that have since been deleted from the new topic.
    #[serde(default)]
    pub deleted_copies: u64,
}

/// The offsets of an old partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stretch {
    /// The log start offset.
    pub begin: i64,
    /// The end offset.
    pub end: i64,
    /// The offset of the next record to copy; `None` if copying has not started.
    pub copied: Option<i64>,
}

impl ObservedRename {
    /// Whether records remain to be copied, and the new topic is empty or copying has already started.
    pub fn is_due(&self) -> bool {
        let has_begun = self.partitions.iter().any(|partition| partition.copied.is_some());
        !self.is_complete() && (has_begun || !self.is_new_in_use)
    }

    /// Whether all records have been copied.
    pub fn is_complete(&self) -> bool {
        self.partitions.iter().all(|partition| partition.copied.is_some_and(|copied| copied >= partition.end))
    }

    /// The approximate number of records that remain to be copied.
    pub fn left(&self) -> u64 {
        self.partitions.iter().map(|partition| (partition.end - partition.next()).unsigned_abs()).sum()
    }

    /// The end offsets of the old partitions.
    pub fn ends(&self) -> Vec<i64> {
        self.partitions.iter().map(|partition| partition.end).collect()
    }
}

impl Stretch {
    /// The offset at which copying resumes.
    pub(crate) fn next(self) -> i64 {
        self.within(self.copied.unwrap_or(self.begin))
    }

    /// Clamps an offset to the range of the partition.
    fn within(self, offset: i64) -> i64 {
        offset.max(self.begin).min(self.end)
    }
}
