//! Processes the records of one partition concurrently, in order per key.
//!
//! Keys are hashed to workers, each a [`Worker`] with its own [`PartitionState`]. The partition's offset advances only
//! over a contiguous prefix of completed records, so a slow record delays the commit but not the other workers.

use std::collections::VecDeque;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::EngineTask;
use super::partition_state::{PartitionProgress, PartitionState};
use super::queue::{RecordQueue, Records, Share};
use super::worker::{TaskContext, Worker};

const MAX_WAITING: usize = 2000;
/// The maximum number of records that are taken from the queue at once.
const MAX_POLL_RECORDS: usize = 256;
/// How often the workers' progress is checked.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(20);

/// Dispatches the records of one partition to its workers.
pub(super) struct KeyParallelism<H: EngineTask> {
    task: Arc<H>,
    partition_state: Arc<PartitionState>,
    record_queue: RecordQueue,
    task_context: Arc<TaskContext>,
    workers: Vec<KeyWorker>,
    /// The round-robin position for records without a key.
    next: usize,
    /// The offset after the last record that was taken.
    end: i64,
}

/// The worker for a subset of the keys.
struct KeyWorker {
    partition_state: Arc<PartitionState>,
    records: UnboundedSender<Share>,
    /// The offsets of the dispatched records that are not known to be complete.
    waiting: VecDeque<i64>,
    task: JoinHandle<()>,
    progress_sample: Option<PartitionProgress>,
}

impl KeyWorker {
    fn begin<H: EngineTask>(handle: &Arc<H>, partition: i32, task_context: &Arc<TaskContext>) -> Self {
        let partition_state = Arc::new(PartitionState::new(partition));
        let (records, shares) = unbounded_channel();
        let record_queue = RecordQueue::Shared(shares, None);
        let worker =
            Worker::new(Arc::clone(handle), Arc::clone(&partition_state), record_queue, Arc::clone(task_context));
        Self {
            partition_state,
            records,
            waiting: VecDeque::new(),
            task: tokio::spawn(worker.run()),
            progress_sample: None,
        }
    }

    /// The offset of the first incomplete record.
    fn first(&mut self) -> Option<i64> {
        let next = self.partition_state.next().unwrap_or_default();
        while self.waiting.pop_front_if(|offset| *offset < next).is_some() {}
        self.waiting.front().copied()
    }
}

impl Drop for KeyWorker {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl<H: EngineTask> KeyParallelism<H> {
    /// At most `width` records of the partition are processed concurrently.
    pub(super) fn new(
        task: Arc<H>,
        partition_state: Arc<PartitionState>,
        record_queue: RecordQueue,
        task_context: Arc<TaskContext>,
        width: usize,
    ) -> Self {
        let workers = (0..width).map(|_| KeyWorker::begin(&task, partition_state.partition(), &task_context)).collect();
        Self { task, partition_state, record_queue, task_context, workers, next: 0, end: 0 }
    }

    /// Runs until the partition is halted, then waits for the records in flight.
    pub(super) async fn run(mut self) {
        // Batches that wait must be able to fill, or a backlog would advance only at their deadlines.
        let held = if self.task.batch_wait().is_zero() { 0 } else { self.workers.len() * self.task.batch_size() };
        while !self.partition_state.is_halted() {
            let has_room = self.advance() < MAX_WAITING + held;
            let records = if has_room { self.record_queue.take(MAX_POLL_RECORDS) } else { Records::none() };
            if self.partition_state.topic.is_outdated() {
                self.restart_workers().await;
                self.task_context.start_over_if_recreated(self.task.schemas().topic, &self.partition_state);
                self.record_queue.rewind(Some(0));
                continue;
            }
            if records.len() > 0 {
                self.dispatch(Arc::new(records)).await;
                continue;
            }
            let is_idle = self.partition_state.is_idle();
            tokio::select! {
                filled = self.record_queue.filled(), if has_room => if filled.is_err() { break },
                () = self.partition_state.halted() => break,
                () = sleep(PROGRESS_INTERVAL), if !is_idle => {}
            }
        }
        self.finish().await;
    }

    async fn dispatch(&mut self, records: Arc<Records>) {
        for index in 0..records.len() {
            let raw = match records.get(index) {
                Some(Ok(raw)) => raw,
                Some(Err(code)) => {
                    self.task_context.report(self.task.schemas().topic, code);
                    continue;
                }
                None => return,
            };
            if raw.offset < self.end {
                // The log was truncated.
                self.restart_workers().await;
            }
            self.partition_state.take(raw.offset);
            self.end = raw.offset + 1;
            let key_worker = self.worker_index(raw.key);
            let key_worker = &mut self.workers[key_worker];
            key_worker.waiting.push_back(raw.offset);
            // If a worker has exited, the service is shutting down.
            key_worker.records.send(Share { records: Arc::clone(&records), index }).ok();
        }
    }

    /// Replaces the workers when offsets move backwards, because progress is tracked by offset.
    async fn restart_workers(&mut self) {
        self.finish().await;
        let (width, partition) = (self.workers.len(), self.partition_state.partition());
        self.workers = (0..width).map(|_| KeyWorker::begin(&self.task, partition, &self.task_context)).collect();
        self.end = 0;
    }

    fn worker_index(&mut self, key: Option<&[u8]>) -> usize {
        let width = self.workers.len();
        match key {
            Some(key) => {
                let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(key);
                usize::try_from(hash % width as u64).unwrap_or_default()
            }
            None => {
                self.next = (self.next + 1) % width;
                self.next
            }
        }
    }

    /// Advances the partition's offset past the completed records. Returns the number of incomplete ones.
    fn advance(&mut self) -> usize {
        if self.end > 0 {
            let first = self.workers.iter_mut().filter_map(KeyWorker::first).min();
            self.partition_state.advance_to(first.unwrap_or(self.end));
        }
        let running_since = self
            .workers
            .iter_mut()
            .filter_map(|key_worker| key_worker.partition_state.running_since(&mut key_worker.progress_sample));
        self.partition_state.set_longest_running(running_since.min_by_key(|(_, since)| *since));
        self.workers.iter().map(|key_worker| key_worker.waiting.len()).sum()
    }

    /// Waits for the workers to finish their current records.
    async fn finish(&mut self) {
        for key_worker in &self.workers {
            if self.partition_state.is_lost() {
                key_worker.partition_state.lose();
            }
            key_worker.partition_state.halt();
        }
        for index in 0..self.workers.len() {
            // Publish progress while workers are still running, because the caller may time out.
            while timeout(PROGRESS_INTERVAL, &mut self.workers[index].task).await.is_err() {
                self.advance();
            }
        }
        self.advance();
    }
}

#[cfg(test)]
mod tests;
