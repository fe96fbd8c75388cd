//! Carries the messages of a savepoint between the command and the instances, each with a random delay.

use std::sync::atomic::Ordering;

use topology_codec::internal::savepoint::{Backlog, Request, Step, next_step};

use crate::engine::RawRecord;
use crate::engine::savepoint::Statuses;
use crate::engine::watermark::Framing;
use crate::streams::tests::simulation::broker::TopicPartition;
use crate::streams::tests::simulation::driver::Simulation;

/// The number of steps between two looks of the command.
const POLL_STEPS: usize = 12;
/// Faults end after this many looks.
const FAULT_POLLS: usize = 8;

/// A partition of an internal topic, with its committed offset and its end offset.
type Unprocessed = (TopicPartition, i64, i64);

impl Simulation {
    /// Requests a savepoint, and abandons it after `polls` looks. Returns whether it is reached.
    pub(super) fn drain(&mut self, polls: usize) -> bool {
        let mut request = Request { round: self.world.within(0..1 << 40), until: None };
        let mut statuses = Statuses::new();
        let mut last_read = None;
        for poll in 0..polls {
            self.world.is_fault_free.fetch_or(poll >= FAULT_POLLS, Ordering::Relaxed);
            if poll < FAULT_POLLS {
                (0..POLL_STEPS).for_each(|_| self.step());
            } else {
                self.advance();
            }
            assert_eq!(self.stopped, None);
            for instance in self.instances.iter().filter(|_| self.world.below(4) > 0) {
                instance.savepoint.request.send_if_modified(|known| known.replace(request) != Some(request));
                statuses.append(&mut instance.savepoint.statuses());
            }
            statuses.retain(|_, status| status.round == request.round);
            if statuses.len() < self.partitions().count() || !statuses.values().all(|status| status.is_committed) {
                continue;
            }
            let ranges = self.unprocessed();
            let backlog = match last_read.replace(ranges.clone()) {
                _ if self.has_records_in_flight() => Backlog::Records,
                Some(before) if before == ranges => Backlog::StillEmpty,
                _ => Backlog::Empty,
            };
            match next_step(request, statuses.values().map(|status| status.time).max().unwrap_or(i64::MIN), backlog) {
                Step::Wait => {}
                Step::Request(next) => request = next,
                Step::Reached => return true,
            }
        }
        false
    }

    /// Lets the request expire.
    pub(super) fn resume(&self) {
        for instance in &self.instances {
            instance.savepoint.request.send_replace(None);
        }
    }

    pub(super) fn has_records_in_flight(&self) -> bool {
        let ranges = self.unprocessed();
        let broker = self.world.broker();
        let mut unread = ranges.into_iter().flat_map(|(tp, from, to)| broker.committed(tp, from, to));
        unread.any(|record| !matches!(Framing::of(&RawRecord::from_owned(record)), Framing::Marker(_)))
    }

    fn unprocessed(&self) -> Vec<Unprocessed> {
        let mut broker = self.world.broker();
        broker.write_all_markers();
        let internal = self.partitions().filter(|(topic, _)| topic.ends_with("-repartition"));
        internal.map(|tp| (tp, broker.last_commit(tp).map_or(0, |(offset, _)| offset), broker.end_of(tp))).collect()
    }
}
