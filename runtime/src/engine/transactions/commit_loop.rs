//! The loop of the commit thread: runs one transaction after another, and repeats those that are aborted.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Duration;

use super::pending::{PendingCommit, Request};
use super::refused::RefusedOutput;
use super::round_trip::CommitRoundTrip;
use super::topic_check::TopicCheck;
use super::writers::Writers;
use super::{GroupOffsets, Sizing};
use crate::client::producer::Producer;
use crate::client::producer::acks::AckBatch;
use crate::client::producer::limits::Refusal;
use crate::client::producer::probe::Probe;
use crate::client::producer::transactor::Transactor;
use crate::engine::offset_metadata::MemberMetadata;
use crate::librdkafka::{OffsetCommit, TransactionError};
use crate::service::backoff::Backoff;
use crate::service::{ServiceError, Shutdown};

/// How often to check for a revoked partition that is waiting for its last commit.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How long one receive call waits for a request before it is repeated.
const IDLE_TIMEOUT: Duration = Duration::from_hours(1);
/// The timeout of one transactional call, after which the thread checks whether to retry.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

pub(crate) struct CommitLoop {
    pub(super) producer: Producer,
    pub(super) group: Arc<OnceLock<Box<dyn GroupOffsets>>>,
    pub(super) offset_metadata: Arc<MemberMetadata>,
    pub(super) requests: Receiver<Request>,
    pub(super) sending_offsets: Arc<Mutex<()>>,
    pub(super) shutdown: Shutdown,
    pub(super) open: Vec<PendingCommit>,
    /// How many of the pending commits belong to a transaction whose commit was requested.
    pub(super) attempted: usize,
    /// Probes, which are answered when no transaction is open.
    pub(super) probes: Vec<Probe>,
    pub(super) writers: Writers,
    pub(super) round_trip: Arc<CommitRoundTrip>,
    pub(super) sizing: Arc<Sizing>,
    /// How many records may be written before the client's queue is measured again.
    pub(super) queue_room: Cell<usize>,
}

/// Which pending commits a transaction includes, and how their records are batched.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TransactionExtent {
    /// All pending commits that can be written in time, batched by the client.
    All,
    /// Only the first pending commit, in small batches. Each record from index `singly_from` on gets its own batch.
    First { singly_from: usize },
}

impl TransactionExtent {
    const FIRST: Self = Self::First { singly_from: usize::MAX };
}

/// Why a transaction was not committed.
pub(super) enum Aborted {
    /// A broker refused one of its records.
    Refused(Refusal),
    /// A broker refused a batch of the first pending commit. The index is that of the batch's first record.
    Batch(usize, Refusal),
    /// A broker refused a specific record of the first pending commit.
    Record(RefusedOutput),
    /// An input topic was recreated.
    Recreated,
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

impl CommitLoop {
    pub(super) fn writer(&self) -> &dyn Transactor {
        self.writers.current(&self.producer)
    }

    /// Initialises both clients, which ends the open transactions of earlier ones.
    pub(super) fn init(&mut self) -> Result<(), TransactionError> {
        for _ in 0..2 {
            self.with_retries(|| self.writer().init(CALL_TIMEOUT))?;
            self.writers.next();
        }
        Ok(())
    }

    pub(crate) fn run(mut self) {
        while let Some(request) = self.next() {
            self.accept(request);
            while let Err(error) = self.commit().and_then(|()| self.answer_probes()) {
                if let Err(error) = self.recover(error) {
                    return self.end(error);
                }
            }
        }
    }

