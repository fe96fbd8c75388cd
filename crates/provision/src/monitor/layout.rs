//! The brokers of a cluster and their replicas.

mod refresh;
mod read;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Serialize, Serializer};

/// The brokers of a cluster and every partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Layout {
    /// The cluster id.
    pub cluster_id: String,
    /// The live brokers, ordered by id.
    pub brokers: Vec<Broker>,
    /// The controllers; `None` if the cluster does not report them.
    pub controllers: Option<Controllers>,
    /// The partitions of every topic, ordered by number. A map per topic would take at least a kilobyte.
    #[serde(serialize_with = "by_number")]
    pub topics: BTreeMap<String, Vec<Partition>>,
    /// The ongoing reassignments that the cluster reports.
    pub reassignments: Vec<Reassignment>,
}

/// The controllers of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Controllers {
    /// The active controller.
    pub leader: i32,
    /// The voters of the controller quorum, which need not be brokers; empty with `ZooKeeper`.
    pub voters: Vec<i32>,
}

/// An ongoing partition reassignment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Reassignment {
    /// Its topic.
    pub topic: String,
    /// Its number.
    pub partition: i32,
    /// The original replicas.
    pub before: Vec<i32>,
    /// The target replicas.
    pub after: Vec<i32>,
    /// The number of bytes copied so far.
    pub copied: u64,
    /// The total number of bytes to copy.
    pub bytes: u64,
}

/// A broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Broker {
    /// Its id.
    pub id: i32,
    /// The host that clients use.
    pub host: String,
    /// The port that clients use.
    pub port: i32,
    /// Its rack, if it has one.
    pub rack: Option<String>,
    /// Whether metadata names it as the controller. With a quorum this can be any broker; see [`Layout::controllers`].
    pub is_controller: bool,
    /// The Apache Kafka release that its API versions correspond to, such as `4.1`, if known.
    pub release: Option<String>,
    /// Its log directories.
    pub folders: Vec<Folder>,
    /// Why other fields are incomplete, if they are.
    pub problem: Option<String>,
}

/// A log directory of a broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Folder {
    /// Its path.
    pub path: String,
    /// The size of its partitions, in bytes.
    pub bytes: u64,
    /// The size of the disk in bytes, if the broker reports it.
    pub disk_bytes: Option<u64>,
    /// The free space of the disk, in bytes.
    pub free_bytes: Option<u64>,
}

/// A partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Partition {
    /// Its number, from 0.
    #[serde(skip)]
    pub number: i32,
    /// The leader; `None` while the partition is offline.
    pub leader: Option<i32>,
    /// The replicas, with the preferred leader first.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub in_sync: Vec<i32>,
    /// The log start offset, if the leader responds.
    pub first: Option<i64>,
    /// The end offset.
    pub end: Option<i64>,
    /// The total size of all replicas, in bytes.
    pub bytes: u64,
}

impl Layout {
    /// All partitions.
    pub fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics.values().flatten()
    }

    /// The brokers that have replicas, but are not among the live brokers.
    pub fn missing_brokers(&self) -> BTreeSet<i32> {
        let replicas = self.partitions().flat_map(|partition| partition.replicas.iter().copied());
        replicas.filter(|id| !self.brokers.iter().any(|broker| broker.id == *id)).collect()
    }
}

impl Partition {
    /// Whether a replica is outside the ISR.
    pub fn is_under_replicated(&self) -> bool {
        self.in_sync.len() < self.replicas.len()
    }
}

/// Serializes the partitions of each topic as an object with partition numbers as keys.
fn by_number<S: Serializer>(topics: &BTreeMap<String, Vec<Partition>>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(topics.iter().map(|(name, partitions)| {
        (name, partitions.iter().map(|partition| (partition.number, partition)).collect::<BTreeMap<_, _>>())
    }))
}
