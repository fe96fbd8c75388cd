//! Releases a run: the consecutive records of one direct input that precede every item of the other inputs.
//!
//! The other inputs do not change during a run, so they are examined once, and its records share their bounds. A run has
//! exactly the records that would be released one by one.

use super::{Input, Reader, Sequencer};
use crate::engine::queue::merged::{Bound, MergedBatch};
use crate::streams::watermark::UNBOUNDED;
use crate::streams::watermark::direct::RunLimits;

impl Sequencer {
    /// Releases a run of the input whose item is next, up to a batch of `limit` items. Returns whether there was one.
    #[inline]
    pub(super) fn release_run(&mut self, input: usize, limit: usize, batch: &mut MergedBatch) -> bool {
        let first_bound = batch.bounds.len();
        if let Some(limits) = self.run_limits(input, limit, &mut batch.bounds)
            && let Reader::Direct(direct) = &mut self.inputs[input].reader
            && direct.pop_run(&self.plan.inputs[input], limits, (batch, first_bound))
        {
            batch.has_source_progress |= self.plan.inputs[input].advances_time;
            return true;
        }
        batch.bounds.truncate(first_bound);
        false
    }

    /// Where a run of an input ends, unless each record needs its own decision. Appends the bounds of the run.
    #[inline]
    fn run_limits(&self, own: usize, items: usize, bounds: &mut Vec<Bound>) -> Option<RunLimits> {
        let mut limits = RunLimits { time: UNBOUNDED - 1, end: i64::MAX, items };
        for (index, Input { reader, following, .. }) in self.inputs.iter().enumerate() {
            let Reader::Direct(direct) = reader else { return None };
            if self.cut.is_some() || following.time.is_some() || direct.has_deferred() {
                return None;
            }
            bounds.push(match direct.head() {
                // The time of each record is a tighter bound, which the tracker applies.
                _ if index == own => Bound::at(UNBOUNDED - 1),
                Some(head) => {
                    let loses_ties = self.rank(index, head.time) < self.rank(own, head.time);
                    limits.time = limits.time.min(head.time.saturating_sub(loses_ties.into()));
                    Bound::at(head.time)
                }
                None if self.snapshot.is_none() => direct.is_at_end.then_some(Bound::NONE)?,
                None => {
                    limits.end = limits.end.min(self.overtaken_in(index, direct)?.ends[own]?);
                    Bound::NONE
                }
            });
        }
        Some(limits)
    }
}
