//! Reads the committed records of a partition, and writes them unchanged to the same partition of another topic.
//!
//! The client does not expose the codec of the source batches. Copies are compressed with gzip, the strongest codec
//! that it encodes, because `max.message.bytes` applies to compressed batches.

use std::collections::{HashMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use krafka::consumer::{AutoOffsetReset, Consumer, IsolationLevel, TopicPartition};
use krafka::error::{ErrorCode, KrafkaError};
use krafka::producer::Producer;
use krafka::{Compression, ConsumerRecord, Record, TimestampType};
use sha2::{Digest as _, Sha256};
use tokio::time::Instant;

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::model::error::{Error, Reason};
use crate::resource::topic::model::ObservedTopic;

const POLL_TIMEOUT: Duration = Duration::from_millis(100);
const READ: &str = "return the records of a topic";
const WRITE: &str = "accept the copied records";

/// The largest uncompressed size of a batch of copies.
const BATCH_BYTES: usize = 512 * 1024;

/// The producer's buffer, which must hold the largest record uncompressed.
const BUFFER_BYTES: usize = 128 * 1024 * 1024;

/// The topic that copies are written to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Destination<'a> {
    topic: &'a str,
    /// A batch of this uncompressed size fits `max.message.bytes` even if it does not compress.
    batch_bytes: usize,
}

/// Reads a range of offsets of one partition in order.
pub(crate) struct Records {
    consumer: Consumer,
    topic: String,
    partition: i32,
    end: i64,
    fetched: VecDeque<ConsumerRecord>,
    timeout: Duration,
}

/// The records that the destination already has, with the number of occurrences of each.
#[derive(Debug, Default)]
pub(crate) struct Fingerprints(HashMap<Fingerprint, usize>);

/// A hash of the key, value and headers of a record, and its timestamp unless the broker assigned it.
type Fingerprint = ([u8; 32], Option<i64>);

impl<'a> Destination<'a> {
    pub(crate) fn new(topic: &'a str, seen: Option<&ObservedTopic>) -> Self {
        let key = "max.message.bytes";
        let limit = seen.and_then(|seen| seen.config.get(key).or(seen.defaults.get(key))?.parse::<usize>().ok());
        Self { topic, batch_bytes: limit.map_or(BATCH_BYTES, |limit| (limit / 2).clamp(1, BATCH_BYTES)) }
    }
}

impl Cluster {
    /// Starts reading a range of offsets of a partition.
    pub(crate) async fn records(&self, topic: &str, partition: i32, offsets: Range<i64>) -> Result<Records, Error> {
        let opened = async {
            let builder = self.kafka.consumer_without_group().metrics_push(false).enable_auto_commit(false);
            let builder =
                builder.isolation_level(IsolationLevel::ReadCommitted).auto_offset_reset(AutoOffsetReset::Earliest);
            // With a limit on records, the consumer discards the rest of a response and fetches it again.
            let builder = builder.max_poll_records(-1).max_buffered_records(0);
            let first = [(TopicPartition::new(topic, partition), offsets.start)];
            let consumer = builder.fetch_max_wait(POLL_TIMEOUT).initial_offsets(first).build().await?;
            consumer.assign(topic, vec![partition]).await?;
            consumer.seek(topic, partition, offsets.start).await.map(|()| consumer)
        };
        let consumer = opened.await.map_err(|error| failed(READ, error))?;
        let (topic, timeout) = (topic.to_owned(), self.timeouts.call);
        Ok(Records { consumer, topic, partition, end: offsets.end, fetched: VecDeque::new(), timeout })
    }

    /// Copies the records before offset `until`, except those in `existing`. Returns once the brokers have acknowledged
    /// all of them.
    pub(crate) async fn copy(
        &self,
        (records, until): (&mut Records, i64),
        destination: Destination<'_>,
        existing: &mut Fingerprints,
    ) -> Result<(), Error> {
        let fail = |error| failed(WRITE, error);
        let producer = self.copier(destination, Compression::Gzip).await?;
        let mut sent = Vec::new();
        while let Some(record) = records.next_before(until).await? {
            if existing.take(&record) {
                continue;
            }
            if size(&record) <= destination.batch_bytes {
                sent.push(producer.enqueue(copy_of(record, destination.topic)).await.map_err(fail)?);
                continue;
            }
            // A record that may be rejected is sent alone: if later ones overtook it, a rerun would reorder them.
            for earlier in sent.drain(..) {
                drop(earlier.await.map_err(fail)?);
            }
            self.copy_large(&producer, record, destination).await?;
        }
        for record in sent {
            drop(record.await.map_err(fail)?);
        }
        producer.close().await.map_err(fail)
    }

