//! Decides write requests and commits them in batches, on a dedicated thread.
//!
//! Requests queue up while a transaction is in flight, and the next transaction takes them all. Each request is decided
//! on a state that includes the records of the earlier requests, so a batch has the same effect as serial execution. No
//! response is sent before the commit. That includes errors, which may depend on a record that is never committed.
//!
//! If a commit is not confirmed, the log reveals its outcome: once the reader has seen a newer leader claim, it has
//! either read the transaction's records or never will. The requests are then completed, or decided again.
//!
//! Only the leader writes, which is the registry with the last claim in the log. A follower fails with error 50004, and
//! the HTTP layer then forwards the request (see `forward`).

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::{oneshot, watch};

use super::claim::Instance;
use super::reader::Replica;
use super::writer::{Failure, Message, Session, Unconfirmed};
use crate::core::decide::Decision;
use crate::core::error::ApiError;
use crate::core::record::{Encoded, Record};
use crate::core::state::State;
use crate::{Error, ServerConfig};

/// The maximum number of requests in one transaction. They are decided serially, so this bounds the latency.
const MAX_BATCH_SIZE: usize = 500;

/// How often a batch is attempted when its transaction is aborted.
const MAX_ATTEMPTS: u32 = 3;

/// The handle of the writer thread, through which all writes pass. Dropping the handle stops the thread.
#[derive(Debug)]
pub(crate) struct Committer {
    commands: Sender<Command>,
    me: Instance,
    replica: Arc<Replica>,
    leads: Arc<AtomicBool>,
    /// Closed when the thread exits.
    thread: watch::Receiver<()>,
}

enum Command {
    Write(Box<dyn Job>),
    Claim { expected: Option<i64>, reply: oneshot::Sender<Result<(), Failure>> },
}

impl Committer {
    /// Starts the writer thread. Fails if the thread cannot be spawned.
    pub(crate) fn start(config: &ServerConfig, me: &Instance, replica: &Arc<Replica>) -> Result<Self, Error> {
        let (commands, receiver) = mpsc::channel();
        let leads = Arc::new(AtomicBool::new(false));
        let worker = Worker {
            config: config.clone(),
            me: me.clone(),
            replica: Arc::clone(replica),
            session: None,
            leads: Arc::clone(&leads),
            claimed_at: Instant::now(),
        };
        let (running, thread) = watch::channel(());
        let body = move || {
            worker.run(&receiver);
            drop(running);
        };
        thread::Builder::new().name("log-writer".to_owned()).spawn(body).map_err(Error::Thread)?;
        Ok(Self { commands, me: me.clone(), replica: Arc::clone(replica), leads, thread })
    }

    /// Waits until the writer thread exits, which happens only because of a bug in this crate.
    pub(crate) async fn failure(&self) {
        let mut thread = self.thread.clone();
        while thread.changed().await.is_ok() {}
    }

    /// Whether this registry is the leader, as far as it knows.
    pub(crate) fn leads(&self) -> bool {
        // The reader may see another registry's claim before a write of this registry is fenced.
        self.leads.load(Ordering::Acquire) && self.replica.claim().is_some_and(|claim| claim.instance == self.me)
    }

    /// Decides a request, commits its records, and returns the response once the reader has applied them.
    pub(crate) async fn write<T: Send + 'static>(
        &self,
        decide: impl Fn(&State) -> Result<Decision<T>, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let (reply, response) = oneshot::channel();
        let job = WriteJob { decide, decided: None, reply: Some(reply) };
        let stopping = || ApiError::Store("the registry is stopping".to_owned());
        self.commands.send(Command::Write(Box::new(job))).map_err(|_| stopping())?;
        response.await.unwrap_or_else(|_| Err(stopping()))
    }

    /// Makes this registry the leader and catches up with the log, if the last claim is still at the offset `expected`.
    pub(crate) async fn claim(&self, expected: Option<i64>) -> Result<(), Failure> {
        let (reply, response) = oneshot::channel();
        self.commands.send(Command::Claim { expected, reply }).map_err(|_| Failure::TimedOut)?;
        response.await.unwrap_or(Err(Failure::TimedOut))
    }
}

