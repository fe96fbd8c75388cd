//! The task of one assigned partition: takes records in order, tries each until it is done with or given up, and
//! moves the committable offset behind it.
//!
//! Records are taken many at a time and handled one after the other. What they send is acknowledged later, so several runs
//! of records can be on their way at once; the offset moves only over those at the front that have everything.
//!
//! Partitions of several topics can have one task, which then has a lane for each.
//!
//! * [`run`]: records that wait together for what they have sent.
//! * [`failing`]: what follows when a try fails.
//! * [`given_up`]: what follows when no other try does.
//! * [`quiet`]: time that passes without records.
//! * [`rollback`]: a restart from the last commit.
//! * [`together`]: records that a handler takes many at a time.

mod failing;
mod given_up;
mod quiet;
mod rollback;
mod run;
mod together;

pub(crate) use given_up::Origins;
pub(crate) use rollback::{Rollback, RollbackCause};

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use crate::aside::Aside;
use crate::context::Context;
use crate::error::SendError;
use crate::group::Handle;
use crate::group::failure::Failure;
use crate::group::lane::Lane;
use crate::group::laps::Laps;
use crate::group::raw::Raw;
use crate::group::supply::{Records, Supply};
use crate::metrics::ConsumedTopic;
use crate::policy::OnError;
use crate::producer::{Handled, MAX_RECORDS, Tally, Transactions};
use crate::readiness::{Readiness, Stall};
use crate::registry::Registry;
use crate::service::{Ending, ServiceError};

use quiet::Quiet;
use run::Run;

/// How many records are taken at once.
const TAKEN: usize = 256;
/// How many records of one partition may wait for their acknowledgements.
const MAX_IN_FLIGHT: usize = 2000;
/// The same where they wait for the commit of a transaction, which takes longer than an acknowledgement.
const MAX_UNCOMMITTED: usize = 20_000;
/// How many records count as one there if they change state and write nothing: nothing of them waits in memory.
const WEIGHTLESS: usize = 8;
/// A run that has gathered so many records is one of a backlog, and waits so long for the next fetch: a key that changes in both is
/// written once.
const BACKLOG: usize = 1000;
const LINGER: Duration = Duration::from_millis(80);
/// The longest run of records that is acknowledged as one: after a crash, no more than that comes again because of it.
const LONGEST_RUN: Duration = Duration::from_millis(100);
/// How long output may be unacknowledged before the service is unready. A leader election takes less.
const ACK_OVERDUE: Duration = Duration::from_secs(15);

const _: () = assert!(TAKEN <= MAX_RECORDS, "a tally can tell the records of a run apart");

/// What all tasks of one topic use.
#[derive(Clone, Debug)]
pub(crate) struct Tools {
    pub(crate) on_error: OnError,
    pub(crate) aside: Option<Aside>,
    /// How long after it was written a record is handled.
    pub(crate) delay: Duration,
    /// How many records of a partition are handled at a time.
    pub(crate) width: usize,
    /// Where not all partitions may be handled at once, one for each record in work.
    pub(crate) permits: Option<Arc<Semaphore>>,
    /// What commits, where that is not the client's business.
    pub(crate) transactions: Option<Arc<Transactions>>,
    /// For how long no record has come when a task begins: only a test knows that.
    pub(crate) quiet: Option<Duration>,
    pub(crate) context: Context,
    pub(crate) ending: Ending,
    pub(crate) registry: Registry,
    pub(crate) readiness: Arc<Readiness>,
    pub(crate) metrics: Arc<ConsumedTopic>,
}

impl Tools {
    /// Those of a task that does nothing but handle records, one at a time: what a test has to begin with.
    pub(crate) fn plain(context: Context, metrics: Arc<ConsumedTopic>) -> Self {
        Self {
            on_error: OnError::default(),
            aside: None,
            delay: Duration::ZERO,
            width: 1,
            permits: None,
            transactions: None,
            quiet: None,
            context,
            ending: Ending::new(),
            registry: Registry::new(None),
            readiness: Arc::new(Readiness::new()),
            metrics,
        }
    }

