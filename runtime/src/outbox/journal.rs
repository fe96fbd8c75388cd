//! The relay's transactions in Kafka: records, and the mark that says that they are written.
//!
//! The mark stands where a consumer group has its position, in a group of the outbox's own that never has members. All
//! relays of an outbox have one transactional id, so whoever begins ends what the one before has left open, and that one
//! writes nothing more.
//!
//! A committed offset belongs to a topic, so a mark names the topic that it is committed for: the next version of the service may
//! list its topics in another order, or no longer have that one.

use std::time::Duration;

use rdkafka::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};
use rdkafka::error::KafkaError;
use rdkafka::topic_partition_list::{TopicPartitionList, TopicPartitionListElem};
use tokio::task::block_in_place;

use super::row::{Encoder, Row};
use crate::client::config;
use crate::client::producer::Producer;
use crate::client::producer::atomic::TransactionWriter;
use crate::librdkafka::{GroupMetadata, Outgoing, TransactionError};
use crate::record::error::SendError;
use crate::service::{Service, ServiceError};

/// How long one question to the cluster may take.
const PATIENCE: Duration = Duration::from_secs(5);

/// Separates a mark from the name of its topic.
const AT: char = '@';

/// Writes rows and marks.
pub(super) struct Journal {
    atomic: TransactionWriter,
    group: &'static str,
    /// The topic that the mark is kept for, at its first partition.
    topic: &'static str,
}

/// Which records of a transaction travel together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Batches {
    /// As many as the client puts together.
    Full,
    /// Each alone: a broker refuses whole batches, and says nothing of single records.
    Single,
}

/// Why rows were not written.
#[derive(Debug)]
pub(super) enum Unwritten {
    /// The row at this place cannot be.
    Refused(usize, SendError),
    /// Something is wrong with one of them: single batches tell with which.
    Some,
    /// Another journal has to be opened.
    Over(String),
}

impl From<TransactionError> for Unwritten {
    fn from(error: TransactionError) -> Self {
        Self::Over(error.reason)
    }
}

impl Journal {
    /// Ends what another relay has left open, and keeps it from writing.
    pub(super) async fn open(service: &Service, encoder: &Encoder, name: &'static str) -> Result<Self, String> {
        let topics = encoder.topics();
        let mut config = config::transactional_config(service, topics, name);
        config.set("transactional.id", name);
        let text = |error: ServiceError| error.to_string();
        let producer = Producer::connect(&config, topics, service).map_err(text)?;
        producer.await_topics(service).await.map_err(text)?;
        let topic = topics.first().map(|schemas| schemas.topic).ok_or("the service has no topics")?;
        let atomic = block_in_place(|| TransactionWriter::begin(producer)).map_err(|error| error.reason)?;
        Ok(Self { atomic, group: name, topic })
    }

    /// A mark for the next transaction, from a name that nothing else has.
    pub(super) fn mark(&self, unique: &str) -> String {
        format!("{unique}{AT}{}", self.topic)
    }

    /// Whether the transaction with this mark was committed.
    pub(super) fn has_committed(&self, mark: &str, service: &Service, encoder: &Encoder) -> Result<bool, String> {
        let topics: Vec<&str> = match mark.split_once(AT) {
            Some((_, topic)) => vec![topic],
            // A mark of format 1 is with whichever topic was the first then.
            None => encoder.topics().iter().map(|schemas| schemas.topic).collect(),
        };
        let marks = block_in_place(|| {
            let consumer = config::consumer_config(service, self.group).create_with_context(JournalContext)?;
            last_marks(&consumer, &topics)
        });
        let marks = marks.map_err(|error| {
            format!(
                "the committed offset of group `{}` for `{}` cannot be read: {error}",
                self.group,
                topics.join("`, `")
            )
        })?;
        Ok(!mark.is_empty() && marks.iter().any(|committed| committed == mark))
    }

    /// Writes rows together with their mark: all or nothing. Blocks.
    pub(super) fn write(&self, rows: &[Row], encoder: &Encoder, mark: &str, batches: Batches) -> Result<(), Unwritten> {
        self.atomic.open()?;
        if let Err((place, error)) = self.write_all(rows, encoder, batches) {
            self.atomic.abort()?;
            return Err(match error {
                SendError::TimedOut { .. } => Unwritten::Over(error.to_string()),
                _ if batches == Batches::Full => Unwritten::Some,
                SendError::Refused { .. } | SendError::UndeclaredTopic { .. } => Unwritten::Refused(place, error),
                _ => Unwritten::Over(error.to_string()),
            });
        }
        let group = GroupMetadata::without_members(self.group);
        Ok(self.atomic.commit(&[(self.topic, 0, 0)], mark, &group)?)
    }

    /// Waits until every row has its fate. Tells the first error, and at which row it was seen.
    fn write_all(&self, rows: &[Row], encoder: &Encoder, batches: Batches) -> Result<(), (usize, SendError)> {
        for (place, row) in rows.iter().enumerate() {
            let written = encoder.number(&row.topic).and_then(|topic| self.write_one(row, topic));
            let written = written.and_then(|()| if batches == Batches::Single { self.atomic.flush() } else { Ok(()) });
            written.map_err(|error| (place, error))?;
        }
        self.atomic.flush().map_err(|error| (rows.len(), error))
    }

    fn write_one(&self, row: &Row, topic: usize) -> Result<(), SendError> {
        let unreadable = |reason| SendError::Refused { topic: row.topic.clone(), reason };
        let headers = row.headers().map_err(unreadable)?;
        let headers: Vec<_> = headers.iter().map(|(name, value)| (name.as_bytes(), Some(&**value))).collect();
        self.atomic.write(&Outgoing {
            topic,
            key: row.key.as_deref(),
            value: row.value.as_deref(),
            timestamp: Some(row.time),
            headers: &headers,
            ..Outgoing::default()
        })
    }
}

/// The metadata of the group's committed offset for each topic; empty where there is none.
fn last_marks(consumer: &BaseConsumer<JournalContext>, topics: &[&str]) -> Result<Vec<String>, KafkaError> {
    let mut partitions = TopicPartitionList::new();
    for topic in topics {
        partitions.add_partition(topic, 0);
    }
    let committed = consumer.committed_offsets(partitions, PATIENCE)?;
    let elements = committed.elements();
    elements.iter().try_for_each(TopicPartitionListElem::error)?;
    Ok(elements.iter().map(|element| element.metadata().to_owned()).collect())
}

/// Asks one question, whose answer says what went wrong.
struct JournalContext;

impl ClientContext for JournalContext {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, line: &str) {
        config::log_line(level, facility, line);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        tracing::debug!(target: "kafka", "{error}: {reason}");
    }
}

impl ConsumerContext for JournalContext {}
