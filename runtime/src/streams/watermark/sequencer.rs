//! Merges the inputs of a task in event-time order.
//!
//! An item is released once every input that it waits for has reached the item's event time, or has received nothing
//! earlier within `max_producer_delay`.
//!
//! * `completion`: how far the task has processed all its sources, which its markers report.
//! * `idle`: whether the task is idle, and how its watermarks then advance.
//! * `runs`: releases consecutive records of one input together.
//! * `savepoint`: stops the sources at an event time.
//! * `waits`: reports what the task waits for.

mod completion;
mod idle;
mod runs;
mod savepoint;
mod waits;

use std::future::{pending, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::watch;
use tokio::task::yield_now;

use super::catch_up::Settled;
use super::direct::Direct;
use super::ends::{Ends, Snapshot, end_of};
use super::plan::{InputPlan, Plan};
use super::report::{Holder, Report};
use super::shuffled::Shuffled;
use super::tracker::Tracker;
use super::{UNBOUNDED, UNKNOWN};
use crate::client::producer::MAX_RECORDS;
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::merged::{Bound, Item, Kind, MergedBatch, MergedInputs};
use crate::engine::queue::{Closed, RecordQueue};
use idle::Following;
use savepoint::Cut;
use waits::Waiting;

/// How many bytes of each shuffle a task with a memory budget buffers at most.
const MAX_BUFFER_WITH_BUDGET: usize = 2 << 20;

pub(crate) struct Sequencer {
    plan: Arc<Plan>,
    partition: i32,
    inputs: Vec<Input>,
    ends: Arc<Ends>,
    snapshots: watch::Receiver<Option<Arc<Snapshot>>>,
    snapshot: Option<Arc<Snapshot>>,
    report: Arc<Report>,
    waiting: Vec<Waiting>,
    /// Whether items are released without waiting. Watermarks still wait.
    is_forced: bool,
    /// Set during a savepoint.
    cut: Option<Cut>,
    /// The event time up to which the last item allowed all watermarks to advance.
    reached: i64,
}

#[derive(Debug)]
struct Input {
    reader: Reader,
    following: Following,
    is_closed: bool,
}

#[derive(Debug)]
enum Reader {
    Direct(Box<Direct>),
    Shuffled(Box<Shuffled>),
}

/// The next item of an input.
#[derive(Clone, Copy, Debug)]
struct Candidate {
    input: usize,
    time: i64,
    /// `None` if the candidate is not a record, but advances an idle partition to the time of its peers.
    offsets: Option<Offsets>,
    is_unstamped: bool,
    /// Whether it only announces the cut of a savepoint, and so precedes all records of its time.
    is_cut: bool,
}

/// The position of an item in its partition, which shows when it was written.
#[derive(Clone, Copy, Debug)]
struct Offsets {
    own: i64,
    /// The offset of the first item of its partition or channel that reached its event time.
    first: i64,
}

impl Sequencer {
    /// Continues from the restored `tracker`. A task with a memory budget buffers less, and reads more records twice.
    pub(crate) fn new(record_queues: Vec<RecordQueue>, tracker: &Tracker, has_budget: bool) -> Self {
        let (plan, ends) = (Arc::clone(&tracker.plan), Arc::clone(&tracker.ends));
        let buffer = if has_budget { ends.buffer.min(MAX_BUFFER_WITH_BUDGET) } else { ends.buffer };
        let input = |(index, (record_queue, input)): (usize, (RecordQueue, &InputPlan))| {
            let reader = if input.writers.is_some() {
                Reader::Shuffled(Box::new(Shuffled::new(record_queue, (index, input), &tracker.inputs[index], buffer)))
            } else {
                Reader::Direct(Box::new(Direct::new(record_queue, index, tracker.horizon, tracker.skew_guard(index))))
            };
            Input { reader, following: Following::default(), is_closed: false }
        };
        let inputs = record_queues.into_iter().zip(&plan.inputs).enumerate().map(input).collect();
        let (snapshots, report, partition) = (ends.subscribe(), Arc::clone(&tracker.report), tracker.partition);
        Self {
            plan,
            partition,
            inputs,
            ends,
            snapshots,
            snapshot: None,
            report,
            waiting: Vec::new(),
            is_forced: false,
            cut: None,
            reached: UNKNOWN,
        }
    }

    /// Takes the latest snapshot. Returns whether it is a new one.
    fn observe(&mut self) -> bool {
        let latest = self.snapshots.borrow_and_update().clone().filter(|_| self.plan.needs_snapshots());
        let is_known = |latest: &Arc<Snapshot>| self.snapshot.as_ref().is_some_and(|known| Arc::ptr_eq(known, latest));
        let Some(snapshot) = latest.filter(|latest| !is_known(latest)) else { return false };
        let settled = Arc::new(Settled::of(&snapshot, self.snapshot.as_deref(), &self.plan, self.partition));
        for (input, plan) in self.inputs.iter_mut().zip(&self.plan.inputs) {
            match &mut input.reader {
                Reader::Direct(direct) => {
                    direct.observe(&settled, end_of(&snapshot.latest, plan.schemas.topic, self.partition));
                }
                Reader::Shuffled(shuffled) => {
                    shuffled.observe(&snapshot, &settled, plan.writers.unwrap_or_default(), &self.ends);
                }
            }
        }
        self.snapshot = Some(snapshot);
        self.report_completion();
        true
    }

    fn refill(&mut self, input: usize) {
        match &mut self.inputs[input].reader {
            Reader::Direct(direct) => direct.refill(&self.plan.inputs[input]),
            Reader::Shuffled(shuffled) => shuffled.refill(),
        }
    }

    /// The earliest item that may be released.
    #[inline]
    fn next(&self) -> Option<Candidate> {
        if let Some(cut) = &self.cut {
            return self.next_before(cut);
        }
        let mut next: Option<Candidate> = None;
        for candidate in (0..self.inputs.len()).filter_map(|input| self.candidate(input)) {
            if next.is_some_and(|next| self.rank(next.input, next.time) < self.rank(candidate.input, candidate.time)) {
                continue;
            }
            let waits = &self.plan.inputs[candidate.input].waits;
            if candidate.time == UNKNOWN || self.is_forced || waits.iter().all(|input| self.allows(*input, &candidate))
            {
                next = Some(candidate);
            }
        }
        next
    }

    /// The sort key of an item. A table row precedes a stream record with the same time that looks it up.
    #[inline]
    fn rank(&self, input: usize, time: i64) -> (i64, usize, usize) {
        (time, self.plan.inputs[input].rank, input)
    }

    #[inline]
    fn candidate(&self, input: usize) -> Option<Candidate> {
        let Input { reader, following, .. } = &self.inputs[input];
        let (time, offsets, is_unstamped) = match reader {
            Reader::Direct(direct) => match direct.head() {
                Some(head) => (head.time, Some(Offsets { own: head.offset, first: direct.first_offset(head) }), false),
                None => (following.time?, None, false),
            },
            Reader::Shuffled(shuffled) => {
                let head = shuffled.summary.head?;
                (head.time, Some(Offsets { own: head.offset, first: head.first_offset }), head.is_unstamped())
            }
        };
        Some(Candidate { input, time, offsets, is_unstamped, is_cut: false })
    }

    /// Whether `candidate` is settled in the snapshot that `input` has caught up with, and so may overtake `input`.
    #[inline]
    fn is_settled(&self, candidate: &Candidate, input: usize, settled: Option<&Settled>) -> bool {
        settled.is_some_and(|settled| {
            let Some(Offsets { own, first }) = candidate.offsets else {
                return candidate.time <= settled.peers[candidate.input];
            };
            // A lookup needs the rows that were written before its own record, even if that record is out of order.
            let is_lookup = self.plan.inputs[input].is_table && !self.plan.inputs[candidate.input].is_table;
            Some(if is_lookup { own } else { first }) < settled.ends[candidate.input]
        })
    }

    /// Whether an input can no longer deliver anything that sorts before an item.
    #[inline]
    fn allows(&self, input: usize, candidate: &Candidate) -> bool {
        let is_later = |time: i64| {
            self.rank(input, time) >= self.rank(candidate.input, candidate.time)
                || (candidate.is_cut && time == candidate.time)
        };
        match &self.inputs[input].reader {
            Reader::Direct(_) if input == candidate.input => true,
            Reader::Direct(direct) => {
                direct.next_time().is_none_or(is_later) && self.is_known(input, direct, candidate)
            }
            Reader::Shuffled(shuffled) => {
                let is_settled = self.is_settled(candidate, input, shuffled.idle_in());
                let awaited = shuffled.summary.awaited[usize::from(is_settled)];
                // Equal times have no order, and a busy channel can stay at the same time for a long while.
                let wins_ties =
                    !candidate.is_cut && self.plan.inputs[input].rank < self.plan.inputs[candidate.input].rank;
                let has_passed = awaited > candidate.time || (awaited == candidate.time && !wins_ties);
                (has_passed || candidate.is_unstamped) && shuffled.summary.head.is_none_or(|head| is_later(head.time))
            }
        }
    }

    /// Whether a direct input has its next record, or has been read far enough for `candidate` to overtake it.
    #[inline]
    fn is_known(&self, input: usize, direct: &Direct, candidate: &Candidate) -> bool {
        if !direct.needs_records() {
            return true;
        }
        if self.snapshot.is_none() {
            return direct.is_at_end;
        }
        self.is_settled(candidate, input, self.overtaken_in(input, direct))
    }

    /// The snapshot whose settled records may overtake a direct input that has no next record.
    #[inline]
    fn overtaken_in<'d>(&self, input: usize, direct: &'d Direct) -> Option<&'d Settled> {
        // A stream blocks the other inputs until it is idle. A table only has to catch up with a snapshot: its rows can
        // have any time, so a busy table would block them forever.
        let plan = &self.plan.inputs[input];
        let yields = plan.is_table || (plan.feeds_table && !plan.has_clock);
        if yields { direct.catch_up.reached() } else { direct.idle_in() }
    }

    #[inline]
    fn bound(&self, input: usize, candidate: &Candidate) -> Bound {
        match &self.inputs[input].reader {
            Reader::Direct(_) if input == candidate.input => Bound::at(candidate.time),
            Reader::Direct(direct) if self.is_known(input, direct, candidate) => {
                direct.next_time().map_or(Bound::NONE, Bound::at)
            }
            Reader::Direct(_) => Bound::BLOCKED,
            Reader::Shuffled(shuffled) => {
                shuffled.summary.bound[usize::from(self.is_settled(candidate, input, shuffled.idle_in()))]
            }
        }
    }

    fn holder(&self, input: usize) -> Option<Holder> {
        match &self.inputs[input].reader {
            Reader::Direct(direct) => {
                let is_idle = direct.is_at_end && (self.snapshot.is_none() || direct.idle_in().is_some());
                let watermark = direct.next_time().unwrap_or(if is_idle { UNBOUNDED } else { UNKNOWN });
                let topic = self.plan.inputs[input].schemas.topic;
                (watermark < UNBOUNDED).then_some(Holder { watermark, topic, partition: self.partition })
            }
            Reader::Shuffled(shuffled) => shuffled.holder(),
        }
    }

    async fn any_filled(&mut self) -> Result<(), Closed> {
        if self.has_more() {
            yield_now().await;
            return Ok(());
        }
        let (needs_snapshots, has_snapshot) = (self.plan.needs_snapshots(), self.snapshot.is_some());
        let mut waiting: Vec<Pin<Box<dyn Future<Output = ()> + Send + '_>>> = Vec::new();
        for Input { reader, is_closed, .. } in self.inputs.iter_mut().filter(|input| !input.is_closed) {
            let record_queue = match reader {
                Reader::Direct(direct) if direct.needs_records() => &mut direct.record_queue,
                Reader::Shuffled(shuffled) if shuffled.is_starved => &mut shuffled.record_queue,
                _ => continue,
            };
            if has_snapshot || !needs_snapshots {
                waiting.push(Box::pin(async move { *is_closed = record_queue.filled().await.is_err() }));
            }
        }
        if waiting.is_empty()
            && self.cut.is_none()
            && (!needs_snapshots || self.snapshot.as_ref().is_some_and(|snapshot| snapshot.is_fixed))
        {
            return Err(Closed);
        }
        let snapshots = &mut self.snapshots;
        waiting.push(Box::pin(async move {
            if !needs_snapshots || snapshots.changed().await.is_err() {
                pending().await
            }
        }));
        poll_fn(|context| {
            let is_filled = waiting.iter_mut().any(|filled| filled.as_mut().poll(context).is_ready());
            if is_filled { Poll::Ready(Ok(())) } else { Poll::Pending }
        })
        .await
    }
}

