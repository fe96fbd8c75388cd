//! Tracks the memory of a service's uncommitted output.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// Tasks wait for their commits once pending output takes this many bytes. A memory budget selects the lower limit.
const MAX_BYTES: usize = 20 << 20;
const MAX_BYTES_WITH_BUDGET: usize = 8 << 20;
/// How many batches of the maximum size fit into the memory limit.
const BATCHES: usize = 8;

/// The memory of all pending commits.
#[derive(Debug, Default)]
pub(crate) struct PendingMemory {
    total: Arc<AtomicUsize>,
    has_budget: AtomicBool,
    #[cfg(test)]
    pub(crate) has_tiny_batches: AtomicBool,
}

/// The share of one pending commit, which is released on drop.
#[derive(Debug)]
pub(super) struct Reservation {
    total: Arc<AtomicUsize>,
    bytes: usize,
}

impl PendingMemory {
    pub(super) fn reserve(&self, bytes: usize) -> Reservation {
        self.total.fetch_add(bytes, Ordering::Relaxed);
        Reservation { total: Arc::clone(&self.total), bytes }
    }

    /// Lowers the limits, because the service has a memory budget.
    pub(crate) fn restrict(&self) {
        self.has_budget.store(true, Ordering::Relaxed);
        crate::librdkafka::return_large_blocks();
    }

    pub(crate) fn is_full(&self) -> bool {
        self.total.load(Ordering::Relaxed) >= self.limit()
    }

    /// Whether so little is pending, even with this many more bytes, that no task will wait for memory soon.
    pub(crate) fn has_spare(&self, bytes: usize) -> bool {
        !self.has_budget.load(Ordering::Relaxed) && self.total.load(Ordering::Relaxed) + bytes < MAX_BYTES / 2
    }

    /// A batch is closed once its buffered output takes this many bytes.
    pub(crate) fn batch_limit(&self) -> usize {
        #[cfg(test)]
        if self.has_tiny_batches.load(Ordering::Relaxed) {
            return 1;
        }
        self.limit() / BATCHES
    }

    fn limit(&self) -> usize {
        if self.has_budget.load(Ordering::Relaxed) { MAX_BYTES_WITH_BUDGET } else { MAX_BYTES }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
