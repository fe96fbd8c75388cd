//! Brokers, and what each of them has.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};

/// The brokers of a cluster and every partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Layout {
    /// The cluster's own id.
    pub cluster_id: String,
    /// The brokers that live, by id.
    pub brokers: Vec<Broker>,
    /// Who controls them; none where the cluster does not tell.
    pub controllers: Option<Controllers>,
    /// Every topic with its partitions, in the order of their numbers. A map for each would take a kilobyte at least.
    #[serde(serialize_with = "by_number")]
    pub topics: BTreeMap<String, Vec<Partition>>,
    /// The partitions that are on their way to other brokers, as far as the cluster tells.
    pub reassignments: Vec<Reassignment>,
}

/// Who controls a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Controllers {
    /// The node that does it now.
    pub leader: i32,
    /// The nodes of the quorum, which need not be brokers; none where `ZooKeeper` coordinates.
    pub voters: Vec<i32>,
}

/// A partition on its way to other brokers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Reassignment {
    /// Its topic.
    pub topic: String,
    /// Its number.
    pub partition: i32,
    /// The brokers that had it.
    pub before: Vec<i32>,
    /// The brokers that will have it.
    pub after: Vec<i32>,
    /// How many bytes have been copied.
    pub copied: u64,
    /// How many there are to copy.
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
    /// Its rack, if it says so.
    pub rack: Option<String>,
    /// Whether clients take it for the controller. With a quorum, Kafka names any broker; see [`Layout::controllers`].
    pub is_controller: bool,
    /// The release of Apache Kafka that it speaks as, such as `4.1`, if it tells.
    pub release: Option<String>,
    /// The folders with its partitions.
    pub folders: Vec<Folder>,
    /// Why something is missing above: a phrase.
    pub problem: Option<String>,
}

/// A folder in which a broker keeps partitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Folder {
    /// Its path.
    pub path: String,
    /// The bytes of its partitions.
    pub bytes: u64,
    /// The bytes of the disk, if the broker tells.
    pub disk_bytes: Option<u64>,
    /// How many of these are free.
    pub free_bytes: Option<u64>,
}

/// A partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Partition {
    /// Its number, from 0.
    #[serde(skip)]
    pub number: i32,
    /// The broker that leads it; none while nobody does.
    pub leader: Option<i32>,
    /// The brokers that shall have it, the preferred leader first.
    pub replicas: Vec<i32>,
    /// Those that have all of it.
    pub in_sync: Vec<i32>,
    /// The offset of its first record, if its leader answers.
    pub first: Option<i64>,
    /// The offset that the next record will get.
    pub end: Option<i64>,
    /// Its bytes on all brokers together.
    pub bytes: u64,
}

impl Layout {
    /// All partitions.
    pub fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics.values().flatten()
    }
}

/// Writes the partitions of each topic as an object, by their numbers.
fn by_number<S: Serializer>(topics: &BTreeMap<String, Vec<Partition>>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(topics.iter().map(|(name, partitions)| {
        (name, partitions.iter().map(|partition| (partition.number, partition)).collect::<BTreeMap<_, _>>())
    }))
}