/// A queued write request, with its response type erased.
trait Job: Send {
    /// Whether the caller has stopped waiting for the response.
    fn is_abandoned(&self) -> bool;
    /// Decides the request, and returns the records to commit before responding. Replaces any earlier decision.
    fn decide(&mut self, state: &State) -> Vec<Record>;
    /// Sends the result of the last decision.
    fn complete(&mut self);
    fn fail(&mut self, error: ApiError);
}

struct WriteJob<T, F> {
    decide: F,
    decided: Option<Result<T, ApiError>>,
    reply: Option<oneshot::Sender<Result<T, ApiError>>>,
}

impl<T: Send, F: Fn(&State) -> Result<Decision<T>, ApiError> + Send> WriteJob<T, F> {
    fn reply(&mut self, response: Result<T, ApiError>) {
        if let Some(reply) = self.reply.take() {
            // A write that has started completes even if its client has disconnected.
            drop(reply.send(response));
        }
    }
}

impl<T: Send, F: Fn(&State) -> Result<Decision<T>, ApiError> + Send> Job for WriteJob<T, F> {
    fn is_abandoned(&self) -> bool {
        self.reply.as_ref().is_none_or(oneshot::Sender::is_closed)
    }

    fn decide(&mut self, state: &State) -> Vec<Record> {
        let panicked = |_| Err(ApiError::Store("the write handler panicked".to_owned()));
        let decided = catch_unwind(AssertUnwindSafe(|| (self.decide)(state))).unwrap_or_else(panicked);
        let (response, records) = match decided {
            Ok(Decision { response, records }) => (Ok(response), records),
            Err(error) => (Err(error), Vec::new()),
        };
        self.decided = Some(response);
        records
    }

    fn complete(&mut self) {
        if let Some(response) = self.decided.take() {
            self.reply(response);
        }
    }

    fn fail(&mut self, error: ApiError) {
        self.reply(Err(error));
    }
}

/// How long a fenced registry waits for the claim of the new leader, which may have died since.
const FENCED_CLAIM_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a registry waits for another leader's claim after a failed write, before it claims leadership again.
const OTHER_LEADER_TIMEOUT: Duration = Duration::from_millis(500);

/// How often the leader renews its claim. A `NOOP` is a tombstone, which compaction removes after a day.
const CLAIM_RENEWAL_INTERVAL: Duration = Duration::from_hours(1);

type Jobs = Vec<Box<dyn Job>>;

enum TransactionOutcome {
    Written,
    /// None of its records is committed, or ever will be.
    NotWritten(Failure),
    Unknown(Failure),
}

struct Worker {
    config: ServerConfig,
    me: Instance,
    replica: Arc<Replica>,
    session: Option<Session>,
    leads: Arc<AtomicBool>,
    /// The time of the last claim, or of the last renewal that was skipped as a follower.
    claimed_at: Instant,
}

