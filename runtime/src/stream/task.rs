//! The task of a sub-topology for one partition.
//!
//! Each task owns its state: nothing is shared, and nothing is locked. State changes are committed in one transaction with the
//! offsets of the records that caused them, and with all their output.

use std::future::pending;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use super::calls::{Answer, Terms};
use super::changelog::{Changelogs, Changes};
use super::checkpoint::{Repair, TaskCheckpoint};
use super::copies::{Copies, Copy, Here};
use super::forgotten;
use super::part::{Input, State, Tick};
use super::queries::Pending;
use super::query::Query;
use super::restore::{self, Marks, Waiting};
use super::routing::CommandRouter;
use super::watermark::checkpoint::{self, Checkpointed};
use super::watermark::plan::Plan;
use super::watermark::sequencer::Sequencer;
use super::watermark::tracker::Tracker;
use crate::context::Context;
use crate::error::{HandlerError, SendError};
use crate::group::bench::{Reached, Room};
use crate::group::lane::Lane;
use crate::group::supply::{Records, Supply};
use crate::group::worker::Tools;
use crate::group::{Failure, Handle, Raw};
use crate::metrics::Metrics;
use crate::native::{Earlier, Outgoing};
use crate::output::Output;
use crate::panics;
use crate::producer::{Handled, Tally};
use crate::reader::Fittings;
use crate::schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::time;

/// Runs a part.
pub(super) struct Stages<S> {
    /// Its number among those of the processor.
    pub(super) part: usize,
    pub(super) inputs: Vec<Arc<dyn Input<S>>>,
    pub(super) plan: Arc<Plan>,
    /// For each stage of the plan, what emits its delayed records.
    pub(super) fires: Vec<Option<Tick<S>>>,
    pub(super) idle: Option<(Duration, Option<Tick<S>>)>,
    pub(super) events: Option<&'static str>,
    pub(super) fittings: Fittings,
    /// What other instances keep, if this one stands by.
    pub(super) copies: Option<Arc<Copies<Checkpointed<S>>>>,
}

/// What the task of a partition has.
pub(crate) struct Desk<S> {
    stores: Checkpointed<S>,
    tracker: Tracker,
    checkpoint: TaskCheckpoint,
    /// Set for an aggregate on a cluster.
    router: Option<CommandRouter>,
    output: Output,
    /// The time of the latest record, for the idle timeout of a part without watermarks.
    latest: i64,
    sizes: Sizes,
    /// What the state contained when it had come back.
    marks: Marks,
    /// Marks this partition as local, so that no standby replica of it is maintained here.
    here: Option<Here<Checkpointed<S>>>,
    /// There until then.
    waiting: Option<Waiting>,
    /// What is asked from outside, once the state is there, and the first query that was taken from there.
    queries: Option<UnboundedReceiver<Pending>>,
    asked: Option<Pending>,
}

/// What `/metrics` says of the stores of a partition, for as long as the partition is here.
struct Sizes {
    metrics: Arc<Metrics>,
    told: Vec<(&'static str, i32)>,
}

impl Sizes {
    fn tell(&mut self, changelog: &'static str, partition: i32, keys: usize) {
        if !self.told.contains(&(changelog, partition)) {
            self.told.push((changelog, partition));
        }
        self.metrics.set_keys(changelog, partition, Some(keys));
    }
}

impl Drop for Sizes {
    fn drop(&mut self) {
        self.told.iter().for_each(|(changelog, partition)| self.metrics.set_keys(changelog, *partition, None));
    }
}

impl<S: State> Stages<S> {
    fn input(&self, raw: &Raw<'_>) -> &Arc<dyn Input<S>> {
        &self.inputs[raw.input]
    }

    /// The time of the latest record, as far as state that has come back tells it. A test has a task for each record, and remembers.
    fn latest(&self, state: &mut S, partition: i32) -> i64 {
        let mut latest = i64::MIN;
        state.each(&mut |_, store| latest = latest.max(store.now().unwrap_or(i64::MIN)));
        match &self.fittings.changelogs {
            Changelogs::Memory(memory) => memory.latest(self.part, partition, |known| known.unwrap_or(latest)),
            Changelogs::Cluster(_) => latest,
        }
    }

