//! Reads the brokers, their replicas, and the progress of reassignments.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use krafka::__private::protocol::{
    ApiKey, ListOffsetsRequest, ListOffsetsRequestPartition, ListOffsetsRequestTopic, ListOffsetsResponse,
    VersionedDecode, VersionedEncode, versions,
};
use krafka::admin::{
    DescribeFeaturesOptions, DescribeLogDirsOptions, DescribeMetadataQuorumOptions, LogDirDescription,
};
use krafka::error::{KrafkaError, ProtocolErrorKind};
use krafka::{BrokerInfo, TopicInfo};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{Broker, Controllers, Folder, Layout, Partition, Reassignment};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::{failed, reason};
use crate::client::cluster::offsets::PartitionId;
use crate::model::error::Error;

/// The first level of `metadata.version` of each release of Apache Kafka.
const RELEASES: [(i16, &str); 15] = [
    (1, "3.0"),
    (2, "3.1"),
    (3, "3.2"),
    (4, "3.3"),
    (8, "3.4"),
    (9, "3.5"),
    (12, "3.6"),
    (15, "3.7"),
    (20, "3.8"),
    (21, "3.9"),
    (22, "4.0"),
    (26, "4.1"),
    (28, "4.2"),
    (30, "4.3"),
    (31, "4.4"),
];

/// The timestamps with which ListOffsets asks for the log start offset and for the high watermark.
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

type Topics = BTreeMap<String, Vec<Partition>>;

type LogDirs = Result<HashMap<String, Result<LogDirDescription, KrafkaError>>, KrafkaError>;

impl Cluster {
    /// Reads the brokers and every partition. If a broker does not respond, its data is missing and its `problem` has
    /// the reason.
    pub(crate) async fn layout(self: Arc<Self>) -> Result<Layout, Error> {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let mut topics: Topics =
            metadata.topics_arc().iter().map(|topic| (topic.name.clone(), partitions(topic))).collect();
        let known = metadata.brokers();
        let (mut releases, (), reassignments, controllers) =
            tokio::join!(releases(&self, &known), self.add_offsets(&mut topics), self.progress(), self.controllers());
        // This response also lists every partition, so it is requested once the offsets are no longer in memory.
        let folders = self.admin.describe_log_dirs(known.iter().map(BrokerInfo::id), DescribeLogDirsOptions::default());
        let mut folders = folders.await.map_err(|error| failed("return the sizes of its topics", error))?;
        let controller = metadata.controller().map(|broker| broker.id());
        let brokers = known.iter().map(|broker| {
            let (folders, problem) =
                folders.remove(&broker.id()).map_or_else(Default::default, |folders| sizes(folders, &mut topics));
            Broker {
                id: broker.id(),
                host: broker.host().to_owned(),
                port: broker.port(),
                rack: broker.rack().map(str::to_owned),
                is_controller: controller == Some(broker.id()),
                release: releases.remove(&broker.id()),
                folders,
                problem,
            }
        });
        let brokers = brokers.collect();
        Ok(Layout {
            cluster_id: self.id(),
            brokers,
            controllers,
            topics,
            reassignments: reassignments.unwrap_or_default(),
        })
    }

    /// The controller quorum. The controller id in broker metadata is reliable only on clusters without a quorum.
    pub(crate) async fn controllers(&self) -> Option<Controllers> {
        match self.admin.describe_metadata_quorum(DescribeMetadataQuorumOptions::default()).await {
            Ok(quorum) => {
                let mut voters: Vec<i32> = quorum.voters.iter().map(|voter| voter.replica_id).collect();
                voters.sort_unstable();
                (quorum.leader_id >= 0).then_some(Controllers { leader: quorum.leader_id, voters })
            }
            Err(KrafkaError::Protocol { kind: ProtocolErrorKind::UnknownApiVersion, .. }) => {
                let leader = krafka::__private::kafka_metadata(&self.kafka).controller()?.id();
                Some(Controllers { leader, voters: Vec::new() })
            }
            Err(_) => None,
        }
    }

