//! Transactions that are written one at a time by whoever waits for them: each whole, or not at all.
//!
//! A running service has its own way, which handles records meanwhile: `transactions`.

use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::Producer;
use super::transactor::Transactor;
use crate::librdkafka::{GroupMetadata, Outgoing, TransactionError};
use crate::record::error::SendError;

/// How long one step may take before it is done again.
const STEP: Duration = Duration::from_secs(5);
/// For how long it is.
const PATIENCE: Duration = Duration::from_secs(60);
/// How long a full queue is given at a time.
const TICK: Duration = Duration::from_millis(10);

/// Writes transactions. Everything blocks.
pub(crate) struct TransactionWriter {
    producer: Producer,
}

impl TransactionWriter {
    /// Ends what another process with the same transactional id has left open, and keeps it from writing.
    pub(crate) fn begin(producer: Producer) -> Result<Self, TransactionError> {
        let new = Self { producer };
        persist(|| new.writer().init(STEP))?;
        Ok(new)
    }

    /// Begins with the next transaction.
    pub(crate) fn open(&self) -> Result<(), TransactionError> {
        self.writer().begin()
    }

    /// Writes a record, waiting while the client's queue is full.
    pub(crate) fn write(&self, record: &Outgoing<'_>) -> Result<(), SendError> {
        while let Err(code) = self.writer().write(record) {
            if code != RDKafkaErrorCode::QueueFull {
                return Err(self.producer.shared.client.refused_at_once(record.topic, code));
            }
            self.writer().flush(TICK);
        }
        Ok(())
    }

    /// Waits until everything that was written has its fate.
    pub(crate) fn flush(&self) -> Result<(), SendError> {
        while self.writer().flush(STEP) > 0 {}
        self.producer.shared.client.lost().take().map_or(Ok(()), |(_, error)| Err(error))
    }

    /// Commits what was written together with positions of a group, which have a note beside them.
    pub(crate) fn commit(
        &self,
        positions: &[(&str, i32, i64)],
        note: &str,
        group: &GroupMetadata,
    ) -> Result<(), TransactionError> {
        persist(|| self.writer().send_offsets(positions, note, group, STEP))?;
        persist(|| self.writer().commit(STEP))
    }

    /// Takes back what was written.
    pub(crate) fn abort(&self) -> Result<(), TransactionError> {
        persist(|| self.writer().abort(STEP))?;
        self.producer.shared.client.lost().take();
        Ok(())
    }

    fn writer(&self) -> &dyn Transactor {
        self.producer.shared.client.transactional().expect("it is on a cluster")
    }
}

/// Does a step until it is done, cannot be, or takes too long.
fn persist(step: impl Fn() -> Result<(), TransactionError>) -> Result<(), TransactionError> {
    let began = Instant::now();
    loop {
        match step() {
            Err(error) if error.is_retryable && began.elapsed() < PATIENCE => tracing::debug!("{error}; once more"),
            outcome => return outcome,
        }
    }
}
