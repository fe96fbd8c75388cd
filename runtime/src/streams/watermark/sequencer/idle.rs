//! Decides whether a task is idle, and advances the watermarks of an idle task. They advance to the task's own latest
//! event time, or to the time of its peers if the task has pending results.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{Input, Reader, Sequencer};
use crate::engine::queue::merged::{Bound, MergedBatch};
use crate::streams::watermark::UNBOUNDED;
use crate::streams::watermark::catch_up::Settled;

/// The idle timeout runs only while the end offsets are at most this old.
const MAX_SNAPSHOT_AGE: Duration = Duration::from_secs(3);

/// The state of a direct input that follows the event time of its peers while idle.
#[derive(Debug, Default)]
pub(super) struct Following {
    /// The offset after the last record, and the time of the first snapshot that saw no later record.
    idle_since: Option<(i64, i64)>,
    /// The event time to which the input may advance without a record.
    pub(super) time: Option<i64>,
}

impl Sequencer {
    /// Whether the idle timeout may run: all inputs and their upstream tasks have processed their records.
    pub(super) fn is_idle(&self) -> bool {
        if self.cut.is_some() {
            return false;
        }
        let is_current = self.snapshot.as_ref().is_some_and(|snapshot| snapshot.received.elapsed() < MAX_SNAPSHOT_AGE);
        // With several inputs, table rows wait until the streams are idle, so time must not advance before then.
        let is_alone = self.inputs.len() == 1 || self.snapshot.is_none();
        let inputs = || self.inputs.iter().zip(&self.plan.inputs).enumerate();
        let has_streams = |settled: &Settled| {
            let mut streams = inputs().filter(|(_, (_, plan))| plan.advances_time);
            streams.all(|(index, (input, _))| settled.covers(index, input.active_until()))
        };
        inputs().all(|(index, (input, plan))| match &input.reader {
            // A table only has to be ahead of the streams.
            _ if !plan.advances_time && self.candidate(index).is_some() => true,
            Reader::Direct(direct) if !plan.advances_time => direct.catch_up.reached().is_some_and(has_streams),
            Reader::Shuffled(shuffled) if !plan.advances_time => shuffled.reached().is_some_and(has_streams),
            Reader::Direct(direct) => {
                direct.is_at_end && direct.next_time().is_none() && (is_alone || direct.idle_in().is_some())
            }
            Reader::Shuffled(shuffled) => is_current && shuffled.is_drained(),
        })
    }

    /// Records how far a batch advances the watermarks. If the batch is empty and the task is idle, adds an item that
    /// advances them to the latest event time.
    ///
    /// Watermarks move only with items, and channels that are idle now may have held back the last item's watermark.
    pub(super) fn advance_when_idle(&mut self, batch: &mut MergedBatch) {
        if let Some((last, first_bound)) = batch.items.last() {
            let bounds = batch.bounds[*first_bound..].iter().zip(&self.plan.inputs);
            let bounds = bounds.filter(|(_, plan)| plan.advances_time);
            self.reached = bounds.fold(last.time, |reached, (bound, _)| reached.min(bound.active).min(bound.hold));
            return;
        }
        // A replay must not advance beyond the service's watermarks, because the service emits the later results.
        let is_live = self.snapshot.as_ref().is_some_and(|snapshot| !snapshot.is_fixed);
        let inputs = self.inputs.iter().zip(&self.plan.inputs).filter(|(_, plan)| plan.advances_time);
        if !is_live || inputs.map(|(input, _)| input.latest()).max() <= Some(self.reached) || !self.is_idle() {
            return;
        }
        let end = |input: &mut Input| match &mut input.reader {
            Reader::Direct(_) => None,
            Reader::Shuffled(shuffled) => shuffled.end(),
        };
        let Some(item) = self.inputs.iter_mut().find_map(end) else { return };
        batch.items.push((item, batch.bounds.len()));
        batch.bounds.extend(self.inputs.iter().map(|input| match &input.reader {
            Reader::Direct(_) => Bound::NONE,
            Reader::Shuffled(shuffled) => shuffled.summary.bound[1],
        }));
        self.reached = UNBOUNDED;
    }

    /// Finds the time to which an idle input advances: the time of its peers minus the idle timeout. The input must
    /// have had no record for that timeout, and the new time must make a result due.
    pub(super) fn follow_peers(&mut self, input: usize) {
        let Input { reader: Reader::Direct(direct), following, .. } = &mut self.inputs[input] else { return };
        following.time = None;
        if self.cut.is_some() {
            return;
        }
        let Some(now) = self.snapshot.as_ref().filter(|_| self.plan.inputs[input].has_hold).map(|it| it.at) else {
            return;
        };
        let (active_until, due) = (direct.recency.active_until, self.report.due.load(Ordering::Relaxed));
        following.idle_since.take_if(|(offset, _)| *offset != active_until);
        let (_, since) = *following.idle_since.get_or_insert((active_until, now));
        let is_quiet = direct.next_time().is_none() && direct.catch_up.is_current() && now - since >= self.plan.idle;
        if let Some(settled) = direct.idle_in().filter(|_| is_quiet && due < UNBOUNDED) {
            self.ends.want_peers(&self.plan, input);
            let time = settled.peers[input].saturating_sub(self.plan.idle);
            following.time = Some(time).filter(|time| *time >= due && direct.is_behind(*time));
        }
    }
}

impl Input {
    pub(super) fn latest(&self) -> i64 {
        match &self.reader {
            Reader::Direct(direct) => direct.latest,
            Reader::Shuffled(shuffled) => shuffled.newest,
        }
    }

    fn active_until(&self) -> i64 {
        match &self.reader {
            Reader::Direct(direct) => direct.recency.active_until,
            Reader::Shuffled(shuffled) => shuffled.active_until(),
        }
    }
}
