//! Reads changelogs from a cluster, or from the simulated cluster of the tests.

use std::pin::Pin;
use std::sync::Arc;

use auth::kafka::ClientConfig;
use rdkafka::error::KafkaError;
use rdkafka::topic_partition_list::Offset;
use tokio::task::spawn_blocking;

use super::extents;
use super::store::ChangeSink;
use crate::client::follower::{Followed, Follower};
use crate::client::prefetch::Prefetch;
use crate::client::standalone::{QuietContext, with_small_fetches};
use crate::librdkafka::TopicId;
use crate::streams::operator::global_table::follow::join_blocking;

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
            let starts: Vec<_> = from.iter().map(|&(topic, next)| (topic, partition, Offset::Offset(next))).collect();
            let followers = Follower::start(&client, &starts, Some(&Prefetch::within(&config)))?;
            Ok(followers.into_iter().map(|follower| Box::new(follower) as _).collect())
        })))
    }
}

impl ChangelogStream for Follower {
    fn take(&mut self, visit: ChangeSink<'_>) -> Option<i64> {
        let mut next = None;
        for followed in Self::take(self)?.iter() {
            match followed {
                Followed::Record(record) => {
                    visit(record.key().unwrap_or_default(), record.value(), record.timestamp().unwrap_or_default());
                    next = Some(record.offset() + 1);
                }
                Followed::End(end) => next = next.max(Some(end)),
            }
        }
        next
    }

    fn filled(&self) -> BoxFuture<'_, ()> {
        Box::pin(Self::filled(self))
    }
}
