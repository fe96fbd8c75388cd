//! Delivers each fetched record exactly once, even if the client refetches it, and detects records that the client
//! skips.
//!
//! During a rebalance, librdkafka pauses the partitions that stay with a member, and resumes after the last record that
//! was taken. It updates that position only once a whole batch is taken. A batch that another thread takes at that
//! moment is therefore fetched again, and a processor would write its results twice, in two committed transactions.
//!
//! Only a seek moves that position backwards. So after an offset reset in a truncated log, every rebalance would jump
//! to the offset before the reset, unless this module seeks. All seeks are made here, between two batches, so that none
//! races with a batch.
//!
//! A leader with stale metadata still serves a deleted topic, and may have caught up by the time that it is asked. So
//! the records of a recreated topic count only if their broker has reported the new id before they were fetched.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use rdkafka::error::{KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::Offset;

use super::gaps::{self, GapReporter};
use crate::client::decompression::DecompressionWatch;
use crate::engine::partition_state::PartitionState;
use crate::librdkafka::{Batch, Fetched, NO_TOPIC_ID, PartitionQueue, TopicId};

/// How long the leader may take to confirm a gap.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);
/// A partition with this lag has a backlog.
const BACKLOG_LAG: i64 = 10_000;

/// The client operations that a partition's queue needs besides fetching. The calls block.
pub(crate) trait PartitionClient: Send + Sync {
    /// Makes the client fetch from an offset, and discards its prefetched records.
    fn seek(&self, offset: Offset) -> KafkaResult<()>;

    fn topic_id(&self) -> Option<TopicId>;

    /// The id of the topic according to one broker.
    fn topic_id_at(&self, broker: i32) -> Option<TopicId>;
}

pub(crate) struct Assigned {
    pub(crate) client: Box<dyn PartitionClient>,
    pub(crate) partition_state: Arc<PartitionState>,
    /// The offset at which the partition is assigned, or `None` for its beginning.
    pub(crate) start: Option<i64>,
    /// Whether `start` was committed with a checkpoint but without a topic id, by an aggregate or an earlier release.
    /// Only the checkpoint then shows which topic it belongs to.
    pub(crate) is_unidentified: bool,
    /// Whether the service itself deletes the records of the topic, up to the offset that it has committed.
    pub(crate) is_internal: bool,
    pub(crate) gaps: GapReporter,
}

/// The fetched records of a partition, without redeliveries.
pub(crate) struct FetchedQueue {
    queue: PartitionQueue,
    assigned: Assigned,
    /// The offsets of the last batch that was returned. The client never refetches older records.
    latest: Option<OffsetRange>,
    /// The offset after everything that was taken from the client.
    next: Option<i64>,
    /// The offset after the last record that was handed out.
    handed_out: Option<i64>,
    /// The offset that the client must seek to before more records are taken.
    pending_seek: Option<Offset>,
    /// Whether the client's position may have changed since the queue was last found empty.
    may_have_moved: bool,
    /// Whether a gap has stopped the service.
    is_stopped: bool,
    /// The brokers that have reported the id of a recreated topic, each with that id.
    current_brokers: Vec<(i32, TopicId)>,
    decompression: DecompressionWatch,
}

#[derive(Clone, Copy, Debug)]
struct OffsetRange {
    first: i64,
    time_of_first: Option<i64>,
    last: i64,
}

impl FetchedQueue {
    pub(crate) fn new(queue: PartitionQueue, assigned: Assigned) -> Self {
        Self {
            queue,
            latest: None,
            next: assigned.start,
            handed_out: assigned.start,
            pending_seek: None,
            may_have_moved: true,
            is_stopped: false,
            current_brokers: Vec::new(),
            decompression: DecompressionWatch::default(),
            assigned,
        }
    }

    /// The offset to commit once all records that were handed out are processed.
    pub(crate) fn position(&self) -> Option<i64> {
        self.handed_out
    }

