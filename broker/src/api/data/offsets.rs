//! Handles `ListOffsets` and `OffsetForLeaderEpoch`.

use std::collections::HashSet;
use std::io;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use kafka_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};

use super::lookup::{self, ServedBy};
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::storage_error;
use crate::storage::log::{Log, TimestampAndOffset};
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::{Partition, TopicPartition};

/// The replica id that consumers send.
const CONSUMER: i32 = -1;
/// The debugging replica id, which may read from any replica and up to the log end offset.
const DEBUGGER: i32 = -2;

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

pub(crate) fn list_offsets(machine: &mut Machine, cx: &Context, request: &ListOffsetsRequest) -> Outcome {
    let duplicated = duplicates(&request.topics);
    let mut topics = Vec::with_capacity(request.topics.len());
    for topic in &request.topics {
        let id = machine.metadata.topic(&topic.name).map(|topic| topic.id);
        let allowed = cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, &topic.name);
        let mut partitions: Vec<ListOffsetsPartitionResponse> = Vec::with_capacity(topic.partitions.len());
        for requested in &topic.partitions {
            let is_duplicate = duplicated.contains(&(topic.name.as_str(), requested.partition_index));
            if is_duplicate && partitions.iter().any(|known| known.partition_index == requested.partition_index) {
                continue;
            }
            let found = if !allowed {
                Err(ResponseError::TopicAuthorizationFailed)
            } else if is_duplicate {
                Err(ResponseError::InvalidRequest)
            } else if !is_supported(requested.timestamp, cx.version) {
                Err(ResponseError::UnsupportedVersion)
            } else {
                let key = id.map(|topic| TopicPartition { topic, partition: requested.partition_index });
                find(machine, cx, key, request, requested)
            };
            partitions.push(partition_response(requested.partition_index, cx.version, found));
        }
        topics.push(ListOffsetsTopicResponse::default().with_name(topic.name.clone()).with_partitions(partitions));
    }
    ListOffsetsResponse::default().with_topics(topics).into()
}

fn duplicates(topics: &[ListOffsetsTopic]) -> HashSet<(&str, i32)> {
    let all = topics.iter().flat_map(|topic| topic.partitions.iter().map(|requested| (topic.name.as_str(), requested)));
    let mut keys: Vec<(&str, i32)> = all.map(|(name, requested)| (name, requested.partition_index)).collect();
    keys.sort_unstable();
    keys.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| pair[0]).collect()
}

/// Whether this version of the request supports the timestamp. Later versions added special negative values.
fn is_supported(timestamp: i64, version: i16) -> bool {
    match timestamp {
        LATEST | EARLIEST | 0.. => true,
        MAX_TIMESTAMP => version >= 7,
        EARLIEST_LOCAL => version >= 8,
        LATEST_TIERED => version >= 9,
        EARLIEST_PENDING_UPLOAD => version >= 11,
        _ => false,
    }
}

fn find(
    machine: &Machine,
    cx: &Context,
    key: Option<TopicPartition>,
    request: &ListOffsetsRequest,
    requested: &ListOffsetsPartition,
) -> Result<Option<TimestampAndOffset>, ResponseError> {
    let served_by = if request.replica_id.0 == DEBUGGER { ServedBy::AnyReplica } else { ServedBy::Leader };
    let (partition, log) = lookup::partition(machine, cx, key, requested.current_leader_epoch, served_by)?;
    let bound = match request.isolation_level {
        1 if request.replica_id.0 == CONSUMER => log.last_stable_offset(),
        _ => log.end_offset(),
    };
    let at = |offset, leader_epoch| TimestampAndOffset { offset, timestamp: -1, leader_epoch };
    match requested.timestamp {
        LATEST => Ok(Some(at(bound, partition.leader_epoch))),
        EARLIEST | EARLIEST_LOCAL => Ok(Some(at(log.start_offset(), first_epoch(log, partition.leader_epoch)))),
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => Ok(None),
        MAX_TIMESTAMP => below(bound, log.latest_time()),
        timestamp => below(bound, log.at_time(timestamp)),
    }
}

