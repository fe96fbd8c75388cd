//! The current state of consumer groups.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// A consumer group and the topics that it has consumed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedGroup {
    /// Its id.
    pub name: String,
    /// The topics for which it has committed offsets. Not read for the groups of declared services.
    pub topics: BTreeSet<String>,
}

/// The state and lag of a consumer group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStatus {
    /// Its id.
    pub group: String,
    /// The group state, such as `Stable`, `Empty` or `PreparingRebalance`; `Absent` if the group does not exist.
    pub state: String,
    /// The number of members.
    pub members: usize,
    /// The members.
    #[serde(default)]
    pub consumers: Vec<GroupMember>,
    /// The partitions that are assigned or have a committed offset, sorted.
    pub partitions: Vec<PartitionLag>,
    /// The total lag; `None` if no partition has both a committed offset and an end offset.
    pub lag: Option<u64>,
    /// Why other fields are incomplete, if they are.
    pub problem: Option<String>,
}

/// A member of a consumer group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupMember {
    /// Its `client.id`.
    pub client_id: String,
    /// The address that the brokers see.
    pub host: String,
}

/// The lag of a consumer group on one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PartitionLag {
    /// The topic.
    pub topic: String,
    /// The partition, from 0.
    pub partition: i32,
    /// The committed offset, if there is one.
    pub committed: Option<i64>,
    /// The end offset; `None` if the leader does not respond.
    pub end: Option<i64>,
    /// `end` minus `committed`, at least 0. A [`ClusterPoller`](crate::ClusterPoller) may report lag even without a
    /// commit.
    pub lag: Option<u64>,
}
