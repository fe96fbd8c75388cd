//! Commits input offsets and output records in one transaction.
//!
//! Handlers never touch a transaction. The output of a batch is buffered with its end offsets as a [`PendingCommit`].
//! The commit thread writes pending commits, commits them together ten to twenty times a second, and acknowledges them,
//! while processing continues. If a transaction is aborted, its pending commits are written again in the next one,
//! without reprocessing any record.
//!
//! * `writers`: the two transactional clients.
//! * `refused`: finds the record that a broker refuses.
//! * `fenced`: replaces clients that are fenced or have failed.
//! * `torn`: stops the service if a transaction has ended too early.
//! * `memory`: bounds the pending commits while the brokers are slow.

mod fenced;
mod memory;
mod refused;
mod torn;
mod writers;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::partition_state::PartitionState;
use super::worker::{Origins, Rollback, RollbackCause};
use crate::client::producer::acks::{AckBatch, AckTracker};
use crate::client::producer::buffer::RecordBuffer;
use crate::client::producer::limits::Refusal;
use crate::client::producer::probe::{Probe, Prober};
use crate::client::producer::transactor::Transactor;
use crate::client::producer::{Broadcast, Producer};
use crate::librdkafka::{GroupMetadata, Outgoing, TransactionError};
use crate::record::error::SendError;
use crate::service::backoff::Backoff;
use crate::service::{ServiceError, Shutdown};
use memory::{PendingMemory, Reservation};
use refused::RefusedOutput;
use writers::Writers;

/// How long a transaction collects records.
const COMMIT_INTERVAL: Duration = Duration::from_millis(100);
/// The commit interval at low throughput, which lowers latency while the brokers have capacity for more transactions.
const SHORT_COMMIT_INTERVAL: Duration = Duration::from_millis(50);
/// Transactions with fewer records use the short interval.
const FEW_RECORDS: usize = 1000;
/// How long a transaction may keep writing a backlog that built up during the previous commit.
const MAX_WRITE_TIME: Duration = Duration::from_secs(1);
/// The approximate maximum number of records in a transaction.
const MAX_TRANSACTION_RECORDS: usize = 100_000;
/// How often to check for a revoked partition that is waiting for its last commit.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The timeout of one wait for a request.
const IDLE_TIMEOUT: Duration = Duration::from_hours(1);
/// The timeout of one transactional call, after which the thread checks whether to retry.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum backoff before an aborted transaction is written again.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// The offset up to which one partition is processed.
#[derive(Debug)]
pub(crate) struct ProcessedOffset {
    pub(crate) partition_state: Arc<PartitionState>,
    pub(crate) topic: &'static str,
    /// The offset after the last record.
    pub(crate) end: i64,
    /// Whether the offset is known to differ from the previous one, so that finding it committed proves this commit.
    pub(crate) has_moved: bool,
}

/// A request to the commit thread.
#[derive(Debug)]
enum Request {
    Commit(PendingCommit),
    Probe(Probe),
}

impl Request {
    fn abandon(self) {
        if let Self::Commit(pending) = self {
            pending.abandon();
        }
    }
}

/// The end offsets and the output of a batch of consecutive input records.
#[derive(Debug)]
struct PendingCommit {
    /// One partition, or the same partition of several co-partitioned topics.
    ends: Vec<ProcessedOffset>,
    written: RecordBuffer,
    _reservation: Reservation,
    broadcasts: Vec<Broadcast>,
    /// The input records, if one can be skipped or dead-lettered individually when a topic refuses its output.
    origins: Option<Origins>,
    /// Restarts its task from the last commit. A renewal has no task.
    rollback: Option<Arc<Rollback>>,
    /// The receipt that the commit acknowledges.
    receipt: usize,
    sent: Instant,
    /// Whether a caller is waiting for the commit.
    is_awaited: bool,
}

impl PendingCommit {
    /// Whether it must not be committed, because its partition was lost or its task is rolled back.
    fn is_lost(&self) -> bool {
        self.ends.iter().any(|processed| processed.partition_state.is_lost())
            || self.rollback.as_ref().is_some_and(|rollback| rollback.cause().is_some())
    }

