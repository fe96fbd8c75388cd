//! The state that the polling thread shares with the task of one partition.
//!
//! The task updates it for every record, so updates are plain atomic stores. The polling thread reads it ten times a
//! second.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use super::group::checkpointer::Checkpointer;
use super::group::recreated::TopicIdentity;
use super::group::serving::ServingBrokers;
use super::pack::PackSizes;
use crate::service::signal::StopSignal;

/// The state of one assignment of one partition. Each new assignment gets a new state.
#[derive(Debug)]
pub(crate) struct PartitionState {
    partition: i32,
    /// Set if the partition is an input of a stateful processor.
    pub(crate) checkpointer: Option<Arc<dyn Checkpointer>>,
    /// Which incarnation of the topic is being read.
    pub(crate) topic: TopicIdentity,
    pub(crate) serving: ServingBrokers,
    pub(crate) pack_sizes: PackSizes,
    /// The range after the last fetched record whose offsets have no record, such as those of transaction markers.
    vacant: Mutex<Range<i64>>,
    /// The offset after the last completed record; -1 before the first.
    next: AtomicI64,
    /// Whether a batch of this assignment has been committed.
    has_committed: AtomicBool,
    reads_packs: AtomicBool,
    /// The offset of the last record that the task has taken; -1 before the first.
    last: AtomicI64,
    /// The timestamp of a recently taken record, in milliseconds since the Unix epoch; -1 if unknown.
    time: AtomicI64,
    /// Incremented when the handler starts and when it returns, so it is odd while the handler runs.
    handler_transitions: AtomicU64,
    /// With key parallelism, the offset and start time of the longest-running record.
    longest_running: Mutex<Option<(i64, Instant)>>,
    /// Whether the partition may already be assigned to another member.
    lost: AtomicBool,
    halt: StopSignal,
}

/// A sample of a partition's progress, used to detect a stuck handler.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartitionProgress {
    handler_transitions: u64,
    since: Instant,
}

impl PartitionState {
    pub(crate) fn new(partition: i32) -> Self {
        Self {
            partition,
            checkpointer: None,
            topic: TopicIdentity::default(),
            serving: ServingBrokers::default(),
            pack_sizes: PackSizes::default(),
            vacant: Mutex::default(),
            next: AtomicI64::new(-1),
            has_committed: AtomicBool::new(false),
            reads_packs: AtomicBool::new(false),
            last: AtomicI64::new(-1),
            time: AtomicI64::new(-1),
            handler_transitions: AtomicU64::new(0),
            longest_running: Mutex::new(None),
            lost: AtomicBool::new(false),
            halt: StopSignal::new(),
        }
    }

    pub(crate) fn partition(&self) -> i32 {
        self.partition
    }

    /// Marks all records before `offset` as complete.
    pub(crate) fn advance_to(&self, offset: i64) {
        self.next.store(offset, Ordering::Release);
    }

    /// Marks a batch that ends before `offset` as complete.
    pub(crate) fn complete_batch(&self, offset: i64) {
        self.has_committed.store(true, Ordering::Relaxed);
        self.advance_to(offset);
    }

    /// Whether a transaction of this assignment has committed an offset of the partition.
    pub(crate) fn has_committed(&self) -> bool {
        self.has_committed.load(Ordering::Relaxed)
    }

    /// Whether the task has committed a checkpoint that keeps earlier releases from reading the partition.
    pub(crate) fn reads_packs(&self) -> bool {
        self.reads_packs.load(Ordering::Relaxed)
    }

    pub(crate) fn set_reads_packs(&self) {
        self.reads_packs.store(true, Ordering::Relaxed);
    }

    /// The offset that may be committed, if any record is complete.
    pub(crate) fn next(&self) -> Option<i64> {
        let next = self.next.load(Ordering::Acquire);
        (next >= 0).then(|| self.past_markers(next))
    }

    /// Extends `end` past the transaction markers that follow it. Committing that offset keeps a later deletion of the
    /// markers from being mistaken for lost records.
    pub(crate) fn past_markers(&self, end: i64) -> i64 {
        let vacant = self.vacant();
        if vacant.contains(&end) { vacant.end } else { end }
    }

    /// Records that none of these offsets has a record left to process.
    pub(crate) fn set_vacant(&self, offsets: Range<i64>) {
        *self.vacant() = offsets;
    }

    fn vacant(&self) -> MutexGuard<'_, Range<i64>> {
        self.vacant.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forgets the progress in a topic that was deleted and recreated, and continues in the newest one.
    pub(crate) fn rewind(&self) {
        self.set_vacant(0..0);
        self.pack_sizes.clear();
        self.last.store(-1, Ordering::Relaxed);
        self.has_committed.store(false, Ordering::Relaxed);
        // The polling thread reads the id before the offset, so it never pairs the new id with an old offset.
        self.advance_to(0);
        self.topic.adopt();
    }

    /// Records that the task has taken the record at `offset`.
    pub(crate) fn take(&self, offset: i64) {
        self.last.store(offset, Ordering::Relaxed);
    }

