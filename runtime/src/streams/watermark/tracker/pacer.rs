//! Divides large amounts of due work into steps, for tasks whose state may not fit in memory.
//!
//! A step processes one item (an input record, a watermark marker or an idle tick), after the results that the item makes due. It is
//! held in memory until it is committed, and one record can close a window with millions of keys. So a step that reaches its limit is
//! interrupted: it is committed without its item, which is then retried. Each result is committed together with the removal of its
//! entry, so a restart continues from the last commit.
//!
//! Entries that expire without a result are removed after their step, in further steps if there are many. No item is processed while
//! work of either kind remains, so the limit does not change what an operator sees.

use super::Tracker;
use crate::streams::erased::AnyState;
use crate::streams::state::store::{Store, UNLIMITED};
use crate::streams::watermark::UNBOUNDED;

/// The limit on the steps of one task, and the work that the limit has deferred.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pacer {
    /// How many entries a step may emit, and how many each store may expire.
    pub(super) limit: usize,
    /// How many entries have been emitted or expired since the last flush.
    pub(super) used: usize,
    /// The work that remains after the last committed step.
    pub(super) backlog: Backlog,
    /// The work that remains if the step in flight ends before its item.
    pub(super) interruption: Option<Backlog>,
    /// Whether the last step was committed without its item.
    was_interrupted: bool,
    /// Whether the last committed step, possibly of a previous owner, emitted only some of the due results. This is
    /// separate from `backlog`, which is only an estimate after a restore.
    pub(super) is_partial: bool,
}

/// Work that remains for later steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Backlog {
    Nothing,
    /// Entries that have expired.
    Expiry,
    /// Results that are due.
    Results,
}

impl Pacer {
    pub(super) const UNLIMITED: Self = Self {
        limit: UNLIMITED,
        used: 0,
        backlog: Backlog::Nothing,
        interruption: None,
        was_interrupted: false,
        is_partial: false,
    };

    pub(super) fn is_limited(self) -> bool {
        self.limit < UNLIMITED
    }

    /// Updates the backlog when the step in flight is committed.
    pub(super) fn end_step(&mut self) {
        self.was_interrupted = self.interruption.is_some();
        self.backlog = self.interruption.take().unwrap_or(Backlog::Nothing);
        self.is_partial = self.backlog == Backlog::Results;
    }

    /// Commits one store. An interrupted step expires nothing, because closed entries may still have to be emitted.
    pub(super) fn commit(&mut self, store: &mut dyn Store) {
        let limit = if self.was_interrupted { 0 } else { self.limit };
        store.limit(limit);
        store.keep();
        let left = store.limit(UNLIMITED);
        self.used += limit.saturating_sub(left);
        if left == 0 && !self.was_interrupted {
            self.backlog = Backlog::Expiry;
        }
    }
}

impl Tracker {
    /// Limits the steps of a restored task, whose previous owner may have left work.
    pub(crate) fn pace(&mut self, limit: usize) {
        let mut stages = self.stages.iter().zip(&self.plan.stages);
        let is_behind = stages
            .any(|(stage, plan)| stage.due < UNBOUNDED && stage.due <= stage.watermark.saturating_add(plan.delay));
        let backlog = if is_behind { Backlog::Results } else { Backlog::Expiry };
        self.pacer = Pacer { limit, backlog, is_partial: self.pacer.is_partial && is_behind, ..Pacer::UNLIMITED };
    }

    /// Whether the step in flight ends before its item.
    #[inline]
    pub(crate) fn is_interrupted(&self) -> bool {
        self.pacer.interruption.is_some()
    }

    /// Whether the last step was committed without its item. Resets the flag.
    #[inline]
    pub(crate) fn take_interruption(&mut self) -> bool {
        std::mem::take(&mut self.pacer.was_interrupted)
    }

    /// Whether enough entries have been emitted or expired that they should be written before the next step.
    #[inline]
    pub(crate) fn needs_flush(&self) -> bool {
        self.pacer.used >= self.pacer.limit
    }

    pub(crate) fn has_pending_expiry(&self) -> bool {
        self.pacer.backlog == Backlog::Expiry
    }

    /// Removes some of the remaining expired entries. Returns whether it removed any, which postpones the next item.
    #[inline]
    pub(crate) fn expire(&mut self, state: &mut AnyState) -> bool {
        if !self.has_pending_expiry() {
            return false;
        }
        let before = self.pacer.used;
        self.pacer.end_step();
        self.settle(state, Pacer::commit);
        self.pacer.was_interrupted = self.pacer.used > before;
        self.pacer.was_interrupted
    }

    /// Prepares a flush: removes more expired entries if none were emitted or expired since the last flush.
    pub(crate) fn before_flush(&mut self, state: &mut AnyState) {
        if self.pacer.used == 0 {
            self.expire(state);
        }
        (self.pacer.used, self.pacer.was_interrupted) = (0, false);
    }
}