    /// Gives a partition without a committed offset the position 0, if its log starts there. Blocks.
    pub(crate) fn locate_start(&mut self) {
        let query = || crate::engine::blocking(|| self.queue.query_log_start(QUERY_TIMEOUT));
        let log_start = || self.queue.cached_log_start().or_else(query);
        // Any other offset could belong to a deleted topic, and would then skip records.
        self.handed_out = self.handed_out.or_else(|| log_start().filter(|start| *start == 0));
    }

    /// Whether the partition has a backlog, according to the last fetch response. `records` is their number per offset.
    pub(crate) fn is_behind(&self, records: usize) -> bool {
        let offsets = self.queue.cached_watermarks().map_or(0, |(start, end)| end - self.next.unwrap_or(start));
        offsets.saturating_mul(i64::try_from(records).unwrap_or(1)) >= BACKLOG_LAG
    }

    /// Continues at `offset`, even if the records from there on were already returned.
    pub(crate) fn seek(&mut self, offset: i64) -> KafkaResult<()> {
        self.restart_at(offset);
        self.assigned.client.seek(Offset::Offset(offset))
    }

    /// Reads again from `committed`, or else from where the partition was assigned.
    pub(crate) fn rewind(&mut self, committed: Option<i64>) {
        let start = committed.or(self.assigned.start);
        self.restart_at(start.unwrap_or_default());
        (self.next, self.handed_out) = (start, start);
        self.pending_seek = Some(start.map_or(Offset::Beginning, Offset::Offset));
    }

    /// Skips the records before a checkpoint's `offset`, unless the topic was recreated since. Returns whether the
    /// checkpoint must be retained. Call this before the first batch.
    pub(crate) fn resume(&mut self, offset: i64, id: Option<TopicId>) -> bool {
        let ids = id.filter(|id| *id != NO_TOPIC_ID).zip(self.assigned.partition_state.topic.id());
        let Some((checkpointed, current)) = ids else { return true };
        if checkpointed != current {
            self.assigned.gaps.report_recreated(offset);
            // An offset that a tool has set is kept: a restored or mirrored topic has a new id, but the same records.
            if self.assigned.is_unidentified && offset > 0 && self.handed_out == Some(offset) {
                self.assigned.gaps.report_stale_offset(offset);
                self.assigned.partition_state.rewind();
                self.rewind(Some(0));
            }
            // Until this input commits, nothing else shows that the group's offset belongs to the old topic.
            return self.assigned.is_unidentified;
        }
        if let Some(start) = self.handed_out.filter(|start| *start < offset) {
            let GapReporter { topic, partition, .. } = self.assigned.gaps;
            tracing::warn!(
                topic,
                partition,
                "the group's offset is {start}, behind the state; continuing at offset {offset}, where the state was \
                 checkpointed"
            );
            self.restart_at(offset);
            self.pending_seek = Some(Offset::Offset(offset));
        }
        true
    }

    /// Takes up to `limit` available records; the batch is empty only if the queue is, or the topic was recreated.
    /// Blocks only to seek, and to confirm a gap or a topic id.
    pub(crate) fn take(&mut self, limit: usize) -> Batch {
        loop {
            if !self.is_positioned() {
                return self.queue.none();
            }
            let mut batch = self.queue.take(limit);
            let taken = batch.len();
            let GapReporter { topic, task_context, .. } = &self.assigned.gaps;
            self.decompression.filter(topic, &mut batch, &task_context.readiness);
            if taken > 0 {
                let Assigned { client, partition_state, .. } = &self.assigned;
                partition_state.serving.add(records(&batch).map(Fetched::broker));
                partition_state.topic.confirm(|| client.topic_id());
                if partition_state.topic.is_outdated() {
                    return self.queue.none();
                }
            }
            if let Some((broker, id)) = self.unconfirmed_broker(&batch) {
                self.pending_seek = Some(self.next.map_or(Offset::Beginning, Offset::Offset));
                if self.confirm_broker(broker, id) {
                    continue;
                }
                return self.queue.none();
            }
            if self.begins_with_repeats(&batch)
                && let Some(latest) = self.latest
            {
                batch.retain(|fetched| !is_record(fetched) || fetched.offset() > latest.last);
            }
            self.follow(&mut batch);
            if self.assigned.partition_state.topic.is_outdated() {
                return self.queue.none();
            }
            self.latest = OffsetRange::of(&batch).or(self.latest);
            if let Some(last) = records(&batch).next_back() {
                self.handed_out = Some(last.offset() + 1);
            }
            self.may_have_moved |= taken > 0;
            if taken < limit && self.may_have_moved && self.pending_seek.is_none() && !self.is_stopped {
                self.may_have_moved = false;
                self.follow_to_end();
            }
            if batch.len() > 0 || taken == 0 {
                return batch;
            }
        }
    }

