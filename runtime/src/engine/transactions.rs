//! Commits what was read and what it led to in one transaction.
//!
//! Handlers never touch a transaction. What a run of records writes is kept with the offset behind it as a [`PendingCommit`]; one
//! thread writes units, commits them together ten to twenty times a second, and says so. Handling goes on meanwhile. When a
//! transaction has to be aborted, its units are written again in the next one: no record is handled twice for that.
//!
//! * `writers`: the clients that write them.
//! * `refused`: finds the record that a broker refuses.
//! * `fenced`: replaces clients that are fenced or have failed.

mod fenced;
mod refused;
mod writers;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, OnceLock};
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
use refused::RefusedOutput;
use writers::Writers;

/// How much time the records of a transaction come from.
const INTERVAL: Duration = Duration::from_millis(100);
/// How much it is when there are few: whoever waits for them has them sooner, and brokers have time for more transactions.
const SHORT_INTERVAL: Duration = Duration::from_millis(50);
/// How many records are few.
const FEW_RECORDS: usize = 1000;
/// For how long it takes them, where many have come while the last one was committed.
const LONGEST: Duration = Duration::from_secs(1);
/// How many records a transaction has at most, roughly.
const MOST_RECORDS: usize = 100_000;
/// How often it is looked whether a partition has to be given up, which is waiting for its last commit.
const TICK: Duration = Duration::from_millis(10);
/// How long one wait for something to commit lasts.
const IDLE: Duration = Duration::from_hours(1);
/// How long one step may take before it is looked whether it is still wanted.
const STEP: Duration = Duration::from_secs(5);
/// The longest pause before an aborted transaction is written again.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// How far one partition is handled.
#[derive(Debug)]
pub(crate) struct ProcessedOffset {
    pub(crate) partition_state: Arc<PartitionState>,
    pub(crate) topic: &'static str,
    /// The offset behind the last record.
    pub(crate) end: i64,
    /// Whether that is known to differ from the offset before it, so that finding it committed proves this commit.
    pub(crate) has_moved: bool,
}

/// What the committing thread is asked to do.
#[derive(Debug)]
enum Request {
    Commit(PendingCommit),
    Probe(Probe),
}

impl Request {
    fn abandon(self) {
        if let Self::Commit(unit) = self {
            unit.abandon();
        }
    }
}

/// Records that were handled one after the other, and what they have led to.
#[derive(Debug)]
struct PendingCommit {
    /// One partition, or the same one of several topics.
    ends: Vec<ProcessedOffset>,
    written: RecordBuffer,
    broadcasts: Vec<Broadcast>,
    /// The records, where one can be given up when a topic refuses what it has led to.
    origins: Option<Origins>,
    /// Restarts its task from the last commit. A renewal has no task.
    rollback: Option<Arc<Rollback>>,
    /// What is settled by the commit.
    receipt: usize,
    sent: Instant,
    /// Whether somebody waits for the commit.
    is_awaited: bool,
}

impl PendingCommit {
    /// Whether it must not be committed: its partition is another member's, or its task is rolled back.
    fn is_lost(&self) -> bool {
        self.ends.iter().any(|handled| handled.partition_state.is_lost())
            || self.rollback.as_ref().is_some_and(|rollback| rollback.cause().is_some())
    }

    /// Whether it is a renewal that would take back what was committed since it was sent.
    fn is_outdated(&self) -> bool {
        let is_behind = |handled: &ProcessedOffset| {
            let partition_state = &handled.partition_state;
            !partition_state.is_idle() || partition_state.next().is_some_and(|next| next != handled.end)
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
        self.ends.iter().any(|handled| handled.partition_state.is_halted())
    }
}

/// The consumer whose offsets are committed.
pub(crate) trait GroupOffsets: Send + Sync {
    /// Who it is in its group; none while it is no member.
    fn metadata(&self) -> Option<GroupMetadata>;

    /// What its group has committed in these partitions; none if that is not known now.
    fn committed(&self, partitions: &[(&'static str, i32)]) -> Option<Vec<Option<i64>>>;
}

/// Takes units. The thread ends when nobody holds this any more.
pub(crate) struct Transactions {
    producer: Producer,
    requests: Arc<Sender<Request>>,
    group: Arc<OnceLock<Box<dyn GroupOffsets>>>,
    /// What stands beside every offset that is committed.
    note: Arc<str>,
}

impl fmt::Debug for Transactions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transactions").field("producer", &self.producer).finish_non_exhaustive()
    }
}

impl Transactions {
    /// Begins with the transactions of `producer`, once those of an earlier process are ended. Blocks.
    pub(crate) fn begin(producer: &Producer, ending: &Shutdown, note: &str) -> Result<Self, ServiceError> {
        let (new, committing) = Self::open(producer, ending, note)?;
        thread::Builder::new()
            .name("transactions".to_owned())
            .spawn(move || committing.run())
            .map_err(ServiceError::Threads)?;
        Ok(new)
    }

