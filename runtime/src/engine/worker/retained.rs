//! The memory of input records that wait for acknowledgements beyond the allowance of their task.
//!
//! A task's rate is its records in flight divided by the round-trip time. So the tasks of a process share a budget for
//! more of them, which they use only as far as the acknowledgements are late.

use std::sync::atomic::{AtomicUsize, Ordering};

use crate::client::prefetch::QUEUED_OVERHEAD;
use crate::engine::queue::Records;

const MAX_BYTES: usize = 12 << 20;

static RETAINED_BYTES: AtomicUsize = AtomicUsize::new(0);

/// The share of one batch, which is released on drop.
pub(super) struct RetainedInput(usize);

impl RetainedInput {
    pub(super) fn of(records: &Records) -> Self {
        let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        let records = (0..records.len()).filter_map(|index| records.get(index)?.ok());
        let bytes = records.map(|raw| QUEUED_OVERHEAD + length(raw.key) + length(raw.value)).sum();
        RETAINED_BYTES.fetch_add(bytes, Ordering::Relaxed);
        Self(bytes)
    }

    pub(super) fn has_room() -> bool {
        RETAINED_BYTES.load(Ordering::Relaxed) < MAX_BYTES
    }
}

impl Drop for RetainedInput {
    fn drop(&mut self) {
        RETAINED_BYTES.fetch_sub(self.0, Ordering::Relaxed);
    }
}
