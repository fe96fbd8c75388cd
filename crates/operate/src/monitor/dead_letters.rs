//! Summarises the dead-letter queue of every service.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use monitoring::DlqSummary;
use monitoring::messages::DlqQuery;
use provision::log::LogClient;
use records::Record;
use records::dlq_headers::DeadLetterHeaders;
use records::partitions::{Bounds, PartitionId};
use records::replayed::Replayed;
use serde_json::json;
use tokio::time::timeout;

use super::decoding::RecordDecoder;
use super::unread::unreadable_dead_letters;
use crate::dlq::{DeadLetterQueue, DlqFilter};
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::context::ClusterContext;

/// How many of the latest dead letters of each service are decoded.
const MAX_SHOWN: usize = 20;

/// The time limit for counting the dead letters of one service.
const COUNT_TIMEOUT: Duration = Duration::from_secs(3);

/// The counts of the queues that were read completely, by topic and service.
#[derive(Default)]
pub(crate) struct DlqCounts(BTreeMap<(String, String), (QueueVersion, QueueCount)>);

/// Everything that decides the count of a queue that is not compacted.
#[derive(PartialEq)]
struct QueueVersion {
    topic_id: [u8; 16],
    bounds: BTreeMap<PartitionId, Bounds>,
    replayed: BTreeMap<PartitionId, Replayed>,
}

#[derive(Default)]
struct QueueCount {
    all: usize,
    waiting: usize,
    is_whole: bool,
    /// The latest dead letters, newest first.
    last: VecDeque<(Record, DeadLetterHeaders)>,
}

/// The number of dead letters of each service, and the latest ones.
pub fn dead_letters(context: &ClusterContext) -> Result<Vec<DlqSummary>, Failure> {
    DlqCounts::default().summarize(context, &|_| false)
}

impl DlqCounts {
    /// Like [`dead_letters`], but reads only the queues that have changed since the previous call, and compacted ones.
    pub(crate) fn summarize(
        &mut self,
        context: &ClusterContext,
        is_compacted: &dyn Fn(&str) -> bool,
    ) -> Result<Vec<DlqSummary>, Failure> {
        let mut decoder = RecordDecoder::new(context)?;
        let omissions = unreadable_dead_letters(context, &DlqQuery::default())?;
        let runtime = interrupt::runtime()?;
        let client = LogClient::new(&context.connection);
        let mut earlier = std::mem::take(&mut self.0);
        let mut summaries = Vec::new();
        for queue in DeadLetterQueue::existing(context)? {
            let key = (queue.topic.clone(), queue.owner.name().to_owned());
            let topic_id = runtime.block_on(client.topic_id(&queue.topic)).filter(|_| !is_compacted(&queue.topic));
            let version = topic_id.map(|topic_id| QueueVersion {
                topic_id,
                bounds: queue.offsets().bounds.clone(),
                replayed: queue.offsets().replayed.clone(),
            });
            let mut count = match earlier.remove(&key).filter(|(known, _)| Some(known) == version.as_ref()) {
                Some((_, count)) => count,
                None => runtime.block_on(QueueCount::read(&queue))?,
            };
            count.is_whole &=
                !omissions.iter().any(|omission| omission.topic == queue.topic && omission.may_hide_matches);
            summaries.push(count.summary(&mut decoder, &queue)?);
            if let Some(version) = version.filter(|_| count.is_whole) {
                self.0.insert(key, (version, count));
            }
        }
        Ok(summaries)
    }
}

impl QueueCount {
    async fn read(queue: &DeadLetterQueue<'_>) -> Result<Self, Failure> {
        let mut count = Self::default();
        let reading = queue.read(DlqFilter::default(), |record, letter| {
            count.all += 1;
            count.waiting += usize::from(!queue.is_replayed(&record));
            count.last.push_front((record, letter));
            count.last.truncate(MAX_SHOWN);
            Ok(())
        });
        let is_whole = timeout(COUNT_TIMEOUT, reading).await.ok().transpose()?.is_some();
        Ok(Self { is_whole, ..count })
    }

    fn summary(&self, decoder: &mut RecordDecoder<'_>, queue: &DeadLetterQueue<'_>) -> Result<DlqSummary, Failure> {
        let last = self.last.iter().map(|(record, letter)| {
            let mut document = json!(queue.decode(&mut decoder.decoder, record, letter.clone())?);
            decoder.add_attempts(record, &mut document);
            Ok(document)
        });
        let last = last.collect::<Result<_, Failure>>()?;
        let service = queue.owner.name().to_owned();
        Ok(DlqSummary { service, count: self.all, waiting: self.waiting, is_whole: self.is_whole, last })
    }
}
