//! Routes failed records to retry topics and finally to the dead-letter topic, so that other records can proceed.
//!
//! * `dead_letter`: the headers that record a failed record's origin and error.
//! * `circuit_breaker`: keeps an outage from draining the source topics into the failure topics.
//! * `retry_topic`: consumes retry topics, and restores the original records.

mod retry_topic;
mod dead_letter;
mod circuit_breaker;

use std::sync::Arc;
use std::time::Duration;

use super::{Failure, RawRecord, Route};
use crate::client::config;
use crate::client::producer::{AckTracker, Producer};
use crate::librdkafka::Outgoing;
use crate::record::error::SendError;
use crate::schema::format::Bytes;
use crate::schema::prefix;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use circuit_breaker::CircuitBreaker;
use dead_letter::FailureHistory;

#[cfg(feature = "opentelemetry")]
pub(crate) use dead_letter::kind as failure_kind;
pub(crate) use dead_letter::restored;

/// The maximum size of the headers that are added to a failed record.
const HEADER_BYTES: u32 = 64 << 10;
/// The minimum pause of the circuit breaker, even if the service configures a shorter backoff.
const MIN_PAUSE: Duration = Duration::from_secs(1);

/// The retry topics and the dead-letter topic of a service. Generated code defines them as a constant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FailureTopics {
    /// The retry topics and their delays, in ascending order. The first may have a delay of 0; it then receives only
    /// records that are replayed manually.
    pub retry: &'static [(&'static str, Duration)],
    /// The dead-letter topic, if there is one.
    pub dead_letters: Option<&'static str>,
}

impl FailureTopics {
    /// Returns these topics with their names on the cluster.
    pub(crate) fn on_cluster(self) -> Self {
        let retry = prefix::each(self.retry, |(name, delay)| (prefix::topic(name), delay));
        Self { retry, dead_letters: self.dead_letters.map(prefix::topic) }
    }

    fn names(&self) -> impl Iterator<Item = &'static str> {
        self.retry.iter().map(|(name, _)| *name).chain(self.dead_letters)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.names().next().is_none()
    }

    /// The producer's settings for these topics. Their size limit fits any record of `sources` plus failure headers.
    pub(crate) fn schemas(&self, sources: &[TopicSchemas], declared: Option<Topic<Bytes, Bytes>>) -> Vec<TopicSchemas> {
        let largest = sources.iter().filter_map(|topic| topic.max_message_bytes).max().unwrap_or_default();
        let limit = largest.max(config::MAX_MESSAGE_BYTES) + HEADER_BYTES;
        let topic = |name| declared.filter(|_| self.dead_letters == Some(name)).unwrap_or(Topic::on_cluster(name));
        self.names().map(|name| TopicSchemas::of(topic(name).with_max_message_bytes(limit))).collect()
    }
}

#[derive(Clone, Debug)]
pub(crate) struct FailureRouter {
    topics: FailureTopics,
    producer: Producer,
    service: &'static str,
    circuit_breaker: Arc<CircuitBreaker>,
    /// The minimum pause between two routed records while the circuit breaker is open.
    min_pause: Duration,
    /// Whether a record that may be refused is probed before it is added to a transaction.
    probes: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureDestination {
    /// The retry topic with this index.
    Retry(usize),
    DeadLetters,
}

impl FailureRouter {
    /// Creates a router that uses the service's producer. Returns `None` if there are no failure topics.
    pub(crate) fn new(topics: FailureTopics, producer: Producer, service: &'static str) -> Option<Self> {
        let circuit_breaker = Arc::default();
        (!topics.is_empty()).then(|| Self {
            topics,
            producer,
            service,
            circuit_breaker,
            min_pause: MIN_PAUSE,
            probes: true,
        })
    }

    /// Removes the minimum pause, for tests.
    pub(crate) fn without_pauses(self) -> Self {
        Self { min_pause: Duration::ZERO, ..self }
    }

    /// Disables probes, for a caller that cannot wait.
    pub(crate) fn without_probes(self) -> Self {
        Self { probes: false, ..self }
    }

    pub(crate) fn has(&self, topic: &str) -> bool {
        self.topics.names().any(|name| name == topic)
    }

    /// The delay of a retry topic, or `None` for any other topic.
    pub(crate) fn delay_of(&self, topic: &str) -> Option<Duration> {
        self.topics.retry.iter().find(|(name, _)| *name == topic).map(|(_, delay)| *delay)
    }

