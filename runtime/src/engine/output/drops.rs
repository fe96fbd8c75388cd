//! Tracks the drops that stages report while they process a record. The drops are counted only if the record succeeds.

use super::Output;
use crate::service::drops::{DropCounter, DropReason};
use crate::service::metrics::Metrics;

#[derive(Default)]
pub(super) struct Drops {
    /// The stage, the reason and the event time of each drop that is not counted yet.
    pub(super) pending: Vec<(&'static str, DropReason, i64)>,
    counters: Vec<DropCounter>,
}

impl Output {
    /// Reports that a stage has dropped the current record or row, or could not give it a complete result.
    #[cold]
    pub fn dropped(&mut self, stage: &'static str, reason: DropReason) {
        let time = self.time();
        self.drops.pending.push((stage, reason, time));
    }

    /// Counts the drops of a step that has succeeded.
    #[inline]
    pub(crate) fn count_drops(&mut self, metrics: &Metrics) {
        if !self.drops.pending.is_empty() {
            self.drops.count(metrics);
        }
    }
}

impl Drops {
    #[cold]
    fn count(&mut self, metrics: &Metrics) {
        for (stage, reason, time) in self.pending.drain(..) {
            match self.counters.iter().find(|counter| counter.reason == reason && counter.stage == stage) {
                Some(counter) => counter.add(time),
                None => self.counters.push_mut(DropCounter::new(metrics, stage, reason)).add(time),
            }
        }
    }
}