    /// Adds the log start offset and the end offset of each partition whose leader responds.
    async fn add_offsets(self: &Arc<Self>, topics: &mut Topics) {
        let mut led: BTreeMap<i32, Vec<ListOffsetsRequestTopic>> = BTreeMap::new();
        for (name, partition) in topics.iter().flat_map(|(name, all)| all.iter().map(move |one| (name, one))) {
            let Some(leader) = partition.leader else { continue };
            let asked = ListOffsetsRequestPartition {
                partition_index: partition.number,
                current_leader_epoch: -1,
                timestamp: EARLIEST,
            };
            let topics = led.entry(leader).or_default();
            match topics.last_mut().filter(|topic| topic.name == *name) {
                Some(topic) => topic.partitions.push(asked),
                None => topics.push(ListOffsetsRequestTopic { name: name.clone(), partitions: vec![asked] }),
            }
        }
        let mut tasks = JoinSet::new();
        for (leader, topics) in led {
            let cluster = Arc::clone(self);
            tasks.spawn(async move { timeout(cluster.timeouts.call, cluster.watermarks(leader, topics)).await.ok()? });
        }
        while let Some(responses) = tasks.join_next().await {
            let Ok(Some([firsts, ends])) = responses else { continue };
            set_offsets(topics, firsts, |partition| &mut partition.first);
            set_offsets(topics, ends, |partition| &mut partition.end);
        }
    }

    /// Asks a leader for the earliest offsets and then for the latest. The library's own call takes a kilobyte for each
    /// partition, and retries an offline one until its deadline.
    async fn watermarks(&self, leader: i32, topics: Vec<ListOffsetsRequestTopic>) -> Option<[ListOffsetsResponse; 2]> {
        let connection = krafka::__private::kafka_metadata(&self.kafka).get_broker_connection(leader).await.ok()?;
        let api = ApiKey::ListOffsets;
        let version = connection.negotiate_api_version(api, versions::LIST_OFFSETS_MAX, versions::LIST_OFFSETS_MIN)?;
        let mut request = ListOffsetsRequest { replica_id: -1, isolation_level: 0, topics, timeout_ms: None };
        let mut firsts =
            connection.send_request(api, version, |buffer| request.encode_versioned(version, buffer)).await.ok()?;
        request.topics.iter_mut().flat_map(|topic| &mut topic.partitions).for_each(|asked| asked.timestamp = LATEST);
        let mut ends =
            connection.send_request(api, version, |buffer| request.encode_versioned(version, buffer)).await.ok()?;
        let decode = |bytes| ListOffsetsResponse::decode_versioned(version, bytes).ok();
        Some([decode(&mut firsts)?, decode(&mut ends)?])
    }
}

fn set_offsets(topics: &mut Topics, response: ListOffsetsResponse, field: fn(&mut Partition) -> &mut Option<i64>) {
    for topic in response.topics {
        let Some(partitions) = topics.get_mut(&topic.name) else { continue };
        for found in topic.partitions.iter().filter(|found| found.error_code.is_ok() && found.offset >= 0) {
            if let Ok(index) = partitions.binary_search_by_key(&found.partition_index, |partition| partition.number) {
                *field(&mut partitions[index]) = Some(found.offset);
            }
        }
    }
}

fn partitions(topic: &TopicInfo) -> Vec<Partition> {
    let partition = |partition: &krafka::PartitionInfo| Partition {
        number: partition.partition,
        leader: Some(partition.leader).filter(|leader| *leader >= 0),
        replicas: partition.replicas.clone(),
        in_sync: partition.isr.clone(),
        ..Partition::default()
    };
    let mut partitions = Vec::with_capacity(topic.partition_count());
    partitions.extend(topic.partitions_iter().map(partition));
    partitions.sort_unstable_by_key(|partition| partition.number);
    partitions
}

