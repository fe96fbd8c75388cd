//! Writes rebuilt rows and their checkpoints to changelogs and output tables.
//!
//! The caller chooses the guarantee. A replay wraps the writes in a transaction, because readers of its tables keep
//! running. A rebuild of aggregates does not, because their state may be too large for one transaction.

use auth::kafka::ClientConfig;

use crate::client::producer::Producer;
use crate::librdkafka::Outgoing;
use crate::record::error::SendError;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::{Service, ServiceError};
use crate::streams::admin_io::AdminProducer;
use crate::streams::checkpoint::CheckpointRecord;

#[derive(Clone, Copy, Debug)]
pub(super) struct StateRecord<'r> {
    pub(super) topic: &'static str,
    /// `None` if the key determines the partition.
    pub(super) partition: Option<i32>,
    pub(super) key: &'r [u8],
    /// `None` for a tombstone.
    pub(super) value: Option<&'r [u8]>,
    /// `None` for the current time.
    pub(super) timestamp: Option<i64>,
}

/// A producer of state records. Its methods block while the queue is full, and do not wait for acknowledgements.
pub(super) struct StateWriter {
    pub(super) producer: Producer,
    topics: Vec<&'static str>,
}

impl StateWriter {
    pub(super) fn connect(
        config: &ClientConfig,
        topics: &[TopicSchemas],
        service: &Service,
    ) -> Result<Self, ServiceError> {
        let producer = AdminProducer::connect(config, topics, service)?;
        Ok(Self { producer, topics: topics.iter().map(|schemas| schemas.topic).collect() })
    }

    pub(super) fn write(&self, record: StateRecord<'_>) -> Result<(), SendError> {
        let StateRecord { topic, partition, key, value, timestamp } = record;
        let topic = self.topics.iter().position(|name| *name == topic).unwrap_or_default();
        let record = Outgoing { topic, partition, key: Some(key), value, timestamp, ..Outgoing::default() };
        self.producer.write_blocking(&record)
    }

    /// Writes the checkpoints that declare the state complete.
    pub(super) fn write_checkpoints(&self, checkpoints: &[CheckpointRecord]) -> Result<(), SendError> {
        checkpoints.iter().try_for_each(|CheckpointRecord { changelog, partition, key, value }| {
            let (partition, value) = (Some(*partition), value.as_deref());
            self.write(StateRecord { topic: changelog, partition, key, value, timestamp: None })
        })
    }
}
