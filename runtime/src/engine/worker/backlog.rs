//! Trades latency for throughput while a flow is far behind its input.
//!
//! Its results are late anyway, so the task takes more records at once, and collects the changes of a key for longer before it
//! writes them. It also releases its input records before their commit, while they are still in the CPU's cache. If a topic then
//! refuses an output, the task is rolled back to find the record, and stays with short batches from then on.

use std::time::Duration;

/// The maximum processing time of one batch. It bounds how much of the batch is reprocessed after a crash.
const BATCH_TIME: Duration = Duration::from_millis(100);
/// The limit to which `BATCH_TIME` grows during a backlog.
const MAX_BATCH_TIME: Duration = Duration::from_millis(400);

#[derive(Debug)]
pub(super) struct Backlog {
    exists: bool,
    batch_time: Duration,
    has_refusal: bool,
}

impl Backlog {
    pub(super) const NONE: Self = Self { exists: false, batch_time: BATCH_TIME, has_refusal: false };

    pub(super) fn exists(&self) -> bool {
        self.exists
    }

    pub(super) fn batch_time(&self) -> Duration {
        self.batch_time
    }

    pub(super) fn update(&mut self, is_behind: bool) {
        self.exists = is_behind && !self.has_refusal;
        if !self.exists {
            self.batch_time = BATCH_TIME;
        }
    }

    /// Doubles the time of the next batch if this one has stayed below the size `limit`, and halves it otherwise. The size of state
    /// changes is known only when they are written, so this is what bounds their memory.
    pub(super) fn note_batch(&mut self, bytes: usize, limit: usize) {
        let time = if self.exists && bytes < limit { self.batch_time * 2 } else { self.batch_time / 2 };
        self.batch_time = time.clamp(BATCH_TIME, MAX_BATCH_TIME);
    }

    pub(super) fn note_refusal(&mut self) {
        *self = Self { has_refusal: true, ..Self::NONE };
    }
}
