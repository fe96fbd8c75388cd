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

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use super::checkpoint::TaskCheckpoint;
use super::checkpoint::placement::{Placement, moved_state};
use super::erased::{AnyState, AnyTick, StateType};
use super::operator::partial_aggregate::{Envelope, is_total, unmergeable};
use super::query::dispatch::PendingQuery;
use super::resources::StreamResources;
use super::state::changelog::Changelogs;
use super::state::evolution::partials::{Converted, PartialConversion};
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
use crate::engine::pack::ConsumedPack;
use crate::engine::queue::Records;
use crate::engine::reply::AttemptOutcome;
use crate::engine::{Failure, RawRecord, Task};
use crate::record::error::{HandlerError, SendError};
use crate::record::partial_aggregate::is_subtotal;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::Context;
use crate::service::metrics::Metrics;
use crate::service::panics;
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
    async fn process(
        &self,
        raw: &RawRecord<'_>,
        _: &Context,
        task_state: &mut StreamTaskState,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        if task_state.tracker.expire(&mut task_state.stores.state) {
            return Ok(());
        }
        if !raw.is_record() || task_state.tracker.is_left_over(raw) {
            return Box::pin(self.control(raw, task_state, acks)).await;
        }
        if raw.key.is_none()
            && let Some(error) = ConsumedPack::error(self.topic(raw.input), raw)
        {
            return Err(Failure::of_pack(error));
        }
        // Such a partial aggregate has its functions in the order of the changelog, and its fingerprint may not show that.
        if is_total(raw.value)
            && task_state.stores.has_reordered_functions()
            && is_subtotal(self.topic(raw.input), raw.value)
        {
            return Err(Failure::Handler(unmergeable()));
        }
        if task_state.output.enrichment.needs_calls() {
            Box::pin(task_state.output.enrichment.wait(raw, self.input(raw).schemas())).await?;
        }
        task_state.output.enrichment.expose_headers(raw);
        task_state.output.begin(raw);
        let timestamp = task_state.output.time();
        task_state.output.horizon.check(timestamp).map_err(Failure::Handler)?;
        if task_state.checked_inputs.contains(&raw.input)
            && let Some(partition) = task_state
                .placement
                .and_then(|placement| moved_state(placement, self.input(raw).schemas().partitioner, raw))
        {
            return Err(Failure::Handler(HandlerError::reject(format!(
                "the state of its key has moved to partition {partition}, but its producer has used an earlier partition count; a \
                 stage `key_by: key` after the source sends such records to their state"
            ))));
        }
        if self.resources.calls.is_some() {
            task_state.output.command(raw);
        }
        let processed = self.guarded(|| self.apply(raw, timestamp, task_state));
        if let Some(router) =
            task_state.router.as_mut().filter(|_| processed.is_ok() && task_state.output.was_for_new_aggregate())
            && let Some(partition) = Box::pin(router.other_partition(raw)).await
        {
            task_state.tracker.roll_back(&mut task_state.stores.state);
            return Ok(Box::pin(router.forward(raw, partition, acks)).await?);
        }
        let outcome = match processed.inspect(|()| task_state.output.end_record(&mut task_state.stores.state)) {
            Ok(()) if task_state.output.needs_write() => {
                task_state.output.write(Some(raw), acks).await.or_else(|failure| match &*failure {
                    Failure::Undelivered(error @ SendError::Refused { .. }) if self.resources.calls.is_some() => {
                        task_state.tracker.roll_back(&mut task_state.stores.state);
                        task_state.output.refuse(error);
                        Ok(())
                    }
                    _ => Err(failure),
                })
            }
            processed => processed,
        };
        let is_interrupted = task_state.tracker.is_interrupted();
        self.settle(Some(raw), task_state, outcome)?;
        if is_interrupted && task_state.stores.check_disks().is_ok() {
            task_state.output.enrichment.is_retained = true;
        }
        let output = &mut task_state.output;
        task_state.latest = output.time_of_record().max(task_state.latest);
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

impl StreamTask {
    /// Emits the results that are due before a record, then passes the record through the stages.
    #[inline]
    fn apply(&self, raw: &RawRecord<'_>, timestamp: i64, task_state: &mut StreamTaskState) -> Attempt {
        if !self.plan.is_tracked() {
            return self.pass(raw, task_state);
        }
        task_state.tracker.set_item_targets(raw, timestamp);
        task_state.tracker.advance(&self.fires, &mut task_state.stores.state, &mut task_state.output)?;
        task_state.output.end_due(task_state.tracker.fired(), &mut task_state.stores.state);
        if task_state.tracker.is_interrupted() {
            return Ok(());
        }
        let first = task_state.output.staged();
        self.pass(raw, task_state)?;
        task_state.tracker.stamp(first, &mut task_state.output).map_err(Failure::of_handler)
    }

    /// Passes a record through the stages, after converting a partial aggregate of an earlier flow.
    #[inline]
    fn pass(&self, raw: &RawRecord<'_>, task_state: &mut StreamTaskState) -> Attempt {
        let StreamTaskState { stores, output, partial_conversions, .. } = task_state;
        let is_candidate = !partial_conversions.is_empty() && is_subtotal(self.topic(raw.input), raw.value);
        let envelope = raw.value.filter(|_| is_candidate).and_then(Envelope::read);
        match envelope.and_then(|envelope| partial_conversions.iter().find_map(|it| it.apply(&envelope))) {
            None => self.input(raw).apply(raw, &mut stores.state, output),
            Some(Converted::Nothing) => Ok(()),
            Some(Converted::Value(value)) => {
                let mut converted = *raw;
                converted.value = Some(&value);
                self.input(raw).apply(&converted, &mut stores.state, output)
            }
        }
    }

    /// Advances the watermarks to their targets, without a record.
    fn advance(&self, task_state: &mut StreamTaskState) -> Result<bool, Failure> {
        let has_emitted =
            task_state.tracker.advance(&self.fires, &mut task_state.stores.state, &mut task_state.output)?;
        task_state.tracker.stamp(task_state.output.staged(), &mut task_state.output).map_err(Failure::Handler)?;
        Ok(has_emitted)
    }

    /// Processes a control item, as opposed to a data record.
    async fn control(
        &self,
        raw: &RawRecord<'_>,
        task_state: &mut StreamTaskState,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        task_state.tracker.probe(raw)?;
        if raw.is_record() || !self.plan.is_tracked() {
            return Ok(());
        }
        task_state.tracker.set_item_targets(raw, i64::MIN);
        let emitted = self.emit_due(task_state, acks, |task_state| self.advance(task_state).map(|_| true)).await;
        // A control item has no record that could be skipped or dead-lettered.
        emitted.map(drop).map_err(|failure| match failure {
            Failure::Due { .. } | Failure::Timer { .. } => failure,
            cause => Failure::Due { stage: task_state.tracker.fired(), cause: Box::new(cause) },
        })
    }

    /// Runs `emit` and writes its output. If `emit` returns false, the clocks are rolled back, so that an idle topic
    /// causes no transactions and does not needlessly make later records late.
    async fn emit_due(
        &self,
        task_state: &mut StreamTaskState,
        acks: &mut AckTracker,
        emit: impl FnOnce(&mut StreamTaskState) -> Result<bool, Failure>,
    ) -> Result<bool, Failure> {
        task_state.output.clear();
        let outcome = match self.guarded(|| emit(task_state)) {
            Ok(false) => {
                task_state.tracker.roll_back(&mut task_state.stores.state);
                return Ok(false);
            }
            Ok(true) => {
                task_state.output.end_due(task_state.tracker.fired(), &mut task_state.stores.state);
                task_state.output.write(None, acks).await
            }
            Err(failure) => Err(Box::new(failure)),
        };
        self.settle(None, task_state, outcome)?;
        Ok(true)
    }

    /// Runs `step` with the flow's settings in scope, and turns a panic into a failure of the record.
    #[inline]
    fn guarded<T, E: From<Failure>>(&self, step: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        let panicked =
            |payload: Box<dyn std::any::Any + Send>| Failure::Handler(HandlerError::reject(panics::message(&*payload)));
        catch_unwind(AssertUnwindSafe(|| self.resources.engine.settings().scope(step)))
            .unwrap_or_else(|payload| Err(panicked(payload).into()))
    }

    /// Commits the changes of a step that succeeded, or rolls them back.
    #[inline]
    fn settle(&self, raw: Option<&RawRecord<'_>>, task_state: &mut StreamTaskState, outcome: Attempt) -> Attempt {
        if let Err(failure) = outcome {
            let failure = of_timer(&mut task_state.stores.state, *failure);
            task_state.tracker.roll_back(&mut task_state.stores.state);
            // If a store is faulty, it may have caused the failure, so the record is not blamed. Nothing is committed
            // until the store is rebuilt.
            return if task_state.stores.check_disks().is_ok() { Err(Box::new(failure)) } else { Ok(()) };
        }
        task_state.output.count_drops(&self.resources.engine.metrics);
        task_state.output.deferred.commit(raw);
        if task_state.has_own_clock {
            let record = raw.map(|raw| (raw, task_state.output.time_of_record()));
            task_state.tracker.hold_clocks(record, &mut task_state.stores.state);
        }
        task_state.tracker.commit(&mut task_state.stores.state);
        Ok(())
    }
}

/// Attributes a failure to the timer that is firing, if there is one.
fn of_timer(state: &mut AnyState, failure: Failure) -> Failure {
    let mut firing = None;
    state.each(&mut |changelog, store| firing = firing.or(store.rings().map(|time| (changelog, time))));
    match (firing, failure) {
        (Some((changelog, time)), Failure::Due { cause, .. }) => Failure::Timer { changelog, time, cause },
        (Some((changelog, time)), failure) => Failure::Timer { changelog, time, cause: Box::new(failure) },
        (None, failure) => failure,
    }
}
