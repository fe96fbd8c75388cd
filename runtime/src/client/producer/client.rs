//! The librdkafka producer, its delivery report thread, and a second client that resends rejected batches.
//!
//! A broker rejects a whole batch, for its size or because of one record, and the client then fails every record in it.
//! Each of these records is therefore resent in its own batch, and fails only if it is rejected again. Resent records
//! can be reordered with records that were sent later.

mod reported;
mod statistics;
mod supervision;

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::{ClientContext, Statistics};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::ack_watch::AckWatch;
use super::acks::{AckBatch, AckRegistry};
use super::delivery::{Delivery, Ticket, refusal};
use super::limits::{Limits, Refusal};
use super::partitioner::PartitionSelector;
use super::pipeline::Pipeline;
use super::progress::TransactionProgress;
use super::queued::{QueuedRecords, WrittenRecords};
use super::transactor::{TransactionReports, WriterSlot};
use crate::client::config;
use crate::librdkafka::{Outgoing, Receipt, Refused, Report, Reports, TopicConfig, Writer, WriterContext};
use crate::record::error::SendError;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::metrics::ProducedTopic;
use crate::service::readiness::Readiness;
use crate::service::{Service, ServiceError};
use reported::ReportedRange;
use supervision::{fail_when_unacknowledged, stop_on_fatal_error, stop_on_ignored_leader};

/// The maximum time that the delivery report thread blocks in one poll.
const POLL_TIMEOUT: Duration = Duration::from_millis(500);
/// The maximum time that a sender waits before it checks a full queue again.
const CAPACITY_CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The errors that a record can get because of another record in its batch.
const REFUSED_BATCH: [RDKafkaErrorCode; 4] = [
    RDKafkaErrorCode::MessageSizeTooLarge,
    RDKafkaErrorCode::InvalidDifferentRecord,
    RDKafkaErrorCode::InvalidRecord,
    RDKafkaErrorCode::InvalidTimestamp,
];

pub(crate) struct ProducerClient {
    writer: PolledWriter,
    state: Arc<ClientState>,
    config: ClientConfig,
    /// Background tasks. They are aborted when the client is dropped, because an embedding application may outlive it.
    _tasks: JoinSet<()>,
}

/// The state that the delivery report thread shares with senders.
pub(crate) struct ClientState {
    topics: Vec<(&'static str, Arc<ProducedTopic>)>,
    topic_configs: Vec<TopicConfig>,
    pub(crate) ack_registry: Arc<AckRegistry>,
    pub(crate) queued: QueuedRecords,
    pub(crate) limits: Limits,
    pub(super) partitioner: PartitionSelector,
    /// The longer `transaction.timeout.ms` that new clients need, or 0. `None` if the user has set a timeout.
    extended_timeout_ms: Option<AtomicUsize>,
    /// The shortest of those timeouts that the brokers have refused.
    pub(super) refused_timeout_ms: AtomicUsize,
    /// The offset after the last written record, by topic index and partition.
    ends: Mutex<HashMap<(usize, i32), i64>>,
    pub(crate) readiness: Arc<Readiness>,
    queue_space: QueueCapacity,
    /// Notified after every client error.
    errored: Notify,
}

impl ProducerClient {
    /// Creates a client for these topics. A record refers to its topic by its index in `topics`.
    pub(crate) fn connect(
        config: &ClientConfig,
        topics: &[TopicSchemas],
        service: &Service,
    ) -> Result<Self, ServiceError> {
        let has_timeout = ["transaction.timeout.ms", "message.timeout.ms"]
            .iter()
            .any(|property| config::is_overridden(service, property));
        let state = Arc::new(ClientState {
            topics: topics.iter().map(|it| (it.topic, service.metrics().produced(it.topic))).collect(),
            topic_configs: topics.iter().map(|topic| config::topic_config(service, config, topic)).collect(),
            ack_registry: Arc::default(),
            queued: QueuedRecords::default(),
            limits: Limits::new(topics.len()),
            partitioner: PartitionSelector::new(topics, config),
            extended_timeout_ms: (!has_timeout).then(AtomicUsize::default),
            refused_timeout_ms: AtomicUsize::new(usize::MAX),
            ends: Mutex::default(),
            readiness: Arc::clone(service.readiness()),
            queue_space: QueueCapacity::of(config),
            errored: Notify::new(),
        });
        let resender =
            SingleRecordWriter { config: config.clone(), state: Arc::clone(&state), writer: OnceLock::new() };
        // A second client cannot take part in the transactions of the first.
        let resender = config.get("transactional.id").is_none().then_some(resender);
        let callbacks = Callbacks::new(config, &state, resender);
        let writer = PolledWriter::new(config, callbacks)?;
        let mut tasks = JoinSet::new();
        // For a transactional client, the commit thread handles fatal errors, and may replace the client.
        if config.get("transactional.id").is_none() {
            tasks.spawn(stop_on_fatal_error(
                Arc::downgrade(&writer.writer),
                Arc::clone(&state),
                service.shutdown().clone(),
            ));
            tasks.spawn(stop_on_ignored_leader(Arc::downgrade(&writer.writer), service.shutdown().clone()));
            service.watch().spawn(fail_when_unacknowledged(Arc::downgrade(&writer.writer), service.shutdown().clone()));
        }
        Ok(Self { writer, state, config: config.clone(), _tasks: tasks })
    }

