//! The processing loop of one assigned partition: takes records in order, retries each until it succeeds or `on_error`
//! applies, and advances the committable offset.
//!
//! Records are taken in bulk and processed sequentially. Their output is acknowledged asynchronously, so several
//! batches can be in flight at once. The offset advances only over the oldest batches that are fully acknowledged.
//!
//! One worker can process the same partition of several co-partitioned topics, with a [`PartitionState`] for each.
//!
//! * [`context`]: what the workers of one topic share.
//! * [`process`]: passing records to the task.
//! * [`commit`]: submitting batches, and advancing the offset.
//! * [`batch`]: records that wait together for the acknowledgement of their output.
//! * [`backpressure`]: the limits on what is in flight.
//! * [`backlog`]: larger batches while a flow is far behind.
//! * [`retry`]: retries after a failed attempt.
//! * [`on_error`]: stopping, skipping or dead-lettering after the last attempt.
//! * [`idle`]: advancing time while the input is idle.
//! * [`savepoint`]: pausing the sources on request.
//! * [`rollback`]: a restart from the last commit.
//! * [`batch_handler`]: calling batch handlers.
//! * [`batch_wait`]: holding records until their batch is full or due.
//! * `spans`: the OpenTelemetry spans of records.

mod context;
mod process;
mod commit;
mod retained;
mod retry;
mod on_error;
mod idle;
mod savepoint;
mod rollback;
mod backpressure;
mod backlog;
mod batch;
mod batch_handler;
mod batch_wait;
#[cfg(feature = "opentelemetry")]
mod spans;

pub(crate) use context::TaskContext;
pub(crate) use on_error::Origins;
pub(crate) use rollback::{Rollback, RollbackCause};

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Notify;
use topology_codec::pack::may_hold_packs;

use super::EngineTask;
use super::latency::LatencySampler;
use super::partition_state::PartitionState;
use super::queue::RecordQueue;
use crate::client::producer::MAX_RECORDS;
use crate::service::context::Context;
use crate::service::readiness::Stall;
use backlog::Backlog;
use batch::PendingBatch;
use batch_wait::HeldRecords;
use idle::IdleTimer;
use savepoint::SavepointWatch;

/// The maximum number of records that are taken from the queue at once. During a backlog, it is `MAX_RECORDS`.
const MAX_POLL_RECORDS: usize = 256;
/// A batch of `BUSY` records stays open for the next fetch, up to `LINGER` after its start, so that a key that changes in both
/// fetches is written once.
const BUSY: usize = 1000;
const LINGER: Duration = Duration::from_millis(80);
/// How often a task checks whether the readers of its repartition topics have made their first commit.
const READERS_POLL_INTERVAL: Duration = Duration::from_millis(5);

const _: () = assert!(MAX_POLL_RECORDS <= MAX_RECORDS, "a tracker can distinguish all records of a batch");

/// Processing has stopped: the partition was halted, the task is rolled back, or the service is shutting down.
#[derive(Debug)]
struct Halted;

