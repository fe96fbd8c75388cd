//! Connects a subscribed topic to the tasks that process its partitions, whatever their type.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime;
use tokio::task::JoinHandle;

use super::key_parallelism::KeyParallelism;
use super::partition_state::PartitionState;
use super::queue::RecordQueue;
use super::task::Lifecycle;
use super::worker::{TaskContext, Worker};
use super::{EngineTask, Failure, RawRecord, Task, offline};
use crate::client::producer::AckTracker;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::Context;

/// A type-erased [`Task`].
pub(crate) trait Route: Send + Sync {
    fn schemas(&self) -> &TopicSchemas;

    fn delay(&self) -> Duration;

    /// The topics that are co-partitioned with this one, including itself. A task reads one partition of each.
    fn co_partitioned_topics(&self) -> Vec<&'static str> {
        vec![self.schemas().topic]
    }

    /// Whether stream time advances for the route's tasks while their input is idle.
    fn advances_when_idle(&self) -> bool {
        false
    }

    /// Whether the route's tasks need end-of-partition events.
    fn needs_ends(&self) -> bool;

    /// Makes one attempt at a record that was read from a retry topic.
    fn handle_once<'a>(
        &'a self,
        raw: &'a RawRecord<'a>,
        context: &'a Context,
        acks: &'a mut AckTracker,
    ) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send + 'a>>;

    /// Starts the task of one partition on `runtime`.
    fn spawn(
        self: Arc<Self>,
        partition_state: Arc<PartitionState>,
        record_queue: RecordQueue,
        task_context: Arc<TaskContext>,
        runtime: &runtime::Handle,
    ) -> JoinHandle<()>;

    /// Creates a task that processes one partition of each co-partitioned input outside a group.
    fn offline_task(self: Arc<Self>) -> Box<dyn offline::OfflineTask>;
}

impl<H: EngineTask> Route for H {
    fn schemas(&self) -> &TopicSchemas {
        Task::schemas(self)
    }

    fn delay(&self) -> Duration {
        Task::delay(self)
    }

    fn needs_ends(&self) -> bool {
        Lifecycle::needs_ends(self)
    }

    fn handle_once<'a>(
        &'a self,
        raw: &'a RawRecord<'a>,
        context: &'a Context,
        acks: &'a mut AckTracker,
    ) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send + 'a>> {
        Box::pin(async move { self.process(raw, context, &mut self.new_state(), acks).await })
    }

    fn spawn(
        self: Arc<Self>,
        partition_state: Arc<PartitionState>,
        record_queue: RecordQueue,
        task_context: Arc<TaskContext>,
        runtime: &runtime::Handle,
    ) -> JoinHandle<()> {
        match task_context.width {
            1 => runtime.spawn(Worker::new(self, partition_state, record_queue, task_context).run()),
            // The caller is a client thread, where `tokio::spawn` is not available.
            width => runtime.spawn(async move {
                KeyParallelism::new(self, partition_state, record_queue, task_context, width).run().await
            }),
        }
    }

    fn offline_task(self: Arc<Self>) -> Box<dyn offline::OfflineTask> {
        Box::new(offline::OfflineRunner::new(self))
    }
}
