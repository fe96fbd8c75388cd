//! Advances stream time while the input is idle.
//!
//! An idle task checks its flow for due results every second. It commits them like the output of a record, together
//! with the unchanged offsets, so that the coordinator verifies that this member still owns the partition.

use std::future::pending;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep_until;

use super::{Halted, Worker};
use crate::engine::EngineTask;
use crate::engine::failure::Failure;
use crate::engine::queue::Records;
use crate::service::ServiceError;

const TICK: Duration = Duration::from_secs(1);

/// Tracks how long a task's input is known to have been idle.
#[derive(Debug)]
pub(super) struct IdleTimer {
    since: Instant,
    last_tick: Instant,
    /// The number of consecutive failures to emit due results.
    failures: u32,
    /// Whether the last tick emitted only some of the due results, so that the next tick follows at once.
    is_interrupted: bool,
}

impl IdleTimer {
    pub(super) fn new() -> Self {
        Self { since: Instant::now(), last_tick: Instant::now(), failures: 0, is_interrupted: false }
    }

    /// Restarts the idle period, because a record has arrived or may have.
    pub(super) fn reset(&mut self) {
        self.since = Instant::now();
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.is_interrupted
    }

    pub(super) fn next_tick(&self) -> Instant {
        if self.is_interrupted { self.last_tick } else { self.last_tick + TICK }
    }
}

/// Resolves at `moment`, or never if it is `None`.
pub(super) async fn until(moment: Option<Instant>) {
    match moment {
        Some(moment) => sleep_until(moment.into()).await,
        None => pending().await,
    }
}

impl<H: EngineTask> Worker<H> {
    /// Advances time by the idle period. Time does not advance while the service is unready or records are still in
    /// transit.
    pub(super) async fn tick(&mut self) -> Result<(), Halted> {
        let Some(idle_timer) = &mut self.idle_timer else { return Ok(()) };
        let is_drained = self.record_queue.is_drained() && self.task_context.readiness.report().reasons.is_empty();
        // A late tick means that the process was paused, and may not have seen the records that arrived meanwhile.
        if !is_drained || idle_timer.last_tick.elapsed() > 3 * TICK {
            idle_timer.reset();
        }
        (idle_timer.last_tick, idle_timer.is_interrupted) = (Instant::now(), false);
        let (idle_time, positions) = (idle_timer.since.elapsed(), self.record_queue.positions());
        if !is_drained || positions.iter().all(Option::is_none) {
            return Ok(());
        }
        self.punctuate_idle(idle_time, positions).await
    }

    /// Commits without a record, for example to send watermark markers downstream, once the task has an offset to commit.
    pub(super) async fn commit_without_records(&mut self) -> Result<(), Halted> {
        let mut batch = self.new_batch(&Arc::new(Records::none()));
        batch.ends = self.record_queue.positions();
        if batch.ends().next().is_none() { Ok(()) } else { self.submit(batch).await }
    }

    /// A stateful processor's task commits each input once even without records, to checkpoint offsets that were reset,
    /// recovered, or committed by an earlier release. Merged inputs get their positions one by one, with their first fetch.
    pub(super) fn needs_checkpoint(&self) -> bool {
        let mut inputs = self.record_queue.positions().into_iter().zip(&self.sent);
        self.partition_state().checkpointer.is_some()
            && inputs.any(|(position, sent)| position.is_some() && sent.is_none())
    }

    /// Whether an input has passed transaction markers since its last transaction.
    pub(super) fn has_moved_without_records(&self) -> bool {
        let mut inputs = self.record_queue.positions().into_iter().zip(&self.sent).zip(&self.partition_states);
        inputs.any(|((position, sent), partition_state)| {
            position.zip(*sent).is_some_and(|(position, sent)| {
                let end = partition_state.past_markers(position);
                end > position && end > sent
            })
        })
    }

    /// Emits the results that are due after this idle time, and commits them with the offset of each input that has
    /// one.
    pub(super) async fn punctuate_idle(
        &mut self,
        idle_time: Duration,
        positions: Vec<Option<i64>>,
    ) -> Result<(), Halted> {
        let mut batch = self.new_batch(&Arc::new(Records::none()));
        batch.ends = positions;
        let is_due = match self.task.punctuate(idle_time, &mut self.task_state, &mut batch.acks).await {
            Ok(is_due) => is_due,
            Err(failure) => return self.fail_punctuation(&failure),
        };
        let is_interrupted = self.task.take_interruption(&mut self.task_state);
        self.idle_timer
            .iter_mut()
            .for_each(|idle_timer| (idle_timer.failures, idle_timer.is_interrupted) = (0, is_interrupted));
        self.task.publish(&mut self.task_state);
        if is_due { self.submit(batch).await } else { Ok(()) }
    }

    /// Retries a failed punctuation at each tick, then stops the service, because there is no record to skip.
    fn fail_punctuation(&mut self, failure: &Failure) -> Result<(), Halted> {
        let Some(idle_timer) = &mut self.idle_timer else { return Ok(()) };
        idle_timer.failures += 1;
        let (tries, partition) = (idle_timer.failures, self.partition_states[0].partition());
        if failure.is_retryable() && tries <= self.task_context.on_error.retries {
            tracing::warn!(partition, "attempt {tries} to emit the due results of an idle partition failed: {failure}");
            return Ok(());
        }
        self.task_context.shutdown.fail(ServiceError::Record {
            record: format!(
                "a result that was due in idle partition {}[{partition}] has failed: {failure}",
                self.task.topic(0)
            ),
            help: "fix the stage and restart: nothing was committed, and the result is due again".to_owned(),
        });
        Err(Halted)
    }
}
