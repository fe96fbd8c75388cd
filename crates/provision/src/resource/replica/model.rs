//! The observed replica assignments, and the changes to them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::model::config::Override;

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

/// A change to the replicas of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ReplicaChange {
    /// Moves, adds or removes replicas.
    Reassign(Reassign),
    /// Cancels an ongoing reassignment.
    Cancel(CancelReassignment),
    /// Removes the throttle of a completed reassignment.
    LiftThrottle(LiftThrottle),
    /// Elects the preferred leaders.
    ElectLeaders(ElectLeaders),
}

/// A reassignment of the partitions of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reassign {
    /// Its name.
    pub topic: String,
    /// The lowest current replica count of its partitions.
    pub before: u32,
    /// The new replication factor.
    pub after: u32,
    /// The partitions to reassign.
    pub partitions: Vec<ReassignedPartition>,
    /// The topic's `min.insync.replicas`, if the new value exceeds the replicas that exist during the copy. It stays at
    /// `before` until the new replicas are in sync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_in_sync: Option<Override>,
    /// The replication throttle per broker, in bytes per second; unlimited if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttle: Option<u64>,
}

/// A partition to reassign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReassignedPartition {
    /// Its number.
    pub partition: i32,
    /// The current replicas, with the preferred leader first.
    pub before: Vec<i32>,
    /// The target replicas.
    pub after: Vec<i32>,
    /// The size of one replica in bytes, if the brokers report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
}

/// Cancels the reassignment of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CancelReassignment {
    /// Its name.
    pub topic: String,
    /// The partitions, each going from its target replicas back to its original replicas.
    pub partitions: Vec<ReassignedPartition>,
}

/// A topic that still has the throttle of a completed reassignment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiftThrottle {
    /// Its name.
    pub topic: String,
    /// The throttled brokers.
    pub brokers: Vec<i32>,
}

/// A preferred leader election for a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectLeaders {
    /// Its name.
    pub topic: String,
    /// The partitions that are not led by their preferred leader.
    pub partitions: Vec<ElectedLeader>,
}

/// A partition that gets another leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectedLeader {
    /// Its number.
    pub partition: i32,
    /// The current leader, if any.
    pub before: Option<i32>,
    /// The preferred leader.
    pub after: i32,
}

impl ReplicaChange {
    /// The topic.
    pub fn topic(&self) -> &str {
        match self {
            Self::Reassign(Reassign { topic, .. })
            | Self::Cancel(CancelReassignment { topic, .. })
            | Self::LiftThrottle(LiftThrottle { topic, .. })
            | Self::ElectLeaders(ElectLeaders { topic, .. }) => topic,
        }
    }

    /// Whether a review of `reviewed` also covers this change. Since the review, partitions may have grown, and some
    /// may have finished moving.
    pub(crate) fn is_covered_by(&self, reviewed: &Self) -> bool {
        let (Self::Reassign(one), Self::Reassign(other)) = (self, reviewed) else { return self == reviewed };
        let is_reviewed = |partition: &ReassignedPartition| {
            other
                .partitions
                .iter()
                .any(|known| (known.partition, &known.after) == (partition.partition, &partition.after))
        };
        (&one.topic, one.after) == (&other.topic, other.after) && one.partitions.iter().all(is_reviewed)
    }
}

impl Reassign {
    /// The number of bytes to copy, if the brokers report sizes.
    pub fn bytes(&self) -> Option<u64> {
        self.partitions.iter().map(|partition| Some(partition.bytes? * partition.copies().count() as u64)).sum()
    }

    /// The brokers that get a throttle rate; empty if the reassignment is not throttled.
    pub(crate) fn throttled_brokers(&self) -> BTreeSet<i32> {
        let partitions = self.partitions.iter().filter(|_| self.throttle.is_some());
        partitions.flat_map(|partition| partition.before.iter().chain(&partition.after)).copied().collect()
    }
}

impl ReassignedPartition {
    /// The brokers that get a new replica.
    pub fn copies(&self) -> impl Iterator<Item = i32> {
        self.after.iter().copied().filter(|broker| !self.before.contains(broker))
    }
}
