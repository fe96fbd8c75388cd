//! Retries failed records, and fetches unknown schemas from the registry.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::time::{sleep, timeout};

use super::{Halted, Worker};
use crate::client::producer::AckTracker;
use crate::engine::EngineTask;
use crate::engine::failure::Failure;
use crate::engine::failure_router::FailureRouter;
use crate::engine::policy::OnError;
use crate::engine::raw::RawRecord;
use crate::record::error::Chain;
use crate::schema::id_header::{DisplayId, guid_of};
use crate::schema::registry::RegistryError;
use crate::schema::topic_schemas::{SchemaMapping, SideSchemas};
use crate::service::backoff::Backoff;

/// How long after a record's arrival the registry is still asked for an unknown schema id, because a follower may lag
/// behind its leader. Records that arrived together share this time, so the waits for invalid ids do not add up.
const UNKNOWN_SCHEMA_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between two requests for an unknown schema id.
const SCHEMA_RETRY_BACKOFF: Duration = Duration::from_millis(250);

impl<H: EngineTask> Worker<H> {
    /// Retries a record until it succeeds or `on_error` applies. `failure` is the result of its first attempt.
    pub(super) async fn retry_record(
        &mut self,
        raw: &RawRecord<'_>,
        mut failure: Failure,
        arrived: Instant,
        acks: &mut AckTracker,
    ) -> Result<(), Halted> {
        let OnError { retries, backoff_min, backoff_max, .. } = self.task_context.on_error;
        let mut backoff = Backoff::new(backoff_min, backoff_max);
        let mut tries = 1;
        // Whether this attempt was the record's trial under an open circuit breaker, after which `on_error` applies.
        let mut was_last = false;
        loop {
            // This must not close the circuit breaker, because no handler has succeeded.
            if let Failure::UnknownType = failure {
                self.topics[raw.input].metrics.ignored(1);
                return Ok(());
            }
            if let Failure::UnknownSchema { schemas, id } = &failure {
                self.fetch_schema(arrived, schemas, *id).await?;
                tries -= 1;
            } else {
                self.topics[raw.input].metrics.failed();
                #[cfg(feature = "opentelemetry")]
                super::spans::attempt_failed(&failure);
                if was_last || !failure.is_retryable() || tries > retries {
                    if was_last || !self.trips_breaker(raw, &failure) {
                        return self.apply_on_error(raw, &failure, tries, acks).await;
                    }
                    was_last = self.await_trial().await?;
                    self.outage.take_if(|_| !was_last);
                } else {
                    let pause = backoff.pause();
                    self.topics[raw.input].metrics.retried();
                    self.task_context.report_failure(
                        self.task.topic(raw.input),
                        raw,
                        &format!("try {tries} failed, next in {pause:?}: {failure}"),
                    );
                    self.pause(pause).await?;
                }
            }
            tries += 1;
            self.latency.time_individually(&self.task_context.metrics);
            match self.try_once(raw, tries, acks).await {
                Ok(()) => {
                    self.succeeded();
                    return Ok(());
                }
                Err(next) => failure = *next,
            }
        }
    }

    /// Whether the circuit breaker holds a record back. The service is unready until this task succeeds or runs out of
    /// records.
    fn trips_breaker(&mut self, raw: &RawRecord<'_>, failure: &Failure) -> bool {
        let topic = self.task.topic(raw.input);
        if !self
            .task_context
            .failure_router
            .as_ref()
            .is_some_and(|failure_router| failure_router.trips_breaker(topic, failure))
        {
            return false;
        }
        let reason = "all records fail: the circuit breaker is open, and the service tries one record at intervals \
                      until one succeeds. `last_error` has the cause";
        self.task_context.report_failure(topic, raw, &format!("held back by the circuit breaker: {failure}"));
        self.outage = Some(self.task_context.readiness.stall(reason.to_owned()));
        true
    }

