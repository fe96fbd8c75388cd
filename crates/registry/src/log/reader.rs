//! Applies every record of the log to the state, in order, on a dedicated thread.
//!
//! The reader joins no consumer group: every registry reads the whole log at each start. An invalid record is skipped
//! with a warning, so that later schemas can still be served.

use std::error::Error as _;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, RwLock};
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::Authenticated;
use rdkafka::Message as _;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::BorrowedMessage;
use rdkafka::{Offset, TopicPartitionList};
use tokio::sync::{oneshot, watch};

use super::claim::{Claim, Instance};
use super::{PARTITION, QuietContext, client_config, diagnosis};
use crate::core::record::{Position, Record, RecordError};
use crate::core::state::{Conflict, State};
use crate::{Error, ServerConfig};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The timeout of one request for the log start offset.
const START_OFFSET_TIMEOUT: Duration = Duration::from_secs(5);

/// How long brokers may report the topic as unknown, just after it was verified, before it is considered deleted.
const UNKNOWN_TOPIC_TIMEOUT: Duration = Duration::from_secs(10);

/// The local copy of the state and the reader's progress, shared by the reader, the writer and the request handlers.
#[derive(Debug)]
pub(crate) struct Replica {
    state: RwLock<State>,
    progress: Mutex<Progress>,
    changed: Condvar,
    /// A copy of the offset in `progress`, which async tasks can wait on.
    next_offset: watch::Sender<i64>,
    /// The input of leader election.
    leader_state: watch::Sender<LeaderState>,
    stop: AtomicBool,
    poison: AtomicU64,
}

/// The reader's position in the log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Progress {
    /// The offset after the last record applied.
    pub(crate) next_offset: i64,
    /// Whether the reader has reached the end of the log at least once.
    pub(crate) caught_up: bool,
    /// The last offset of the writer's transaction. The writer needs to know whether that record was read or skipped.
    watched_offset: Option<i64>,
    seen: bool,
}

/// Whether the reader has caught up, and the last leader claim that it read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LeaderState {
    pub(crate) caught_up: bool,
    pub(crate) claim: Option<Claim>,
}

impl Default for Replica {
    fn default() -> Self {
        Self {
            state: RwLock::default(),
            progress: Mutex::default(),
            changed: Condvar::new(),
            next_offset: watch::Sender::new(0),
            leader_state: watch::Sender::new(LeaderState::default()),
            stop: AtomicBool::new(false),
            poison: AtomicU64::new(0),
        }
    }
}