    /// Resolves when records may have arrived since the queue was last found empty. Cancel-safe.
    pub(crate) async fn filled(&mut self) {
        self.queue.filled().await;
        self.may_have_moved = true;
    }

    /// Performs a pending seek, and returns whether records may be taken. If the seek fails, the polling thread wakes
    /// the task to retry.
    fn is_positioned(&mut self) -> bool {
        if self.assigned.partition_state.topic.is_outdated() {
            return false;
        }
        if let Some(offset) = self.pending_seek {
            match self.assigned.client.seek(offset) {
                Ok(()) => self.pending_seek = None,
                Err(error) => tracing::debug!(topic = self.assigned.gaps.topic, "cannot seek now: {error}"),
            }
        }
        self.pending_seek.is_none() && !self.is_stopped
    }

    /// A broker that has served records of a batch before it has reported the id of the recreated topic, and that id.
    fn unconfirmed_broker(&self, batch: &Batch) -> Option<(i32, TopicId)> {
        let id = self.assigned.partition_state.topic.id_if_recreated()?;
        records(batch).map(|record| (record.broker(), id)).find(|served| !self.current_brokers.contains(served))
    }

    /// Whether a broker reports this topic id. Its later fetches are then trusted.
    fn confirm_broker(&mut self, broker: i32, id: TopicId) -> bool {
        let is_current = self.assigned.client.topic_id_at(broker) == Some(id);
        if is_current {
            self.current_brokers.push((broker, id));
        } else {
            let GapReporter { topic, partition, .. } = self.assigned.gaps;
            tracing::warn!(
                topic,
                partition,
                "ignoring the records of broker {broker} until it reports the id of the recreated topic; restart it if \
                 its metadata stays stale"
            );
        }
        is_current
    }

    fn restart_at(&mut self, offset: i64) {
        (self.latest, self.next, self.handed_out) = (None, Some(offset), Some(offset));
    }

    /// Checks that a batch follows the previous one without a gap. Truncates the batch at a gap that stops the service.
    fn follow(&mut self, batch: &mut Batch) {
        let (mut has_gone_back, mut log_start, mut allowed) = (false, None, 0);
        for fetched in (0..batch.len()).filter_map(|index| batch.get(index)) {
            let (offset, error) = (fetched.offset(), fetched.error());
            if error.is_none_or(|error| error == RDKafkaErrorCode::PartitionEOF) {
                let next = self.next.unwrap_or(offset);
                has_gone_back |= offset < next && error.is_none();
                if offset > next && !self.jump(&(next..offset), &mut log_start) {
                    break;
                }
                self.next = Some(if error.is_none() { offset + 1 } else { offset.max(next) });
            }
            allowed += 1;
        }
        if self.is_stopped {
            let mut indices = 0..;
            batch.retain(|_| indices.next() < Some(allowed));
        } else if has_gone_back {
            self.start_over();
        }
    }

    /// Handles an offset reset by the client, which happens when the topic was recreated or its log was truncated.
    fn start_over(&mut self) {
        let Assigned { client, partition_state, .. } = &self.assigned;
        client.topic_id().into_iter().for_each(|id| partition_state.topic.observe(id));
        partition_state.set_vacant(0..0);
        self.pending_seek = self.next.map(Offset::Offset);
        self.is_positioned();
    }

