//! The processing loop of one assigned partition: takes records in order, retries each until it succeeds or `on_error`
//! applies, and advances the committable offset.
//!
//! Records are taken in bulk and processed sequentially. Their output is acknowledged asynchronously, so several
//! batches can be in flight at once. The offset advances only over the oldest batches that are fully acknowledged.
//!
//! One worker can process the same partition of several co-partitioned topics, with a [`PartitionState`] for each.
//!
//! * [`batch`]: records that wait together for the acknowledgement of their output.
//! * [`backpressure`]: the limits on what is in flight.
//! * [`retry`]: retries after a failed attempt.
//! * [`on_error`]: stopping, skipping or dead-lettering after the last attempt.
//! * [`idle`]: advancing time while the input is idle.
//! * [`rollback`]: a restart from the last commit.
//! * [`batch_handler`]: calling batch handlers.
//! * `spans`: the OpenTelemetry spans of records.

mod retry;
mod on_error;
mod idle;
mod rollback;
mod backpressure;
mod batch;
mod batch_handler;
#[cfg(feature = "opentelemetry")]
mod spans;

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

use super::EngineTask;
use super::failure::Failure;
use super::failure_router::FailureRouter;
use super::latency::LatencySampler;
use super::partition_state::PartitionState;
use super::policy::OnError;
use super::queue::{RecordQueue, Records};
use super::raw::RawRecord;
use super::transactions::{ProcessedOffset, Transactions};
use crate::client::producer::{AckTracker, MAX_RECORDS};
use crate::record::error::SendError;
use crate::schema::registry::Registry;
use crate::service::context::Context;
use crate::service::metrics::ConsumedTopic;
use crate::service::readiness::{Readiness, Stall};
use crate::service::telemetry::traced;
use crate::service::{ServiceError, Shutdown};
use batch::PendingBatch;
use idle::IdleTimer;

/// The maximum number of records that are taken from the queue at once.
const MAX_POLL_RECORDS: usize = 256;
/// A batch of this many records indicates a backlog, and lingers for the next fetch, so that a key that changes in both
/// is written once.
const BACKLOG: usize = 1000;
const LINGER: Duration = Duration::from_millis(80);
/// The maximum processing time of one batch. It bounds how much of the batch is reprocessed after a crash.
const MAX_BATCH_TIME: Duration = Duration::from_millis(100);

const _: () = assert!(MAX_POLL_RECORDS <= MAX_RECORDS, "a tracker can distinguish all records of a batch");

/// The configuration and services that all tasks of one topic share.
#[derive(Clone, Debug)]
pub(crate) struct TaskContext {
    pub(crate) on_error: OnError,
    pub(crate) failure_router: Option<FailureRouter>,
    /// The delay between a record's timestamp and its processing.
    pub(crate) delay: Duration,
    /// The number of records per partition that are processed concurrently.
    pub(crate) width: usize,
    /// Limits concurrency across partitions, with one permit per record in flight.
    pub(crate) permits: Option<Arc<Semaphore>>,
    /// Commits the offsets, if the service uses transactions instead of the consumer's auto-commit.
    pub(crate) transactions: Option<Arc<Transactions>>,
    /// How long the input has been idle when a task starts. Only tests set it.
    pub(crate) quiet: Option<Duration>,
    /// Receives the reason for each skipped record. Only tests set it.
    pub(crate) skip_reasons: Option<std::sync::mpsc::Sender<String>>,
    /// Whether the task yields after each fetch, so that a backlog does not starve the tasks of an application.
    pub(crate) yields: bool,
    pub(crate) context: Context,
    pub(crate) ending: Shutdown,
    pub(crate) registry: Registry,
    pub(crate) readiness: Arc<Readiness>,
    pub(crate) metrics: Arc<ConsumedTopic>,
    /// The tracer and the consumer group, if records are traced.
    #[cfg(feature = "opentelemetry")]
    pub(crate) tracer: Option<(crate::service::telemetry::tracer::Tracer, &'static str)>,
}

impl TaskContext {
    /// A context for sequential processing with default settings, which tests start from.
    pub(crate) fn plain(context: Context, metrics: Arc<ConsumedTopic>) -> Self {
        Self {
            on_error: OnError::default(),
            failure_router: None,
            delay: Duration::ZERO,
            width: 1,
            permits: None,
            transactions: None,
            quiet: None,
            skip_reasons: None,
            yields: false,
            context,
            ending: Shutdown::new(),
            registry: Registry::new(None),
            readiness: Arc::new(Readiness::new()),
            metrics,
            #[cfg(feature = "opentelemetry")]
            tracer: None,
        }
    }

