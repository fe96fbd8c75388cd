//! One step of a task: the results that are due, then one item. A step is committed or rolled back as a whole.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::{StreamTask, StreamTaskState};
use crate::client::producer::AckTracker;
use crate::engine::failure::Attempt;
use crate::engine::pack::ConsumedPack;
use crate::engine::{Failure, RawRecord, Task as _};
use crate::record::error::HandlerError;
use crate::record::partial_aggregate::is_subtotal;
use crate::service::panics;
use crate::streams::checkpoint::placement::moved_state;
use crate::streams::erased::AnyState;
use crate::streams::operator::partial_aggregate::{Envelope, is_total, unmergeable};
use crate::streams::state::evolution::partials::Converted;

#[expect(clippy::inline_always, reason = "each record takes these steps, and a call costs as much as most of them")]
impl StreamTask {
    /// Fails for a pack or a partial aggregate that the task cannot read.
    #[inline(always)]
    pub(super) fn check_format(&self, raw: &RawRecord<'_>, task_state: &mut StreamTaskState) -> Attempt {
        if raw.key.is_none()
            && let Some(error) = ConsumedPack::error(self.topic(raw.input), raw)
        {
            return Err(Box::new(Failure::of_pack(error)));
        }
        // Such a partial aggregate has its functions in the order of the changelog, and its fingerprint may not show that.
        if is_total(raw.value)
            && task_state.stores.has_reordered_functions()
            && is_subtotal(self.topic(raw.input), raw.value)
        {
            return Err(Failure::of_handler(unmergeable()));
        }
        Ok(())
    }

    /// Starts the step of a record, and returns its timestamp. The stages must run next.
    #[inline(always)]
    pub(super) fn begin(&self, raw: &RawRecord<'_>, task_state: &mut StreamTaskState) -> Result<i64, Box<Failure>> {
        task_state.output.enrichment.expose_headers(raw);
        task_state.output.begin(raw);
        let timestamp = task_state.output.time();
        task_state.output.horizon.check(timestamp).map_err(Failure::of_handler)?;
        if !task_state.checked_inputs.is_empty() {
            self.check_placement(raw, task_state)?;
        }
        Ok(timestamp)
    }

    /// Fails if the state of a record's key has been moved to another partition.
    fn check_placement(&self, raw: &RawRecord<'_>, task_state: &StreamTaskState) -> Attempt {
        let placement = task_state.placement.filter(|_| task_state.checked_inputs.contains(&raw.input));
        let moved = placement.and_then(|placement| moved_state(placement, self.input(raw).schemas().partitioner, raw));
        let Some(partition) = moved else { return Ok(()) };
        Err(Failure::of_handler(HandlerError::reject(format!(
            "the state of its key has moved to partition {partition}, but its producer has used an earlier partition count; a \
             stage `key_by: key` after the source sends such records to their state"
        ))))
    }

    /// Ends the step of a record, whose output has been written unless it has failed.
    #[inline(always)]
    pub(super) fn end(&self, raw: &RawRecord<'_>, task_state: &mut StreamTaskState, outcome: Attempt) -> Attempt {
        let is_interrupted = task_state.tracker.is_interrupted();
        self.settle(Some(raw), task_state, outcome)?;
        if is_interrupted && task_state.stores.check_disks().is_ok() {
            task_state.output.enrichment.is_retained = true;
        }
        task_state.latest = task_state.output.time_of_record().max(task_state.latest);
        Ok(())
    }

    /// Emits the results that are due before a record, then passes the record through the stages.
    #[inline(always)]
    pub(super) fn apply(&self, raw: &RawRecord<'_>, timestamp: i64, task_state: &mut StreamTaskState) -> Attempt {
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

    /// Passes a record through the stages.
    #[inline(always)]
    fn pass(&self, raw: &RawRecord<'_>, task_state: &mut StreamTaskState) -> Attempt {
        if task_state.partial_conversions.is_empty() {
            return self.input(raw).apply(raw, &mut task_state.stores.state, &mut task_state.output);
        }
        self.convert_and_pass(raw, task_state)
    }

    /// As [`pass`](Self::pass), after converting a partial aggregate of an earlier flow.
    fn convert_and_pass(&self, raw: &RawRecord<'_>, task_state: &mut StreamTaskState) -> Attempt {
        let StreamTaskState { stores, output, partial_conversions, .. } = task_state;
        let is_candidate = is_subtotal(self.topic(raw.input), raw.value);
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
    pub(super) fn advance(&self, task_state: &mut StreamTaskState) -> Result<bool, Failure> {
        let has_emitted =
            task_state.tracker.advance(&self.fires, &mut task_state.stores.state, &mut task_state.output)?;
        task_state.tracker.stamp(task_state.output.staged(), &mut task_state.output).map_err(Failure::Handler)?;
        Ok(has_emitted)
    }

    /// Processes a control item, as opposed to a data record.
    pub(super) async fn control(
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
    pub(super) async fn emit_due(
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
    #[inline(always)]
    pub(super) fn guarded<T, E: From<Failure>>(&self, step: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        let panicked =
            |payload: Box<dyn std::any::Any + Send>| Failure::Handler(HandlerError::reject(panics::message(&*payload)));
        catch_unwind(AssertUnwindSafe(|| self.resources.engine.settings().scope(step)))
            .unwrap_or_else(|payload| Err(panicked(payload).into()))
    }

    /// Commits the changes of a step that succeeded, or rolls them back.
    #[inline(always)]
    fn settle(&self, raw: Option<&RawRecord<'_>>, task_state: &mut StreamTaskState, outcome: Attempt) -> Attempt {
        if let Err(failure) = outcome {
            return roll_back(task_state, *failure);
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

/// Rolls back a step that has failed.
#[cold]
fn roll_back(task_state: &mut StreamTaskState, failure: Failure) -> Attempt {
    let failure = of_timer(&mut task_state.stores.state, failure);
    task_state.tracker.roll_back(&mut task_state.stores.state);
    // If a store is faulty, it may have caused the failure, so the record is not blamed. Nothing is committed until the
    // store is rebuilt.
    if task_state.stores.check_disks().is_ok() { Err(Box::new(failure)) } else { Ok(()) }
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