    /// The routes of the retry topics, which delegate to the `routes` of the source topics.
    pub(crate) fn routes(&self, routes: &[Arc<dyn Route>]) -> Vec<Arc<dyn Route>> {
        retry_topic::routes(self.topics.retry, routes)
    }

    /// The destination of a record from `topic` that has exhausted its retries, if it has one.
    pub(crate) fn destination(&self, topic: &str, failure: &Failure) -> Option<FailureDestination> {
        let retry = self.topics.retry;
        let next = retry.iter().position(|(name, _)| *name == topic).map_or(0, |index| index + 1);
        let later = retry.iter().enumerate().skip(next).find(|(_, (_, delay))| !delay.is_zero());
        let later = later.filter(|_| failure.is_retryable()).map(|(index, _)| FailureDestination::Retry(index));
        later.or_else(|| self.topics.dead_letters.map(|_| FailureDestination::DeadLetters))
    }

    /// Whether the failure is a refusal by a retry or dead-letter topic. Such a record cannot be routed any further.
    pub(crate) fn is_refused_by(&self, failure: &Failure) -> bool {
        let Failure::Undelivered(SendError::Refused { topic, .. }) = failure else { return false };
        self.has(topic)
    }

    /// Writes a failed record to its destination, tracked by `acks`. `topic` is where it was read, and `tries` is the
    /// number of attempts.
    pub(crate) async fn put(
        &self,
        destination: FailureDestination,
        raw: &RawRecord<'_>,
        (topic, tries, failure): (&str, u32, &Failure),
        acks: &mut AckTracker,
    ) -> Result<(), SendError> {
        self.write(destination, raw, &FailureHistory::new(raw, topic, tries, failure, self.service), acks).await
    }

    /// Dead-letters a record without its value, which is too large for these topics.
    pub(crate) async fn put_oversized(
        &self,
        raw: &RawRecord<'_>,
        (topic, tries, failure): (&str, u32, &Failure),
        acks: &mut AckTracker,
    ) -> Result<(), SendError> {
        let mut stripped = *raw;
        stripped.value = None;
        let history = FailureHistory::new(raw, topic, tries, failure, self.service).oversized();
        self.write(FailureDestination::DeadLetters, &stripped, &history, acks).await
    }

    async fn write(
        &self,
        destination: FailureDestination,
        raw: &RawRecord<'_>,
        history: &FailureHistory,
        acks: &mut AckTracker,
    ) -> Result<(), SendError> {
        let name = match destination {
            FailureDestination::Retry(number) => self.topics.retry.get(number).map(|(name, _)| *name),
            FailureDestination::DeadLetters => self.topics.dead_letters,
        };
        let number = self.producer.number(name.unwrap_or_default())?;
        let headers = history.headers(raw);
        // The record gets the current time, from which retention and the retry delay are measured.
        let record =
            Outgoing { topic: number, key: raw.key, value: raw.value, headers: &headers, ..Outgoing::default() };
        #[cfg(feature = "opentelemetry")]
        let (span, mut headers) = (self.producer.create_span(&record), Vec::new());
        #[cfg(feature = "opentelemetry")]
        let record = span.inject(&record, &mut headers);
        let written = self.admit_and_write(&record, acks).await;
        #[cfg(feature = "opentelemetry")]
        span.record(&written);
        written
    }

    async fn admit_and_write(&self, record: &Outgoing<'_>, acks: &mut AckTracker) -> Result<(), SendError> {
        if self.probes && self.producer.needs_probe(record) {
            self.producer.admit(record).await?;
        }
        self.producer.write_for(record, acks).await
    }

    /// Counts a record of `topic` that has exhausted its retries. Returns whether the circuit breaker holds it back.
    ///
    /// Only a retryable failure is evidence of an outage. Failures in a retry topic do not count, because all of its
    /// records have failed before.
    pub(crate) fn trips_breaker(&self, topic: &str, failure: &Failure) -> bool {
        failure.is_retryable() && failure.is_the_records_fault() && !self.has(topic) && self.circuit_breaker.failed()
    }

    /// Waits until a held-back record may make its last attempt: see [`CircuitBreaker::await_trial`]. `backoff` is the maximum
    /// retry backoff.
    pub(crate) async fn await_trial(&self, backoff: Duration) -> bool {
        self.circuit_breaker.await_trial(self.min_pause.max(backoff)).await
    }

    /// Records a success. Returns whether it closes the circuit breaker.
    pub(crate) fn succeeded(&self) -> bool {
        self.circuit_breaker.succeeded()
    }
}
