//! Sending records: the handle that handlers and services use, and the service that only produces.
//!
//! The client is idempotent: within one process a record is written once and in order per partition, whatever
//! connections break meanwhile. Keys are partitioned by murmur2 like the Java client's, so that topics written from
//! both sides can be joined.
//!
//! * `queueing`: a record on its way into the client's queue.
//! * `delivery`: what becomes of a record that was handed to the client.
//! * `acks`, `lost`: the acknowledgements of records that nobody waits for one by one.
//! * `buffer`: the records of a transaction until it is written.
//! * `limits`: which records a topic may refuse. `probe` asks the broker.
//! * `broadcast`: control records that end a transaction.
//! * `atomic`: transactions that somebody waits for one by one.
//! * `transactor`: what both are written with.
//! * `target`: a cluster, or the memory of a test.
//! * `client`: the client, what it calls back, and the records of refused batches.

pub(crate) mod acks;
pub(crate) mod atomic;
pub(crate) mod broadcast;
pub(crate) mod buffer;
pub(crate) mod client;
pub(crate) mod delivery;
pub(crate) mod limits;
mod lost;
pub(crate) mod probe;
mod queueing;
pub(crate) mod target;
pub(crate) mod transactor;

use std::any::Any;
use std::fmt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_core::Stream;
use rdkafka::ClientConfig;
use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::oneshot;

use super::config::{self, TopicState};
use crate::librdkafka::{Outgoing, Receipt, Refused};
use crate::record::error::SendError;
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Format, Presence};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::{Service, ServiceError};
use client::ProducerClient;
use delivery::Ticket;
use target::{MemorySink, Target};

#[cfg(test)]
pub(crate) use acks::{AckBatch, AckRegistry};
pub(crate) use acks::{AckTracker, MAX_RECORDS};
pub(crate) use atomic::TransactionWriter;
pub(crate) use broadcast::Broadcast;
pub(crate) use broadcast::BroadcastContent;
pub(crate) use buffer::RecordBuffer;
pub use delivery::Delivery;
pub use queueing::{Payload, Queueing};

/// How long one wait for the acknowledgement of all records blocks its thread.
const FLUSH: Duration = Duration::from_secs(1);

/// What a batch with one record has beside that record's key, value and headers, at most.
const BATCH_OVERHEAD: usize = 128;

/// Sends records; cheap to clone, usable from any task.
#[derive(Clone)]
pub struct Producer {
    pub(crate) shared: Arc<Shared>,
}

/// A client that travels with a producer, and that the producer knows nothing of.
pub(crate) type Extension = Arc<dyn Any + Send + Sync>;

pub(crate) struct Shared {
    pub(crate) client: Target,
    pub(crate) topics: Vec<TopicSchemas>,
    /// `max.message.bytes` of the topic that takes the largest records.
    largest: usize,
    /// Whether records are kept for transactions.
    is_transactional: bool,
    /// Clients that higher layers attach, such as those that send commands.
    extensions: Vec<Extension>,
}

impl Producer {
    pub(crate) fn connect(
        config: &ClientConfig,
        topics: &[TopicSchemas],
        service: &Service,
    ) -> Result<Self, ServiceError> {
        let names: Vec<&'static str> = topics.iter().map(|schemas| schemas.topic).collect();
        let client = ProducerClient::connect(config, &names, service)?;
        let largest = config.get("message.max.bytes").and_then(|bytes| bytes.parse().ok()).unwrap_or(usize::MAX);
        let is_transactional = config.get("transactional.id").is_some();
        Ok(Self::of(Target::Cluster(client), topics, largest, is_transactional))
    }

    /// One that keeps what is written.
    pub(crate) fn in_memory(topics: &[TopicSchemas]) -> Self {
        let client = Target::Memory(MemorySink::of(topics));
        Self::of(client, topics, config::largest_record(topics) as usize, false)
    }

    /// One that writes transactions with the clients that `connect` makes.
    #[cfg(test)]
    pub(crate) fn in_model(topics: &[TopicSchemas], connect: target::Connect) -> Self {
        let client = Target::Memory(MemorySink::of(topics).with(connect));
        Self::of(client, topics, config::largest_record(topics) as usize, true)
    }

    /// A record was written and then given up.
    #[cfg(test)]
    pub(crate) fn lose(&self, topic: &str) {
        self.shared.client.lost().add(SendError::Closed { topic: topic.to_owned() });
    }

    /// The model has written to a partition up to this offset.
    #[cfg(test)]
    pub(crate) fn reach(&self, topic: &'static str, partition: i32, end: i64) {
        if let (Target::Memory(memory), Ok(topic)) = (&self.shared.client, self.number(topic)) {
            memory.reach(topic, partition, end);
        }
    }

    fn of(client: Target, topics: &[TopicSchemas], largest: usize, is_transactional: bool) -> Self {
        let shared = Shared { client, topics: topics.to_vec(), largest, is_transactional, extensions: Vec::new() };
        Self { shared: Arc::new(shared) }
    }