    /// Stops the service. A client that fails during a shutdown loses nothing, and does not change the exit code.
    fn end(mut self, error: ServiceError) {
        if self.shutdown.is_set() && matches!(error, ServiceError::Fatal { .. }) {
            tracing::warn!("abandoning the last transaction; a restart resumes from the last commit: {error}");
        } else {
            self.shutdown.fail(error);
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

    pub(super) fn pause(&self, time: Duration) {
        thread::sleep(self.writer().wait(time));
    }

    pub(super) fn accept(&mut self, request: Request) {
        match request {
            Request::Commit(pending) if pending.is_lost() => {}
            Request::Commit(pending) => self.take(pending),
            Request::Probe(probe) => self.probes.push(probe),
        }
    }

    /// Adds a pending commit, unless it is a renewal that an earlier request has made obsolete.
    pub(super) fn take(&mut self, pending: PendingCommit) {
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
            let started = self.writer().now();
            let outcome = self.try_commit(extent);
            let committed = &self.open[..*outcome.as_ref().unwrap_or(&0)];
            let records = committed.iter().map(|pending| pending.written.len()).sum();
            self.sizing.note_transaction(records, self.writer().now() - started, self.round_trip.if_distant());
            let (reason, narrower) = match outcome {
                Ok(commits) => {
                    let mut ack_batch = AckBatch::new(self.producer.shared.client.ack_registry());
                    self.open.drain(..commits).for_each(|pending| ack_batch.settle(pending.receipt, Ok(())));
                    extent = if extent == TransactionExtent::All { extent } else { TransactionExtent::FIRST };
                    continue;
                }
                Err(Aborted::Fatal(error)) => return Err(error),
                Err(Aborted::Refused(refusal)) => {
                    self.producer.shrink_packs(refusal);
                    let narrower = (extent == TransactionExtent::All).then_some(TransactionExtent::FIRST);
                    (self.producer.error_of(refusal).to_string(), narrower)
                }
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
                Err(Aborted::Recreated) => {
                    tracing::info!("a transaction was aborted because an input topic was recreated");
                    self.abort()?;
                    self.discard_recreated();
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

    /// Begins a transaction. If an earlier request may still reach a broker, a new client first fences that request.
    pub(super) fn begin(&mut self) -> Result<(), Aborted> {
        self.attempted = 0;
        let needs_new_epoch = self.writer().needs_new_epoch();
        if needs_new_epoch {
            tracing::info!(
                "a transactional request was repeated or got no response; continuing with a new producer epoch"
            );
        }
        // During a shutdown the id may belong to the process that succeeds this one.
        let is_stale = self.writer().has_seen_outage() && !self.shutdown.is_set();
        if needs_new_epoch || is_stale || self.writer().needs_longer_timeout() {
            self.writers.replace_current(&self.producer).map_err(Aborted::Fatal)?;
            self.with_retries(|| self.writer().init(CALL_TIMEOUT)).map_err(|error| Aborted::Fatal(fatal(&error)))?;
        }
        Ok(self.writer().begin()?)
    }

    pub(super) fn abort(&self) -> Result<(), ServiceError> {
        let aborted = self.with_retries(|| self.writer().abort(CALL_TIMEOUT));
        self.require_intact()?;
        aborted.map_err(|error| fatal(&error))?;
        self.forget_failures();
        Ok(())
    }

    /// Discards the delivery failures of a finished transaction.
    pub(super) fn forget_failures(&self) {
        self.producer.shared.client.lost().take();
        self.producer.shared.client.limits().take_refusal();
    }

    /// Runs one transaction. Returns the number of pending commits that it included.
    fn try_commit(&mut self, extent: TransactionExtent) -> Result<usize, Aborted> {
        self.begin()?;
        let commits = match extent {
            TransactionExtent::All => self.write_all()?,
            TransactionExtent::First { singly_from } => self.write_first(singly_from).map(|()| 1)?,
        };
        let written = &self.open[..commits];
        let topic_check = TopicCheck::start(self, written);
        self.write_broadcasts(written)?;
        // Sending the offsets meanwhile would save two round trips, but a torn transaction could then commit them without
        // their output.
        self.flush()?;
        // Use each partition's last offset rather than its highest, because offsets decrease when a log is truncated.
        let ends = written.iter().flat_map(|pending| &pending.ends);
        let last: BTreeMap<_, _> = ends.map(|end| ((end.topic, end.partition_state.partition()), end)).collect();
        let offsets: Vec<_> = last.into_values().map(|end| end.to_commit(&self.offset_metadata)).collect();
        self.send_offsets(written, &offsets)?;
        topic_check.map_or(Ok(()), TopicCheck::finish)?;
        self.attempted = commits;
        let requested = self.writer().now();
        self.with_retries(|| self.writer().commit(CALL_TIMEOUT))?;
        self.round_trip.note(self.writer().now() - requested);
        self.writers.next();
        Ok(commits)
    }

    /// Adds the offsets of pending commits to the transaction, retrying for as long as their partitions are assigned.
    fn send_offsets(&self, written: &[PendingCommit], offsets: &[OffsetCommit<'_>]) -> Result<(), Aborted> {
        let group = self.group.get().and_then(|group| group.metadata());
        let group = group.ok_or_else(|| Aborted::Retryable("the consumer is not a member of its group".to_owned()))?;
        let _sending = self.sending_offsets.lock();
        // Check ownership after reading the group metadata. If a partition is lost after this check, the member rejoins
        // only when the coordinator has these offsets. Any other new owner has a later generation, which fences them.
        while !written.iter().any(PendingCommit::is_lost) {
            match self.writer().send_offsets(offsets, &group, CALL_TIMEOUT) {
                Err(error) if self.may_retry(&error) => tracing::debug!("retrying to send the offsets: {error}"),
                outcome => return Ok(outcome?),
            }
        }
        Err(Aborted::Retryable("a partition was reassigned to another member".to_owned()))
    }

    fn may_retry(&self, error: &TransactionError) -> bool {
        error.is_retryable && !self.shutdown.is_set()
    }

    /// Retries a call until it succeeds or fails permanently.
    pub(super) fn with_retries(&self, step: impl Fn() -> Result<(), TransactionError>) -> Result<(), TransactionError> {
        loop {
            match step() {
                Err(error) if self.may_retry(&error) => tracing::debug!("retrying a transactional call: {error}"),
                outcome => return outcome,
            }
        }
    }
}

pub(super) fn fatal(error: &TransactionError) -> ServiceError {
    ServiceError::Fatal { reason: error.to_string() }
}
