//! The producer that handlers and services send records with.
//!
//! The client is idempotent: within one process a record is written once and in order per partition, even if
//! connections fail. Keys are partitioned by murmur2, as in the Java client, unless their topic has another
//! partitioner.
//!
//! * `methods`: the calls that user code sends records with.
//! * `sending`: the builder of a record. `queueing`: the future that enqueues it. `startup`: waits for a connection.
//! * `encoded`: the position of an encoded key or value.
//! * `delivery`: the result of sending a record.
//! * `flush`, `queued`, `lost`: flushing, what a flush waits for, and which calls report a failure.
//! * `acks`: the acknowledgements of a task's output. `ack_watch` reports those that are overdue.
//! * `buffer`: holds the records of a transaction until it is written.
//! * `limits`: predicts which records a topic rejects. `probe` asks the broker.
//! * `packing`, `format_gate`: which topics and partitions get packs of many records.
//! * `broadcast`: control records that end a transaction.
//! * `spans`: the OpenTelemetry span of a record.
//! * `atomic`: synchronous transactions.
//! * `transactor`: the interface of a transactional client.
//! * `progress`: flushes a transaction, and notices that it needs a longer timeout.
//! * `partitioner`, `gate`, `pipeline`: several requests in flight, without transactions.
//! * `target`: the destination of records, which is a cluster or a test's in-memory sink.
//! * `client`: the librdkafka client, its callbacks, and the resending of rejected batches.

mod ack_watch;
pub(crate) mod acks;
pub(crate) mod atomic;
pub(crate) mod broadcast;
pub(crate) mod buffer;
pub(crate) mod client;
pub(crate) mod delivery;
mod encoded;
mod gate;
pub(crate) mod limits;
mod lost;
mod methods;
mod flush;
pub(crate) mod format_gate;
pub(crate) mod packing;
mod partitioner;
mod pipeline;
pub(crate) mod probe;
mod progress;
mod queued;
mod queueing;
mod sending;
#[cfg(feature = "opentelemetry")]
mod spans;
pub(crate) mod startup;
pub(crate) mod target;
pub(crate) mod transactor;

use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};

use auth::kafka::ClientConfig;
use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::oneshot;

use super::config::{self, TopicState};
use crate::librdkafka::{Outgoing, Receipt, Refused};
use crate::record::error::SendError;
use crate::record::owned::OwnedRecord;
use crate::schema::constant_headers::ConstantHeader;
use crate::schema::format::Format;
use crate::schema::topic::{Partitioner, Topic};
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::embed::ServiceHandle;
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
pub(crate) use encoded::Span;
pub use queueing::{Payload, Queueing};
pub use sending::Sending;

/// The maximum size of a single-record batch, excluding the record's key, value and headers.
const BATCH_OVERHEAD: usize = 128;

/// Sends records to Kafka. It is cheap to clone, and can be used from any task.
#[derive(Clone)]
pub struct Producer {
    pub(crate) shared: Arc<Shared>,
    /// Only the clones of user code have these.
    service: Option<ServiceHandle>,
    startup: Option<Arc<startup::Startup>>,
}

/// A client that a higher layer attaches to a producer. The producer does not know its type.
pub(crate) type Extension = Arc<dyn Any + Send + Sync>;

pub(crate) struct Shared {
    pub(crate) client: Target,
    pub(crate) topics: Vec<TopicSchemas>,
    /// The partition count of each topic, as the cluster reported it at startup. An in-memory producer defaults to 1.
    partition_counts: Vec<AtomicI32>,
    packing: packing::Packing,
    /// The largest `max.message.bytes` among the topics.
    max_message_bytes: usize,
    /// Whether records are buffered for transactions.
    pub(crate) is_transactional: bool,
    /// Whether the last flush has begun.
    is_closed: AtomicBool,
    /// Held by the one thread that flushes the client on behalf of all waiting flushes.
    flusher: Arc<tokio::sync::Mutex<()>>,
    /// Clients that higher layers attach, such as those that send commands.
    extensions: Vec<Extension>,
    /// `None` if records are not traced.
    #[cfg(feature = "opentelemetry")]
    tracer: Option<crate::service::telemetry::tracer::Tracer>,
}

