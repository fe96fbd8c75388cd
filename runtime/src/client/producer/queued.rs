//! Counts the records of `queue` until they have their results, so that a flush waits only for those before it.
//!
//! Each flush ends a *generation* of records. A record's receipt names its generation and its caller, so queueing a record
//! costs one atomic addition, and nothing is stored for a caller unless a record is [`Lost`].

use std::collections::BTreeMap;
use std::hash::{Hash as _, Hasher};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;

use tokio::sync::watch;

use super::lost::{Caller, Lost};
use crate::record::error::SendError;
use crate::service::logging;

/// The low bits of a receipt hold the generation. It wraps around only long after its records have their results.
const GENERATION_BITS: u32 = 22;
const GENERATION_MASK: u64 = (1 << GENERATION_BITS) - 1;
/// The other bits hold the caller, except for two that the encoding of a receipt needs.
const CALLER_MASK: u64 = (usize::MAX >> (GENERATION_BITS + 2)) as u64;

#[derive(Debug, Default)]
pub(crate) struct QueuedRecords {
    /// The number of records in the current generation, above the low bits of that generation.
    current: AtomicU64,
    generations: Mutex<Generations>,
    /// The oldest generation that is incomplete.
    oldest: watch::Sender<u64>,
    pub(crate) lost: Lost,
    has_logged: AtomicBool,
}

#[derive(Debug, Default)]
struct Generations {
    current: u64,
    /// The records without a result. A generation's own records are added when it ends, so the last count is negative.
    outstanding: BTreeMap<u64, i64>,
    /// The records of ended generations, minus those that were written or never accepted.
    unwritten: i64,
}

impl QueuedRecords {
    /// Counts a record of the current caller, and returns its receipt.
    #[inline]
    pub(super) fn add(&self) -> usize {
        let generation = self.current.fetch_add(1 << GENERATION_BITS, Ordering::AcqRel) & GENERATION_MASK;
        current_caller().0 << GENERATION_BITS | generation as usize
    }

    /// Removes a record that the client has not accepted.
    pub(super) fn withdraw(&self, receipt: usize) {
        self.settle(receipt, 1).unwritten -= 1;
    }

    pub(super) fn fail(&self, receipt: usize, error: SendError) {
        self.lost.add(Some(Caller(receipt >> GENERATION_BITS)), error);
        drop(self.settle(receipt, 1));
    }

    /// Waits until the records that were queued before the call have their results, and reports the losses. Cancel-safe.
    pub(super) async fn flush(&self) -> Result<(), SendError> {
        let flush = self.lost.begin_flush(current_caller());
        let next = self.end_generation().current;
        // The channel stays open, because `self` has its sender.
        self.oldest.subscribe().wait_for(|oldest| *oldest >= next).await.ok();
        flush.finish()
    }

    /// How many of the records that were ever queued have failed or have no result.
    pub(super) fn unwritten(&self) -> u64 {
        u64::try_from(self.end_generation().unwritten).unwrap_or_default()
    }

    /// Logs the total of unwritten records, if there are any, once.
    pub(super) fn log_unwritten(&self) {
        let records = self.unwritten();
        if records == 0 || self.has_logged.swap(true, Ordering::Relaxed) {
            return;
        }
        let subject = if records == 1 { "record was" } else { "records were" };
        let cause = self.lost.latest().map(|latest| format!("; the last error: {latest}")).unwrap_or_default();
        logging::error(&format!("{records} queued {subject} not written in total{cause}"));
    }

