//! Hands out each record of a partition once, although the client does not.
//!
//! While a group rebalances, librdkafka pauses the partitions that stay with a member, and goes on behind the last record
//! that was taken. It notes that place only when a whole batch is taken. So a batch that another thread takes at that very
//! moment is fetched a second time, and a processor would write its results twice, in transactions that both count.

use rdkafka::error::KafkaResult;

use crate::native::{Batch, Fetched, PartitionQueue};

/// Makes the client fetch a partition from an offset, and discards what it has fetched ahead.
pub(crate) type Seek = Box<dyn Fn(i64) -> KafkaResult<()> + Send + Sync>;

/// The fetched records of a partition, without those that come again.
pub(crate) struct Once {
    queue: PartitionQueue,
    seek: Seek,
    /// What was handed out last. Nothing older comes again.
    latest: Option<Span>,
}

/// Records that were handed out together.
#[derive(Clone, Copy, Debug)]
struct Span {
    first: i64,
    time_of_first: Option<i64>,
    last: i64,
}

impl Once {
    pub(crate) fn new(queue: PartitionQueue, seek: Seek) -> Self {
        Self { queue, seek, latest: None }
    }

    /// Hands out the records from `offset` on next, even if they were handed out before.
    #[cfg_attr(not(feature = "streams"), expect(dead_code, reason = "only stateful processors read records again"))]
    pub(crate) fn seek(&mut self, offset: i64) -> KafkaResult<()> {
        self.latest = None;
        (self.seek)(offset)
    }

    /// Up to `limit` records that are there; none only if the queue is empty. Never waits.
    pub(crate) fn take(&mut self, limit: usize) -> Batch {
        loop {
            let mut batch = self.queue.take(limit);
            let taken = batch.len();
            if self.begins_with_repeats(&batch)
                && let Some(latest) = self.latest
            {
                batch.retain(|fetched| !is_record(fetched) || fetched.offset() > latest.last);
            }
            self.latest = Span::of(&batch).or(self.latest);
            if batch.len() > 0 || taken == 0 {
                return batch;
            }
        }
    }

    /// Resolves when records have come since the queue was last found empty. Cancel-safe.
    pub(crate) async fn filled(&self) {
        self.queue.filled().await;
    }

    fn begins_with_repeats(&self, batch: &Batch) -> bool {
        let both = self.latest.zip(records(batch).next());
        both.is_some_and(|(latest, first)| latest.has(first.offset(), first.timestamp()))
    }
}

impl std::fmt::Debug for Once {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Once").field("latest", &self.latest).finish_non_exhaustive()
    }
}

impl Span {
    fn of(batch: &Batch) -> Option<Self> {
        let (first, last) = (records(batch).next()?, records(batch).next_back()?);
        Some(Self { first: first.offset(), time_of_first: first.timestamp(), last: last.offset() })
    }

    /// Whether this is one of the records. A topic that was made anew begins before them, or with a record of another time.
    fn has(self, offset: i64, time: Option<i64>) -> bool {
        if offset == self.first { time == self.time_of_first } else { (self.first..=self.last).contains(&offset) }
    }
}

fn records(batch: &Batch) -> impl DoubleEndedIterator<Item = Fetched<'_>> {
    (0..batch.len()).filter_map(|index| batch.get(index)).filter(|fetched| is_record(*fetched))
}

fn is_record(fetched: Fetched<'_>) -> bool {
    fetched.error().is_none()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::{Duration, Instant};

    use rdkafka::consumer::{BaseConsumer, Consumer as _};
    use rdkafka::mocking::MockCluster;
    use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
    use rdkafka::{ClientConfig, Offset, TopicPartitionList};

    use super::*;

    const PATIENCE: Duration = Duration::from_mins(1);

    /// Writes a record for each of `times` to `topic`.
    fn write(config: &ClientConfig, topic: &str, times: impl Iterator<Item = i64>) {
        let producer: BaseProducer = config.create().unwrap();
        for time in times {
            producer.send(BaseRecord::<(), str>::to(topic).partition(0).payload("v").timestamp(time)).unwrap();
        }
        producer.flush(PATIENCE).unwrap();
    }

    fn offsets(once: &mut Once, count: usize, limit: usize) -> Vec<i64> {
        let (mut offsets, began) = (Vec::new(), Instant::now());
        while offsets.len() < count {
            assert!(began.elapsed() < PATIENCE, "only {offsets:?} have come");
            offsets.extend(records(&once.take(limit.min(count - offsets.len()))).map(Fetched::offset));
        }
        offsets
    }

    /// No broker can make a rebalance meet a batch on demand. A seek does to the queue what that meeting does.
    #[test]
    fn a_batch_that_is_fetched_again_is_handed_out_once_and_a_new_beginning_is_not_held_back() {
        let cluster = MockCluster::new(1).unwrap();
        cluster.create_topic("orders", 1, 1).unwrap();
        let mut config = ClientConfig::new();
        write(config.set("bootstrap.servers", cluster.bootstrap_servers()), "orders", 1..=20);
        let client: Arc<BaseConsumer> = Arc::new(config.set("group.id", "shop").create().unwrap());
        let mut once = Once::new(PartitionQueue::open(&client, "orders", 0).unwrap(), Box::new(|_| Ok(())));
        let mut assigned = TopicPartitionList::new();
        assigned.add_partition_offset("orders", 0, Offset::Beginning).unwrap();
        client.assign(&assigned).unwrap();
        let go_back_to = |offset: i64| client.seek("orders", 0, Offset::Offset(offset), PATIENCE).unwrap();

        assert_eq!(offsets(&mut once, 10, 5), Vec::from_iter(0..10));
        go_back_to(once.latest.unwrap().first);
        assert_eq!(offsets(&mut once, 10, 2), Vec::from_iter(10..20));
        go_back_to(0);
        assert_eq!(offsets(&mut once, 3, 5), [0, 1, 2]);
    }

    #[test]
    fn the_first_record_of_a_topic_that_was_made_anew_is_no_repeat() {
        let latest = Span { first: 0, time_of_first: Some(100), last: 4 };
        assert!(latest.has(0, Some(100)) && latest.has(4, Some(104)));
        assert!(!latest.has(0, Some(900)) && !latest.has(5, Some(105)));
    }
}