impl std::fmt::Debug for Sequencer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sequencer")
            .field("partition", &self.partition)
            .field("inputs", &self.inputs)
            .finish_non_exhaustive()
    }
}

impl MergedInputs for Sequencer {
    fn into_inputs(self: Box<Self>) -> Vec<RecordQueue> {
        let record_queue = |input: Input| match input.reader {
            Reader::Direct(direct) => direct.record_queue,
            Reader::Shuffled(shuffled) => shuffled.record_queue,
        };
        self.inputs.into_iter().map(record_queue).collect()
    }

    fn force(&mut self) {
        self.is_forced = true;
    }

    fn pause_sources(&mut self, until: Option<i64>, internal: &[&str]) -> i64 {
        self.set_cut(until, internal)
    }

    fn resume_sources(&mut self) {
        self.cut = None;
    }

    fn take(&mut self, limit: usize) -> MergedBatch {
        let mut batch = MergedBatch { partition: self.partition, ..MergedBatch::default() };
        let is_new = self.observe();
        // Until the first snapshot, the upstream tasks and the partitions that need markers are unknown.
        if self.snapshot.is_none() && self.plan.needs_snapshots() {
            return batch;
        }
        for input in 0..self.inputs.len() {
            self.refill(input);
            self.follow_peers(input);
        }
        let is_tracked = self.plan.is_tracked();
        if self.has_items() {
            batch.items.reserve(limit.min(MAX_RECORDS));
        }
        while batch.len() < limit
            && let Some(next) = self.next()
        {
            if self.release_run(next.input, limit, &mut batch) {
                continue;
            }
            let first_bound = batch.bounds.len();
            if is_tracked {
                batch.bounds.extend((0..self.inputs.len()).map(|input| self.bound(input, &next)));
            }
            let (Input { reader, following, .. }, plan) = (&mut self.inputs[next.input], &self.plan.inputs[next.input]);
            let item = match (reader, following.time.take()) {
                (Reader::Direct(direct), Some(time)) => direct.follow(time),
                (Reader::Direct(direct), None) if next.is_cut => direct.announce(next.time),
                (Reader::Direct(direct), None) => direct.pop(plan),
                (Reader::Shuffled(shuffled), _) => shuffled.pop(),
            };
            batch.has_source_progress |= plan.advances_time && item.as_ref().is_some_and(Item::is_source_progress);
            batch.items.extend(item.map(|item| (item, first_bound)));
            if batch.items.last().is_some_and(|(item, _)| matches!(item.kind, Kind::Probe)) {
                break;
            }
            if let Reader::Direct(direct) = &mut self.inputs[next.input].reader {
                direct.refill(&self.plan.inputs[next.input]);
            }
        }
        if is_tracked {
            self.advance_when_idle(&mut batch);
        }
        if batch.len() < limit && self.snapshot.is_some() && self.has_items() {
            self.ends.want();
        }
        if is_tracked && (is_new || batch.len() < limit) {
            self.report.set_holders((0..self.inputs.len()).map(|input| self.holder(input)));
        }
        if is_new && self.cut.is_none() {
            self.report_waits();
        }
        batch
    }