    /// Reports a consumer error for a partition.
    pub(super) fn report(&self, topic: &str, code: RDKafkaErrorCode) {
        if code == RDKafkaErrorCode::PartitionEOF {
            return;
        }
        self.readiness.note_error(format!("{topic}: {code}"));
        tracing::warn!(topic, "{code}");
    }
}

/// Processing has stopped: the partition was halted, the task is rolled back, or the service is shutting down.
#[derive(Debug)]
struct Halted;

pub(crate) struct Worker<H: EngineTask> {
    task: Arc<H>,
    task_state: H::State,
    /// One per input. They are halted and lost together.
    partition_states: Vec<Arc<PartitionState>>,
    in_flight: VecDeque<PendingBatch>,
    /// The batch that is still accumulating state changes.
    open: Option<PendingBatch>,
    /// One queue per input, until the state is restored and they are combined into `record_queue`.
    inputs: Vec<RecordQueue>,
    record_queue: RecordQueue,
    /// For each input, the last offset that was submitted for committing.
    sent: Vec<Option<i64>>,
    /// The context that all inputs share. Only their metrics differ.
    task_context: Arc<TaskContext>,
    /// The context of each input.
    topics: Vec<Arc<TaskContext>>,
    context: Context,
    /// Notified when all output of a batch is acknowledged or has failed.
    settled: Arc<Notify>,
    latency: LatencySampler,
    /// `None` if stream time advances only with records.
    quiet: Option<IdleTimer>,
    /// Whether a record was processed that is not in flight and will not be committed.
    has_failed: bool,
    /// Set while the circuit breaker holds this task back.
    outage: Option<Stall>,
    /// Set while the oldest batch in flight is overdue.
    unacknowledged: Option<Stall>,
    rollback: Arc<Rollback>,
    /// Why the state changes of the last batch could not be submitted. The task is rolled back once the earlier batches
    /// are committed.
    unsubmitted: Option<RollbackCause>,
    /// How many refusals have rolled the task back since its last commit of a record.
    rollbacks: u32,
    /// Whether the open batch has a record that was skipped or dead-lettered.
    has_skipped_record: bool,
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

