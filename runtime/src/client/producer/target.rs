//! The destination of a producer's records: a cluster, or an in-memory sink for tests.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rdkafka::error::RDKafkaErrorCode;

use super::acks::{AckBatch, AckRegistry};
use super::client::ProducerClient;
use super::delivery::{Delivery, Ticket, refusal};
use super::limits::Limits;
use super::lost::Lost;
use super::queued::{QueuedRecords, WrittenRecords};
use super::transactor::{Transactor, WriterSlot};
use crate::librdkafka::{Outgoing, Receipt, Refused};
use crate::record::error::SendError;
use crate::record::owned::OwnedRecord;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;

pub(crate) enum Target {
    Cluster(ProducerClient),
    Memory(Box<MemorySink>),
}

/// Stores records in memory, and acknowledges each immediately.
pub(crate) struct MemorySink {
    topics: Vec<&'static str>,
    written: Mutex<Vec<(usize, OwnedRecord)>>,
    /// The records that `take_of` has removed, whose offsets are not used again.
    taken: AtomicUsize,
    ack_registry: Arc<AckRegistry>,
    queued: QueuedRecords,
    limits: Limits,
    /// The end offsets that a simulation has written, by topic and partition.
    ends: Mutex<std::collections::BTreeMap<(usize, i32), i64>>,
    /// The transactional client of a simulation or a benchmark, and the factory for more of them.
    transactor: Option<Box<dyn Transactor>>,
    connect: Option<Connect>,
}

pub(crate) type Connect = Box<dyn Fn(WriterSlot) -> Box<dyn Transactor> + Send + Sync>;

impl Target {
    pub(crate) fn write(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) -> Result<(), Refused<Ticket>> {
        match self {
            Self::Cluster(client) => client.write(record, receipt),
            Self::Memory(memory) => {
                memory.write(record, receipt);
                Ok(())
            }
        }
    }

    /// Resolves when a full queue may have space again.
    pub(crate) async fn queue_space(&self) {
        if let Self::Cluster(client) = self {
            client.queue_space().await;
        }
    }

    /// The client for the commit thread.
    pub(crate) fn transactional(&self) -> Option<&dyn Transactor> {
        match self {
            Self::Cluster(client) => Some(client.writer()),
            Self::Memory(memory) => memory.transactor.as_deref(),
        }
    }

    /// Creates another client for the commit thread.
    pub(crate) fn transactor(&self, slot: WriterSlot) -> Result<Box<dyn Transactor>, ServiceError> {
        match self {
            Self::Cluster(client) => Ok(Box::new(client.transactor(slot)?)),
            Self::Memory(memory) => {
                let connect = memory.connect.as_ref().expect("the producer supports transactions");
                Ok(connect(slot))
            }
        }
    }

    pub(crate) fn flush(&self, limit: Duration) -> Result<(), ServiceError> {
        match self {
            Self::Cluster(client) => client.flush(limit),
            Self::Memory(_) => Ok(()),
        }
    }

    pub(crate) fn purge(&self) {
        if let Self::Cluster(client) = self {
            client.purge();
        }
    }

    pub(crate) fn ack_registry(&self) -> &Arc<AckRegistry> {
        match self {
            Self::Cluster(client) => &client.state().ack_registry,
            Self::Memory(memory) => &memory.ack_registry,
        }
    }

    pub(crate) fn queued(&self) -> &QueuedRecords {
        match self {
            Self::Cluster(client) => &client.state().queued,
            Self::Memory(memory) => &memory.queued,
        }
    }

    pub(crate) fn lost(&self) -> &Lost {
        &self.queued().lost
    }

    #[inline]
    pub(crate) fn limits(&self) -> &Limits {
        match self {
            Self::Cluster(client) => &client.state().limits,
            Self::Memory(memory) => &memory.limits,
        }
    }

    /// Shows an error as `last_error` in `/ready`.
    pub(crate) fn note_error(&self, error: &str) {
        if let Self::Cluster(client) = self {
            client.state().readiness.note_error(error);
        }
    }

    /// The error for a record that could not be enqueued.
    pub(crate) fn immediate_error(&self, topic: usize, code: RDKafkaErrorCode) -> SendError {
        match self {
            Self::Cluster(client) => client.state().immediate_error(topic, code),
            Self::Memory(memory) => refusal(memory.topics[topic], code),
        }
    }

    /// The offset after the last record that was written to a partition since the last call.
    pub(crate) fn take_end(&self, topic: usize, partition: i32) -> Option<i64> {
        match self {
            Self::Cluster(client) => client.state().take_end(topic, partition),
            Self::Memory(memory) => {
                memory.ends.lock().unwrap_or_else(PoisonError::into_inner).remove(&(topic, partition))
            }
        }
    }

    /// The partition count of a topic, or the reason why it cannot be written to.
    pub(crate) fn partition_count(&self, topic: &str) -> Result<i32, String> {
        match self {
            Self::Cluster(client) => client.partition_count(topic),
            Self::Memory(_) => Ok(1),
        }
    }
}

impl MemorySink {
    pub(crate) fn of(topics: &[TopicSchemas]) -> Self {
        Self {
            topics: topics.iter().map(|schemas| schemas.topic).collect(),
            limits: Limits::new(topics.len()),
            written: Mutex::default(),
            taken: AtomicUsize::new(0),
            ack_registry: Arc::default(),
            queued: QueuedRecords::default(),
            ends: Mutex::default(),
            transactor: None,
            connect: None,
        }
    }

    #[cfg(test)]
    pub(crate) fn reach(&self, topic: usize, partition: i32, end: i64) {
        self.ends.lock().unwrap_or_else(PoisonError::into_inner).insert((topic, partition), end);
    }

    /// Writes transactions with the clients that `connect` creates.
    pub(crate) fn with(self, connect: Connect) -> Self {
        Self { transactor: Some(connect(WriterSlot::First)), connect: Some(connect), ..self }
    }

    fn write(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) {
        let mut written = self.written.lock().unwrap_or_else(PoisonError::into_inner);
        let stored = OwnedRecord {
            partition: record.partition.unwrap_or_default(),
            offset: i64::try_from(written.len() + self.taken.load(Ordering::Relaxed)).unwrap_or(i64::MAX),
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record.headers.iter().map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect(),
        };
        let delivery = Delivery { partition: stored.partition, offset: stored.offset };
        written.push((record.topic, stored));
        drop(written);
        match receipt {
            Receipt::None => {}
            Receipt::Queued(number) => WrittenRecords::new(&self.queued).add(number),
            Receipt::Number(number) => AckBatch::new(&self.ack_registry).settle(number, Ok(())),
            // The sender may have stopped waiting.
            Receipt::Ticket(ticket) => drop(ticket.send(Ok(delivery))),
        }
    }

    /// Takes only the records of one topic.
    pub(crate) fn take_of(&self, topic: &str) -> Vec<OwnedRecord> {
        let mut written = self.written.lock().unwrap_or_else(PoisonError::into_inner);
        let records = written.extract_if(.., |(number, _)| self.topics[*number] == topic).map(|(_, record)| record);
        let records = Vec::from_iter(records);
        self.taken.fetch_add(records.len(), Ordering::Relaxed);
        records
    }

    pub(crate) fn take(&self) -> Vec<(usize, OwnedRecord)> {
        std::mem::take(&mut *self.written.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
