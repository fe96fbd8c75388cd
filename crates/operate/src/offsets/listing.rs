//! Lists the committed offsets and the lag of consumer groups.

use provision::lag::{Accuracy, GroupBacklog, Quantity, count_lag};
use provision::observed::PartitionLag;
use provision::{GroupMember, GroupStatus};
use serde::Serialize;

use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::{FORMAT_VERSION, interrupt};

/// The report of `topology offsets show`.
#[derive(Debug, Serialize)]
pub struct OffsetListing {
    format_version: u32,
    /// The groups, in the order of the manifest.
    pub groups: Vec<GroupOffsets>,
}

/// The offsets of one consumer group.
#[derive(Debug, Serialize)]
pub struct GroupOffsets {
    /// The service, if the manifest declares the group.
    pub service: Option<String>,
    /// The group id.
    pub group: String,
    state: String,
    /// The active members.
    pub members: Vec<GroupMember>,
    /// The partitions, sorted by topic and number.
    pub partitions: Vec<PartitionOffsets>,
}

/// The offsets of a consumer group in one partition.
#[derive(Debug, Serialize)]
pub struct PartitionOffsets {
    /// The topic.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// An alias of `log_start_offset`.
    first: i64,
    /// An alias of `committed_offset`.
    position: Option<i64>,
    /// The log end offset.
    pub end: i64,
    /// The records that the group can still read, without transaction markers and aborted records.
    pub lag: i64,
    /// The earliest offset that has not been deleted.
    pub log_start_offset: i64,
    /// The committed offset, if there is one.
    pub committed_offset: Option<i64>,
    /// Whether `lag` is exact.
    pub lag_accuracy: Accuracy,
    /// The unread offsets behind an open transaction, which are not part of `lag`.
    pub pending_offsets: u64,
}

/// Lists the offsets of the named service or group, or else of all services.
pub fn list(context: &ClusterContext, name: Option<&str>) -> Result<OffsetListing, Failure> {
    let groups = context.groups(name)?;
    let positions = groups.iter().map(positions).collect();
    let (counted, report) =
        interrupt::block_on(async { Ok::<_, Failure>(count_lag(&context.connection, positions).await?) })?;
    let groups = groups
        .into_iter()
        .zip(counted.iter().zip(&report.groups))
        .map(|(group, (counted, backlog))| group_offsets(group, counted, backlog));
    Ok(OffsetListing { format_version: FORMAT_VERSION, groups: groups.collect() })
}

/// The group with the offsets at which it would continue, in the place of its committed offsets.
fn positions(group: &Group) -> GroupStatus {
    let partitions = group.relevant().map(|((topic, number), position)| {
        // The bounds end at the last stable offset, but the status has the end offset of a committed partition.
        let listed =
            group.status.partitions.iter().find(|listed| listed.partition == *number && listed.topic == *topic);
        let end = listed.and_then(|listed| listed.end).max(Some(position.bounds.end));
        PartitionLag { topic: topic.clone(), partition: *number, committed: Some(position.next()), end, lag: None }
    });
    GroupStatus { partitions: partitions.collect(), ..group.status.clone() }
}

fn group_offsets(group: Group, counted: &GroupStatus, backlog: &GroupBacklog) -> GroupOffsets {
    let partitions = group.relevant().zip(backlog.of(counted)).map(|((_, position), (counted, backlog))| {
        let lag = backlog.lag(counted).unwrap_or(Quantity::UNKNOWN);
        // Only the manifest says where a group starts without a committed offset.
        let has_start = position.committed.is_some() || group.owner.service.is_some();
        let lag = if has_start { lag } else { Quantity::at_most(lag.value) };
        PartitionOffsets {
            topic: counted.topic.clone(),
            partition: counted.partition,
            first: position.bounds.first,
            position: position.committed,
            end: counted.end.unwrap_or(position.bounds.end),
            lag: i64::try_from(lag.value).unwrap_or(i64::MAX),
            log_start_offset: position.bounds.first,
            committed_offset: position.committed,
            lag_accuracy: lag.accuracy,
            pending_offsets: backlog.pending_offsets,
        }
    });
    GroupOffsets {
        partitions: partitions.collect(),
        group: group.id().to_owned(),
        service: group.owner.service,
        state: group.status.state,
        members: group.status.consumers,
    }
}