    /// Takes note of what the client has to say of a partition.
    pub(super) fn report(&self, topic: &str, code: RDKafkaErrorCode) {
        if code == RDKafkaErrorCode::PartitionEOF {
            return;
        }
        self.readiness.note_error(format!("{topic}: {code}"));
        tracing::warn!(topic, "{code}");
    }
}

/// The partition was halted, the task is rolled back, or the service ends: nothing further is handled.
#[derive(Debug)]
struct Halted;

pub(crate) struct Worker<H: Handle> {
    handle: Arc<H>,
    scratch: H::Scratch,
    /// One for each topic that is read together; they are halted and lost together.
    lanes: Vec<Arc<Lane>>,
    in_flight: VecDeque<Run>,
    /// Records whose changes of state are still gathered.
    open: Option<Run>,
    /// One for each lane, until the state is restored and `supply` is made of them.
    inputs: Vec<Supply>,
    supply: Supply,
    /// For each lane, the last offset that was handed over for committing.
    sent: Vec<Option<i64>>,
    /// What the topics have in common, which is all but their metrics.
    tools: Arc<Tools>,
    /// One for each lane.
    topics: Vec<Arc<Tools>>,
    context: Context,
    /// Rung when all that a run has sent has its fate.
    settled: Arc<Notify>,
    laps: Laps,
    /// None where time passes with records only.
    quiet: Option<Quiet>,
    /// Whether something was handled that is not in flight and will not be committed.
    has_failed: bool,
    /// Set while the circuit breaker holds this task back.
    outage: Option<Stall>,
    /// Set while the oldest run in flight is overdue.
    unacknowledged: Option<Stall>,
    rollback: Arc<Rollback>,
    /// Why the changes of the last run could not be handed over. The task is rolled back once the runs before it are committed.
    oversized: Option<SendError>,
    /// How many refusals have rolled the task back since its last commit of a record.
    rollbacks: u32,
    /// Whether the open run has a record that was skipped or dead-lettered.
    has_given_up: bool,
}

impl<H: Handle> Worker<H> {
    pub(crate) fn new(handle: Arc<H>, lane: Arc<Lane>, supply: Supply, tools: Arc<Tools>) -> Self {
        Self::of(handle, vec![(lane, tools)], vec![supply])
    }

    /// For the same partition of several topics, each with its records.
    pub(crate) fn of(handle: Arc<H>, partitions: Vec<(Arc<Lane>, Arc<Tools>)>, inputs: Vec<Supply>) -> Self {
        let (scratch, quiet) = (handle.scratch(), handle.passes_time().then(Quiet::new));
        let (lanes, topics): (Vec<_>, Vec<_>) = partitions.into_iter().unzip();
        let tools = Arc::clone(&topics[0]);
        let context = tools.context.apart();
        let (in_flight, settled) = (VecDeque::new(), Arc::default());
        Self {
            handle,
            scratch,
            sent: vec![None; lanes.len()],
            lanes,
            in_flight,
            open: None,
            inputs,
            supply: Supply::closed(),
            tools,
            topics,
            context,
            rollback: Rollback::new(&settled),
            oversized: None,
            rollbacks: 0,
            has_given_up: false,
            settled,
            laps: Laps::new(),
            quiet,
            has_failed: false,
            outage: None,
            unacknowledged: None,
        }
    }