    /// The same with what commits, for a thread of the caller's.
    pub(crate) fn open(producer: &Producer, ending: &Shutdown, note: &str) -> Result<(Self, Committing), ServiceError> {
        let (requests, taken) = channel();
        let requests = Arc::new(requests);
        // The prober must not keep the committing thread alive.
        let weak = Arc::downgrade(&requests);
        let probe = move |probe| drop(weak.upgrade().map(|requests| requests.send(Request::Probe(probe))));
        producer.shared.client.limits().prober.set(Prober(Box::new(probe))).ok();
        let (group, note): (_, Arc<str>) = (Arc::default(), note.into());
        let mut committing = Committing {
            producer: producer.clone(),
            group: Arc::clone(&group),
            note: Arc::clone(&note),
            requests: taken,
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
        Ok((Self { producer: producer.clone(), requests, group, note }, committing))
    }

    /// Whether offsets are committed with a note.
    pub(crate) fn has_note(&self) -> bool {
        !self.note.is_empty()
    }

    /// Names the consumer whose offsets are committed.
    pub(crate) fn of(&self, group: impl GroupOffsets + 'static) {
        self.group.set(Box::new(group)).ok();
    }

    /// Commits how far partitions are handled with what that has led to; `tally` is settled then.
    pub(crate) fn commit(
        &self,
        ends: Vec<ProcessedOffset>,
        origins: Option<Origins>,
        rollback: &Arc<Rollback>,
        acks: &mut AckTracker,
    ) {
        self.send(ends, origins, Some(Arc::clone(rollback)), acks);
    }

    /// Checks every record for a topic from now on, while the input record behind it can still fail.
    pub(crate) fn watch(&self, topic: &str) {
        let number = self.producer.shared.topics.iter().position(|schemas| schemas.topic == topic);
        number.into_iter().for_each(|number| self.producer.shared.client.limits().watch(number));
    }

    /// Commits once more what is committed, unless more is by then.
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
        let unit = PendingCommit { ends, written, broadcasts, origins, rollback, receipt, sent, is_awaited };
        // A thread that has ended has ended the service.
        if let Err(unsent) = self.requests.send(Request::Commit(unit)) {
            unsent.0.abandon();
        }
    }
}

/// The thread that commits.
pub(crate) struct Committing {
    producer: Producer,
    group: Arc<OnceLock<Box<dyn GroupOffsets>>>,
    note: Arc<str>,
    requests: Receiver<Request>,
    ending: Shutdown,
    open: Vec<PendingCommit>,
    /// How many of them belong to a transaction whose commit was requested.
    attempted: usize,
    /// They are answered when no transaction is open.
    probes: Vec<Probe>,
    writers: Writers,
}

/// Which units a transaction has, and in what batches.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TransactionExtent {
    /// Everything that is there, in batches as the client makes them.
    All,
    /// The first unit in small batches, and each record from this number on in a batch of its own.
    First { singly_from: usize },
}

impl TransactionExtent {
    const FIRST: Self = Self::First { singly_from: usize::MAX };
}

/// Why a transaction was not committed.
enum Aborted {
    /// A broker does not take something in it.
    Refused(Refusal),
    /// It does not take the batch of the first unit that begins with the record of this number.
    Batch(usize, Refusal),
    /// It never takes one record of the first unit.
    Record(RefusedOutput),
    /// Its units are written again.
    Again(String),
    /// This client can commit nothing any more.
    Fatal(ServiceError),
}

impl From<TransactionError> for Aborted {
    fn from(error: TransactionError) -> Self {
        if error.is_fatal {
            Self::Fatal(ServiceError::Fatal { reason: error.reason })
        } else {
            Self::Again(error.reason)
        }
    }
}

impl Committing {
    fn writer(&self) -> &dyn Transactor {
        self.writers.current(&self.producer)
    }

    /// Ends what earlier clients have left open.
    fn init(&mut self) -> Result<(), TransactionError> {
        for _ in 0..2 {
            self.persist(|| self.writer().init(STEP))?;
            self.writers.next();
        }
        Ok(())
    }

