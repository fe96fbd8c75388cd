//! Reads changelogs from a cluster, or from the simulated cluster of the tests.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::topic_partition_list::Offset;
use tokio::task::spawn_blocking;

use super::extents;
use super::store::ChangeSink;
use crate::client::prefetch::Prefetch;
use crate::client::standalone::{QuietContext, StandaloneConsumer, assign_queues, with_small_fetches};
use crate::librdkafka::{PartitionQueue, TopicId};
use crate::streams::operator::global_table::follow::join_blocking;

const BATCH_SIZE: usize = 1000;

/// A boxed future, which keeps the traits below dyn-compatible.
pub(crate) type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

pub(crate) trait ChangelogSource: Send + Sync {
    /// The offset range of each changelog in a partition.
    fn extents(&self, topics: &[&'static str], partition: i32) -> BoxFuture<'_, Result<Vec<LogExtent>, KafkaError>>;

    /// Starts to read changelogs, each from the given offset.
    fn open(
        &self,
        from: Vec<(&'static str, i64)>,
        partition: i32,
    ) -> BoxFuture<'_, Result<Vec<Box<dyn ChangelogStream>>, KafkaError>>;

    /// A source that prefetches less, for the densely packed records of a migration; `None` if this one will do.
    fn for_rewrite(&self) -> Option<Box<dyn ChangelogSource>> {
        None
    }
}

/// The offset range of one partition of a changelog.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogExtent {
    pub(crate) topic: &'static str,
    /// The topic id, if the cluster supports topic ids.
    pub(crate) id: Option<TopicId>,
    pub(crate) first: i64,
    /// The high watermark, which includes open transactions.
    pub(crate) end: i64,
}

/// The records of one partition of a changelog.
pub(crate) trait ChangelogStream: Send + Sync {
    /// Passes the key, value and timestamp of each available committed record to `visit`. Returns the next offset, or
    /// `None` if nothing was available.
    fn take(&mut self, visit: ChangeSink<'_>) -> Option<i64>;

    /// Resolves when more records may be available.
    fn filled(&self) -> BoxFuture<'_, ()>;
}

pub(crate) struct KafkaChangelogs {
    pub(crate) config: ClientConfig,
}

impl ChangelogSource for KafkaChangelogs {
    fn for_rewrite(&self) -> Option<Box<dyn ChangelogSource>> {
        Some(Box::new(Self { config: with_small_fetches(self.config.clone()) }))
    }

    fn extents(&self, topics: &[&'static str], partition: i32) -> BoxFuture<'_, Result<Vec<LogExtent>, KafkaError>> {
        let config = self.config.clone();
        let partitions = extents::of_partition(topics, partition);
        Box::pin(join_blocking(spawn_blocking(move || extents::fetch(&extents::client(config)?, &partitions))))
    }

    fn open(
        &self,
        from: Vec<(&'static str, i64)>,
        partition: i32,
    ) -> BoxFuture<'_, Result<Vec<Box<dyn ChangelogStream>>, KafkaError>> {
        let config = self.config.clone();
        Box::pin(join_blocking(spawn_blocking(move || {
            let client = Arc::new(QuietContext::consumer(&config)?);
            let starts = from.iter().map(|&(topic, next)| (topic, partition, Offset::Offset(next)));
            let queues = assign_queues(&client, starts, Some(&Prefetch::within(&config)))?;
            let stream =
                |(queue, (topic, _))| Box::new(FetchedChangelog { client: Arc::clone(&client), topic, queue }) as _;
            Ok(queues.into_iter().zip(from).map(stream).collect())
        })))
    }
}

/// The fetch queue of one partition of a changelog.
struct FetchedChangelog {
    client: Arc<StandaloneConsumer>,
    topic: &'static str,
    queue: PartitionQueue,
}

impl ChangelogStream for FetchedChangelog {
    fn take(&mut self, visit: ChangeSink<'_>) -> Option<i64> {
        self.client.poll(Duration::ZERO);
        let (batch, mut next) = (self.queue.take(BATCH_SIZE), None);
        for record in (0..batch.len()).filter_map(|index| batch.get(index)) {
            match record.error() {
                None => {
                    visit(record.key().unwrap_or_default(), record.value(), record.timestamp().unwrap_or_default());
                    next = Some(record.offset() + 1);
                }
                // This event has the last stable offset: the end of the partition, excluding open transactions.
                Some(RDKafkaErrorCode::PartitionEOF) => next = next.max(Some(record.offset())),
                Some(code) => tracing::warn!(topic = self.topic, "{code}"),
            }
        }
        next
    }

    fn filled(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.queue.filled())
    }
}
