//! Divides the memory budget of an instance among its stores on disk.
//!
//! A quarter of the budget is a block cache for all trees, a quarter caches decoded values, and half holds write
//! buffers. The open trees share the last two parts equally. A tree needs room for three times its flush threshold,
//! because its active write buffer can reach twice the threshold while the previous buffer is being flushed.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lsm_tree::{Cache, DescriptorTable};

/// The maximum number of open files for all trees together. A process is usually limited to 1,024.
const MAX_OPEN_FILES: usize = 256;
/// The memory to reserve for each entry that a step emits or expires. It is generous, because many tasks can run such
/// steps at once, and each task has several uncommitted steps.
const BYTES_PER_STEP_ENTRY: usize = 32 << 10;
/// The maximum number of entries in a step. Larger steps would gain nothing.
const MAX_STEP_ENTRIES: usize = 8192;

pub(crate) struct Budget {
    pub(super) bytes: usize,
    pub(super) trees: AtomicUsize,
    pub(super) blocks: Arc<Cache>,
    pub(super) files: Arc<DescriptorTable>,
    /// Held during a compaction, so that only one compaction holds buffers at a time.
    pub(super) compaction: Mutex<()>,
    /// Counts finished flushes and compactions. While it grows, a tree that waits to compact is not stalled.
    pub(super) progress: AtomicU64,
    /// A tree that waits for a flush or compaction counts as stalled if none finishes within this time.
    pub(super) stall_timeout: Duration,
    /// Whether a flush runs on the calling thread instead of in the background, which makes it deterministic.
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