    /// Whether it is a renewal that would undo a later commit.
    fn is_outdated(&self) -> bool {
        let is_behind = |processed: &ProcessedOffset| {
            let partition_state = &processed.partition_state;
            !partition_state.is_idle() || partition_state.next().is_some_and(|next| next != processed.end)
        };
        self.rollback.is_none() && self.ends.iter().any(is_behind)
    }

    /// Tells its task during a shutdown not to wait for the commit.
    fn abandon(self) {
        if let Some(rollback) = self.rollback {
            rollback.request(RollbackCause::InDoubt { committed: BTreeMap::new() });
        }
    }

    fn is_halted(&self) -> bool {
        self.ends.iter().any(|processed| processed.partition_state.is_halted())
    }
}

/// The consumer whose offsets are committed.
pub(crate) trait GroupOffsets: Send + Sync {
    /// The consumer's group metadata, or `None` while it is not a member.
    fn metadata(&self) -> Option<GroupMetadata>;

    /// The group's committed offsets in these partitions, or `None` if they cannot be fetched now.
    fn committed(&self, partitions: &[(&'static str, i32)]) -> Option<Vec<Option<i64>>>;
}

/// The handle to the commit thread, which exits when the handle is dropped.
pub(crate) struct Transactions {
    producer: Producer,
    requests: Arc<Sender<Request>>,
    group: Arc<OnceLock<Box<dyn GroupOffsets>>>,
    /// Locked from the last check of partition ownership until the coordinator has the offsets.
    sending_offsets: Arc<Mutex<()>>,
    /// The metadata that is committed with every offset.
    offset_metadata: Arc<str>,
    pub(crate) memory: PendingMemory,
}

impl fmt::Debug for Transactions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transactions").field("producer", &self.producer).finish_non_exhaustive()
    }
}

impl Transactions {
    /// Ends the transactions of any earlier process, then starts the commit thread for `producer`. Blocks.
    pub(crate) fn begin(producer: &Producer, ending: &Shutdown, offset_metadata: &str) -> Result<Self, ServiceError> {
        let (new, committing) = Self::open(producer, ending, offset_metadata)?;
        thread::Builder::new()
            .name("transactions".to_owned())
            .spawn(move || committing.run())
            .map_err(ServiceError::Threads)?;
        Ok(new)
    }

    /// Like [`begin`](Self::begin), but returns the commit loop for the caller to run.
    pub(crate) fn open(
        producer: &Producer,
        ending: &Shutdown,
        offset_metadata: &str,
    ) -> Result<(Self, Committing), ServiceError> {
        let (requests, taken) = channel();
        let requests = Arc::new(requests);
        // The prober must not keep the commit thread alive.
        let weak = Arc::downgrade(&requests);
        let probe = move |probe| {
            if let Some(requests) = weak.upgrade() {
                requests.send(Request::Probe(probe)).ok();
            }
        };
        producer.shared.client.limits().prober.set(Prober(Box::new(probe))).ok();
        let (group, offset_metadata): (_, Arc<str>) = (Arc::default(), offset_metadata.into());
        let mut committing = Committing {
            producer: producer.clone(),
            group: Arc::clone(&group),
            offset_metadata: Arc::clone(&offset_metadata),
            requests: taken,
            sending_offsets: Arc::default(),
            ending: ending.clone(),
            open: Vec::new(),
            attempted: 0,
            probes: Vec::new(),
            writers: Writers::of(producer)?,
        };
        if let Err(error) = committing.init()
            && !ending.is_set()
        {
            return Err(ServiceError::client(error));
        }
        let sending_offsets = Arc::clone(&committing.sending_offsets);
        let (producer, memory) = (producer.clone(), PendingMemory::default());
        Ok((Self { producer, requests, group, sending_offsets, offset_metadata, memory }, committing))
    }