    /// Creates a worker for the same partition of several topics, with a queue for each.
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
            unsubmitted: None,
            rollbacks: 0,
            has_skipped_record: false,
            settled,
            latency: LatencySampler::new(),
            quiet,
            has_failed: false,
            outage: None,
            unacknowledged: None,
        }
    }

    /// Runs until the partition is halted, then waits for the outstanding acknowledgements.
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
                self.punctuate_idle(quiet, Vec::new()).await.ok();
            }
            while self.step().await.is_ok() {
                if self.task_context.yields {
                    tokio::task::yield_now().await;
                }
            }
            if let Some(batch) = self.open.take() {
                self.close(batch).await.ok();
            }
            self.drain().await;
            let Some(cause) = self.rollback.cause().cloned().or(self.unsubmitted.take()) else { break };
            if self.roll_back(cause).is_err() {
                return;
            }
        }
        if self.in_flight.is_empty() && !self.has_failed && !self.partition_state().is_lost() {
            self.task.close(self.task_state, partition);
        }
    }

    /// Waits for the outstanding acknowledgements, up to the first record whose output has failed.
    async fn drain(&mut self) {
        while let Some(batch) = self.in_flight.front() {
            // Read this first: the batches before a rollback are settled before it is requested.
            let is_rolled_back = self.rollback.cause().is_some();
            if !batch.acks.is_settled() {
                if is_rolled_back || self.partition_state().is_lost() {
                    break;
                }
                self.settled.notified().await;
                continue;
            }
            let refused = batch.acks.refused();
            let lost = refused.first().and_then(|(index, _)| batch.records.get(*index)?.ok());
            if let Some(raw) = lost {
                self.partition_states[raw.input].advance_to(raw.offset);
                break;
            }
            if let Some(mut batch) = self.in_flight.pop_front() {
                self.finish(&mut batch);
            }
        }
    }

    /// Completes a fully acknowledged batch.
    fn finish(&mut self, batch: &mut PendingBatch) {
        self.unacknowledged = None;
        if batch.count > 0 {
            self.rollbacks = 0;
        }
        batch.advance(&self.partition_states);
        batch.acks.run_commit_callbacks();
        self.topics.iter().zip(&batch.counts).for_each(|(topic, count)| topic.metrics.done(*count));
    }

    /// The state of the first input, which represents all inputs.
    fn partition_state(&self) -> &PartitionState {
        &self.partition_states[0]
    }

    /// Processes the available records, or waits for an event.
    async fn step(&mut self) -> Result<(), Halted> {
        if self.partition_state().is_halted() {
            return Err(Halted);
        }
        self.task.answer_queries(&mut self.task_state);
        self.settle().await?;
        let has_room = self.has_room();
        if has_room {
            let records = self.record_queue.take(MAX_POLL_RECORDS);
            self.check_sequencer()?;
            if records.len() > 0 {
                return self.process_records(Arc::new(records)).await;
            }
            self.outage = None;
        }
        let lingers = self.open.as_ref().filter(|batch| batch.count >= BACKLOG).map(|batch| batch.started + LINGER);
        let lingers = lingers.filter(|until| has_room && *until > Instant::now());
        if let Some(batch) = self.open.take_if(|_| lingers.is_none()) {
            return self.close(batch).await;
        }
        // The first commit of a task checkpoints offsets that were moved, recovered, or committed by an earlier
        // release.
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

    /// Reports the errors that a sequencer has found while reading ahead.
    fn check_sequencer(&mut self) -> Result<(), Halted> {
        let RecordQueue::Sequenced(sequencer) = &mut self.record_queue else { return Ok(()) };
        let checked = sequencer
            .check(&self.partition_states, &mut |input, code| self.task_context.report(self.task.topic(input), code));
        checked.map_err(|reason| {
            self.task_context.ending.fail(crate::service::ServiceError::Fatal { reason });
            Halted
        })
    }

    /// Processes records sequentially.
    async fn process_records(&mut self, records: Arc<Records>) -> Result<(), Halted> {
        self.latency.restart();
        if let Some(Ok(raw)) = records.get(0)
            && let Some(time) = raw.timestamp
        {
            self.partition_states[raw.input].reach(time);
        }
        let batch_size = self.task.batch_size();
        if batch_size > 1 {
            return self.process_batches(&records, batch_size).await;
        }
        self.task.look_ahead(&records, &mut self.task_state);
        let mut batch = self.open.take().unwrap_or_else(|| self.new_batch(&records));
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
                // Earlier records must not wait for this record's delay.
                outcome = self.rotate_batch(&records, &mut batch).await;
                if outcome.is_ok() {
                    outcome = self.wait_until_due(&raw).await;
                }
                if outcome.is_err() {
                    break;
                }
            }
            batch.acks.at(index);
            outcome = traced!(self.process_span(&raw), self.handle(&raw, records.arrived, &mut batch.acks));
            if outcome.is_ok() && self.task.take_interruption(&mut self.task_state) {
                outcome = Box::pin(self.resume(&raw, &records, &mut batch)).await;
            }
            if outcome.is_err() {
                break;
            }
            self.count(&raw, &mut batch);
            if self.should_close(&batch) {
                outcome = self.rotate_batch(&records, &mut batch).await;
                if outcome.is_ok() {
                    outcome = self.wait_for_memory().await;
                }
                if outcome.is_err() {
                    break;
                }
            }
        }
        self.latency.finish(&self.task_context.metrics);
        self.quiet.iter_mut().filter(|_| records.has_news()).for_each(IdleTimer::reset);
        self.task.publish(&mut self.task_state);
        // A pending reply must not wait for more records.
        if outcome.is_ok() && self.may_stay_open(&batch) && !batch.acks.is_awaited() {
            self.open = Some(batch);
            return Ok(());
        }
        self.close(batch).await.and(outcome)
    }

    /// Whether a batch may stay open for later records. A larger batch writes fewer state changes and partial
    /// aggregates per key.
    fn may_stay_open(&self, batch: &PendingBatch) -> bool {
        self.task_context.transactions.is_some() && (self.task.is_stateful() || batch.acks.joins())
    }

    /// Completes a successful record, or adds it to the batch if it must wait for acknowledgements.
    fn count(&mut self, raw: &RawRecord<'_>, batch: &mut PendingBatch) {
        self.task.consume(raw, &mut self.task_state);
        let is_done = !batch.acks.is_open() && self.in_flight.is_empty();
        if is_done && self.task_context.transactions.is_none() && !self.task.is_stateful() && !self.task.needs_ends() {
            self.partition_states[raw.input].advance_to(raw.offset + 1);
            self.latency.done();
        } else {
            batch.add(raw);
        }
    }

    /// Whether the batch should be closed before the next record.
    fn should_close(&mut self, batch: &PendingBatch) -> bool {
        let now = self.latency.tried(&self.task_context.metrics);
        // Transactional output is invisible until it is committed, and the next handler call may take arbitrarily long.
        (self.task_context.transactions.is_some() && self.task.may_wait())
            || self.is_full(batch)
            // The record that a rollback has found is committed at once, so that the next refusal does not undo it.
            || (self.rollbacks > 0 && self.has_skipped_record)
            || now.is_some_and(|now| now - batch.started > MAX_BATCH_TIME)
    }

    fn new_batch(&self, records: &Arc<Records>) -> PendingBatch {
        PendingBatch::new(Arc::clone(records), AckTracker::new(&self.settled), self.partition_states.len())
    }

    /// Closes a batch and starts another.
    async fn rotate_batch(&mut self, records: &Arc<Records>, batch: &mut PendingBatch) -> Result<(), Halted> {
        let next = self.new_batch(records);
        self.close(std::mem::replace(batch, next)).await
    }

    /// Closes a batch, and submits it unless it is empty.
    async fn close(&mut self, batch: PendingBatch) -> Result<(), Halted> {
        if batch.count == 0 { Ok(()) } else { self.submit(batch).await }
    }

    /// Flushes the state changes of a batch, and adds the batch to those in flight.
    async fn submit(&mut self, mut batch: PendingBatch) -> Result<(), Halted> {
        let partition = self.partition_state().partition();
        self.has_skipped_record = false;
        if let Err(error) = self.task.flush(&mut self.task_state, partition, &mut batch.acks).await {
            match (error, &self.task_context.transactions) {
                (ServiceError::Lost(SendError::Refused { topic, reason }), Some(transactions)) => {
                    transactions.watch(&topic);
                    let error = SendError::Refused { topic, reason };
                    self.unsubmitted = Some(RollbackCause::Refused { error, key: None });
                }
                (ServiceError::CorruptStore(error), Some(_)) => {
                    self.unsubmitted = Some(RollbackCause::CorruptStore(error.to_string()));
                }
                (error, _) => self.task_context.ending.fail(error),
            }
            self.has_failed = true;
            return Err(Halted);
        }
        (batch.weight, batch.sent) = (self.weight(&batch), Instant::now());
        match &self.task_context.transactions {
            None => batch.acks.close(),
            Some(transactions) => {
                let ends = batch.ends().map(|(input, end)| (input, self.partition_states[input].past_markers(end)));
                let ends = ends.map(|(input, end)| ProcessedOffset {
                    partition_state: Arc::clone(&self.partition_states[input]),
                    topic: self.task.topic(input),
                    end,
                    has_moved: self.sent[input].replace(end).map_or(batch.has_moved[input], |sent| sent != end),
                });
                let ends: Vec<ProcessedOffset> = ends.collect();
                self.task.checkpoint(&mut self.task_state, &ends, &mut batch.acks);
                transactions.commit(ends, self.origins(&batch), &self.rollback, &mut batch.acks);
            }
        }
        self.in_flight.push_back(batch);
        Ok(())
    }

    /// The input records of a batch, if the output of each can be withdrawn individually. That is impossible with
    /// state, partial aggregates and batch handlers.
    fn origins(&self, batch: &PendingBatch) -> Option<Origins> {
        let topics = || (0..self.partition_states.len()).map(|input| self.task.topic(input)).collect();
        (!self.task.is_stateful() && !batch.acks.joins() && batch.batch_indexes.len() <= 1)
            .then(|| Origins::new(topics(), Arc::clone(&batch.records), Arc::clone(&self.task_context)))
    }

    /// Advances the offset over the oldest settled batches, and reprocesses records whose output has failed. The output
    /// of later records may already be written.
    async fn settle(&mut self) -> Result<(), Halted> {
        while let Some(mut batch) = self.in_flight.pop_front_if(|batch| batch.acks.is_settled()) {
            let mut refused: Vec<_> =
                batch.acks.refused().into_iter().map(|(index, error)| (index, Some(error))).collect();
            if let Some((_, error)) = refused.first().filter(|_| batch.batch_indexes.len() > 1) {
                // Processing each record on its own shows which one caused a refusal.
                let error = error.clone().filter(|error| !matches!(error, SendError::Refused { .. }));
                refused = batch.batch_indexes.iter().map(|index| (*index, error.clone())).collect();
            }
            for (index, error) in refused {
                if let Some(Ok(raw)) = batch.records.get(index) {
                    self.partition_states[raw.input].advance_to(raw.offset);
                    let reprocessed =
                        traced!(self.process_span(&raw), self.reprocess(&raw, error, batch.records.arrived));
                    if reprocessed.is_err() {
                        // No later record may be committed either.
                        self.in_flight.clear();
                        self.has_failed = true;
                        return reprocessed;
                    }
                }
            }
            self.finish(&mut batch);
        }
        if self.rollback.cause().is_some() { Err(Halted) } else { Ok(()) }
    }

    /// Reprocesses a record until all of its output is written. `error` is the previous failure, if it is known.
    async fn reprocess(
        &mut self,
        raw: &RawRecord<'_>,
        mut error: Option<SendError>,
        arrived: Instant,
    ) -> Result<(), Halted> {
        let settled = Arc::new(Notify::new());
        loop {
            let mut acks = AckTracker::new(&settled);
            match error {
                Some(error) => Box::pin(self.retry_record(raw, error.into(), arrived, &mut acks)).await?,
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

    /// Processes a record until it succeeds or `on_error` applies.
    async fn handle(&mut self, raw: &RawRecord<'_>, arrived: Instant, acks: &mut AckTracker) -> Result<(), Halted> {
        match self.try_once(raw, 1, acks).await {
            Ok(()) => {
                self.succeeded();
                Ok(())
            }
            Err(failure) => Box::pin(self.retry_record(raw, failure, arrived, acks)).await,
        }
    }

    /// Waits for a permit to call the handler, if concurrency is limited.
    async fn permit(&self) -> Option<OwnedSemaphorePermit> {
        // The semaphore is never closed.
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
                    self.latency.time_individually(&self.task_context.metrics);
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
