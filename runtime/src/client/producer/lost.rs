//! Decides which calls report the delivery failures of records that nobody awaits individually.
//!
//! A loss belongs to the caller that queued the record, whose flush reports it whatever other callers have been told. If
//! that caller is not flushing, it may never do so. The loss is then *unclaimed*, and is also reported by every flush in
//! progress or else the next one, and by the next `queue` or else the exit code.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::record::error::SendError;

/// The losses of callers that do not flush are forgotten, except for this many of the latest callers.
const REMEMBERED_CALLERS: usize = 100_000;

/// A Tokio task, or a thread outside any task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Caller(pub(super) usize);

#[derive(Debug, Default)]
pub(crate) struct Lost {
    /// Whether [`take`](Self::take) has anything to report. It is checked for every queued record.
    any: AtomicBool,
    state: Mutex<Losses>,
}

#[derive(Debug, Default)]
struct Losses {
    unclaimed: LossCount,
    /// The number of unclaimed losses that no call has reported, and the first error.
    unreported: Option<(u64, Arc<SendError>)>,
    callers: HashMap<Caller, CallerLosses>,
    /// The number of entries that `callers` has ever had, now and when it was last pruned.
    entries: usize,
    pruned: usize,
    /// An outage fails many records with the same error, which they share.
    latest: Option<Arc<SendError>>,
}

#[derive(Debug, Default)]
struct LossCount {
    lost: u64,
    /// How many of them a flush has reported.
    flushed: u64,
    /// The first error since that flush, or else the one that it has reported.
    first: Option<Arc<SendError>>,
}

#[derive(Debug, Default)]
struct CallerLosses {
    count: LossCount,
    /// The position of this entry among all that were created.
    number: usize,
    /// The caller's flushes in progress.
    flushes: usize,
    /// The losses that are left to those flushes.
    claimed: u64,
    /// How many more flushes fail for reported losses. The futures of one task cannot be told apart, and each lost record
    /// can belong to another one. A written record ends the repetition, so that a retry succeeds.
    repeats: u64,
}

/// A flush in progress. Dropping it reports nothing.
pub(crate) struct Flush<'a> {
    lost: &'a Lost,
    caller: Caller,
    /// The caller's and the unclaimed losses that had been reported when this flush began.
    known: (u64, u64),
}

impl Lost {
    /// Records a failure. `caller` is `None` for a record that the runtime itself has written.
    pub(crate) fn add(&self, caller: Option<Caller>, error: SendError) {
        let mut state = self.state();
        let error = state.latest.take().filter(|latest| **latest == error).unwrap_or_else(|| Arc::new(error));
        state.latest = Some(Arc::clone(&error));
        if let Some(caller) = caller {
            let own = state.entry(caller);
            own.count.add(1, &error);
            if own.flushes > 0 {
                own.claimed += 1;
                return;
            }
        }
        self.add_unclaimed(&mut state, 1, &error);
    }

    /// Notes that a record of this caller was written.
    pub(super) fn note_written(&self, caller: Caller) {
        let mut state = self.state();
        if let Some(own) = state.callers.get_mut(&caller) {
            own.repeats = 0;
            state.remove_if_done(caller);
        }
    }

    /// The number of unclaimed losses that no call has reported, and the first error. A flush still reports them.
    pub(crate) fn take(&self) -> Option<(u64, SendError)> {
        if !self.any.load(Ordering::Acquire) {
            return None;
        }
        let mut state = self.state();
        self.any.store(false, Ordering::Release);
        state.unreported.take().map(|(records, first)| (records, SendError::clone(&first)))
    }

    /// The error of the latest loss.
    pub(super) fn latest(&self) -> Option<Arc<SendError>> {
        self.state().latest.clone()
    }

    pub(super) fn begin_flush(&self, caller: Caller) -> Flush<'_> {
        let mut state = self.state();
        let unclaimed = state.unclaimed.flushed;
        let own = state.entry(caller);
        own.flushes += 1;
        Flush { lost: self, caller, known: (own.count.flushed, unclaimed) }
    }

    fn add_unclaimed(&self, state: &mut Losses, records: u64, error: &Arc<SendError>) {
        state.unclaimed.add(records, error);
        state.unreported.get_or_insert_with(|| (0, Arc::clone(error))).0 += records;
        self.any.store(true, Ordering::Release);
    }

    fn state(&self) -> MutexGuard<'_, Losses> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Losses {
    fn entry(&mut self, caller: Caller) -> &mut CallerLosses {
        if self.callers.len() >= 2 * REMEMBERED_CALLERS && self.entries >= self.pruned + REMEMBERED_CALLERS {
            let mut numbers: Vec<usize> = self.callers.values().map(|own| own.number).collect();
            let oldest = *numbers.select_nth_unstable(self.callers.len() - REMEMBERED_CALLERS).1;
            self.callers.retain(|_, own| own.flushes > 0 || own.number >= oldest);
            self.pruned = self.entries;
        }
        self.callers.entry(caller).or_insert_with(|| {
            self.entries += 1;
            CallerLosses { number: self.entries, ..CallerLosses::default() }
        })
    }

    fn remove_if_done(&mut self, caller: Caller) {
        let is_done = |own: &CallerLosses| own.flushes == 0 && own.repeats == 0 && own.count.flushed == own.count.lost;
        if self.callers.get(&caller).is_some_and(is_done) {
            self.callers.remove(&caller);
        }
    }
}

