//! Applies the service's `on_error` policy to a record that has failed permanently.
//!
//! Usually the failure is known while the record is processed. With transactions, a topic may refuse an output much
//! later, when the commit thread writes many records together. [`Origins`] traces that output back to its input record.

use std::fmt::Display;
use std::pin::pin;
use std::sync::Arc;
use std::task;
use std::task::{Poll, Waker};

use tokio::sync::Notify;

use super::TaskContext;
use crate::client::producer::{AckTracker, RecordBuffer};
use crate::engine::failure::Failure;
use crate::engine::failure_router::{FailureDestination, FailureRouter};
use crate::engine::pack::ConsumedPack;
use crate::engine::policy::Then;
use crate::engine::queue::Records;
use crate::engine::raw::RawRecord;
use crate::record::error::{DisplayKey, SendError};
use crate::record::partial_aggregate::{Unmergeable, is_subtotal};
use crate::service::ServiceError;

impl TaskContext {
    /// Applies `on_error` to a record, which is complete once `acks` is settled. The service must stop if this fails.
    pub(super) async fn apply_on_error(
        &self,
        topic: &str,
        raw: &RawRecord<'_>,
        (tries, failure): (u32, &Failure),
        acks: &mut AckTracker,
    ) -> Result<(), ServiceError> {
        if !failure.is_the_records_fault() {
            return Err(self.stop_error(topic, raw, failure));
        }
        if self.requested_skips.contains(topic, raw) {
            self.count_skipped(failure);
            self.report_failure(topic, raw, &format!("skipped, as `offsets skip` has requested: {failure}"));
            return Ok(());
        }
        if let Some(failure_router) = &self.failure_router
            && !failure_router.is_refused_by(failure)
            && let Some(destination) = failure_router.destination(topic, failure)
        {
            return self.route_failure((failure_router, destination), topic, raw, (tries, failure), acks).await;
        }
        if self.on_error.then != Then::Skip {
            return Err(self.stop_error(topic, raw, failure));
        }
        self.count_skipped(failure);
        self.report_failure(topic, raw, &format!("skipped: {failure}"));
        Ok(())
    }

    async fn route_failure(
        &self,
        (failure_router, destination): (&FailureRouter, FailureDestination),
        topic: &str,
        raw: &RawRecord<'_>,
        (tries, failure): (u32, &Failure),
        acks: &mut AckTracker,
    ) -> Result<(), ServiceError> {
        if let Err(error) = failure_router.put(destination, raw, (topic, tries, failure), acks).await {
            // A value may fit its source topic only because it compresses well, and still be too large to dead-letter.
            let may_omit_value = matches!(error, SendError::Refused { .. }) && self.on_error.then == Then::DeadLetter;
            if !may_omit_value || failure_router.put_oversized(raw, (topic, tries, failure), acks).await.is_err() {
                return Err(self.stop_error(topic, raw, &error.into()));
            }
            self.metrics.dead();
            self.report_failure(topic, raw, &format!("dead-lettered without its value ({error}): {failure}"));
            return Ok(());
        }
        if destination == FailureDestination::DeadLetters {
            self.metrics.dead();
            self.report_failure(topic, raw, &format!("dead-lettered after attempt {tries}: {failure}"));
        } else {
            self.metrics.postponed();
            self.report_failure(topic, raw, &format!("sent to a retry topic after attempt {tries}: {failure}"));
        }
        Ok(())
    }

    /// Skips or dead-letters a due result that `topic` has refused. Returns the text for
    /// [`report_result`](Self::report_result).
    pub(crate) async fn discard_result(
        &self,
        topic: &str,
        mut result: crate::record::owned::OwnedRecord,
        error: SendError,
        acks: &mut AckTracker,
    ) -> Result<String, SendError> {
        let failure = Failure::from(error);
        let Some(failure_router) = self.failure_router.as_ref().filter(|_| self.on_error.then == Then::DeadLetter)
        else {
            return Ok(format!("a result was skipped: {failure}"));
        };
        if failure_router
            .put(FailureDestination::DeadLetters, &RawRecord::from_owned(&result), (topic, 1, &failure), acks)
            .await
            .is_ok()
        {
            return Ok(format!("a result was dead-lettered: {failure}"));
        }
        result.value = None;
        failure_router
            .put(FailureDestination::DeadLetters, &RawRecord::from_owned(&result), (topic, 1, &failure), acks)
            .await?;
        Ok(format!("a result was dead-lettered without its value, which is too large: {failure}"))
    }

    /// Logs and counts a due result that was skipped or dead-lettered.
    pub(crate) fn report_result(&self, partition: i32, report: String) {
        self.metrics.failed();
        if self.failure_router.is_some() && self.on_error.then == Then::DeadLetter {
            self.metrics.dead();
        } else {
            self.count_skipped(&report);
        }
        tracing::warn!(partition, "{report}");
        self.readiness.note_error(report);
    }

    fn count_skipped(&self, reason: &dyn Display) {
        self.metrics.skipped();
        if let Some(reasons) = &self.skip_reasons {
            reasons.send(reason.to_string()).ok();
        }
    }