    /// Up to where a changelog was written since this was last called.
    fn written(&self, changelog: &'static str, partition: i32) -> i64 {
        self.fittings.producer.as_ref().and_then(|producer| producer.take_end(changelog, partition)).unwrap_or_default()
    }
}

impl<S: State> Handle for Stages<S> {
    type Scratch = Desk<S>;

    fn scratch(&self) -> Desk<S> {
        let sizes = Sizes { metrics: Arc::clone(&self.fittings.metrics), told: Vec::new() };
        let waiting = Waiting::begin(&self.fittings.changelogs);
        let (mut output, marks) = (self.fittings.output(), Marks::new());
        let mut stores = Checkpointed::<S>::new();
        let mut has_clock = false;
        stores.state.each(&mut |_, store| has_clock |= store.has_clock());
        if has_clock {
            output.horizon = self.fittings.horizon;
        }
        let tracker = Tracker::new(&self.plan, &self.fittings.ends, 0, self.fittings.horizon);
        Desk {
            stores,
            tracker,
            checkpoint: TaskCheckpoint::default(),
            router: None,
            output,
            latest: i64::MIN,
            sizes,
            marks,
            here: None,
            waiting,
            queries: None,
            asked: None,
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

    fn keeps(&self) -> bool {
        true
    }

    fn publish(&self, desk: &mut Desk<S>) {
        desk.output.tell_counts();
        desk.tracker.publish();
    }

    async fn begin(&self, desk: &mut Desk<S>, lane: &Lane, tools: &Tools) -> Result<(), ServiceError> {
        let (partition, sizes) = (lane.partition(), &mut desk.sizes);
        let (here, copy) = self.copies.as_ref().map(|copies| copies.take(partition)).unzip();
        desk.here = here;
        desk.output.attach(tools, partition);
        let restored =
            restore::restore(&self.fittings.changelogs, copy.flatten(), &mut desk.stores, lane, tools).await?;
        desk.marks = restored.marks;
        if let Changelogs::Cluster(cluster) = &self.fittings.changelogs {
            let repair = Repair { service: tools.context.service().name, is_aggregate: self.events.is_some() };
            let (logs, guard) = ((partition, restored.logs), cluster.guard.clone());
            desk.checkpoint = TaskCheckpoint::verify(&mut desk.stores, logs, guard, repair)?;
            let clients = cluster.guard.clone().zip(self.fittings.producer.clone());
            desk.router = clients
                .filter(|_| self.fittings.calls.is_some())
                .map(|(guard, producer)| CommandRouter::new(self.inputs[0].schemas().topic, guard, producer));
            if let Some(events) = self.events {
                forgotten::check(cluster, events, &mut desk.stores.state, lane).await?;
            }
        }
        desk.latest = self.latest(&mut desk.stores.state, partition);
        desk.waiting = None;
        for (topic, _) in &desk.marks {
            self.written(topic, partition);
        }
        desk.stores.state.each(&mut |topic, store| sizes.tell(topic, partition, store.len()));
        if !lane.is_halted() {
            desk.queries = Some(self.fittings.queries.open(self.part, partition));
        }
        Ok(())
    }

    fn open(&self, desk: &mut Desk<S>, partition: i32, mut inputs: Vec<Supply>) -> Supply {
        let topics: Vec<&'static str> = self.inputs.iter().map(|input| input.schemas().topic).collect();
        desk.checkpoint.align(&topics, &mut inputs);
        desk.tracker = Tracker::new(&self.plan, &self.fittings.ends, partition, self.fittings.horizon);
        desk.tracker.restore(&mut desk.stores);
        // A test has a task for each step, and counts the idle time itself.
        if let Changelogs::Cluster(_) = self.fittings.changelogs {
            desk.tracker.resume_idle_timeout();
        }
        self.fittings.metrics.watermarks.add(&desk.tracker.report);
        if self.needs_ends() {
            return Supply::Sequenced(Box::new(Sequencer::new(inputs, &desk.tracker)));
        }
        inputs.pop().unwrap_or_else(Supply::closed)
    }

    fn needs_ends(&self) -> bool {
        self.plan.is_sequenced() || self.idle.is_some()
    }

    fn consume(&self, raw: &Raw<'_>, desk: &mut Desk<S>) {
        desk.tracker.consume(raw);
    }

    fn owes_commit(&self, desk: &mut Desk<S>) -> bool {
        desk.tracker.owes_markers()
    }

    async fn asked(&self, desk: &mut Desk<S>) {
        let Some(queries) = desk.queries.as_mut().filter(|_| desk.asked.is_none()) else { return pending().await };
        desk.asked = queries.recv().await;
        if desk.asked.is_none() {
            // Another task answers for the partition by now.
            desk.queries = None;
            pending().await
        }
    }

    fn answer(&self, desk: &mut Desk<S>) {
        let Some(queries) = &mut desk.queries else { return };
        while let Some(asked) = desk.asked.take().or_else(|| queries.try_recv().ok()) {
            let mut query = Query::new(asked.wanted());
            // What a stage passes on is made by expressions of the flow.
            let shown = catch_unwind(AssertUnwindSafe(|| desk.stores.state.show(&mut query)));
            asked.answer(shown.map(|()| query.into_answer()).map_err(|payload| panics::message(&*payload)));
        }
    }

    fn move_out(&self, desk: &mut Desk<S>, partition: i32, room: &Room) {
        desk.stores.state.each(&mut |changelog, store| {
            store.move_out(room.values);
            store.settle(&mut || Some(room.folder.join(format!("{changelog}-{partition}"))));
        });
    }

    async fn finish(&self, desk: &mut Desk<S>, partition: i32, tally: &mut Tally) -> Result<(), ServiceError> {
        if let Changelogs::Memory(memory) = &self.fittings.changelogs {
            memory.latest(self.part, partition, |_| desk.latest);
        }
        let Some(producer) = &self.fittings.producer else { return Ok(()) };
        let mut changes = Changes::default();
        let (mut topics, sizes, mut fault) = (Vec::new(), &mut desk.sizes, None);
        desk.stores.state.each(&mut |topic, store| {
            topics.push(topic);
            sizes.tell(topic, partition, store.len());
            // A store has no time before its first watermark, and Kafka takes no negative timestamp.
            store.changes(&mut |key, value, time| changes.push(topics.len() - 1, key, value, time.max(0)));
            fault = fault.take().or_else(|| store.take_fault());
        });
        let markers = desk.tracker.markers(&mut desk.stores.state);
        if self.plan.is_tracked() {
            desk.tracker.checkpoint(&mut desk.stores.checkpoints);
            for (store, checkpoint) in desk.stores.checkpoints.iter().flatten().enumerate() {
                changes.push(store, checkpoint::KEY, Some(&checkpoint.to_bytes()), time::now());
            }
        }
        if let Some(fault) = fault {
            return Err(ServiceError::Disk(fault));
        }
        let numbers: Result<Vec<usize>, SendError> = topics.into_iter().map(|topic| producer.number(topic)).collect();
        let numbers = numbers.map_err(ServiceError::Lost)?;
        for change in changes.iter() {
            let record = Outgoing {
                topic: numbers[change.store],
                partition: Some(partition),
                key: Some(change.key),
                value: change.value,
                timestamp: Some(change.time),
                headers: &[],
                earlier: Earlier::Stays,
            };
            producer.write_for(&record, tally).await.map_err(ServiceError::Lost)?;
        }
        producer.broadcast(markers, tally).await.map_err(ServiceError::Lost)
    }

    fn checkpoint(&self, desk: &mut Desk<S>, ends: &[Handled], tally: &mut Tally) {
        desk.checkpoint.write(&mut desk.stores, ends, tally);
    }

    fn leave(&self, desk: Desk<S>, partition: i32) {
        let Changelogs::Cluster(cluster) = &self.fittings.changelogs else { return };
        let mut marks = desk.marks;
        for (topic, mark) in &mut marks {
            mark.next = mark.next.max(self.written(topic, partition));
        }
        let copy = Copy { state: desk.stores, marks };
        let copy = match desk.here {
            Some(here) => here.leave(copy),
            None => Some(copy),
        };
        if let (Some(Copy { state, marks }), Some(snapshots)) = (copy, &cluster.snapshots) {
            snapshots.write(state, partition, marks);
        }
    }

    fn given_up(&self, raw: &Raw<'_>, failure: &Failure, tally: &mut Tally) {
        let Some(calls) = &self.fittings.calls else { return };
        let promise = calls.promise(Terms::of(raw), Answer::failed(failure.to_string()));
        promise.into_iter().for_each(|promise| tally.promise(promise));
    }

    fn look_ahead(&self, records: &Records, desk: &mut Desk<S>) {
        desk.output.intake.look_ahead(records, |input| self.inputs[input].schemas());
    }

    fn passes_time(&self) -> bool {
        self.idle.is_some()
    }

    async fn pass_time(&self, quiet: Duration, desk: &mut Desk<S>, tally: &mut Tally) -> Result<bool, Failure> {
        let Some((idle, tick)) = self.idle else { return Ok(false) };
        let elapsed = time::milliseconds(quiet).saturating_sub(time::milliseconds(idle));
        let Some(tick) = tick else {
            desk.tracker.aim_idle(elapsed);
            return self.emit_due(desk, tally, |desk| self.advance(desk)).await;
        };
        if desk.latest == i64::MIN {
            return Ok(false);
        }
        let time = desk.latest.saturating_add(elapsed);
        let tick = |desk: &mut Desk<S>| tick(time, &mut desk.stores.state, &mut desk.output).map_err(Failure::Handler);
        self.emit_due(desk, tally, tick).await
    }

    async fn catch_up(&self, reached: Reached<'_>, desk: &mut Desk<S>, tally: &mut Tally) -> Result<bool, Failure> {
        let mut of_store = Vec::new();
        desk.stores.state.each(&mut |changelog, _| of_store.push(reached(changelog)));
        desk.tracker.aim_at(&of_store);
        self.emit_due(desk, tally, |desk| self.advance(desk)).await
    }

    async fn handle(&self, raw: &Raw<'_>, _: &Context, desk: &mut Desk<S>, tally: &mut Tally) -> Result<(), Failure> {
        if !raw.is_record() || desk.tracker.is_left_over(raw) {
            return Box::pin(self.control(raw, desk, tally)).await;
        }
        desk.output.intake.take(raw, self.input(raw).schemas()).await?;
        desk.output.begin(raw);
        let timestamp = desk.output.time();
        desk.output.horizon.check(timestamp).map_err(Failure::Handler)?;
        if self.fittings.calls.is_some() {
            desk.output.command(raw);
        }
        let processed = guarded(|| self.process(raw, timestamp, desk));
        if let Some(router) = desk.router.as_mut().filter(|_| processed.is_ok() && desk.output.was_for_new_aggregate())
            && let Some(partition) = Box::pin(router.other_partition(raw)).await
        {
            desk.tracker.roll_back(&mut desk.stores.state);
            return Ok(Box::pin(router.forward(raw, partition, tally)).await?);
        }
        let outcome = match processed.inspect(|()| desk.output.end_record(&mut desk.stores.state)) {
            Ok(()) => match desk.output.write(Some(raw), tally).await {
                Err(Failure::Undelivered(error @ SendError::Refused { .. })) if self.fittings.calls.is_some() => {
                    desk.tracker.roll_back(&mut desk.stores.state);
                    desk.output.refuse(&error);
                    Ok(())
                }
                written => written,
            },
            failed => failed,
        };
        self.settle(desk, outcome)?;
        let output = &mut desk.output;
        desk.latest = output.time_of_record().max(desk.latest);
        if let (Some(calls), Some(answer)) = (&self.fittings.calls, output.take_answer()) {
            if let Some(reason) = answer.reason() {
                self.fittings.metrics.refused();
                tracing::debug!(topic = self.topic(raw.input), offset = raw.offset, "a command is refused: {reason}");
            }
            calls.note(raw, &answer);
            calls.promise(output.terms(), answer).into_iter().for_each(|promise| tally.promise(promise));
        }
        Ok(())
    }
}

impl<S: State> Stages<S> {
    /// Emits what is due before a record, then passes the record through the stages.
    #[inline]
    fn process(&self, raw: &Raw<'_>, timestamp: i64, desk: &mut Desk<S>) -> Result<(), Failure> {
        if !self.plan.is_tracked() {
            return self.input(raw).apply(raw, &mut desk.stores.state, &mut desk.output);
        }
        desk.tracker.aim(raw, timestamp);
        desk.tracker.advance(&self.fires, &mut desk.stores.state, &mut desk.output)?;
        desk.output.end_due(desk.tracker.fired(), &mut desk.stores.state);
        let first = desk.output.staged();
        self.input(raw).apply(raw, &mut desk.stores.state, &mut desk.output)?;
        desk.tracker.stamp(first, &mut desk.output).map_err(Failure::Handler)
    }

    /// Advances the watermarks to their targets, without a record.
    fn advance(&self, desk: &mut Desk<S>) -> Result<bool, Failure> {
        let has_emitted = desk.tracker.advance(&self.fires, &mut desk.stores.state, &mut desk.output)?;
        desk.tracker.stamp(desk.output.staged(), &mut desk.output).map_err(Failure::Handler)?;
        Ok(has_emitted)
    }

    /// Processes an item that is no data.
    async fn control(&self, raw: &Raw<'_>, desk: &mut Desk<S>, tally: &mut Tally) -> Result<(), Failure> {
        desk.tracker.probe(raw)?;
        if raw.is_record() || !self.plan.is_tracked() {
            return Ok(());
        }
        desk.tracker.aim(raw, i64::MIN);
        let emitted = self.emit_due(desk, tally, |desk| self.advance(desk).map(|_| true)).await;
        // There is no record to skip or to dead-letter in its place.
        emitted.map(drop).map_err(|failure| match failure {
            Failure::Due { .. } | Failure::Timer { .. } => failure,
            cause => Failure::Due { stage: desk.tracker.fired(), cause: Box::new(cause) },
        })
    }

    /// Runs `emit` and writes its output. Clocks advance only if it returns true: a quiet topic then causes no transactions, and no
    /// record is late for nothing.
    async fn emit_due(
        &self,
        desk: &mut Desk<S>,
        tally: &mut Tally,
        emit: impl FnOnce(&mut Desk<S>) -> Result<bool, Failure>,
    ) -> Result<bool, Failure> {
        desk.output.clear();
        let outcome = match guarded(|| emit(desk)) {
            Ok(false) => {
                desk.tracker.roll_back(&mut desk.stores.state);
                return Ok(false);
            }
            Ok(true) => {
                desk.output.end_due(desk.tracker.fired(), &mut desk.stores.state);
                desk.output.write(None, tally).await
            }
            Err(failure) => Err(failure),
        };
        self.settle(desk, outcome).map(|()| true)
    }

    /// Commits the changes of a step that succeeded, or rolls them back.
    #[inline]
    fn settle(&self, desk: &mut Desk<S>, outcome: Result<(), Failure>) -> Result<(), Failure> {
        if let Err(failure) = outcome {
            let failure = of_timer(&mut desk.stores.state, failure);
            desk.tracker.roll_back(&mut desk.stores.state);
            return Err(failure);
        }
        for stage in desk.output.left_out() {
            if self.fittings.metrics.late(stage) {
                tracing::warn!(
                    stage,
                    time = desk.output.time(),
                    "dropped a late record: its event time is behind the watermark by more than the stage waits. \
                     `topology_records_late_total` counts all of them; raise `grace` if the source is out of order"
                );
            }
        }
        desk.tracker.commit(&mut desk.stores.state);
        Ok(())
    }
}

/// Turns a panic of an expression into the failure of its record.
#[inline]
fn guarded<T>(step: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    let panicked =
        |payload: Box<dyn std::any::Any + Send>| Failure::Handler(HandlerError::reject(panics::message(&*payload)));
    catch_unwind(AssertUnwindSafe(step)).map_err(panicked)?
}

/// The failure of a record, or that of the timer that fired before it.
fn of_timer<S: State>(state: &mut S, failure: Failure) -> Failure {
    let mut rings = None;
    state.each(&mut |changelog, store| rings = rings.or(store.rings().map(|time| (changelog, time))));
    match (rings, failure) {
        (Some((changelog, time)), Failure::Due { cause, .. }) => Failure::Timer { changelog, time, cause },
        (Some((changelog, time)), failure) => Failure::Timer { changelog, time, cause: Box::new(failure) },
        (None, failure) => failure,
    }
}
