//! The traits that the engine calls to process one partition, divided by role.
//!
//! Every task implements [`Task`]. The other three traits have hooks for stream processing; a [`SimpleTask`] gets their
//! defaults.

use std::future::{Future, pending, ready};
use std::io;
use std::time::Duration;

use super::failure::Attempt;
use super::partition_state::PartitionState;
use super::queue::{RecordQueue, Records};
use super::transactions::ProcessedOffset;
use super::worker::TaskContext;
use super::{Failure, RawRecord, offline};
use crate::client::producer::AckTracker;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::service::context::Context;

/// Processes the records of one topic.
pub(crate) trait Task: Send + Sync + 'static {
    /// The state that a partition's task carries from record to record.
    type State: Send + Sync;

    fn new_state(&self) -> Self::State;

    /// The topic and its schemas; the first topic, if several are co-partitioned.
    fn schemas(&self) -> &TopicSchemas;

    /// The name of one of the co-partitioned topics.
    fn topic(&self, _input: usize) -> &'static str {
        self.schemas().topic
    }

    /// Publishes the task's counters to `/metrics`. Called after every batch of records.
    fn publish(&self, _task_state: &mut Self::State) {}

    /// The delay between a record's timestamp and its processing.
    fn delay(&self) -> Duration {
        Duration::ZERO
    }

    /// Whether processing a record can block for a long time.
    fn may_wait(&self) -> bool {
        true
    }

    /// The maximum number of records in one call.
    fn batch_size(&self) -> usize {
        1
    }

    /// How long the first record of a batch may wait for further records.
    fn batch_wait(&self) -> Duration {
        Duration::ZERO
    }

    /// Processes a batch of records. Called if [`batch_size`](Self::batch_size) is above 1.
    fn process_batch(
        &self,
        raws: &[RawRecord<'_>],
        context: &Context,
        task_state: &mut Self::State,
        acks: &mut AckTracker,
    ) -> impl Future<Output = Result<(), Failure>> + Send {
        async move {
            for raw in raws {
                self.process(raw, context, task_state, acks).await?;
            }
            Ok(())
        }
    }

    /// Previews the records that are processed next.
    fn look_ahead(&self, _records: &Records, _task_state: &mut Self::State) {}

    /// Starts an attempt at a record without a future, which costs as much as many stages. `None` if the attempt has to
    /// wait for something; the caller must then continue it with [`process`](Self::process).
    fn try_process(&self, _raw: &RawRecord<'_>, _state: &mut Self::State, _acks: &mut AckTracker) -> Option<Attempt> {
        None
    }

    /// Makes one attempt at a record. The record is complete when all output in `acks` is acknowledged.
    fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        task_state: &mut Self::State,
        acks: &mut AckTracker,
    ) -> impl Future<Output = Result<(), Failure>> + Send;
}

/// The hooks around processing: restoring state, flushing it before a commit, and closing.
pub(crate) trait Lifecycle: Task {
    /// Whether the task has state stores, which are committed with the records that changed them.
    fn is_stateful(&self) -> bool {
        false
    }

    /// Prepares a new state for its partition. At an assignment, this precedes the first fetch of all its partitions.
    fn assign(&self, _task_state: &mut Self::State, _partition: i32) {}

    /// Restores the state to the partition's last commit. Called before the first record.
    fn restore(
        &self,
        _task_state: &mut Self::State,
        _partition_state: &PartitionState,
        _task_context: &TaskContext,
    ) -> impl Future<Output = Result<(), ServiceError>> + Send {
        ready(Ok(()))
    }

    /// Merges the input queues into one. Called after the state is restored.
    fn open(&self, _task_state: &mut Self::State, _partition: i32, inputs: Vec<RecordQueue>) -> RecordQueue {
        inputs.into_iter().next().unwrap_or_else(RecordQueue::closed)
    }

    /// Whether the task needs end-of-partition events.
    fn needs_ends(&self) -> bool {
        false
    }

