//! Divides the memory budget of an instance among its stores on disk.
//!
//! A quarter is one block cache for all trees. The rest is divided equally among the open trees: a quarter for decoded values, and
//! half for write buffers. A tree has up to three of those: one being flushed, and twice its size being filled.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lsm_tree::{Cache, DescriptorTable};

/// How many files all trees keep open. The usual limit of a process is 1,024.
const MAX_OPEN_FILES: usize = 256;
/// The bytes of budget per entry that a step emits or expires. Many tasks can run such steps at once, and each has
/// several in flight.
const BYTES_PER_STEP_ENTRY: usize = 32 << 10;
/// Larger steps would gain nothing.
const MAX_STEP_ENTRIES: usize = 8192;

/// The memory budget that the trees of an instance share.
pub(crate) struct Budget {
    bytes: usize,
    pub(super) trees: AtomicUsize,
    pub(super) blocks: Arc<Cache>,
    pub(super) files: Arc<DescriptorTable>,
    /// Held during a compaction, so that only one compaction holds buffers at a time.
    pub(super) compaction: Mutex<()>,
    /// Counts finished flushes and compactions. While it grows, a tree that waits to compact is not stalled.
    pub(super) progress: AtomicU64,
    /// A tree that waits for a flush or compaction counts as stalled if none finishes within this time.
    pub(super) stall_timeout: Duration,
    /// Whether a flush runs on the thread that starts it, which makes it deterministic.
    pub(super) is_synchronous: bool,
}

impl Budget {
    pub(crate) fn new(bytes: usize) -> Self {
        Self {
            bytes,
            trees: AtomicUsize::new(0),
            blocks: Arc::new(Cache::with_capacity_bytes(bytes as u64 / 4)),
            files: Arc::new(DescriptorTable::new(MAX_OPEN_FILES)),
            compaction: Mutex::default(),
            progress: AtomicU64::new(0),
            stall_timeout: Duration::from_mins(2),
            is_synchronous: false,
        }
    }

    #[cfg(test)]
    pub(crate) fn synchronous(bytes: usize) -> Self {
        Self { is_synchronous: true, ..Self::new(bytes) }
    }

    /// How many bytes of decoded values one store may cache.
    pub(super) fn value_cache(&self) -> usize {
        self.share() / 4
    }

    /// The size at which a write buffer is flushed.
    pub(super) fn write_buffer(&self) -> usize {
        self.share() / 6
    }

    /// How many entries a step may emit or expire.
    pub(super) fn step_limit(&self) -> usize {
        (self.bytes / BYTES_PER_STEP_ENTRY).clamp(1, MAX_STEP_ENTRIES)
    }

    fn share(&self) -> usize {
        self.bytes / self.trees.load(Ordering::Relaxed).max(1)
    }
}