    /// Advances past trailing transaction markers, and past a trailing gap. The queue must be empty.
    fn follow_to_end(&mut self) {
        let Some(mut next) = self.next else { return };
        let mut log_start = self.queue.cached_log_start();
        if let Some(position) = self.queue.position().filter(|position| *position > next) {
            if !self.jump(&(next..position - 1), &mut log_start) {
                return;
            }
            next = position;
        }
        if let Some(gap) = log_start.and_then(|start| self.confirmed(&(next..start), start)) {
            self.is_stopped = !self.assigned.gaps.report(&gap);
            next = gap.end;
        }
        if self.is_stopped {
            return;
        }
        self.next = Some(next);
        if let Some(first) = self.handed_out.filter(|_| !self.assigned.is_internal) {
            self.assigned.partition_state.set_vacant(first..next);
            // Without a record since the assignment, the task has no offset that the vacant ones could extend.
            let is_unread = self.latest.is_none() && self.handed_out == self.assigned.start;
            if is_unread && next > first && self.assigned.gaps.task_context.transactions.is_none() {
                self.assigned.partition_state.advance_to(first);
            }
        }
    }

    /// Reports a jump over these offsets if it is a gap. Returns whether reading continues.
    fn jump(&mut self, offsets: &Range<i64>, log_start: &mut Option<i64>) -> bool {
        *log_start = log_start.or_else(|| self.queue.cached_log_start());
        if let Some(gap) = log_start.and_then(|start| self.confirmed(offsets, start)) {
            self.is_stopped = !self.assigned.gaps.report(&gap);
        }
        !self.is_stopped
    }

    /// The deleted offsets within a jump, if any. The cached log start offset can belong to a deleted topic with the
    /// same name, so the leader is queried too.
    fn confirmed(&self, jump: &Range<i64>, cached: i64) -> Option<Range<i64>> {
        gaps::deleted(jump, cached)?;
        gaps::deleted(jump, self.queue.query_log_start(QUERY_TIMEOUT).map_or(cached, |start| start.min(cached)))
    }

    fn begins_with_repeats(&self, batch: &Batch) -> bool {
        let both = self.latest.zip(records(batch).next());
        both.is_some_and(|(latest, first)| latest.has(first.offset(), first.timestamp()))
    }
}

impl std::fmt::Debug for FetchedQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FetchedQueue").field("latest", &self.latest).finish_non_exhaustive()
    }
}

impl OffsetRange {
    fn of(batch: &Batch) -> Option<Self> {
        let (first, last) = (records(batch).next()?, records(batch).next_back()?);
        Some(Self { first: first.offset(), time_of_first: first.timestamp(), last: last.offset() })
    }

    /// Whether a record belongs to this range. The first record of a recreated topic does not: it has a lower offset or
    /// a different timestamp.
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
    use std::sync::{Arc, Mutex};
    use std::time::{Duration, Instant};

    use auth::kafka::{Authenticated, ClientConfig};
    use rdkafka::consumer::{BaseConsumer, Consumer as _};
    use rdkafka::mocking::MockCluster;
    use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
    use rdkafka::{Offset, TopicPartitionList};

    use super::*;
    use crate::engine::group::recreated::TopicIdentity;
    use crate::engine::worker::TaskContext;
    use crate::service::context::ServiceInfo;
    use crate::service::metrics::Metrics;
    use crate::service::settings::OnGap;
    use crate::testing::context;

    const TEST_TIMEOUT: Duration = Duration::from_mins(1);
    /// The topic id that the broker reports.
    static REPORTED: Mutex<Option<TopicId>> = Mutex::new(None);

    impl PartitionClient for Arc<Authenticated<BaseConsumer>> {
        fn seek(&self, offset: Offset) -> KafkaResult<()> {
            (**self).seek("orders", 0, offset, TEST_TIMEOUT)
        }

        fn topic_id(&self) -> Option<TopicId> {
            None
        }

        fn topic_id_at(&self, _: i32) -> Option<TopicId> {
            *REPORTED.lock().unwrap()
        }
    }

    fn write(config: &ClientConfig, topic: &str, times: impl Iterator<Item = i64>) {
        let producer: BaseProducer = rdkafka::ClientConfig::new()
            .set("bootstrap.servers", config.get("bootstrap.servers").unwrap())
            .create()
            .unwrap();
        for time in times {
            producer.send(BaseRecord::<(), str>::to(topic).partition(0).payload("v").timestamp(time)).unwrap();
        }
        producer.flush(TEST_TIMEOUT).unwrap();
    }

