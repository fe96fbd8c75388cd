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

mod retry;
mod on_error;
mod idle;
mod rollback;
mod batch;
mod batch_handler;

pub(crate) use on_error::Origins;
pub(crate) use rollback::{Rollback, RollbackCause};

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use super::failure::Failure;
use super::failure_router::FailureRouter;
use super::latency::LatencySampler;
use super::partition_state::PartitionState;
use super::policy::OnError;
use super::queue::{RecordQueue, Records};
use super::raw::RawRecord;
use super::transactions::{ProcessedOffset, Transactions};
use super::{EngineTask, Task};
use crate::client::producer::{AckTracker, MAX_RECORDS};
use crate::record::error::SendError;
use crate::schema::registry::Registry;
use crate::service::context::Context;
use crate::service::metrics::ConsumedTopic;
use crate::service::readiness::{Readiness, Stall};
use crate::service::{ServiceError, Shutdown};
use batch::PendingBatch;
use idle::IdleTimer;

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
pub(crate) struct TaskContext {
    pub(crate) on_error: OnError,
    pub(crate) failure_router: Option<FailureRouter>,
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
    pub(crate) ending: Shutdown,
    pub(crate) registry: Registry,
    pub(crate) readiness: Arc<Readiness>,
    pub(crate) metrics: Arc<ConsumedTopic>,
}

