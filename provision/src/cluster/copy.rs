//! Reads the committed records of a partition, and writes them to the same partition of another topic as they are.

use std::collections::{HashMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use krafka::consumer::{AutoOffsetReset, Consumer, IsolationLevel, TopicPartition};
use krafka::error::KrafkaError;
use krafka::{ConsumerRecord, Record, TimestampType};
use sha2::{Digest as _, Sha256};
use tokio::time::Instant;

use super::{Cluster, failed};
use crate::error::Error;

const POLL: Duration = Duration::from_millis(100);

const READ: &str = "give the records of a topic";
const WRITE: &str = "take the copies of records";

/// Some offsets of a partition, which are read one after the other.
pub(crate) struct Records {
    consumer: Consumer,
    topic: String,
    partition: i32,
    end: i64,
    fetched: VecDeque<ConsumerRecord>,
    patience: Duration,
}

/// Records that are there already, each as often as it is.
#[derive(Debug, Default)]
pub(crate) struct Fingerprints(HashMap<Fingerprint, usize>);

/// What a record holds, and its time unless the broker has given it that.
type Fingerprint = ([u8; 32], Option<i64>);

impl Cluster {
    /// Begins to read these offsets of a partition.
    pub(crate) async fn records(&self, topic: &str, partition: i32, offsets: Range<i64>) -> Result<Records, Error> {
        let opened = async {
            let builder = self.kafka.consumer_without_group().metrics_push(false).enable_auto_commit(false);
            let builder =
                builder.isolation_level(IsolationLevel::ReadCommitted).auto_offset_reset(AutoOffsetReset::Earliest);
            let first = [(TopicPartition::new(topic, partition), offsets.start)];
            let consumer = builder.fetch_max_wait(POLL).initial_offsets(first).build().await?;
            consumer.assign(topic, vec![partition]).await?;
            consumer.seek(topic, partition, offsets.start).await.map(|()| consumer)
        };
        let consumer = opened.await.map_err(|error| failed(READ, error))?;
        let (topic, patience) = (topic.to_owned(), self.timeouts.call);
        Ok(Records { consumer, topic, partition, end: offsets.end, fetched: VecDeque::new(), patience })
    }

    /// Writes the next records before an offset to a topic, but for those that are `there`. Returns when brokers have them all.
    pub(crate) async fn copy(
        &self,
        (records, until): (&mut Records, i64),
        topic: &str,
        there: &mut Fingerprints,
    ) -> Result<(), Error> {
        let producer = self.kafka.producer().idempotent(true).metrics_push(false).delivery_timeout(self.timeouts.call);
        let producer = producer.build().await.map_err(|error| failed(WRITE, error))?;
        let mut sent = Vec::new();
        while let Some(record) = records.next_before(until).await? {
            if !there.take(&record) {
                sent.push(producer.enqueue(copy_of(record, topic)).await.map_err(|error| failed(WRITE, error))?);
            }
        }
        for record in sent {
            drop(record.await.map_err(|error| failed(WRITE, error))?);
        }
        producer.close().await.map_err(|error| failed(WRITE, error))
    }
}

impl Records {
    /// The offset of the next record; the end if there is none.
    pub(crate) async fn peek(&mut self) -> Result<i64, Error> {
        let (mut known, mut deadline) = (None, Instant::now() + self.patience);
        while self.fetched.is_empty() {
            // Records of aborted transactions, and the marks that end transactions, only move the position.
            let position = self.consumer.position(&self.topic, self.partition).await;
            if position.is_some_and(|position| position >= self.end) {
                return Ok(self.end);
            }
            if position != known {
                (known, deadline) = (position, Instant::now() + self.patience);
            } else if Instant::now() > deadline {
                return Err(failed(READ, KrafkaError::timeout(READ)));
            }
            self.fetched.extend(self.consumer.poll(POLL).await.map_err(|error| failed(READ, error))?);
        }
        Ok(self.fetched[0].offset.min(self.end))
    }

    /// What is left of them.
    pub(crate) async fn fingerprints(mut self) -> Result<Fingerprints, Error> {
        let mut there = Fingerprints::default();
        while let Some(record) = self.next_before(self.end).await? {
            let time = (record.timestamp_type == TimestampType::CreateTime).then_some(record.timestamp);
            *there.0.entry((digest(&record), time)).or_default() += 1;
        }
        self.close().await;
        Ok(there)
    }

    pub(crate) async fn close(self) {
        // What was read is whole, whatever becomes of the connection.
        drop(self.consumer.close().await);
    }

    async fn next_before(&mut self, offset: i64) -> Result<Option<ConsumerRecord>, Error> {
        Ok(if self.peek().await? < offset.min(self.end) { self.fetched.pop_front() } else { None })
    }
}

impl Fingerprints {
    /// Whether a copy of this record is there; each copy answers for one record.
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
    // Records of Kafka before 0.10 have no time.
    copy.timestamp = (record.timestamp >= 0).then_some(record.timestamp);
    copy
}
