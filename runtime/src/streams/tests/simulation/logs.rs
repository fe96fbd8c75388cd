//! The changelogs of the simulated cluster.

use std::future::ready;
use std::sync::Arc;

use rdkafka::error::KafkaError;
use tokio::task::yield_now;

use super::admin::TOPIC_ID;
use super::broker::TopicPartition;
use super::world::World;
use crate::streams::state::changelog_reader::{BoxFuture, ChangelogSource, ChangelogStream, LogExtent};
use crate::streams::state::store::ChangeSink;

pub(super) struct Logs(pub(super) Arc<World>);

impl ChangelogSource for Logs {
    fn extents(&self, topics: &[&'static str], partition: i32) -> BoxFuture<'_, Result<Vec<LogExtent>, KafkaError>> {
        let broker = self.0.broker();
        let extent = |topic: &&'static str| {
            let end = broker.end_of((*topic, partition));
            LogExtent { topic, id: Some(TOPIC_ID), first: 0, end }
        };
        Box::pin(ready(Ok(topics.iter().map(extent).collect())))
    }

    fn open(
        &self,
        from: Vec<(&'static str, i64)>,
        partition: i32,
    ) -> BoxFuture<'_, Result<Vec<Box<dyn ChangelogStream>>, KafkaError>> {
        let log = |(topic, next)| -> Box<dyn ChangelogStream> {
            Box::new(Log { world: Arc::clone(&self.0), tp: (topic, partition), next })
        };
        Box::pin(ready(Ok(from.into_iter().map(log).collect())))
    }
}

struct Log {
    world: Arc<World>,
    tp: TopicPartition,
    next: i64,
}

impl ChangelogStream for Log {
    fn take(&mut self, visit: ChangeSink<'_>) -> Option<i64> {
        let broker = self.world.broker();
        let end = broker.stable_end_of(self.tp);
        if end <= self.next {
            return None;
        }
        for record in broker.committed(self.tp, self.next, end) {
            visit(
                record.key.as_deref().unwrap_or_default(),
                record.value.as_deref(),
                record.timestamp.unwrap_or_default(),
            );
        }
        self.next = end;
        Some(end)
    }

    fn filled(&self) -> BoxFuture<'_, ()> {
        Box::pin(yield_now())
    }
}
