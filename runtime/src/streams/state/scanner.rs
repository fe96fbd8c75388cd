//! Reads a topic once, from its first record to its end.

use std::sync::Arc;
use std::time::Duration;

use rdkafka::config::{ClientConfig, FromClientConfigAndContext as _};
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::time::timeout;

use super::restore::{QuietContext, StandaloneConsumer};
use crate::librdkafka::{Batch, PartitionQueue};
use crate::service::Service;
use crate::streams::operator::global_table::follow::{count, ended};

/// How many records are read in one batch.
const BATCH_SIZE: usize = 1000;
/// How long to wait for records before the client is polled again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Reads partitions one after the other, while the next ones are prefetched.
pub(crate) struct TopicScanner {
    client: Arc<StandaloneConsumer>,
    /// In reverse order.
    queues: Vec<PartitionQueue>,
}

impl TopicScanner {
    /// Opens the partitions that `of` selects, given the partition count.
    pub(crate) async fn open(
        config: ClientConfig,
        topic: &'static str,
        of: impl FnOnce(i32) -> Vec<i32> + Send + 'static,
    ) -> Result<Self, KafkaError> {
        let opened = tokio::task::spawn_blocking(move || {
            let client = Arc::new(StandaloneConsumer::from_config_and_context(&config, QuietContext)?);
            let partitions = of(count(&client, topic)?);
            let mut all = TopicPartitionList::new();
            for partition in &partitions {
                all.add_partition_offset(topic, *partition, Offset::Beginning)?;
            }
            let queues =
                partitions.iter().rev().filter_map(|partition| PartitionQueue::open(&client, topic, *partition));
            let queues = queues.collect();
            client.assign(&all)?;
            Ok(Self { client, queues })
        });
        ended(opened).await
    }

    /// The next batch; `None` at the end, or when the service shuts down.
    pub(crate) async fn next(&mut self, service: &Service) -> Option<Batch> {
        while !service.ending().is_set() {
            self.client.poll(Duration::ZERO);
            let queue = self.queues.last()?;
            let batch = queue.take(BATCH_SIZE);
            if batch.len() == 0 {
                timeout(POLL_INTERVAL, queue.filled()).await.ok();
                continue;
            }
            let ends = |error| error == Some(RDKafkaErrorCode::PartitionEOF);
            if (0..batch.len()).filter_map(|index| batch.get(index)).any(|record| ends(record.error())) {
                self.queues.pop();
            }
            return Some(batch);
        }
        None
    }
}