impl Replica {
    /// A snapshot of the state as of the last applied record.
    pub(crate) fn snapshot(&self) -> State {
        self.state.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn lock(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn progress(&self) -> Progress {
        *self.lock()
    }

    /// The last claim that was read.
    pub(crate) fn claim(&self) -> Option<Claim> {
        self.leader_state.borrow().claim.clone()
    }

    pub(crate) fn watch_leader_state(&self) -> watch::Receiver<LeaderState> {
        self.leader_state.subscribe()
    }

    /// The number of records that were skipped as invalid.
    pub(crate) fn poison_count(&self) -> u64 {
        self.poison.load(Ordering::Relaxed)
    }

    /// Whether the reader is stopping, so that no write can be confirmed.
    pub(crate) fn is_stopping(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Blocks until the record at `offset` is applied. Returns `false` if `deadline` passes or the reader stops first.
    pub(crate) fn wait_for(&self, offset: i64, deadline: Instant) -> bool {
        self.wait_until(deadline, |progress| progress.next_offset > offset)
    }

    /// The async form of [`Replica::wait_for`], without a deadline. Cancellation safe.
    pub(crate) async fn applied(&self, offset: i64) {
        // This cannot fail, because `self` owns the sender.
        drop(self.next_offset.subscribe().wait_for(|next| *next > offset).await);
    }

    fn wait_until(&self, deadline: Instant, condition: impl Fn(&Progress) -> bool) -> bool {
        let mut progress = self.lock();
        while !condition(&progress) {
            let remaining = deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() || self.is_stopping() {
                return false;
            }
            let slice = remaining.min(Duration::from_millis(100));
            progress = self.changed.wait_timeout(progress, slice).unwrap_or_else(PoisonError::into_inner).0;
        }
        true
    }

    /// Blocks until the last claim belongs to an instance other than `me`. Returns `false` if `deadline` passes first.
    pub(crate) fn wait_for_other_leader(&self, me: &Instance, deadline: Instant) -> bool {
        self.wait_until(deadline, |_| self.claim().is_some_and(|claim| claim.instance != *me))
    }

    /// Asks the reader to record whether it reads a record at `offset`. Replaces the previously watched offset.
    pub(crate) fn watch_offset(&self, offset: i64) {
        let mut progress = self.lock();
        progress.watched_offset = Some(offset);
        progress.seen = false;
    }

    /// Whether the record at the watched offset was read. If the reader has passed the offset without reading the
    /// record, its transaction was aborted.
    pub(crate) fn has_seen(&self, offset: i64) -> bool {
        let progress = self.lock();
        progress.watched_offset == Some(offset) && progress.seen
    }

    /// Records that everything that was in the log at startup has been applied.
    ///
    /// The consumer reports the end of the partition only after an empty fetch. The writer knows it sooner, from its
    /// own claim.
    pub(crate) fn mark_caught_up(&self) {
        self.advance(|progress| progress.caught_up = true);
        self.leader_state.send_if_modified(|leader_state| !std::mem::replace(&mut leader_state.caught_up, true));
    }

    fn set_claim(&self, claim: Claim) {
        self.leader_state.send_modify(|leader_state| leader_state.claim = Some(claim));
    }

    fn advance(&self, change: impl FnOnce(&mut Progress)) {
        change(&mut self.lock());
        self.changed.notify_all();
    }
}

/// The handle of the reader thread. Dropping the handle stops the thread.
#[derive(Debug)]
pub(crate) struct Reader {
    replica: Arc<Replica>,
    /// Receives the error if the thread fails.
    failed: oneshot::Receiver<Error>,
}

impl Reader {
    /// Starts reading the log into `replica`. Fails if the Kafka client or the thread cannot be created.
    pub(crate) fn start(config: &ServerConfig, replica: &Arc<Replica>) -> Result<Self, Error> {
        let consumer = consumer(config).map_err(|error| Error::settings(config, error))?;
        let (sender, failed) = oneshot::channel();
        let (shared, config) = (Arc::clone(replica), config.clone());
        let body = move || {
            if let Err(error) = read(&consumer, &shared, &config) {
                // The receiver is gone if the registry is already stopping.
                drop(sender.send(error));
            }
        };
        thread::Builder::new().name("log-reader".to_owned()).spawn(body).map_err(Error::Thread)?;
        Ok(Self { replica: Arc::clone(replica), failed })
    }

    /// Waits until the reader fails, and returns the error.
    pub(crate) async fn failure(&mut self) -> Error {
        (&mut self.failed).await.unwrap_or(Error::ReaderEnded)
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.replica.stop.store(true, Ordering::Relaxed);
    }
}

fn consumer(config: &ServerConfig) -> Result<Authenticated<BaseConsumer<QuietContext>>, KafkaError> {
    let consumer: Authenticated<BaseConsumer<QuietContext>> = client_config(config)
        .set("group.id", "topology-registry")
        .set("enable.auto.commit", "false")
        .set("enable.auto.offset.store", "false")
        .set("enable.partition.eof", "true")
        .set("isolation.level", "read_committed")
        .set("auto.offset.reset", "error")
        .set("allow.auto.create.topics", "false")
        .set("fetch.error.backoff.ms", "50")
        // Enough to keep the reader busy. With the default, the whole log would be prefetched into memory.
        .set("queued.max.messages.kbytes", "4096")
        // A full queue drains quickly, but by default librdkafka waits a second before it fetches again.
        .set("fetch.queue.backoff.ms", "2")
        // Startup waits for one empty fetch to detect the end of the log, so keep that fetch short.
        .set("fetch.wait.max.ms", "100")
        .create_with_context(QuietContext)?;
    Ok(consumer)
}

/// Assigns the partition at its log start offset.
///
/// The offset is fetched explicitly. With `Offset::Beginning`, a consumer that does not know the partition leader yet
/// backs off for half a second.
fn assign(consumer: &BaseConsumer<QuietContext>, replica: &Replica, config: &ServerConfig) -> Result<(), Error> {
    let topic = &config.topic;
    let (started, mut last_logged) = (Instant::now(), String::new());
    let start = loop {
        match consumer.fetch_watermarks(topic, PARTITION, START_OFFSET_TIMEOUT) {
            Ok((start, _)) => break start,
            Err(_) if replica.is_stopping() => return Ok(()),
            Err(error) if denial(config, &error).is_some() => return Err(denied_or_lost(config, error)),
            Err(error) if is_log_lost(&error) && started.elapsed() > UNKNOWN_TOPIC_TIMEOUT => {
                return Err(denied_or_lost(config, error));
            }
            Err(error) => {
                let reason = error.to_string();
                if last_logged != reason {
                    tracing::info!("the log start offset is not known yet: {reason}");
                    last_logged = reason;
                }
            }
        }
        thread::sleep(POLL_INTERVAL);
    };
    if start > 0 {
        let lost = "earlier records were deleted, and their schemas are lost unless they were written again";
        tracing::warn!(topic, start, "the log does not begin at offset 0: {lost}");
    }
    let mut partitions = TopicPartitionList::new();
    let added = partitions.add_partition_offset(topic, PARTITION, Offset::Offset(start));
    added.and_then(|()| consumer.assign(&partitions)).map_err(Error::Settings)
}

fn read(consumer: &BaseConsumer<QuietContext>, replica: &Replica, config: &ServerConfig) -> Result<(), Error> {
    assign(consumer, replica, config)?;
    let mut is_failing = false;
    while !replica.is_stopping() {
        match consumer.poll(POLL_INTERVAL) {
            None => {}
            Some(Ok(message)) => {
                apply(replica, &message);
                log_recovery(&mut is_failing);
            }
            Some(Err(KafkaError::PartitionEOF(_))) => {
                replica.mark_caught_up();
                log_recovery(&mut is_failing);
            }
            // The client looks up the group coordinator, but this error is harmless because it never joins the group.
            Some(Err(error)) if error.rdkafka_error_code() == Some(RDKafkaErrorCode::GroupAuthorizationFailed) => {}
            Some(Err(error)) => {
                let denial = denial(config, &error);
                if is_log_lost(&error) || (denial.is_some() && !replica.progress().caught_up) {
                    return Err(denied_or_lost(config, error));
                }
                if !is_failing {
                    let reason = denial.unwrap_or_else(|| error.to_string());
                    tracing::warn!("cannot read the schemas topic; serving the schemas read so far: {reason}");
                }
                is_failing = true;
            }
        }
    }
    Ok(())
}

fn log_recovery(is_failing: &mut bool) {
    if std::mem::take(is_failing) {
        tracing::info!("the schemas topic is readable again");
    }
}

fn denial(config: &ServerConfig, error: &KafkaError) -> Option<String> {
    diagnosis::advice(config, error.rdkafka_error_code()?)
}

fn denied_or_lost(config: &ServerConfig, error: KafkaError) -> Error {
    match denial(config, &error) {
        Some(advice) => Error::Denied(advice),
        None => Error::LogLost { topic: config.topic.clone(), source: error },
    }
}

/// Whether the error means that the topic was deleted, recreated or truncated.
fn is_log_lost(error: &KafkaError) -> bool {
    matches!(error, KafkaError::MessageConsumptionFatal(_))
        || matches!(
            error.rdkafka_error_code(),
            Some(
                RDKafkaErrorCode::AutoOffsetReset
                    | RDKafkaErrorCode::UnknownTopic
                    | RDKafkaErrorCode::UnknownPartition
                    | RDKafkaErrorCode::UnknownTopicOrPartition
            )
        )
}

fn apply(replica: &Replica, message: &BorrowedMessage<'_>) {
    let offset = message.offset();
    match Record::parse(message.key(), message.payload()) {
        Ok(record) => {
            let key = message.key().unwrap_or_default();
            if record == Record::Noop
                && let Some(claim) = message.headers().and_then(|headers| Claim::read(headers, offset))
            {
                replica.set_claim(claim);
            }
            let at = Position { offset, timestamp: message.timestamp().to_millis() };
            let mut state = replica.state.write().unwrap_or_else(PoisonError::into_inner);
            if let Some(Conflict::IdTaken { id, .. }) = state.apply(key, record, at) {
                replica.poison.fetch_add(1, Ordering::Relaxed);
                tracing::warn!(
                    offset,
                    "skipped a record of the schemas topic: id {id} already belongs to another \
                    schema"
                );
            }
        }
        Err(poison) => skip_invalid(replica, offset, &poison),
    }
    replica.advance(|progress| {
        progress.next_offset = offset + 1;
        progress.seen |= progress.watched_offset == Some(offset);
    });
    replica.next_offset.send_replace(offset + 1);
}

fn skip_invalid(replica: &Replica, offset: i64, poison: &RecordError) {
    replica.poison.fetch_add(1, Ordering::Relaxed);
    let cause = poison.source().map_or_default(|cause| format!(": {cause}"));
    tracing::warn!(offset, "skipped a record of the schemas topic: {poison}{cause}");
}
