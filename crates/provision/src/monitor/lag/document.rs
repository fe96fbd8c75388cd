//! The JSON form of a consumer group, which the console and `topology status` share.

use serde::{Serialize, Serializer};

use super::backlog::{Backlog, GroupBacklog, PartitionOwner};
use super::quantity::{Accuracy, Quantity};
use super::verdict::Verdict;
use super::{GroupMember, GroupStatus, PartitionLag};

/// A group with its lag, its time lag and its status, for serialization.
#[derive(Debug, Serialize)]
pub struct GroupDocument<'a> {
    group: &'a str,
    state: &'a str,
    members: usize,
    consumers: &'a [GroupMember],
    partitions: Partitions<'a>,
    lag: Option<u64>,
    problem: Option<&'a str>,
    lag_accuracy: Option<Accuracy>,
    verdict: Verdict,
    behind_ms: u64,
    behind_accuracy: Accuracy,
}

impl<'a> GroupDocument<'a> {
    /// The document of a group whose backlog has been assessed.
    pub fn new(status: &'a GroupStatus, backlog: &'a GroupBacklog) -> Self {
        let time_lag = backlog.time_lag().unwrap_or(Quantity::UNKNOWN);
        Self {
            group: &status.group,
            state: &status.state,
            members: status.members,
            consumers: &status.consumers,
            partitions: Partitions(status, backlog),
            lag: status.lag,
            problem: status.problem.as_deref(),
            lag_accuracy: backlog.lag(status).map(|lag| lag.accuracy),
            verdict: backlog.verdict(),
            behind_ms: time_lag.value,
            behind_accuracy: time_lag.accuracy,
        }
    }
}

/// Serializes the partitions one by one, because a large cluster has too many to collect.
#[derive(Debug)]
struct Partitions<'a>(&'a GroupStatus, &'a GroupBacklog);

impl Serialize for Partitions<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.1.of(self.0).map(PartitionDocument::new))
    }
}

#[derive(Serialize)]
struct PartitionDocument<'a> {
    #[serde(flatten)]
    offsets: &'a PartitionLag,
    lag_accuracy: Option<Accuracy>,
    verdict: Option<Verdict>,
    behind_ms: Option<u64>,
    behind_accuracy: Option<Accuracy>,
    next_offset: Option<i64>,
    next_timestamp_ms: Option<u64>,
    log_start_offset: Option<i64>,
    lost: u64,
    lost_accuracy: Accuracy,
    pending_offsets: u64,
    owner: Option<&'a PartitionOwner>,
    problem: Option<String>,
}

impl<'a> PartitionDocument<'a> {
    fn new((offsets, backlog): (&'a PartitionLag, &'a Backlog)) -> Self {
        Self {
            offsets,
            lag_accuracy: backlog.lag(offsets).map(|lag| lag.accuracy),
            verdict: backlog.verdict,
            behind_ms: backlog.time_lag.map(|time| time.value),
            behind_accuracy: backlog.time_lag.map(|time| time.accuracy),
            next_offset: backlog.next.map(|next| next.offset),
            next_timestamp_ms: backlog.next.and_then(|next| next.timestamp_ms),
            log_start_offset: backlog.log_start_offset,
            lost: backlog.lost.value,
            lost_accuracy: backlog.lost.accuracy,
            pending_offsets: backlog.pending_offsets,
            owner: backlog.owner.as_deref(),
            problem: backlog.problem.map(|problem| problem.to_string()),
        }
    }
}
