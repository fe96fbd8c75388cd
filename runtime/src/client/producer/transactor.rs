//! What transactions are written with: a client of a cluster, or the model of both that tests run against.

use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::client::PolledWriter;
use crate::librdkafka::{GroupMetadata, Outgoing, Receipt, TransactionError};

/// A client that writes transactions. Everything blocks, a step no longer than its `limit`.
pub(crate) trait Transactor: Send + Sync {
    /// Ends what an earlier process with the same transactional id has left open, and keeps it from going on.
    fn init(&self, limit: Duration) -> Result<(), TransactionError>;

    fn begin(&self) -> Result<(), TransactionError>;

    /// Takes a record, if there is room for it.
    fn write(&self, record: &Outgoing<'_>) -> Result<(), RDKafkaErrorCode>;

    /// Waits until all that was written has its fate. Says how many records are left.
    fn flush(&self, limit: Duration) -> usize;

    /// Adds the offsets up to which a member of a group has handled its partitions, each with a note.
    fn send_offsets(
        &self,
        offsets: &[(&str, i32, i64)],
        note: &str,
        group: &GroupMetadata,
        limit: Duration,
    ) -> Result<(), TransactionError>;

    fn commit(&self, limit: Duration) -> Result<(), TransactionError>;

    fn abort(&self, limit: Duration) -> Result<(), TransactionError>;

    /// Whether brokers take no more transactions of this client, because they have ended one or know a later client.
    fn is_fenced(&self) -> bool;

    /// Whether it has failed in a way that another client with the same configuration would too.
    fn is_rejected(&self) -> bool {
        false
    }

    fn now(&self) -> Instant {
        Instant::now()
    }

    /// How much of a wait is left for the thread that waits: all of it, unless time passes by itself here.
    fn wait(&self, time: Duration) -> Duration {
        time
    }
}

impl Transactor for PolledWriter {
    fn init(&self, limit: Duration) -> Result<(), TransactionError> {
        self.writer.init_transactions(limit)
    }

    fn begin(&self) -> Result<(), TransactionError> {
        self.writer.begin_transaction()
    }

    fn write(&self, record: &Outgoing<'_>) -> Result<(), RDKafkaErrorCode> {
        self.writer.write(record, Receipt::None).map_err(|refused| refused.code)
    }

    fn flush(&self, limit: Duration) -> usize {
        self.writer.flush(limit)
    }

    fn send_offsets(
        &self,
        offsets: &[(&str, i32, i64)],
        note: &str,
        group: &GroupMetadata,
        limit: Duration,
    ) -> Result<(), TransactionError> {
        self.writer.send_offsets(offsets, note, group, limit)
    }

    fn commit(&self, limit: Duration) -> Result<(), TransactionError> {
        self.writer.commit_transaction(limit)
    }

    fn abort(&self, limit: Duration) -> Result<(), TransactionError> {
        self.writer.abort_transaction(limit)
    }

    fn is_fenced(&self) -> bool {
        matches!(self.writer.client().fatal_error(), Some((RDKafkaErrorCode::Fenced, _)))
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
        self.writer.client().fatal_error().is_some_and(|(code, _)| PERMANENT.contains(&code))
    }
}

/// Whose turn it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    First,
    Second,
}

impl Turn {
    /// The transactional id of a client, given that of the first.
    pub(crate) fn transactional_id(self, first: &str) -> String {
        match self {
            Self::First => first.to_owned(),
            Self::Second => format!("{first}.second"),
        }
    }
}
