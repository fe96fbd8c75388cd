//! The transactional producer that writes the log.
//!
//! Every write is a transaction, and all registries on a topic use the same transactional id. Opening a session fences
//! the previous session, in any process. Only the last session can commit, so two registries cannot assign the same id
//! to different schemas.
//!
//! Transactions are never aborted explicitly. A failed session is dropped, and opening the next session ends its
//! transaction. A session also fails if one of its requests may still reach a broker, so that the next session fences
//! that request.
//!
//! # Recovery after a crashed writer
//!
//! If the previous session has an open transaction, the broker aborts it and responds to `InitProducerId` with the
//! retriable error `CONCURRENT_TRANSACTIONS`. The abort takes milliseconds, but librdkafka always backs off for half a
//! second. A session that does not open quickly is therefore retried with a new client, which has no backoff.
//!
//! # Latency
//!
//! A transaction takes three sequential requests: `AddPartitionsToTxn`, `Produce` and `EndTxn`. With a nearby broker,
//! that is 2 to 3 ms. The commit flushes first, and the flush waits in steps of 100 ms while delivery reports are
//! outstanding. A session therefore polls the reports on a dedicated thread, and waits for them before it commits.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use auth::kafka::{RawProducer, TransactionError};
use rdkafka::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::OwnedHeaders;

use super::reader::Replica;
use super::{PARTITION, QuietContext, client_config, diagnosis, transactional_id};
use crate::ServerConfig;
use crate::core::error::ApiError;
use crate::core::record::Encoded;

/// How long the broker keeps the transaction of a crashed writer open. Transactions are small, so this is ample.
const TRANSACTION_TIMEOUT_MS: &str = "15000";

/// Larger than any request body, so that the topic's `max.message.bytes` is the effective limit.
const MESSAGE_MAX_BYTES: &str = "16000000";

/// The timeout of a fast attempt to open a session: twice the time of an attempt without any backoff.
const FAST_OPEN_TIMEOUT: Duration = Duration::from_millis(120);
/// The number of fast attempts. One final attempt then gets all the remaining time.
const FAST_OPEN_ATTEMPTS: usize = 4;

/// The poll interval while waiting for the producer's in-flight count to reach zero. The count drops almost immediately
/// after the last delivery report.
const IN_FLIGHT_POLL_INTERVAL: Duration = Duration::from_micros(20);

/// The maximum time that the thread of a session blocks in one poll.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) encoded: Encoded,
    pub(crate) headers: Option<OwnedHeaders>,
}

/// A producer epoch, which has exclusive write access to the log until another session opens.
pub(crate) struct Session {
    producer: Arc<RawProducer<Acks>>,
    /// The thread that collects the delivery reports.
    poller: Option<JoinHandle<()>>,
    config: ServerConfig,
}

impl Drop for Session {
    fn drop(&mut self) {
        self.producer.purge();
        self.acks().is_closed.store(true, Ordering::Release);
        self.producer.wake();
        // Ignore a panic of the thread, which has already been reported.
        self.poller.take().map(JoinHandle::join);
    }
}

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session").field("topic", &self.config.topic).finish_non_exhaustive()
    }
}

impl Session {
    /// Opens a session. This fences the previous session on the topic, and ends any transaction that it left open.
    pub(crate) fn open(config: &ServerConfig, deadline: Instant) -> Result<Self, Failure> {
        let opened = (0..FAST_OPEN_ATTEMPTS).find_map(|_| match Self::try_open(config, deadline, FAST_OPEN_TIMEOUT) {
            // The attempt timed out, or the broker's last response was a retriable error.
            Err(Failure::Transaction(error)) if error.is_retryable => None,
            opened => Some(opened),
        });
        let opened = opened.unwrap_or_else(|| Self::try_open(config, deadline, Duration::MAX));
        opened.map_err(|failure| failure.with_advice(config))
    }