/// The log directories of a broker, and the error if one cannot be read. Adds the size of each replica to `topics`.
fn sizes(folders: LogDirs, topics: &mut Topics) -> (Vec<Folder>, Option<String>) {
    let folders = match folders {
        Ok(folders) => folders,
        Err(error) => return (Vec::new(), Some(reason(&error).to_string())),
    };
    let (mut found, mut problem) = (Vec::new(), None);
    for (path, folder) in folders {
        let folder = match folder {
            Ok(folder) => folder,
            Err(error) => {
                problem = Some(format!("{path}: {}", reason(&error)));
                continue;
            }
        };
        let bytes = |count: Option<i64>| count.and_then(|count| u64::try_from(count).ok());
        let mut sum = 0;
        for (id, replica) in folder.replicas {
            let size = u64::try_from(replica.size).unwrap_or_default();
            sum += size;
            if let Some(partitions) = topics.get_mut(&id.topic)
                && let Ok(index) = partitions.binary_search_by_key(&id.partition, |partition| partition.number)
            {
                partitions[index].bytes += size;
            }
        }
        let (disk_bytes, free_bytes) = (bytes(folder.total_bytes), bytes(folder.usable_bytes));
        found.push(Folder { path, bytes: sum, disk_bytes, free_bytes });
    }
    found.sort_by(|one, other| one.path.cmp(&other.path));
    (found, problem)
}

/// The Kafka release of each broker, inferred from the highest `metadata.version` that it supports.
async fn releases(cluster: &Arc<Cluster>, brokers: &[BrokerInfo]) -> HashMap<i32, String> {
    let mut tasks = JoinSet::new();
    for id in brokers.iter().map(BrokerInfo::id) {
        let cluster = cluster.clone();
        tasks.spawn(async move {
            let features =
                cluster.admin.describe_features(DescribeFeaturesOptions::default().node_id(id)).await.ok()?;
            let level = features.supported.iter().find(|feature| feature.name == "metadata.version")?.max_version;
            Some((id, release(level)?.to_owned()))
        });
    }
    tasks.join_all().await.into_iter().flatten().collect()
}

fn release(level: i16) -> Option<&'static str> {
    RELEASES.iter().rev().find(|(first, _)| *first <= level).map(|(_, release)| *release)
}

impl Cluster {
    /// The partitions that are being reassigned, by topic and number.
    pub(crate) async fn progress(&self) -> Result<Vec<Reassignment>, Error> {
        let running = self.reassignments().await?;
        if running.is_empty() {
            return Ok(Vec::new());
        }
        let ids: Vec<PartitionId> = running.keys().map(|key| (key.topic.clone(), key.partition)).collect();
        let sizes = self.replica_sizes(ids).await;
        let of = |(key, running): (krafka::admin::TopicPartition, krafka::admin::PartitionReassignment)| {
            let (adding, removing) = (&running.adding_replicas, &running.removing_replicas);
            let except =
                |excluded: &[i32]| running.replicas.iter().copied().filter(|id| !excluded.contains(id)).collect();
            let has = |id: &i32| sizes.get(&(key.topic.clone(), key.partition))?.get(id).copied();
            let size = running.replicas.iter().filter(|id| !adding.contains(id)).filter_map(has).max();
            let copied = adding.iter().map(|id| has(id).unwrap_or_default().min(size.unwrap_or_default())).sum();
            Reassignment {
                before: except(adding),
                after: except(removing),
                copied,
                bytes: size.unwrap_or_default() * adding.len() as u64,
                topic: key.topic,
                partition: key.partition,
            }
        };
        let mut found: Vec<Reassignment> = running.into_iter().map(of).collect();
        found.sort_by(|one, other| (&one.topic, one.partition).cmp(&(&other.topic, other.partition)));
        Ok(found)
    }
}
