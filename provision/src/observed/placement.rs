//! Which brokers have the partitions of topics.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The brokers of a cluster, and where those topics are whose partitions are not as they are declared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    /// The live brokers, by id.
    pub brokers: BTreeMap<i32, PlacedBroker>,
    /// Topics of which a partition has more or fewer replicas than declared, or is being reassigned; their partitions in the
    /// order of their numbers.
    pub topics: BTreeMap<String, Vec<PlacedPartition>>,
    /// Whether any partition of the cluster is being reassigned.
    pub is_reassigning: bool,
    /// The topics with a replication throttle that this program has set.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub throttled: BTreeSet<String>,
}

/// A broker that can get partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacedBroker {
    /// Its rack, if it says so.
    pub rack: Option<String>,
    /// How many replicas it has, of all topics.
    pub replicas: usize,
}

/// The brokers of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacedPartition {
    /// The brokers that have it once its reassignment is done, the preferred leader first.
    pub replicas: Vec<i32>,
    /// Those of them that are still copying it.
    pub adding: Vec<i32>,
    /// Those that have it until then.
    pub removing: Vec<i32>,
    /// The broker that leads it; none while nobody does.
    pub leader: Option<i32>,
    /// Those that have all of it.
    pub in_sync: Vec<i32>,
    /// The bytes of one copy, if brokers tell.
    pub bytes: Option<u64>,
}

impl PlacedPartition {
    /// Whether replicas are on their way.
    pub fn is_reassigning(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// The brokers that had it before its reassignment; now, if there is none.
    pub fn before(&self) -> Vec<i32> {
        let stays = self.replicas.iter().filter(|broker| !self.adding.contains(broker));
        stays.chain(&self.removing).copied().collect()
    }
}
