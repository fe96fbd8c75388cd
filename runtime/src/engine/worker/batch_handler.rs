//! Calls batch handlers.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use super::{Halted, Worker};
use crate::client::producer::AckTracker;
use crate::engine::EngineTask;
use crate::engine::failure::Failure;
use crate::engine::queue::Records;
use crate::engine::raw::RawRecord;
use crate::service::telemetry::traced;

impl<H: EngineTask> Worker<H> {
    /// Passes up to `count` records per call. If a call fails, its records are processed one at a time, so that one bad
    /// record does not fail the others.
    pub(super) async fn process_batches(&mut self, records: &Arc<Records>, count: usize) -> Result<(), Halted> {
        for start in (0..records.len()).step_by(count) {
            if self.partition_state().is_halted() {
                return Err(Halted);
            }
            self.call_batch_handler(records, start..records.len().min(start + count)).await?;
        }
        self.settle().await
    }

    /// Passes these records in one call.
    pub(super) async fn call_batch_handler(
        &mut self,
        records: &Arc<Records>,
        range: Range<usize>,
    ) -> Result<(), Halted> {
        self.settle().await?;
        let mut indexes = Vec::with_capacity(range.len());
        let mut raws = Vec::with_capacity(range.len());
        for index in range {
            match records.get(index) {
                Some(Ok(raw)) => {
                    indexes.push(index);
                    raws.push(raw);
                }
                Some(Err(code)) => self.task_context.report(self.task.topic(records.input(index)), code),
                None => {}
            }
        }
        if raws.is_empty() {
            return Ok(());
        }
        raws.iter().for_each(|raw| self.partition_states[raw.input].take(raw.offset));
        let mut batch = self.new_batch(records);
        raws.iter().for_each(|raw| batch.add(raw));
        batch.batch_indexes.clone_from(&indexes);
        batch.acks.at(indexes[0]);
        let declared = self.without_unknown_types(&raws, records).await?;
        let outcome =
            if declared.is_empty() { Ok(()) } else { self.try_batch(&declared, records, &mut batch.acks).await? };
        if let Err(failure) = outcome {
            if raws.len() > 1 {
                tracing::info!(
                    topic = self.task.topic(0),
                    "a batch of {} records failed; retrying them one at a time: {failure}",
                    raws.len()
                );
            }
            // For a single record, the failed call counts as its first attempt.
            let mut first = (raws.len() == 1).then_some(failure);
            batch = self.new_batch(records);
            for (index, raw) in indexes.iter().zip(&raws) {
                batch.acks.at(*index);
                let outcome = match first.take() {
                    Some(failure) => {
                        traced!(
                            self.process_span(raw),
                            Box::pin(self.retry_record(raw, failure, records.arrived, &mut batch.acks))
                        )
                    }
                    None => traced!(self.process_span(raw), self.handle(raw, records.arrived, &mut batch.acks)),
                };
                if outcome.is_err() {
                    return self.close(batch).await.and(outcome);
                }
                batch.add(raw);
            }
        } else {
            self.task_context.metrics.ignored((raws.len() - declared.len()) as u64);
            if !declared.is_empty() {
                self.succeeded();
            }
        }
        self.latency.time_individually(&self.task_context.metrics);
        self.close(batch).await
    }

    /// The records that the consumer does not ignore.
    async fn without_unknown_types<'r, 'a>(
        &mut self,
        raws: &'r [RawRecord<'a>],
        records: &Records,
    ) -> Result<Cow<'r, [RawRecord<'a>]>, Halted> {
        if !self.task.schemas().value.has_type_filter() {
            return Ok(Cow::Borrowed(raws));
        }
        let mut declared = Vec::with_capacity(raws.len());
        for raw in raws {
            loop {
                match raw.require_declared_type(self.task.schemas()) {
                    Err(Failure::UnknownSchema { schemas, id }) => {
                        self.fetch_schema(records.arrived, &schemas, id).await?;
                    }
                    Err(Failure::UnknownType) => break,
                    _ => {
                        declared.push(*raw);
                        break;
                    }
                }
            }
        }
        Ok(Cow::Owned(declared))
    }

    /// Makes one attempt at a batch, after fetching any unknown schemas from the registry.
    async fn try_batch(
        &mut self,
        raws: &[RawRecord<'_>],
        records: &Records,
        acks: &mut AckTracker,
    ) -> Result<Result<(), Failure>, Halted> {
        loop {
            let _permit = self.permit().await;
            self.context.set_attempt(1);
            self.partition_states[0].mark_handler_transition();
            let outcome = traced!(
                self.batch_span(raws),
                self.task.process_batch(raws, &self.context, &mut self.task_state, acks)
            );
            self.partition_states[0].mark_handler_transition();
            match outcome {
                Err(Failure::UnknownSchema { schemas, id }) => self.fetch_schema(records.arrived, &schemas, id).await?,
                outcome => return Ok(outcome),
            }
        }
    }
}
