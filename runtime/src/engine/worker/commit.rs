//! Submits batches, and advances the committable offset over those whose output is acknowledged.

use std::sync::Arc;
use std::time::Instant;

use tokio::sync::Notify;

use super::batch::PendingBatch;
use super::retained::RetainedInput;
use super::{Halted, Origins, RollbackCause, Worker};
use crate::client::producer::AckTracker;
use crate::engine::EngineTask;
use crate::engine::queue::Records;
use crate::engine::raw::RawRecord;
use crate::engine::transactions::ProcessedOffset;
use crate::record::error::SendError;
use crate::service::ServiceError;
use crate::service::telemetry::traced;

impl<H: EngineTask> Worker<H> {
    pub(super) fn new_batch(&self, records: &Arc<Records>) -> PendingBatch {
        PendingBatch::new(Arc::clone(records), AckTracker::new(&self.settled), self.partition_states.len())
    }

    pub(super) async fn rotate_batch(
        &mut self,
        records: &Arc<Records>,
        batch: &mut PendingBatch,
    ) -> Result<(), Halted> {
        let next = self.new_batch(records);
        self.close(std::mem::replace(batch, next)).await
    }

    /// Closes a batch, and submits it unless it is empty.
    pub(super) async fn close(&mut self, batch: PendingBatch) -> Result<(), Halted> {
        if batch.count == 0 { Ok(()) } else { self.submit(batch).await }
    }

    /// Flushes the state changes of a batch, and adds the batch to those in flight.
    pub(super) async fn submit(&mut self, mut batch: PendingBatch) -> Result<(), Halted> {
        let partition = self.partition_state().partition();
        self.has_skipped_record = false;
        if let Err(error) = self.task.flush(&mut self.task_state, partition, &mut batch.acks).await {
            match (error, &self.task_context.transactions) {
                (ServiceError::Lost(SendError::Refused { topic, reason }), Some(transactions)) => {
                    transactions.watch(&topic);
                    let error = SendError::Refused { topic, reason };
                    self.stop_cause = Some(RollbackCause::Refused { error, key: None });
                }
                (ServiceError::CorruptStore(error), Some(_)) => {
                    self.stop_cause = Some(RollbackCause::CorruptStore(error.to_string()));
                }
                (error, _) => self.task_context.shutdown.fail(error),
            }
            self.has_failed = true;
            return Err(Halted);
        }
        (batch.weight, batch.sent) = (self.weight(&batch), Instant::now());
        match &self.task_context.transactions {
            None => {
                batch.acks.close();
                batch.retained = self.exceeds_allowance(&batch).then(|| RetainedInput::of(&batch.records));
            }
            Some(transactions) => {
                let ends = batch.ends().map(|(input, end)| (input, self.partition_states[input].past_markers(end)));
                let ends = ends.map(|(input, end)| ProcessedOffset {
                    partition_state: Arc::clone(&self.partition_states[input]),
                    topic: self.task.topic(input),
                    topic_id: self.partition_states[input].topic.id(),
                    end,
                    has_moved: self.sent[input].replace(end).map_or(batch.has_moved[input], |sent| sent != end),
                });
                let ends: Vec<ProcessedOffset> = ends.collect();
                self.task.checkpoint(&mut self.task_state, &ends, &mut batch.acks);
                if batch.count > 0 {
                    if self.task.is_stateful() {
                        self.backlog.note_batch(batch.acks.buffered_bytes(), transactions.memory.batch_limit());
                    } else {
                        self.backlog.note_stateless_batch(&batch.acks);
                    }
                }
                batch.acks.may_postpone = self.may_postpone(&batch, transactions);
                let origins = self.origins(&batch);
                if origins.is_none() {
                    batch.records = Arc::new(Records::none());
                }
                transactions.commit(ends, origins, &self.rollback, &mut batch.acks);
            }
        }
        self.in_flight.push_back(batch);
        Ok(())
    }

