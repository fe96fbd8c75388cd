//! The calls of a producer that wait for earlier records, and report their failures.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::spawn_blocking;

use super::Producer;
use crate::record::error::SendError;
use crate::service::ServiceError;

/// How long one flush of the client blocks its thread. The client does not linger meanwhile.
const FLUSH_TIMEOUT: Duration = Duration::from_millis(100);

impl Producer {
    /// Waits until the records that were queued before the call are acknowledged or have failed.
    ///
    /// Call it in the task that has queued the records. Any number of tasks can flush at once. The futures of one task, as
    /// in `join!`, count as one caller; if each needs a result of its own, spawn them or use [`send`](Self::send). It is
    /// cancel-safe: a cancelled flush leaves its errors to a later call.
    ///
    /// # Errors
    ///
    /// Fails if a record that this task has queued was not written, even if another call has reported that. A repeated
    /// flush can fail again, until a later record of the task is written. It also fails for the lost records of tasks that
    /// were not flushing, unless an earlier flush has reported them.
    pub async fn flush(&self) -> Result<(), SendError> {
        let send_now = async {
            loop {
                let flusher = Arc::clone(&self.shared.flusher).lock_owned().await;
                let shared = Arc::clone(&self.shared);
                let flush = move || drop((shared.client.flush(FLUSH_TIMEOUT), flusher));
                // The task fails only when Tokio shuts down, and the service then makes a final flush anyway.
                if spawn_blocking(flush).await.is_err() {
                    return std::future::pending().await;
                }
            }
        };
        tokio::select! {
            biased;
            outcome = self.shared.client.queued().flush() => outcome,
            never = send_now => never,
        }
    }

    /// Waits for the records of [`write_blocking`](Self::write_blocking), outside a transaction. Blocks.
    pub(crate) fn flush_blocking(&self) -> Result<(), SendError> {
        loop {
            let is_empty = self.shared.client.flush(FLUSH_TIMEOUT).is_ok();
            self.report_lost()?;
            if is_empty {
                return Ok(());
            }
        }
    }

    /// Reports the delivery failures that no call has reported, and that no flush is waiting for.
    pub(crate) fn report_lost(&self) -> Result<(), SendError> {
        match self.shared.client.lost().take() {
            None => Ok(()),
            Some((records, first)) => Err(SendError::Lost { records, first: Box::new(first) }),
        }
    }

    /// Waits until all sent records are acknowledged or have failed, for at most `deadline`, and logs the total of
    /// unwritten ones. Blocks.
    pub(crate) fn finish(&self, deadline: Duration) -> Result<(), ServiceError> {
        let client = &self.shared.client;
        // Purge after a timeout, or an application that keeps the client alive could deliver records reported as lost.
        let flushed = client.flush(deadline).inspect_err(|_| client.purge());
        client.queued().log_unwritten();
        flushed?;
        client.lost().take().map_or(Ok(()), |(records, first)| {
            let records = records.max(client.queued().unwritten());
            Err(ServiceError::Lost(SendError::Lost { records, first: Box::new(first) }))
        })
    }
}
