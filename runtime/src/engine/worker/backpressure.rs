//! Limits a task's records in flight, which bounds its memory while the brokers are slow or many results are due.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::batch::PendingBatch;
use super::retained::RetainedInput;
use super::{Halted, Worker, idle};
use crate::engine::EngineTask;
use crate::engine::queue::Records;
use crate::engine::raw::RawRecord;
use crate::engine::transactions::Transactions;

/// How many records per partition may always wait for acknowledgements. More need a share of [`RetainedInput`].
const MAX_IN_FLIGHT: usize = 2000;
/// Replaces `MAX_IN_FLIGHT` with transactions. It is higher because a commit takes longer than an acknowledgement.
const MAX_UNCOMMITTED: usize = 20_000;
/// A batch is compared with `MAX_UNCOMMITTED` once in this many records.
const WEIGHING_INTERVAL: usize = 32;
/// How many times as many records wait during a backlog if the brokers are distant. The limit on bytes still applies.
const DISTANT_FACTOR: usize = 4;
/// Records that only change state or partial aggregates buffer no output, so this many of them count as one towards `MAX_UNCOMMITTED`.
const STATE_ONLY_WEIGHT_DIVISOR: usize = 8;
/// During a backlog, this many output records of a stateful task count as one, because each batch writes all its changed keys again.
/// The limit on bytes still applies.
const BACKLOG_WEIGHT_DIVISOR: usize = 4;
/// How long output may be unacknowledged before the service is unready. A leader election takes less.
const ACK_OVERDUE: Duration = Duration::from_secs(15);

impl<H: EngineTask> Worker<H> {
    /// Whether more records may be taken from the queue.
    pub(super) fn has_room(&self) -> bool {
        let weight = self.weight_in_flight();
        let is_below_limit = match &self.task_context.transactions {
            None => weight < MAX_IN_FLIGHT || RetainedInput::has_room(),
            Some(_) if !self.backlog.exists() => weight < MAX_UNCOMMITTED,
            // During a backlog, the task fills its next batch while a full one is committed.
            Some(transactions) => {
                weight < 2 * MAX_UNCOMMITTED * transactions.round_trip.if_distant().map_or(1, |_| DISTANT_FACTOR)
            }
        };
        is_below_limit && self.has_memory()
    }

    /// Whether a task without transactions needs the shared budget for this batch.
    pub(super) fn exceeds_allowance(&self, batch: &PendingBatch) -> bool {
        self.weight_in_flight() + batch.weight >= MAX_IN_FLIGHT
    }

    /// Whether the commit of a batch is in no hurry: its results are late anyway, and the task has half of its room left.
    pub(super) fn may_postpone(&self, batch: &PendingBatch, transactions: &Transactions) -> bool {
        self.backlog.exists()
            && self.weight_in_flight() + batch.weight < MAX_UNCOMMITTED
            && transactions.memory.has_spare(batch.acks.buffered_bytes())
    }

    fn weight_in_flight(&self) -> usize {
        self.in_flight.iter().map(|batch| batch.weight).sum()
    }

    /// Whether there is memory for another batch. One is always allowed, so a task waits only for its own commits.
    fn has_memory(&self) -> bool {
        let is_full = self.task_context.transactions.as_ref().is_some_and(|transactions| transactions.memory.is_full());
        self.in_flight.is_empty() || !(is_full || self.task.is_congested(&self.task_state))
    }

    /// Whether a batch is too large for another record.
    #[inline]
    pub(super) fn is_full(&self, batch: &PendingBatch) -> bool {
        let transactions = self.task_context.transactions.as_ref();
        (batch.count.is_multiple_of(WEIGHING_INTERVAL) && self.weight(batch) >= MAX_UNCOMMITTED)
            || transactions.is_some_and(|transactions| batch.acks.buffered_bytes() >= transactions.memory.batch_limit())
            || self.task.needs_flush(&self.task_state)
    }

    /// How many records a batch counts as towards the in-flight limit.
    pub(super) fn weight(&self, batch: &PendingBatch) -> usize {
        if self.retains_input(batch) {
            batch.count
        } else {
            let divisor = if self.backlog.exists() && self.task.is_stateful() { BACKLOG_WEIGHT_DIVISOR } else { 1 };
            (batch.acks.buffered() / divisor).clamp(batch.count / STATE_ONLY_WEIGHT_DIVISOR, batch.count)
        }
    }

    /// Whether the input records of a batch stay in memory until its output is written, so that one of them can still fail alone.
    /// Otherwise a refusal rolls the task back.
    pub(super) fn retains_input(&self, batch: &PendingBatch) -> bool {
        self.task_context.transactions.is_none() || !(self.backlog.exists() || self.may_stay_open(batch))
    }

    /// Completes the settled batches, and waits for further ones until there is memory for the next.
    pub(super) async fn wait_for_memory(&mut self) -> Result<(), Halted> {
        self.settle().await?;
        while !self.has_memory() {
            self.task.answer_queries(&mut self.task_state);
            let overdue = self.report_overdue();
            tokio::select! {
                biased;
                () = self.partition_states[0].halted() => return Err(Halted),
                () = self.settled.notified() => {}
                () = idle::until(overdue) => {}
                () = self.task.query_arrived(&mut self.task_state) => {}
            }
            self.settle().await?;
            self.latency.restart();
        }
        Ok(())
    }

    /// Continues after an interruption: commits the remaining due results in parts, without advancing past the record,
    /// and then processes the record.
    pub(super) async fn resume(
        &mut self,
        raw: &RawRecord<'_>,
        records: &Arc<Records>,
        batch: &mut PendingBatch,
    ) -> Result<(), Halted> {
        loop {
            batch.ends[raw.input] = Some(raw.offset.min(raw.resume()));
            let part = std::mem::replace(batch, self.new_batch(records));
            self.submit(part).await?;
            self.task.publish(&mut self.task_state);
            self.wait_for_memory().await?;
            if self.partition_state().is_halted() {
                return Err(Halted);
            }
            self.handle(raw, records.arrived, &mut batch.acks).await?;
            if !self.task.take_interruption(&mut self.task_state) {
                return Ok(());
            }
        }
    }

    /// Makes the service unready if the oldest batch in flight is overdue. Otherwise returns that batch's deadline.
    pub(super) fn report_overdue(&mut self) -> Option<Instant> {
        let overdue = self.in_flight.front().filter(|_| self.unacknowledged.is_none())?.sent + ACK_OVERDUE;
        if overdue > Instant::now() {
            return Some(overdue);
        }
        let (topic, partition) = (self.task.topic(0), self.partition_state().partition());
        let reason =
            format!("the brokers have not accepted the output of {topic}[{partition}] for over {ACK_OVERDUE:?}");
        self.unacknowledged = Some(self.task_context.readiness.stall(reason));
        None
    }
}