    /// Creates another transactional client with the same settings.
    pub(crate) fn transactor(&self, slot: WriterSlot) -> Result<PolledWriter, ServiceError> {
        if slot == WriterSlot::First {
            self.writer.writer.context().ack_watch().retire();
        }
        let mut config = self.config.clone();
        if let Some(id) = self.config.get("transactional.id") {
            config.set("transactional.id", slot.transactional_id(id));
        }
        let timeout = self.state.extended_timeout_ms();
        if config::number(&config, "transaction.timeout.ms").is_some_and(|initial| timeout > initial) {
            tracing::warn!("the brokers write a transaction so slowly that its timeout is raised to {timeout} ms");
            config.set("transaction.timeout.ms", timeout.to_string()).set("message.timeout.ms", timeout.to_string());
        }
        PolledWriter::new(&config, Callbacks::new(&config, &self.state, None))
    }

    pub(crate) fn writer(&self) -> &PolledWriter {
        &self.writer
    }

    pub(crate) fn state(&self) -> &ClientState {
        &self.state
    }

    /// Fetches the partition count of a topic, or the reason why it cannot be written to. Blocks.
    pub(crate) fn partition_count(&self, topic: &str) -> Result<i32, String> {
        let leaders = config::partition_leaders(self.writer.writer.client(), topic)?;
        for number in (0..self.state.topics.len()).filter(|number| self.state.topic(*number) == topic) {
            self.state.partitioner.update(number, leaders.clone());
        }
        if let Some(pipeline) = &self.writer.writer.context().pipeline {
            let mut gate = pipeline.gate();
            gate.brokers = gate.brokers.max(leaders.iter().map(|(_, leader)| leader).collect::<HashSet<_>>().len());
        }
        Ok(i32::try_from(leaders.len()).unwrap_or(i32::MAX))
    }

    /// Enqueues a record, unless the queue is full.
    pub(crate) fn write(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) -> Result<(), Refused<Ticket>> {
        self.writer.writer.enqueue(record, receipt)
    }

    /// Resolves when the queue may have space again.
    pub(crate) async fn queue_space(&self) {
        self.state.queue_space.wanted.store(true, Ordering::Release);
        // Another sender may take the space that caused the notification; the timeout prevents a hang.
        timeout(CAPACITY_CHECK_INTERVAL, self.state.queue_space.available.notified()).await.ok();
    }

    /// Waits until all sent records are acknowledged or have failed. Blocks.
    pub(crate) fn flush(&self, limit: Duration) -> Result<(), ServiceError> {
        // Skip a transactional client: the commit thread awaits its records, which a fenced client may never report.
        if self.config.get("transactional.id").is_some() {
            return Ok(());
        }
        let deadline = Instant::now() + limit;
        let flush = |client: &Writer<Callbacks>| client.flush_all(deadline.saturating_duration_since(Instant::now()));
        // Flush the resending client last: it gets its records from the main client, and may be created meanwhile.
        let records = flush(&self.writer.writer) + self.writer.writer.context().resender().map_or(0, flush);
        if records == 0 { Ok(()) } else { Err(ServiceError::Unflushed { records, waited: limit }) }
    }

    /// Fails all unacknowledged records.
    pub(crate) fn purge(&self) {
        self.writer.writer.purge_all();
        self.writer.writer.context().resender().into_iter().for_each(Writer::purge);
    }
}

/// Wakes senders that wait for space in the client's queue.
struct QueueCapacity {
    wanted: AtomicBool,
    available: Notify,
    /// Senders are woken when the queue has at most this many records.
    wake_threshold: usize,
}

impl QueueCapacity {
    fn of(config: &ClientConfig) -> Self {
        let limit = config.get("queue.buffering.max.messages").and_then(|limit| limit.parse().ok());
        let limit: usize = limit.unwrap_or(config::QUEUED_RECORDS);
        Self { wanted: AtomicBool::new(false), available: Notify::new(), wake_threshold: limit / 4 * 3 }
    }