    /// Whether offsets are committed with metadata.
    pub(crate) fn has_offset_metadata(&self) -> bool {
        !self.offset_metadata.is_empty()
    }

    /// Blocks until no offsets of lost partitions are being sent to the group coordinator.
    pub(crate) fn await_offsets_in_flight(&self) {
        drop(self.sending_offsets.lock());
    }

    /// Sets the consumer whose offsets are committed.
    pub(crate) fn of(&self, group: impl GroupOffsets + 'static) {
        self.group.set(Box::new(group)).ok();
    }

    /// Submits offsets and their output for committing. `acks` is settled after the commit.
    pub(crate) fn commit(
        &self,
        ends: Vec<ProcessedOffset>,
        origins: Option<Origins>,
        rollback: &Arc<Rollback>,
        acks: &mut AckTracker,
    ) {
        self.send(ends, origins, Some(Arc::clone(rollback)), acks);
    }

    /// Checks every record for a topic from now on, while its input record can still fail.
    pub(crate) fn watch(&self, topic: &str) {
        let number = self.producer.shared.topics.iter().position(|schemas| schemas.topic == topic);
        number.into_iter().for_each(|number| self.producer.shared.client.limits().watch(number));
    }

    /// Commits an already committed offset again, unless the partition has advanced by then.
    pub(crate) fn renew(&self, end: ProcessedOffset) {
        self.send(vec![end], None, None, &mut AckTracker::new(&Arc::default()));
    }

    fn send(
        &self,
        ends: Vec<ProcessedOffset>,
        origins: Option<Origins>,
        rollback: Option<Arc<Rollback>>,
        acks: &mut AckTracker,
    ) {
        let receipt = acks.count(self.producer.shared.client.ack_registry());
        let (written, is_awaited) = (acks.take_kept(), acks.is_awaited());
        let sent = self.producer.shared.client.transactional().map_or_else(Instant::now, Transactor::now);
        let broadcasts = std::mem::take(&mut acks.broadcasts);
        acks.close();
        let pending = PendingCommit {
            ends,
            _reservation: self.memory.reserve(written.size()),
            written,
            broadcasts,
            origins,
            rollback,
            receipt,
            sent,
            is_awaited,
        };
        // If the commit thread has exited, the service is shutting down.
        if let Err(unsent) = self.requests.send(Request::Commit(pending)) {
            unsent.0.abandon();
        }
    }
}

/// The state of the commit thread.
pub(crate) struct Committing {
    producer: Producer,
    group: Arc<OnceLock<Box<dyn GroupOffsets>>>,
    offset_metadata: Arc<str>,
    requests: Receiver<Request>,
    sending_offsets: Arc<Mutex<()>>,
    ending: Shutdown,
    open: Vec<PendingCommit>,
    /// How many of the pending commits belong to a transaction whose commit was requested.
    attempted: usize,
    /// Probes, which are answered when no transaction is open.
    probes: Vec<Probe>,
    writers: Writers,
}

/// Which pending commits a transaction includes, and how their records are batched.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TransactionExtent {
    /// All pending commits, batched by the client.
    All,
    /// Only the first pending commit, in small batches. From this index on, each record has its own batch.
    First { singly_from: usize },
}

impl TransactionExtent {
    const FIRST: Self = Self::First { singly_from: usize::MAX };
}

/// Why a transaction was not committed.
enum Aborted {
    /// A broker refused one of its records.
    Refused(Refusal),
    /// A broker refused the batch of the first pending commit that starts at this record index.
    Batch(usize, Refusal),
    /// A broker refused a specific record of the first pending commit.
    Record(RefusedOutput),
    /// A retryable error: the pending commits are written again.
    Retryable(String),
    /// The client cannot commit any more transactions.
    Fatal(ServiceError),
}

impl From<TransactionError> for Aborted {
    fn from(error: TransactionError) -> Self {
        if error.is_fatal {
            Self::Fatal(ServiceError::Fatal { reason: error.reason })
        } else {
            Self::Retryable(error.reason)
        }
    }
}