    fn try_open(config: &ServerConfig, deadline: Instant, timeout: Duration) -> Result<Self, Failure> {
        let mut client = client_config(config);
        client
            .set("transactional.id", transactional_id(config))
            .set("transaction.timeout.ms", TRANSACTION_TIMEOUT_MS)
            .set("message.timeout.ms", config.write_timeout.as_millis().min(15_000).to_string())
            .set("message.max.bytes", MESSAGE_MAX_BYTES)
            .set("linger.ms", "0")
            .set("retry.backoff.ms", "20");
        let producer = Arc::new(RawProducer::new(&client, Acks::default())?);
        let polled = Arc::clone(&producer);
        let poller = thread::Builder::new().name("log-producer".to_owned()).spawn(move || {
            let acks = polled.client().context();
            while !acks.is_closed.load(Ordering::Acquire) {
                polled.poll_offsets(POLL_TIMEOUT, |outcome| acks.report(outcome));
            }
        });
        let poller = poller.map_err(|error| KafkaError::ClientCreation(format!("cannot start a thread: {error}")))?;
        let session = Self { producer, poller: Some(poller), config: config.clone() };
        // Fetch metadata first: without a known broker, the coordinator lookup backs off for half a second.
        session.producer.client().fetch_metadata(Some(&config.topic), remaining(deadline)?)?;
        session.producer.init_transactions(remaining(deadline)?.min(timeout))?;
        Ok(session)
    }

    fn acks(&self) -> &Acks {
        self.producer.client().context()
    }

    /// Commits the messages in one transaction, and returns the offset of the last message.
    ///
    /// Before requesting the commit, makes `replica` watch that offset.
    pub(crate) fn commit(
        &self,
        messages: &[Message],
        replica: &Replica,
        deadline: Instant,
    ) -> Result<i64, Unconfirmed> {
        self.transact(messages, replica, deadline, |offset| replica.watch_offset(offset))
    }

    /// Commits a leader claim. Does not change the offset that `replica` watches: that offset belongs to an earlier
    /// transaction, whose outcome the claim may help to determine.
    pub(crate) fn claim(&self, claim: Message, replica: &Replica, deadline: Instant) -> Result<i64, Unconfirmed> {
        self.transact(&[claim], replica, deadline, |_| ())
    }

    fn transact(
        &self,
        messages: &[Message],
        replica: &Replica,
        deadline: Instant,
        appended: impl FnOnce(i64),
    ) -> Result<i64, Unconfirmed> {
        let unsent = |failure| Unconfirmed { failure: self.fenced_or(failure), offset: None };
        let offset = self.append(messages, replica, deadline).map_err(unsent)?;
        appended(offset);
        let committed = remaining(deadline).and_then(|left| Ok(self.producer.commit_transaction(left)?));
        committed.map_err(|failure| Unconfirmed { failure: self.fenced_or(failure), offset: Some(offset) })?;
        Ok(offset)
    }

    fn append(&self, messages: &[Message], replica: &Replica, deadline: Instant) -> Result<i64, Failure> {
        self.producer.begin_transaction()?;
        let acks = self.acks();
        acks.expect(messages.len());
        for Message { encoded, headers } in messages {
            let partition = (self.config.topic.as_str(), PARTITION);
            self.producer.send(partition, &encoded.key, encoded.value.as_deref(), headers.as_ref())?;
        }
        let offset = acks.wait(replica, deadline)?;
        while self.producer.in_flight() > 0 {
            remaining(deadline)?;
            thread::sleep(IN_FLIGHT_POLL_INTERVAL);
        }
        Ok(offset)
    }

    /// A fenced producer purges its messages, and their delivery reports show only the purge. The client's fatal error
    /// has the cause.
    fn fenced_or(&self, failure: Failure) -> Failure {
        match self.producer.client().fatal_error() {
            Some((code, _)) if is_fencing(code) => Failure::Fenced,
            _ => failure.with_advice(&self.config),
        }
    }
}

/// A transaction that was not confirmed.
#[derive(Debug)]
pub(crate) struct Unconfirmed {
    pub(crate) failure: Failure,
    /// The offset of the last message if the commit may have succeeded, or `None` if it was never requested.
    pub(crate) offset: Option<i64>,
}

/// Why a session could not be opened or did not confirm a write.
#[derive(Clone, Debug)]
pub(crate) enum Failure {
    /// Another registry opened a session.
    Fenced,
    TimedOut,
    /// An ACL is missing. Holds the advice on how to create it.
    Denied(String),
    Kafka(KafkaError),
    Transaction(TransactionError),
}

impl Failure {
    fn code(&self) -> Option<RDKafkaErrorCode> {
        match self {
            Self::Kafka(error) => error.rdkafka_error_code(),
            Self::Transaction(error) => Some(error.code),
            Self::Fenced | Self::TimedOut | Self::Denied(_) => None,
        }
    }

    fn with_advice(self, config: &ServerConfig) -> Self {
        self.code().and_then(|code| diagnosis::advice(config, code)).map_or(self, Self::Denied)
    }

