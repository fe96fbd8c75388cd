//! Tracks the newest snapshot of end offsets that a partition or an upstream task has caught up with.
//!
//! A busy input may never reach its latest end offset, and an input with overlapping transactions never does. Reaching
//! the end offset of an earlier snapshot is enough to release the records that were settled in that snapshot.

use std::collections::VecDeque;
use std::sync::Arc;

use super::UNKNOWN;
use super::ends::{Offsets, Snapshot, end_of};
use super::plan::Plan;

/// The maximum number of snapshots that a lagging input has yet to reach. Further snapshots are skipped.
const MAX_PENDING: usize = 128;

/// The part of a snapshot that concerns the inputs of one task. A record is settled if it was written at least
/// `max_producer_delay` before the snapshot was taken.
#[derive(Debug)]
pub(super) struct Settled {
    /// When the snapshot was taken.
    pub(super) at: i64,
    /// For each input, the offset after its settled records.
    pub(super) ends: Vec<Option<i64>>,
    /// For each input, the latest event time of a settled record in any partition of its topic, as far as it is known.
    pub(super) peers: Vec<i64>,
    /// The end offsets of the previous snapshot, which were all received before this snapshot was requested. The
    /// offsets within one snapshot can be from slightly different moments.
    pub(super) earlier: Option<Arc<Offsets>>,
    /// The wall-clock time by which the settled records were written.
    written_by: Option<i64>,
    pub(super) is_fixed: bool,
}

impl Settled {
    pub(super) fn of(snapshot: &Snapshot, previous: Option<&Snapshot>, plan: &Plan, partition: i32) -> Self {
        let topics = || plan.inputs.iter().map(|input| input.schemas.topic);
        Self {
            at: snapshot.at,
            ends: topics().map(|topic| end_of(&snapshot.settled, topic, partition)).collect(),
            peers: topics().map(|topic| snapshot.peers.get(topic).copied().unwrap_or(UNKNOWN)).collect(),
            earlier: previous.filter(|_| !snapshot.is_fixed).map(|previous| Arc::clone(&previous.latest)),
            written_by: snapshot.written_by,
            is_fixed: snapshot.is_fixed,
        }
    }

    /// Whether all records of an input before offset `next` are settled.
    #[inline]
    pub(super) fn covers(&self, input: usize, next: i64) -> bool {
        self.is_fixed || Some(next) <= self.ends[input]
    }

    /// The wall-clock time by which a record was written, if it is settled.
    #[inline]
    pub(super) fn written_by(&self, input: usize, offset: i64) -> Option<i64> {
        self.written_by.filter(|_| Some(offset) < self.ends[input])
    }
}

/// The oldest of the snapshots that several inputs have reached; `None` if any input has reached none.
pub(super) fn oldest<'s>(reached: impl Iterator<Item = Option<&'s Settled>>) -> Option<&'s Settled> {
    reached.min_by_key(|settled| settled.map(|settled| settled.at))?
}

#[derive(Debug, Default)]
pub(super) struct CatchUp {
    latest: Option<Goal>,
    /// The snapshots that are not reached yet, with increasing ends.
    pending: VecDeque<Goal>,
    reached: Option<Arc<Settled>>,
}

#[derive(Clone, Debug)]
struct Goal {
    end: i64,
    settled: Arc<Settled>,
}

impl CatchUp {
    /// Registers a new snapshot. `end` is the end offset of the input, or `None` if its leader did not respond.
    pub(super) fn observe(&mut self, settled: &Arc<Settled>, end: Option<i64>) {
        // In a fixed snapshot every record is settled, so an earlier snapshot proves nothing about later records.
        if settled.is_fixed {
            *self = Self::default();
        }
        self.latest = end.map(|end| Goal { end, settled: Arc::clone(settled) });
        let Some(latest) = &self.latest else { return };
        while self.pending.pop_back_if(|pending| pending.end >= latest.end).is_some() {}
        if self.pending.len() < MAX_PENDING {
            self.pending.push_back(latest.clone());
        }
    }

    /// Records that the input is processed up to `position`.
    pub(super) fn advance(&mut self, position: i64) {
        // A position beyond the latest end can be from before the topic was recreated.
        let Some(latest) = self.latest.as_ref().filter(|latest| position <= latest.end) else { return };
        while let Some(goal) = self.pending.pop_front_if(|goal| goal.end <= position) {
            self.reached = Some(goal.settled);
        }
        if position == latest.end && !self.is_current() {
            self.reached = Some(Arc::clone(&latest.settled));
        }
    }

    /// The end offset of the input in the latest snapshot.
    #[inline]
    pub(super) fn end(&self) -> Option<i64> {
        self.latest.as_ref().map(|latest| latest.end)
    }

    /// The newest snapshot whose end the input has reached.
    #[inline]
    pub(super) fn reached(&self) -> Option<&Settled> {
        self.reached.as_deref()
    }

    /// Whether the input has reached the latest snapshot.
    pub(super) fn is_current(&self) -> bool {
        self.latest
            .as_ref()
            .zip(self.reached.as_ref())
            .is_some_and(|(goal, reached)| Arc::ptr_eq(&goal.settled, reached))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The snapshot that is reached after each pair of an end offset and a position.
    fn reached(steps: &[(i64, i64)]) -> Vec<Option<i64>> {
        let mut catch_up = CatchUp::default();
        let step = |(at, (end, position)): (i64, &(i64, i64))| {
            let settled =
                Settled { at, ends: Vec::new(), peers: Vec::new(), earlier: None, written_by: None, is_fixed: false };
            catch_up.observe(&Arc::new(settled), Some(*end));
            catch_up.advance(*position);
            catch_up.reached().map(|settled| settled.at)
        };
        (0..).zip(steps).map(step).collect()
    }

    #[test]
    fn an_input_that_is_never_at_its_end_reaches_earlier_snapshots() {
        let steps = [(10, 5), (20, 8), (30, 15), (40, 25), (50, 35), (50, 50)];
        assert_eq!(reached(&steps), [None, None, Some(0), Some(1), Some(2), Some(5)]);
    }

    #[test]
    fn a_position_in_a_deleted_topic_reaches_nothing_in_its_successor() {
        let steps = [(900, 900), (5, 900), (8, 900), (9, 6)];
        assert_eq!(reached(&steps), [Some(0), Some(0), Some(0), Some(1)]);
    }
}