    /// The error that stops the service at a record. The record is delivered again after a restart.
    fn stop_error(&self, topic: &str, raw: &RawRecord<'_>, failure: &Failure) -> ServiceError {
        let RawRecord { partition, offset, .. } = raw;
        let service = self.context.service().name;
        // Moving the offset past such a record would skip other records too.
        let index = raw.in_pack().map(|(_, index)| index).or((!raw.is_in_order()).then_some(0));
        let flag = index.map(|index| format!(" --index {index}")).unwrap_or_default();
        let skip = format!("`topology offsets skip {service} {topic}:{partition}:{offset}{flag}`");
        let help = match failure {
            _ if self.is_broadcast => {
                "fix the cause and restart. A broadcast consumer has no offsets to move; to skip all such records, set \
                 `on_error: { then: skip }`"
                    .to_owned()
            }
            Failure::Timer { .. } => {
                "fix the function and restart: nothing was committed, and the timer fires again before any record"
                    .to_owned()
            }
            Failure::Due { cause, .. } if matches!(**cause, Failure::Undelivered(_)) => {
                "raise the limit of that topic or fix the stage, and restart: nothing was committed, and the result \
                 is due again. With `on_error: { then: dead_letter }`, a result that a sink refuses is dead-lettered"
                    .to_owned()
            }
            Failure::Due { .. } => {
                "fix the stage and restart: nothing was committed, and the result is due again".to_owned()
            }
            Failure::CorruptPack(_) => format!(
                "the intact records were processed. Check that no other client writes this topic. `topology replay \
                 {service}` rebuilds the state from the source topics; to continue without the other records, run {skip}"
            ),
            _ if ConsumedPack::error(topic, raw).is_some() => format!(
                "none of its records was processed. Check that all instances run the same release, and that no other \
                 client writes this topic. `topology replay {service}` rebuilds the state from the source topics; to \
                 continue without these records, run `topology offsets skip {service} {topic}:{partition}:{offset}`"
            ),
            Failure::Handler(error) if error.cause().is::<Unmergeable>() => Unmergeable::remedy(service),
            _ if !failure.is_the_records_fault() && (index.is_some() || is_subtotal(topic, raw.value)) => {
                "fix the cause and restart: the record was not committed and will be redelivered".to_owned()
            }
            _ if is_subtotal(topic, raw.value) => format!(
                "fix the cause and restart: nothing was committed. This record is a partial aggregate of one or more \
                 source records, and dead-lettering it or skipping it with {skip} would drop all of them"
            ),
            _ => format!(
                "fix the cause and restart: the record was not committed and will be redelivered. To skip it, run \
                 {skip}; to dead-letter all such records, set `on_error: {{ then: dead_letter }}`"
            ),
        };
        let key = raw.key.map(|key| format!(" with key {}", DisplayKey(key))).unwrap_or_default();
        ServiceError::Record { record: format!("record at {topic}[{partition}] offset {offset}{key}: {failure}"), help }
    }

    /// Reports a record's failure in the log and as the service's last error.
    pub(super) fn report_failure(&self, topic: &str, raw: &RawRecord<'_>, what: &str) {
        tracing::warn!(topic, partition = raw.partition, offset = raw.offset, "{what}");
        self.readiness.note_error(format!("{topic}[{}] offset {}: {what}", raw.partition, raw.offset));
    }
}

/// The input records of a batch whose output is in a transaction.
#[derive(Debug)]
pub(crate) struct Origins {
    topics: Vec<&'static str>,
    records: Arc<Records>,
    task_context: Arc<TaskContext>,
}

impl Origins {
    pub(super) fn new(topics: Vec<&'static str>, records: Arc<Records>, task_context: Arc<TaskContext>) -> Self {
        Self { topics, records, task_context }
    }

    /// Applies `on_error` to the record at this index, because a topic refuses its output. Replaces that output in
    /// `outputs` with a dead letter or with nothing.
    ///
    /// # Errors
    ///
    /// Fails if the service must stop.
    pub(crate) fn apply_on_error(
        &self,
        index: usize,
        refused: SendError,
        outputs: &mut RecordBuffer,
    ) -> Result<(), ServiceError> {
        let Some(Ok(raw)) = self.records.get(index) else { return Err(ServiceError::Lost(refused)) };
        let (failure, mut acks) = (Failure::from(refused), AckTracker::new(&Arc::new(Notify::new())));
        // Disable probes: this code runs on the commit thread, which answers probes and would wait for itself.
        let task_context = TaskContext {
            failure_router: self.task_context.failure_router.clone().map(FailureRouter::without_probes),
            ..TaskContext::clone(&self.task_context)
        };
        acks.at(index);
        // A transactional write only buffers the record, so the future is ready immediately.
        match pin!(task_context.apply_on_error(self.topics[raw.input], &raw, (1, &failure), &mut acks))
            .poll(&mut task::Context::from_waker(Waker::noop()))
        {
            Poll::Ready(outcome) => outcome?,
            Poll::Pending => unreachable!("a transactional write only buffers the record"),
        }
        task_context.metrics.failed();
        outputs.replace(index, &acks.take_buffer());
        Ok(())
    }
}
