//! Prevents times that are ahead of the wall clock from expiring the history of a versioned table.
//!
//! Such a table follows no watermark: its stream time is the time of its latest row. A row can get a future time from
//! its own record, or inherit it from an earlier record through an aggregation. The table then advances only to the
//! event time of the task.

use super::Tracker;
use crate::engine::RawRecord;
use crate::record::time;
use crate::streams::erased::AnyState;
use crate::streams::watermark::UNKNOWN;

impl Tracker {
    /// Limits the clocks of versioned tables before a step is committed. `record` is the step's record and event time.
    pub(crate) fn hold_clocks(&mut self, record: Option<(&RawRecord<'_>, i64)>, state: &mut AnyState) {
        let admitted = record.map_or(UNKNOWN, |(raw, time)| match raw.sequence {
            Some(sequence) => sequence.item().time,
            None if self.plan.is_tracked() => self.current.map_or(UNKNOWN, |(_, time)| time),
            None => self.admit(time),
        });
        let reached = self.stages.iter().fold(admitted, |reached, stage| reached.max(stage.next));
        if reached > self.skew_limit {
            self.skew_limit = time::now().saturating_add(self.max_clock_skew());
        }
        let reached = reached.min(self.skew_limit);
        // Use the stricter limit for a record that was ahead on entering the flow: the wall clock may have caught up.
        let limit = if record.is_some_and(|(_, time)| time > admitted) { reached } else { self.skew_limit };
        state.each(&mut |_, store| store.hold_clock(limit, reached));
    }
}
