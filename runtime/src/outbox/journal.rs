//! The relay's Kafka transactions: the records, and a mark that proves they were produced.
//!
//! The mark is stored as offset metadata of a dedicated consumer group that never has members. All relays of an outbox
//! share one transactional id, so a new relay ends the open transaction of its predecessor and fences it.
//!
//! An offset must be committed for some topic. The mark includes that topic's name, because the next version of the
//! service may reorder or remove topics, and must still find the offset.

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

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

const MARK_SEPARATOR: char = '@';

/// Produces rows and commits their mark, in Kafka transactions.
pub(super) struct Journal {
    atomic: TransactionWriter,
    group: &'static str,
    /// The mark is committed for partition 0 of this topic.
    topic: &'static str,
}

/// How the records of a transaction are batched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Batches {
    /// The producer's normal batching.
    Full,
    /// One record per batch. Brokers reject whole batches without identifying the record.
    Single,
}

/// Why rows were not written.
#[derive(Debug)]
pub(super) enum Unwritten {
    /// The row at this index was rejected.
    Refused(usize, SendError),
    /// A row was rejected, but it is not known which. Retry with single-record batches to find it.
    Some,
    /// The journal is unusable and must be reopened.
    Over(String),
}

impl From<TransactionError> for Unwritten {
    fn from(error: TransactionError) -> Self {
        Self::Over(error.reason)
    }
}

impl Journal {
    /// Ends the previous relay's open transaction, and fences that relay.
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

    /// Whether the journal must be reopened before its next transaction, to fence a request that is still in flight.
    pub(super) fn needs_new_epoch(&self) -> bool {
        self.atomic.needs_new_epoch()
    }

    /// Builds the mark for the next transaction from a unique id.
    pub(super) fn mark(&self, unique: &str) -> String {
        format!("{unique}{MARK_SEPARATOR}{}", self.topic)
    }

    /// Whether the transaction with this mark was committed.
    pub(super) fn has_committed(&self, mark: &str, service: &Service, encoder: &Encoder) -> Result<bool, String> {
        let topics: Vec<&str> = match mark.split_once(MARK_SEPARATOR) {
            Some((_, topic)) => vec![topic],
            // A mark of format 1 names no topic. It was committed for the service's first topic at that time.
            None => encoder.topics().iter().map(|schemas| schemas.topic).collect(),
        };
        let marks = block_in_place(|| {
            let consumer = config::consumer_config(service, self.group).create_with_context(JournalContext)?;
            last_marks(&consumer, &topics)
        });
        let marks = marks.map_err(|error| {
            format!("cannot read the committed offset of group `{}` for `{}`: {error}", self.group, topics.join("`, `"))
        })?;
        Ok(!mark.is_empty() && marks.iter().any(|committed| committed == mark))
    }

    /// Writes rows and their mark atomically. Blocks.
    pub(super) fn write(&self, rows: &[Row], encoder: &Encoder, mark: &str, batches: Batches) -> Result<(), Unwritten> {
        self.atomic.open()?;
        if let Err((index, error)) = self.write_all(rows, encoder, batches) {
            self.atomic.abort()?;
            return Err(match error {
                SendError::TimedOut { .. } => Unwritten::Over(error.to_string()),
                _ if batches == Batches::Full => Unwritten::Some,
                SendError::Refused { .. } | SendError::UndeclaredTopic { .. } => Unwritten::Refused(index, error),
                _ => Unwritten::Over(error.to_string()),
            });
        }
        let group = GroupMetadata::without_members(self.group);
        Ok(self.atomic.commit(&[(self.topic, 0, 0)], mark, &group)?)
    }

    /// Waits until every row is acknowledged or has failed. Returns the first error, with the index at which it was
    /// seen.
    fn write_all(&self, rows: &[Row], encoder: &Encoder, batches: Batches) -> Result<(), (usize, SendError)> {
        for (index, row) in rows.iter().enumerate() {
            let written = encoder.number(&row.topic).and_then(|topic| self.write_one(row, topic));
            let written = written.and_then(|()| if batches == Batches::Single { self.atomic.flush() } else { Ok(()) });
            written.map_err(|error| (index, error))?;
        }
        self.atomic.flush().map_err(|error| (rows.len(), error))
    }

    fn write_one(&self, row: &Row, topic: usize) -> Result<(), SendError> {
        let unreadable = |reason| SendError::Refused { topic: row.topic.clone(), reason };
        let headers = row.headers().map_err(unreadable)?;
        let headers: Vec<_> = headers.iter().map(|(name, value)| (name.as_bytes(), Some(&**value))).collect();
        self.atomic.producer.write_blocking(&Outgoing {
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
    let committed = consumer.committed_offsets(partitions, REQUEST_TIMEOUT)?;
    let elements = committed.elements();
    elements.iter().try_for_each(TopicPartitionListElem::error)?;
    Ok(elements.iter().map(|element| element.metadata().to_owned()).collect())
}

/// Logs client errors at debug level only, because the result of the single request reports them.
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
