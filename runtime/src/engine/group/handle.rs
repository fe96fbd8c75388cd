//! Gives other components access to a member's group metadata and committed offsets.

use std::sync::Weak;
use std::time::Duration;

use auth::kafka::Authenticated;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaError;
use rdkafka::topic_partition_list::{TopicPartitionList, TopicPartitionListElem};

use super::member::{Client, REQUEST_TIMEOUT};
use crate::engine::transactions::GroupOffsets;
use crate::librdkafka::GroupMetadata;

/// The timeout of a request that is made for an interactive query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// A weak handle to the member's client.
#[derive(Debug)]
pub(crate) struct GroupHandle(pub(super) Weak<Authenticated<Client>>);

impl GroupOffsets for GroupHandle {
    fn metadata(&self) -> Option<GroupMetadata> {
        let client = self.0.upgrade()?;
        client.context().group_metadata(&client)
    }

    fn committed(&self, partitions: &[(&'static str, i32)]) -> Option<Vec<Option<i64>>> {
        let client = self.0.upgrade()?;
        let mut request = TopicPartitionList::new();
        for (topic, partition) in partitions {
            request.add_partition(topic, *partition);
        }
        let reported = client.committed_offsets(request, REQUEST_TIMEOUT).ok()?;
        // An offset that could not be fetched must not be mistaken for one that was never committed.
        reported.elements().iter().try_for_each(TopicPartitionListElem::error).ok()?;
        let offset = |(topic, partition): &(&str, i32)| {
            client.context().valid_offset(&reported.find_partition(topic, *partition)?)
        };
        Some(partitions.iter().map(offset).collect())
    }
}

impl GroupHandle {
    pub(crate) fn partitions(&self, topic: &str) -> Result<i32, KafkaError> {
        let client = self.0.upgrade().ok_or(KafkaError::Canceled)?;
        let metadata = client.fetch_metadata(Some(topic), QUERY_TIMEOUT)?;
        let count = metadata.topics().first().map_or(0, |topic| topic.partitions().len());
        Ok(i32::try_from(count).unwrap_or(i32::MAX))
    }

    pub(crate) fn offset_metadata(
        &self,
        partitions: &[(&'static str, i32)],
    ) -> Result<Vec<Option<String>>, KafkaError> {
        let client = self.0.upgrade().ok_or(KafkaError::Canceled)?;
        crate::librdkafka::partitions::offset_metadata(&client, partitions, QUERY_TIMEOUT)
    }
}
