//! Counts what a run of consumed records has sent, until all of it is acknowledged.
//!
//! Sending costs no lock and no shared counter: a [`Tally`] counts for itself, and publishes the sum when the run ends.
//! Acknowledgements are subtracted many at a time.

use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use tokio::sync::Notify;

use super::Broadcast;
use super::kept::Kept;
use crate::error::SendError;
use crate::native::Outgoing;
#[cfg(feature = "streams")]
use crate::stream::calls::Promise;

/// How many bits of a receipt say which record of the run it is for; the others are the number of the tally.
const PLACE_BITS: u32 = 10;
/// How many records a run may have.
pub(crate) const MAX_RECORDS: usize = 1 << PLACE_BITS;

/// All tallies that something was sent for.
#[derive(Debug, Default)]
pub(crate) struct Tallies {
    open: RwLock<HashMap<usize, Arc<Count>>>,
    last: AtomicUsize,
}

/// What the sender and the thread with the acknowledgements share.
#[derive(Debug)]
struct Count {
    /// What was sent less what was acknowledged; below 0 while the former is not published.
    outstanding: AtomicI64,
    refused: Mutex<Vec<(usize, SendError)>>,
    /// Whom to wake when nothing is outstanding.
    settled: Arc<Notify>,
}

impl Tallies {
    fn open(&self, settled: &Arc<Notify>) -> (usize, Arc<Count>) {
        // Numbers come round again after so long that no tally is still open then.
        let number = self.last.fetch_add(1, Ordering::Relaxed) & (usize::MAX >> (PLACE_BITS + 1));
        let count = Count { outstanding: AtomicI64::new(0), refused: Mutex::default(), settled: Arc::clone(settled) };
        let count = Arc::new(count);
        self.open.write().unwrap_or_else(PoisonError::into_inner).insert(number, Arc::clone(&count));
        (number, count)
    }

    fn get(&self, number: usize) -> Option<Arc<Count>> {
        self.open.read().unwrap_or_else(PoisonError::into_inner).get(&number).map(Arc::clone)
    }
}

/// Gathers acknowledgements, and subtracts those of one tally together.
pub(crate) struct Settling<'a> {
    tallies: &'a Tallies,
    number: usize,
    acknowledged: i64,
}

impl<'a> Settling<'a> {
    pub(crate) fn new(tallies: &'a Tallies) -> Self {
        Self { tallies, number: 0, acknowledged: 0 }
    }

    /// The record with this receipt has its fate.
    pub(crate) fn settle(&mut self, receipt: usize, outcome: Result<(), SendError>) {
        let number = receipt >> PLACE_BITS;
        if number != self.number {
            self.publish();
            self.number = number;
        }
        self.acknowledged += 1;
        if let Err(error) = outcome
            && let Some(count) = self.tallies.get(number)
        {
            let refused = (receipt & (MAX_RECORDS - 1), error);
            count.refused.lock().unwrap_or_else(PoisonError::into_inner).push(refused);
        }
    }

    fn publish(&mut self) {
        let acknowledged = std::mem::take(&mut self.acknowledged);
        if acknowledged > 0
            // Nobody waits any more for a tally that is gone.
            && let Some(count) = self.tallies.get(self.number)
            && count.outstanding.fetch_sub(acknowledged, Ordering::AcqRel) == acknowledged
        {
            count.settled.notify_one();
        }
    }
}

impl Drop for Settling<'_> {
    fn drop(&mut self) {
        self.publish();
    }
}

/// What one run of records has sent. It is open from the first record that is sent.
pub(crate) struct Tally {
    settled: Arc<Notify>,
    place: usize,
    open: Option<Open>,
    /// What waits for a transaction.
    kept: Kept,
    pub(super) broadcasts: Vec<Broadcast>,
    /// What callers are told when everything is committed.
    #[cfg(feature = "streams")]
    promises: Vec<Promise>,
}

struct Open {
    tallies: Arc<Tallies>,
    number: usize,
    count: Arc<Count>,
    unpublished: i64,
}

impl Tally {
    /// Begins a run. `settled` is rung when all that it has sent has its fate.
    pub(crate) fn new(settled: &Arc<Notify>) -> Self {
        Self {
            settled: Arc::clone(settled),
            place: 0,
            open: None,
            kept: Kept::default(),
            broadcasts: Vec::new(),
            #[cfg(feature = "streams")]
            promises: Vec::new(),
        }
    }

    /// What is sent from here on is for the record at `place` of the run, below [`MAX_RECORDS`].
    pub(crate) fn at(&mut self, place: usize) {
        self.place = place;
    }

    /// Counts one record, and gives its receipt.
    pub(crate) fn count(&mut self, tallies: &Arc<Tallies>) -> usize {
        let open = self.open.get_or_insert_with(|| {
            let (number, count) = tallies.open(&self.settled);
            Open { tallies: Arc::clone(tallies), number, count, unpublished: 0 }
        });
        open.unpublished += 1;
        (open.number << PLACE_BITS) | self.place
    }

