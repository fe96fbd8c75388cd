//! The interface of a transactional client, implemented by librdkafka and by the simulation in tests.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::client::{Callbacks, PolledWriter};
use crate::librdkafka::{GroupMetadata, OffsetCommit, Outgoing, Receipt, TopicId, TopicIds, TransactionError};

/// The error message for a [torn](Transactor::is_torn) transaction.
pub(crate) const TORN: &str = "a transaction is torn: the brokers ended it before its commit was requested \
                               (INVALID_TXN_STATE), so a part of its output may be committed without its offsets";

/// A client that writes transactions. All methods block; those with a `limit` block for at most that long.
pub(crate) trait Transactor: Send + Sync {
    /// Fences any earlier process with the same transactional id, and ends its open transaction.
    fn init(&self, limit: Duration) -> Result<(), TransactionError>;

    /// Whether a request of an earlier transaction may still reach a broker, so that a new client is needed.
    fn needs_new_epoch(&self) -> bool;

    /// Whether transactions take so long that a new client would get a longer timeout.
    fn needs_longer_timeout(&self) -> bool {
        false
    }

    /// Whether the client has lost all brokers. It then still has the closed handle of the group coordinator, and would
    /// wait for that until an idle connection closes (librdkafka #5511). A new client commits at once.
    fn has_seen_outage(&self) -> bool {
        false
    }

    fn begin(&self) -> Result<(), TransactionError>;

    /// Enqueues a record, unless the queue is full.
    fn write(&self, record: &Outgoing<'_>) -> Result<(), RDKafkaErrorCode>;

    /// An upper bound of the records in the queue. A simulated client has none.
    fn queued(&self) -> usize {
        0
    }

    /// Waits until all written records are acknowledged or have failed. Returns the number still in flight.
    fn flush(&self, limit: Duration) -> usize;

    /// Adds a group member's offsets to the transaction.
    fn send_offsets(
        &self,
        offsets: &[OffsetCommit<'_>],
        group: &GroupMetadata,
        limit: Duration,
    ) -> Result<(), TransactionError>;

    fn commit(&self, limit: Duration) -> Result<(), TransactionError>;

    fn abort(&self, limit: Duration) -> Result<(), TransactionError>;

    /// Whether the client is fenced, because a transaction has timed out or a newer client has taken its id.
    fn is_fenced(&self) -> bool;

    /// Whether the brokers ended the last transaction after accepting records, but before its commit was requested.
    fn is_torn(&self) -> bool;

    /// Whether the client has failed with an error that a new client with the same configuration would get too.
    fn is_rejected(&self) -> bool {
        false
    }

    /// Requests topic ids through this client. `None` if the cluster is simulated.
    fn topic_ids(&self) -> Option<TopicIds<'_>> {
        None
    }

    /// The topic ids on which the brokers agree, as [`TopicIds::fetch_agreed`] returns them.
    fn agreed_topic_ids(&self, _topics: &[&str], _timeout: Duration) -> HashMap<String, Option<TopicId>> {
        HashMap::new()
    }

    fn now(&self) -> Instant {
        Instant::now()
    }

    /// How much of `time` the calling thread must really wait: all of it, unless the clock is simulated.
    fn wait(&self, time: Duration) -> Duration {
        time
    }
}

/// The state of a client's last transaction, as derived from its delivery reports.
#[derive(Debug, Default)]
pub(super) struct TransactionReports {
    /// Whether the transaction has acknowledged records, and its commit was not requested yet.
    has_uncommitted: AtomicBool,
    /// Whether a broker refused a record because the transaction had ended.
    has_ended: AtomicBool,
}

impl TransactionReports {
    #[inline]
    pub(super) fn add<T>(&self, outcome: &Result<T, RDKafkaErrorCode>) {
        match outcome {
            Ok(_) => self.has_uncommitted.store(true, Ordering::Release),
            Err(RDKafkaErrorCode::InvalidTransactionalState) => self.has_ended.store(true, Ordering::Release),
            Err(_) => {}
        }
    }

    fn clear(&self) {
        self.has_uncommitted.store(false, Ordering::Release);
        self.has_ended.store(false, Ordering::Release);
    }
}

impl Transactor for PolledWriter {
    fn init(&self, limit: Duration) -> Result<(), TransactionError> {
        let Callbacks { state, progress, has_seen_outage, .. } = self.writer.context();
        let outcome = self.writer.raw.init_transactions(limit);
        has_seen_outage.store(false, Ordering::Relaxed);
        outcome.inspect_err(|_| {
            if let Some((RDKafkaErrorCode::InvalidTransactionTimeout, _)) = self.writer.client().fatal_error()
                && let Some(progress) = progress.as_ref().filter(|_| state.extended_timeout_ms() > 0)
            {
                state.refused_timeout_ms.fetch_min(progress.timeout_ms, Ordering::Relaxed);
            }
        })
    }

