//! Pauses the sources of a task while a savepoint is requested. Its internal topics are still processed.

use std::future::pending;

use tokio::sync::watch;
use topology_codec::internal::savepoint::{Request, Status};

use super::{IdleTimer, TaskContext, Worker};
use crate::engine::EngineTask;
use crate::engine::queue::RecordQueue;
use crate::engine::watermark::UNKNOWN;

/// The request for a savepoint, as one task sees it.
pub(super) struct SavepointWatch {
    requests: Option<watch::Receiver<Option<Request>>>,
    followed: Option<Request>,
}

impl SavepointWatch {
    pub(super) fn new(task_context: &TaskContext) -> Self {
        Self { requests: task_context.savepoint.as_ref().map(|exchange| exchange.request.subscribe()), followed: None }
    }

    /// Whether the task may commit only what its internal topics cause. A task that has just moved to this instance
    /// would otherwise write markers to the drained topics.
    pub(super) fn is_stopped(&self) -> bool {
        self.followed.is_some_and(|request| request.until.is_none())
    }

    /// Resolves when the request has changed. Cancel-safe.
    pub(super) async fn changed(&mut self) {
        let Some(requests) = &mut self.requests else { return pending().await };
        if requests.changed().await.is_err() {
            pending::<()>().await;
        }
    }
}

impl<H: EngineTask> Worker<H> {
    /// Applies and answers the current request. Returns whether the task may take records from its queue.
    pub(super) fn follow_savepoint(&mut self) -> bool {
        let Some(exchange) = &self.task_context.savepoint else { return true };
        let request = self.savepoint.requests.as_mut().and_then(|requests| *requests.borrow_and_update());
        // A savepoint stops the idle timeout, so the results that are already due must be emitted first.
        let request = request.filter(|_| !self.idle_timer.as_ref().is_some_and(IdleTimer::is_interrupted));
        let before = std::mem::replace(&mut self.savepoint.followed, request);
        let Some(request) = request else {
            if let (Some(_), RecordQueue::Sequenced(sequencer)) = (before, &mut self.record_queue) {
                sequencer.resume_sources();
            }
            return true;
        };
        let (time, may_take) = match &mut self.record_queue {
            RecordQueue::Sequenced(sequencer) => (sequencer.pause_sources(request.until, &exchange.internal), true),
            _ => (UNKNOWN, exchange.internal.contains(&self.task.topic(0))),
        };
        let topics = (0..self.partition_states.len()).map(|input| self.task.topic(input));
        for topic in topics.filter(|topic| exchange.inputs.contains(topic)) {
            let status = Status {
                round: request.round,
                time,
                is_committed: self.open.is_none() && self.in_flight.is_empty(),
                is_internal: exchange.internal.contains(&topic),
                topics: exchange.inputs.len(),
                delay: exchange.delay,
            };
            exchange.statuses().insert((topic, self.partition_state().partition()), status);
        }
        may_take
    }
}
