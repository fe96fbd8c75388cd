//! The watermark of each stage of a task, and its link to the clock of the stage's store.

use super::plan::StagePlan;
use super::{UNBOUNDED, UNKNOWN};
use crate::streams::state::store::Store;

#[derive(Clone, Copy, Debug)]
pub(super) struct StageState {
    /// How far the inputs let the watermark advance for the item in flight, before the stage's delay.
    pub(super) target: i64,
    /// The upper limit of `target`. Only a replay has one.
    pub(super) ceiling: i64,
    /// The next input watermark at which the stage has a result to emit.
    pub(super) due: i64,
    /// `next` is the watermark including the item in flight, and `watermark` is the committed value.
    pub(super) next: i64,
    pub(super) watermark: i64,
    /// Copies from the plan, for the loops that run for each record.
    pub(super) delay: i64,
    is_delaying: bool,
}

/// The stages of a task, as its stores see them. The methods are inlined into the code of each sub-topology, which
/// knows the types of its stores.
pub(crate) struct StoreStages<'a> {
    pub(super) stages: &'a mut [StageState],
    /// For each store, the stage that it belongs to, if the stage follows a watermark.
    pub(super) of_store: &'a [Option<usize>],
}

impl StageState {
    pub(super) fn new(plan: &StagePlan) -> Self {
        let (delay, is_delaying) = (plan.delay, plan.is_delaying);
        Self {
            target: UNKNOWN,
            ceiling: UNBOUNDED,
            due: UNBOUNDED,
            next: UNKNOWN,
            watermark: UNKNOWN,
            delay,
            is_delaying,
        }
    }

    #[inline]
    pub(super) fn note_due(&mut self, store: &dyn Store) {
        if self.is_delaying {
            self.due = store.due().map_or(UNBOUNDED, |due| due.saturating_add(self.delay));
        }
    }
}

#[expect(clippy::inline_always, reason = "only inlining makes the calls of the store static")]
impl StoreStages<'_> {
    /// Advances the store with this index to the watermark of the item in flight.
    #[inline(always)]
    pub(crate) fn advance(&mut self, index: usize, store: &mut dyn Store) {
        if let Some(stage) = self.stage(index) {
            store.advance(stage.next);
        }
    }

    /// Commits the changes of the store with this index.
    #[inline(always)]
    pub(crate) fn keep(&mut self, index: usize, store: &mut dyn Store) {
        store.keep();
        if let Some(stage) = self.stage(index) {
            stage.note_due(store);
        }
    }

    #[inline(always)]
    fn stage(&mut self, store: usize) -> Option<&mut StageState> {
        self.stages.get_mut((*self.of_store.get(store)?)?)
    }
}