    /// Marks a record as consumed, whether it succeeded or not.
    fn consume(&self, _raw: &RawRecord<'_>, _task_state: &mut Self::State) {}

    /// Whether [`flush`](Self::flush) has something to write although no record was processed.
    fn needs_commit(&self, _task_state: &mut Self::State) -> bool {
        false
    }

    /// Whether the last call of [`process`](Task::process) or [`punctuate`](Punctuation::punctuate) emitted only some
    /// of the due results. The caller must then submit those results, and repeat the call.
    fn take_interruption(&self, _task_state: &mut Self::State) -> bool {
        false
    }

    /// Whether the state changes since the last [`flush`](Self::flush) should be written now.
    fn needs_flush(&self, _task_state: &Self::State) -> bool {
        false
    }

    /// Whether the task's stores cannot take more changes until earlier changes are committed.
    fn is_congested(&self, _task_state: &Self::State) -> bool {
        false
    }

    /// Moves as much of an offline task's state as possible to disk. Called before the first record.
    fn spill(
        &self,
        _task_state: &mut Self::State,
        _partition: i32,
        _spill_config: &offline::SpillConfig,
    ) -> io::Result<()> {
        Ok(())
    }

    /// Writes the partition's state changes since the last call.
    fn flush(
        &self,
        _task_state: &mut Self::State,
        _partition: i32,
        _acks: &mut AckTracker,
    ) -> impl Future<Output = Result<(), ServiceError>> + Send {
        ready(Ok(()))
    }

    /// Adds a checkpoint of `ends` to the transaction that commits them. Called after [`flush`](Self::flush).
    fn checkpoint(&self, _task_state: &mut Self::State, ends: &[ProcessedOffset], acks: &mut AckTracker) {
        for end in ends {
            if let Some(checkpointer) = &end.partition_state.checkpointer {
                checkpointer.record(end, acks);
            }
        }
    }

    /// Takes the state of a revoked partition. Called only if all of its changes are committed.
    fn close(&self, _task_state: Self::State, _partition: i32) {}
}

/// The hooks that advance stream time without a record.
pub(crate) trait Punctuation: Task {
    /// Whether stream time advances while the input is idle.
    fn punctuates(&self) -> bool {
        false
    }

    /// Emits the results that are due after the input has been idle for this long. Returns whether any were due.
    fn punctuate(
        &self,
        _idle_time: Duration,
        _task_state: &mut Self::State,
        _acks: &mut AckTracker,
    ) -> impl Future<Output = Result<bool, Failure>> + Send {
        ready(Ok(false))
    }

    /// Keeps the watermarks from advancing beyond those of another task of this partition.
    fn limit_watermarks(&self, _reached: offline::StoreWatermarks<'_>, _task_state: &mut Self::State) {}

    /// How many lookups in the store with this changelog have found no row.
    fn missed_lookups(&self, _changelog: &str, _task_state: &mut Self::State) -> u64 {
        0
    }

    /// Emits the results that are due up to the watermarks of another task of this partition. `reached` returns those
    /// watermarks by changelog. Returns whether any result was due.
    fn catch_up(
        &self,
        _reached: offline::StoreWatermarks<'_>,
        _task_state: &mut Self::State,
        _acks: &mut AckTracker,
    ) -> impl Future<Output = Result<bool, Failure>> + Send {
        ready(Ok(false))
    }
}

/// The hooks that respond to interactive queries and commands.
pub(crate) trait Requests: Task {
    /// Resolves when an interactive query arrives. Cancel-safe.
    fn query_arrived(&self, _task_state: &mut Self::State) -> impl Future<Output = ()> + Send {
        pending()
    }

    /// Answers all pending interactive queries. Called between two records.
    fn answer_queries(&self, _task_state: &mut Self::State) {}

    /// Replies to the sender of a failed record, once the record's offset is committed.
    fn reply_failure(&self, _raw: &RawRecord<'_>, _failure: &Failure, _acks: &mut AckTracker) {}
}

/// A task with all its roles, which is what a worker runs.
pub(crate) trait EngineTask: Lifecycle + Punctuation + Requests {}

impl<T: Lifecycle + Punctuation + Requests> EngineTask for T {}

/// A task without state, watermarks or callers.
pub(crate) trait SimpleTask: Task {}

impl<T: SimpleTask> Lifecycle for T {}
impl<T: SimpleTask> Punctuation for T {}
impl<T: SimpleTask> Requests for T {}