impl LossCount {
    fn add(&mut self, records: u64, error: &Arc<SendError>) {
        if self.lost == self.flushed {
            self.first = Some(Arc::clone(error));
        }
        self.lost += records;
    }

    /// Marks all losses as reported. Returns those after the first `known`, if there are any.
    fn report(&mut self, known: u64) -> Option<(u64, Arc<SendError>)> {
        self.flushed = self.lost;
        Some((self.lost - known, self.first.clone().filter(|_| self.lost > known)?))
    }
}

impl Flush<'_> {
    /// Ends the flush, once the records before it have their results.
    pub(super) fn finish(self) -> Result<(), SendError> {
        let mut state = self.lost.state();
        let unclaimed = state.unclaimed.report(self.known.1);
        state.unreported = None;
        let own = state.entry(self.caller);
        own.claimed = 0;
        own.repeats += own.count.lost - own.count.flushed;
        let repeated = own.count.first.clone().filter(|_| own.repeats > 0).map(|first| (own.repeats, first));
        own.repeats = own.repeats.saturating_sub(1);
        let own = own.count.report(self.known.0).or(repeated);
        drop(state);
        // The two overlap if the caller's records were lost before its flush began.
        match unclaimed.into_iter().chain(own).max_by_key(|(records, _)| *records) {
            None => Ok(()),
            Some((records, first)) => Err(SendError::Lost { records, first: Box::new(SendError::clone(&first)) }),
        }
    }
}

impl Drop for Flush<'_> {
    fn drop(&mut self) {
        let mut state = self.lost.state();
        let own = state.entry(self.caller);
        own.flushes -= 1;
        if let Some(first) = own.count.first.clone().filter(|_| own.flushes == 0 && own.claimed > 0) {
            let records = std::mem::take(&mut own.claimed);
            self.lost.add_unclaimed(&mut state, records, &first);
        }
        state.remove_if_done(self.caller);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: Caller = Caller(1);
    const OTHER: Caller = Caller(2);

    fn error(topic: &str) -> SendError {
        SendError::Closed { topic: topic.to_owned() }
    }

    fn flushes(lost: &Lost, caller: Caller) -> bool {
        lost.begin_flush(caller).finish().is_ok()
    }

    #[test]
    fn the_next_call_reports_unclaimed_losses_once_with_the_first_error() {
        let lost = Lost::default();
        assert_eq!(lost.take(), None);
        lost.add(None, error("first"));
        lost.add(Some(ONE), error("second"));
        assert_eq!(lost.take(), Some((2, error("first"))));
        assert_eq!(lost.take(), None);
        lost.add(None, error("third"));
        assert_eq!(lost.take(), Some((1, error("third"))));
    }

    #[test]
    fn no_other_call_takes_a_loss_from_its_caller() {
        let lost = Lost::default();
        lost.add(Some(ONE), error("a"));
        assert!(lost.take().is_some());
        assert_eq!([OTHER, OTHER, ONE, ONE].map(|caller| flushes(&lost, caller)), [false, true, false, true]);
        assert!(lost.state().callers.is_empty());
    }

    #[test]
    fn a_loss_during_its_callers_flushes_fails_only_those() {
        let lost = Lost::default();
        let running = [OTHER, ONE, ONE].map(|caller| lost.begin_flush(caller));
        lost.add(Some(ONE), error("a"));
        assert_eq!(lost.take(), None);
        assert_eq!(running.map(|flush| flush.finish().is_ok()), [true, false, false]);
        assert!(flushes(&lost, ONE));
    }

    #[test]
    fn an_unclaimed_loss_fails_every_flush_in_progress() {
        let lost = Lost::default();
        let running = [ONE, OTHER].map(|caller| lost.begin_flush(caller));
        lost.add(Some(Caller(3)), error("a"));
        assert_eq!(running.map(|flush| flush.finish().is_ok()), [false, false]);
        assert_eq!(lost.take(), None);
    }

    #[test]
    fn a_cancelled_flush_reports_nothing() {
        let lost = Lost::default();
        let cancelled = lost.begin_flush(ONE);
        lost.add(Some(ONE), error("a"));
        drop(cancelled);
        assert_eq!(lost.take(), Some((1, error("a"))));
        assert_eq!([OTHER, ONE].map(|caller| flushes(&lost, caller)), [false, false]);
    }

    #[test]
    fn each_lost_record_fails_a_flush_of_its_task_until_one_is_written() {
        let lost = Lost::default();
        (0..3).for_each(|_| lost.add(Some(ONE), error("a")));
        assert_eq!([ONE; 4].map(|caller| flushes(&lost, caller)), [false, false, false, true]);
        (0..3).for_each(|_| lost.add(Some(ONE), error("a")));
        lost.note_written(ONE);
        assert!(!flushes(&lost, ONE));
        lost.note_written(ONE);
        assert!(flushes(&lost, ONE));
    }

    #[test]
    fn callers_that_never_flush_take_bounded_memory() {
        let lost = Lost::default();
        (0..4 * REMEMBERED_CALLERS).for_each(|caller| lost.add(Some(Caller(caller)), error("a")));
        assert!(lost.state().callers.len() <= 2 * REMEMBERED_CALLERS);
        assert!(lost.state().callers.contains_key(&Caller(3 * REMEMBERED_CALLERS)));
    }
}