    /// Attaches extensions. It has no effect once the producer has been cloned.
    pub(crate) fn with_extensions(mut self, extensions: Vec<Extension>) -> Self {
        if let Some(shared) = Arc::get_mut(&mut self.shared) {
            shared.extensions = extensions;
        }
        self
    }

    /// The attached extensions of one type.
    pub(crate) fn extensions<T: Any + Send + Sync>(&self) -> impl Iterator<Item = Arc<T>> {
        self.shared.extensions.iter().filter_map(|extension| Arc::clone(extension).downcast().ok())
    }

    /// What was written since this was last asked, if it is kept.
    pub(crate) fn take_written(&self) -> Vec<(&'static str, OwnedRecord)> {
        let Target::Memory(memory) = &self.shared.client else { return Vec::new() };
        let written = memory.take().into_iter();
        written.map(|(topic, record)| (self.shared.topics[topic].topic, record)).collect()
    }

    /// Puts one record into the client's queue, and resolves when it is there: the way to send many records.
    ///
    /// Records of one key keep the order in which they were queued. When the queue is full (50,000 records or 32 MiB) it
    /// waits for room. A record that cannot be written afterwards is reported by the next call, by [`flush`](Self::flush),
    /// or by the exit code of the service. Headers, a timestamp and a partition can be given before `.await`.
    pub fn queue<'a, K: Format, V: Format>(
        &'a self,
        topic: &Topic<K, V>,
        key: Payload<'a, K>,
        value: Payload<'a, V>,
    ) -> Queueing<'a, K, V> {
        Queueing::new(self, *topic, key, value)
    }

    /// Queues each record of an iterator, as [`queue`](Self::queue) does.
    ///
    /// # Errors
    ///
    /// As `queue`; the records before are queued, the others are not.
    pub async fn queue_all<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        records: impl IntoIterator<Item = (K::Value, V::Value)>,
    ) -> Result<(), SendError> {
        for (key, value) in records {
            self.queue(topic, Payload::Given(key), Payload::Given(value)).await?;
        }
        Ok(())
    }

    /// Queues each record of a stream as it comes, as [`queue`](Self::queue) does.
    ///
    /// # Errors
    ///
    /// As [`queue_all`](Self::queue_all).
    pub async fn queue_stream<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        records: impl Stream<Item = (K::Value, V::Value)>,
    ) -> Result<(), SendError> {
        let mut records = pin!(records);
        while let Some((key, value)) = poll_fn(|context| records.as_mut().poll_next(context)).await {
            self.queue(topic, Payload::Given(key), Payload::Given(value)).await?;
        }
        Ok(())
    }

    /// Waits until all that was queued is written, or until the first error.
    ///
    /// # Errors
    ///
    /// When queued records were not written, and no call has said so yet.
    pub async fn flush(&self) -> Result<(), SendError> {
        loop {
            let shared = Arc::clone(&self.shared);
            let is_empty = tokio::task::spawn_blocking(move || shared.client.flush(FLUSH).is_ok()).await;
            self.report_lost()?;
            // The task fails only when the runtime ends, and the service flushes once more then.
            if is_empty.unwrap_or(true) {
                return Ok(());
            }
        }
    }

    /// Sends one record and resolves when all in-sync replicas have it.
    ///
    /// Records of one key keep the order in which their `send` was first polled. When the client's queue is full
    /// (50,000 records or 32 MiB) it waits for room. Dropping the future before it resolves does not take the record
    /// back. Awaiting one after the other costs a round trip each: to send many, use [`queue`](Self::queue).
    pub async fn send<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<Delivery, SendError> {
        let mut bytes = Vec::new();
        let (number, key, value) = self.encode(topic, key, value, &mut bytes)?;
        let record = Outgoing { topic: number, key: key.of(&bytes), value: value.of(&bytes), ..Outgoing::default() };
        self.deliver(&record).await
    }

    /// Writes one record, and resolves when all in-sync replicas have it.
    pub(crate) async fn deliver(&self, record: &Outgoing<'_>) -> Result<Delivery, SendError> {
        let (sender, receiver) = oneshot::channel();
        self.write(record, Receipt::Ticket(Box::new(sender))).await?;
        let closed = || SendError::Closed { topic: self.shared.topics[record.topic].topic.to_owned() };
        receiver.await.unwrap_or_else(|_| Err(closed()))
    }

    /// Appends the bytes of key and value to `out`. Tells the number of the topic, and where the bytes are.
    pub(crate) fn encode<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
        out: &mut Vec<u8>,
    ) -> Result<(usize, Span, Span), SendError> {
        let number = self.number(topic.name())?;
        let schemas = &self.shared.topics[number];
        let key = Span::written(out, |out| K::encode(key, &schemas.key, out));
        let value = Span::written(out, |out| V::encode(value, &schemas.value, out));
        Ok((number, key, value))
    }

    /// Hands over a record that `tally` waits for, and waits while the client's queue is full.
    ///
    /// In a service with transactions it is kept for the next one.
    pub(crate) async fn write_for(&self, record: &Outgoing<'_>, acks: &mut AckTracker) -> Result<(), SendError> {
        if record.bytes() > self.room() {
            return Err(self.shared.client.refused_at_once(record.topic, RDKafkaErrorCode::MessageSizeTooLarge));
        }
        let record = &Outgoing {
            partition: record.partition.or_else(|| self.shared.topics[record.topic].partitioning.partition(record.key)),
            ..*record
        };
        if self.shared.is_transactional {
            acks.keep(record);
            return Ok(());
        }
        let receipt = acks.count(self.shared.client.ack_registry());
        let written = self.write(record, Receipt::Number(receipt)).await;
        if written.is_err() {
            acks.take_back();
        }
        written
    }

    /// How many bytes a record has at most.
    pub(crate) fn room(&self) -> usize {
        self.shared.largest.saturating_sub(BATCH_OVERHEAD)
    }

    /// Hands a record to the client, waiting while its queue is full.
    pub(crate) async fn write(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) -> Result<(), SendError> {
        let mut receipt = receipt;
        while let Err(back) = self.try_write(record, receipt)? {
            receipt = back;
            self.shared.client.room().await;
        }
        Ok(())
    }

    /// Hands a record to the client. If its queue is full, the receipt comes back.
    pub(crate) fn try_write(
        &self,
        record: &Outgoing<'_>,
        receipt: Receipt<Ticket>,
    ) -> Result<Result<(), Receipt<Ticket>>, SendError> {
        match self.shared.client.write(record, receipt) {
            Ok(()) => Ok(Ok(())),
            Err(Refused { code: RDKafkaErrorCode::QueueFull, receipt }) => Ok(Err(receipt)),
            Err(Refused { code, .. }) => Err(self.shared.client.refused_at_once(record.topic, code)),
        }
    }

    /// Says what has become of queued records that nobody waited for, once.
    pub(crate) fn report_lost(&self) -> Result<(), SendError> {
        match self.shared.client.lost().take() {
            None => Ok(()),
            Some((records, first)) => Err(SendError::Lost { records, first: Box::new(first) }),
        }
    }

    /// Waits until everything sent was acknowledged or refused, at most until `deadline`. Blocks.
    pub(crate) fn finish(&self, deadline: Duration) -> Result<(), ServiceError> {
        self.shared.client.flush(deadline)?;
        self.report_lost().map_err(ServiceError::Lost)
    }

    /// Waits until the cluster knows all topics that this producer sends to.
    pub(crate) async fn await_topics(&self, service: &Service) -> Result<(), ServiceError> {
        let names: Vec<&'static str> = self.shared.topics.iter().map(|schemas| schemas.topic).collect();
        let producer = self.clone();
        config::await_topics(service, names, move |topic| producer.topic_state(topic)).await
    }

    /// Whether a topic can be written to. One with pinned schema ids needs its number of partitions first.
    fn topic_state(&self, topic: &str) -> TopicState {
        let count = match self.shared.client.partition_count(topic) {
            Ok(count) => count,
            Err(reason) => return TopicState::Unknown(reason),
        };
        let of_topic = self.shared.topics.iter().filter(|schemas| schemas.topic == topic);
        for schemas in of_topic.filter(|schemas| schemas.partitioning.is_pinned()) {
            schemas.partitioning.set_partitions(count);
        }
        TopicState::Exists
    }

    /// The offset behind the last record that this producer has written to a partition since this was last called.
    pub(crate) fn take_end(&self, topic: &'static str, partition: i32) -> Option<i64> {
        self.shared.client.take_end(self.number(topic).ok()?, partition)
    }

    /// The partition, among `count`, to which a record with this key is written on a cluster.
    pub(crate) fn partition_of(&self, topic: &str, key: &[u8], count: i32) -> i32 {
        match self.shared.topics.iter().find(|schemas| schemas.topic == topic) {
            Some(schemas) => schemas.partitioning.partition_among(key, count),
            None => crate::librdkafka::partitions::partition_of(key, count),
        }
    }

    /// The number by which the client knows a topic.
    pub(crate) fn number(&self, topic: &'static str) -> Result<usize, SendError> {
        let number = self.shared.topics.iter().position(|schemas| schemas.topic == topic);
        number.ok_or_else(|| SendError::UndeclaredTopic { topic: topic.to_owned() })
    }
}

impl fmt::Debug for Producer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let topics: Vec<&str> = self.shared.topics.iter().map(|schemas| schemas.topic).collect();
        f.debug_struct("Producer").field("topics", &topics).finish_non_exhaustive()
    }
}

/// Where in a buffer the bytes of a key or value are; null has no place.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span(Option<(usize, usize)>);

impl Span {
    pub(crate) fn copied(out: &mut Vec<u8>, bytes: Option<&[u8]>) -> Self {
        Self::written(out, |out| match bytes {
            None => Presence::Null,
            Some(bytes) => {
                out.extend_from_slice(bytes);
                Presence::Bytes
            }
        })
    }

    pub(crate) fn written(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>) -> Presence) -> Self {
        let start = out.len();
        match write(out) {
            Presence::Null => Self(None),
            Presence::Bytes => Self(Some((start, out.len()))),
        }
    }

    pub(crate) fn of(self, buffer: &[u8]) -> Option<&[u8]> {
        self.0.and_then(|(start, end)| buffer.get(start..end))
    }
}
