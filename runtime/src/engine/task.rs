//! What the engine calls to process one partition, divided by role.
//!
//! Every task implements [`Task`]. The other three traits have hooks for stream processing; a [`SimpleTask`] gets their defaults.

use std::future::{Future, pending, ready};
use std::time::Duration;

use super::partition_state::PartitionState;
use super::queue::{RecordQueue, Records};
use super::transactions::ProcessedOffset;
use super::worker::TaskContext;
use super::{Failure, RawRecord, offline};
use crate::client::producer::AckTracker;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::service::context::Context;

/// What happens to the records of one topic.
pub(crate) trait Task: Send + Sync + 'static {
    /// What the task of a partition keeps from record to record.
    type State: Send + Sync;

    /// The scratch of a task that begins.
    fn new_state(&self) -> Self::State;

    /// The topic and its schemas; the first one, if several are read together.
    fn schemas(&self) -> &TopicSchemas;

    /// The name of one of the topics that are read together.
    fn topic(&self, _input: usize) -> &'static str {
        self.schemas().topic
    }

    /// Lets `/metrics` say what the scratch has counted. Called after every batch of records.
    fn publish(&self, _scratch: &mut Self::State) {}

    /// How long after it was written a record is handled.
    fn delay(&self) -> Duration {
        Duration::ZERO
    }

    /// Whether handling a record can take a while.
    fn may_wait(&self) -> bool {
        true
    }

    /// How many records are handled by one call at most.
    fn batch_size(&self) -> usize {
        1
    }

    /// Handles several records at once. Called where [`batch_size`](Self::batch_size) says so.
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

    /// Is shown the records that are handled next.
    fn look_ahead(&self, _records: &Records, _scratch: &mut Self::State) {}

    /// Handles one record once. It is done with when all that `tally` has counted is acknowledged.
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
    /// Whether the scratch is state, which is committed with the records that have changed it.
    fn is_stateful(&self) -> bool {
        false
    }

    /// Brings state to where the last commit left the partition of `lane`. Called before the first record.
    fn restore(
        &self,
        _scratch: &mut Self::State,
        _lane: &PartitionState,
        _tools: &TaskContext,
    ) -> impl Future<Output = Result<(), ServiceError>> + Send {
        ready(Ok(()))
    }

    /// Combines the inputs of a task whose state is restored.
    fn open(&self, _scratch: &mut Self::State, _partition: i32, inputs: Vec<RecordQueue>) -> RecordQueue {
        inputs.into_iter().next().unwrap_or_else(RecordQueue::closed)
    }

    /// Whether its tasks have to be told where their partitions end.
    fn needs_ends(&self) -> bool {
        false
    }

    /// A record is done with, whether it succeeded or not.
    fn consume(&self, _raw: &RawRecord<'_>, _scratch: &mut Self::State) {}

    /// Whether [`flush`](Self::flush) has something to write although no record was processed.
    fn owes_commit(&self, _scratch: &mut Self::State) -> bool {
        false
    }

    /// Has as much as possible of a state outside any group on disk. Called before the first record.
    fn spill(&self, _scratch: &mut Self::State, _partition: i32, _room: &offline::SpillConfig) {}

    /// Writes what has changed of the state of a partition since this was last called.
    fn flush(
        &self,
        _scratch: &mut Self::State,
        _partition: i32,
        _tally: &mut AckTracker,
    ) -> impl Future<Output = Result<(), ServiceError>> + Send {
        ready(Ok(()))
    }

    /// Adds a checkpoint of `ends` to the transaction that commits them. Called after [`flush`](Self::flush).
    fn checkpoint(&self, _scratch: &mut Self::State, ends: &[ProcessedOffset], acks: &mut AckTracker) {
        for end in ends {
            if let Some(checkpointer) = &end.partition_state.checkpointer {
                checkpointer.record(end, acks);
            }
        }
    }

    /// Takes state when its partition is given up. Called only where all that has changed it is committed.
    fn close(&self, _scratch: Self::State, _partition: i32) {}
}

/// The hooks by which time advances without a record.
pub(crate) trait Punctuation: Task {
    /// Whether time passes for the scratch without records.
    fn punctuates(&self) -> bool {
        false
    }

    /// Does what is due when no record has come for so long. Says whether anything was.
    fn punctuate(
        &self,
        _quiet: Duration,
        _scratch: &mut Self::State,
        _tally: &mut AckTracker,
    ) -> impl Future<Output = Result<bool, Failure>> + Send {
        ready(Ok(false))
    }

    /// Emits what is due up to the watermarks of another task of this partition, which `reached` gives by changelog. Returns whether
    /// anything was due.
    fn catch_up(
        &self,
        _reached: offline::StoreWatermarks<'_>,
        _scratch: &mut Self::State,
        _tally: &mut AckTracker,
    ) -> impl Future<Output = Result<bool, Failure>> + Send {
        ready(Ok(false))
    }
}

/// The hooks for callers that wait for the task: interactive queries and commands.
pub(crate) trait Requests: Task {
    /// Resolves when somebody asks what the scratch has. Cancel-safe.
    fn query_arrived(&self, _scratch: &mut Self::State) -> impl Future<Output = ()> + Send {
        pending()
    }

    /// Answers all who ask what the scratch has. Called between two records.
    fn answer_queries(&self, _scratch: &mut Self::State) {}

    /// Tells whoever waits for a record that it was given up, once that is committed.
    fn reply_failure(&self, _raw: &RawRecord<'_>, _failure: &Failure, _tally: &mut AckTracker) {}
}

/// A task with all its roles, which is what a worker runs.
pub(crate) trait EngineTask: Lifecycle + Punctuation + Requests {}

impl<T: Lifecycle + Punctuation + Requests> EngineTask for T {}

/// A task without state, watermarks or callers.
pub(crate) trait SimpleTask: Task {}

impl<T: SimpleTask> Lifecycle for T {}
impl<T: SimpleTask> Punctuation for T {}
impl<T: SimpleTask> Requests for T {}
