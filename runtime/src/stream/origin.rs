//! Where changelogs are read: on a cluster, or in the model of one that tests run against.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use rdkafka::config::{ClientConfig, FromClientConfigAndContext as _};
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::task::spawn_blocking;

use super::global::follow::ended;
use super::restore::{Client, PATIENCE, Quiet, ids};
use super::store::Tell;
use crate::native::{PartitionQueue, TopicId};

/// How many changes are taken at once.
const TAKEN: usize = 1000;

/// What somebody else has to answer first.
pub(super) type Soon<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Has changelogs.
pub(super) trait Origin: Send + Sync {
    /// How far the changelogs of a partition reach.
    fn extents(&self, topics: &[&'static str], partition: i32) -> Soon<'_, Result<Vec<Extent>, KafkaError>>;

    /// Begins to read some of them, each from an offset on.
    fn open(
        &self,
        from: Vec<(&'static str, i64)>,
        partition: i32,
    ) -> Soon<'_, Result<Vec<Box<dyn Changes>>, KafkaError>>;
}

/// How far one partition of a changelog reaches.
#[derive(Clone, Copy, Debug)]
pub(super) struct Extent {
    pub(super) topic: &'static str,
    /// What the cluster knows the topic by, if it has topic ids.
    pub(super) id: Option<TopicId>,
    pub(super) first: i64,
    /// Behind the last record, those of open transactions included.
    pub(super) end: i64,
}

/// The changes of one partition of a changelog, as they come.
pub(super) trait Changes: Send + Sync {
    /// Hands on the committed changes that are there: key, value and time of each. Says up to where it has come, if anything
    /// was there.
    fn take(&mut self, see: Tell<'_>) -> Option<i64>;

    /// Resolves when there may be more.
    fn filled(&self) -> Soon<'_, ()>;
}

/// A cluster.
pub(super) struct Kafka {
    pub(super) config: ClientConfig,
}

impl Origin for Kafka {
    fn extents(&self, topics: &[&'static str], partition: i32) -> Soon<'_, Result<Vec<Extent>, KafkaError>> {
        let (mut config, topics) = (self.config.clone(), topics.to_vec());
        // Only a client that sees open transactions is told where they end.
        config.set("isolation.level", "read_uncommitted");
        Box::pin(ended(spawn_blocking(move || {
            let client = Client::from_config_and_context(&config, Quiet)?;
            let ids = ids(&client, &topics)?;
            let extent = |topic: &'static str| {
                let (first, end) = client.fetch_watermarks(topic, partition, PATIENCE)?;
                Ok(Extent { topic, id: ids.get(topic).copied(), first, end })
            };
            topics.into_iter().map(extent).collect()
        })))
    }

    fn open(
        &self,
        from: Vec<(&'static str, i64)>,
        partition: i32,
    ) -> Soon<'_, Result<Vec<Box<dyn Changes>>, KafkaError>> {
        let config = self.config.clone();
        Box::pin(ended(spawn_blocking(move || {
            let client = Arc::new(Client::from_config_and_context(&config, Quiet)?);
            let (mut all, mut opened) = (TopicPartitionList::new(), Vec::<Box<dyn Changes>>::new());
            for (topic, next) in from {
                all.add_partition_offset(topic, partition, Offset::Offset(next))?;
                let queue = PartitionQueue::open(&client, topic, partition)
                    .ok_or(KafkaError::MetadataFetch(RDKafkaErrorCode::UnknownPartition))?;
                opened.push(Box::new(Fetched { client: Arc::clone(&client), topic, queue }));
            }
            client.assign(&all)?;
            Ok(opened)
        })))
    }
}

/// What a client has fetched of a changelog.
struct Fetched {
    client: Arc<Client>,
    topic: &'static str,
    queue: PartitionQueue,
}

impl Changes for Fetched {
    fn take(&mut self, see: Tell<'_>) -> Option<i64> {
        self.client.poll(Duration::ZERO);
        let (batch, mut next) = (self.queue.take(TAKEN), None);
        for record in (0..batch.len()).filter_map(|index| batch.get(index)) {
            match record.error() {
                None => {
                    see(record.key().unwrap_or_default(), record.value(), record.timestamp().unwrap_or_default());
                    next = Some(record.offset() + 1);
                }
                // Where the partition ends, less the transactions that are open.
                Some(RDKafkaErrorCode::PartitionEOF) => next = next.max(Some(record.offset())),
                Some(code) => tracing::warn!(topic = self.topic, "{code}"),
            }
        }
        next
    }

    fn filled(&self) -> Soon<'_, ()> {
        Box::pin(self.queue.filled())
    }
}
