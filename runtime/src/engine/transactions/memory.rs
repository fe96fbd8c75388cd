//! Accounts for the memory of all output of a service that waits for its commit.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The memory above which tasks wait for their commits.
const MAX_BYTES: usize = 32 << 20;

/// The memory of all pending commits.
#[derive(Debug, Default)]
pub(crate) struct PendingMemory(Arc<AtomicUsize>);

/// The share of one pending commit, which is released on drop.
#[derive(Debug)]
pub(super) struct Reservation {
    total: Arc<AtomicUsize>,
    bytes: usize,
}

impl PendingMemory {
    pub(super) fn reserve(&self, bytes: usize) -> Reservation {
        self.0.fetch_add(bytes, Ordering::Relaxed);
        Reservation { total: Arc::clone(&self.0), bytes }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.0.load(Ordering::Relaxed) >= MAX_BYTES
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