    fn needs_new_epoch(&self) -> bool {
        self.writer.raw.needs_new_epoch()
    }

    fn has_seen_outage(&self) -> bool {
        self.writer.context().has_seen_outage.load(Ordering::Relaxed)
    }

    fn needs_longer_timeout(&self) -> bool {
        let Callbacks { state, progress, .. } = self.writer.context();
        progress.as_ref().is_some_and(|progress| progress.timeout_ms < state.extended_timeout_ms())
    }

    fn begin(&self) -> Result<(), TransactionError> {
        let Callbacks { state, progress, transaction, .. } = self.writer.context();
        transaction.clear();
        state.partitioner.rotate();
        if let Some(progress) = progress {
            progress.begin();
        }
        self.writer.raw.begin_transaction()
    }

    fn write(&self, record: &Outgoing<'_>) -> Result<(), RDKafkaErrorCode> {
        let write = |record: &Outgoing<'_>| self.writer.enqueue(record, Receipt::None).map_err(|refused| refused.code);
        let Callbacks { state, progress: Some(progress), chooses_partitions, .. } = self.writer.context() else {
            return write(record);
        };
        progress.add(record);
        if record.key.is_some() || record.partition.is_some() || !chooses_partitions {
            return write(record);
        }
        // Each further partition costs the transaction a request, and a round trip if it is added late.
        match write(&Outgoing { partition: state.partitioner.partition(record), ..*record }) {
            Err(RDKafkaErrorCode::UnknownPartition) => write(record),
            written => written,
        }
    }

    fn queued(&self) -> usize {
        self.writer.in_flight()
    }

    fn flush(&self, limit: Duration) -> usize {
        match &self.writer.context().progress {
            Some(progress) => progress.flush(limit, |limit| self.writer.flush(limit)),
            None => self.writer.flush_all(limit),
        }
    }

    fn send_offsets(
        &self,
        offsets: &[OffsetCommit<'_>],
        group: &GroupMetadata,
        limit: Duration,
    ) -> Result<(), TransactionError> {
        self.writer.send_offsets(offsets, group, limit)
    }

    fn commit(&self, limit: Duration) -> Result<(), TransactionError> {
        self.writer.context().transaction.clear();
        self.writer.raw.commit_transaction(limit)
    }

    fn abort(&self, limit: Duration) -> Result<(), TransactionError> {
        self.writer.raw.abort_transaction(limit)
    }

    fn is_fenced(&self) -> bool {
        matches!(self.writer.client().fatal_error(), Some((RDKafkaErrorCode::Fenced, _)))
    }

    fn is_torn(&self) -> bool {
        let TransactionReports { has_uncommitted, has_ended } = &self.writer.context().transaction;
        has_uncommitted.load(Ordering::Acquire)
            && match self.writer.client().fatal_error() {
                Some((RDKafkaErrorCode::InvalidTransactionalState, _)) => true,
                // A transaction that timed out is aborted as a whole.
                Some((RDKafkaErrorCode::Fenced, _)) => false,
                _ => has_ended.load(Ordering::Acquire),
            }
    }

    fn is_rejected(&self) -> bool {
        use RDKafkaErrorCode as Code;
        const PERMANENT: [Code; 8] = [
            Code::ClusterAuthorizationFailed,
            Code::GroupAuthorizationFailed,
            Code::TopicAuthorizationFailed,
            Code::TransactionalIdAuthorizationFailed,
            Code::InvalidTransactionTimeout,
            Code::UnsupportedFeature,
            Code::UnsupportedForMessageFormat,
            Code::UnsupportedVersion,
        ];
        let Callbacks { state, progress, .. } = self.writer.context();
        // After the brokers have refused a raised timeout, a new client gets the previous one.
        let refused = state.refused_timeout_ms.load(Ordering::Relaxed);
        progress.as_ref().is_none_or(|progress| progress.timeout_ms < refused)
            && self.writer.client().fatal_error().is_some_and(|(code, _)| PERMANENT.contains(&code))
    }

    fn topic_ids(&self) -> Option<TopicIds<'_>> {
        Some(TopicIds::new(self.writer.client()))
    }

    fn agreed_topic_ids(&self, topics: &[&str], timeout: Duration) -> HashMap<String, Option<TopicId>> {
        TopicIds::fetch_agreed(self.writer.client(), topics, timeout)
    }
}

/// One of the two transactional clients that alternate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriterSlot {
    First,
    Second,
}

impl WriterSlot {
    /// The transactional id of this client, given the id of the first.
    pub(crate) fn transactional_id(self, first: &str) -> String {
        match self {
            Self::First => first.to_owned(),
            Self::Second => format!("{first}.second"),
        }
    }
}