impl Worker {
    fn run(mut self, commands: &Receiver<Command>) {
        let mut jobs: Jobs = Vec::new();
        loop {
            // Check on every iteration, so that a busy leader also renews its claim. Losing the claim to compaction
            // would cause a leader change.
            if self.claimed_at.elapsed() >= CLAIM_RENEWAL_INTERVAL {
                self.renew_claim();
            }
            let mut next = match commands.recv_timeout(CLAIM_RENEWAL_INTERVAL.saturating_sub(self.claimed_at.elapsed()))
            {
                Ok(command) => Some(command),
                Err(RecvTimeoutError::Timeout) => continue,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            while let Some(command) = next.take() {
                match command {
                    Command::Write(job) => jobs.push(job),
                    Command::Claim { expected, reply } => {
                        self.write(std::mem::take(&mut jobs));
                        // The caller may have stopped waiting.
                        drop(reply.send(self.claim(expected)));
                    }
                }
                if jobs.len() < MAX_BATCH_SIZE {
                    next = commands.try_recv().ok();
                }
            }
            self.write(std::mem::take(&mut jobs));
        }
    }

    /// Whether this registry has a session, and its claim is the last claim that was read.
    fn is_leader(&self) -> bool {
        let claim = self.replica.claim();
        self.session.is_some() && claim.is_some_and(|claim| claim.instance == self.me)
    }

    fn close(&mut self) {
        self.leads.store(false, Ordering::Release);
        self.session = None;
    }

    fn claim(&mut self, expected: Option<i64>) -> Result<(), Failure> {
        if self.is_leader() {
            return Ok(());
        }
        if self.replica.claim().map(|claim| claim.offset) != expected {
            return Err(Failure::Fenced);
        }
        self.open()
    }

    /// Opens a session, writes a claim, and waits until the reader has applied the claim.
    fn open(&mut self) -> Result<(), Failure> {
        self.close();
        let deadline = self.deadline();
        let session = Session::open(&self.config, deadline)?;
        let claimed_at = session.claim(self.claim_message(), &self.replica, deadline);
        let offset = claimed_at.map_err(|unconfirmed| unconfirmed.failure)?;
        self.claimed_at = Instant::now();
        if !self.replica.wait_for(offset, deadline) {
            return Err(Failure::TimedOut);
        }
        self.replica.mark_caught_up();
        self.session = Some(session);
        if !self.is_leader() {
            self.close();
            return Err(Failure::Fenced);
        }
        self.leads.store(true, Ordering::Release);
        tracing::info!(topic = %self.config.topic, url = %self.me.url, "this registry is now the leader");
        Ok(())
    }

    fn renew_claim(&mut self) {
        // A follower writes no claim, but must also reset the timer, or the loop would spin.
        self.claimed_at = Instant::now();
        let claim = self.claim_message();
        let Some(session) = self.session.as_ref().filter(|_| self.is_leader()) else { return };
        if let Err(Unconfirmed { failure, .. }) = session.claim(claim, &self.replica, self.deadline()) {
            tracing::warn!(topic = %self.config.topic, "the leadership claim was not confirmed: {failure}");
            // Either another registry is now the leader, or the next election opens a new session.
            self.close();
        }
    }

    fn claim_message(&self) -> Message {
        let encoded = Record::Noop.encode().expect("a NOOP record is always encodable");
        Message { encoded, headers: Some(self.me.headers()) }
    }

    fn write(&mut self, mut jobs: Jobs) {
        let mut failure = Failure::TimedOut;
        for _ in 0..MAX_ATTEMPTS {
            jobs.retain(|job| !job.is_abandoned());
            if jobs.is_empty() {
                return;
            }
            if !self.is_leader() {
                self.close();
                let error =
                    ApiError::UnknownLeader("this registry is not the leader, and the leader is unknown".to_owned());
                return jobs.iter_mut().for_each(|job| job.fail(error.clone()));
            }
            match self.attempt(&mut jobs) {
                TransactionOutcome::Written => return jobs.iter_mut().for_each(|job| job.complete()),
                TransactionOutcome::NotWritten(reason) if reason.is_record_error() && jobs.len() > 1 => {
                    // One request caused the failure. Retry each request alone, so that the others succeed.
                    return jobs.into_iter().for_each(|job| self.write(vec![job]));
                }
                TransactionOutcome::NotWritten(reason) if reason.is_record_error() => {
                    return jobs.iter_mut().for_each(|job| job.fail(reason.clone().into_api_error()));
                }
                TransactionOutcome::NotWritten(reason) => failure = reason,
                TransactionOutcome::Unknown(reason) => {
                    tracing::warn!(topic = %self.config.topic, "a write was not confirmed: {reason}");
                    let error = ApiError::Timeout(reason.to_string());
                    return jobs.iter_mut().for_each(|job| job.fail(error.clone()));
                }
            }
        }
        tracing::warn!(topic = %self.config.topic, "nothing could be written: {failure}");
        for job in &mut jobs {
            job.fail(failure.clone().into_api_error());
        }
    }

    /// Decides all jobs, and commits their records in one transaction.
    fn attempt(&mut self, jobs: &mut Jobs) -> TransactionOutcome {
        let messages = self.decide(jobs);
        if messages.is_empty() {
            return TransactionOutcome::Written;
        }
        let deadline = self.deadline();
        let session = self.session.as_ref().expect("a leader has a session");
        match session.commit(&messages, &self.replica, deadline) {
            Ok(offset) if self.replica.wait_for(offset, deadline) => TransactionOutcome::Written,
            Ok(_) => {
                // A decision on a state without these records would reuse their ids. The next session starts with a
                // claim, and is not used until the reader has applied everything up to that claim.
                self.close();
                TransactionOutcome::Unknown(Failure::TimedOut)
            }
            Err(unconfirmed) => self.resolve_outcome(unconfirmed),
        }
    }

    fn decide(&self, jobs: &mut Jobs) -> Vec<Message> {
        let mut speculative = self.replica.snapshot();
        let mut messages = Vec::new();
        for job in jobs {
            let records = job.decide(&speculative);
            for encoded in records.iter().filter_map(Record::encode) {
                // Each serialization of this key by another registry needs its own tombstone.
                if encoded.value.is_none() {
                    let keys = speculative.foreign_keys(&encoded);
                    messages.extend(keys.into_iter().map(|key| message(Encoded { key, value: None })));
                }
                messages.push(message(encoded));
            }
            speculative.apply_speculatively(&records);
        }
        messages
    }

    /// Determines the outcome of an unconfirmed transaction. Opens a new session unless there is a new leader.
    fn resolve_outcome(&mut self, Unconfirmed { failure, offset }: Unconfirmed) -> TransactionOutcome {
        tracing::warn!(topic = %self.config.topic, "a transaction was not confirmed: {failure}");
        self.close();
        let wait = match &failure {
            // The registry that fenced this registry writes a claim, and the transaction ends before that claim.
            Failure::Fenced => FENCED_CLAIM_TIMEOUT,
            failure if failure.is_record_error() => Duration::ZERO,
            // This process may have been paused and replaced, and may not have read the new leader's claim yet.
            _ => OTHER_LEADER_TIMEOUT,
        };
        let until = Instant::now() + wait.min(self.config.write_timeout);
        // Opening a session also ends the transaction, and reading up to the new claim reveals the outcome.
        let is_resolved = self.replica.wait_for_other_leader(&self.me, until) || self.open().is_ok();
        match offset {
            None => TransactionOutcome::NotWritten(failure),
            Some(offset) if is_resolved && self.replica.has_seen(offset) => TransactionOutcome::Written,
            Some(_) if is_resolved => TransactionOutcome::NotWritten(failure),
            Some(_) => TransactionOutcome::Unknown(failure),
        }
    }

    fn deadline(&self) -> Instant {
        Instant::now() + self.config.write_timeout
    }
}

fn message(encoded: Encoded) -> Message {
    Message { encoded, headers: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_also_resets_the_renewal_timer() {
        let long_ago = Instant::now().checked_sub(2 * CLAIM_RENEWAL_INTERVAL).unwrap();
        let mut worker = Worker {
            config: crate::Config::new("localhost:9092").into(),
            me: Instance::new("http://localhost:8081"),
            replica: Arc::default(),
            session: None,
            leads: Arc::default(),
            claimed_at: long_ago,
        };
        worker.renew_claim();
        assert!(worker.claimed_at.elapsed() < CLAIM_RENEWAL_INTERVAL, "the writer loop would spin");
    }
}
