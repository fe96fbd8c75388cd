//! What the log shows about the records that consumer groups have not read.
//!
//! These types accompany [`GroupStatus`] and [`PartitionLag`], in the same order.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;

use super::quantity::{Accuracy, Quantity};
use super::verdict::Verdict;
use super::{GroupStatus, PartitionLag};

/// The results of one poll that come from reading the log.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LagReport {
    /// One entry for each polled group, in the same order.
    pub groups: Vec<GroupBacklog>,
    /// The record counts of topics, by name.
    pub topics: BTreeMap<Arc<str>, TopicRecords>,
    /// How long the poll read the log. Reading has its own budget, and is no sign of slow brokers.
    pub read_time: Duration,
    /// Why groups may be missing, if a coordinator did not list its groups.
    pub listing_problem: Option<String>,
}

impl LagReport {
    /// The report for groups from a source that does not read the log. Their lag is taken as it is.
    pub fn assumed(groups: &[GroupStatus]) -> Self {
        let backlog = |partition: &PartitionLag| {
            let waiting = partition.end.zip(partition.lag.filter(|lag| *lag > 0));
            let first =
                |(end, lag): (i64, u64)| NextRecord { offset: end.saturating_sub_unsigned(lag), timestamp_ms: None };
            Backlog { next: waiting.map(first), ..Backlog::default() }
        };
        let group = |group: &GroupStatus| GroupBacklog::new(group.partitions.iter().map(backlog).collect());
        Self { groups: groups.iter().map(group).collect(), ..Self::default() }
    }
}

/// The unread records of a group.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct GroupBacklog {
    /// One entry for each of the group's partitions, in the same order.
    pub partitions: Vec<Backlog>,
}

/// The unread records of a group on one partition. Their number is [`PartitionLag::lag`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Backlog {
    /// The status; `None` for a partition that the group does not consume, and before [`Progress`](super::verdict::Progress) has assessed it.
    pub verdict: Option<Verdict>,
    /// The age of the first unread record, in milliseconds; `None` where it does not apply.
    pub time_lag: Option<Quantity>,
    /// The accuracy of the lag as a number of Kafka records. [`lag`](Self::lag) also allows for packs.
    pub accuracy: Accuracy,
    /// The member that the partition is assigned to.
    pub owner: Option<Arc<PartitionOwner>>,
    /// The first unread record, if there is one and it could be read.
    pub next: Option<NextRecord>,
    /// The log start offset; `None` if the group has committed the end offset.
    pub log_start_offset: Option<i64>,
    /// The records between the committed offset and the log start offset, which were deleted unread.
    pub lost: Quantity,
    /// The unread offsets from the first record of the oldest open transaction on. They are not part of the lag.
    pub pending_offsets: u64,
    /// The records that the group has committed since the previous poll.
    pub consumed: Quantity,
    /// Why the log could not be read.
    pub problem: Option<ReadProblem>,
    /// Whether the loss is a single offset that may have been the marker after the last record that the group read.
    pub(crate) may_have_lost_a_marker: bool,
    /// Whether the group has no committed offset, and may or may not start at the log start offset.
    pub(crate) has_unknown_start: bool,
    /// The lag with each pack as one record, if the log was read.
    pub(crate) kafka_records: Option<u64>,
    /// The accuracy of the lag in single records, if the log was read.
    pub(crate) unpacked_accuracy: Accuracy,
}

/// The member of a group that a partition is assigned to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PartitionOwner {
    /// Its `client.id`.
    pub client_id: String,
    /// The address that the brokers see.
    pub host: String,
    /// The id that the coordinator gave it.
    pub member_id: String,
    /// Its `group.instance.id`, if it is a static member.
    pub instance_id: Option<String>,
}

/// The first record that a consumer receives from some offset on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NextRecord {
    /// Its offset.
    pub offset: i64,
    /// Its timestamp in milliseconds since 1970; `None` if it has none, or its batch cannot be decoded.
    pub timestamp_ms: Option<u64>,
}