    /// Keeps a record for a transaction.
    pub(super) fn keep(&mut self, record: &Outgoing<'_>) {
        self.kept.push(self.place, record);
    }

    /// Whether a record that is kept may stand for several, which follow from others than that at its place.
    pub(crate) fn joins(&self) -> bool {
        #[cfg(feature = "streams")]
        return self.kept.joins();
        #[cfg(not(feature = "streams"))]
        false
    }

    /// How many records are kept for a transaction.
    pub(crate) fn kept(&self) -> usize {
        self.kept.len()
    }

    /// Marks how far what is kept can be taken back from now on.
    pub(crate) fn mark(&mut self) -> usize {
        self.kept.mark()
    }

    /// Forgets what was kept after the last mark.
    pub(crate) fn keep_only(&mut self, first: usize) {
        self.kept.truncate(first);
    }

    pub(crate) fn take_kept(&mut self) -> Kept {
        std::mem::take(&mut self.kept)
    }

    /// Keeps an answer until everything is committed.
    #[cfg(feature = "streams")]
    pub(crate) fn promise(&mut self, promise: Promise) {
        self.promises.push(promise);
    }

    /// Whether somebody waits for the commit.
    pub(crate) fn is_awaited(&self) -> bool {
        #[cfg(feature = "streams")]
        return !self.promises.is_empty();
        #[cfg(not(feature = "streams"))]
        false
    }

    /// Everything is committed.
    pub(crate) fn keep_promises(&mut self) {
        #[cfg(feature = "streams")]
        self.promises.drain(..).for_each(Promise::keep);
    }

    /// The record that was counted last was not taken.
    pub(crate) fn take_back(&mut self) {
        if let Some(open) = &mut self.open {
            open.unpublished -= 1;
        }
    }

    /// Whether anything was sent.
    pub(crate) fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// The run is over: all that was sent is known.
    pub(crate) fn close(&mut self) {
        if let Some(open) = &mut self.open {
            open.count.outstanding.fetch_add(std::mem::take(&mut open.unpublished), Ordering::AcqRel);
        }
    }

    /// Whether everything has its fate. To be asked once the tally is closed.
    pub(crate) fn is_settled(&self) -> bool {
        self.open.as_ref().is_none_or(|open| open.count.outstanding.load(Ordering::Acquire) == 0)
    }

    /// The records of the run of which something was not written, each once with the first reason, in order.
    pub(crate) fn refused(&self) -> Vec<(usize, SendError)> {
        let Some(open) = &self.open else { return Vec::new() };
        let mut refused = std::mem::take(&mut *open.count.refused.lock().unwrap_or_else(PoisonError::into_inner));
        refused.sort_by_key(|(place, _)| *place);
        refused.dedup_by_key(|(place, _)| *place);
        refused
    }
}

impl fmt::Debug for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tally").field("is_settled", &self.is_settled()).finish_non_exhaustive()
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.tallies.open.write().unwrap_or_else(PoisonError::into_inner).remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal() -> SendError {
        SendError::Closed { topic: "t".to_owned() }
    }

    #[test]
    fn is_settled_when_as_much_is_acknowledged_as_was_sent() {
        let (tallies, settled) = (Arc::new(Tallies::default()), Arc::new(Notify::new()));
        let mut tally = Tally::new(&settled);
        let receipts: Vec<usize> = (0..3).map(|_| tally.count(&tallies)).collect();
        let settle = |receipt| Settling::new(&tallies).settle(receipt, Ok(()));
        settle(receipts[0]);
        tally.close();
        assert!(!tally.is_settled());
        receipts[1..].iter().for_each(|receipt| settle(*receipt));
        assert!(tally.is_settled() && tally.refused().is_empty());
    }

    #[test]
    fn names_each_record_once_that_lost_something() {
        let (tallies, settled) = (Arc::new(Tallies::default()), Arc::new(Notify::new()));
        let mut tally = Tally::new(&settled);
        let mut receipts = Vec::new();
        for place in [7, 7, 2] {
            tally.at(place);
            receipts.push(tally.count(&tallies));
        }
        tally.close();
        let mut settling = Settling::new(&tallies);
        receipts.into_iter().for_each(|receipt| settling.settle(receipt, Err(refusal())));
        drop(settling);
        assert_eq!(tally.refused(), [(2, refusal()), (7, refusal())]);
    }

    #[test]
    fn forgets_a_tally_that_nobody_waits_for() {
        let (tallies, settled) = (Arc::new(Tallies::default()), Arc::new(Notify::new()));
        let mut tally = Tally::new(&settled);
        let receipt = tally.count(&tallies);
        drop(tally);
        Settling::new(&tallies).settle(receipt, Err(refusal()));
        assert!(tallies.open.read().unwrap().is_empty());
    }
}
