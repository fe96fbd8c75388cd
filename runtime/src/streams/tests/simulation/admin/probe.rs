//! Replaces `streams::checkpoint::probe` in unit tests.

use std::collections::HashMap;
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use crate::engine::group::checkpointer::GroupOffset;
use crate::engine::offset_metadata::topic_id::TopicIdPart;
use crate::librdkafka::TopicId;
use crate::streams::admin_io::{Consumer as _, QuietContext, StandaloneConsumer};
use crate::streams::tests::simulation::admin::{AdminProcess, TOPIC_ID};

#[derive(Debug)]
pub(super) struct Probe(StandaloneConsumer);

impl Probe {
    pub(super) fn new(config: &ClientConfig) -> KafkaResult<Self> {
        QuietContext::consumer(config).map(Self)
    }

    pub(super) fn stable(config: &ClientConfig) -> KafkaResult<Self> {
        Self::new(config)
    }

    pub(super) fn describe(&self, topics: &[&str]) -> HashMap<String, Option<TopicId>> {
        topics.iter().map(|topic| ((*topic).to_owned(), Some(TOPIC_ID))).collect()
    }

    pub(super) fn ids(&self, topics: &[&str]) -> KafkaResult<Vec<TopicId>> {
        Ok(vec![TOPIC_ID; topics.len()])
    }

    pub(super) fn cluster_id(&self) -> Option<String> {
        None
    }

    pub(super) fn partitions(&self, topics: &[&'static str]) -> KafkaResult<Vec<(&'static str, i32)>> {
        let count = AdminProcess::current().partition_count();
        Ok(topics.iter().flat_map(|topic| (0..count).map(move |partition| (*topic, partition))).collect())
    }

    pub(super) fn widest(&self, topics: &[&'static str]) -> KafkaResult<(&'static str, i32)> {
        Ok((topics[0], AdminProcess::current().partition_count()))
    }

    pub(super) fn offsets(&self, partitions: &[(&str, i32)], which: Offset) -> KafkaResult<Vec<i64>> {
        let bounds = partitions.iter().map(|(topic, number)| self.0.fetch_watermarks(topic, *number, Duration::ZERO));
        bounds.map(|bounds| bounds.map(|(start, end)| if which == Offset::End { end } else { start })).collect()
    }

    pub(super) fn committed(&self, topics: &[&'static str]) -> KafkaResult<Vec<GroupOffset>> {
        let mut list = TopicPartitionList::new();
        for (topic, partition) in self.partitions(topics)? {
            list.add_partition(topic, partition);
        }
        let committed = self.0.committed_offsets(list, Duration::ZERO)?;
        Ok(committed.elements().iter().map(|element| GroupOffset::of(element, &TopicIdPart::default())).collect())
    }
}