    async fn copy_large(
        &self,
        gzip: &Producer,
        record: ConsumerRecord,
        destination: Destination<'_>,
    ) -> Result<(), Error> {
        let (offset, partition, bytes, topic) = (record.offset, record.partition, size(&record), destination.topic);
        let is_too_large = |error: &KrafkaError| {
            matches!(
                error,
                KrafkaError::Broker { code: ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge, .. }
            )
        };
        let mut written = async { gzip.enqueue(copy_of(record.clone(), topic)).await?.await }.await;
        if written.as_ref().is_err_and(is_too_large) {
            // Compression adds a few bytes to a record that does not compress.
            let plain = self.copier(destination, Compression::None).await?;
            written = async { plain.enqueue(copy_of(record, topic)).await?.await }.await;
            drop(plain.close().await);
        }
        written.map(drop).map_err(|error| {
            if !is_too_large(&error) {
                return failed(WRITE, error);
            }
            let reason = Reason::Other(format!(
                "the record at offset {offset} of partition {partition} has {bytes} bytes and exceeds `max.message.bytes` of \
                 `{topic}`, even with gzip; raise that setting and apply again"
            ));
            Error::Cluster { action: WRITE, reason, source: Box::new(error) }
        })
    }

    async fn copier(&self, destination: Destination<'_>, compression: Compression) -> Result<Producer, Error> {
        let producer = self.kafka.producer().idempotent(true).metrics_push(false).delivery_timeout(self.timeouts.call);
        let producer =
            producer.compression(compression).batch_size(destination.batch_bytes).buffer_memory(BUFFER_BYTES);
        producer.build().await.map_err(|error| failed(WRITE, error))
    }
}

impl Records {
    /// The offset of the next record, or the end of the range if there is none.
    pub(super) async fn peek(&mut self) -> Result<i64, Error> {
        let (mut known, mut deadline) = (None, Instant::now() + self.timeout);
        while self.fetched.is_empty() {
            // Aborted records and transaction markers advance the position without being returned.
            let position = self.consumer.position(&self.topic, self.partition).await;
            if position.is_some_and(|position| position >= self.end) {
                return Ok(self.end);
            }
            if position != known {
                (known, deadline) = (position, Instant::now() + self.timeout);
            } else if Instant::now() > deadline {
                return Err(failed(READ, KrafkaError::timeout(READ)));
            }
            self.fetched.extend(self.consumer.poll(POLL_TIMEOUT).await.map_err(|error| failed(READ, error))?);
        }
        Ok(self.fetched[0].offset.min(self.end))
    }

    /// Reads the remaining records, and returns their fingerprints.
    pub(super) async fn fingerprints(mut self) -> Result<Fingerprints, Error> {
        let mut existing = Fingerprints::default();
        while let Some(record) = self.next_before(self.end).await? {
            let time = (record.timestamp_type == TimestampType::CreateTime).then_some(record.timestamp);
            *existing.0.entry((digest(&record), time)).or_default() += 1;
        }
        self.close().await;
        Ok(existing)
    }

    pub(crate) async fn close(self) {
        // A failure to close does not affect the records that were read.
        drop(self.consumer.close().await);
    }

    pub(crate) async fn next_before(&mut self, offset: i64) -> Result<Option<ConsumerRecord>, Error> {
        Ok(if self.peek().await? < offset.min(self.end) { self.fetched.pop_front() } else { None })
    }
}

impl Fingerprints {
    /// Whether a copy of this record exists. Each copy matches only one record.
    fn take(&mut self, record: &ConsumerRecord) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let digest = digest(record);
        [Some(record.timestamp), None].into_iter().any(|time| {
            let count = self.0.get_mut(&(digest, time)).filter(|count| **count > 0);
            count.map(|count| *count -= 1).is_some()
        })
    }
}

fn size(record: &ConsumerRecord) -> usize {
    let length = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers: usize = record.headers.iter().map(|(name, value)| name.len() + length(value)).sum();
    length(&record.key) + length(&record.value) + headers
}

fn digest(record: &ConsumerRecord) -> [u8; 32] {
    let headers = record.headers.iter().flat_map(|(name, value)| [Some(name.as_bytes()), value.as_deref()]);
    let mut hash = Sha256::new();
    for part in [record.key.as_deref(), record.value.as_deref()].into_iter().chain(headers) {
        hash.update(part.map_or(0, |bytes| bytes.len() + 1).to_be_bytes());
        hash.update(part.unwrap_or_default());
    }
    hash.finalize().into()
}

fn copy_of(record: ConsumerRecord, topic: &str) -> Record {
    let mut copy = Record::new(topic, Bytes::new()).partition(record.partition);
    (copy.key, copy.value, copy.headers) = (record.key, record.value, record.headers);
    // Records written by Kafka before 0.10 have no timestamp.
    copy.timestamp = (record.timestamp >= 0).then_some(record.timestamp);
    copy
}