    pub(crate) fn run(mut self) {
        while let Some(request) = self.next() {
            match request {
                Request::Commit(unit) if unit.is_lost() => {}
                Request::Commit(unit) => self.take(unit),
                Request::Probe(probe) => self.probes.push(probe),
            }
            while let Err(error) = self.commit().and_then(|()| self.answer_probes()) {
                if let Err(error) = self.recover(error) {
                    return self.end(error);
                }
            }
        }
    }

    /// Ends the service. A client that fails during a shutdown loses nothing, and does not change the exit code.
    fn end(mut self, error: ServiceError) {
        if self.ending.is_set() && matches!(error, ServiceError::Fatal { .. }) {
            tracing::warn!("the last transaction is abandoned; a restart continues from what is committed: {error}");
        } else {
            self.ending.fail(error);
        }
        self.open.drain(..).for_each(PendingCommit::abandon);
        self.requests.try_iter().for_each(Request::abandon);
    }

    /// Waits for a request. None when nobody can send one any more.
    fn next(&self) -> Option<Request> {
        loop {
            match self.requests.recv_timeout(self.writer().wait(IDLE)) {
                Ok(request) => return Some(request),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return None,
            }
        }
    }

    fn pause(&self, time: Duration) {
        thread::sleep(self.writer().wait(time));
    }

    /// Opens a unit, unless it is outdated: what is committed in its place came before it.
    fn take(&mut self, unit: PendingCommit) {
        if unit.is_outdated() {
            AckBatch::new(self.producer.shared.client.ack_registry()).settle(unit.receipt, Ok(()));
        } else {
            self.open.push(unit);
        }
    }

    /// Commits the first unit and those that follow soon, however often it takes.
    fn commit(&mut self) -> Result<(), ServiceError> {
        let mut backoff = Backoff::new(Duration::from_millis(50), MAX_BACKOFF);
        let mut extent = TransactionExtent::All;
        while !self.open.is_empty() {
            let (reason, narrower) = match self.try_commit(extent) {
                Ok(units) => {
                    let mut settling = AckBatch::new(self.producer.shared.client.ack_registry());
                    self.open.drain(..units).for_each(|unit| settling.settle(unit.receipt, Ok(())));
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
                    // An open transaction would hold up the readers of its topics if the service ends here.
                    self.abort()?;
                    self.fail_origin(output)?;
                    tracing::info!("a transaction was aborted because of one record: {reason}");
                    self.open.retain(|unit| !unit.is_lost());
                    extent = TransactionExtent::FIRST;
                    continue;
                }
                Err(Aborted::Again(reason)) => (reason, None),
            };
            tracing::info!("a transaction was aborted and is written again: {reason}");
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
            // What another member handles now is its business.
            self.open.retain(|unit| !unit.is_lost());
        }
        Ok(())
    }

    fn abort(&self) -> Result<(), ServiceError> {
        self.persist(|| self.writer().abort(STEP)).map_err(|error| fatal(&error))?;
        self.forget_failures();
        Ok(())
    }

    /// Forgets the delivery reports of a transaction that is over.
    fn forget_failures(&self) {
        self.producer.shared.client.lost().take();
        self.producer.shared.client.limits().take_refusal();
    }

    /// Says how many units were committed.
    fn try_commit(&mut self, extent: TransactionExtent) -> Result<usize, Aborted> {
        self.attempted = 0;
        self.writer().begin()?;
        match extent {
            TransactionExtent::All => self.write_all()?,
            TransactionExtent::First { singly_from } => self.write_first(singly_from)?,
        }
        let units = if extent == TransactionExtent::All { self.open.len() } else { 1 };
        let written = &self.open[..units];
        self.write_broadcasts(written)?;
        self.flush()?;
        let mut offsets: BTreeMap<(&str, i32), i64> = BTreeMap::new();
        // Units of a partition are in order, and the last one counts: offsets go back when a topic is made anew.
        let ends = written.iter().flat_map(|unit| &unit.ends);
        offsets.extend(ends.map(|handled| ((handled.topic, handled.partition_state.partition()), handled.end)));
        let offsets: Vec<(&str, i32, i64)> =
            offsets.into_iter().map(|((topic, partition), end)| (topic, partition, end)).collect();
        let group = self.group.get().and_then(|group| group.metadata());
        let group = group.ok_or_else(|| Aborted::Again("the consumer is in no group".to_owned()))?;
        // Looked at after the group was: a partition that is lost later is another's only in a later generation of it.
        if written.iter().any(PendingCommit::is_lost) {
            return Err(Aborted::Again("a partition is another member's".to_owned()));
        }
        self.persist(|| self.writer().send_offsets(&offsets, &self.note, &group, STEP))?;
        self.attempted = units;
        self.persist(|| self.writer().commit(STEP))?;
        self.writers.next();
        Ok(units)
    }

