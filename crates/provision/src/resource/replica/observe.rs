//! Reads replica assignments, replica sizes and ongoing reassignments.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use krafka::admin::{DescribeLogDirsOptions, ListPartitionReassignmentsOptions, PartitionReassignment, TopicPartition};
use krafka::{PartitionInfo, TopicInfo};
use schema::internal::CollectMap as _;
use tokio::time::timeout;

use super::model::{PlacedBroker, PlacedPartition, Placement};
use crate::client::cluster::errors::failed;
use crate::client::cluster::offsets::PartitionId;
use crate::client::cluster::{Cluster, broker};
use crate::client::poll::Polling;
use crate::model::error::Error;

/// The timeout for asking one broker about replica sizes or assignments. A frozen broker uses all of it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Cluster {
    /// Reads the brokers, and the replica assignments and sizes of the topics that have a chosen partition.
    pub(crate) async fn placement(&self, is_chosen: impl Fn(&str, &PlacedPartition) -> bool) -> Placement {
        let mut placement = self.assignments(is_chosen).await;
        if !placement.topics.is_empty() {
            self.add_sizes(&mut placement).await;
        }
        placement
    }

    /// Like [`Self::placement`], but without the sizes, which cost a request to every broker.
    pub(crate) async fn assignments(&self, is_chosen: impl Fn(&str, &PlacedPartition) -> bool) -> Placement {
        let running = self.reassignments().await;
        // If reassignments cannot be listed, assume that some are running.
        let is_reassigning = running.as_ref().map_or(true, |running| !running.is_empty());
        let running = running.unwrap_or_default();
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let topics = metadata.topics_arc();
        let placed = topics.iter().map(|topic| (topic.name.clone(), placed(topic, &running)));
        let chosen = placed.filter(|(name, partitions)| partitions.iter().any(|partition| is_chosen(name, partition)));
        let mut placement = Placement { is_reassigning, topics: chosen.collect_map(), ..Placement::default() };
        if placement.topics.is_empty() {
            return placement;
        }
        for broker in metadata.brokers() {
            let rack = broker.rack().map(str::to_owned);
            placement.brokers.insert(broker.id(), PlacedBroker { rack, replicas: 0 });
        }
        for partition in topics.iter().flat_map(|topic| topic.partitions_iter()) {
            for broker in &partition.replicas {
                placement.brokers.entry(*broker).and_modify(|broker| broker.replicas += 1);
            }
        }
        placement
    }

    async fn add_sizes(&self, placement: &mut Placement) {
        let ids = placement
            .topics
            .iter()
            .flat_map(|(topic, partitions)| (0..).zip(partitions).map(|(number, _)| (topic.clone(), number)));
        let sizes = self.replica_sizes(ids.collect()).await;
        for (topic, partitions) in &mut placement.topics {
            for (number, partition) in (0..).zip(partitions) {
                let id = (topic.clone(), number);
                partition.bytes = sizes.get(&id).and_then(|brokers| brokers.values().max().copied());
            }
        }
    }

    /// The size in bytes of these partitions on each broker that responds in time.
    pub(crate) async fn replica_sizes(&self, ids: Vec<PartitionId>) -> BTreeMap<PartitionId, BTreeMap<i32, u64>> {
        let brokers: Vec<i32> =
            krafka::__private::kafka_metadata(&self.kafka).brokers().iter().map(krafka::BrokerInfo::id).collect();
        let partitions = ids.into_iter().map(|(topic, number)| TopicPartition::new(topic, number)).collect();
        let options =
            DescribeLogDirsOptions::default().partitions(partitions).timeout(RESPONSE_TIMEOUT.min(self.timeouts.call));
        let mut sizes: BTreeMap<PartitionId, BTreeMap<i32, u64>> = BTreeMap::new();
        for (broker, folders) in self.admin.describe_log_dirs(brokers, options).await.unwrap_or_default() {
            let folders = folders.unwrap_or_default().into_values().flatten();
            for (id, replica) in folders.flat_map(|folder| folder.replicas) {
                let size = u64::try_from(replica.size).unwrap_or_default();
                sizes.entry((id.topic, id.partition)).or_default().insert(broker, size);
            }
        }
        sizes
    }

    pub(crate) async fn reassignments(&self) -> Result<HashMap<TopicPartition, PartitionReassignment>, Error> {
        let running = self.admin.list_partition_reassignments(ListPartitionReassignmentsOptions::default()).await;
        running.map_err(|error| failed("list its partition reassignments", error))
    }

    /// The target replicas of the partitions that are being reassigned.
    pub(super) async fn targets(&self) -> Result<BTreeMap<PartitionId, Vec<i32>>, Error> {
        let running = self.reassignments().await?.into_iter();
        Ok(running.map(|(id, running)| ((id.topic, id.partition), target(&running))).collect_map())
    }

    /// Waits until every live broker reports these replica assignments. Returns `false` on timeout.
    pub(super) async fn wait_until_placed(&self, wanted: &BTreeMap<PartitionId, Vec<i32>>, limit: Duration) -> bool {
        let mut polling = Polling::every(POLL_INTERVAL).timeout(limit);
        while !self.is_placed_everywhere(wanted).await {
            if !polling.wait().await {
                return false;
            }
        }
        true
    }

    async fn is_placed_everywhere(&self, wanted: &BTreeMap<PartitionId, Vec<i32>>) -> bool {
        let names: BTreeSet<&str> = wanted.keys().map(|(topic, _)| topic.as_str()).collect();
        for broker in krafka::__private::kafka_metadata(&self.kafka).brokers() {
            let request = async {
                let connection =
                    krafka::__private::kafka_pool(&self.kafka).get_connection(broker.address()).await.ok()?;
                broker::metadata(&connection, names.iter().copied().collect()).await.ok()
            };
            // A broker that is down or unresponsive gets the assignment when it returns.
            let Ok(Some(known)) = timeout(RESPONSE_TIMEOUT, request).await else { continue };
            let partitions = known.topics.iter().flat_map(|topic| {
                let name = topic.name.clone().unwrap_or_default();
                topic
                    .partitions
                    .iter()
                    .map(move |partition| ((name.clone(), partition.partition_index), &partition.replica_nodes))
            });
            let known: BTreeMap<PartitionId, &Vec<i32>> = partitions.collect_map();
            if !wanted.iter().all(|(id, brokers)| known.get(id) == Some(&brokers)) {
                return false;
            }
        }
        true
    }
}

/// The replica assignment of a topic, in partition order.
fn placed(topic: &TopicInfo, running: &HashMap<TopicPartition, PartitionReassignment>) -> Vec<PlacedPartition> {
    let mut partitions: Vec<&PartitionInfo> = topic.partitions_iter().collect();
    partitions.sort_by_key(|partition| partition.partition);
    let placed = partitions.into_iter().map(|known| {
        let running = running.get(&TopicPartition::new(topic.name.clone(), known.partition));
        PlacedPartition {
            replicas: running.map_or_else(|| known.replicas.clone(), target),
            adding: running.map_or_default(|running| running.adding_replicas.clone()),
            removing: running.map_or_default(|running| running.removing_replicas.clone()),
            leader: Some(known.leader).filter(|leader| *leader >= 0),
            in_sync: known.isr.clone(),
            bytes: None,
        }
    });
    placed.collect()
}

fn target(running: &PartitionReassignment) -> Vec<i32> {
    running.replicas.iter().copied().filter(|broker| !running.removing_replicas.contains(broker)).collect()
}
