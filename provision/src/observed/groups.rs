//! Consumer groups as they are.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// A consumer group and what it has read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedGroup {
    /// Its id.
    pub name: String,
    /// The topics in which it has committed something; empty for groups of declared services, which nobody asks about.
    pub topics: BTreeSet<String>,
}

/// How far a consumer group is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStatus {
    /// Its id.
    pub group: String,
    /// Kafka's word for its state, such as `Stable`, `Empty` or `PreparingRebalance`; `Absent` if Kafka does not know it.
    pub state: String,
    /// How many consumers are in it.
    pub members: usize,
    /// Those consumers.
    #[serde(default)]
    pub consumers: Vec<GroupMember>,
    /// Each partition that it committed or has assigned, sorted.
    pub partitions: Vec<PartitionLag>,
    /// Records that are not yet committed, over all partitions; absent if no partition has both offsets.
    pub lag: Option<u64>,
    /// Why something is missing above: a phrase.
    pub problem: Option<String>,
}

/// A consumer that is in a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupMember {
    /// The `client.id` that it gave itself.
    pub client_id: String,
    /// The address that the brokers see.
    pub host: String,
}

/// How far a consumer group is on one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PartitionLag {
    /// The topic.
    pub topic: String,
    /// The partition, from 0.
    pub partition: i32,
    /// The offset of the next record to handle; absent if none was committed yet.
    pub committed: Option<i64>,
    /// The offset that the next record written will get; absent if the leader does not answer.
    pub end: Option<i64>,
    /// `end` minus `committed`, at least 0. Without a commit, a [`Follower`](crate::Follower) may know how many records wait.
    pub lag: Option<u64>,
}
