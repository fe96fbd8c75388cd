//! Holds the records of a batch handler until their batch is full or due.

use std::mem::take;
use std::sync::Arc;
use std::time::Instant;

use super::{Halted, Worker};
use crate::engine::EngineTask;
use crate::engine::queue::{Records, Share};

/// The records that were taken from the queue for the next batch.
#[derive(Debug, Default)]
pub(super) struct HeldRecords {
    shares: Vec<Share>,
    /// The end of the wait. It also runs during the previous handler call, because records may arrive meanwhile.
    deadline: Option<Instant>,
}

impl HeldRecords {
    /// When the records must be passed on; `None` if there are none.
    pub(super) fn due(&self) -> Option<Instant> {
        self.deadline.filter(|_| !self.shares.is_empty())
    }
}

impl<H: EngineTask> Worker<H> {
    pub(super) fn waits_for_batches(&self) -> bool {
        self.task.batch_size() > 1 && !self.task.batch_wait().is_zero()
    }

    /// Returns the next batch if it is full or due. Otherwise the queue is empty.
    pub(super) fn take_due_batch(&mut self) -> Result<Option<Arc<Records>>, Halted> {
        self.hold_available()?;
        if self.held.shares.is_empty() {
            self.held.deadline = None;
            return Ok(None);
        }
        let now = Instant::now();
        let next_deadline = now + self.task.batch_wait();
        let deadline = *self.held.deadline.get_or_insert(next_deadline);
        if now < deadline && self.held.shares.len() < self.task.batch_size() {
            return Ok(None);
        }
        self.held.deadline = Some(next_deadline);
        Ok(Some(Arc::new(Records::joined(take(&mut self.held.shares)))))
    }

    fn hold_available(&mut self) -> Result<(), Halted> {
        while self.held.shares.len() < self.task.batch_size() {
            let records = Arc::new(self.record_queue.take(self.task.batch_size() - self.held.shares.len()));
            self.check_topic_ids()?;
            if records.len() == 0 {
                break;
            }
            for index in 0..records.len() {
                match records.get(index) {
                    Some(Ok(raw)) => {
                        self.partition_state().take(raw.offset);
                        self.held.shares.push(Share { records: Arc::clone(&records), index });
                    }
                    Some(Err(code)) => self.task_context.report(self.task.topic(0), code),
                    None => {}
                }
            }
        }
        Ok(())
    }

    /// Handles the held records at a shutdown or revocation. After a failure, before a rollback, and if the partition is
    /// lost, they are dropped uncommitted, and so are delivered again.
    pub(super) async fn finish_held(&mut self) -> Result<(), Halted> {
        let records = Arc::new(Records::joined(take(&mut self.held).shares));
        let has_failed = self.has_failed || self.stop_cause.is_some() || self.task_context.shutdown.error().is_some();
        if records.len() == 0 || has_failed || !self.partition_state().is_halted() || self.partition_state().is_lost() {
            return Ok(());
        }
        self.check_topic_ids()?;
        self.latency.restart();
        self.call_batch_handler(&records, 0..records.len()).await
    }
}