    /// Works until the partition is halted; then waits for the acknowledgements that are still due.
    pub(crate) async fn run(mut self) {
        let partition = self.lane().partition();
        loop {
            if let Err(error) = self.handle.begin(&mut self.scratch, &self.lanes[0], &self.tools).await {
                return self.tools.ending.fail(error);
            }
            self.supply = self.handle.open(&mut self.scratch, partition, std::mem::take(&mut self.inputs));
            if let Some(quiet) = self.tools.quiet {
                self.pass_time(quiet, Vec::new()).await.ok();
            }
            while self.step().await.is_ok() {}
            if let Some(run) = self.open.take() {
                self.close(run).await.ok();
            }
            self.drain().await;
            let oversized = self.oversized.take().map(|error| RollbackCause::Refused { error, key: None });
            let Some(cause) = self.rollback.cause().cloned().or(oversized) else { break };
            if self.roll_back(cause).is_err() {
                return;
            }
        }
        if self.in_flight.is_empty() && !self.has_failed && !self.lane().is_lost() {
            self.handle.leave(self.scratch, partition);
        }
    }

    /// Waits for the acknowledgements that are still due, up to the first record that lost something.
    async fn drain(&mut self) {
        while let Some(run) = self.in_flight.front() {
            // Read first: the runs before a rollback are settled before it is requested.
            let is_rolled_back = self.rollback.cause().is_some();
            if !run.tally.is_settled() {
                if is_rolled_back || self.lane().is_lost() {
                    break;
                }
                self.settled.notified().await;
                continue;
            }
            let refused = run.tally.refused();
            let lost = refused.first().and_then(|(place, _)| run.records.get(*place)?.ok());
            if let Some(raw) = lost {
                self.lanes[raw.input].advance_to(raw.offset);
                break;
            }
            if let Some(mut run) = self.in_flight.pop_front() {
                self.finish(&mut run);
            }
        }
    }

    /// Everything of a run is done with.
    fn finish(&mut self, run: &mut Run) {
        self.unacknowledged = None;
        if run.count > 0 {
            self.rollbacks = 0;
        }
        run.advance(&self.lanes);
        run.tally.keep_promises();
        self.topics.iter().zip(&run.counts).for_each(|(topic, count)| topic.metrics.done(*count));
    }

    /// The lane that speaks for all.
    fn lane(&self) -> &Lane {
        &self.lanes[0]
    }

    /// Handles the records that are there, or waits for something to do.
    async fn step(&mut self) -> Result<(), Halted> {
        if self.lane().is_halted() {
            return Err(Halted);
        }
        self.handle.answer(&mut self.scratch);
        self.settle().await?;
        let has_room = self.in_flight.iter().map(|run| run.weight).sum::<usize>() < self.most_in_flight();
        if has_room {
            let records = self.supply.take(TAKEN);
            #[cfg(feature = "streams")]
            self.check_supply()?;
            if records.len() > 0 {
                return self.work(Arc::new(records)).await;
            }
            self.outage = None;
        }
        let lingers = self.open.as_ref().filter(|run| run.count >= BACKLOG).map(|run| run.began + LINGER);
        let lingers = lingers.filter(|until| has_room && *until > Instant::now());
        if let Some(run) = self.open.take_if(|_| lingers.is_none()) {
            return self.close(run).await;
        }
        // The first commit of a task checkpoints offsets that were moved, recovered, or committed by an earlier release.
        let owes_checkpoint = self.lane().checkpointer.is_some() && self.sent.iter().all(Option::is_none);
        if has_room
            && lingers.is_none()
            && (owes_checkpoint || self.has_moved_without_records() || self.handle.owes_commit(&mut self.scratch))
        {
            Box::pin(self.commit_without_records()).await?;
        }
        let tick = self.quiet.as_ref().map(Quiet::next_tick).filter(|_| has_room && lingers.is_none());
        if tick.is_some_and(|tick| tick <= Instant::now()) {
            return Box::pin(self.tick()).await;
        }
        let wake = lingers.or(tick).into_iter().chain(self.report_overdue()).min();
        tokio::select! {
            biased;
            () = quiet::until(wake) => Ok(()),
            () = self.settled.notified() => Ok(()),
            filled = self.supply.filled(), if has_room => filled.map_err(|_| Halted),
            () = self.handle.asked(&mut self.scratch) => Ok(()),
            () = self.lanes[0].halted() => Err(Halted),
        }
    }

