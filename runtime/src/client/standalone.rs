//! A consumer that reads assigned partitions and queries offsets without joining a group.

use std::ops::Deref;
use std::sync::Arc;

use auth::kafka::{Authenticated, ClientConfig};
use rdkafka::Statistics;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::config;
use super::prefetch::Prefetch;
use crate::librdkafka::PartitionQueue;
use crate::service::closing;

/// A client context that only forwards librdkafka's log.
pub(crate) struct QuietContext;

impl ClientContext for QuietContext {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, line: &str) {
        config::log_line(level, facility, line);
    }

    fn error(&self, _: KafkaError, reason: &str) {
        tracing::debug!(target: "kafka", "{reason}");
    }

    /// The default implementation would log the statistics.
    fn stats(&self, _: Statistics) {}
}

impl ConsumerContext for QuietContext {}

/// Closes on another thread when it is dropped, because closing takes 100 ms, and a restore or a migration uses dozens.
pub(crate) struct StandaloneConsumer(Option<Authenticated<BaseConsumer<QuietContext>>>);

impl Deref for StandaloneConsumer {
    type Target = BaseConsumer<QuietContext>;

    fn deref(&self) -> &Self::Target {
        self.0.as_deref().expect("only `drop` takes the client")
    }
}

impl Drop for StandaloneConsumer {
    fn drop(&mut self) {
        closing::drop_in_background(self.0.take());
    }
}

impl QuietContext {
    pub(crate) fn consumer(config: &ClientConfig) -> Result<StandaloneConsumer, KafkaError> {
        config.create_with_context(Self).map(|client| StandaloneConsumer(Some(client)))
    }
}

/// Starts to fetch these partitions, each from its offset and into a queue of its own. A long read passes its `prefetch`.
pub(super) fn assign_queues<'t>(
    client: &Arc<StandaloneConsumer>,
    starts: impl IntoIterator<Item = (&'t str, i32, Offset)>,
    prefetch: Option<&Prefetch>,
) -> KafkaResult<Vec<PartitionQueue>> {
    let (mut all, mut queues) = (TopicPartitionList::new(), Vec::new());
    for (topic, partition, offset) in starts {
        all.add_partition_offset(topic, partition, offset)?;
        let queue = PartitionQueue::open(client, topic, partition);
        let queue = queue.ok_or(KafkaError::MetadataFetch(RDKafkaErrorCode::UnknownPartition))?;
        prefetch.into_iter().for_each(|prefetch| prefetch.add(&queue));
        queues.push(queue);
    }
    client.assign(&all).map(|()| queues)
}

/// Configures a consumer to read existing records as fast as possible.
pub(crate) fn for_bulk_reads(mut config: ClientConfig) -> ClientConfig {
    config
        .set("enable.auto.commit", "false")
        .set("enable.partition.eof", "true")
        .set("statistics.interval.ms", "0")
        // The end of a partition is signalled by an empty fetch response, which should not take the default 500 ms.
        .set("fetch.wait.max.ms", "10")
        // No records are processed meanwhile, so the memory is available for larger fetch queues.
        .set("queued.min.messages", "100000")
        .set("queued.max.messages.kbytes", "16384")
        .set("fetch.message.max.bytes", "1048576");
    config
}

/// Limits the prefetch of a bulk read that has a memory budget. A fetched megabyte can have 100,000 compressed records,
/// and each takes about 300 bytes in the client.
pub(crate) fn with_small_fetches(mut config: ClientConfig) -> ClientConfig {
    config
        .set("queued.min.messages", "10000")
        .set("queued.max.messages.kbytes", "2048")
        .set("fetch.message.max.bytes", "262144");
    config
}