    fn wake_senders(&self, in_flight: impl FnOnce() -> usize) {
        if self.wanted.load(Ordering::Acquire) && in_flight() <= self.wake_threshold {
            self.wanted.store(false, Ordering::Release);
            self.available.notify_waiters();
        }
    }
}

/// A writer and the thread that polls it.
pub(crate) struct PolledWriter {
    pub(crate) writer: Arc<Writer<Callbacks>>,
    is_closing: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl PolledWriter {
    fn new(config: &ClientConfig, callbacks: Callbacks) -> Result<Self, ServiceError> {
        let state = Arc::clone(&callbacks.state);
        let writer = Arc::new(Writer::connect(config, &state.topic_configs, callbacks).map_err(ServiceError::client)?);
        let is_closing = Arc::new(AtomicBool::new(false));
        let (polled, closing) = (Arc::clone(&writer), Arc::clone(&is_closing));
        let poll = move || {
            while !closing.load(Ordering::Acquire) {
                polled.poll(POLL_TIMEOUT);
                polled.release_due();
                polled.context().state.queue_space.wake_senders(|| polled.queued());
            }
        };
        let thread = thread::Builder::new().name("producer".to_owned()).spawn(poll).map_err(ServiceError::Threads)?;
        Ok(Self { writer, is_closing, thread: Some(thread) })
    }
}

impl Drop for PolledWriter {
    fn drop(&mut self) {
        self.is_closing.store(true, Ordering::Release);
        self.writer.wake();
        // The thread panics only on a bug in this crate, and the panic has already been reported.
        self.thread.take().map(JoinHandle::join);
        self.writer.purge_all();
    }
}

/// Receives acknowledgements and the client's errors, on the client's polling thread.
pub(crate) struct Callbacks {
    pub(super) state: Arc<ClientState>,
    /// Resends the records of a rejected batch. `None` for a client that is transactional or sends single records.
    resender: Option<SingleRecordWriter>,
    pub(super) transaction: TransactionReports,
    pub(super) progress: Option<TransactionProgress>,
    pub(super) pipeline: Option<Pipeline>,
    /// Whether the runtime chooses the partitions of records without a key.
    pub(super) chooses_partitions: bool,
    /// Whether all brokers have been unreachable since the client has initialized its transactions.
    pub(super) has_seen_outage: AtomicBool,
    ack_watch: Mutex<AckWatch>,
}

impl Callbacks {
    fn new(config: &ClientConfig, state: &Arc<ClientState>, resender: Option<SingleRecordWriter>) -> Self {
        Self {
            state: Arc::clone(state),
            resender,
            transaction: TransactionReports::default(),
            progress: TransactionProgress::of(config),
            pipeline: Pipeline::of(config),
            chooses_partitions: PartitionSelector::applies_to(config),
            has_seen_outage: AtomicBool::new(false),
            ack_watch: Mutex::new(AckWatch::new(config)),
        }
    }

    fn ack_watch(&self) -> MutexGuard<'_, AckWatch> {
        self.ack_watch.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn resender(&self) -> Option<&Writer<Callbacks>> {
        self.resender.as_ref()?.writer.get()?.as_ref().map(|polled| &*polled.writer)
    }
}

impl ClientContext for Callbacks {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, line: &str) {
        config::log_line(level, facility, line);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        let is_outage = error.rdkafka_error_code() == Some(RDKafkaErrorCode::AllBrokersDown);
        self.has_seen_outage.fetch_or(is_outage, Ordering::Relaxed);
        config::note_client_error(&error, reason, &self.state.readiness);
        self.state.errored.notify_one();
    }

    fn stats_raw(&self, json: &[u8]) {
        match statistics::parse(json) {
            Ok(statistics) => self.stats(statistics),
            Err(error) => tracing::error!(target: "kafka", "cannot parse the statistics of a producer: {error}"),
        }
    }

    fn stats(&self, statistics: Statistics) {
        config::note_brokers(&statistics, &self.state.readiness);
        self.ack_watch().observe(&statistics, &self.state.topic_names(), &self.state.readiness);
        for (number, (name, _)) in self.state.topics.iter().enumerate().filter(|_| self.chooses_partitions) {
            if let Some(reported) = statistics.topics.get(*name) {
                self.state.partitioner.observe(number, reported);
            }
        }
    }
}

impl WriterContext for Callbacks {
    type Ticket = Ticket;

