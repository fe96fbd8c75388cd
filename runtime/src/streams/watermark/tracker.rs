//! Advances the watermarks of one task, emits the results that become due, and reports progress to downstream tasks.
//!
//! A watermark advances from one due time to the next, never past the due time of an upstream stage. So delayed records
//! are emitted in the same order, however far the event time of the input jumps.

mod history;
mod markers;
mod pacer;
mod restore;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::watch;

use super::channel::{self, Progress};
use super::checkpoint::InputProgress;
use super::ends::{Ends, Snapshot};
use super::plan::{Plan, Upstream};
use super::report::Report;
use super::skew::SkewGuard;
use super::stage_state::{StageState, StoreStages};
use super::{UNBOUNDED, UNKNOWN};
use crate::engine::offline::StoreWatermarks;
use crate::engine::output::Output;
use crate::engine::queue::merged::{Bound, Item, Kind};
use crate::engine::watermark::{Stamp, TaskId};
use crate::engine::{Failure, RawRecord};
use crate::record::error::HandlerError;
use crate::record::time::{self, EventTimeLimit};
use crate::service::metrics::Metrics;
use crate::service::panics;
use crate::streams::erased::{AnyState, AnyTick};
use crate::streams::resources::StreamResources;
use crate::streams::state::store::{Store, UNLIMITED};
use pacer::{Backlog, Pacer};

pub(crate) struct Tracker {
    pub(super) plan: Arc<Plan>,
    pub(super) ends: Arc<Ends>,
    pub(super) partition: i32,
    pub(super) inputs: Vec<InputProgress>,
    pub(crate) report: Arc<Report>,
    snapshots: watch::Receiver<Option<Arc<Snapshot>>>,
    stages: Vec<StageState>,
    outputs: Vec<OutputState>,
    /// For each store, the stage that it belongs to, if the stage follows a watermark.
    stores: Vec<Option<usize>>,
    /// For each input, the event time that the idle timeout had reached before the task was restored.
    idle_floors: Vec<i64>,
    /// The input and the event time of the item in flight.
    current: Option<(usize, i64)>,
    /// The sequence number of the last checkpoint.
    sequence: i64,
    /// See `Checkpoint::may_have_packs`. It is never cleared.
    may_have_packs: bool,
    pub(super) horizon: EventTimeLimit,
    metrics: Arc<Metrics>,
    /// The clock skew check of a task without a sequencer.
    skew: Option<SkewGuard>,
    /// A recent reading of the wall clock, plus `max_clock_skew`.
    skew_limit: i64,
    /// For each input, whether it has delivered a new source record since the last markers.
    has_source_progress: Vec<bool>,
    fired: &'static str,
    pacer: Pacer,
}

#[derive(Clone, Debug)]
struct OutputState {
    target: i64,
    ceiling: i64,
    /// The progress that is reported downstream: `next` includes the item in flight, and `stamp` is committed.
    next: Stamp,
    stamp: Stamp,
    sent: Option<markers::Sent>,
}

impl Tracker {
    pub(crate) fn new(plan: &Arc<Plan>, resources: &StreamResources, partition: i32) -> Self {
        let StreamResources { ends, horizon, engine, .. } = resources;
        let output = |writer: u32| {
            let stamp = Stamp { task: TaskId { writer, partition }, time: UNKNOWN, watermark: UNKNOWN };
            OutputState { target: UNKNOWN, ceiling: UNBOUNDED, next: stamp, stamp, sent: None }
        };
        let stores = plan.stages.iter().filter_map(|stage| stage.store).max().map_or(0, |last| last + 1);
        Self {
            plan: Arc::clone(plan),
            ends: Arc::clone(ends),
            partition,
            inputs: vec![InputProgress::default(); plan.inputs.len()],
            report: Arc::new(Report::new(plan, partition)),
            snapshots: ends.subscribe(),
            stages: plan.stages.iter().map(StageState::new).collect(),
            outputs: plan.outputs.iter().map(|plan| output(plan.writer)).collect(),
            stores: (0..stores).map(|store| plan.stages.iter().position(|stage| stage.store == Some(store))).collect(),
            idle_floors: vec![UNKNOWN; plan.inputs.len()],
            current: None,
            sequence: 0,
            may_have_packs: engine
                .producer
                .as_ref()
                .is_some_and(|producer| producer.format_gate().needs_new_checkpoints()),
            horizon: *horizon,
            metrics: Arc::clone(&engine.metrics),
            skew: None,
            skew_limit: UNKNOWN,
            has_source_progress: vec![false; plan.inputs.len()],
            fired: "",
            pacer: Pacer::UNLIMITED,
        }
    }

