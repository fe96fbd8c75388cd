//! Commits what was read and what it led to in one transaction.
//!
//! Handlers never touch a transaction. What a run of records writes is kept with the offset behind it as a [`Unit`]; one
//! thread writes units, commits them together ten to twenty times a second, and says so. Handling goes on meanwhile. When a
//! transaction has to be aborted, its units are written again in the next one: no record is handled twice for that.
//!
//! * `writers`: the clients that write them.
//! * `fenced`: what follows when brokers take no more transactions of this producer.

mod fenced;
mod writers;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::kept::Kept;
use super::tally::{Settling, Tally};
use super::transactor::Transactor;
use super::{Broadcast, Producer};
use crate::backoff::Backoff;
use crate::error::SendError;
use crate::group::lane::Lane;
use crate::group::worker::Origins;
use crate::native::{GroupMetadata, Outgoing, TransactionError};
use crate::service::{Ending, ServiceError};

pub(super) use writers::Turn;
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

/// How far one partition is handled.
#[derive(Debug)]
pub(crate) struct Handled {
    pub(crate) lane: Arc<Lane>,
    pub(crate) topic: &'static str,
    /// The offset behind the last record.
    pub(crate) end: i64,
    /// Whether that is known to differ from the offset before it, so that finding it committed proves this commit.
    pub(crate) has_moved: bool,
}

/// Records that were handled one after the other, and what they have led to.
#[derive(Debug)]
struct Unit {
    /// One partition, or the same one of several topics.
    ends: Vec<Handled>,
    written: Kept,
    broadcasts: Vec<Broadcast>,
    /// The records, where one can be given up when a topic refuses what it has led to.
    origins: Option<Origins>,
    /// What is settled by the commit.
    receipt: usize,
    sent: Instant,
    /// Whether it only commits once more what is committed.
    renews: bool,
    /// Whether somebody waits for the commit.
    is_awaited: bool,
}

impl Unit {
    fn is_lost(&self) -> bool {
        self.ends.iter().any(|handled| handled.lane.is_lost())
    }

    /// Whether it would take back what was committed since it was sent.
    fn is_outdated(&self) -> bool {
        let is_behind = |handled: &Handled| {
            let lane = &handled.lane;
            !lane.is_idle() || lane.next().is_some_and(|next| next != handled.end)
        };
        self.renews && self.ends.iter().any(is_behind)
    }

    fn is_halted(&self) -> bool {
        self.ends.iter().any(|handled| handled.lane.is_halted())
    }
}

/// The consumer whose offsets are committed.
pub(crate) trait Group: Send + Sync {
    /// Who it is in its group; none while it is no member.
    fn metadata(&self) -> Option<GroupMetadata>;