impl Committing {
    fn writer(&self) -> &dyn Transactor {
        self.writers.current(&self.producer)
    }

    /// Initialises both clients, which ends the open transactions of earlier ones.
    fn init(&mut self) -> Result<(), TransactionError> {
        for _ in 0..2 {
            self.with_retries(|| self.writer().init(CALL_TIMEOUT))?;
            self.writers.next();
        }
        Ok(())
    }

    pub(crate) fn run(mut self) {
        while let Some(request) = self.next() {
            match request {
                Request::Commit(pending) if pending.is_lost() => {}
                Request::Commit(pending) => self.take(pending),
                Request::Probe(probe) => self.probes.push(probe),
            }
            while let Err(error) = self.commit().and_then(|()| self.answer_probes()) {
                if let Err(error) = self.recover(error) {
                    return self.end(error);
                }
            }
        }
    }

    /// Stops the service. A client that fails during a shutdown loses nothing, and does not change the exit code.
    fn end(mut self, error: ServiceError) {
        if self.ending.is_set() && matches!(error, ServiceError::Fatal { .. }) {
            tracing::warn!("the last transaction is abandoned; a restart continues from what is committed: {error}");
        } else {
            self.ending.fail(error);
        }
        self.open.drain(..).for_each(PendingCommit::abandon);
        self.requests.try_iter().for_each(Request::abandon);
    }

    /// Waits for a request. Returns `None` when all senders are dropped.
    fn next(&self) -> Option<Request> {
        loop {
            match self.requests.recv_timeout(self.writer().wait(IDLE_TIMEOUT)) {
                Ok(request) => return Some(request),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return None,
            }
        }
    }

    fn pause(&self, time: Duration) {
        thread::sleep(self.writer().wait(time));
    }

    /// Adds a pending commit, unless it is a renewal that an earlier request has made obsolete.
    fn take(&mut self, pending: PendingCommit) {
        if pending.is_outdated() {
            AckBatch::new(self.producer.shared.client.ack_registry()).settle(pending.receipt, Ok(()));
        } else {
            self.open.push(pending);
        }
    }

    /// Commits the first pending commit and those that follow soon, retrying until it succeeds.
    fn commit(&mut self) -> Result<(), ServiceError> {
        let mut backoff = Backoff::new(Duration::from_millis(50), MAX_BACKOFF);
        let mut extent = TransactionExtent::All;
        while !self.open.is_empty() {
            let (reason, narrower) = match self.try_commit(extent) {
                Ok(commits) => {
                    let mut ack_batch = AckBatch::new(self.producer.shared.client.ack_registry());
                    self.open.drain(..commits).for_each(|pending| ack_batch.settle(pending.receipt, Ok(())));
                    extent = if extent == TransactionExtent::All { extent } else { TransactionExtent::FIRST };
                    continue;
                }
                Err(Aborted::Fatal(error)) => return Err(error),
                Err(Aborted::Refused(refusal)) => (
                    self.producer.error_of(refusal).to_string(),
                    (extent == TransactionExtent::All).then_some(TransactionExtent::FIRST),
                ),
                Err(Aborted::Batch(singly_from, refusal)) => {
                    (self.producer.error_of(refusal).to_string(), Some(TransactionExtent::First { singly_from }))
                }
                Err(Aborted::Record(output)) => {
                    let reason = output.error.to_string();
                    // An open transaction would block the readers of its topics if the service stops here.
                    self.abort()?;
                    self.fail_origin(output)?;
                    tracing::info!("a transaction was aborted because of one record: {reason}");
                    self.open.retain(|pending| !pending.is_lost());
                    extent = TransactionExtent::FIRST;
                    continue;
                }
                Err(Aborted::Retryable(reason)) => (reason, None),
            };
            tracing::info!("a transaction was aborted and will be retried: {reason}");
            self.abort()?;
            if let Some(narrower) = narrower {
                extent = narrower;
            } else {
                let pause = backoff.pause();
                if pause == MAX_BACKOFF {
                    self.producer.shared.client.note_error(&format!("transactions are aborted repeatedly: {reason}"));
                }
                self.pause(pause);
            }
            // Lost partitions are now processed by another member.
            self.open.retain(|pending| !pending.is_lost());
        }
        Ok(())
    }