    /// Waits until the record may make its last attempt (`true`), or until another record has succeeded (`false`).
    async fn await_trial(&self) -> Result<bool, Halted> {
        let Some(failure_router) = &self.task_context.failure_router else { return Ok(true) };
        tokio::select! {
            is_last = failure_router.await_trial(self.task_context.on_error.backoff_max) => Ok(is_last),
            () = self.partition_states[0].halted() => Err(Halted),
        }
    }

    /// Records a success, which closes the circuit breaker.
    #[inline]
    pub(super) fn succeeded(&mut self) {
        self.outage = None;
        if self.task_context.failure_router.as_ref().is_some_and(FailureRouter::succeeded) {
            tracing::info!("records succeed again: the circuit breaker is closed");
        }
    }

    async fn apply_on_error(
        &mut self,
        raw: &RawRecord<'_>,
        failure: &Failure,
        tries: u32,
        acks: &mut AckTracker,
    ) -> Result<(), Halted> {
        #[cfg(feature = "opentelemetry")]
        super::spans::record_failed(failure);
        let applied =
            self.topics[raw.input].apply_on_error(self.task.topic(raw.input), raw, (tries, failure), acks).await;
        if let Err(error) = applied {
            self.task_context.shutdown.fail(error);
            return Err(Halted);
        }
        self.task.reply_failure(raw, failure, acks);
        self.has_skipped_record = true;
        Ok(())
    }

    /// Fetches schema `id`, retrying until the registry responds. A registry outage never fails the record.
    pub(super) async fn fetch_schema(&self, arrived: Instant, schemas: &SideSchemas, id: u32) -> Result<(), Halted> {
        let (mut backoff, mut stall) = (Backoff::startup(), None);
        loop {
            match self.task_context.registry.schema(id, schemas.subjects()).await {
                Ok(writer) => {
                    let mapping = SchemaMapping::of(schemas, &writer);
                    tracing::info!(
                        side = schemas.name(),
                        id,
                        guid = guid_of(id),
                        "first record with a new writer schema: {mapping}"
                    );
                    schemas.cache_mapping(id, mapping);
                    return Ok(());
                }
                Err(RegistryError::NotFound { .. }) if arrived.elapsed() < UNKNOWN_SCHEMA_TIMEOUT => {
                    self.pause(SCHEMA_RETRY_BACKOFF).await?
                }
                Err(RegistryError::NotFound { .. }) => {
                    schemas.cache_mapping(id, SchemaMapping::unregistered());
                    return Ok(());
                }
                Err(error) => {
                    let reason =
                        format!("waiting for the registry to return schema id {}: {}", DisplayId(id), Chain(&error));
                    self.task_context.readiness.note_error(&reason);
                    stall.replace(self.task_context.readiness.stall(reason));
                    self.pause(backoff.pause()).await?;
                }
            }
        }
    }

    /// Waits until a record of a retry topic is due.
    pub(super) async fn wait_until_due(&mut self, raw: &RawRecord<'_>) -> Result<(), Halted> {
        let written =
            Duration::from_millis(raw.timestamp.and_then(|time| u64::try_from(time).ok()).unwrap_or_default());
        let due = UNIX_EPOCH + written + self.task_context.delay;
        // Clock skew must not extend the wait beyond the delay.
        let left = due.duration_since(SystemTime::now()).unwrap_or_default().min(self.task_context.delay);
        let due = Instant::now() + left;
        loop {
            self.settle().await?;
            let left = due.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Ok(());
            }
            tokio::select! {
                () = self.settled.notified() => {}
                () = sleep(left) => {}
                () = self.partition_states[0].halted() => return Err(Halted),
            }
        }
    }

    /// Sleeps, unless the partition is halted.
    async fn pause(&self, pause: Duration) -> Result<(), Halted> {
        match timeout(pause, self.partition_states[0].halted()).await {
            Ok(()) => Err(Halted),
            Err(_) => Ok(()),
        }
    }
}