    /// Makes the service unready if the oldest run in flight is overdue. Returns when it will be, if it is not yet.
    fn report_overdue(&mut self) -> Option<Instant> {
        let overdue = self.in_flight.front().filter(|_| self.unacknowledged.is_none())?.sent + ACK_OVERDUE;
        if overdue > Instant::now() {
            return Some(overdue);
        }
        let (topic, partition) = (self.handle.topic(0), self.lane().partition());
        let reason =
            format!("the brokers have not accepted the output of {topic}[{partition}] for over {ACK_OVERDUE:?}");
        self.unacknowledged = Some(self.tools.readiness.stall(reason));
        None
    }

    /// Passes on what a sequencer has found while it read ahead.
    #[cfg(feature = "streams")]
    fn check_supply(&mut self) -> Result<(), Halted> {
        let Supply::Sequenced(sequencer) = &mut self.supply else { return Ok(()) };
        let checked = sequencer.check(&self.lanes, |input, code| self.tools.report(self.handle.topic(input), code));
        checked.map_err(|reason| {
            self.tools.ending.fail(crate::service::ServiceError::Fatal { reason });
            Halted
        })
    }

    fn most_in_flight(&self) -> usize {
        if self.tools.transactions.is_some() { MAX_UNCOMMITTED } else { MAX_IN_FLIGHT }
    }

    /// Handles records one after the other.
    async fn work(&mut self, records: Arc<Records>) -> Result<(), Halted> {
        self.laps.restart();
        if let Some(Ok(raw)) = records.get(0)
            && let Some(time) = raw.timestamp
        {
            self.lanes[raw.input].reach(time);
        }
        let together = self.handle.together();
        if together > 1 {
            return self.work_together(&records, together).await;
        }
        self.handle.look_ahead(&records, &mut self.scratch);
        let mut run = self.open.take().unwrap_or_else(|| self.run_of(&records));
        let mut outcome = Ok(());
        for index in 0..records.len() {
            let raw = match records.get(index) {
                Some(Ok(raw)) => raw,
                Some(Err(code)) => {
                    self.tools.report(self.handle.topic(records.input(index)), code);
                    continue;
                }
                None => break,
            };
            if self.lane().is_halted() {
                outcome = Err(Halted);
                break;
            }
            if raw.is_in_order() {
                self.lanes[raw.input].take(raw.offset);
            } else {
                self.lanes[raw.input].read_up_to(raw.resume());
            }
            if !self.tools.delay.is_zero() {
                // What was done before is not to wait with it.
                outcome = self.close_for(&records, &mut run).await;
                if outcome.is_ok() {
                    outcome = self.await_its_time(&raw).await;
                }
                if outcome.is_err() {
                    break;
                }
            }
            run.tally.at(index);
            outcome = self.handle(&raw, records.arrived, &mut run.tally).await;
            if outcome.is_err() {
                break;
            }
            self.count(&raw, &mut run);
            if self.is_over(&run) {
                outcome = self.close_for(&records, &mut run).await;
                if outcome.is_ok() {
                    outcome = self.settle().await;
                }
                if outcome.is_err() {
                    break;
                }
            }
        }
        self.laps.finish(&self.tools.metrics);
        self.quiet.iter_mut().filter(|_| records.has_news()).for_each(Quiet::begin_anew);
        self.handle.publish(&mut self.scratch);
        // Who waits for an answer waits for no other records.
        if outcome.is_ok() && self.gathers(&run) && !run.tally.is_awaited() {
            self.open = Some(run);
            return Ok(());
        }
        self.close(run).await.and(outcome)
    }

