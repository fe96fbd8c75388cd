//! Answers interactive queries, and replies to commands that failed.

use std::future::pending;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::{StreamTask, StreamTaskState};
use crate::client::producer::AckTracker;
use crate::engine::reply::{AttemptOutcome, CommandHeaders, CommandReply};
use crate::engine::task::Requests;
use crate::engine::{Failure, RawRecord};
use crate::service::panics;
use crate::streams::query::Query;
use crate::streams::query::dispatch::QueryFailure;

impl Requests for StreamTask {
    async fn query_arrived(&self, task_state: &mut StreamTaskState) {
        let Some(queries) = task_state.queries.as_mut().filter(|_| task_state.next_query.is_none()) else {
            return pending().await;
        };
        task_state.next_query = queries.recv().await;
        if task_state.next_query.is_none() {
            // Another task has taken over the partition.
            task_state.queries = None;
            pending().await
        }
    }

    fn answer_queries(&self, task_state: &mut StreamTaskState) {
        let Some(queries) = &mut task_state.queries else { return };
        while let Some(next_query) = task_state.next_query.take().or_else(|| queries.try_recv().ok()) {
            let mut query = Query::new(next_query.wanted());
            // The results of a stage are computed by expressions of the flow, which can panic.
            let show = || self.resources.engine.settings().scope(|| task_state.stores.state.show(&mut query));
            let visited = catch_unwind(AssertUnwindSafe(show));
            let visited = visited.map_err(|payload| QueryFailure::Panic(panics::message(&*payload)));
            let read = task_state.stores.check_disks().map_err(QueryFailure::Disk);
            next_query.respond(read.and(visited).map(|()| query.into_results()));
        }
    }

    fn reply_failure(&self, raw: &RawRecord<'_>, failure: &Failure, acks: &mut AckTracker) {
        let Some(calls) = &self.resources.calls else { return };
        let reply = AttemptOutcome::Answered(CommandReply::failed(failure.to_string()));
        let callback = calls.callback(CommandHeaders::of(raw), reply);
        callback.into_iter().for_each(|callback| acks.on_commit(callback));
    }
}
