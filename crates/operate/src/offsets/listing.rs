//! Lists the committed offsets and the lag of consumer groups.

use provision::GroupMember;
use serde::Serialize;

use crate::FORMAT_VERSION;
use crate::context::{ClusterContext, Group};
use crate::failure::Failure;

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
    /// The number of offsets that the group has yet to process.
    pub lag: i64,
    /// The earliest offset that has not been deleted.
    pub log_start_offset: i64,
    /// The committed offset, if there is one.
    pub committed_offset: Option<i64>,
}

/// Lists the offsets of the named service or group, or else of all services.
pub fn list(context: &ClusterContext, name: Option<&str>) -> Result<OffsetListing, Failure> {
    let groups = context.groups(name)?.into_iter().map(group_offsets).collect();
    Ok(OffsetListing { format_version: FORMAT_VERSION, groups })
}

fn group_offsets(group: Group) -> GroupOffsets {
    let partitions = group.relevant().map(|((topic, partition), position)| PartitionOffsets {
        topic: topic.clone(),
        partition: *partition,
        first: position.bounds.first,
        position: position.committed,
        end: position.bounds.end,
        lag: position.lag(),
        log_start_offset: position.bounds.first,
        committed_offset: position.committed,
    });
    GroupOffsets {
        partitions: partitions.collect(),
        group: group.id().to_owned(),
        service: group.owner.service,
        state: group.status.state,
        members: group.status.consumers,
    }
}