    /// Whether a run may go on with the records that come next: the more records it has, the fewer changes and subtotals of one
    /// key are written.
    fn gathers(&self, run: &Run) -> bool {
        self.tools.transactions.is_some() && (self.handle.keeps() || run.tally.joins())
    }

    /// A record succeeded: it is done with, or belongs to the run until that is.
    fn count(&mut self, raw: &Raw<'_>, run: &mut Run) {
        self.handle.consume(raw, &mut self.scratch);
        let is_done = !run.tally.is_open() && self.in_flight.is_empty();
        if is_done && self.tools.transactions.is_none() && !self.handle.keeps() && !self.handle.needs_ends() {
            self.lanes[raw.input].advance_to(raw.offset + 1);
            self.laps.done();
        } else {
            run.add(raw);
        }
    }

    /// Whether what the run has led to should not wait for the next record.
    fn is_over(&mut self, run: &Run) -> bool {
        let now = self.laps.tried(&self.tools.metrics);
        // A transaction holds back what others are to see, and the next handler may take as long as it likes.
        (self.tools.transactions.is_some() && self.handle.may_wait())
            || self.weight(run) >= MAX_UNCOMMITTED
            // The record that a rollback has found is committed at once, so that the next refusal does not undo it.
            || (self.rollbacks > 0 && self.has_given_up)
            || now.is_some_and(|now| now - run.began > LONGEST_RUN)
    }

    /// For how many records a run counts until it is acknowledged.
    fn weight(&self, run: &Run) -> usize {
        let is_state = self.tools.transactions.is_some() && self.handle.keeps();
        if is_state { run.tally.kept().clamp(run.count / WEIGHTLESS, run.count) } else { run.count }
    }

    fn run_of(&self, records: &Arc<Records>) -> Run {
        Run::new(Arc::clone(records), Tally::new(&self.settled), self.lanes.len())
    }

    /// Closes a run and begins another.
    async fn close_for(&mut self, records: &Arc<Records>, run: &mut Run) -> Result<(), Halted> {
        let next = self.run_of(records);
        self.close(std::mem::replace(run, next)).await
    }

    /// All that the run has sent is known now.
    async fn close(&mut self, run: Run) -> Result<(), Halted> {
        if run.count == 0 { Ok(()) } else { self.send_off(run).await }
    }

    /// Lets a run wait for its acknowledgements, with what state has changed by.
    async fn send_off(&mut self, mut run: Run) -> Result<(), Halted> {
        let partition = self.lane().partition();
        self.has_given_up = false;
        if let Err(error) = self.handle.finish(&mut self.scratch, partition, &mut run.tally).await {
            match (error, &self.tools.transactions) {
                (ServiceError::Lost(SendError::Refused { topic, reason }), Some(transactions)) => {
                    transactions.watch(&topic);
                    self.oversized = Some(SendError::Refused { topic, reason });
                }
                (error, _) => self.tools.ending.fail(error),
            }
            self.has_failed = true;
            return Err(Halted);
        }
        (run.weight, run.sent) = (self.weight(&run), Instant::now());
        match &self.tools.transactions {
            None => run.tally.close(),
            Some(transactions) => {
                let ends = run.ends().map(|(input, end)| (input, self.lanes[input].past_markers(end)));
                let ends = ends.map(|(input, end)| Handled {
                    lane: Arc::clone(&self.lanes[input]),
                    topic: self.handle.topic(input),
                    end,
                    has_moved: self.sent[input].replace(end).map_or(run.has_moved[input], |sent| sent != end),
                });
                let ends: Vec<Handled> = ends.collect();
                self.handle.checkpoint(&mut self.scratch, &ends, &mut run.tally);
                transactions.commit(ends, self.origins(&run), &self.rollback, &mut run.tally);
            }
        }
        self.in_flight.push_back(run);
        Ok(())
    }

