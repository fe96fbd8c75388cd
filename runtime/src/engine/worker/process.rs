//! Passes records to the task one by one, and decides where a batch ends.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use tokio::sync::OwnedSemaphorePermit;

use super::batch::PendingBatch;
use super::{Halted, IdleTimer, Worker};
use crate::client::producer::AckTracker;
use crate::engine::EngineTask;
use crate::engine::failure::Attempt;
use crate::engine::queue::Records;
use crate::engine::raw::RawRecord;
use crate::service::telemetry::traced;

impl<H: EngineTask> Worker<H> {
    pub(super) async fn process_records(&mut self, records: Arc<Records>) -> Result<(), Halted> {
        self.latency.restart();
        if let Some(Ok(raw)) = records.get(0)
            && let Some(time) = raw.timestamp
        {
            self.partition_states[raw.input].reach(time);
        }
        let batch_size = self.task.batch_size();
        if batch_size > 1 {
            return self.process_batches(&records, batch_size).await;
        }
        self.task.look_ahead(&records, &mut self.task_state);
        let mut batch = self.open.take().unwrap_or_else(|| self.new_batch(&records));
        let (mut outcome, is_synchronous) = (Ok(()), self.is_synchronous());
        for index in 0..records.len() {
            let raw = match records.get(index) {
                Some(Ok(raw)) => raw,
                Some(Err(code)) => {
                    self.task_context.report(self.task.topic(records.input(index)), code);
                    continue;
                }
                None => break,
            };
            // The thread that polls notices a request to stop only after its current poll.
            if self.task_context.shutdown.is_set() && self.task_context.shutdown.error().is_none() {
                for partition_state in &self.partition_states {
                    partition_state.halt();
                }
            }
            if self.partition_state().is_halted() {
                outcome = Err(Halted);
                break;
            }
            if raw.is_in_order() {
                self.partition_states[raw.input].take(raw.offset);
            } else {
                self.partition_states[raw.input].read_up_to(raw.resume());
            }
            if !self.task_context.delay.is_zero() {
                // Earlier records must not wait for this record's delay.
                outcome = self.rotate_batch(&records, &mut batch).await;
                if outcome.is_ok() {
                    outcome = self.wait_until_due(&raw).await;
                }
                if outcome.is_err() {
                    break;
                }
            }
            batch.acks.at(index);
            match is_synchronous.then(|| self.try_without_waiting(&raw, &mut batch.acks)).flatten() {
                Some(Ok(())) => self.succeeded(),
                Some(Err(failure)) => {
                    outcome = Box::pin(self.retry_record(&raw, *failure, records.arrived, &mut batch.acks)).await;
                }
                None => outcome = traced!(self.process_span(&raw), self.handle(&raw, records.arrived, &mut batch.acks)),
            }
            if outcome.is_ok() && self.task.take_interruption(&mut self.task_state) {
                outcome = Box::pin(self.resume(&raw, &records, &mut batch)).await;
            }
            if outcome.is_err() {
                break;
            }
            self.count(&raw, &mut batch);
            if self.should_close(&batch) {
                outcome = self.rotate_batch(&records, &mut batch).await;
                if outcome.is_ok() {
                    outcome = self.wait_for_memory().await;
                }
                if outcome.is_err() {
                    break;
                }
            }
        }
        self.latency.finish(&self.task_context.metrics);
        self.idle_timer.iter_mut().filter(|_| records.has_source_progress()).for_each(IdleTimer::reset);
        self.task.publish(&mut self.task_state);
        // A pending reply must not wait for more records.
        if outcome.is_ok() && self.may_stay_open(&batch) && !batch.acks.is_awaited() {
            self.open = Some(batch);
            return Ok(());
        }
        self.close(batch).await.and(outcome)
    }

    /// Whether a batch may stay open for later records. A larger batch writes fewer state changes and partial
    /// aggregates per key.
    pub(super) fn may_stay_open(&self, batch: &PendingBatch) -> bool {
        self.task_context.transactions.is_some() && (self.task.is_stateful() || batch.acks.may_combine)
    }

