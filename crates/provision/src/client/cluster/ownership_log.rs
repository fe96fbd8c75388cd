//! Reads and writes the compacted topic that stores ownership records, run records and throttle records.
//!
//! This module handles only keys and values; the module that defines a kind of record parses it.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use krafka::__private::protocol::{
    ApiKey, FetchPartitionRequest, FetchRequest, FetchResponse, FetchTopicRequest, VersionedDecode as _,
    VersionedEncode as _,
};
use krafka::Record;
use krafka::consumer::{CompactedTable, CompactedTopicConsumer, Consumer};
use krafka::error::{ErrorCode, KrafkaError};
use krafka::producer::Producer;

use super::Cluster;
use super::errors::{ItemResponse, failed};
use super::topics::TopicToCreate;
use crate::model::error::{Error, Reason};

pub(crate) use krafka::consumer::ConsumerRecord;

/// The topic of the ownership records. Earlier releases treat this name as internal to Kafka, and ignore it.
pub const CLAIMS_TOPIC: &str = topology::ir::Topic::OWNERSHIP_RECORDS;

/// The replication factor of the topic, if the cluster has enough brokers.
const REPLICATION_FACTOR: u32 = 3;

/// How long to wait until the new topic has a leader.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_TIMEOUT: Duration = Duration::from_millis(500);

/// The timestamp with which `ListOffsets` returns the end offset.
const LATEST: i64 = -1;

/// A version of Fetch that names topics, and that Kafka supports from 2.3 on.
const FETCH_VERSION: i16 = 11;

/// The key and the value of a record. A value of `None` is a tombstone.
pub(crate) type LogEntry = (Vec<u8>, Option<Vec<u8>>);

/// A consumer of the ownership topic, with the latest value of each key.
pub(crate) struct LogReader {
    consumer: Consumer,
    table: CompactedTable,
}

/// A producer for the ownership topic.
pub(crate) struct LogWriter {
    producer: Producer,
}

impl Cluster {
    /// Whether the ownership topic exists and this principal may describe it.
    pub(crate) fn has_ownership_log(&self) -> bool {
        krafka::__private::kafka_metadata(&self.kafka).topic_arc(CLAIMS_TOPIC).is_some()
    }

    /// Reads the whole topic, and keeps the consumer open for further records.
    pub(crate) async fn log_reader(&self) -> Result<LogReader, KrafkaError> {
        let mut table = CompactedTable::new();
        let consumer = self.scan(|records| table.ingest(records)).await?;
        Ok(LogReader { consumer, table })
    }

    /// Calls `visit` with all records of the topic in order, and returns the consumer, which the caller must close.
    ///
    /// Retaining a key or a value without copying it keeps its whole fetch response in memory.
    pub(crate) async fn scan(&self, visit: impl FnMut(&[ConsumerRecord])) -> Result<Consumer, KrafkaError> {
        // With a limit on records, the consumer discards the rest of a response and fetches it again.
        let builder =
            self.kafka.consumer_without_group().metrics_push(false).max_poll_records(-1).max_buffered_records(0);
        let (consumer, _) = CompactedTopicConsumer::from_consumer_builder(builder, CLAIMS_TOPIC).await?.into_parts();
        // The consumer retries an unauthorized fetch until its deadline, so a concurrent fetch checks for that error.
        let scanned = tokio::select! {
            scanned = read_to_end(&consumer, visit) => scanned,
            Ok(true) = self.denies_fetch() => Err(read_denied()),
            () = tokio::time::sleep(self.timeouts.call) => Err(KrafkaError::timeout(format!("reading topic {CLAIMS_TOPIC}"))),
        };
        if scanned.is_err() {
            drop(consumer.close().await);
        }
        scanned.map(|()| consumer)
    }

    /// Whether this principal lacks Read on the topic. Any broker can answer, since authorization is checked before leadership.
    async fn denies_fetch(&self) -> Result<bool, KrafkaError> {
        let mut partition = FetchPartitionRequest::default();
        // No records are wanted.
        partition.fetch_offset = i64::MAX;
        let mut topic = FetchTopicRequest::default();
        (topic.topic, topic.partitions) = (CLAIMS_TOPIC.to_owned(), vec![partition]);
        let mut request = FetchRequest::default();
        request.topics = vec![topic];
        let broker = self.any_broker().await?;
        let mut response = broker
            .send_request(ApiKey::Fetch, FETCH_VERSION, |buffer| request.encode_versioned(FETCH_VERSION, buffer))
            .await?;
        let response = FetchResponse::decode_versioned(FETCH_VERSION, &mut response)?;
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        Ok(partitions.any(|partition| partition.error_code == ErrorCode::TopicAuthorizationFailed))
    }

    /// Creates a producer with this delivery timeout. It is idempotent, because a late duplicate of a lease request
    /// would lose its position in the queue.
    pub(crate) async fn log_writer(&self, timeout: Duration) -> Result<LogWriter, KrafkaError> {
        let producer = self.kafka.producer().idempotent(true).metrics_push(false);
        Ok(LogWriter { producer: producer.delivery_timeout(timeout).build().await? })
    }