    fn offsets(queue: &mut FetchedQueue, count: usize, limit: usize) -> Vec<i64> {
        let (mut offsets, started_at) = (Vec::new(), Instant::now());
        while offsets.len() < count {
            assert!(started_at.elapsed() < TEST_TIMEOUT, "only {offsets:?} have come");
            offsets.extend(records(&queue.take(limit.min(count - offsets.len()))).map(Fetched::offset));
        }
        offsets
    }

    /// Writes 20 orders, and assigns them to a new client.
    fn assigned_orders(servers: &str, topic: TopicIdentity) -> (FetchedQueue, Arc<Authenticated<BaseConsumer>>) {
        let mut config = ClientConfig::new();
        write(config.set("bootstrap.servers", servers), "orders", 1..=20);
        let client: Arc<Authenticated<BaseConsumer>> =
            Arc::new(config.set("group.id", "shop").create_with(rdkafka::ClientConfig::create).unwrap());
        let info = ServiceInfo { topology: "shop", name: "billing" };
        let task_context = Arc::new(TaskContext::with_defaults(context(info), Metrics::new().consumed("orders")));
        let gaps = GapReporter { topic: "orders", partition: 0, on_gap: OnGap::Warn, task_context };
        let mut partition_state = PartitionState::new(0);
        partition_state.topic = topic;
        let (seeking, partition_state) = (Box::new(Arc::clone(&client)), Arc::new(partition_state));
        let assigned = Assigned {
            client: seeking,
            partition_state,
            start: None,
            is_unidentified: false,
            is_internal: false,
            gaps,
        };
        let queue = FetchedQueue::new(PartitionQueue::open(&client, "orders", 0).unwrap(), assigned);
        let mut assigned = TopicPartitionList::new();
        assigned.add_partition_offset("orders", 0, Offset::Beginning).unwrap();
        client.assign(&assigned).unwrap();
        (queue, client)
    }

    #[test]
    fn records_count_only_if_they_are_fetched_after_their_broker_has_reported_the_new_topic() {
        let (cluster, old, new) = (MockCluster::new(1).unwrap(), (1, 1), (2, 2));
        cluster.create_topic("orders", 1, 1).unwrap();
        let (mut queue, _client) = assigned_orders(&cluster.bootstrap_servers(), TopicIdentity::recreated(old, new));
        *REPORTED.lock().unwrap() = Some(old);
        let started_at = Instant::now();
        while queue.pending_seek.is_none() {
            assert!(started_at.elapsed() < TEST_TIMEOUT, "nothing was fetched");
            assert_eq!(records(&queue.take(5)).count(), 0);
        }
        *REPORTED.lock().unwrap() = Some(new);
        assert_eq!(offsets(&mut queue, 20, 5), Vec::from_iter(0..20));
    }

    /// The test seeks back to simulate a refetch, because it cannot make a rebalance race with a batch on demand.
    #[test]
    fn refetched_records_are_deduplicated_but_an_offset_reset_is_delivered() {
        let cluster = MockCluster::new(1).unwrap();
        cluster.create_topic("orders", 1, 1).unwrap();
        let (mut queue, client) = assigned_orders(&cluster.bootstrap_servers(), TopicIdentity::default());
        let go_back_to = |offset: i64| PartitionClient::seek(&client, Offset::Offset(offset)).unwrap();

        assert_eq!(offsets(&mut queue, 10, 5), Vec::from_iter(0..10));
        go_back_to(queue.latest.unwrap().first);
        assert_eq!(offsets(&mut queue, 10, 2), Vec::from_iter(10..20));
        go_back_to(0);
        assert_eq!(offsets(&mut queue, 3, 5), [0, 1, 2]);
    }

    #[test]
    fn the_first_record_of_a_recreated_topic_is_not_a_duplicate() {
        let latest = OffsetRange { first: 0, time_of_first: Some(100), last: 4 };
        assert!(latest.has(0, Some(100)) && latest.has(4, Some(104)));
        assert!(!latest.has(0, Some(900)) && !latest.has(5, Some(105)));
    }
}
