//! The replica assignments that a plan needs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The brokers of a cluster, and the replica assignments of topics that differ from the manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    /// The live brokers, by id.
    pub brokers: BTreeMap<i32, PlacedBroker>,
    /// The topics with a partition that is being reassigned or has another replica count than declared. Partitions are
    /// ordered by number.
    pub topics: BTreeMap<String, Vec<PlacedPartition>>,
    /// Whether any partition of the cluster is being reassigned.
    pub is_reassigning: bool,
    /// The topics with a replication throttle that this program has set.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub throttled: BTreeSet<String>,
}

/// A broker to which replicas can be assigned.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacedBroker {
    /// Its rack, if it has one.
    pub rack: Option<String>,
    /// Its number of replicas, across all topics.
    pub replicas: usize,
}

/// The replica assignment of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacedPartition {
    /// The replicas after any ongoing reassignment, with the preferred leader first.
    pub replicas: Vec<i32>,
    /// The replicas that are being added.
    pub adding: Vec<i32>,
    /// The replicas that are being removed.
    pub removing: Vec<i32>,
    /// The leader; `None` while the partition is offline.
    pub leader: Option<i32>,
    /// The in-sync replicas.
    pub in_sync: Vec<i32>,
    /// The size of one replica in bytes, if the brokers report it.
    pub bytes: Option<u64>,
}

impl PlacedPartition {
    /// Whether a reassignment is in progress.
    pub fn is_reassigning(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// The replicas before the ongoing reassignment, or the current replicas if there is none.
    pub fn before(&self) -> Vec<i32> {
        let stays = self.replicas.iter().filter(|broker| !self.adding.contains(broker));
        stays.chain(&self.removing).copied().collect()
    }
}