    /// Completes a successful record, or adds it to the batch if it must wait for acknowledgements.
    #[inline]
    fn count(&mut self, raw: &RawRecord<'_>, batch: &mut PendingBatch) {
        self.task.consume(raw, &mut self.task_state);
        if let Some((pack, 0)) = raw.in_pack() {
            self.partition_states[raw.input].pack_sizes.add(pack);
        }
        let is_done = !batch.acks.is_open() && self.in_flight.is_empty();
        if is_done && self.task_context.transactions.is_none() && !self.task.is_stateful() && !self.task.needs_ends() {
            self.partition_states[raw.input].advance_to(raw.offset + 1);
            self.latency.done();
        } else {
            batch.add(raw);
        }
    }

    /// Whether the batch should be closed before the next record.
    #[inline]
    fn should_close(&mut self, batch: &PendingBatch) -> bool {
        let now = self.latency.record_attempt(&self.task_context.metrics);
        // Output is invisible until its commit, so it must not wait for the next handler call, which may be slow.
        (self.task_context.transactions.is_some() && self.task.may_wait())
            || self.is_full(batch)
            // After a rollback, commit a skipped record at once, so that another refusal does not undo the skip.
            || (self.rollbacks > 0 && self.has_skipped_record)
            || now.is_some_and(|now| now - batch.started > self.batch_time())
    }

    pub(super) fn batch_time(&self) -> Duration {
        self.backlog.batch_time() * self.task_context.slowdown
    }

    /// Whether most records need no future: the task is a flow, and a record needs no permit and no span.
    #[inline]
    fn is_synchronous(&self) -> bool {
        #[cfg(feature = "opentelemetry")]
        if self.task_context.tracer.is_some() {
            return false;
        }
        !self.task.may_wait() && self.task_context.permits.is_none()
    }

    /// See [`Task::try_process`](crate::engine::Task::try_process).
    #[inline]
    fn try_without_waiting(&mut self, raw: &RawRecord<'_>, acks: &mut AckTracker) -> Option<Attempt> {
        let partition_state = &*self.partition_states[0];
        partition_state.mark_handler_transition();
        let attempt = self.task.try_process(raw, &mut self.task_state, acks);
        partition_state.mark_handler_transition();
        attempt
    }

    /// Processes a record until it succeeds or `on_error` applies.
    #[inline]
    pub(super) async fn handle(
        &mut self,
        raw: &RawRecord<'_>,
        arrived: Instant,
        acks: &mut AckTracker,
    ) -> Result<(), Halted> {
        match self.try_once(raw, 1, acks).await {
            Ok(()) => {
                self.succeeded();
                Ok(())
            }
            Err(failure) => Box::pin(self.retry_record(raw, *failure, arrived, acks)).await,
        }
    }

    /// Waits for a permit to call the handler, if concurrency is limited.
    pub(super) async fn permit(&self) -> Option<OwnedSemaphorePermit> {
        // The semaphore is never closed.
        Arc::clone(self.task_context.permits.as_ref()?).acquire_owned().await.ok()
    }

    #[inline]
    pub(super) async fn try_once(&mut self, raw: &RawRecord<'_>, attempt: u32, acks: &mut AckTracker) -> Attempt {
        let _permit = if self.task_context.permits.is_some() { self.permit().await } else { None };
        self.context.set_attempt(attempt);
        self.partition_states[0].mark_handler_transition();
        let mut handling = pin!(self.task.process(raw, &self.context, &mut self.task_state, acks));
        let mut has_waited = false;
        let outcome = poll_fn(|context| match handling.as_mut().poll(context) {
            Poll::Ready(Ok(())) => Poll::Ready(Ok(())),
            Poll::Ready(Err(failure)) => Poll::Ready(Err(Box::new(failure))),
            Poll::Pending => {
                if !std::mem::replace(&mut has_waited, true) {
                    self.latency.time_individually(&self.task_context.metrics);
                }
                Poll::Pending
            }
        })
        .await;
        self.partition_states[0].mark_handler_transition();
        outcome
    }
}