impl TaskContext {
    /// Those of a task that does nothing but handle records, one at a time: what a test has to begin with.
    pub(crate) fn plain(context: Context, metrics: Arc<ConsumedTopic>) -> Self {
        Self {
            on_error: OnError::default(),
            failure_router: None,
            delay: Duration::ZERO,
            width: 1,
            permits: None,
            transactions: None,
            quiet: None,
            context,
            ending: Shutdown::new(),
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

pub(crate) struct Worker<H: EngineTask> {
    task: Arc<H>,
    task_state: H::State,
    /// One for each topic that is read together; they are halted and lost together.
    partition_states: Vec<Arc<PartitionState>>,
    in_flight: VecDeque<PendingBatch>,
    /// Records whose changes of state are still gathered.
    open: Option<PendingBatch>,
    /// One for each lane, until the state is restored and `supply` is made of them.
    inputs: Vec<RecordQueue>,
    record_queue: RecordQueue,
    /// For each lane, the last offset that was handed over for committing.
    sent: Vec<Option<i64>>,
    /// What the topics have in common, which is all but their metrics.
    task_context: Arc<TaskContext>,
    /// One for each lane.
    topics: Vec<Arc<TaskContext>>,
    context: Context,
    /// Rung when all that a run has sent has its fate.
    settled: Arc<Notify>,
    latency: LatencySampler,
    /// None where time passes with records only.
    quiet: Option<IdleTimer>,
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

impl<H: EngineTask> Worker<H> {
    pub(crate) fn new(
        task: Arc<H>,
        partition_state: Arc<PartitionState>,
        record_queue: RecordQueue,
        task_context: Arc<TaskContext>,
    ) -> Self {
        Self::of(task, vec![(partition_state, task_context)], vec![record_queue])
    }

    /// For the same partition of several topics, each with its records.
    pub(crate) fn of(
        task: Arc<H>,
        partitions: Vec<(Arc<PartitionState>, Arc<TaskContext>)>,
        inputs: Vec<RecordQueue>,
    ) -> Self {
        let (task_state, quiet) = (task.new_state(), task.punctuates().then(IdleTimer::new));
        let (partition_states, topics): (Vec<_>, Vec<_>) = partitions.into_iter().unzip();
        let task_context = Arc::clone(&topics[0]);
        let context = task_context.context.apart();
        let (in_flight, settled) = (VecDeque::new(), Arc::default());
        Self {
            task,
            task_state,
            sent: vec![None; partition_states.len()],
            partition_states,
            in_flight,
            open: None,
            inputs,
            record_queue: RecordQueue::closed(),
            task_context,
            topics,
            context,
            rollback: Rollback::new(&settled),
            oversized: None,
            rollbacks: 0,
            has_given_up: false,
            settled,
            latency: LatencySampler::new(),
            quiet,
            has_failed: false,
            outage: None,
            unacknowledged: None,
        }
    }

    /// Works until the partition is halted; then waits for the acknowledgements that are still due.
    pub(crate) async fn run(mut self) {
        let partition = self.partition_state().partition();
        loop {
            if let Err(error) =
                self.task.restore(&mut self.task_state, &self.partition_states[0], &self.task_context).await
            {
                return self.task_context.ending.fail(error);
            }
            self.record_queue = self.task.open(&mut self.task_state, partition, std::mem::take(&mut self.inputs));
            if let Some(quiet) = self.task_context.quiet {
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
        if self.in_flight.is_empty() && !self.has_failed && !self.partition_state().is_lost() {
            self.task.close(self.task_state, partition);
        }
    }

    /// Waits for the acknowledgements that are still due, up to the first record that lost something.
    async fn drain(&mut self) {
        while let Some(run) = self.in_flight.front() {
            // Read first: the runs before a rollback are settled before it is requested.
            let is_rolled_back = self.rollback.cause().is_some();
            if !run.acks.is_settled() {
                if is_rolled_back || self.partition_state().is_lost() {
                    break;
                }
                self.settled.notified().await;
                continue;
            }
            let refused = run.acks.refused();
            let lost = refused.first().and_then(|(place, _)| run.records.get(*place)?.ok());
            if let Some(raw) = lost {
                self.partition_states[raw.input].advance_to(raw.offset);
                break;
            }
            if let Some(mut run) = self.in_flight.pop_front() {
                self.finish(&mut run);
            }
        }
    }

    /// Everything of a run is done with.
    fn finish(&mut self, run: &mut PendingBatch) {
        self.unacknowledged = None;
        if run.count > 0 {
            self.rollbacks = 0;
        }
        run.advance(&self.partition_states);
        run.acks.run_commit_callbacks();
        self.topics.iter().zip(&run.counts).for_each(|(topic, count)| topic.metrics.done(*count));
    }

    /// The lane that speaks for all.
    fn partition_state(&self) -> &PartitionState {
        &self.partition_states[0]
    }

    /// Handles the records that are there, or waits for something to do.
    async fn step(&mut self) -> Result<(), Halted> {
        if self.partition_state().is_halted() {
            return Err(Halted);
        }
        self.task.answer_queries(&mut self.task_state);
        self.settle().await?;
        let has_room = self.in_flight.iter().map(|run| run.weight).sum::<usize>() < self.most_in_flight();
        if has_room {
            let records = self.record_queue.take(TAKEN);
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
        let owes_checkpoint = self.partition_state().checkpointer.is_some() && self.sent.iter().all(Option::is_none);
        if has_room
            && lingers.is_none()
            && (owes_checkpoint || self.has_moved_without_records() || self.task.owes_commit(&mut self.task_state))
        {
            Box::pin(self.commit_without_records()).await?;
        }
        let tick = self.quiet.as_ref().map(IdleTimer::next_tick).filter(|_| has_room && lingers.is_none());
        if tick.is_some_and(|tick| tick <= Instant::now()) {
            return Box::pin(self.tick()).await;
        }
        let wake = lingers.or(tick).into_iter().chain(self.report_overdue()).min();
        tokio::select! {
            biased;
            () = idle::until(wake) => Ok(()),
            () = self.settled.notified() => Ok(()),
            filled = self.record_queue.filled(), if has_room => filled.map_err(|_| Halted),
            () = self.task.query_arrived(&mut self.task_state) => Ok(()),
            () = self.partition_states[0].halted() => Err(Halted),
        }
    }

    /// Makes the service unready if the oldest run in flight is overdue. Returns when it will be, if it is not yet.
    fn report_overdue(&mut self) -> Option<Instant> {
        let overdue = self.in_flight.front().filter(|_| self.unacknowledged.is_none())?.sent + ACK_OVERDUE;
        if overdue > Instant::now() {
            return Some(overdue);
        }
        let (topic, partition) = (self.task.topic(0), self.partition_state().partition());
        let reason =
            format!("the brokers have not accepted the output of {topic}[{partition}] for over {ACK_OVERDUE:?}");
        self.unacknowledged = Some(self.task_context.readiness.stall(reason));
        None
    }

    /// Passes on what a sequencer has found while it read ahead.
    fn check_supply(&mut self) -> Result<(), Halted> {
        let RecordQueue::Sequenced(sequencer) = &mut self.record_queue else { return Ok(()) };
        let checked = sequencer
            .check(&self.partition_states, &mut |input, code| self.task_context.report(self.task.topic(input), code));
        checked.map_err(|reason| {
            self.task_context.ending.fail(crate::service::ServiceError::Fatal { reason });
            Halted
        })
    }

    fn most_in_flight(&self) -> usize {
        if self.task_context.transactions.is_some() { MAX_UNCOMMITTED } else { MAX_IN_FLIGHT }
    }

    /// Handles records one after the other.
    async fn work(&mut self, records: Arc<Records>) -> Result<(), Halted> {
        self.latency.restart();
        if let Some(Ok(raw)) = records.get(0)
            && let Some(time) = raw.timestamp
        {
            self.partition_states[raw.input].reach(time);
        }
        let together = self.task.batch_size();
        if together > 1 {
            return self.work_together(&records, together).await;
        }
        self.task.look_ahead(&records, &mut self.task_state);
        let mut run = self.open.take().unwrap_or_else(|| self.run_of(&records));
        let mut outcome = Ok(());
        for index in 0..records.len() {
            let raw = match records.get(index) {
                Some(Ok(raw)) => raw,
                Some(Err(code)) => {
                    self.task_context.report(self.task.topic(records.input(index)), code);
                    continue;
                }
                None => break,
            };
            if self.partition_state().is_halted() {
                outcome = Err(Halted);
                break;
            }
            if raw.is_in_order() {
                self.partition_states[raw.input].take(raw.offset);
            } else {
                self.partition_states[raw.input].read_up_to(raw.resume());
            }
            if !self.task_context.delay.is_zero() {
                // What was done before is not to wait with it.
                outcome = self.close_for(&records, &mut run).await;
                if outcome.is_ok() {
                    outcome = self.await_its_time(&raw).await;
                }
                if outcome.is_err() {
                    break;
                }
            }
            run.acks.at(index);
            outcome = self.handle(&raw, records.arrived, &mut run.acks).await;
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
        self.latency.finish(&self.task_context.metrics);
        self.quiet.iter_mut().filter(|_| records.has_news()).for_each(IdleTimer::begin_anew);
        self.task.publish(&mut self.task_state);
        // Who waits for an answer waits for no other records.
        if outcome.is_ok() && self.gathers(&run) && !run.acks.is_awaited() {
            self.open = Some(run);
            return Ok(());
        }
        self.close(run).await.and(outcome)
    }

    /// Whether a run may go on with the records that come next: the more records it has, the fewer changes and subtotals of one
    /// key are written.
    fn gathers(&self, run: &PendingBatch) -> bool {
        self.task_context.transactions.is_some() && (self.task.is_stateful() || run.acks.joins())
    }

    /// A record succeeded: it is done with, or belongs to the run until that is.
    fn count(&mut self, raw: &RawRecord<'_>, run: &mut PendingBatch) {
        self.task.consume(raw, &mut self.task_state);
        let is_done = !run.acks.is_open() && self.in_flight.is_empty();
        if is_done && self.task_context.transactions.is_none() && !self.task.is_stateful() && !self.task.needs_ends() {
            self.partition_states[raw.input].advance_to(raw.offset + 1);
            self.latency.done();
        } else {
            run.add(raw);
        }
    }

    /// Whether what the run has led to should not wait for the next record.
    fn is_over(&mut self, run: &PendingBatch) -> bool {
        let now = self.latency.tried(&self.task_context.metrics);
        // A transaction holds back what others are to see, and the next handler may take as long as it likes.
        (self.task_context.transactions.is_some() && self.task.may_wait())
            || self.weight(run) >= MAX_UNCOMMITTED
            // The record that a rollback has found is committed at once, so that the next refusal does not undo it.
            || (self.rollbacks > 0 && self.has_given_up)
            || now.is_some_and(|now| now - run.began > LONGEST_RUN)
    }

    /// For how many records a run counts until it is acknowledged.
    fn weight(&self, run: &PendingBatch) -> usize {
        let is_state = self.task_context.transactions.is_some() && self.task.is_stateful();
        if is_state { run.acks.kept().clamp(run.count / WEIGHTLESS, run.count) } else { run.count }
    }

    fn run_of(&self, records: &Arc<Records>) -> PendingBatch {
        PendingBatch::new(Arc::clone(records), AckTracker::new(&self.settled), self.partition_states.len())
    }

    /// Closes a run and begins another.
    async fn close_for(&mut self, records: &Arc<Records>, run: &mut PendingBatch) -> Result<(), Halted> {
        let next = self.run_of(records);
        self.close(std::mem::replace(run, next)).await
    }

    /// All that the run has sent is known now.
    async fn close(&mut self, run: PendingBatch) -> Result<(), Halted> {
        if run.count == 0 { Ok(()) } else { self.send_off(run).await }
    }

    /// Lets a run wait for its acknowledgements, with what state has changed by.
    async fn send_off(&mut self, mut run: PendingBatch) -> Result<(), Halted> {
        let partition = self.partition_state().partition();
        self.has_given_up = false;
        if let Err(error) = self.task.flush(&mut self.task_state, partition, &mut run.acks).await {
            match (error, &self.task_context.transactions) {
                (ServiceError::Lost(SendError::Refused { topic, reason }), Some(transactions)) => {
                    transactions.watch(&topic);
                    self.oversized = Some(SendError::Refused { topic, reason });
                }
                (error, _) => self.task_context.ending.fail(error),
            }
            self.has_failed = true;
            return Err(Halted);
        }
        (run.weight, run.sent) = (self.weight(&run), Instant::now());
        match &self.task_context.transactions {
            None => run.acks.close(),
            Some(transactions) => {
                let ends = run.ends().map(|(input, end)| (input, self.partition_states[input].past_markers(end)));
                let ends = ends.map(|(input, end)| ProcessedOffset {
                    partition_state: Arc::clone(&self.partition_states[input]),
                    topic: self.task.topic(input),
                    end,
                    has_moved: self.sent[input].replace(end).map_or(run.has_moved[input], |sent| sent != end),
                });
                let ends: Vec<ProcessedOffset> = ends.collect();
                self.task.checkpoint(&mut self.task_state, &ends, &mut run.acks);
                transactions.commit(ends, self.origins(&run), &self.rollback, &mut run.acks);
            }
        }
        self.in_flight.push_back(run);
        Ok(())
    }

    /// The records of a run, if the output of each can be taken back singly. State, subtotals and the output of a batch cannot.
    fn origins(&self, run: &PendingBatch) -> Option<Origins> {
        let topics = || (0..self.partition_states.len()).map(|input| self.task.topic(input)).collect();
        (!self.task.is_stateful() && !run.acks.joins() && run.together.len() <= 1)
            .then(|| Origins::new(topics(), Arc::clone(&run.records), Arc::clone(&self.task_context)))
    }

    /// Moves the offset over the runs at the front that have their acknowledgements, and repeats the records of which
    /// something was not written. Those behind them may be in their topics already.
    async fn settle(&mut self) -> Result<(), Halted> {
        while let Some(mut run) = self.in_flight.pop_front_if(|run| run.acks.is_settled()) {
            let mut refused: Vec<_> =
                run.acks.refused().into_iter().map(|(place, error)| (place, Some(error))).collect();
            if let Some((_, error)) = refused.first().filter(|_| run.together.len() > 1) {
                // Which record of a batch has caused a refusal shows when each is handled alone.
                let error = error.clone().filter(|error| !matches!(error, SendError::Refused { .. }));
                refused = run.together.iter().map(|place| (*place, error.clone())).collect();
            }
            for (place, error) in refused {
                if let Some(Ok(raw)) = run.records.get(place) {
                    self.partition_states[raw.input].advance_to(raw.offset);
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
    async fn repair(
        &mut self,
        raw: &RawRecord<'_>,
        mut error: Option<SendError>,
        arrived: Instant,
    ) -> Result<(), Halted> {
        let settled = Arc::new(Notify::new());
        loop {
            let mut acks = AckTracker::new(&settled);
            match error {
                Some(error) => Box::pin(self.persist(raw, error.into(), arrived, &mut acks)).await?,
                None => Box::pin(self.handle(raw, arrived, &mut acks)).await?,
            }
            acks.close();
            while !acks.is_settled() {
                tokio::select! {
                    () = settled.notified() => {}
                    () = self.partition_states[0].halted() => return Err(Halted),
                }
            }
            error = acks.refused().into_iter().next().map(|(_, error)| error);
            if error.is_none() {
                return Ok(());
            }
        }
    }

    /// Tries a record until it succeeds or is given up.
    async fn handle(&mut self, raw: &RawRecord<'_>, arrived: Instant, acks: &mut AckTracker) -> Result<(), Halted> {
        match self.try_once(raw, 1, acks).await {
            Ok(()) => {
                self.succeeded();
                Ok(())
            }
            Err(failure) => Box::pin(self.persist(raw, failure, arrived, acks)).await,
        }
    }

    /// Waits until one more call of the handler is allowed, where their number is limited.
    async fn permit(&self) -> Option<OwnedSemaphorePermit> {
        // It is never closed.
        Arc::clone(self.task_context.permits.as_ref()?).acquire_owned().await.ok()
    }

    async fn try_once(&mut self, raw: &RawRecord<'_>, attempt: u32, acks: &mut AckTracker) -> Result<(), Failure> {
        let _permit = self.permit().await;
        self.context.set_attempt(attempt);
        self.partition_states[0].turn();
        let outcome = {
            let mut handling = pin!(self.task.process(raw, &self.context, &mut self.task_state, acks));
            match poll_fn(|context| Poll::Ready(handling.as_mut().poll(context))).await {
                Poll::Ready(outcome) => outcome,
                Poll::Pending => {
                    self.latency.alone(&self.task_context.metrics);
                    handling.await
                }
            }
        };
        self.partition_states[0].turn();
        outcome
    }
}

#[cfg(test)]
mod tests;