/// Returns the leader epoch of the first record, or the current leader epoch if the log is empty.
fn first_epoch(log: &Log, leader_epoch: i32) -> i32 {
    log.epoch_at(log.start_offset()).unwrap_or(leader_epoch)
}

fn below(
    bound: i64,
    found: io::Result<Option<TimestampAndOffset>>,
) -> Result<Option<TimestampAndOffset>, ResponseError> {
    let found = found.map_err(|error| storage_error(&error))?;
    Ok(found.filter(|found| found.offset < bound))
}

fn partition_response(
    index: i32,
    version: i16,
    found: Result<Option<TimestampAndOffset>, ResponseError>,
) -> ListOffsetsPartitionResponse {
    let response = ListOffsetsPartitionResponse::default().with_partition_index(index);
    match found {
        Ok(Some(found)) => {
            let epoch = if version >= 4 { found.leader_epoch } else { -1 };
            response.with_offset(found.offset).with_timestamp(found.timestamp).with_leader_epoch(epoch)
        }
        Ok(None) => response.with_offset(-1).with_timestamp(-1),
        Err(error) => response.with_error_code(error.code()).with_offset(-1).with_timestamp(-1),
    }
}

/// Handles `OffsetForLeaderEpoch`, with which consumers and followers detect log truncation (KIP-320).
pub(crate) fn offset_for_leader_epoch(
    machine: &mut Machine,
    cx: &Context,
    request: &OffsetForLeaderEpochRequest,
) -> Outcome {
    let is_broker = cx.is_authorized(machine, Operation::ClusterAction, ResourceType::Cluster, CLUSTER);
    let result = |topic: &OffsetForLeaderTopic| {
        let id = machine.metadata.topic(&topic.topic).map(|topic| topic.id);
        let allowed = is_broker || cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, &topic.topic);
        let partitions = topic.partitions.iter().map(|requested| {
            let key = id.map(|topic| TopicPartition { topic, partition: requested.partition });
            let response = EpochEndOffset::default().with_partition(requested.partition).with_leader_epoch(-1);
            match if allowed {
                requested_epoch_end(machine, cx, key, requested)
            } else {
                Err(ResponseError::TopicAuthorizationFailed)
            } {
                Ok(Some((epoch, end))) => response.with_leader_epoch(epoch).with_end_offset(end),
                Ok(None) => response.with_end_offset(-1),
                Err(error) => response.with_error_code(error.code()).with_end_offset(-1),
            }
        });
        OffsetForLeaderTopicResult::default().with_topic(topic.topic.clone()).with_partitions(partitions.collect())
    };
    let topics = request.topics.iter().map(result).collect();
    OffsetForLeaderEpochResponse::default().with_topics(topics).into()
}

/// Checks that the receiving broker leads the partition, and returns the end offset of the requested epoch.
fn requested_epoch_end(
    machine: &Machine,
    cx: &Context,
    key: Option<TopicPartition>,
    requested: &OffsetForLeaderPartition,
) -> Result<Option<(i32, i64)>, ResponseError> {
    let (partition, log) = lookup::partition(machine, cx, key, requested.current_leader_epoch, ServedBy::Leader)?;
    Ok(epoch_end(partition, log, requested.leader_epoch))
}

/// Returns the largest leader epoch up to `epoch`, and its end offset. The current epoch ends at the log end offset.
pub(crate) fn epoch_end(partition: &Partition, log: &Log, epoch: i32) -> Option<(i32, i64)> {
    if epoch == partition.leader_epoch {
        return Some((epoch, log.end_offset()));
    }
    (0..partition.leader_epoch).contains(&epoch).then(|| log.epoch_end(epoch)).flatten()
}
