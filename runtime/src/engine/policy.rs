//! A consumer's assignment strategy, start offset and error policy.

use std::time::Duration;

/// The partition assignment strategy of a consumer group. All its members must offer the same one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Assignor {
    /// Partitions that stay with a member keep running through a rebalance.
    #[default]
    CooperativeSticky,
    /// The first choice of librdkafka and of the Java client. A rebalance revokes all partitions.
    Range,
    /// The default of aiokafka. A rebalance revokes all partitions.
    RoundRobin,
}

impl Assignor {
    /// The value of `partition.assignment.strategy`.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::CooperativeSticky => "cooperative-sticky",
            Self::Range => "range",
            Self::RoundRobin => "roundrobin",
        }
    }
}

/// Where a group starts in a partition without a committed offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Start {
    /// At the oldest retained record.
    #[default]
    Earliest,
    /// At the end of the partition, as of the start of the group's first member.
    ///
    /// The offset is committed immediately, so a restart skips no record that arrives later. Partitions that are added
    /// later are read from the beginning.
    Latest,
}

/// What to do with a record that has exhausted its retries or cannot be decoded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Then {
    /// Stop the service with exit code 1. The record is not committed, and is delivered again after a restart.
    #[default]
    Stop,
    /// Log the record, count it in `topology_records_skipped_total`, and skip it.
    Skip,
    /// Write the unchanged record to the service's dead-letter topic, with the error in its headers.
    DeadLetter,
}

/// The retry and error policy for failed records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OnError {
    /// The maximum number of retries for a failed record. Default: 5.
    pub retries: u32,
    /// The backoff before the first retry. It doubles with each retry. Default: 200 ms.
    pub backoff_min: Duration,
    /// The maximum backoff between two attempts. Default: 30 s.
    pub backoff_max: Duration,
    /// What to do after the last retry. Default: [`Then::Stop`].
    pub then: Then,
}

impl Default for OnError {
    fn default() -> Self {
        Self {
            retries: 5,
            backoff_min: Duration::from_millis(200),
            backoff_max: Duration::from_secs(30),
            then: Then::Stop,
        }
    }
}