    fn settled(&self, reports: Reports<'_, Ticket>) {
        let mut ack_batch = AckBatch::new(&self.state.ack_registry);
        let mut written = WrittenRecords::new(&self.state.queued);
        let mut range = ReportedRange::new(self);
        for (report, receipt) in reports {
            let outcome = report.outcome();
            self.transaction.add(&outcome);
            range.add(report, outcome.ok().map(|(_, offset)| offset));
            if let (Err(code @ RDKafkaErrorCode::TopicAuthorizationFailed), Some(pipeline)) = (outcome, &self.pipeline)
            {
                pipeline.gate().fail_held((report.topic, report.partition()), code);
            }
            match (outcome, &self.resender) {
                (Ok((partition, offset)), _) => {
                    match receipt {
                        Receipt::None => {}
                        Receipt::Queued(number) => written.add(number),
                        Receipt::Number(number) => ack_batch.settle(number, Ok(())),
                        // The sender may have stopped waiting; the record is delivered all the same.
                        Receipt::Ticket(ticket) => drop(ticket.send(Ok(Delivery { partition, offset }))),
                    }
                }
                (Err(code), Some(resender)) if REFUSED_BATCH.contains(&code) => {
                    resender.send((report, code), receipt, &mut ack_batch);
                }
                (Err(code), _) => self.state.refuse(report.topic, code, receipt, &mut ack_batch),
            }
        }
    }
}

impl ClientState {
    pub(super) fn topic(&self, number: usize) -> &'static str {
        self.topics[number].0
    }

    fn topic_names(&self) -> Vec<&'static str> {
        self.topics.iter().map(|(name, _)| *name).collect()
    }

    pub(super) fn extended_timeout_ms(&self) -> usize {
        let needed = self.extended_timeout_ms.as_ref().map_or(0, |timeout| timeout.load(Ordering::Relaxed));
        needed.min(self.refused_timeout_ms.load(Ordering::Relaxed) / 2)
    }

    /// The offset after the last record that was written to a partition since the last call, if there is one.
    pub(crate) fn take_end(&self, topic: usize, partition: i32) -> Option<i64> {
        self.ends.lock().unwrap_or_else(PoisonError::into_inner).remove(&(topic, partition))
    }

    /// Counts records that have no delivery report of their own.
    pub(super) fn count_delivered(&self, topic: usize, records: u64) {
        self.topics[topic].1.delivered(records);
    }

    /// Counts a record that could not be enqueued, and returns its error.
    pub(crate) fn immediate_error(&self, topic: usize, code: RDKafkaErrorCode) -> SendError {
        let (name, metrics) = &self.topics[topic];
        metrics.failed();
        refusal(name, code)
    }

    /// Reports a delivery failure to the holder of the receipt.
    pub(super) fn refuse(
        &self,
        topic: usize,
        code: RDKafkaErrorCode,
        receipt: Receipt<Ticket>,
        ack_batch: &mut AckBatch<'_>,
    ) {
        let Some((name, metrics)) = self.topics.get(topic) else { return };
        metrics.failed();
        let error = refusal(name, code);
        match receipt {
            Receipt::None => {
                if let SendError::Refused { .. } = error {
                    self.limits.note_refusal(Refusal { topic, code });
                }
                self.queued.lost.add(None, error);
            }
            Receipt::Queued(number) => self.queued.fail(number, error),
            Receipt::Number(number) => ack_batch.settle(number, Err(error)),
            Receipt::Ticket(ticket) => {
                if let Err(Err(error)) = ticket.send(Err(error)) {
                    tracing::warn!("a record has failed after its caller had stopped waiting: {error}");
                }
            }
        }
    }
}

/// Sends each record in its own batch. Its client is created on first use.
struct SingleRecordWriter {
    config: ClientConfig,
    state: Arc<ClientState>,
    writer: OnceLock<Option<PolledWriter>>,
}

impl SingleRecordWriter {
    fn send(
        &self,
        (report, code): (Report<'_>, RDKafkaErrorCode),
        receipt: Receipt<Ticket>,
        ack_batch: &mut AckBatch<'_>,
    ) {
        let topic = report.topic;
        let Some(polled) = self.writer.get_or_init(|| self.connect(topic, code)) else {
            return self.state.refuse(topic, code, receipt, ack_batch);
        };
        let headers = report.headers();
        let record = report.record(&headers);
        if let Err(Refused { code, receipt }) = polled.writer.write(&record, receipt) {
            self.state.refuse(topic, code, receipt, ack_batch);
        }
    }

    fn connect(&self, topic: usize, code: RDKafkaErrorCode) -> Option<PolledWriter> {
        let topics = self.state.topic_names();
        if code == RDKafkaErrorCode::MessageSizeTooLarge {
            tracing::warn!(
                topic = topics.get(topic),
                "the topic refused a batch as too large; the records of such batches are resent one at a time. To \
                 avoid this, set the topic's `max.message.bytes` in the manifest and regenerate the service"
            );
        }
        let mut config = self.config.clone();
        config.set("batch.num.messages", "1").set(config::IN_FLIGHT, "1");
        let callbacks = Callbacks::new(&config, &self.state, None);
        match PolledWriter::new(&config, callbacks) {
            Ok(polled) => Some(polled),
            Err(error) => {
                tracing::error!("cannot create the producer that resends the records of a refused batch: {error}");
                None
            }
        }
    }
}