/// Why a partition's log could not be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReadProblem {
    /// The principal lacks Read on the topic.
    Unauthorized,
    /// The leader failed, or returned no records.
    Unavailable,
    /// The records have a message format older than that of Kafka 0.11, or are corrupt.
    Format,
}

impl fmt::Display for ReadProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unauthorized => {
                "records cannot be told from transaction markers without Read on the topic; \
                 an ACL that allows this principal Read makes the lag and the status exact"
            }
            Self::Unavailable => "the leader did not return the partition's offsets or records",
            Self::Format => "the log has record batches that cannot be parsed",
        })
    }
}

/// The records of a topic that a `read_committed` consumer receives.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TopicRecords {
    /// The records of each partition, by number; `None` if its offsets are unknown.
    pub partitions: Box<[Option<PartitionRecords>]>,
    /// What was appended since polling began; `None` unless all leaders responded.
    pub appended: Option<Appended>,
    /// When the offsets were read, in milliseconds since 1970.
    pub at_ms: u64,
    /// Its `cleanup.policy`, if that could be read.
    pub cleanup_policy: Option<Arc<str>>,
}

/// The records between two offsets of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PartitionRecords {
    /// The log start offset.
    pub start: i64,
    /// The end offset.
    pub end: i64,
    /// The number of records.
    pub records: Quantity,
}

/// Counters of a topic. They restart at 0 if it is recreated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Appended {
    /// When the end offsets were read, in milliseconds since 1970.
    pub at_ms: u64,
    /// The sum of the end offsets.
    pub end: i64,
    /// The records that were appended, without transaction markers and aborted records.
    pub records: u64,
    /// The appended offsets whose records were estimated from a sample.
    pub estimated: u64,
}

impl GroupBacklog {
    pub(crate) fn new(partitions: Vec<Backlog>) -> Self {
        Self { partitions }
    }

    /// Pairs the partitions of the group with their backlogs.
    pub fn of<'a>(&'a self, status: &'a GroupStatus) -> impl Iterator<Item = (&'a PartitionLag, &'a Backlog)> + Clone {
        status.partitions.iter().zip(&self.partitions)
    }

    /// The most severe status of any partition.
    pub fn verdict(&self) -> Verdict {
        self.partitions.iter().filter_map(|backlog| backlog.verdict).max().unwrap_or_default()
    }

    /// The total lag; `None` if it is unknown on every partition.
    pub fn lag(&self, status: &GroupStatus) -> Option<Quantity> {
        total_lag(self.of(status), Backlog::lag)
    }

    /// The total lag with each pack as one record, which is comparable over time. `None` if a part of it is unknown.
    pub fn comparable_lag(&self, status: &GroupStatus) -> Option<u64> {
        let lag = total_lag(self.of(status), Backlog::kafka_records)?;
        matches!(lag.accuracy, Accuracy::Exact | Accuracy::AtMost).then_some(lag.value)
    }

    /// The lag on one topic; `None` if it is unknown on every partition.
    pub fn lag_on(&self, status: &GroupStatus, topic: &str) -> Option<Quantity> {
        total_lag(self.of(status).filter(|(partition, _)| partition.topic == topic), Backlog::lag)
    }

    /// The highest time lag of any partition, in milliseconds; `None` if it is unknown.
    pub fn time_lag(&self) -> Option<Quantity> {
        self.partitions.iter().filter_map(|backlog| backlog.time_lag).reduce(Quantity::larger)?.known()
    }

    /// The records that were deleted unread.
    pub fn lost(&self) -> Quantity {
        self.partitions.iter().map(|backlog| backlog.lost).sum()
    }

    /// The unread offsets behind open transactions.
    pub fn pending_offsets(&self) -> u64 {
        self.partitions.iter().map(|backlog| backlog.pending_offsets).sum()
    }

    /// Explains the status of the group by one of its partitions, if the lag alone does not.
    pub fn explanation(&self, status: &GroupStatus) -> Option<String> {
        let verdict = Some(self.verdict());
        let worst = self.of(status).filter(|(_, backlog)| backlog.verdict == verdict);
        let mut explained = worst.filter_map(|(partition, backlog)| Some((partition, backlog.explanation(partition)?)));
        let (PartitionLag { topic, partition, .. }, why) = explained.next()?;
        let others = match explained.count() {
            0 => String::new(),
            1 => " (and 1 more partition)".to_owned(),
            count => format!(" (and {count} more partitions)"),
        };
        Some(format!("partition {partition} of {topic}{others}: {why}"))
    }
}