    /// Begins a transaction. If a request of the client may still reach a broker, a new client fences that request first.
    fn begin(&mut self) -> Result<(), Aborted> {
        self.attempted = 0;
        if self.writer().needs_new_epoch() {
            tracing::info!(
                "a transactional request was repeated or got no response; continuing with a new producer epoch"
            );
            self.writers.replace_current(&self.producer).map_err(Aborted::Fatal)?;
            self.with_retries(|| self.writer().init(CALL_TIMEOUT)).map_err(|error| Aborted::Fatal(fatal(&error)))?;
        }
        Ok(self.writer().begin()?)
    }

    fn abort(&self) -> Result<(), ServiceError> {
        let aborted = self.with_retries(|| self.writer().abort(CALL_TIMEOUT));
        self.require_intact()?;
        aborted.map_err(|error| fatal(&error))?;
        self.forget_failures();
        Ok(())
    }

    /// Discards the delivery failures of a finished transaction.
    fn forget_failures(&self) {
        self.producer.shared.client.lost().take();
        self.producer.shared.client.limits().take_refusal();
    }

    /// Runs one transaction. Returns the number of pending commits that it included.
    fn try_commit(&mut self, extent: TransactionExtent) -> Result<usize, Aborted> {
        self.begin()?;
        match extent {
            TransactionExtent::All => self.write_all()?,
            TransactionExtent::First { singly_from } => self.write_first(singly_from)?,
        }
        let commits = if extent == TransactionExtent::All { self.open.len() } else { 1 };
        let written = &self.open[..commits];
        self.write_broadcasts(written)?;
        self.flush()?;
        let mut offsets: BTreeMap<(&str, i32), i64> = BTreeMap::new();
        // A partition's pending commits are in order, and the last one wins: offsets decrease when a topic is
        // recreated.
        let ends = written.iter().flat_map(|pending| &pending.ends);
        offsets.extend(ends.map(|processed| ((processed.topic, processed.partition_state.partition()), processed.end)));
        let offsets: Vec<(&str, i32, i64)> =
            offsets.into_iter().map(|((topic, partition), end)| (topic, partition, end)).collect();
        let group = self.group.get().and_then(|group| group.metadata());
        let group = group.ok_or_else(|| Aborted::Retryable("the consumer is not a member of its group".to_owned()))?;
        let sending = self.sending_offsets.lock();
        // Checked after reading the group metadata: a partition that is lost later gets a new owner only in a later
        // generation.
        if written.iter().any(PendingCommit::is_lost) {
            return Err(Aborted::Retryable("a partition was reassigned to another member".to_owned()));
        }
        self.with_retries(|| self.writer().send_offsets(&offsets, &self.offset_metadata, &group, CALL_TIMEOUT))?;
        drop(sending);
        self.attempted = commits;
        self.with_retries(|| self.writer().commit(CALL_TIMEOUT))?;
        self.writers.next();
        Ok(commits)
    }