impl Producer {
    pub(crate) fn connect(
        config: &ClientConfig,
        topics: &[TopicSchemas],
        service: &Service,
    ) -> Result<Self, ServiceError> {
        let client = ProducerClient::connect(config, topics, service)?;
        let max_message_bytes =
            config.get("message.max.bytes").and_then(|bytes| bytes.parse().ok()).unwrap_or(usize::MAX);
        let is_transactional = config.get("transactional.id").is_some();
        let producer = Self::of(Target::Cluster(client), topics, max_message_bytes, is_transactional);
        #[cfg(feature = "opentelemetry")]
        let producer = producer.with_tracer(service.tracer.clone());
        Ok(producer)
    }

    /// A producer that stores its records in memory.
    pub(crate) fn in_memory(topics: &[TopicSchemas]) -> Self {
        let client = Target::Memory(Box::new(MemorySink::of(topics)));
        Self::of(client, topics, config::largest_record(topics) as usize, false)
    }

    /// An in-memory producer that writes transactions with the clients that `connect` creates.
    pub(crate) fn simulated(topics: &[TopicSchemas], connect: target::Connect) -> Self {
        let client = Target::Memory(Box::new(MemorySink::of(topics).with(connect)));
        Self::of(client, topics, config::largest_record(topics) as usize, true)
    }

    /// Simulates the failed delivery of a record.
    #[cfg(test)]
    pub(crate) fn lose(&self, topic: &str) {
        self.shared.client.lost().add(None, SendError::Closed { topic: topic.to_owned() });
    }

    /// Records that the simulation has written a partition up to this offset.
    #[cfg(test)]
    pub(crate) fn reach(&self, topic: &'static str, partition: i32, end: i64) {
        if let (Target::Memory(memory), Ok(topic)) = (&self.shared.client, self.number(topic)) {
            memory.reach(topic, partition, end);
        }
    }

    fn of(client: Target, topics: &[TopicSchemas], max_message_bytes: usize, is_transactional: bool) -> Self {
        let partition_counts = topics.iter().map(|_| AtomicI32::new(1)).collect();
        let shared = Shared {
            client,
            topics: topics.to_vec(),
            partition_counts,
            packing: packing::Packing::new(topics.len()),
            max_message_bytes,
            is_transactional,
            is_closed: AtomicBool::new(false),
            flusher: Arc::default(),
            extensions: Vec::new(),
            #[cfg(feature = "opentelemetry")]
            tracer: None,
        };
        Self { shared: Arc::new(shared), service: None, startup: None }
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

    /// Takes the records that an in-memory producer has written since the last call.
    pub(crate) fn take_written(&self) -> Vec<(&'static str, OwnedRecord)> {
        let Target::Memory(memory) = &self.shared.client else { return Vec::new() };
        let written = memory.take().into_iter();
        written.map(|(topic, record)| (self.shared.topics[topic].topic, record)).collect()
    }

    /// Writes one record, and resolves when all in-sync replicas have it.
    pub(crate) async fn deliver(&self, record: &Outgoing<'_>) -> Result<Delivery, SendError> {
        #[cfg(feature = "opentelemetry")]
        let (span, mut headers) = (self.send_span(record), Vec::new());
        #[cfg(feature = "opentelemetry")]
        let record = &span.inject(record, &mut headers);
        let (sender, receiver) = oneshot::channel();
        let delivery = match self.write(record, Receipt::Ticket(Box::new(sender))).await {
            Ok(()) => receiver.await.unwrap_or_else(|_| Err(self.closed(record.topic))),
            Err(error) => Err(error),
        };
        #[cfg(feature = "opentelemetry")]
        span.record_delivery(&delivery);
        delivery
    }

    /// Appends the encoded key and value to `out`. Returns the topic's index and the spans of the key and the value.
    #[inline]
    pub(crate) fn encode<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
        out: &mut Vec<u8>,
    ) -> Result<(usize, Span, Span), SendError> {
        self.encode_routed(topic, key, (value, None), out)
    }

    /// The headers that the topic with this index declares for a value.
    #[inline]
    pub(crate) fn constant_headers<V: Format>(&self, topic: usize, value: &V::Borrowed) -> &[ConstantHeader] {
        self.shared.topics[topic].headers::<V>(value)
    }

