//! Where a producer's records go: to a cluster, or to whoever tests the service.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rdkafka::error::RDKafkaErrorCode;

use super::client::Client;
use super::delivery::{Delivery, Ticket, refusal};
use super::limits::Limits;
use super::lost::Lost;
use super::tally::{Settling, Tallies};
use super::transactions::Turn;
use super::transactor::Transactor;
use crate::error::SendError;
use crate::group::Given;
use crate::native::{Outgoing, Receipt, Refused};
use crate::schemas::TopicSchemas;
use crate::service::ServiceError;

/// Takes records.
pub(super) enum Target {
    Cluster(Client),
    Memory(Memory),
}

/// Keeps records, and acknowledges each at once.
pub(super) struct Memory {
    topics: Vec<&'static str>,
    written: Mutex<Vec<(usize, Given)>>,
    tallies: Arc<Tallies>,
    lost: Lost,
    limits: Limits,
    /// Up to where the model of a test has written, by topic and partition.
    #[cfg(feature = "streams")]
    ends: Mutex<std::collections::BTreeMap<(usize, i32), i64>>,
    /// What transactions are written with, where a test has them, and how another such client is made.
    transactor: Option<Box<dyn Transactor>>,
    connect: Option<Connect>,
}

/// Makes a client of a model.
pub(crate) type Connect = Box<dyn Fn(Turn) -> Box<dyn Transactor> + Send + Sync>;

impl Target {
    pub(super) fn write(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) -> Result<(), Refused<Ticket>> {
        match self {
            Self::Cluster(client) => client.write(record, receipt),
            Self::Memory(memory) => {
                memory.write(record, receipt);
                Ok(())
            }
        }
    }

    /// Resolves when there may be room for a record that was not taken.
    pub(super) async fn room(&self) {
        if let Self::Cluster(client) = self {
            client.room().await;
        }
    }

    /// The client for the thread that commits transactions.
    pub(super) fn transactional(&self) -> Option<&dyn Transactor> {
        match self {
            Self::Cluster(client) => Some(client.writer()),
            Self::Memory(memory) => memory.transactor.as_deref(),
        }
    }

    /// Another client for that thread.
    pub(super) fn transactor(&self, turn: Turn) -> Result<Box<dyn Transactor>, ServiceError> {
        match self {
            Self::Cluster(client) => Ok(Box::new(client.transactor(turn)?)),
            Self::Memory(memory) => {
                let connect = memory.connect.as_ref().expect("transactions are of a cluster");
                Ok(connect(turn))
            }
        }
    }

    pub(super) fn flush(&self, limit: Duration) -> Result<(), ServiceError> {
        match self {
            Self::Cluster(client) => client.flush(limit),
            Self::Memory(_) => Ok(()),
        }
    }

    pub(super) fn tallies(&self) -> &Arc<Tallies> {
        match self {
            Self::Cluster(client) => &client.told().tallies,
            Self::Memory(memory) => &memory.tallies,
        }
    }

    pub(super) fn lost(&self) -> &Lost {
        match self {
            Self::Cluster(client) => &client.told().lost,
            Self::Memory(memory) => &memory.lost,
        }
    }

    #[inline]
    pub(super) fn limits(&self) -> &Limits {
        match self {
            Self::Cluster(client) => &client.told().limits,
            Self::Memory(memory) => &memory.limits,
        }
    }

    /// Shows an error as `last_error` in `/ready`.
    pub(super) fn note_error(&self, error: &str) {
        if let Self::Cluster(client) = self {
            client.told().readiness.note_error(error);
        }
    }

    /// Why a record was not even queued.
    pub(super) fn refused_at_once(&self, topic: usize, code: RDKafkaErrorCode) -> SendError {
        match self {
            Self::Cluster(client) => client.told().refused_at_once(topic, code),
            Self::Memory(memory) => refusal(memory.topics[topic], code),
        }
    }

    /// The offset behind the last record that was written to a partition since this was last called.
    #[cfg(feature = "streams")]
    pub(super) fn take_end(&self, topic: usize, partition: i32) -> Option<i64> {
        match self {
            Self::Cluster(client) => client.told().take_end(topic, partition),
            Self::Memory(memory) => {
                memory.ends.lock().unwrap_or_else(PoisonError::into_inner).remove(&(topic, partition))
            }
        }
    }

    /// How many partitions a topic has, or why it cannot be written to.
    pub(super) fn partition_count(&self, topic: &str) -> Result<i32, String> {
        match self {
            Self::Cluster(client) => crate::kafka::partition_count(client.inner(), topic),
            Self::Memory(_) => Ok(1),
        }
    }
}

impl Memory {
    pub(super) fn of(topics: &[TopicSchemas]) -> Self {
        Self {
            topics: topics.iter().map(|schemas| schemas.topic).collect(),
            limits: Limits::new(topics.len()),
            written: Mutex::default(),
            tallies: Arc::default(),
            lost: Lost::default(),
            #[cfg(feature = "streams")]
            ends: Mutex::default(),
            transactor: None,
            connect: None,
        }
    }

    #[cfg(all(test, feature = "streams"))]
    pub(super) fn reach(&self, topic: usize, partition: i32, end: i64) {
        self.ends.lock().unwrap_or_else(PoisonError::into_inner).insert((topic, partition), end);
    }

    /// Writes transactions with the clients that `connect` makes.
    #[cfg(all(test, feature = "streams"))]
    pub(super) fn with(self, connect: Connect) -> Self {
        Self { transactor: Some(connect(Turn::First)), connect: Some(connect), ..self }
    }

    fn write(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) {
        let mut written = self.written.lock().unwrap_or_else(PoisonError::into_inner);
        let kept = Given {
            partition: record.partition.unwrap_or_default(),
            offset: i64::try_from(written.len()).unwrap_or(i64::MAX),
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record.headers.iter().map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect(),
        };
        let delivery = Delivery { partition: kept.partition, offset: kept.offset };
        written.push((record.topic, kept));
        drop(written);
        match receipt {
            Receipt::None => {}
            Receipt::Number(number) => Settling::new(&self.tallies).settle(number, Ok(())),
            // The sender may have stopped waiting.
            Receipt::Ticket(ticket) => drop(ticket.send(Ok(delivery))),
        }
    }

    /// What was written since this was last asked, each with the number of its topic.
    pub(super) fn take(&self) -> Vec<(usize, Given)> {
        std::mem::take(&mut *self.written.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