    /// `max_clock_skew` in milliseconds. It is unlimited in tests, which may use any time.
    fn max_clock_skew(&self) -> i64 {
        if self.horizon.is_unlimited() { i64::MAX } else { self.ends.declared.limits.clock_skew }
    }

    pub(super) fn skew_guard(&self, input: usize) -> SkewGuard {
        SkewGuard::new((&self.plan, input), self.partition, self.max_clock_skew(), &self.metrics)
    }

    /// The time to which a record advances the watermarks of a task without a sequencer.
    #[inline]
    fn admit(&mut self, timestamp: i64) -> i64 {
        if self.skew.is_none() {
            self.skew = Some(self.skew_guard(0));
        }
        self.skew.as_mut().map_or(timestamp, |skew| skew.admit(timestamp, None))
    }

    /// Sets the target watermarks for an item. `timestamp` is its event time if the task has no sequencer.
    #[inline]
    pub(crate) fn set_item_targets(&mut self, raw: &RawRecord<'_>, timestamp: i64) {
        let own;
        let (time, bounds) = if let Some(sequence) = raw.sequence {
            let Item { time, kind, .. } = sequence.item();
            // An unstamped record may be ahead of any number of other records, so it does not advance the event time.
            self.current = (!matches!(kind, Kind::Shuffled(None))).then_some((raw.input, *time));
            (*time, sequence.bounds(self.inputs.len()))
        } else {
            let time = self.admit(timestamp);
            (self.current, own) = (Some((raw.input, time)), [Bound::at(time)]);
            (time, &own[..])
        };
        if self.plan.has_one_target {
            let target = item_target(time, bounds.iter().zip(&self.inputs));
            self.set_targets(|_, _, _| target);
        } else {
            self.set_separate_targets(time, bounds);
        }
    }

    fn set_separate_targets(&mut self, time: i64, bounds: &[Bound]) {
        self.set_targets(|inputs, upstream, _| {
            item_target(time, upstream.inputs.iter().map(|input| (&bounds[*input], &inputs[*input])))
        });
    }

    /// Sets the targets for a task whose inputs are drained: their latest event time plus `elapsed` milliseconds.
    pub(crate) fn set_idle_targets(&mut self, elapsed: i64) {
        let floors = self.idle_floors.clone();
        // A task whose records were all ahead of the wall clock has results, but no event time.
        let has_timed_out = elapsed >= 0 && !self.horizon.is_unlimited();
        let without_records = if has_timed_out { time::now().saturating_sub(self.plan.idle) } else { UNKNOWN };
        self.current = None;
        self.set_targets(|inputs, upstream, _| {
            let latest = upstream.inputs.iter().map(|input| inputs[*input].time.max(floors[*input])).max();
            let latest = latest.filter(|latest| *latest > UNKNOWN);
            latest.map_or(without_records, |latest| latest.saturating_add(elapsed)).min(hold(inputs, upstream))
        });
    }

    /// Sets the targets to the watermarks that another task has reached. `of_store` has the watermark of each store.
    pub(crate) fn set_store_targets(&mut self, of_store: &[Option<i64>]) {
        let plan = Arc::clone(&self.plan);
        self.current = None;
        self.set_targets(|inputs, upstream, stage| {
            let stage = stage.map(|stage| &plan.stages[stage]);
            let reached = stage.and_then(|stage| Some((*of_store.get(stage.store?)?)?.saturating_add(stage.delay)));
            reached.unwrap_or(UNKNOWN).min(hold(inputs, upstream))
        });
    }

