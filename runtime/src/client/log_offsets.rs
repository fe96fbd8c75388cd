//! Fetches the log start offsets or end offsets of many partitions, with one request for each broker.

use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

/// The log start offsets (`Offset::Beginning`) or end offsets (`Offset::End`) of distinct `partitions`, in the same
/// order. Blocks.
pub(crate) fn fetch<C: ConsumerContext>(
    client: &BaseConsumer<C>,
    partitions: &[(&str, i32)],
    which: Offset,
    timeout: Duration,
) -> KafkaResult<Vec<i64>> {
    if partitions.is_empty() {
        return Ok(Vec::new());
    }
    let mut request = TopicPartitionList::new();
    partitions.iter().try_for_each(|(topic, partition)| request.add_partition_offset(topic, *partition, which))?;
    let found = client.offsets_for_times(request, timeout)?;
    let offset = |(topic, partition): &(&str, i32)| {
        let element = found.find_partition(topic, *partition).filter(|element| element.error().is_ok());
        match element.map(|element| element.offset()) {
            Some(Offset::Offset(offset)) => Ok(offset),
            _ => Err(KafkaError::OffsetFetch(RDKafkaErrorCode::OffsetNotAvailable)),
        }
    };
    partitions.iter().map(offset).collect()
}