    /// Writes the open units, and those that come while the transaction may be open.
    fn write_all(&mut self) -> Result<(), Aborted> {
        let began = self.writer().now();
        let (mut end, mut records) = (began + INTERVAL, 0);
        for unit in &self.open {
            records += self.write(unit)?;
        }
        if self.open.iter().any(|unit| unit.is_awaited) || !self.probes.is_empty() {
            end = began;
        }
        while records < MOST_RECORDS && self.writer().now() - began < LONGEST {
            let next = self.requests.try_recv().or_else(|_| {
                // Whoever gives up a partition waits for its last commit, so that waits for nothing more. Looking at all that is
                // open before each unit would take longer than writing it.
                let soon = if records < FEW_RECORDS { end.min(began + SHORT_INTERVAL) } else { end };
                if self.writer().now() >= soon || self.open.iter().any(PendingCommit::is_halted) {
                    return Err(RecvTimeoutError::Disconnected);
                }
                self.requests.recv_timeout(self.writer().wait(TICK))
            });
            match next {
                // Written, it would cost everything else in the transaction.
                Ok(Request::Commit(unit)) if unit.is_lost() => {}
                Ok(Request::Probe(probe)) => {
                    self.probes.push(probe);
                    break;
                }
                Ok(Request::Commit(unit)) => {
                    if unit.is_awaited {
                        end = end.min(self.writer().now());
                    }
                    let is_last = unit.sent >= end;
                    let written = self.write(&unit);
                    self.take(unit);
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
    fn write_broadcasts(&self, units: &[PendingCommit]) -> Result<(), Aborted> {
        let all = units.iter().flat_map(|unit| &unit.broadcasts);
        let last: BTreeMap<_, &Broadcast> = all.map(|one| ((one.topic, one.sender), one)).collect();
        last.into_values().try_for_each(|broadcast| {
            let topic =
                self.producer.number(broadcast.topic).map_err(|error| Aborted::Fatal(ServiceError::Lost(error)))?;
            broadcast.records(topic, &broadcast.headers()).try_for_each(|record| self.write_one(&record))
        })
    }

    /// Waits until everything that was written has its fate.
    fn flush(&self) -> Result<(), Aborted> {
        while self.writer().flush(STEP) > 0 {
            self.check_lost()?;
            if self.writer().is_fenced() {
                return Err(Aborted::Again("the producer is fenced".to_owned()));
            }
        }
        self.check_lost()
    }

    /// Writes what a unit holds. Says how many records that were.
    fn write(&self, unit: &PendingCommit) -> Result<usize, Aborted> {
        unit.written.each(|_, record| self.write_one(record))?;
        Ok(unit.written.len())
    }

    /// Writes a record, waiting while the client's queue is full.
    fn write_one(&self, record: &Outgoing<'_>) -> Result<(), Aborted> {
        self.producer.note_size(record);
        loop {
            match self.writer().write(record) {
                Ok(()) => return Ok(()),
                Err(RDKafkaErrorCode::QueueFull) => {
                    self.writer().flush(TICK);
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
                        Aborted::Again(error.to_string())
                    });
                }
            }
        }
    }

    /// Whether something written has failed since the transaction began.
    fn check_lost(&self) -> Result<(), Aborted> {
        let Some((_, error)) = self.producer.shared.client.lost().take() else { return Ok(()) };
        let refusal = self.producer.shared.client.limits().take_refusal();
        Err(refusal.map_or_else(|| Aborted::Again(error.to_string()), Aborted::Refused))
    }

    /// Does a step until it is done or cannot be.
    fn persist(&self, step: impl Fn() -> Result<(), TransactionError>) -> Result<(), TransactionError> {
        loop {
            match step() {
                Err(error) if error.is_retryable && !self.ending.is_set() => tracing::debug!("{error}; once more"),
                outcome => return outcome,
            }
        }
    }
}

fn fatal(error: &TransactionError) -> ServiceError {
    ServiceError::Fatal { reason: error.to_string() }
}
