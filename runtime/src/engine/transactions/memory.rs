//! Tracks the memory of a service's uncommitted output.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::Sizing;

/// The memory of all pending commits.
#[derive(Debug, Default)]
pub(crate) struct PendingMemory {
    total: Arc<AtomicUsize>,
    sizing: Arc<Sizing>,
    #[cfg(test)]
    pub(crate) has_tiny_batches: std::sync::atomic::AtomicBool,
}

/// The share of one pending commit, which is released on drop.
#[derive(Debug)]
pub(super) struct Reservation {
    total: Arc<AtomicUsize>,
    bytes: usize,
}

impl PendingMemory {
    pub(super) fn new(sizing: Arc<Sizing>) -> Self {
        Self { sizing, ..Self::default() }
    }

    pub(super) fn reserve(&self, bytes: usize) -> Reservation {
        self.total.fetch_add(bytes, Ordering::Relaxed);
        Reservation { total: Arc::clone(&self.total), bytes }
    }

    /// Lowers the limits, because the service has a memory budget.
    pub(crate) fn restrict(&self) {
        self.sizing.note_budget();
        crate::librdkafka::return_large_blocks();
    }

    pub(crate) fn is_full(&self) -> bool {
        self.total.load(Ordering::Relaxed) >= self.limit()
    }

    /// Whether so little is pending, even with this many more bytes, that no task will wait for memory soon.
    pub(crate) fn has_spare(&self, bytes: usize) -> bool {
        !self.sizing.has_budget() && self.total.load(Ordering::Relaxed) + bytes < self.limit() / 2
    }

    /// A batch is closed once its buffered output takes this many bytes.
    pub(crate) fn batch_limit(&self) -> usize {
        #[cfg(test)]
        if self.has_tiny_batches.load(Ordering::Relaxed) {
            return 1;
        }
        self.sizing.limits().batch_bytes
    }

    fn limit(&self) -> usize {
        self.sizing.limits().pending_bytes
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
