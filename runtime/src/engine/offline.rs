//! Runs a partition's task outside a consumer group, without assignment, commits or retries.

use std::any::Any;
use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use super::queue::RecordQueue;
use super::{EngineTask, Failure, RawRecord};
use crate::client::producer::AckTracker;
use crate::service::ServiceError;
use crate::service::context::Context;

/// Where to spill state that may not fit in memory.
#[derive(Debug)]
pub(crate) struct SpillConfig {
    pub(crate) directory: PathBuf,
    /// The memory budget of all tasks, in bytes.
    pub(crate) memory: usize,
    /// The state that the tasks share to stay within that budget. Only the streams layer knows its type.
    pub(crate) shared: OnceLock<Arc<dyn Any + Send + Sync>>,
}

impl SpillConfig {
    pub(crate) fn new(directory: PathBuf, memory: usize) -> Self {
        Self { directory, memory, shared: OnceLock::new() }
    }
}

/// A partition's task and its state, which is initially empty.
pub(crate) trait OfflineTask: Send {
    /// Moves as much of the state as possible to disk. Called before the first record.
    fn spill(&mut self, partition: i32, spill_config: &SpillConfig) -> io::Result<()>;

    /// Merges the input queues into one. Called before the first record.
    fn open(&mut self, partition: i32, inputs: Vec<RecordQueue>) -> RecordQueue;

    /// Makes one attempt at the next record.
    fn handle<'a>(
        &'a mut self,
        raw: &'a RawRecord<'a>,
        context: &'a Context,
        acks: &'a mut AckTracker,
    ) -> Done<'a, Failure>;

    /// Marks a record as consumed, whether it succeeded or not.
    fn consume(&mut self, raw: &RawRecord<'_>);

    /// See [`Punctuation::limit_watermarks`](super::task::Punctuation::limit_watermarks).
    fn limit_watermarks(&mut self, reached: StoreWatermarks<'_>);

    /// See [`Punctuation::catch_up`](super::task::Punctuation::catch_up).
    fn catch_up<'a>(&'a mut self, reached: StoreWatermarks<'a>, acks: &'a mut AckTracker) -> Done<'a, Failure, bool>;

    /// See [`Punctuation::missed_lookups`](super::task::Punctuation::missed_lookups).
    fn missed_lookups(&mut self, changelog: &str) -> u64;

    /// Writes the state changes since the last call.
    fn finish<'a>(&'a mut self, partition: i32, acks: &'a mut AckTracker) -> Done<'a, ServiceError>;
}

/// Returns the watermark of a store, given the name of its changelog, or the watermark that was sent to a shuffle.
pub(crate) type StoreWatermarks<'a> = &'a (dyn Fn(&'static str) -> Option<i64> + Sync);

type Done<'a, E, T = ()> = Pin<Box<dyn Future<Output = Result<T, E>> + Send + 'a>>;

/// The [`OfflineTask`] for any [`Task`](super::Task).
pub(crate) struct OfflineRunner<H: EngineTask> {
    task: Arc<H>,
    task_state: H::State,
}

impl<H: EngineTask> OfflineRunner<H> {
    pub(crate) fn new(task: Arc<H>) -> Self {
        Self { task_state: task.new_state(), task }
    }
}

impl<H: EngineTask> OfflineTask for OfflineRunner<H> {
    fn spill(&mut self, partition: i32, spill_config: &SpillConfig) -> io::Result<()> {
        self.task.spill(&mut self.task_state, partition, spill_config)
    }

    fn open(&mut self, partition: i32, inputs: Vec<RecordQueue>) -> RecordQueue {
        self.task.open(&mut self.task_state, partition, inputs)
    }

    fn consume(&mut self, raw: &RawRecord<'_>) {
        self.task.consume(raw, &mut self.task_state);
    }

    fn limit_watermarks(&mut self, reached: StoreWatermarks<'_>) {
        self.task.limit_watermarks(reached, &mut self.task_state);
    }

    fn catch_up<'a>(&'a mut self, reached: StoreWatermarks<'a>, acks: &'a mut AckTracker) -> Done<'a, Failure, bool> {
        Box::pin(self.task.catch_up(reached, &mut self.task_state, acks))
    }

    fn handle<'a>(
        &'a mut self,
        raw: &'a RawRecord<'a>,
        context: &'a Context,
        acks: &'a mut AckTracker,
    ) -> Done<'a, Failure> {
        Box::pin(self.task.process(raw, context, &mut self.task_state, acks))
    }

    fn missed_lookups(&mut self, changelog: &str) -> u64 {
        self.task.missed_lookups(changelog, &mut self.task_state)
    }

    fn finish<'a>(&'a mut self, partition: i32, acks: &'a mut AckTracker) -> Done<'a, ServiceError> {
        Box::pin(self.task.flush(&mut self.task_state, partition, acks))
    }
}
