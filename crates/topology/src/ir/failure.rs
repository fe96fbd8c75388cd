//! The retry and dead-letter topics of a service. `plan` creates them, unless the dead-letter topic is declared.

use std::num::NonZeroU32;
use std::time::Duration;

use indexmap::IndexMap;

use super::{InternalKind, Reading, Replicas, Service, ServiceKind, Then, Topic, TopicId, Topology};
use crate::name::TopicName;
use crate::source::Spanned;

/// Kafka's default for `max.message.bytes`.
pub(crate) const DEFAULT_MAX_MESSAGE_BYTES: u64 = 1_048_588;
/// The space that is reserved for the failure headers of a record.
const HEADER_BYTES: u64 = 64 << 10;
const DAY: Duration = Duration::from_hours(24);
/// The default retention of dead letters.
const DEAD_LETTER_RETENTION: Duration = DAY.saturating_mul(30);

/// A retry or dead-letter topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureTopic {
    /// `<group>-dead-letters`, `<group>-retry` or `<group>-retry-<delay>`.
    pub name: TopicName,
    /// Its role.
    pub role: FailureRole,
    /// For a retry topic, the highest partition count of the service's input topics. A dead-letter topic has one
    /// partition, so that its records are in the order in which they failed.
    pub partitions: NonZeroU32,
    /// The highest replication factor of the service's input topics.
    pub replication_factor: Replicas,
    /// Kafka's topic configuration.
    pub config: IndexMap<String, String>,
}

/// What a [`FailureTopic`] is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureRole {
    /// The dead-letter queue.
    DeadLetters,
    /// A retry topic with this delay; 0 for records that an operator has replayed.
    Retry(Duration),
}

impl Topology {
    /// The names of all retry topics of a service, followed by that of its dead-letter topic, which may be declared.
    pub fn failure_names(&self, service: &Service) -> Vec<(TopicName, FailureRole)> {
        let mut names = service.internal_failure_names();
        names.extend(service.dead_letters().map(|topic| (self[topic.value].name.clone(), FailureRole::DeadLetters)));
        names
    }

    /// The internal retry and dead-letter topics of a service.
    pub fn failure_topics(&self, service: &Service) -> Vec<FailureTopic> {
        let sources: Vec<&Topic> = service.reads_as_group().map(|topic| &self[topic.value]).collect();
        let topics = service.internal_failure_names().into_iter().filter_map(|(name, role)| {
            let widest = sources.iter().map(|topic| topic.partitions.value).max()?;
            let partitions = if role == FailureRole::DeadLetters { NonZeroU32::MIN } else { widest };
            let replication_factor = self.inherited_replicas(service.reads_as_group());
            let config = config(self.failure_retention(service, role), &sources);
            Some(FailureTopic { name, role, partitions, replication_factor, config })
        });
        topics.collect()
    }

    /// The `retention.ms` of a retry or dead-letter topic.
    fn failure_retention(&self, service: &Service, role: FailureRole) -> String {
        if let Some(retention) = self.internal_retention(service, role.kind()) {
            return retention.value.clone();
        }
        let FailureRole::Retry(delay) = role else { return DEAD_LETTER_RETENTION.as_millis().to_string() };
        // The retry topic without a delay holds replayed dead letters, so it must not retain them longer than the
        // dead-letter topic does.
        let dead_letters = self.internal_retention(service, InternalKind::DeadLetter).filter(|_| delay.is_zero());
        let limit = dead_letters.and_then(|retention| retention.value.parse().ok()).unwrap_or(u128::MAX);
        (DAY * 7 + delay).as_millis().min(limit).to_string()
    }
}

impl Service {
    /// Its dead-letter topic, if that is a declared topic.
    pub fn dead_letters(&self) -> Option<&Spanned<TopicId>> {
        let ServiceKind::Consumer(consumer) = &self.kind else { return None };
        consumer.dead_letters.as_ref()
    }

    /// The topics that it writes, followed by its declared dead-letter topic.
    pub fn writes_with_dead_letters(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        self.writes().chain(self.dead_letters())
    }

    /// The names of its retry and dead-letter topics that are not declared.
    pub(crate) fn internal_failure_names(&self) -> Vec<(TopicName, FailureRole)> {
        let mut names = self.reading().map_or_default(Reading::failure_names);
        names.retain(|(_, role)| *role != FailureRole::DeadLetters || self.dead_letters().is_none());
        names
    }
}

impl Reading {
    /// The names of the retry topics, followed by that of the dead-letter topic. A name that is too long is omitted,
    /// and `lint` reports it.
    pub fn failure_names(&self) -> Vec<(TopicName, FailureRole)> {
        let named = |role: FailureRole| Some((format!("{}{}", self.group, role.suffix()).parse().ok()?, role));
        self.failure_roles().filter_map(named).collect()
    }

    /// The suffixes that follow the group in the names of the retry and dead-letter topics.
    pub(crate) fn failure_suffixes(&self) -> impl Iterator<Item = String> {
        self.failure_roles().map(FailureRole::suffix)
    }

    fn failure_roles(&self) -> impl Iterator<Item = FailureRole> {
        let has_dead_letters = self.on_error.then == Then::DeadLetter;
        let replays = has_dead_letters.then_some(FailureRole::Retry(Duration::ZERO));
        let delays = self.on_error.retry_topics.iter().copied().map(FailureRole::Retry);
        replays.into_iter().chain(delays).chain(has_dead_letters.then_some(FailureRole::DeadLetters))
    }
}

impl FailureRole {
    /// The suffix that follows the group in the topic name.
    pub fn suffix(self) -> String {
        match self {
            Self::DeadLetters => "-dead-letters".to_owned(),
            Self::Retry(Duration::ZERO) => "-retry".to_owned(),
            Self::Retry(delay) => format!("-retry-{}", format_duration(delay)),
        }
    }
}

/// Formats a duration in its largest whole unit: `90s`, `5m`, `1h`.
pub(crate) fn format_duration(delay: Duration) -> String {
    let milliseconds = delay.as_millis();
    let units = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000)];
    let unit = units.into_iter().find(|(_, size)| milliseconds.is_multiple_of(*size));
    let (unit, size) = unit.unwrap_or(("ms", 1));
    format!("{}{unit}", milliseconds / size)
}

fn config(retention_ms: String, sources: &[&Topic]) -> IndexMap<String, String> {
    let number = |name: &str| {
        let given = sources.iter().filter_map(|topic| topic.config.get(name)?.value.parse::<u64>().ok());
        given.max()
    };
    let largest =
        number("max.message.bytes").unwrap_or(DEFAULT_MAX_MESSAGE_BYTES).max(DEFAULT_MAX_MESSAGE_BYTES) + HEADER_BYTES;
    let mut config = IndexMap::from([
        ("max.message.bytes".to_owned(), largest.to_string()),
        ("retention.ms".to_owned(), retention_ms),
    ]);
    config
        .extend(number("min.insync.replicas").map(|replicas| ("min.insync.replicas".to_owned(), replicas.to_string())));
    config
}