    fn has_items(&self) -> bool {
        (0..self.inputs.len()).any(|input| self.candidate(input).is_some())
    }

    fn has_more(&self) -> bool {
        self.inputs.iter().any(|input| matches!(&input.reader, Reader::Shuffled(shuffled) if shuffled.has_more))
    }

    fn is_drained(&self) -> bool {
        self.is_idle()
    }

    fn is_behind(&self) -> bool {
        self.inputs.iter().any(|input| match &input.reader {
            Reader::Direct(direct) => direct.record_queue.is_behind(),
            Reader::Shuffled(shuffled) => shuffled.is_behind(),
        })
    }

    fn positions(&self) -> Vec<Option<i64>> {
        let position = |input: &Input| match &input.reader {
            Reader::Direct(direct) => direct.position(),
            Reader::Shuffled(shuffled) => shuffled.position(),
        };
        self.inputs.iter().map(position).collect()
    }

    fn check(
        &mut self,
        partition_states: &[Arc<PartitionState>],
        report: &mut dyn FnMut(usize, RDKafkaErrorCode),
    ) -> Result<(), String> {
        for (index, (input, partition_state)) in self.inputs.iter_mut().zip(partition_states).enumerate() {
            let Reader::Shuffled(shuffled) = &mut input.reader else { continue };
            shuffled.read_up_to().into_iter().for_each(|next| partition_state.read_up_to(next));
            shuffled.errors.drain(..).for_each(|code| report(index, code));
            shuffled.fault.take().map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    fn filled(&mut self) -> Pin<Box<dyn Future<Output = Result<(), Closed>> + Send + '_>> {
        Box::pin(self.any_filled())
    }
}
