//! Follows the acknowledgements of a transaction, to flush it without busy-polling and to notice that it needs more time.
//!
//! Until the flush, librdkafka sends only full batches. During a flush, it busy-polls for as long as a partition has one
//! batch in flight and another queued. A large transaction is therefore flushed only briefly, after each acknowledgement.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;

use super::gate::batch_share;
use crate::client::config::number;
use crate::librdkafka::Outgoing;

const BRIEF_FLUSH: Duration = Duration::from_millis(1);
/// The longest time between two brief flushes.
const FLUSH_INTERVAL: Duration = Duration::from_millis(8);
/// A longer time between two acknowledgements is an outage, which no timeout is meant to outlast.
const MAX_ACK_GAP: Duration = Duration::from_secs(3);
/// Brokers allow 15 minutes by default.
const MAX_TIMEOUT_MS: usize = 480_000;

pub(super) struct TransactionProgress {
    /// The client's `transaction.timeout.ms`.
    pub(super) timeout_ms: usize,
    batch_bytes: usize,
    /// The size of the records since the last complete flush.
    unflushed: AtomicUsize,
    acks: Mutex<AckTimes>,
    acknowledged: Condvar,
}

#[derive(Default)]
struct AckTimes {
    last: Option<Instant>,
    /// For how long acknowledgements have kept arriving.
    writing: Duration,
}

impl TransactionProgress {
    /// `None` unless the client is transactional.
    pub(super) fn of(config: &ClientConfig) -> Option<Self> {
        config.get("transactional.id").map(|_| Self {
            timeout_ms: number(config, "transaction.timeout.ms").unwrap_or(MAX_TIMEOUT_MS),
            batch_bytes: number(config, "batch.size").unwrap_or_default(),
            unflushed: AtomicUsize::new(0),
            acks: Mutex::default(),
            acknowledged: Condvar::new(),
        })
    }

    pub(super) fn begin(&self) {
        *self.acks() = AckTimes::default();
    }

    #[inline]
    pub(super) fn add(&self, record: &Outgoing<'_>) {
        if self.unflushed.load(Ordering::Relaxed) < self.batch_bytes {
            self.unflushed.fetch_add(batch_share(record), Ordering::Relaxed);
        }
    }

    /// Notes an acknowledged batch. Returns a longer timeout once writing has used up half of the current one.
    pub(super) fn acknowledge(&self) -> Option<usize> {
        let now = Instant::now();
        let mut acks = self.acks();
        let gap = acks.last.replace(now).map(|last| now - last).filter(|gap| *gap < MAX_ACK_GAP);
        acks.writing += gap.unwrap_or_default();
        self.acknowledged.notify_all();
        let is_slow = acks.writing.as_millis() * 2 > self.timeout_ms as u128;
        Some(self.timeout_ms * 2).filter(|longer| is_slow && *longer <= MAX_TIMEOUT_MS)
    }

    /// Calls the client's `flush` until no record is in flight, or for `limit`. Returns the number still in flight.
    pub(super) fn flush(&self, limit: Duration, flush: impl Fn(Duration) -> usize) -> usize {
        let started = Instant::now();
        let is_large = self.unflushed.load(Ordering::Relaxed) >= self.batch_bytes;
        loop {
            let seen = self.acks().last;
            let records = flush(if is_large { BRIEF_FLUSH } else { limit });
            if records == 0 {
                self.unflushed.store(0, Ordering::Relaxed);
            }
            if records == 0 || !is_large || started.elapsed() >= limit {
                return records;
            }
            drop(self.acknowledged.wait_timeout_while(self.acks(), FLUSH_INTERVAL, |acks| acks.last == seen));
        }
    }

    fn acks(&self) -> MutexGuard<'_, AckTimes> {
        self.acks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
