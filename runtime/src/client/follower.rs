//! Follows partitions outside a group, for the restores, replicas and tables of a running service.
//!
//! A follower never fails and skips nothing. It logs an error of a fetch, and the client fetches again. A command or a
//! check, which must end, uses [`range_read`](super::range_read) instead.

use std::sync::Arc;
use std::time::Duration;

use rdkafka::error::{KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::Offset;

use super::decompression::DecompressionWatch;
use super::prefetch::Prefetch;
use super::standalone::{StandaloneConsumer, assign_queues};
use crate::librdkafka::{Batch, Fetched, PartitionQueue};
use crate::service::readiness::Readiness;

const BATCH_SIZE: usize = 1000;

/// The reader of one partition.
pub(crate) struct Follower {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    client: Arc<StandaloneConsumer>,
    queue: PartitionQueue,
    /// The last error that was logged, with its offset.
    logged: Option<(RDKafkaErrorCode, i64)>,
    stalls: Option<(DecompressionWatch, Arc<Readiness>)>,
}

/// What a follower has fetched.
pub(crate) struct FollowedBatch(Batch);

#[derive(Clone, Copy)]
pub(crate) enum Followed<'b> {
    Record(Fetched<'b>),
    /// The follower has caught up with the last stable offset.
    End(i64),
}

impl Follower {
    /// Assigns these partitions to `client`, each from its offset. A long read passes its `prefetch`. Blocks.
    pub(crate) fn start(
        client: &Arc<StandaloneConsumer>,
        starts: &[(&'static str, i32, Offset)],
        prefetch: Option<&Prefetch>,
    ) -> KafkaResult<Vec<Self>> {
        let queues = assign_queues(client, starts.iter().copied(), prefetch)?;
        let follower = |(queue, &(topic, partition, _))| Self {
            topic,
            partition,
            client: Arc::clone(client),
            queue,
            logged: None,
            stalls: None,
        };
        Ok(queues.into_iter().zip(starts).map(follower).collect())
    }

    /// Makes the service unready while the partition has a batch that cannot be decompressed.
    pub(crate) fn report_stalls(&mut self, readiness: Arc<Readiness>) {
        self.stalls = Some((DecompressionWatch::default(), readiness));
    }

    /// Returns `None` if nothing has arrived. Never waits.
    pub(crate) fn take(&mut self) -> Option<FollowedBatch> {
        self.client.poll(Duration::ZERO);
        let mut batch = self.queue.take(BATCH_SIZE);
        if let Some((watch, readiness)) = &mut self.stalls {
            watch.filter(self.topic, &mut batch, readiness);
        }
        for fetched in (0..batch.len()).filter_map(|index| batch.get(index)) {
            let Some(code) = fetched.error().filter(|code| *code != RDKafkaErrorCode::PartitionEOF) else { continue };
            let offset = fetched.offset();
            if self.logged.replace((code, offset)) != Some((code, offset)) {
                tracing::warn!("cannot read {}[{}] at offset {offset}, retrying: {code}", self.topic, self.partition);
            }
        }
        (batch.len() > 0).then_some(FollowedBatch(batch))
    }

    /// Resolves when more may have arrived. Cancel-safe.
    pub(crate) async fn filled(&self) {
        self.queue.filled().await;
    }
}

impl FollowedBatch {
    pub(crate) fn iter(&self) -> impl Iterator<Item = Followed<'_>> + Send {
        (0..self.0.len()).filter_map(|index| {
            let fetched = self.0.get(index)?;
            match fetched.error() {
                None => Some(Followed::Record(fetched)),
                Some(RDKafkaErrorCode::PartitionEOF) => Some(Followed::End(fetched.offset())),
                Some(_) => None,
            }
        })
    }
}
