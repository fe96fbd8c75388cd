//! Stops the sources of a task at an event time, the cut, so that the shuffles drain without a change to any result.
//!
//! A record in a shuffle waits until all upstream tasks have reached its time, so sources that stop at arbitrary offsets
//! would block it forever. Instead, each source stops at its first record at or after the cut, and announces that it
//! has reached the cut. That is true whatever other tasks do, so an abandoned savepoint needs no repair. A source without
//! such a record becomes idle after `max_producer_delay`, as always.

use super::{Candidate, Offsets, Reader, Sequencer};
use crate::streams::watermark::UNKNOWN;
use crate::streams::watermark::direct::Direct;

/// How far the sources of a task are read.
#[derive(Debug)]
pub(super) struct Cut {
    /// With `UNKNOWN`, which is the earliest time, nothing is read.
    time: i64,
    /// For each input, whether it is a source topic.
    is_source: Vec<bool>,
}

impl Sequencer {
    /// See [`MergedInputs::pause_sources`](crate::engine::queue::merged::MergedInputs::pause_sources).
    pub(super) fn set_cut(&mut self, until: Option<i64>, internal: &[&str]) -> i64 {
        let is_source = self.plan.inputs.iter().map(|input| !internal.contains(&input.schemas.topic)).collect();
        self.cut = Some(Cut { time: until.filter(|_| self.plan.has_shuffles()).unwrap_or(UNKNOWN), is_source });
        let inputs = self.inputs.iter().zip(&self.plan.inputs);
        let shuffled = inputs.filter(|(_, plan)| plan.is_reported || plan.writers.is_some());
        shuffled.map(|(input, _)| input.latest()).max().unwrap_or(UNKNOWN)
    }

    /// As [`next`](Self::next), during a savepoint.
    #[cold]
    pub(super) fn next_before(&self, cut: &Cut) -> Option<Candidate> {
        let ready = (0..self.inputs.len()).filter_map(|input| self.ready_before(cut, self.candidate(input)?));
        ready.min_by_key(|candidate| self.rank(candidate.input, candidate.time))
    }

    /// The item to release in place of the next item of an input, unless the input has to wait.
    fn ready_before(&self, cut: &Cut, next: Candidate) -> Option<Candidate> {
        let plan = &self.plan.inputs[next.input];
        let candidate = match &self.inputs[next.input].reader {
            // An internal topic has no watermarks only if no result depends on the order of its records.
            Reader::Direct(_) if !cut.is_source[next.input] => return Some(next),
            Reader::Direct(direct) if next.time >= cut.time => {
                cut.announcement(direct, next).filter(|_| plan.is_reported)?
            }
            Reader::Shuffled(shuffled) if next.time == cut.time && shuffled.is_marker_next() => {
                // Only the first announcement can overtake anything. Each further one would wait for idle inputs again.
                if shuffled.has_released(cut.time) {
                    return Some(next);
                }
                Candidate { is_cut: true, ..next }
            }
            _ => next,
        };
        let is_ready = candidate.time == UNKNOWN || plan.waits.iter().all(|input| self.allows(*input, &candidate));
        is_ready.then_some(candidate)
    }
}

impl Cut {
    /// The announcement that precedes the first record after the cut, unless it has been released.
    fn announcement(&self, direct: &Direct, record: Candidate) -> Option<Candidate> {
        let offsets = record.offsets.map(|Offsets { own, .. }| Offsets { own, first: own });
        (direct.announced < self.time).then_some(Candidate { time: self.time, offsets, is_cut: true, ..record })
    }
}