    /// The records of a run, if the output of each can be taken back singly. State, subtotals and the output of a batch cannot.
    fn origins(&self, run: &Run) -> Option<Origins> {
        let topics = || (0..self.lanes.len()).map(|input| self.handle.topic(input)).collect();
        (!self.handle.keeps() && !run.tally.joins() && run.together.len() <= 1)
            .then(|| Origins::new(topics(), Arc::clone(&run.records), Arc::clone(&self.tools)))
    }

    /// Moves the offset over the runs at the front that have their acknowledgements, and repeats the records of which
    /// something was not written. Those behind them may be in their topics already.
    async fn settle(&mut self) -> Result<(), Halted> {
        while let Some(mut run) = self.in_flight.pop_front_if(|run| run.tally.is_settled()) {
            let mut refused: Vec<_> =
                run.tally.refused().into_iter().map(|(place, error)| (place, Some(error))).collect();
            if let Some((_, error)) = refused.first().filter(|_| run.together.len() > 1) {
                // Which record of a batch has caused a refusal shows when each is handled alone.
                let error = error.clone().filter(|error| !matches!(error, SendError::Refused { .. }));
                refused = run.together.iter().map(|place| (*place, error.clone())).collect();
            }
            for (place, error) in refused {
                if let Some(Ok(raw)) = run.records.get(place) {
                    self.lanes[raw.input].advance_to(raw.offset);
                    let repaired = self.repair(&raw, error, run.records.arrived).await;
                    if repaired.is_err() {
                        // Nothing behind it may be committed either.
                        self.in_flight.clear();
                        self.has_failed = true;
                        return repaired;
                    }
                }
            }
            self.finish(&mut run);
        }
        if self.rollback.cause().is_some() { Err(Halted) } else { Ok(()) }
    }

    /// Sends the outputs of a record again, until they are all written. `error` is why they were not, if that is known.
    async fn repair(&mut self, raw: &Raw<'_>, mut error: Option<SendError>, arrived: Instant) -> Result<(), Halted> {
        let settled = Arc::new(Notify::new());
        loop {
            let mut tally = Tally::new(&settled);
            match error {
                Some(error) => Box::pin(self.persist(raw, error.into(), arrived, &mut tally)).await?,
                None => Box::pin(self.handle(raw, arrived, &mut tally)).await?,
            }
            tally.close();
            while !tally.is_settled() {
                tokio::select! {
                    () = settled.notified() => {}
                    () = self.lanes[0].halted() => return Err(Halted),
                }
            }
            error = tally.refused().into_iter().next().map(|(_, error)| error);
            if error.is_none() {
                return Ok(());
            }
        }
    }

    /// Tries a record until it succeeds or is given up.
    async fn handle(&mut self, raw: &Raw<'_>, arrived: Instant, tally: &mut Tally) -> Result<(), Halted> {
        match self.try_once(raw, 1, tally).await {
            Ok(()) => {
                self.succeeded();
                Ok(())
            }
            Err(failure) => Box::pin(self.persist(raw, failure, arrived, tally)).await,
        }
    }

    /// Waits until one more call of the handler is allowed, where their number is limited.
    async fn permit(&self) -> Option<OwnedSemaphorePermit> {
        // It is never closed.
        Arc::clone(self.tools.permits.as_ref()?).acquire_owned().await.ok()
    }

    async fn try_once(&mut self, raw: &Raw<'_>, attempt: u32, tally: &mut Tally) -> Result<(), Failure> {
        let _permit = self.permit().await;
        self.context.set_attempt(attempt);
        self.lanes[0].turn();
        let outcome = {
            let mut handling = pin!(self.handle.handle(raw, &self.context, &mut self.scratch, tally));
            match poll_fn(|context| Poll::Ready(handling.as_mut().poll(context))).await {
                Poll::Ready(outcome) => outcome,
                Poll::Pending => {
                    self.laps.alone(&self.tools.metrics);
                    handling.await
                }
            }
        };
        self.lanes[0].turn();
        outcome
    }
}

#[cfg(test)]
mod tests;