    /// Writes the pending commits, and those that arrive within the commit interval.
    fn write_all(&mut self) -> Result<(), Aborted> {
        let started = self.writer().now();
        let (mut end, mut records) = (started + COMMIT_INTERVAL, 0);
        for pending in &self.open {
            records += self.write(pending)?;
        }
        if self.open.iter().any(|pending| pending.is_awaited) || !self.probes.is_empty() {
            end = started;
        }
        while records < MAX_TRANSACTION_RECORDS && self.writer().now() - started < MAX_WRITE_TIME {
            let next = self.requests.try_recv().or_else(|_| {
                // A revocation waits for the partition's last commit, so stop waiting for more requests. This is
                // checked only when the channel is empty: scanning all pending commits for each request would take
                // longer than writing it.
                let soon = if records < FEW_RECORDS { end.min(started + SHORT_COMMIT_INTERVAL) } else { end };
                if self.writer().now() >= soon || self.open.iter().any(PendingCommit::is_halted) {
                    return Err(RecvTimeoutError::Disconnected);
                }
                self.requests.recv_timeout(self.writer().wait(POLL_INTERVAL))
            });
            match next {
                // Writing it would abort the whole transaction.
                Ok(Request::Commit(pending)) if pending.is_lost() => {}
                Ok(Request::Probe(probe)) => {
                    self.probes.push(probe);
                    break;
                }
                Ok(Request::Commit(pending)) => {
                    if pending.is_awaited {
                        end = end.min(self.writer().now());
                    }
                    let is_last = pending.sent >= end;
                    let written = self.write(&pending);
                    self.take(pending);
                    records += written?;
                    if is_last {
                        break;
                    }
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        Ok(())
    }

    /// Writes the last broadcast of each sender.
    fn write_broadcasts(&self, commits: &[PendingCommit]) -> Result<(), Aborted> {
        let all = commits.iter().flat_map(|pending| &pending.broadcasts);
        let last: BTreeMap<_, &Broadcast> = all.map(|one| ((one.topic, one.sender), one)).collect();
        last.into_values().try_for_each(|broadcast| {
            let topic =
                self.producer.number(broadcast.topic).map_err(|error| Aborted::Fatal(ServiceError::Lost(error)))?;
            broadcast.records(topic, &broadcast.headers()).try_for_each(|record| self.write_one(&record))
        })
    }

    /// Waits until all written records are acknowledged or have failed.
    fn flush(&self) -> Result<(), Aborted> {
        while self.writer().flush(CALL_TIMEOUT) > 0 {
            self.check_lost()?;
            if self.writer().is_fenced() {
                return Err(Aborted::Retryable("the producer is fenced".to_owned()));
            }
        }
        self.check_lost()
    }

    /// Writes the records of a pending commit, and returns their number.
    fn write(&self, pending: &PendingCommit) -> Result<usize, Aborted> {
        pending.written.each(|_, record| self.write_one(record))?;
        Ok(pending.written.len())
    }

    /// Writes a record, waiting while the client's queue is full.
    fn write_one(&self, record: &Outgoing<'_>) -> Result<(), Aborted> {
        self.producer.note_size(record);
        loop {
            match self.writer().write(record) {
                Ok(()) => return Ok(()),
                Err(RDKafkaErrorCode::QueueFull) => {
                    self.writer().flush(POLL_INTERVAL);
                }
                Err(code) => {
                    // The client takes no more records once an earlier one has failed, and that failure is the cause.
                    if code == RDKafkaErrorCode::State {
                        self.flush()?;
                    }
                    let error = self.producer.shared.client.refused_at_once(record.topic, code);
                    let is_refused =
                        matches!(error, SendError::Refused { .. }) || code == RDKafkaErrorCode::UnknownPartition;
                    return Err(if is_refused {
                        Aborted::Refused(Refusal { topic: record.topic, code })
                    } else {
                        Aborted::Retryable(error.to_string())
                    });
                }
            }
        }
    }

    /// Fails if a written record has failed since the transaction began.
    fn check_lost(&self) -> Result<(), Aborted> {
        let Some((_, error)) = self.producer.shared.client.lost().take() else { return Ok(()) };
        let refusal = self.producer.shared.client.limits().take_refusal();
        Err(refusal.map_or_else(|| Aborted::Retryable(error.to_string()), Aborted::Refused))
    }

    /// Retries a call until it succeeds or fails permanently.
    fn with_retries(&self, step: impl Fn() -> Result<(), TransactionError>) -> Result<(), TransactionError> {
        loop {
            match step() {
                Err(error) if error.is_retryable && !self.ending.is_set() => {
                    tracing::debug!("retrying a transactional call: {error}")
                }
                outcome => return outcome,
            }
        }
    }
}

fn fatal(error: &TransactionError) -> ServiceError {
    ServiceError::Fatal { reason: error.to_string() }
}
