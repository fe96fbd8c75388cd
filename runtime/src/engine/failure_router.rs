//! Records that could not be handled are set aside: in topics from which they are tried again later, and at last among the
//! dead letters, while the others go on.
//!
//! * `letter`: such a record as it travels, with the headers that say where it was and what went wrong.
//! * `streak`: the circuit breaker, which keeps an outage from draining the source topics.
//! * `again`: reads the records that are tried again, as what they were.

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
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use circuit_breaker::CircuitBreaker;
use dead_letter::FailureHistory;

pub(crate) use dead_letter::restored;

/// By how much the headers that are added can make a record larger.
const HEADER_BYTES: u32 = 64 << 10;
/// However short a service wants the pauses between tries.
const LEAST_PAUSE: Duration = Duration::from_secs(1);

/// The topics that a service keeps for records that it could not handle; generated as a constant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FailureTopics {
    /// Those from which it tries records again, each with the time after which. Ascending; the first may have the time 0
    /// and is then for records that somebody sends there by hand.
    pub retry: &'static [(&'static str, Duration)],
    /// Where records go that are given up, if not nowhere.
    pub dead_letters: Option<&'static str>,
}

impl FailureTopics {
    fn names(&self) -> impl Iterator<Item = &'static str> {
        self.retry.iter().map(|(name, _)| *name).chain(self.dead_letters)
    }

    fn is_empty(&self) -> bool {
        self.names().next().is_none()
    }

    /// The topics as a producer knows them. `sources` are those that the service reads: what fits there has to fit here.
    pub(crate) fn schemas(&self, sources: &[TopicSchemas]) -> Vec<TopicSchemas> {
        let largest = sources.iter().filter_map(|topic| topic.max_message_bytes).max().unwrap_or_default();
        let limit = largest.max(config::MAX_MESSAGE_BYTES) + HEADER_BYTES;
        let topic = |name| TopicSchemas::of(Topic::<Bytes, Bytes>::new(name).with_max_message_bytes(limit));
        self.names().map(topic).collect()
    }
}

/// Sets the records of one service aside.
#[derive(Clone, Debug)]
pub(crate) struct FailureRouter {
    topics: FailureTopics,
    producer: Producer,
    service: &'static str,
    circuit_breaker: Arc<CircuitBreaker>,
    /// The shortest pause between two records that are set aside although all fail.
    least_pause: Duration,
    /// Whether a doubtful record is probed before it is added to a transaction.
    probes: bool,
}

/// Where a record is set aside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailedPosition {
    /// In a topic from which it is tried again: the number of that topic.
    Retry(usize),
    /// Among the dead letters.
    DeadLetters,
}

impl FailureRouter {
    /// Sets records aside with the service's producer; none if there are no topics for that.
    pub(crate) fn new(topics: FailureTopics, producer: Producer, service: &'static str) -> Option<Self> {
        let circuit_breaker = Arc::default();
        (!topics.is_empty()).then(|| Self {
            topics,
            producer,
            service,
            circuit_breaker,
            least_pause: LEAST_PAUSE,
            probes: true,
        })
    }

    /// The same for a test, in which pauses take no time.
    pub(crate) fn without_pauses(self) -> Self {
        Self { least_pause: Duration::ZERO, ..self }
    }

    /// The same for a caller that cannot wait.
    pub(crate) fn without_probes(self) -> Self {
        Self { probes: false, ..self }
    }

    /// Whether a topic is one of these.
    pub(crate) fn has(&self, topic: &str) -> bool {
        self.topics.names().any(|name| name == topic)
    }

    /// After which time a topic's records are tried again; none for dead letters.
    pub(crate) fn delay_of(&self, topic: &str) -> Option<Duration> {
        self.topics.retry.iter().find(|(name, _)| *name == topic).map(|(_, delay)| *delay)
    }

    /// The routes of the topics from which records are tried again, by those that handle them.
    pub(crate) fn routes(&self, routes: &[Arc<dyn Route>]) -> Vec<Arc<dyn Route>> {
        retry_topic::routes(self.topics.retry, routes)
    }

    /// Where a record goes that was read from `topic` and failed for good; none if it is not set aside.
    pub(crate) fn place(&self, topic: &str, failure: &Failure) -> Option<FailedPosition> {
        let retry = self.topics.retry;
        let next = retry.iter().position(|(name, _)| *name == topic).map_or(0, |place| place + 1);
        let later = retry.iter().enumerate().skip(next).find(|(_, (_, delay))| !delay.is_zero());
        let later = later.filter(|_| failure.is_retryable()).map(|(place, _)| FailedPosition::Retry(place));
        later.or_else(|| self.topics.dead_letters.map(|_| FailedPosition::DeadLetters))
    }

    /// Whether one of these topics has refused the record: then there is nowhere to go for it.
    pub(crate) fn is_refused_by(&self, failure: &Failure) -> bool {
        let Failure::Undelivered(SendError::Refused { topic, .. }) = failure else { return false };
        self.has(topic)
    }

    /// Writes a record to its place; it is done with when `tally` says so. `topic` is where it was read, and `tries` how
    /// often it was tried.
    pub(crate) async fn put(
        &self,
        place: FailedPosition,
        raw: &RawRecord<'_>,
        (topic, tries, failure): (&str, u32, &Failure),
        acks: &mut AckTracker,
    ) -> Result<(), SendError> {
        self.write(place, raw, &FailureHistory::new(raw, topic, tries, failure, self.service), acks).await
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
        let story = FailureHistory::new(raw, topic, tries, failure, self.service).oversized();
        self.write(FailedPosition::DeadLetters, &stripped, &story, acks).await
    }

    async fn write(
        &self,
        place: FailedPosition,
        raw: &RawRecord<'_>,
        story: &FailureHistory,
        acks: &mut AckTracker,
    ) -> Result<(), SendError> {
        let name = match place {
            FailedPosition::Retry(number) => self.topics.retry.get(number).map(|(name, _)| *name),
            FailedPosition::DeadLetters => self.topics.dead_letters,
        };
        let number = self.producer.number(name.unwrap_or_default())?;
        let headers = story.headers(raw);
        // Its time is now, so that retention and the time until the next try count from here.
        let record =
            Outgoing { topic: number, key: raw.key, value: raw.value, headers: &headers, ..Outgoing::default() };
        if self.probes && self.producer.doubts(&record) {
            self.producer.admit(&record).await?;
        }
        self.producer.write_for(&record, acks).await
    }

    /// Counts a record of `topic` that has used up its retries. Returns whether the circuit breaker holds it back.
    ///
    /// Only a failure that can pass is evidence of an outage. A retry topic is no evidence either: it contains nothing but records
    /// that have failed.
    pub(crate) fn trips_breaker(&self, topic: &str, failure: &Failure) -> bool {
        failure.is_retryable() && failure.is_the_records_fault() && !self.has(topic) && self.circuit_breaker.failed()
    }

    /// Waits until that record may be tried for the last time: see [`CircuitBreaker::turn`]. `backoff` is the longest pause between
    /// tries.
    pub(crate) async fn turn(&self, backoff: Duration) -> bool {
        self.circuit_breaker.turn(self.least_pause.max(backoff)).await
    }

    /// A record succeeded. Says whether that is news.
    pub(crate) fn succeeded(&self) -> bool {
        self.circuit_breaker.succeeded()
    }
}