    /// What its group has committed in these partitions; none if that is not known now.
    fn committed(&self, partitions: &[(&'static str, i32)]) -> Option<Vec<Option<i64>>>;
}

/// Takes units. The thread ends when nobody holds this any more.
pub(crate) struct Transactions {
    producer: Producer,
    units: Sender<Unit>,
    group: Arc<OnceLock<Box<dyn Group>>>,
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
    pub(crate) fn begin(producer: &Producer, ending: &Ending, note: &str) -> Result<Self, ServiceError> {
        let (new, committing) = Self::open(producer, ending, note)?;
        thread::Builder::new()
            .name("transactions".to_owned())
            .spawn(move || committing.run())
            .map_err(ServiceError::Threads)?;
        Ok(new)
    }

    /// The same with what commits, for a thread of the caller's.
    pub(crate) fn open(producer: &Producer, ending: &Ending, note: &str) -> Result<(Self, Committing), ServiceError> {
        let (units, taken) = channel();
        let (group, note): (_, Arc<str>) = (Arc::default(), note.into());
        let mut committing = Committing {
            producer: producer.clone(),
            group: Arc::clone(&group),
            note: Arc::clone(&note),
            units: taken,
            ending: ending.clone(),
            open: Vec::new(),
            attempted: 0,
            writers: Writers::of(producer)?,
        };
        committing.init()?;
        Ok((Self { producer: producer.clone(), units, group, note }, committing))
    }

    /// Whether offsets are committed with a note.
    pub(crate) fn has_note(&self) -> bool {
        !self.note.is_empty()
    }

    /// Names the consumer whose offsets are committed.
    pub(crate) fn of(&self, group: impl Group + 'static) {
        self.group.set(Box::new(group)).ok();
    }

    /// Commits how far partitions are handled with what that has led to; `tally` is settled then.
    pub(crate) fn commit(&self, ends: Vec<Handled>, origins: Option<Origins>, tally: &mut Tally) {
        self.send(ends, origins, tally, false);
    }

    /// Commits once more what is committed, unless more is by then.
    pub(crate) fn renew(&self, end: Handled) {
        self.send(vec![end], None, &mut Tally::new(&Arc::default()), true);
    }

    fn send(&self, ends: Vec<Handled>, origins: Option<Origins>, tally: &mut Tally, renews: bool) {
        let receipt = tally.count(self.producer.shared.client.tallies());
        let (written, is_awaited) = (tally.take_kept(), tally.is_awaited());
        let sent = self.producer.shared.client.transactional().map_or_else(Instant::now, Transactor::now);
        let broadcasts = std::mem::take(&mut tally.broadcasts);
        tally.close();
        // A thread that has ended has ended the service.
        self.units.send(Unit { ends, written, broadcasts, origins, receipt, sent, renews, is_awaited }).ok();
    }
}

/// The thread that commits.
pub(crate) struct Committing {
    producer: Producer,
    group: Arc<OnceLock<Box<dyn Group>>>,
    note: Arc<str>,
    units: Receiver<Unit>,
    ending: Ending,
    open: Vec<Unit>,
    /// How many of them belong to a transaction whose commit was requested.
    attempted: usize,
    writers: Writers,
}

/// Which units a transaction has, and in what batches.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// Everything that is there, in batches as the client makes them.
    All,
    /// The first unit, each record in a batch of its own: a broker compares a whole batch with what its topic allows.
    First,
}

/// Why a transaction was not committed.
enum Aborted {
    /// A broker does not take something in it.
    Refused(SendError),
    /// It never takes what the record at this place of the first unit has led to.
    Hopeless(usize, SendError),
    /// Its units are written again.
    Again(String),
    /// Nothing can be committed any more.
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
    fn init(&mut self) -> Result<(), ServiceError> {
        for _ in 0..2 {
            self.persist(|| self.writer().init(STEP)).map_err(ServiceError::client)?;
            self.writers.next();
        }
        Ok(())
    }

    pub(crate) fn run(mut self) {
        while let Some(first) = self.next() {
            // What another member handles now is its business.
            if first.is_lost() {
                continue;
            }
            self.take(first);
            while let Err(error) = self.commit() {
                if let Err(error) = self.succeed(error) {
                    return self.ending.fail(error);
                }
            }
        }
    }

    /// Waits for a unit. None when nobody can send one any more.
    fn next(&self) -> Option<Unit> {
        loop {
            match self.units.recv_timeout(self.writer().wait(IDLE)) {
                Ok(unit) => return Some(unit),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return None,
            }
        }
    }

    fn pause(&self, time: Duration) {
        thread::sleep(self.writer().wait(time));
    }

    /// Opens a unit, unless it is outdated: what is committed in its place came before it.
    fn take(&mut self, unit: Unit) {
        if unit.is_outdated() {
            Settling::new(self.producer.shared.client.tallies()).settle(unit.receipt, Ok(()));
        } else {
            self.open.push(unit);
        }
    }

    /// Commits the first unit and those that follow soon, however often it takes.
    fn commit(&mut self) -> Result<(), ServiceError> {
        let mut backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
        let mut extent = Extent::All;
        while !self.open.is_empty() {
            let reason = match self.try_commit(extent) {
                Ok(units) => {
                    let mut settling = Settling::new(self.producer.shared.client.tallies());
                    self.open.drain(..units).for_each(|unit| settling.settle(unit.receipt, Ok(())));
                    continue;
                }
                Err(Aborted::Fatal(error)) => return Err(error),
                Err(Aborted::Hopeless(place, error)) => {
                    let reason = error.to_string();
                    let unit = &mut self.open[0];
                    let Some(origins) = &unit.origins else { return Err(ServiceError::Lost(error)) };
                    origins.give_up(place, error, &mut unit.written)?;
                    reason
                }
                Err(Aborted::Refused(error)) => {
                    extent = Extent::First;
                    error.to_string()
                }
                Err(Aborted::Again(reason)) => reason,
            };
            tracing::info!("a transaction was aborted and is written again: {reason}");
            self.persist(|| self.writer().abort(STEP)).map_err(|error| fatal(&error))?;
            self.producer.shared.client.lost().take();
            self.pause(backoff.pause());
            // What another member handles now is its business.
            self.open.retain(|unit| !unit.is_lost());
        }
        Ok(())
    }

    /// Says how many units were committed.
    fn try_commit(&mut self, extent: Extent) -> Result<usize, Aborted> {
        self.attempted = 0;
        self.writer().begin()?;
        match extent {
            Extent::All => self.write_all()?,
            Extent::First => self.write_singly(&self.open[0])?,
        }
        let units = if extent == Extent::First { 1 } else { self.open.len() };
        let written = &self.open[..units];
        self.write_broadcasts(written)?;
        self.flush()?;
        let mut offsets: BTreeMap<(&str, i32), i64> = BTreeMap::new();
        // Units of a partition are in order, and the last one counts: offsets go back when a topic is made anew.
        let ends = written.iter().flat_map(|unit| &unit.ends);
        offsets.extend(ends.map(|handled| ((handled.topic, handled.lane.partition()), handled.end)));
        let offsets: Vec<(&str, i32, i64)> =
            offsets.into_iter().map(|((topic, partition), end)| (topic, partition, end)).collect();
        let group = self.group.get().and_then(|group| group.metadata());
        let group = group.ok_or_else(|| Aborted::Again("the consumer is in no group".to_owned()))?;
        // Looked at after the group was: a partition that is lost later is another's only in a later generation of it.
        if written.iter().any(Unit::is_lost) {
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
        if self.open.iter().any(|unit| unit.is_awaited) {
            end = began;
        }
        while records < MOST_RECORDS && self.writer().now() - began < LONGEST {
            let next = self.units.try_recv().or_else(|_| {
                // Whoever gives up a partition waits for its last commit, so that waits for nothing more. Looking at all that is
                // open before each unit would take longer than writing it.
                let soon = if records < FEW_RECORDS { end.min(began + SHORT_INTERVAL) } else { end };
                if self.writer().now() >= soon || self.open.iter().any(Unit::is_halted) {
                    return Err(RecvTimeoutError::Disconnected);
                }
                self.units.recv_timeout(self.writer().wait(TICK))
            });
            match next {
                // Written, it would cost everything else in the transaction.
                Ok(unit) if unit.is_lost() => {}
                Ok(unit) => {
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
    fn write_broadcasts(&self, units: &[Unit]) -> Result<(), Aborted> {
        let all = units.iter().flat_map(|unit| &unit.broadcasts);
        let last: BTreeMap<_, &Broadcast> = all.map(|one| ((one.topic, one.sender), one)).collect();
        last.into_values().try_for_each(|broadcast| {
            let topic =
                self.producer.number(broadcast.topic).map_err(|error| Aborted::Fatal(ServiceError::Lost(error)))?;
            broadcast.records(topic, &broadcast.headers()).try_for_each(|record| self.write_one(&record))
        })
    }

    fn write_singly(&self, unit: &Unit) -> Result<(), Aborted> {
        unit.written.each(|place, record| {
            self.write_one(record).and_then(|()| self.flush()).map_err(|aborted| match aborted {
                Aborted::Refused(error) => Aborted::Hopeless(place, error),
                other => other,
            })
        })
    }

    /// Waits until everything that was written has its fate.
    fn flush(&self) -> Result<(), Aborted> {
        while self.writer().flush(STEP) > 0 {
            self.check_lost()?;
        }
        self.check_lost()
    }

    /// Writes what a unit holds. Says how many records that were.
    fn write(&self, unit: &Unit) -> Result<usize, Aborted> {
        unit.written.each(|_, record| self.write_one(record))?;
        Ok(unit.written.len())
    }

    /// Writes a record, waiting while the client's queue is full.
    fn write_one(&self, record: &Outgoing<'_>) -> Result<(), Aborted> {
        loop {
            match self.writer().write(record) {
                Ok(()) => return Ok(()),
                Err(RDKafkaErrorCode::QueueFull) => {
                    self.writer().flush(TICK);
                }
                Err(code) => {
                    let error = self.producer.shared.client.refused_at_once(record.topic, code);
                    return Err(match error {
                        SendError::Refused { .. } => Aborted::Refused(error),
                        _ if code == RDKafkaErrorCode::UnknownPartition => Aborted::Fatal(ServiceError::Lost(error)),
                        _ => Aborted::Again(error.to_string()),
                    });
                }
            }
        }
    }

    /// Whether something written was refused since the transaction began.
    fn check_lost(&self) -> Result<(), Aborted> {
        match self.producer.shared.client.lost().take() {
            None => Ok(()),
            Some((_, error @ SendError::Refused { .. })) => Err(Aborted::Refused(error)),
            Some((_, error)) => Err(Aborted::Again(error.to_string())),
        }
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