    /// Records that the task has read all offsets before `next`, in whatever order it processes them.
    pub(crate) fn read_up_to(&self, next: i64) {
        // The records of a pack share an offset, and a load costs far less than an atomic update.
        if self.last.load(Ordering::Relaxed) < next - 1 {
            self.last.fetch_max(next - 1, Ordering::Relaxed);
        }
    }

    /// Records the timestamp of the record that the task has reached.
    pub(crate) fn reach(&self, time: i64) {
        self.time.store(time, Ordering::Relaxed);
    }

    /// The age of the record that the task has reached.
    pub(crate) fn behind(&self) -> Option<Duration> {
        let time = u64::try_from(self.time.load(Ordering::Relaxed)).ok()?;
        let written = SystemTime::UNIX_EPOCH + Duration::from_millis(time);
        Some(SystemTime::now().duration_since(written).unwrap_or_default())
    }

    /// Whether every record that was taken is complete.
    pub(crate) fn is_idle(&self) -> bool {
        let last = self.last.load(Ordering::Relaxed);
        let next = self.next.load(Ordering::Acquire);
        last < 0 || next == last + 1 || (next > last && self.vacant().contains(&(last + 1)))
    }

    /// Records that the handler has started on the last taken record, or has returned from it.
    pub(crate) fn mark_handler_transition(&self) {
        // Only the task writes this counter, so a load and a store suffice.
        self.handler_transitions.store(self.handler_transitions.load(Ordering::Relaxed) + 1, Ordering::Release);
    }

    /// The offset of the record in the handler, and the time at which a call first saw it there. Call this regularly
    /// with the same `progress_sample`.
    pub(crate) fn running_since(&self, progress_sample: &mut Option<PartitionProgress>) -> Option<(i64, Instant)> {
        let handler_transitions = self.handler_transitions.load(Ordering::Acquire);
        if handler_transitions.is_multiple_of(2) {
            *progress_sample = None;
            return None;
        }
        let seen = progress_sample
            .filter(|seen| seen.handler_transitions == handler_transitions)
            .unwrap_or_else(|| PartitionProgress { handler_transitions, since: Instant::now() });
        *progress_sample = Some(seen);
        Some((self.last.load(Ordering::Relaxed), seen.since))
    }

    /// Sets the longest-running record among concurrent handlers.
    pub(crate) fn set_longest_running(&self, record: Option<(i64, Instant)>) {
        *self.longest_running.lock().unwrap_or_else(PoisonError::into_inner) = record;
    }

    /// The offset and start time of a record whose handler has been running for at least `limit`.
    pub(crate) fn stuck_at(
        &self,
        progress_sample: &mut Option<PartitionProgress>,
        limit: Duration,
    ) -> Option<(i64, Instant)> {
        let longest_running = *self.longest_running.lock().unwrap_or_else(PoisonError::into_inner);
        longest_running.or_else(|| self.running_since(progress_sample)).filter(|(_, since)| since.elapsed() >= limit)
    }

    /// Marks the partition as lost to another member. This member must not commit it any more.
    pub(crate) fn lose(&self) {
        self.lost.store(true, Ordering::Release);
    }

    pub(crate) fn is_lost(&self) -> bool {
        self.lost.load(Ordering::Acquire)
    }

    /// Tells the task to take no further record.
    pub(crate) fn halt(&self) {
        self.halt.set();
    }

    pub(crate) fn is_halted(&self) -> bool {
        self.halt.is_set()
    }

    pub(crate) async fn halted(&self) {
        self.halt.wait().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn has_nothing_to_commit_before_a_record_is_done() {
        let partition_state = PartitionState::new(0);
        assert_eq!(partition_state.next(), None);
        partition_state.advance_to(0);
        assert_eq!(partition_state.next(), Some(0));
    }

    #[test]
    fn commits_trailing_markers_only_after_the_record_before_them() {
        let partition_state = PartitionState::new(0);
        partition_state.set_vacant(5..7);
        partition_state.take(4);
        partition_state.advance_to(4);
        assert_eq!(partition_state.next(), Some(4));
        partition_state.advance_to(5);
        assert_eq!((partition_state.next(), partition_state.is_idle()), (Some(7), true));
    }

    #[test]
    fn reports_a_stuck_record_until_its_handler_returns() {
        let (partition_state, mut progress_sample) = (PartitionState::new(0), None);
        assert_eq!(partition_state.stuck_at(&mut progress_sample, Duration::ZERO), None);
        partition_state.take(5);
        partition_state.mark_handler_transition();
        let (offset, since) =
            partition_state.stuck_at(&mut progress_sample, Duration::ZERO).expect("the handler is running");
        assert_eq!(offset, 5);
        assert_eq!(partition_state.stuck_at(&mut progress_sample, Duration::ZERO), Some((5, since)));
        assert_eq!(partition_state.stuck_at(&mut progress_sample, Duration::from_hours(1)), None);
        partition_state.mark_handler_transition();
        assert_eq!(partition_state.stuck_at(&mut progress_sample, Duration::ZERO), None);
    }
}