    /// Whether the broker rejected the records themselves, for example because of their size.
    pub(crate) fn is_record_error(&self) -> bool {
        use RDKafkaErrorCode as Code;
        matches!(
            self.code(),
            Some(Code::MessageSizeTooLarge | Code::InvalidMessageSize | Code::InvalidRecord | Code::PolicyViolation)
        )
    }

    /// The error for the client, when it is certain that nothing was written.
    pub(crate) fn into_api_error(self) -> ApiError {
        let unwritten = |reason: &str| ApiError::Store(format!("nothing was written: {reason}"));
        match self {
            Self::Fenced => unwritten("another registry keeps writing to the same topic"),
            Self::TimedOut => unwritten("the Kafka cluster did not answer in time"),
            Self::Denied(advice) => unwritten(&advice),
            Self::Kafka(_) | Self::Transaction(_) => match self.code() {
                Some(RDKafkaErrorCode::MessageSizeTooLarge) => ApiError::SchemaTooLarge,
                Some(RDKafkaErrorCode::OperationTimedOut) => unwritten("the Kafka cluster does not answer"),
                _ => unwritten(&self.to_string()),
            },
        }
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Fenced => f.write_str("another registry has taken over writing to the schemas topic"),
            Self::TimedOut => f.write_str("the Kafka cluster did not answer in time"),
            Self::Denied(advice) => f.write_str(advice),
            Self::Kafka(error) => error.fmt(f),
            Self::Transaction(error) => write!(f, "Transaction error: {error}"),
        }
    }
}

impl From<KafkaError> for Failure {
    fn from(error: KafkaError) -> Self {
        if error.rdkafka_error_code().is_some_and(is_fencing) { Self::Fenced } else { Self::Kafka(error) }
    }
}

impl From<TransactionError> for Failure {
    fn from(error: TransactionError) -> Self {
        if is_fencing(error.code) { Self::Fenced } else { Self::Transaction(error) }
    }
}

fn is_fencing(code: RDKafkaErrorCode) -> bool {
    use RDKafkaErrorCode as Code;
    matches!(code, Code::Fenced | Code::ProducerFenced | Code::InvalidProducerEpoch)
}

fn remaining(deadline: Instant) -> Result<Duration, Failure> {
    let remaining = deadline.saturating_duration_since(Instant::now());
    if remaining.is_zero() { Err(Failure::TimedOut) } else { Ok(remaining) }
}

/// Collects the delivery reports of one transaction.
#[derive(Debug, Default)]
struct Acks {
    progress: Mutex<Delivery>,
    changed: Condvar,
    is_closed: AtomicBool,
}

#[derive(Debug, Default)]
struct Delivery {
    outstanding: usize,
    last_offset: i64,
    failure: Option<KafkaError>,
}

impl Delivery {
    fn is_done(&self) -> bool {
        self.outstanding == 0 || self.failure.is_some()
    }
}

impl Acks {
    fn lock(&self) -> MutexGuard<'_, Delivery> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn expect(&self, messages: usize) {
        *self.lock() = Delivery { outstanding: messages, ..Delivery::default() };
    }

    /// Records the offset or the error of one message.
    fn report(&self, outcome: KafkaResult<i64>) {
        let mut delivery = self.lock();
        delivery.outstanding = delivery.outstanding.saturating_sub(1);
        match outcome {
            Ok(offset) => delivery.last_offset = delivery.last_offset.max(offset),
            // Keep the first error, which is the cause. Later messages only report that they were purged.
            Err(error) => delivery.failure = delivery.failure.take().or(Some(error)),
        }
        if delivery.is_done() {
            self.changed.notify_all();
        }
    }

    /// Waits until all messages are delivered, and returns the offset of the last message.
    fn wait(&self, replica: &Replica, deadline: Instant) -> Result<i64, Failure> {
        let mut delivery = self.lock();
        while !delivery.is_done() {
            // Once the reader stops, no write can be confirmed.
            if replica.is_stopping() {
                return Err(Failure::TimedOut);
            }
            let slice = remaining(deadline)?.min(Duration::from_millis(100));
            delivery = self.changed.wait_timeout(delivery, slice).unwrap_or_else(PoisonError::into_inner).0;
        }
        delivery.failure.clone().map_or(Ok(delivery.last_offset), |error| Err(error.into()))
    }
}

impl ClientContext for Acks {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        QuietContext.log(level, facility, message);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        QuietContext.error(error, reason);
    }
}
