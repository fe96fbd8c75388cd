//! Starts the task of a sub-topology for a partition once all its inputs are assigned.
//!
//! A sub-topology that joins topics needs the same partition of each topic. The group assigns these partitions
//! together, but the factory receives them one by one.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use tokio::runtime;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::resources::StreamResources;
use super::state::changelog::Changelogs;
use super::state::standby::StandbyReplicas;
use super::sub_topology::Stages;
use super::task::StreamTask;
use super::watermark::plan::Plan;
use crate::client::producer::AckTracker;
use crate::engine::offline::{OfflineRunner, OfflineTask};
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::RecordQueue;
use crate::engine::task::Lifecycle;
use crate::engine::worker::{TaskContext, Worker};
use crate::engine::{Failure, RawRecord, Route};
use crate::record::error::HandlerError;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::Context;

/// Collects the assigned partitions of a sub-topology.
pub(crate) struct TaskFactory {
    /// The index of the sub-topology in the processor.
    number: usize,
    sub_topology: Stages,
    task: OnceLock<Arc<StreamTask>>,
    waiting: Mutex<HashMap<i32, PartialAssignment>>,
}

/// A partition of one input, with its records.
type AssignedInput = (Arc<PartitionState>, Arc<TaskContext>, RecordQueue);

/// The inputs of one partition that have been assigned so far, with a slot for each input.
struct PartialAssignment {
    slots: Vec<Option<AssignedInput>>,
    /// Dropped when the task has ended.
    end: watch::Sender<()>,
}

impl TaskFactory {
    pub(crate) fn new(number: usize, sub_topology: Stages) -> Arc<Self> {
        Arc::new(Self { number, sub_topology, task: OnceLock::new(), waiting: Mutex::default() })
    }

    /// Removes an incomplete assignment. Returns whether there was one.
    fn forget(&self, partition: i32) -> bool {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&partition).is_some()
    }

    pub(crate) fn schemas(&self) -> impl Iterator<Item = &TopicSchemas> {
        self.sub_topology.inputs.iter().map(|input| input.schemas())
    }

    /// The route of the input with this index. The first call creates the `StreamTask`.
    pub(crate) fn route(self: &Arc<Self>, input: usize, resources: StreamResources) -> Arc<dyn Route> {
        self.task.get_or_init(|| {
            let Stages { state_type, inputs, watermarks, idle, events, .. } = &self.sub_topology;
            let replicas = match &resources.changelogs {
                Changelogs::Cluster(cluster) => {
                    cluster.has_standby.as_ref().map(|shutdown| StandbyReplicas::begin(*state_type, cluster, shutdown))
                }
                Changelogs::Memory(_) => None,
            };
            let schemas: Vec<TopicSchemas> = self.schemas().cloned().collect();
            watermarks
                .iter()
                .filter(|stage| stage.drops_late)
                .for_each(|stage| resources.engine.metrics.expect_late(stage.stage));
            let plan = Plan::new(&resources.ends.declared, &schemas, &state_type.changelogs(), watermarks);
            let plan = Arc::new(plan.with_idle_timeout(idle.as_ref().map(|(timeout, _)| *timeout)));
            resources.ends.is_needed.fetch_or(plan.needs_snapshots(), Ordering::Relaxed);
            Arc::new(StreamTask {
                sub_topology: self.number,
                state_type: *state_type,
                inputs: inputs.clone(),
                plan,
                fires: watermarks.iter().map(|watermark| watermark.fire.clone()).collect(),
                idle: idle.clone(),
                events: *events,
                resources,
                replicas,
            })
        });
        Arc::new(InputRoute { factory: Arc::clone(self), input })
    }
}

struct InputRoute {
    factory: Arc<TaskFactory>,
    input: usize,
}

impl Route for InputRoute {
    fn schemas(&self) -> &TopicSchemas {
        self.factory.sub_topology.inputs[self.input].schemas()
    }

    fn delay(&self) -> Duration {
        Duration::ZERO
    }

    fn co_partitioned_topics(&self) -> Vec<&'static str> {
        self.factory.schemas().map(|schemas| schemas.topic).collect()
    }

    fn advances_when_idle(&self) -> bool {
        self.factory.task.get().is_some_and(|task| task.idle.is_some() && task.plan.advances_time(self.input))
    }

    fn needs_ends(&self) -> bool {
        self.factory.task.get().is_some_and(|task| Lifecycle::needs_ends(&**task))
    }

    fn handle_once<'a>(
        &'a self,
        _: &'a RawRecord<'a>,
        context: &'a Context,
        _: &'a mut AckTracker,
    ) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send + 'a>> {
        let error = HandlerError::reject(format!(
            "a record that changes state cannot be handled out of its partition's order; `topology replay {}` rebuilds \
             the state from the source topics",
            context.service().name
        ));
        Box::pin(async move { Err(Failure::Handler(error)) })
    }

    fn spawn(
        self: Arc<Self>,
        partition_state: Arc<PartitionState>,
        record_queue: RecordQueue,
        task_context: Arc<TaskContext>,
        runtime: &runtime::Handle,
    ) -> JoinHandle<()> {
        let Some(task) = self.factory.task.get() else { return runtime.spawn(async {}) };
        let number = partition_state.partition();
        let mut waiting = self.factory.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        let partition = waiting.entry(number).or_insert_with(|| PartialAssignment {
            slots: self.factory.sub_topology.inputs.iter().map(|_| None).collect(),
            end: watch::Sender::new(()),
        });
        partition.slots[self.input] = Some((Arc::clone(&partition_state), task_context, record_queue));
        let mut end = partition.end.subscribe();
        if partition.slots.iter().all(Option::is_some)
            && let Some(PartialAssignment { slots, end }) = waiting.remove(&number)
        {
            let slots = slots
                .into_iter()
                .flatten()
                .map(|(partition_state, task_context, record_queue)| ((partition_state, task_context), record_queue));
            let (partitions, record_queues): (Vec<_>, Vec<_>) = slots.unzip();
            let worker = Worker::of(Arc::clone(task), partitions, record_queues);
            return runtime.spawn(async move {
                worker.run().await;
                drop(end);
            });
        }
        let factory = Arc::clone(&self.factory);
        // This placeholder lives as long as the task that will process the input. A revocation then waits for both, or
        // marks both as lost.
        runtime.spawn(async move {
            tokio::select! {
                biased;
                _ = end.changed() => return,
                () = partition_state.halted() => {}
            }
            if !factory.forget(number) {
                end.changed().await.ok();
            }
        })
    }

    fn offline_task(self: Arc<Self>) -> Box<dyn OfflineTask> {
        let task = self.factory.task.get().expect("`TaskFactory::route` creates the task before the route");
        Box::new(OfflineRunner::new(Arc::clone(task)))
    }
}
