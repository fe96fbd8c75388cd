//! A client that fetches topic metadata and committed offsets, without waiting for open transactions. Every call
//! blocks.

use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use crate::client::log_offsets;
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::engine::group::checkpointer::GroupOffset;
use crate::engine::offset_metadata::topic_id::TopicIdPart;
use crate::librdkafka::{TopicId, TopicIds};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct Probe {
    client: StandaloneConsumer,
    topic_ids: TopicIdPart,
}

impl Probe {
    pub(super) fn new(config: &ClientConfig) -> KafkaResult<Self> {
        let mut config = config.clone();
        config.set("isolation.level", "read_uncommitted");
        Self::stable(&config)
    }

    /// A probe that retains the isolation level of `config`, and so waits for the offsets of open transactions.
    pub(super) fn stable(config: &ClientConfig) -> KafkaResult<Self> {
        QuietContext::consumer(config).map(|client| Self { client, topic_ids: TopicIdPart::default() })
    }

    /// The id of each topic according to one broker, or `None` if it does not exist. Omits those that it cannot describe.
    pub(super) fn describe(&self, topics: &[&str]) -> HashMap<String, Option<TopicId>> {
        self.client.poll(Duration::ZERO);
        TopicIds::fetch(self.client.client(), topics, REQUEST_TIMEOUT)
    }

    /// The ids of `topics`, in the same order. Fails if a topic does not exist, or the brokers do not agree on its id.
    pub(super) fn ids(&self, topics: &[&str]) -> KafkaResult<Vec<TopicId>> {
        self.client.poll(Duration::ZERO);
        let described = TopicIds::fetch_agreed(self.client.client(), topics, REQUEST_TIMEOUT);
        let id = |topic: &&str| match described.get(*topic) {
            Some(id) => id.ok_or(KafkaError::MetadataFetch(RDKafkaErrorCode::UnknownTopicOrPartition)),
            None => Err(KafkaError::MetadataFetch(RDKafkaErrorCode::OperationTimedOut)),
        };
        topics.iter().map(id).collect()
    }

    /// The cluster id. Call this after a successful request, so that `None` means that the cluster has no id.
    pub(super) fn cluster_id(&self) -> Option<String> {
        self.client.client().fetch_cluster_id(REQUEST_TIMEOUT)
    }

    /// All partitions of these topics. A topic that does not exist has none.
    pub(super) fn partitions(&self, topics: &[&'static str]) -> KafkaResult<Vec<(&'static str, i32)>> {
        let mut partitions = Vec::new();
        for topic in topics {
            for found in self.client.fetch_metadata(Some(topic), REQUEST_TIMEOUT)?.topics() {
                match found.error().map(RDKafkaErrorCode::from) {
                    None | Some(RDKafkaErrorCode::UnknownTopicOrPartition) => {}
                    Some(code) => return Err(KafkaError::MetadataFetch(code)),
                }
                partitions.extend((0..).take(found.partitions().len()).map(|partition| (*topic, partition)));
            }
        }
        Ok(partitions)
    }

    /// The topic with the most partitions, and its partition count.
    pub(super) fn widest(&self, topics: &[&'static str]) -> KafkaResult<(&'static str, i32)> {
        let last = self.partitions(topics)?.into_iter().max_by_key(|(_, partition)| *partition);
        let (topic, last) = last.ok_or(KafkaError::MetadataFetch(RDKafkaErrorCode::UnknownTopicOrPartition))?;
        Ok((topic, last + 1))
    }

    /// The log start offsets (`Offset::Beginning`) or end offsets (`Offset::End`) of `partitions`, in the same order.
    pub(super) fn offsets(&self, partitions: &[(&str, i32)], which: Offset) -> KafkaResult<Vec<i64>> {
        let fetch = || log_offsets::fetch(&self.client, partitions, which, REQUEST_TIMEOUT);
        fetch().or_else(|_| {
            // The client caches metadata for minutes, and does not refresh it for an added partition or a new leader.
            for topic in partitions.iter().map(|(topic, _)| *topic).collect::<BTreeSet<_>>() {
                self.client.fetch_metadata(Some(topic), REQUEST_TIMEOUT)?;
            }
            fetch()
        })
    }

    /// The group's committed offsets in all partitions of these topics. An offset of a deleted topic counts as missing.
    pub(super) fn committed(&self, topics: &[&'static str]) -> KafkaResult<Vec<GroupOffset>> {
        let partitions = self.partitions(topics)?;
        if partitions.is_empty() {
            return Ok(Vec::new());
        }
        let committed = self.client.committed_offsets(list(&partitions), REQUEST_TIMEOUT)?;
        self.topic_ids.identify_cluster(self.client.client());
        let mut offsets = Vec::new();
        for element in committed.elements() {
            element.error()?;
            offsets.push(GroupOffset::of(&element, &self.topic_ids));
        }
        let has_id = |topic: &&str| offsets.iter().any(|offset| offset.topic == *topic && offset.topic_id.is_some());
        let identified: Vec<&str> = topics.iter().copied().filter(has_id).collect();
        if !identified.is_empty() {
            let ids: HashMap<&str, TopicId> = identified.iter().copied().zip(self.ids(&identified)?).collect();
            for offset in &mut offsets {
                offset.discard_if_stale(ids.get(offset.topic.as_str()).copied());
            }
        }
        Ok(offsets)
    }
}

impl fmt::Debug for Probe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Probe").finish_non_exhaustive()
    }
}

fn list(partitions: &[(&str, i32)]) -> TopicPartitionList {
    let mut list = TopicPartitionList::new();
    for (topic, partition) in partitions {
        list.add_partition(topic, *partition);
    }
    list
}