    /// As [`encode`](Self::encode), for a value that may still have the bytes from which it was decoded.
    #[inline]
    pub(crate) fn encode_routed<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        (value, body): (&V::Borrowed, Option<&[u8]>),
        out: &mut Vec<u8>,
    ) -> Result<(usize, Span, Span), SendError> {
        let (number, key) = self.encode_key(topic, key, out)?;
        let schemas = &self.shared.topics[number];
        let value = match body {
            Some(body) => Span::written(out, |out| V::encode_body(value, body, &schemas.value, out)),
            None => Span::of_value::<V>(value, schemas, out)?,
        };
        Ok((number, key, value))
    }

    /// Appends the encoded key to `out`. Returns the topic's index and the span of the key.
    #[inline]
    pub(crate) fn encode_key<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        out: &mut Vec<u8>,
    ) -> Result<(usize, Span), SendError> {
        let number = self.shared.topics.iter().position(|schemas| is_same_name(schemas.declared, topic.name()));
        let number = number.ok_or_else(|| SendError::UndeclaredTopic { topic: topic.name().to_owned() })?;
        Ok((number, Span::written(out, |out| K::encode(key, &self.shared.topics[number].key, out))))
    }

    /// Sends a record that `acks` tracks, waiting while the client's queue is full.
    ///
    /// A transactional producer buffers the record for the next transaction instead.
    pub(crate) async fn write_for(&self, record: &Outgoing<'_>, acks: &mut AckTracker) -> Result<(), SendError> {
        while !self.try_write_for(record, acks)? {
            self.shared.client.queue_space().await;
        }
        Ok(())
    }

    /// As [`write_for`](Self::write_for), but returns `false` if the client's queue is full.
    #[inline]
    pub(crate) fn try_write_for(&self, record: &Outgoing<'_>, acks: &mut AckTracker) -> Result<bool, SendError> {
        if record.bytes() > self.max_record_size() {
            return Err(self.shared.client.immediate_error(record.topic, RDKafkaErrorCode::MessageSizeTooLarge));
        }
        let record = &self.partitioned(record);
        if self.shared.is_transactional {
            acks.buffer_record(record);
            return Ok(true);
        }
        let receipt = acks.count(self.shared.client.ack_registry());
        match self.try_write(record, Receipt::Number(receipt)) {
            Ok(Ok(())) => Ok(true),
            unwritten => {
                acks.uncount();
                unwritten.map(|_| false)
            }
        }
    }

    /// Buffers a record of a transactional producer, if the declared limits allow its size. Returns whether they do.
    #[inline]
    pub(crate) fn buffer_if_small(&self, record: &Outgoing<'_>, acks: &mut AckTracker) -> bool {
        let is_small = record.bytes() <= self.max_record_size().min(self.declared_size(record.topic));
        if is_small {
            acks.buffer_record(&self.partitioned(record));
        }
        is_small
    }

    #[inline]
    fn partitioned<'r>(&self, record: &Outgoing<'r>) -> Outgoing<'r> {
        let partition =
            record.partition.or_else(|| self.shared.topics[record.topic].partitioning.partition(record.key));
        Outgoing { partition, ..*record }
    }

    /// Whether each record has a span.
    #[cfg_attr(not(feature = "opentelemetry"), expect(clippy::unused_self, reason = "only that feature has a tracer"))]
    pub(crate) fn is_traced(&self) -> bool {
        #[cfg(feature = "opentelemetry")]
        return self.shared.tracer.is_some();
        #[cfg(not(feature = "opentelemetry"))]
        false
    }

    pub(crate) fn max_record_size(&self) -> usize {
        self.shared.max_message_bytes.saturating_sub(BATCH_OVERHEAD)
    }

    /// Hands a record to the client, waiting while its queue is full.
    pub(crate) async fn write(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) -> Result<(), SendError> {
        let mut receipt = receipt;
        while let Err(returned) = self.try_write(record, receipt)? {
            receipt = returned;
            self.shared.client.queue_space().await;
        }
        Ok(())
    }

    /// Hands a record to the client. Returns the receipt if the client's queue is full.
    pub(crate) fn try_write(
        &self,
        record: &Outgoing<'_>,
        receipt: Receipt<Ticket>,
    ) -> Result<Result<(), Receipt<Ticket>>, SendError> {
        let client = &self.shared.client;
        let (outcome, receipt) = match self.check_open(record.topic) {
            Err(closed) => (Err(closed), receipt),
            Ok(()) => match client.write(record, receipt) {
                // A record that races with `close` may have missed the last flush.
                Ok(()) => return self.check_open(record.topic).map(Ok),
                Err(Refused { code: RDKafkaErrorCode::QueueFull, receipt }) => (Ok(()), receipt),
                Err(Refused { code, receipt }) => (Err(client.immediate_error(record.topic, code)), receipt),
            },
        };
        if let Receipt::Queued(number) = receipt {
            client.queued().withdraw(number);
        }
        outcome.map(|()| Err(receipt))
    }

    /// Refuses all further records, because nothing would flush them.
    pub(crate) fn close(&self) {
        self.shared.is_closed.store(true, Ordering::SeqCst);
    }

    pub(crate) fn check_open(&self, topic: usize) -> Result<(), SendError> {
        if self.shared.is_closed.load(Ordering::SeqCst) { Err(self.closed(topic)) } else { Ok(()) }
    }

    fn closed(&self, topic: usize) -> SendError {
        SendError::Closed { topic: self.shared.topics[topic].topic.to_owned() }
    }

    /// Waits until all of this producer's topics exist.
    pub(crate) async fn await_topics(&self, service: &Service) -> Result<(), ServiceError> {
        let names: Vec<&'static str> = self.shared.topics.iter().map(|schemas| schemas.topic).collect();
        let producer = self.clone();
        config::await_topics(service, names, move |topic| producer.topic_state(topic)).await
    }

    /// Checks that a topic exists, and stores its partition count, which a topic with pinned schema ids needs.
    fn topic_state(&self, topic: &str) -> TopicState {
        let count = match self.shared.client.partition_count(topic) {
            Ok(count) => count,
            Err(reason) => return TopicState::Unknown(reason),
        };
        self.set_partition_count(topic, count);
        let of_topic = self.shared.topics.iter().filter(|schemas| schemas.topic == topic);
        for schemas in of_topic.filter(|schemas| schemas.partitioning.is_pinned()) {
            schemas.partitioning.set_partitions(count);
        }
        TopicState::Exists
    }

    /// Records the partition count of a topic. A topic that this producer does not write is ignored.
    pub(crate) fn set_partition_count(&self, topic: &str, count: i32) {
        let topics = self.shared.topics.iter().zip(&self.shared.partition_counts);
        for (_, known) in topics.filter(|(schemas, _)| schemas.topic == topic) {
            known.store(count, Ordering::Relaxed);
        }
    }

    pub(crate) fn partition_count(&self, topic: usize) -> u32 {
        self.shared.partition_counts[topic].load(Ordering::Relaxed).unsigned_abs()
    }

    /// The offset after the last record that this producer has written to a partition since the last call.
    pub(crate) fn take_end(&self, topic: &'static str, partition: i32) -> Option<i64> {
        self.shared.client.take_end(self.number(topic).ok()?, partition)
    }

    /// The partition that a record with this key is written to, in a cluster topic with `count` partitions.
    pub(crate) fn partition_of(&self, topic: &str, key: &[u8], count: i32) -> i32 {
        match self.shared.topics.iter().find(|schemas| schemas.topic == topic) {
            Some(schemas) => schemas.partitioning.partition_among(key, count),
            None => Partitioner::Murmur2.partition_of(key, count),
        }
    }

    /// The client's index for a topic.
    #[inline]
    pub(crate) fn number(&self, topic: &'static str) -> Result<usize, SendError> {
        let number = self.shared.topics.iter().position(|schemas| is_same_name(schemas.topic, topic));
        number.ok_or_else(|| SendError::UndeclaredTopic { topic: topic.to_owned() })
    }
}

/// Compares two topic names, which are usually one constant.
#[inline]
fn is_same_name(one: &str, other: &str) -> bool {
    std::ptr::eq(one, other) || one == other
}

impl fmt::Debug for Producer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let topics: Vec<&str> = self.shared.topics.iter().map(|schemas| schemas.topic).collect();
        f.debug_struct("Producer").field("topics", &topics).finish_non_exhaustive()
    }
}
