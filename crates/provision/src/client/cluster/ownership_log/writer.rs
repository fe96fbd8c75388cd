//! Writes to the ownership topic.
//!
//! Every plan downloads the whole topic, so records are compressed in large batches. All releases can read gzip. A
//! cluster that refuses such a batch gets small uncompressed ones.

use std::time::Duration;

use krafka::error::{ErrorCode, KrafkaError};
use krafka::producer::{Producer, ProducerBuilder};
use krafka::{Compression, Kafka, Record};
use tokio::sync::OnceCell;

use super::{CLAIMS_TOPIC, LogEntry};
use crate::client::cluster::Cluster;

/// The size of a batch before compression.
const BATCH_BYTES: usize = 256 << 10;

/// A producer for the ownership topic.
pub(crate) struct LogWriter {
    kafka: Kafka,
    timeout: Duration,
    compressed: Producer,
    /// Replaces `compressed` once the cluster has refused a batch.
    uncompressed: OnceCell<Producer>,
}

impl Cluster {
    /// Creates a producer with this delivery timeout.
    pub(crate) async fn log_writer(&self, timeout: Duration) -> Result<LogWriter, KrafkaError> {
        let compressed = builder(&self.kafka, timeout).compression(Compression::Gzip).batch_size(BATCH_BYTES);
        let compressed = compressed.build().await?;
        Ok(LogWriter { kafka: self.kafka.clone(), timeout, compressed, uncompressed: OnceCell::new() })
    }
}

impl LogWriter {
    /// Writes records in order, and returns the offset of the last one.
    pub(crate) async fn write(&self, entries: Vec<LogEntry>) -> Result<i64, KrafkaError> {
        if !self.uncompressed.initialized() {
            match send(&self.compressed, &entries).await {
                // A batch that is still queued must not arrive after its replacement.
                Err(error) if refuses_batch(&error) => drop(self.compressed.flush().await),
                written => return written,
            }
        }
        let producer =
            self.uncompressed.get_or_try_init(|| Box::pin(builder(&self.kafka, self.timeout).build())).await?;
        send(producer, &entries).await
    }

    pub(crate) async fn close(self) -> Result<(), KrafkaError> {
        let closed = self.compressed.close().await;
        if let Some(producer) = self.uncompressed.get() { producer.close().await } else { closed }
    }
}

/// The producer is idempotent, because a late duplicate of a lease request would lose its position in the queue.
fn builder(kafka: &Kafka, timeout: Duration) -> ProducerBuilder {
    kafka.producer().idempotent(true).metrics_push(false).delivery_timeout(timeout)
}

async fn send(producer: &Producer, entries: &[LogEntry]) -> Result<i64, KrafkaError> {
    let mut sent = Vec::with_capacity(entries.len());
    for (key, value) in entries.iter().cloned() {
        let record = match value {
            Some(value) => Record::new(CLAIMS_TOPIC, value).key(key),
            None => Record::tombstone(CLAIMS_TOPIC, key),
        };
        sent.push(producer.enqueue(record.partition(0)).await?);
    }
    let mut last = -1;
    for record in sent {
        last = record.await?.offset;
    }
    Ok(last)
}

/// Whether the compression or the size of a batch may have caused the error.
fn refuses_batch(error: &KrafkaError) -> bool {
    let KrafkaError::Broker { code, .. } = error else { return false };
    matches!(
        code,
        ErrorCode::UnsupportedCompressionType
            | ErrorCode::UnsupportedForMessageFormat
            | ErrorCode::InvalidRecord
            | ErrorCode::PolicyViolation
            | ErrorCode::MessageTooLarge
            | ErrorCode::RecordListTooLarge
    )
}