    /// Limits all later targets to the watermarks that another task has reached. One that it lacks stays where it is.
    pub(crate) fn set_ceilings(&mut self, changelogs: &[&'static str], reached: StoreWatermarks<'_>) {
        for (state, plan) in self.stages.iter_mut().zip(&self.plan.stages) {
            let Some(store) = plan.store else { continue };
            state.ceiling = reached(changelogs[store]).unwrap_or(UNKNOWN).saturating_add(plan.delay);
        }
        for (state, plan) in self.outputs.iter_mut().zip(&self.plan.outputs) {
            state.ceiling = reached(plan.topic).unwrap_or(UNKNOWN);
        }
    }

    #[inline]
    fn set_targets(&mut self, target: impl Fn(&[InputProgress], &Upstream, Option<usize>) -> i64) {
        for (index, (state, plan)) in self.stages.iter_mut().zip(&self.plan.stages).enumerate() {
            (state.target, state.next) =
                (target(&self.inputs, &plan.upstream, Some(index)).min(state.ceiling), state.watermark);
        }
        for (state, plan) in self.outputs.iter_mut().zip(&self.plan.outputs) {
            (state.target, state.next) = (target(&self.inputs, &plan.upstream, None).min(state.ceiling), state.stamp);
        }
    }

    /// Limits a target to just before the earliest result that an upstream stage has yet to emit.
    #[inline]
    fn limit(&self, target: i64, upstream: &Upstream) -> i64 {
        upstream.after.iter().fold(target, |limit, stage| limit.min(self.stages[*stage].due.saturating_sub(1)))
    }

    /// Advances the stages to their targets. Returns whether anything was emitted. If the step [is interrupted](Self::is_interrupted)
    /// afterwards, it must be committed without its item.
    #[inline]
    pub(crate) fn advance(
        &mut self,
        fires: &[Option<AnyTick>],
        state: &mut AnyState,
        output: &mut Output,
    ) -> Result<bool, Failure> {
        let (mut reach, mut first_due) = (UNKNOWN, UNBOUNDED);
        for stage in &self.stages {
            reach = reach.max(stage.target).max(stage.next.saturating_add(stage.delay));
            first_due = first_due.min(stage.due);
        }
        if first_due <= reach || self.pacer.backlog == Backlog::Results {
            return self.advance_by_due_times(fires, state, output);
        }
        self.stages.iter_mut().for_each(|stage| stage.next = stage.next.max(stage.target.saturating_sub(stage.delay)));
        self.advance_stores(state);
        Ok(false)
    }

    #[inline]
    fn advance_stores(&mut self, state: &mut AnyState) {
        if !self.stores.is_empty() {
            state.advance(StoreStages { stages: &mut self.stages, of_store: &self.stores });
        }
    }

    /// As [`advance`](Self::advance), if a result may be due.
    #[inline(never)]
    fn advance_by_due_times(
        &mut self,
        fires: &[Option<AnyTick>],
        state: &mut AnyState,
        output: &mut Output,
    ) -> Result<bool, Failure> {
        let (mut has_fired, mut left) = (false, self.pacer.limit);
        while let Some(stage) = self.next_due() {
            if left == 0 || output.staged() >= self.pacer.limit {
                return Ok(self.interrupt(Backlog::Results));
            }
            self.fired = self.plan.stages[stage].name;
            let fired =
                catch_unwind(AssertUnwindSafe(|| self.fire((stage, fires[stage].as_ref()), &mut left, state, output)));
            let fired = fired.unwrap_or_else(|payload| Err(HandlerError::reject(panics::message(&*payload))));
            has_fired |=
                fired.map_err(|error| Failure::Due { stage: self.fired, cause: Box::new(Failure::Handler(error)) })?;
        }
        // The remaining results are committed without the item, because a failure of the item would roll them back too.
        if self.pacer.backlog == Backlog::Results {
            return Ok(self.interrupt(Backlog::Nothing));
        }
        for (index, plan) in self.plan.stages.iter().enumerate() {
            let limit = self.limit(self.stages[index].target, &plan.upstream);
            self.stages[index].next = self.stages[index].next.max(limit.saturating_sub(plan.delay));
        }
        self.advance_stores(state);
        Ok(has_fired)
    }

    /// Ends the step in flight without processing its item. Returns true, because the step has to be committed.
    fn interrupt(&mut self, backlog: Backlog) -> bool {
        (self.current, self.pacer.interruption) = (None, Some(backlog));
        true
    }

    /// Of the stages whose watermark can reach their due time, the stage that is due first.
    #[inline]
    fn next_due(&self) -> Option<usize> {
        let stages = self.stages.iter().zip(&self.plan.stages).enumerate();
        let due = stages.filter(|(_, (state, plan))| {
            // A restored store can already have due entries if the delay of its stage has been shortened.
            let reached = || self.limit(state.target, &plan.upstream).max(state.next.saturating_add(plan.delay));
            state.due < UNBOUNDED && state.due <= reached()
        });
        due.min_by_key(|(_, (state, _))| state.due).map(|(stage, _)| stage)
    }

    /// Emits the results at the next due time of a stage. `left` is the number of entries that the step may still emit.
    fn fire(
        &mut self,
        (stage, fire): (usize, Option<&AnyTick>),
        left: &mut usize,
        state: &mut AnyState,
        output: &mut Output,
    ) -> Result<bool, HandlerError> {
        let (due, first) = (self.stages[stage].due, output.staged());
        let watermark = due.saturating_sub(self.plan.stages[stage].delay);
        self.stages[stage].next = self.stages[stage].next.max(watermark);
        self.each_store(state, |_, of, store| {
            if of == stage {
                store.advance(watermark);
                store.limit(*left);
            }
        });
        let has_emitted = fire.map_or(Ok(false), |fire| fire(watermark, state, output))?;
        // The results that are due at a time precede the records of that time.
        let time = due.saturating_sub(1);
        self.stamp_from(first, output, |upstream| if upstream.after.contains(&stage) { time } else { UNKNOWN })?;
        self.each_store(state, |tracker, of, store| {
            if of == stage {
                let before = std::mem::replace(left, store.limit(UNLIMITED).min(*left));
                tracker.pacer.used += before - *left;
            }
            tracker.stages[of].note_due(store);
        });
        Ok(has_emitted)
    }

    /// Stamps the records that the stages have emitted for the item in flight, starting at index `first`.
    #[inline]
    pub(crate) fn stamp(&mut self, first: usize, output: &mut Output) -> Result<(), HandlerError> {
        if self.outputs.is_empty() {
            return Ok(());
        }
        let current = self.current;
        self.stamp_from(first, output, |upstream| {
            current.filter(|(input, _)| upstream.inputs.contains(input)).map_or(UNKNOWN, |(_, time)| time)
        })
    }

    #[inline]
    fn stamp_from(
        &mut self,
        first: usize,
        output: &mut Output,
        time: impl Fn(&Upstream) -> i64,
    ) -> Result<(), HandlerError> {
        for (index, plan) in self.plan.outputs.iter().enumerate() {
            let watermark = self.limit(self.outputs[index].target, &plan.upstream);
            let stamp = &mut self.outputs[index].next;
            stamp.watermark = stamp.watermark.max(watermark);
            stamp.time = stamp.time.max(time(&plan.upstream)).max(stamp.watermark);
            output.note_progress(stamp.time);
            let latest = output.stamp(first, plan.topic, *stamp);
            if let Some(latest) = latest.filter(|_| plan.is_timed) {
                self.horizon.check(latest)?;
            }
        }
        Ok(())
    }

    /// Commits the changes of all stores, and the progress, after the item in flight has succeeded.
    #[inline]
    pub(crate) fn commit(&mut self, state: &mut AnyState) {
        self.commit_progress();
        if self.pacer.is_limited() {
            self.pacer.end_step();
            self.settle(state, Pacer::commit);
        } else {
            state.keep(StoreStages { stages: &mut self.stages, of_store: &self.stores });
        }
    }

    /// As [`commit`](Self::commit), for a task without stores.
    #[inline]
    pub(super) fn commit_progress(&mut self) {
        if let Some((input, time)) = self.current {
            self.inputs[input].time = self.inputs[input].time.max(time);
        }
        self.stages.iter_mut().for_each(|stage| stage.watermark = stage.next);
        self.outputs.iter_mut().for_each(|output| output.stamp = output.next);
    }

    pub(crate) fn roll_back(&mut self, state: &mut AnyState) {
        (self.current, self.pacer.interruption) = (None, None);
        self.stages.iter_mut().for_each(|stage| stage.next = stage.watermark);
        self.outputs.iter_mut().for_each(|output| output.next = output.stamp);
        self.settle(state, |_, store| {
            store.limit(UNLIMITED);
            store.undo();
        });
    }

    fn settle(&mut self, state: &mut AnyState, settle: impl Fn(&mut Pacer, &mut dyn Store)) {
        let mut index = 0;
        state.each(&mut |_, store| {
            settle(&mut self.pacer, store);
            if let Some(Some(stage)) = self.stores.get(index).copied() {
                self.stages[stage].note_due(store);
            }
            index += 1;
        });
    }

    /// Visits the stores that follow a watermark, each with its stage.
    #[inline]
    fn each_store(&mut self, state: &mut AnyState, mut visit: impl FnMut(&mut Self, usize, &mut dyn Store)) {
        if self.stores.is_empty() {
            return;
        }
        let mut index = 0;
        state.each(&mut |_, store| {
            if let Some(Some(stage)) = self.stores.get(index).copied() {
                visit(self, stage, store);
            }
            index += 1;
        });
    }

    /// Marks an item as consumed, whether it succeeded or was skipped.
    #[inline]
    pub(crate) fn consume(&mut self, raw: &RawRecord<'_>) {
        self.may_have_packs |= raw.in_pack().is_some();
        self.inputs[raw.input].packs.advance(raw);
        let Some(item) = raw.sequence.map(|sequence| sequence.item()) else { return };
        self.has_source_progress[raw.input] |= item.is_source_progress();
        let input = &mut self.inputs[raw.input];
        if item.resume < input.position {
            input.channels.iter_mut().for_each(|channel| channel.next = 0);
        }
        input.position = item.resume;
        if item.kind.is_reordered() {
            let task = channel::stamp(&item.kind).map_or(TaskId::UNSTAMPED, |stamp| stamp.task);
            let index = input.channels.iter().position(|channel| channel.task == task).unwrap_or_else(|| {
                input.channels.push(Progress::new(task));
                input.channels.len() - 1
            });
            input.channels[index].advance(raw.next_offset(), &item.kind);
        }
    }

    /// The name of the stage that fired last.
    pub(crate) fn fired(&self) -> &'static str {
        self.fired
    }

