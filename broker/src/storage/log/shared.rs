//! The resources that all logs share: open files, the cache of recent batches, and the current time.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::file_cache::FileCache;
use super::tail_cache::TailCache;
use crate::protocol::Timestamp;

/// The resources that all logs share. Their locks are never contended, because one lock guards the whole state machine.
#[derive(Debug, Default)]
pub(crate) struct SharedResources {
    pub(crate) files: FileCache,
    tail: Mutex<TailCache>,
    now: AtomicI64,
    used: AtomicBool,
    ids: AtomicU64,
}

impl SharedResources {
    pub(crate) fn tail(&self) -> MutexGuard<'_, TailCache> {
        self.tail.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a unique id for a log or a file.
    pub(crate) fn next_id(&self) -> u64 {
        self.ids.fetch_add(1, Ordering::Relaxed)
    }

    /// Whether any log has ever had a record. Until then, the cleaner has no work.
    pub(crate) fn is_used(&self) -> bool {
        self.used.load(Ordering::Relaxed)
    }

    pub(crate) fn set_used(&self) {
        self.used.store(true, Ordering::Relaxed);
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.now.load(Ordering::Relaxed)
    }

    pub(crate) fn set_now(&self, now: Timestamp) {
        self.now.store(now, Ordering::Relaxed);
    }
}