pub(crate) struct Worker<H: EngineTask> {
    task: Arc<H>,
    task_state: H::State,
    /// One state per input. All inputs are halted and lost together.
    partition_states: Vec<Arc<PartitionState>>,
    in_flight: VecDeque<PendingBatch>,
    /// The batch that is still accumulating state changes.
    open: Option<PendingBatch>,
    /// One queue per input, until the state is restored and they are combined into `record_queue`.
    inputs: Vec<RecordQueue>,
    record_queue: RecordQueue,
    held: HeldRecords,
    /// For each input, the last offset that was submitted for committing.
    sent: Vec<Option<i64>>,
    /// The context of the first input, and the contexts of all inputs. They differ only in their metrics.
    task_context: Arc<TaskContext>,
    topics: Vec<Arc<TaskContext>>,
    context: Context,
    /// Notified when all output of a batch is acknowledged or has failed.
    settled: Arc<Notify>,
    latency: LatencySampler,
    backlog: Backlog,
    /// `None` if stream time advances only with records.
    idle_timer: Option<IdleTimer>,
    savepoint: SavepointWatch,
    /// Whether a batch could not be submitted or written, so that some processed records will not be committed.
    has_failed: bool,
    /// Set while the circuit breaker holds this task back.
    outage: Option<Stall>,
    /// Set while the oldest batch in flight is overdue.
    unacknowledged: Option<Stall>,
    rollback: Arc<Rollback>,
    /// Why the task has stopped itself. It is rolled back once its submitted batches are committed.
    stop_cause: Option<RollbackCause>,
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
        let mut task_state = task.new_state();
        task.assign(&mut task_state, partitions[0].0.partition());
        let idle_timer = task.punctuates().then(IdleTimer::new);
        let (partition_states, topics): (Vec<_>, Vec<_>) = partitions.into_iter().unzip();
        let task_context = Arc::clone(&topics[0]);
        let context = task_context.context.detached();
        let (in_flight, settled) = (VecDeque::new(), Arc::default());
        let tasks_behind =
            task_context.transactions.as_ref().map(|transactions| Arc::clone(&transactions.tasks_behind));
        let reads_repartition = (0..partition_states.len()).any(|input| may_hold_packs(task.topic(input)));
        let slowdown = task_context.slowdown;
        let backlog = Backlog::new(tasks_behind.unwrap_or_default(), reads_repartition);
        Self {
            task,
            task_state,
            sent: vec![None; partition_states.len()],
            partition_states,
            in_flight,
            open: None,
            inputs,
            record_queue: RecordQueue::closed(),
            held: HeldRecords::default(),
            savepoint: SavepointWatch::new(&task_context),
            task_context,
            topics,
            context,
            rollback: Rollback::new(&settled),
            stop_cause: None,
            rollbacks: 0,
            has_skipped_record: false,
            settled,
            latency: LatencySampler::new(slowdown),
            backlog,
            idle_timer,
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
                return self.task_context.shutdown.fail(error);
            }
            self.record_queue = self.task.open(&mut self.task_state, partition, std::mem::take(&mut self.inputs));
            if let Some(idle_time) = self.task_context.idle_time {
                self.punctuate_idle(idle_time, Vec::new()).await.ok();
            }
            while self.step().await.is_ok() {
                if self.task_context.yields {
                    tokio::task::yield_now().await;
                }
            }
            if self.waits_for_batches() {
                Box::pin(self.finish_held()).await.ok();
            }
            if let Some(batch) = self.open.take() {
                self.close(batch).await.ok();
            }
            self.drain().await;
            let Some(cause) = self.rollback.cause().cloned().or(self.stop_cause.take()) else { break };
            if self.roll_back(cause).is_err() {
                return;
            }
        }
        if self.in_flight.is_empty() && !self.has_failed && !self.partition_state().is_lost() {
            self.task.close(self.task_state, partition);
        }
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
        let awaits_readers = !self.backlog.reads_repartition()
            && self.task_context.transactions.as_ref().is_some_and(|transactions| transactions.awaits_readers());
        let has_room = self.follow_savepoint() && !awaits_readers && self.has_room();
        if has_room && self.waits_for_batches() {
            if let Some(records) = self.take_due_batch()? {
                return self.process_records(records).await;
            }
            self.outage = None;
        } else if has_room {
            self.backlog.update(!self.task.may_wait() && self.record_queue.is_behind());
            let limit = if self.backlog.exists() { MAX_RECORDS } else { MAX_POLL_RECORDS.max(self.task.batch_size()) };
            let records = self.record_queue.take(limit);
            self.check_topic_ids()?;
            self.check_sequencer()?;
            if records.len() > 0 {
                return self.process_records(Arc::new(records)).await;
            }
            self.outage = None;
        }
        let linger = if self.backlog.exists() { self.batch_time() } else { LINGER };
        let lingers = self.open.as_ref().filter(|batch| batch.count >= BUSY).map(|batch| batch.started + linger);
        let lingers = lingers.filter(|until| has_room && *until > Instant::now());
        if let Some(batch) = self.open.take_if(|_| lingers.is_none()) {
            return self.close(batch).await;
        }
        // The position of the queue is past the held records, so it must not be committed before them.
        let batch_due = self.held.due().filter(|_| has_room);
        if has_room
            && lingers.is_none()
            && batch_due.is_none()
            && !self.savepoint.is_stopped()
            && (self.needs_checkpoint()
                || self.has_moved_without_records()
                || self.task.needs_commit(&mut self.task_state))
        {
            Box::pin(self.commit_without_records()).await?;
        }
        let tick = self.idle_timer.as_ref().map(IdleTimer::next_tick).filter(|_| has_room && lingers.is_none());
        if tick.is_some_and(|tick| tick <= Instant::now()) {
            return Box::pin(self.tick()).await;
        }
        // Nothing wakes the task when a backlog that it shares has ended.
        let lingers = lingers.map(|until| until.min(Instant::now() + LINGER));
        let poll = awaits_readers.then(|| Instant::now() + READERS_POLL_INTERVAL);
        let wake = lingers.or(tick).or(poll).or(batch_due).into_iter().chain(self.report_overdue()).min();
        tokio::select! {
            biased;
            () = idle::until(wake) => Ok(()),
            () = self.settled.notified() => Ok(()),
            filled = self.record_queue.filled(), if has_room => filled.map_err(|_| Halted),
            () = self.task.query_arrived(&mut self.task_state) => Ok(()),
            () = self.savepoint.changed() => Ok(()),
            () = self.partition_states[0].halted() => Err(Halted),
        }
    }

    /// Reports the errors that a sequencer has found while reading ahead.
    fn check_sequencer(&mut self) -> Result<(), Halted> {
        let RecordQueue::Sequenced(sequencer) = &mut self.record_queue else { return Ok(()) };
        let checked = sequencer
            .check(&self.partition_states, &mut |input, code| self.task_context.report(self.task.topic(input), code));
        checked.map_err(|reason| {
            self.task_context.shutdown.fail(crate::service::ServiceError::Fatal { reason });
            Halted
        })
    }
}

#[cfg(test)]
mod tests;