    /// Fails with `UnknownSchema` if the item is a probe whose schema has not been fetched yet.
    pub(crate) fn probe(&self, raw: &RawRecord<'_>) -> Result<(), Failure> {
        let is_probe = raw.sequence.is_some_and(|sequence| sequence.item().kind == Kind::Probe);
        let input = &self.plan.inputs[raw.input];
        match input.extractor.as_ref().filter(|_| is_probe).map(|extractor| extractor(raw, &input.schemas, 0)) {
            Some(Err(failure @ Failure::UnknownSchema { .. })) => Err(failure),
            _ => Ok(()),
        }
    }

    pub(crate) fn publish(&self) {
        self.stages.iter().enumerate().for_each(|(index, stage)| self.report.set_watermark(index, stage.watermark));
        self.report.due.store(self.stages.iter().map(|stage| stage.due).min().unwrap_or(UNBOUNDED), Ordering::Relaxed);
    }
}

/// How far some inputs let a watermark advance for an item with this event time.
#[inline]
fn item_target<'a>(time: i64, inputs: impl Iterator<Item = (&'a Bound, &'a InputProgress)>) -> i64 {
    let (mut active, mut hold, mut latest) = (UNBOUNDED, UNBOUNDED, UNKNOWN);
    for (bound, input) in inputs {
        (active, hold, latest) = (active.min(bound.active), hold.min(bound.hold), latest.max(input.time));
    }
    hold.min(if active == UNBOUNDED { latest } else { active.min(time) })
}

/// The latest watermark that is safe while all upstream tasks are idle.
fn hold(inputs: &[InputProgress], upstream: &Upstream) -> i64 {
    let channels = upstream.inputs.iter().flat_map(|input| &inputs[*input].channels);
    channels.map(|channel| channel.hold).min().unwrap_or(UNBOUNDED)
}
