//! Synchronous transactions, which the caller writes and commits one at a time.
//!
//! Consumers and processors use `engine::transactions` instead, which commits while records are processed.

use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::Producer;
use super::transactor::{TORN, Transactor};
use crate::librdkafka::{GroupMetadata, OffsetCommit, Outgoing, TransactionError};
use crate::record::error::SendError;

/// The timeout of one attempt at a transactional call.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a transactional call is retried.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for a full queue before the next attempt.
const QUEUE_FULL_WAIT: Duration = Duration::from_millis(10);

/// Writes transactions. All methods block.
pub(crate) struct TransactionWriter {
    /// Writes the records, with [`Producer::write_blocking`].
    pub(crate) producer: Producer,
}

impl TransactionWriter {
    /// Fences any earlier process with the same transactional id, and ends its open transaction.
    pub(crate) fn begin(producer: Producer) -> Result<Self, TransactionError> {
        let new = Self { producer };
        with_retries(|| new.writer().init(CALL_TIMEOUT))?;
        Ok(new)
    }

    /// Whether a request of this producer may still reach a broker, so that the next transaction needs a new producer.
    pub(crate) fn needs_new_epoch(&self) -> bool {
        self.writer().needs_new_epoch()
    }

    pub(crate) fn open(&self) -> Result<(), TransactionError> {
        self.writer().begin()
    }

    /// Waits until all written records are acknowledged or have failed.
    pub(crate) fn flush(&self) -> Result<(), SendError> {
        while self.writer().flush(CALL_TIMEOUT) > 0 {}
        self.producer.shared.client.lost().take().map_or(Ok(()), |(_, error)| Err(error))
    }

    /// Commits the written records together with a group's offsets and their metadata.
    pub(crate) fn commit(
        &self,
        offsets: &[(&str, i32, i64)],
        metadata: &str,
        group: &GroupMetadata,
    ) -> Result<(), TransactionError> {
        let with_metadata =
            |&(topic, partition, offset)| OffsetCommit { topic, partition, offset, metadata: metadata.to_owned() };
        let offsets: Vec<_> = offsets.iter().map(with_metadata).collect();
        self.commit_each(&offsets, group)
    }

    /// Like [`commit`](Self::commit), but each offset has its own metadata.
    pub(crate) fn commit_each(
        &self,
        offsets: &[OffsetCommit<'_>],
        group: &GroupMetadata,
    ) -> Result<(), TransactionError> {
        self.unless_torn(with_retries(|| self.writer().send_offsets(offsets, group, CALL_TIMEOUT)))?;
        with_retries(|| self.writer().commit(CALL_TIMEOUT))
    }

    pub(crate) fn abort(&self) -> Result<(), TransactionError> {
        self.unless_torn(with_retries(|| self.writer().abort(CALL_TIMEOUT)))?;
        self.producer.shared.client.lost().take();
        Ok(())
    }

    /// Returns an error instead of `outcome` if the transaction is torn. Logs it too, as the caller may report an
    /// earlier one.
    fn unless_torn(&self, outcome: Result<(), TransactionError>) -> Result<(), TransactionError> {
        if !self.writer().is_torn() {
            return outcome;
        }
        tracing::error!("{TORN}; the next attempt may write that part twice");
        let (code, reason) = (RDKafkaErrorCode::InvalidTransactionalState, TORN.to_owned());
        Err(TransactionError { code, reason, is_fatal: true, is_retryable: false })
    }

    fn writer(&self) -> &dyn Transactor {
        self.producer.transactor()
    }
}

impl Producer {
    /// Queues an encoded record, blocking while the client's queue is full. A flush reports delivery errors.
    pub(crate) fn write_blocking(&self, record: &Outgoing<'_>) -> Result<(), SendError> {
        while let Err(code) = self.transactor().write(record) {
            if code != RDKafkaErrorCode::QueueFull {
                return Err(self.shared.client.immediate_error(record.topic, code));
            }
            self.transactor().flush(QUEUE_FULL_WAIT);
        }
        Ok(())
    }

    fn transactor(&self) -> &dyn Transactor {
        self.shared.client.transactional().expect("the producer is connected to a cluster")
    }
}

/// Retries a call until it succeeds, fails permanently, or times out.
fn with_retries(step: impl Fn() -> Result<(), TransactionError>) -> Result<(), TransactionError> {
    let started = Instant::now();
    loop {
        match step() {
            Err(error) if error.is_retryable && started.elapsed() < RETRY_TIMEOUT => {
                tracing::debug!("retrying a transactional call: {error}")
            }
            outcome => return outcome,
        }
    }
}
