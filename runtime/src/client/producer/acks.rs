//! Tracks the output of a batch of input records until all of it is acknowledged.
//!
//! Sending takes no lock and touches no shared counter: an [`AckTracker`] counts locally, and publishes the total when
//! its batch closes. Acknowledgements are subtracted in bulk.

use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use tokio::sync::Notify;

use super::Broadcast;
use super::buffer::RecordBuffer;
use crate::librdkafka::Outgoing;
use crate::record::error::SendError;

/// The number of low bits in a receipt that hold the input record's index. The other bits hold the tracker's id.
const INDEX_BITS: u32 = 10;
/// The maximum number of input records that a tracker can distinguish.
pub(crate) const MAX_RECORDS: usize = 1 << INDEX_BITS;

/// A callback that runs after all of a tracker's records are committed.
pub(crate) type CommitCallback = Box<dyn FnOnce() + Send + Sync>;

/// The trackers that have sent at least one record.
#[derive(Debug, Default)]
pub(crate) struct AckRegistry {
    open: RwLock<HashMap<usize, Arc<AckCount>>>,
    last: AtomicUsize,
}

/// The state that the sender shares with the delivery report thread.
#[derive(Debug)]
struct AckCount {
    /// Records sent minus records acknowledged. It can be negative until the sender publishes its count.
    outstanding: AtomicI64,
    refused: Mutex<Vec<(usize, SendError)>>,
    /// Notified when no record is outstanding.
    settled: Arc<Notify>,
}

impl AckRegistry {
    fn open(&self, settled: &Arc<Notify>) -> (usize, Arc<AckCount>) {
        // Ids wrap around only long after their previous trackers have closed.
        let id = self.last.fetch_add(1, Ordering::Relaxed) & (usize::MAX >> (INDEX_BITS + 1));
        let count =
            AckCount { outstanding: AtomicI64::new(0), refused: Mutex::default(), settled: Arc::clone(settled) };
        let count = Arc::new(count);
        self.open.write().unwrap_or_else(PoisonError::into_inner).insert(id, Arc::clone(&count));
        (id, count)
    }

    fn get(&self, id: usize) -> Option<Arc<AckCount>> {
        self.open.read().unwrap_or_else(PoisonError::into_inner).get(&id).map(Arc::clone)
    }
}

/// Collects acknowledgements, and subtracts consecutive ones of the same tracker together.
pub(crate) struct AckBatch<'a> {
    ack_registry: &'a AckRegistry,
    id: usize,
    acknowledged: i64,
}

impl<'a> AckBatch<'a> {
    pub(crate) fn new(ack_registry: &'a AckRegistry) -> Self {
        Self { ack_registry, id: 0, acknowledged: 0 }
    }

    /// Records the delivery result of the record with this receipt.
    pub(crate) fn settle(&mut self, receipt: usize, outcome: Result<(), SendError>) {
        let id = receipt >> INDEX_BITS;
        if id != self.id {
            self.publish();
            self.id = id;
        }
        self.acknowledged += 1;
        if let Err(error) = outcome
            && let Some(count) = self.ack_registry.get(id)
        {
            let refused = (receipt & (MAX_RECORDS - 1), error);
            count.refused.lock().unwrap_or_else(PoisonError::into_inner).push(refused);
        }
    }

    fn publish(&mut self) {
        let acknowledged = std::mem::take(&mut self.acknowledged);
        if acknowledged > 0
            // The tracker may have been dropped.
            && let Some(count) = self.ack_registry.get(self.id)
            && count.outstanding.fetch_sub(acknowledged, Ordering::AcqRel) == acknowledged
        {
            count.settled.notify_one();
        }
    }
}

impl Drop for AckBatch<'_> {
    fn drop(&mut self) {
        self.publish();
    }
}

/// Tracks the output of one batch of input records. The tracker is registered (open) once it has sent a record.
pub(crate) struct AckTracker {
    settled: Arc<Notify>,
    index: usize,
    open: Option<OpenTracker>,
    /// The records that wait for a transaction.
    buffer: RecordBuffer,
    pub(crate) broadcasts: Vec<Broadcast>,
    /// Whether a record may combine the output of several input records.
    pub(crate) may_combine: bool,
    /// Whether the commit may be postponed, so that it shares a transaction with later ones.
    pub(crate) may_postpone: bool,
    /// Callbacks that send replies after the commit.
    on_commit: Vec<CommitCallback>,
}

struct OpenTracker {
    ack_registry: Arc<AckRegistry>,
    id: usize,
    count: Arc<AckCount>,
    unpublished: i64,
}

impl AckTracker {
    /// Starts tracking a batch. `settled` is notified when all of its output is acknowledged or has failed.
    pub(crate) fn new(settled: &Arc<Notify>) -> Self {
        Self {
            settled: Arc::clone(settled),
            index: 0,
            open: None,
            buffer: RecordBuffer::default(),
            broadcasts: Vec::new(),
            may_combine: false,
            may_postpone: false,
            on_commit: Vec::new(),
        }
    }