    /// The input records of a batch, if the output of each can be withdrawn individually. That is impossible with
    /// batch handlers.
    fn origins(&self, batch: &PendingBatch) -> Option<Origins> {
        let topics = || (0..self.partition_states.len()).map(|input| self.task.topic(input)).collect();
        (self.retains_input(batch) && batch.batch_indexes.len() <= 1)
            .then(|| Origins::new(topics(), Arc::clone(&batch.records), Arc::clone(&self.task_context)))
    }

    /// Advances the offset over the oldest settled batches, and reprocesses records whose output has failed. The output
    /// of later records may already be written.
    pub(super) async fn settle(&mut self) -> Result<(), Halted> {
        while let Some(mut batch) = self.in_flight.pop_front_if(|batch| batch.acks.is_settled()) {
            let mut refused: Vec<_> =
                batch.acks.refused().into_iter().map(|(index, error)| (index, Some(error))).collect();
            if let Some((_, error)) = refused.first().filter(|_| batch.batch_indexes.len() > 1) {
                // Processing each record on its own shows which one caused a refusal.
                let error = error.clone().filter(|error| !matches!(error, SendError::Refused { .. }));
                refused = batch.batch_indexes.iter().map(|index| (*index, error.clone())).collect();
            }
            for (index, error) in refused {
                if let Some(Ok(raw)) = batch.records.get(index) {
                    self.partition_states[raw.input].advance_to(raw.offset);
                    let reprocessed =
                        traced!(self.process_span(&raw), self.reprocess(&raw, error, batch.records.arrived));
                    if reprocessed.is_err() {
                        // No later record may be committed either.
                        self.in_flight.clear();
                        self.has_failed = true;
                        return reprocessed;
                    }
                }
            }
            self.finish(&mut batch);
        }
        if self.rollback.cause().is_some() { Err(Halted) } else { Ok(()) }
    }

    /// Reprocesses a record until all of its output is written. `error` is the previous failure, if it is known.
    async fn reprocess(
        &mut self,
        raw: &RawRecord<'_>,
        mut error: Option<SendError>,
        arrived: Instant,
    ) -> Result<(), Halted> {
        let settled = Arc::new(Notify::new());
        loop {
            let mut acks = AckTracker::new(&settled);
            match error {
                Some(error) => Box::pin(self.retry_record(raw, error.into(), arrived, &mut acks)).await?,
                None => Box::pin(self.handle(raw, arrived, &mut acks)).await?,
            }
            acks.close();
            while !acks.is_settled() {
                tokio::select! {
                    () = settled.notified() => {}
                    () = self.partition_states[0].halted() => return Err(Halted),
                }
            }
            error = acks.refused().into_iter().next().map(|(_, error)| error);
            if error.is_none() {
                return Ok(());
            }
        }
    }

    /// Waits for the outstanding acknowledgements, up to the first record whose output has failed.
    pub(super) async fn drain(&mut self) {
        while let Some(batch) = self.in_flight.front() {
            // Read this first, because the commit thread settles all committed batches before it requests a rollback.
            let is_rolled_back = self.rollback.cause().is_some();
            if !batch.acks.is_settled() {
                if is_rolled_back || self.partition_state().is_lost() {
                    break;
                }
                self.settled.notified().await;
                continue;
            }
            let refused = batch.acks.refused();
            let lost = refused.first().and_then(|(index, _)| batch.records.get(*index)?.ok());
            if let Some(raw) = lost {
                self.partition_states[raw.input].advance_to(raw.offset);
                break;
            }
            if let Some(mut batch) = self.in_flight.pop_front() {
                self.finish(&mut batch);
            }
        }
    }

    /// Completes a fully acknowledged batch.
    fn finish(&mut self, batch: &mut PendingBatch) {
        self.unacknowledged = None;
        if batch.count > 0 {
            self.rollbacks = 0;
        }
        batch.advance(&self.partition_states);
        batch.acks.run_commit_callbacks();
        self.topics.iter().zip(&batch.counts).for_each(|(topic, count)| topic.metrics.done(*count));
    }
}
