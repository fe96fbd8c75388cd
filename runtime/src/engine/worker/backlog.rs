//! Trades latency for throughput while a flow is far behind its input.
//!
//! Its results are late anyway, so the task takes more records at once, and collects the changes of a key for longer before it
//! writes them. It also releases its input records before their commit, while they are still in the CPU's cache. If a topic then
//! refuses an output, the task is rolled back to find the record, and stays with short batches from then on.
//!
//! A task that reads a repartition topic can keep up with it while the tasks that write it are far behind. Its results are as late
//! as theirs, so it shares the backlog of the other tasks of its instance.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crate::client::producer::AckTracker;

/// The maximum processing time of one batch. It bounds how much of the batch is reprocessed after a crash.
const BATCH_TIME: Duration = Duration::from_millis(100);
/// The limit to which `BATCH_TIME` grows during a backlog.
const MAX_BATCH_TIME: Duration = Duration::from_millis(800);
/// The same for a task that holds only partial aggregates. Each of them costs its reader an update of its state, and a slow
/// reader leaves this task little of the time.
const MAX_COMBINING_TIME: Duration = Duration::from_millis(3200);
/// The batches of a task without state grow up to this size even with a memory budget, because its combiners bound what it holds.
const STATELESS_BATCH_BYTES: usize = 4 << 20;

#[derive(Debug)]
pub(super) struct Backlog {
    exists: bool,
    batch_time: Duration,
    has_refusal: bool,
    /// How many tasks of the instance are behind, and this task's share of that number: 0 or 1.
    tasks_behind: Arc<AtomicUsize>,
    share: usize,
    reads_repartition: bool,
}

impl Backlog {
    pub(super) fn new(tasks_behind: Arc<AtomicUsize>, reads_repartition: bool) -> Self {
        Self { exists: false, batch_time: BATCH_TIME, has_refusal: false, share: 0, tasks_behind, reads_repartition }
    }

    pub(super) fn exists(&self) -> bool {
        self.exists
    }

    pub(super) fn reads_repartition(&self) -> bool {
        self.reads_repartition
    }

    pub(super) fn batch_time(&self) -> Duration {
        self.batch_time
    }

    pub(super) fn update(&mut self, is_behind: bool) {
        match (std::mem::replace(&mut self.share, usize::from(is_behind)), is_behind) {
            (0, true) => _ = self.tasks_behind.fetch_add(1, Ordering::Relaxed),
            (1, false) => _ = self.tasks_behind.fetch_sub(1, Ordering::Relaxed),
            _ => {}
        }
        let is_shared = self.reads_repartition && self.tasks_behind.load(Ordering::Relaxed) > 0;
        self.exists = (is_behind || is_shared) && !self.has_refusal;
        if !self.exists {
            self.batch_time = BATCH_TIME;
        }
    }

    /// Doubles the time of the next batch if this one has stayed below the size `limit`, and halves it otherwise. The size of state
    /// changes is known only when they are written, so this is what bounds their memory.
    pub(super) fn note_batch(&mut self, bytes: usize, limit: usize) {
        self.adapt(bytes, limit, MAX_BATCH_TIME);
    }

    /// As [`note_batch`](Self::note_batch), for a task without state.
    pub(super) fn note_stateless_batch(&mut self, acks: &AckTracker) {
        let max_time = if acks.may_combine { MAX_COMBINING_TIME } else { MAX_BATCH_TIME };
        self.adapt(acks.buffered_bytes(), STATELESS_BATCH_BYTES, max_time);
    }

    fn adapt(&mut self, bytes: usize, limit: usize, max_time: Duration) {
        let time = if self.exists && bytes < limit { self.batch_time * 2 } else { self.batch_time / 2 };
        self.batch_time = time.clamp(BATCH_TIME, max_time);
    }

    pub(super) fn note_refusal(&mut self) {
        self.has_refusal = true;
        self.update(false);
    }
}

impl Drop for Backlog {
    fn drop(&mut self) {
        self.update(false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_readers_of_a_repartition_topic_share_a_backlog_and_only_while_it_lasts() {
        let tasks_behind = Arc::default();
        let [mut source, mut other, mut reader] =
            [false, false, true].map(|reads| Backlog::new(Arc::clone(&tasks_behind), reads));
        let mut exist = || {
            [&mut other, &mut reader].map(|backlog| {
                backlog.update(false);
                backlog.exists()
            })
        };
        source.update(true);
        source.update(true);
        assert_eq!(exist(), [false, true]);
        drop(source);
        assert_eq!(exist(), [false, false]);
    }
}
