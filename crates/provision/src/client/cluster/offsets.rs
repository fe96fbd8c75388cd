//! Lists the offsets of partitions, and fetches and commits the offsets of consumer groups.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use krafka::__private::protocol::{
    ApiKey, ListOffsetsRequest, ListOffsetsRequestPartition, ListOffsetsRequestTopic, ListOffsetsResponse,
    VersionedDecode, VersionedEncode, versions,
};
use krafka::admin::{
    AdminClient, AlterConsumerGroupOffsetsOptions, ConsumerGroupMember, GroupOffset, ListConsumerGroupOffsetsOptions,
    ListOffsetsOptions, OffsetSpec, TopicPartition,
};
use krafka::error::KrafkaError;
use tokio::task::JoinSet;

use super::Cluster;
use super::errors::failed;
use crate::model::error::{Error, Reason};

/// A topic name and a partition number.
pub(crate) type PartitionId = (String, i32);

/// The committed offsets of a group, by topic and partition; `None` for a partition without a commit.
pub(crate) type CommittedOffsets = BTreeMap<(String, i32), Option<i64>>;

pub(crate) type OffsetResults = HashMap<TopicPartition, Result<GroupOffset, KrafkaError>>;

impl Cluster {
    /// Lists an offset of each of these partitions whose leader responds.
    pub(crate) async fn offsets(
        &self,
        partitions: &BTreeMap<(String, i32), u64>,
        spec: OffsetSpec,
    ) -> Result<BTreeMap<(String, i32), i64>, Error> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let specs = partitions.keys().map(|(topic, number)| (TopicPartition::new(topic.clone(), *number), spec));
        let response = self.admin.list_offsets(specs, ListOffsetsOptions::default()).await;
        let response = response.map_err(|error| failed("return the start and end offsets of its partitions", error))?;
        let found = response
            .into_iter()
            .filter_map(|(partition, offset)| Some(((partition.topic, partition.partition), offset.ok()?.offset)));
        Ok(found.collect())
    }

    pub(crate) async fn ends(
        &self,
        partitions: &BTreeSet<(String, i32)>,
    ) -> Result<BTreeMap<(String, i32), i64>, Error> {
        let specs = partitions
            .iter()
            .map(|(topic, partition)| (TopicPartition::new(topic.clone(), *partition), OffsetSpec::Latest));
        let ends = self.admin.list_offsets(specs, ListOffsetsOptions::default()).await;
        Ok(ends
            .map_err(|error| failed("return the end offsets of its partitions", error))?
            .into_iter()
            .filter_map(|(partition, end)| Some(((partition.topic, partition.partition), end.ok()?.offset)))
            .collect())
    }

    pub(crate) async fn end_offset(&self, topic: &str, partition: i32) -> Result<i64, Error> {
        let id = (topic.to_owned(), partition);
        self.ends(&[id.clone()].into()).await?.remove(&id).ok_or_else(|| leader_unavailable(&id))
    }

    /// Sends ListOffsets directly to a leader: the library treats "no such record" as a transient error, and retries
    /// until its deadline.
    pub(crate) async fn offsets_for_times(
        &self,
        leader: i32,
        times: BTreeMap<&PartitionId, i64>,
    ) -> Option<BTreeMap<PartitionId, i64>> {
        let broker = krafka::__private::kafka_metadata(&self.kafka).broker(leader)?;
        let connection = krafka::__private::kafka_pool(&self.kafka).get_connection(broker.address()).await.ok()?;
        let api = ApiKey::ListOffsets;
        let version = connection.negotiate_api_version(api, versions::LIST_OFFSETS_MAX, versions::LIST_OFFSETS_MIN)?;
        let mut topics: BTreeMap<String, Vec<ListOffsetsRequestPartition>> = BTreeMap::new();
        for ((topic, number), timestamp) in times {
            let partition =
                ListOffsetsRequestPartition { partition_index: *number, current_leader_epoch: -1, timestamp };
            topics.entry(topic.clone()).or_default().push(partition);
        }
        let topics =
            topics.into_iter().map(|(name, partitions)| ListOffsetsRequestTopic { name, partitions }).collect();
        let request = ListOffsetsRequest { replica_id: -1, isolation_level: 0, topics, timeout_ms: None };
        let mut response =
            connection.send_request(api, version, |buffer| request.encode_versioned(version, buffer)).await.ok()?;
        let mut offsets = BTreeMap::new();
        for topic in ListOffsetsResponse::decode_versioned(version, &mut response).ok()?.topics {
            let answered = topic.partitions.iter().filter(|partition| partition.error_code.is_ok());
            offsets
                .extend(answered.map(|partition| ((topic.name.clone(), partition.partition_index), partition.offset)));
        }
        Some(offsets)
    }

    pub(crate) async fn committed_offsets(&self, group: &str) -> Result<CommittedOffsets, Error> {
        let offsets = fetch_each(&self.admin, &[group]).await.remove(group);
        offsets
            .unwrap_or_else(|| Ok(CommittedOffsets::new()))
            .map_err(|error| failed("return the committed offsets of a group", error))
    }

    /// Commits offsets of a group for the same partition of several topics, in one request.
    pub(crate) async fn commit_offsets(
        &self,
        group: &str,
        partition: i32,
        offsets: &[(&str, i64)],
    ) -> Result<(), Error> {
        let offsets: Vec<_> =
            offsets.iter().map(|(topic, offset)| (TopicPartition::new(*topic, partition), *offset)).collect();
        let options = AlterConsumerGroupOffsetsOptions::default();
        let responses = self.admin.alter_consumer_group_offsets(group, offsets, options).await;
        let set: Result<(), KrafkaError> = responses.and_then(|responses| responses.into_values().collect());
        set.map_err(|error| failed("commit the offsets of a group", error))
    }
}

/// Fetches the committed offsets of these groups concurrently.
pub(crate) async fn committed(
    admin: &Arc<AdminClient>,
    names: &[&str],
) -> HashMap<String, Result<OffsetResults, KrafkaError>> {
    let mut tasks = JoinSet::new();
    for name in names.iter().map(|name| (*name).to_owned()) {
        let admin = admin.clone();
        tasks.spawn(async move {
            let options = ListConsumerGroupOffsetsOptions::default();
            let offsets = admin.list_consumer_group_offsets(name.clone(), options).await;
            (name, offsets)
        });
    }
    tasks.join_all().await.into_iter().collect()
}

/// Fetches the committed offsets of these groups, with one request for each group.
pub(crate) async fn fetch_each(
    admin: &Arc<AdminClient>,
    names: &[&str],
) -> HashMap<String, Result<CommittedOffsets, KrafkaError>> {
    let entry = |(partition, offset): (TopicPartition, Result<GroupOffset, KrafkaError>)| {
        ((partition.topic, partition.partition), offset.ok().and_then(|offset| offset.offset))
    };
    let committed_offsets = |committed: OffsetResults| committed.into_iter().map(entry).collect();
    committed(admin, names)
        .await
        .into_iter()
        .map(|(name, committed)| (name, committed.map(committed_offsets)))
        .collect()
}

pub(crate) fn assigned_to(member: &ConsumerGroupMember) -> impl Iterator<Item = (String, i32)> {
    member.assignment.iter().flatten().flat_map(|assignment| {
        assignment.partitions.iter().map(|partition| (assignment.topic_name.clone(), *partition))
    })
}

pub(crate) fn leader_unavailable((topic, number): &(String, i32)) -> Error {
    let reason = Reason::Other(format!("the leader of partition {number} of `{topic}` does not respond"));
    Error::Cluster { action: "return the record counts of its topics", source: Box::new(reason.clone()), reason }
}