impl Backlog {
    /// The lag of the partition, with its accuracy.
    pub fn lag(&self, partition: &PartitionLag) -> Option<Quantity> {
        partition.lag.map(|value| Quantity { value, accuracy: self.accuracy.and(self.unpacked_accuracy) })
    }

    fn kafka_records(&self, partition: &PartitionLag) -> Option<Quantity> {
        self.kafka_records.or(partition.lag).map(|value| Quantity { value, accuracy: self.accuracy })
    }

    /// Whether the group consumes this partition. It does not if it would start at the end, and has no member there.
    pub(crate) fn is_consumed(&self, partition: &PartitionLag) -> bool {
        partition.committed.is_some() || partition.lag.is_some() || self.owner.is_some() || self.problem.is_some()
    }

    /// Explains the status of the partition, if its lag alone does not.
    pub fn explanation(&self, partition: &PartitionLag) -> Option<String> {
        let (committed, end) = (partition.committed.unwrap_or_default(), partition.end.unwrap_or_default());
        let (start, lost, pending) = (self.log_start_offset.unwrap_or_default(), self.lost, self.pending_offsets);
        let records = if lost.value == 1 { "record was" } else { "records were" };
        Some(match (self.verdict?, self.problem) {
            (Verdict::DataLost, _) => format!(
                "{lost} {records} deleted unread, between the committed offset {committed} and the log start offset {start}"
            ),
            (Verdict::OutOfRange, _) => format!(
                "the committed offset {committed} is beyond the end offset {end}, as after a truncation or a recreation of the topic"
            ),
            (Verdict::Uncommitted, _) => {
                "it is assigned and has records, but the group has never committed an offset for it".to_owned()
            }
            (Verdict::Stopped | Verdict::Stalled, Some(problem)) if self.next.is_none() => {
                format!("the waiting offsets have grown without a commit, but {problem}")
            }
            (_, Some(problem)) => problem.to_string(),
            (Verdict::Blocked | Verdict::Unknown, _) if pending > 0 => format!(
                "an open transaction holds back `read_committed` consumers at offset {}, with the end offset at {end}",
                end.saturating_sub_unsigned(pending)
            ),
            (Verdict::Unknown, _) if self.may_have_lost_a_marker => {
                format!("offset {committed} was deleted unread, and was either a record or a transaction marker")
            }
            (Verdict::Unknown, _) if self.next.is_some() => {
                "records are waiting, and no commit has been observed yet".to_owned()
            }
            (Verdict::Unknown, _) if partition.lag > Some(0) => "the waiting offsets have not been read yet".to_owned(),
            _ => return None,
        })
    }
}

fn total_lag<'a>(
    partitions: impl Iterator<Item = (&'a PartitionLag, &'a Backlog)> + Clone,
    lag: fn(&Backlog, &PartitionLag) -> Option<Quantity>,
) -> Option<Quantity> {
    partitions.clone().find_map(|(partition, _)| partition.lag)?;
    let consumed = partitions.filter(|(partition, backlog)| backlog.is_consumed(partition));
    Some(consumed.map(|(partition, backlog)| lag(backlog, partition).unwrap_or(Quantity::UNKNOWN)).sum())
}
