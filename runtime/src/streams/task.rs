//! The task of a sub-topology for one partition.
//!
//! Each task owns its state: nothing is shared, and nothing is locked. State changes are committed in one transaction with the
//! offsets of the records that caused them, and with all their output.

mod deferred;
mod lifecycle;
mod misrouted;
mod missing_state;
mod punctuation;
mod requests;
mod step;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use super::checkpoint::TaskCheckpoint;
use super::checkpoint::placement::Placement;
use super::erased::{AnyState, AnyTick, StateType};
use super::query::dispatch::PendingQuery;
use super::resources::StreamResources;
use super::state::changelog::Changelogs;
use super::state::evolution::partials::PartialConversion;
use super::state::restore::{RestoreInProgress, RestorePositions};
use super::state::standby::{ActivePartition, StandbyReplicas};
use super::sub_topology::Input;
use super::watermark::checkpoint::Checkpointed;
use super::watermark::plan::Plan;
use super::watermark::tracker::Tracker;
use crate::client::producer::AckTracker;
use crate::client::producer::format_gate::AwaitedReader;
use crate::engine::failure::Attempt;
use crate::engine::output::Output;
use crate::engine::queue::Records;
use crate::engine::reply::AttemptOutcome;
use crate::engine::{Failure, RawRecord, Task};
use crate::record::error::SendError;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::Context;
use crate::service::metrics::Metrics;
use misrouted::CommandRouter;

pub(super) struct StreamTask {
    /// The index of the sub-topology in the processor.
    pub(super) sub_topology: usize,
    pub(super) state_type: StateType,
    pub(super) inputs: Vec<Arc<dyn Input>>,
    pub(super) plan: Arc<Plan>,
    /// For each stage of the plan, the function that emits its delayed records.
    pub(super) fires: Vec<Option<AnyTick>>,
    pub(super) idle: Option<(Duration, Option<AnyTick>)>,
    pub(super) events: Option<&'static str>,
    pub(super) resources: StreamResources,
    /// The standby replicas of other instances' partitions, if enabled.
    pub(super) replicas: Option<Arc<StandbyReplicas>>,
}

pub(crate) struct StreamTaskState {
    stores: Checkpointed,
    tracker: Tracker,
    /// Whether a store has a clock that follows no watermark.
    has_own_clock: bool,
    checkpoint: TaskCheckpoint,
    /// The partition count for which the state was built. Set only for a processor on a cluster.
    placement: Option<Placement>,
    /// The inputs whose producers may still use an earlier partition count: the source topics, if state was moved.
    checked_inputs: Vec<usize>,
    partial_conversions: Vec<PartialConversion>,
    /// Set for an aggregate on a cluster.
    router: Option<CommandRouter>,
    /// Set until the first commit of a task that reads a repartition topic in a new group.
    awaited: Option<AwaitedReader>,
    output: Output,
    /// The latest event time, for the idle timeout of a sub-topology without watermarks.
    latest: i64,
    sizes: StoreSizes,
    /// The changelog offsets up to which the state was restored.
    positions: RestorePositions,
    /// Marks this partition as local, so that no standby replica of it is maintained here.
    active: Option<ActivePartition>,
    /// Keeps the service unready until the state is restored.
    waiting: Option<RestoreInProgress>,
    /// The channel of interactive queries, opened after the restore. `next_query` is the first query received from it.
    queries: Option<UnboundedReceiver<PendingQuery>>,
    next_query: Option<PendingQuery>,
}

/// Reports the store sizes of a partition to `/metrics` while the partition is assigned.
struct StoreSizes {
    metrics: Arc<Metrics>,
    reported: Vec<(&'static str, i32)>,
}

impl StoreSizes {
    fn report(&mut self, changelog: &'static str, partition: i32, keys: usize) {
        if !self.reported.contains(&(changelog, partition)) {
            self.reported.push((changelog, partition));
        }
        self.metrics.set_keys(changelog, partition, Some(keys));
    }
}

impl Drop for StoreSizes {
    fn drop(&mut self) {
        self.reported.iter().for_each(|(changelog, partition)| self.metrics.set_keys(changelog, *partition, None));
    }
}

impl StreamTask {
    fn input(&self, raw: &RawRecord<'_>) -> &Arc<dyn Input> {
        &self.inputs[raw.input]
    }

    /// The latest event time in the restored state. Tests create a new task for each record, so their in-memory
    /// changelogs retain this time between tasks.
    fn latest(&self, state: &mut AnyState, partition: i32) -> i64 {
        let mut latest = i64::MIN;
        state.each(&mut |_, store| latest = latest.max(store.now().unwrap_or(i64::MIN)));
        match &self.resources.changelogs {
            Changelogs::Memory(memory) => memory.latest(self.sub_topology, partition, |known| known.unwrap_or(latest)),
            Changelogs::Cluster(_) => latest,
        }
    }

    /// Moves changelog positions past the records that the brokers have acknowledged.
    fn advance_positions(&self, positions: &mut RestorePositions, partition: i32) {
        positions
            .iter_mut()
            .for_each(|(topic, position)| position.next = position.next.max(self.written(topic, partition)));
    }

