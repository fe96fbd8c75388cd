//! Topics with an earlier name: what is there under that name, and how much of it has been copied.

use serde::{Deserialize, Serialize};

use super::ObservedTopic;
use crate::claims::TopicUse;

/// A topic under its earlier name, seen from the one that takes its place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedRename {
    /// The old partitions, in their order.
    pub partitions: Vec<Stretch>,
    /// Whether a transaction is open in one of them.
    pub is_in_transaction: bool,
    /// Who reads the old topic.
    pub seen: TopicUse,
    /// Whether the new topic has records.
    pub is_new_in_use: bool,
    /// The name of the old topic.
    #[serde(default)]
    pub from: String,
    /// Its settings.
    #[serde(default)]
    pub old: ObservedTopic,
    /// How many of its records were copied and have since been deleted from the new topic, about.
    #[serde(default)]
    pub deleted_copies: u64,
}

/// The offsets of an old partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stretch {
    /// That of its first record.
    pub begin: i64,
    /// That which the next record would get.
    pub end: i64,
    /// That of the next record to copy; absent where copying has not begun.
    pub copied: Option<i64>,
}

impl ObservedRename {
    /// Whether something is left to copy, to a topic that is empty or that copying has begun with.
    pub fn is_due(&self) -> bool {
        let has_begun = self.partitions.iter().any(|partition| partition.copied.is_some());
        !self.is_complete() && (has_begun || !self.is_new_in_use)
    }

    /// Whether all has been copied.
    pub fn is_complete(&self) -> bool {
        self.partitions.iter().all(|partition| partition.copied.is_some_and(|copied| copied >= partition.end))
    }

    /// How many records are still to be copied, about.
    pub fn left(&self) -> u64 {
        self.partitions.iter().map(|partition| (partition.end - partition.next()).unsigned_abs()).sum()
    }

    /// Where the old partitions end.
    pub fn ends(&self) -> Vec<i64> {
        self.partitions.iter().map(|partition| partition.end).collect()
    }
}

impl Stretch {
    /// Where copying goes on.
    pub(crate) fn next(self) -> i64 {
        self.within(self.copied.unwrap_or(self.begin))
    }

    /// The nearest offset that the partition has.
    pub(crate) fn within(self, offset: i64) -> i64 {
        offset.max(self.begin).min(self.end)
    }
}