    /// Creates the ownership topic if it does not exist.
    pub(crate) async fn ensure_ownership_log(&self) -> Result<(), Error> {
        if self.has_ownership_log() {
            return Ok(());
        }
        let brokers = u32::try_from(self.broker_count()).unwrap_or(u32::MAX);
        let config = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
        let replication_factor = brokers.clamp(1, REPLICATION_FACTOR);
        let topic = TopicToCreate { name: CLAIMS_TOPIC, partitions: 1, replication_factor, config: &config };
        let action = "store the ownership records";
        let fail = |reason: Reason| Error::Cluster { action, source: Box::new(reason.clone()), reason };
        match self.create_topics(&[topic], &|_, _| {}).await.pop() {
            Some(ItemResponse::Rejected { why, .. }) => {
                return Err(fail(Reason::Authorization(format!("cannot create topic {CLAIMS_TOPIC}: {why}"))));
            }
            // The controller may still create the topic after a timeout, which happens right after it has started.
            Some(ItemResponse::Unknown { why, .. }) => {
                let topic = BTreeMap::from([(CLAIMS_TOPIC.to_owned(), 1)]);
                if !self.wait_until_usable(topic, self.timeouts.longest_request(), |_| {}).await.is_empty() {
                    return Err(fail(Reason::Other(format!("cannot create topic {CLAIMS_TOPIC}: {why}"))));
                }
            }
            // The write shows whether a topic that is hidden from this principal can be used.
            Some(ItemResponse::AlreadyExists) if !self.hidden_topics(&[CLAIMS_TOPIC]).await?.is_empty() => {}
            None => {}
            // A topic that a concurrent run has just created has no leader yet either.
            Some(ItemResponse::Done | ItemResponse::AlreadyExists) => {
                let topic = BTreeMap::from([(CLAIMS_TOPIC.to_owned(), 1)]);
                self.wait_until_usable(topic, PROPAGATION_TIMEOUT, |_| {}).await;
            }
        }
        Ok(())
    }

    /// Writes records with a temporary producer, after creating the topic if necessary. `action` is for the error.
    pub(crate) async fn append(&self, entries: Vec<LogEntry>, action: &'static str) -> Result<(), Error> {
        self.ensure_ownership_log().await?;
        let written = async {
            let writer = self.log_writer(self.timeouts.call).await?;
            writer.write(entries).await?;
            writer.close().await
        };
        written.await.map_err(|error| failed(action, error))
    }
}

impl LogReader {
    pub(crate) fn table(&self) -> &CompactedTable {
        &self.table
    }

    /// Reads new records, waiting briefly if there are none.
    pub(crate) async fn poll(&mut self) -> Result<(), KrafkaError> {
        self.table.ingest(&self.consumer.poll(POLL_TIMEOUT).await?);
        Ok(())
    }

    pub(crate) async fn close(self) {
        // A failure to close does not affect the records that were read.
        drop(self.consumer.close().await);
    }
}

impl LogWriter {
    /// Writes records in order, and returns the offset of the last one.
    pub(crate) async fn write(&self, entries: Vec<LogEntry>) -> Result<i64, KrafkaError> {
        let mut sent = Vec::with_capacity(entries.len());
        for (key, value) in entries {
            let record = match value {
                Some(value) => Record::new(CLAIMS_TOPIC, value).key(key),
                None => Record::tombstone(CLAIMS_TOPIC, key),
            };
            sent.push(self.producer.enqueue(record.partition(0)).await?);
        }
        let mut last = -1;
        for record in sent {
            last = record.await?.offset;
        }
        Ok(last)
    }

    pub(crate) async fn close(self) -> Result<(), KrafkaError> {
        self.producer.close().await
    }
}

/// Calls `visit` with the records up to the current end offset.
async fn read_to_end(consumer: &Consumer, mut visit: impl FnMut(&[ConsumerRecord])) -> Result<(), KrafkaError> {
    for (partition, end) in consumer.offsets_for_times_for_topic(CLAIMS_TOPIC, LATEST).await? {
        let end = end?;
        while consumer.position(CLAIMS_TOPIC, partition).await.unwrap_or(0) < end {
            visit(&consumer.poll(POLL_TIMEOUT).await?);
        }
    }
    Ok(())
}

/// The current time in epoch milliseconds.
pub(crate) fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

pub(crate) fn read_denied() -> KrafkaError {
    KrafkaError::broker(
        ErrorCode::TopicAuthorizationFailed,
        format!("this principal is not authorized to read topic {CLAIMS_TOPIC}"),
    )
}

/// Whether the error means that this principal may not access the ownership topic.
pub(crate) fn is_unauthorized(error: &KrafkaError) -> bool {
    matches!(error, KrafkaError::Broker { code: ErrorCode::TopicAuthorizationFailed, .. })
}