    fn end_generation(&self) -> MutexGuard<'_, Generations> {
        let mut generations = self.generations();
        let ended = generations.current;
        if self.current.load(Ordering::Acquire) >> GENERATION_BITS > 0 {
            generations.current += 1;
            let records = self.current.swap(generations.current & GENERATION_MASK, Ordering::AcqRel) >> GENERATION_BITS;
            generations.unwritten += records.cast_signed();
            self.change(&mut generations, ended, records.cast_signed());
        }
        generations
    }

    fn settle(&self, receipt: usize, records: i64) -> MutexGuard<'_, Generations> {
        let mut generations = self.generations();
        let generation = generations.current - (generations.current.wrapping_sub(receipt as u64) & GENERATION_MASK);
        self.change(&mut generations, generation, -records);
        generations
    }

    fn change(&self, generations: &mut Generations, generation: u64, records: i64) {
        let outstanding = generations.outstanding.entry(generation).or_default();
        *outstanding += records;
        if *outstanding == 0 {
            generations.outstanding.remove(&generation);
            let oldest = generations.outstanding.keys().next().copied().unwrap_or(generations.current);
            self.oldest.send_if_modified(|known| std::mem::replace(known, oldest) != oldest);
        }
    }

    fn generations(&self) -> MutexGuard<'_, Generations> {
        self.generations.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Collects written records, and settles consecutive ones with the same receipt together.
pub(super) struct WrittenRecords<'a> {
    queued: &'a QueuedRecords,
    receipt: usize,
    records: i64,
}

impl<'a> WrittenRecords<'a> {
    pub(super) fn new(queued: &'a QueuedRecords) -> Self {
        Self { queued, receipt: 0, records: 0 }
    }

    #[inline]
    pub(super) fn add(&mut self, receipt: usize) {
        if receipt != self.receipt {
            self.publish();
            self.receipt = receipt;
        }
        self.records += 1;
    }

    fn publish(&mut self) {
        let records = std::mem::take(&mut self.records);
        if records > 0 {
            self.queued.lost.note_written(Caller(self.receipt >> GENERATION_BITS));
            self.queued.settle(self.receipt, records).unwritten -= records;
        }
    }
}

impl Drop for WrittenRecords<'_> {
    fn drop(&mut self) {
        self.publish();
    }
}

/// Task ids and thread ids are counters, which they show only to a hasher. Tasks get the even numbers.
#[inline]
fn current_caller() -> Caller {
    let mut id = IdHasher(0);
    if let Some(task) = tokio::task::try_id() {
        task.hash(&mut id);
        return Caller(((id.0 << 1) & CALLER_MASK) as usize);
    }
    thread::current().id().hash(&mut id);
    Caller(((id.0 << 1 | 1) & CALLER_MASK) as usize)
}

struct IdHasher(u64);

impl Hasher for IdHasher {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().rev().fold(self.0, |id, byte| id.rotate_left(8) ^ u64::from(*byte));
    }

    fn write_u64(&mut self, id: u64) {
        self.0 ^= id;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    #[test]
    fn a_flush_waits_only_for_the_records_before_it() {
        let (queued, mut context) = (QueuedRecords::default(), Context::from_waker(Waker::noop()));
        let (first, second) = (queued.add(), queued.add());
        let mut flush = pin!(queued.flush());
        assert!(flush.as_mut().poll(&mut context).is_pending());
        let (later, refused) = (queued.add(), queued.add());
        queued.withdraw(refused);
        WrittenRecords::new(&queued).add(first);
        assert!(flush.as_mut().poll(&mut context).is_pending());
        WrittenRecords::new(&queued).add(second);
        assert_eq!(flush.poll(&mut context), Poll::Ready(Ok(())));
        assert_eq!(queued.unwritten(), 1);
        queued.fail(later, SendError::Closed { topic: "orders".to_owned() });
        assert!(matches!(pin!(queued.flush()).poll(&mut context), Poll::Ready(Err(_))));
        assert_eq!(queued.unwritten(), 1);
    }

    #[tokio::test]
    async fn every_task_and_thread_is_a_caller_of_its_own() {
        let mut callers = HashSet::from([current_caller(), current_caller()]);
        for _ in 0..50 {
            callers.insert(tokio::spawn(async { current_caller() }).await.unwrap());
            callers.insert(thread::spawn(current_caller).join().unwrap());
        }
        assert_eq!(callers.len(), 101);
    }
}