    /// Attributes subsequent output to the input record at this index, which is below [`MAX_RECORDS`].
    pub(crate) fn at(&mut self, index: usize) {
        self.index = index;
    }

    /// Counts one record, and returns its receipt.
    pub(crate) fn count(&mut self, ack_registry: &Arc<AckRegistry>) -> usize {
        let open = self.open.get_or_insert_with(|| {
            let (id, count) = ack_registry.open(&self.settled);
            OpenTracker { ack_registry: Arc::clone(ack_registry), id, count, unpublished: 0 }
        });
        open.unpublished += 1;
        (open.id << INDEX_BITS) | self.index
    }

    pub(crate) fn buffer_record(&mut self, record: &Outgoing<'_>) {
        self.buffer.push(self.index, record);
    }

    pub(crate) fn buffered(&self) -> usize {
        self.buffer.len()
    }

    pub(crate) fn buffered_bytes(&self) -> usize {
        self.buffer.size()
    }

    /// Discards the buffered records from index `first` on.
    pub(crate) fn roll_back_to(&mut self, first: usize) {
        self.buffer.truncate(first);
    }

    pub(crate) fn take_buffer(&mut self) -> RecordBuffer {
        std::mem::take(&mut self.buffer)
    }

    pub(crate) fn on_commit(&mut self, callback: CommitCallback) {
        self.on_commit.push(callback);
    }

    /// Whether a caller is waiting for the commit.
    pub(crate) fn is_awaited(&self) -> bool {
        !self.on_commit.is_empty()
    }

    /// Runs the callbacks. Called once all output is committed.
    pub(crate) fn run_commit_callbacks(&mut self) {
        self.on_commit.drain(..).for_each(|callback| callback());
    }

    /// Removes the last record from the count, because the client did not accept it.
    pub(crate) fn uncount(&mut self) {
        if let Some(open) = &mut self.open {
            open.unpublished -= 1;
        }
    }

    /// Whether anything was sent.
    pub(crate) fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// Publishes the count. The batch sends no more records.
    pub(crate) fn close(&mut self) {
        if let Some(open) = &mut self.open {
            open.count.outstanding.fetch_add(std::mem::take(&mut open.unpublished), Ordering::AcqRel);
        }
    }

    /// Whether all output is acknowledged or has failed. Valid only after [`close`](Self::close).
    pub(crate) fn is_settled(&self) -> bool {
        self.open.as_ref().is_none_or(|open| open.count.outstanding.load(Ordering::Acquire) == 0)
    }

    /// The indexes of the input records whose output has failed, in order, each with its first error.
    pub(crate) fn refused(&self) -> Vec<(usize, SendError)> {
        let Some(open) = &self.open else { return Vec::new() };
        let mut refused = std::mem::take(&mut *open.count.refused.lock().unwrap_or_else(PoisonError::into_inner));
        refused.sort_by_key(|(index, _)| *index);
        refused.dedup_by_key(|(index, _)| *index);
        refused
    }
}

impl fmt::Debug for AckTracker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AckTracker").field("is_settled", &self.is_settled()).finish_non_exhaustive()
    }
}

impl Drop for OpenTracker {
    fn drop(&mut self) {
        self.ack_registry.open.write().unwrap_or_else(PoisonError::into_inner).remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn send_error() -> SendError {
        SendError::Closed { topic: "t".to_owned() }
    }

    #[test]
    fn is_settled_when_all_sent_records_are_acknowledged() {
        let (ack_registry, settled) = (Arc::new(AckRegistry::default()), Arc::new(Notify::new()));
        let mut acks = AckTracker::new(&settled);
        let receipts: Vec<usize> = (0..3).map(|_| acks.count(&ack_registry)).collect();
        let settle = |receipt| AckBatch::new(&ack_registry).settle(receipt, Ok(()));
        settle(receipts[0]);
        acks.close();
        assert!(!acks.is_settled());
        receipts[1..].iter().for_each(|receipt| settle(*receipt));
        assert!(acks.is_settled() && acks.refused().is_empty());
    }

    #[test]
    fn reports_each_input_with_failed_output_once() {
        let (ack_registry, settled) = (Arc::new(AckRegistry::default()), Arc::new(Notify::new()));
        let mut acks = AckTracker::new(&settled);
        let mut receipts = Vec::new();
        for index in [7, 7, 2] {
            acks.at(index);
            receipts.push(acks.count(&ack_registry));
        }
        acks.close();
        let mut batch = AckBatch::new(&ack_registry);
        receipts.into_iter().for_each(|receipt| batch.settle(receipt, Err(send_error())));
        drop(batch);
        assert_eq!(acks.refused(), [(2, send_error()), (7, send_error())]);
    }

    #[test]
    fn ignores_the_acknowledgements_of_a_dropped_tracker() {
        let (ack_registry, settled) = (Arc::new(AckRegistry::default()), Arc::new(Notify::new()));
        let mut acks = AckTracker::new(&settled);
        let receipt = acks.count(&ack_registry);
        drop(acks);
        AckBatch::new(&ack_registry).settle(receipt, Err(send_error()));
        assert!(ack_registry.open.read().unwrap().is_empty());
    }
}