    /// The offset after the last acknowledged write to a changelog partition; 0 if there was none since the last call.
    fn written(&self, changelog: &'static str, partition: i32) -> i64 {
        self.resources
            .engine
            .producer
            .as_ref()
            .and_then(|producer| producer.take_end(changelog, partition))
            .unwrap_or_default()
    }
}

impl Task for StreamTask {
    type State = StreamTaskState;

    fn new_state(&self) -> StreamTaskState {
        let sizes = StoreSizes { metrics: Arc::clone(&self.resources.engine.metrics), reported: Vec::new() };
        let waiting = RestoreInProgress::begin(&self.resources.changelogs);
        let (mut output, positions) = (self.resources.engine.output(), RestorePositions::new());
        let mut stores = Checkpointed::new(self.state_type);
        let (mut has_clock, mut has_own_clock) = (false, false);
        stores.state.each(&mut |_, store| {
            has_clock |= store.has_clock();
            has_own_clock |= store.has_own_clock();
        });
        if has_clock {
            output.horizon = self.resources.horizon;
        }
        let tracker = Tracker::new(&self.plan, &self.resources, 0);
        StreamTaskState {
            stores,
            tracker,
            has_own_clock,
            checkpoint: TaskCheckpoint::default(),
            placement: None,
            checked_inputs: Vec::new(),
            partial_conversions: Vec::new(),
            router: None,
            awaited: None,
            output,
            latest: i64::MIN,
            sizes,
            positions,
            active: None,
            waiting,
            queries: None,
            next_query: None,
        }
    }

    fn schemas(&self) -> &TopicSchemas {
        self.inputs[0].schemas()
    }

    fn topic(&self, input: usize) -> &'static str {
        self.inputs[input].schemas().topic
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn publish(&self, task_state: &mut StreamTaskState) {
        task_state.output.publish_counts();
        task_state.tracker.publish();
    }

    fn look_ahead(&self, records: &Records, task_state: &mut StreamTaskState) {
        task_state.output.enrichment.look_ahead(records, |input| self.inputs[input].schemas());
    }

    #[inline]
    fn try_process(&self, raw: &RawRecord<'_>, state: &mut StreamTaskState, acks: &mut AckTracker) -> Option<Attempt> {
        let is_plain = self.resources.calls.is_none() && !state.output.enrichment.is_used();
        if !is_plain || state.tracker.has_pending_expiry() || !raw.is_record() || state.tracker.may_be_left_over(raw) {
            return None;
        }
        let processed = match self.check_format(raw, state).and_then(|()| self.begin(raw, state)) {
            Ok(timestamp) => self.guarded(|| self.apply(raw, timestamp, state)),
            Err(failure) => return Some(Err(failure)),
        };
        if processed.is_ok() {
            state.output.end_record(&mut state.stores.state);
            state.output.try_write(raw, acks)?;
        }
        Some(self.end(raw, state, processed))
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        _: &Context,
        task_state: &mut StreamTaskState,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        let mut outcome = Ok(());
        if !task_state.output.take_unwritten() {
            if task_state.tracker.expire(&mut task_state.stores.state) {
                return Ok(());
            }
            if !raw.is_record() || task_state.tracker.is_left_over(raw) {
                return Box::pin(self.control(raw, task_state, acks)).await;
            }
            self.check_format(raw, task_state)?;
            if task_state.output.enrichment.needs_calls() {
                Box::pin(task_state.output.enrichment.wait(raw, self.input(raw).schemas())).await?;
            }
            let timestamp = self.begin(raw, task_state)?;
            if self.resources.calls.is_some() {
                task_state.output.command(raw);
            }
            outcome = self.guarded(|| self.apply(raw, timestamp, task_state));
            if let Some(router) =
                task_state.router.as_mut().filter(|_| outcome.is_ok() && task_state.output.was_for_new_aggregate())
                && let Some(partition) = Box::pin(router.other_partition(raw)).await
            {
                task_state.tracker.roll_back(&mut task_state.stores.state);
                return Ok(Box::pin(router.forward(raw, partition, acks)).await?);
            }
            if outcome.is_ok() {
                task_state.output.end_record(&mut task_state.stores.state);
            }
        }
        if outcome.is_ok() && task_state.output.needs_write() {
            outcome = task_state.output.write(Some(raw), acks).await.or_else(|failure| match &*failure {
                Failure::Undelivered(error @ SendError::Refused { .. }) if self.resources.calls.is_some() => {
                    task_state.tracker.roll_back(&mut task_state.stores.state);
                    task_state.output.refuse(error);
                    Ok(())
                }
                _ => Err(failure),
            });
        }
        self.end(raw, task_state, outcome)?;
        let output = &mut task_state.output;
        if let (Some(calls), Some(reply)) = (&self.resources.calls, output.take_reply()) {
            if let AttemptOutcome::Answered(reply) = &reply
                && let Some(reason) = reply.reason()
            {
                self.resources.engine.metrics.refused();
                tracing::debug!(topic = self.topic(raw.input), offset = raw.offset, "rejected a command: {reason}");
                calls.record_rejection(raw, reply);
            }
            calls.callback(output.command_headers(), reply).into_iter().for_each(|callback| acks.on_commit(callback));
        }
        Ok(())
    }
}
