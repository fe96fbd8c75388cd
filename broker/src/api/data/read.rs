//! Reads the partitions of a fetch in order, within its size limits.

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::fetch_response::{AbortedTransaction, EpochEndOffset, LeaderIdAndEpoch, PartitionData};
use kafka_protocol::messages::{BrokerId, ProducerId};

use super::lookup::{self, Node, ServedBy};
use super::offsets::epoch_end;
use super::session::{FetchParams, PartitionRef, TopicRef};
use crate::api::machine::{Context, Machine};
use crate::protocol::api_error::storage_error;
use crate::protocol::records::Header;
use crate::storage::log::Log;
use crate::storage::metadata::acl::{Operation, ResourceType};
use crate::storage::metadata::{Partition, Topic, TopicPartition};

/// The first version in which consumers may fetch from followers (KIP-392).
pub(crate) const FOLLOWER_FETCH_VERSION: i16 = 11;
/// The first version in which `NOT_LEADER_OR_FOLLOWER` includes the current leader (KIP-951).
const LEADER_HINT_VERSION: i16 = 16;
/// The replica selector with which a leader redirects consumers to a replica in their rack.
const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Isolation {
    Uncommitted,
    Committed,
}

/// The parameters that apply to all partitions of a fetch.
#[derive(Clone, Debug)]
pub(crate) struct FetchLimits {
    pub(crate) min_bytes: i32,
    pub(crate) max_bytes: i32,
    pub(crate) isolation: Isolation,
    /// The consumer's rack, or `None` if the request version does not allow fetching from followers.
    pub(crate) rack: Option<String>,
}

/// The result of reading the partitions of a fetch.
#[derive(Debug, Default)]
pub(crate) struct ReadResult {
    pub(crate) partitions: Vec<(PartitionRef, PartitionData)>,
    /// Unknown or unauthorized partitions. Unlike other errors, they do not stop the fetch from waiting for the
    /// remaining partitions.
    pub(crate) rejected: Vec<(PartitionRef, PartitionData)>,
    pub(crate) waits_for: Vec<TopicPartition>,
    pub(crate) endpoints: Vec<Node>,
    size: usize,
    /// Whether a partition has an error, a diverging epoch or a preferred replica, which must be reported at once.
    urgent: bool,
}

impl ReadResult {
    /// Whether the fetch should wait, because it has less than `min_bytes` and nothing urgent to report.
    pub(crate) fn may_wait(&self, limits: &FetchLimits) -> bool {
        let needs_more = usize::try_from(limits.min_bytes).is_ok_and(|min| self.size < min);
        needs_more && !self.urgent && !self.waits_for.is_empty()
    }

    fn reject(&mut self, at: &PartitionRef, error: ResponseError) {
        let data = empty_data(at.partition).with_error_code(error.code());
        self.rejected.push((at.clone(), data.with_aborted_transactions(Some(Vec::new()))));
    }
}

fn empty_data(partition: i32) -> PartitionData {
    PartitionData::default()
        .with_partition_index(partition)
        .with_high_watermark(-1)
        .with_aborted_transactions(None)
        .with_records(Some(Bytes::new()))
}

/// Reads the partitions in order. The first batch is returned even if it exceeds a size limit (KIP-74).
pub(crate) fn read<'a>(
    machine: &Machine,
    cx: &Context,
    fetches: impl Iterator<Item = &'a FetchParams>,
    limits: &FetchLimits,
) -> ReadResult {
    let mut result = ReadResult::default();
    let mut topic: Option<(&TopicRef, Result<&Topic, ResponseError>)> = None;
    for params in fetches {
        let found = match topic {
            Some((known, found)) if *known == params.at.topic => found,
            _ => find(machine, cx, &params.at.topic),
        };
        topic = Some((&params.at.topic, found));
        let key = found.map(|topic| TopicPartition { topic: topic.id, partition: params.at.partition });
        let known = key.and_then(|key| match machine.metadata.partition(key) {
            Some(_) => Ok(key),
            None => Err(ResponseError::UnknownTopicOrPartition),
        });
        match known {
            Ok(key) => partition(machine, cx, key, params, limits, &mut result),
            Err(error) => result.reject(&params.at, error),
        }
    }
    result
}

fn find<'a>(machine: &'a Machine, cx: &Context, topic: &TopicRef) -> Result<&'a Topic, ResponseError> {
    let (found, name, missing) = match topic {
        TopicRef::Name(name) => (machine.metadata.topic(name), name.as_str(), ResponseError::UnknownTopicOrPartition),
        TopicRef::Id(id) => {
            let found = machine.metadata.topic_by_id(*id).ok_or(ResponseError::UnknownTopicId)?;
            (Some(found), found.name.as_str(), ResponseError::UnknownTopicId)
        }
    };
    if cx.is_authorized(machine, Operation::Read, ResourceType::Topic, name) {
        found.ok_or(missing)
    } else {
        Err(ResponseError::TopicAuthorizationFailed)
    }
}

fn partition(
    machine: &Machine,
    cx: &Context,
    key: TopicPartition,
    params: &FetchParams,
    limits: &FetchLimits,
    result: &mut ReadResult,
) {
    let room = usize::try_from(limits.max_bytes).unwrap_or(0).saturating_sub(result.size);
    let data = match take(machine, cx, key, params, limits, (room, result.size == 0)) {
        Ok(PartitionRead { data, urgent }) => {
            result.urgent |= urgent;
            result.size += data.records.as_ref().map_or(0, Bytes::len);
            result.waits_for.push(key);
            data
        }
        Err(error) => {
            result.urgent = true;
            let data = empty_data(params.at.partition).with_error_code(error.code());
            let none = (limits.isolation == Isolation::Committed).then(Vec::new);
            with_leader(machine, cx, key, error, data.with_aborted_transactions(none), result)
        }
    };
    result.partitions.push((params.at.clone(), data));
}

fn with_leader(
    machine: &Machine,
    cx: &Context,
    key: TopicPartition,
    error: ResponseError,
    data: PartitionData,
    result: &mut ReadResult,
) -> PartitionData {
    let moved = matches!(error, ResponseError::NotLeaderOrFollower | ResponseError::FencedLeaderEpoch);
    if cx.version < LEADER_HINT_VERSION || !moved {
        return data;
    }
    let Some(leader) = lookup::leader(machine, cx, key) else { return data };
    let new = |node: &Node| result.endpoints.iter().all(|known| known.id != node.id);
    if let Some(node) = leader.node.filter(new) {
        result.endpoints.push(node);
    }
    let current = LeaderIdAndEpoch::default().with_leader_id(BrokerId(leader.id)).with_leader_epoch(leader.epoch);
    data.with_current_leader(current)
}

struct PartitionRead {
    data: PartitionData,
    /// Whether the response has a diverging epoch or a preferred replica, and must be sent without waiting.
    urgent: bool,
}

fn take(
    machine: &Machine,
    cx: &Context,
    key: TopicPartition,
    params: &FetchParams,
    limits: &FetchLimits,
    (room, first): (usize, bool),
) -> Result<PartitionRead, ResponseError> {
    let served_by = if limits.rack.is_some() { ServedBy::AnyReplica } else { ServedBy::Leader };
    let (partition, log) = lookup::partition(machine, cx, Some(key), params.leader_epoch, served_by)?;
    let (start, end, stable) = (log.start_offset(), log.end_offset(), log.last_stable_offset());
    let committed = limits.isolation == Isolation::Committed;
    let data = empty_data(params.at.partition)
        .with_high_watermark(end)
        .with_last_stable_offset(stable)
        .with_log_start_offset(if cx.version >= 5 { start } else { -1 })
        .with_aborted_transactions(committed.then(Vec::new));
    if let Some(replica) = preferred(machine, cx, partition, limits.rack.as_deref()) {
        let data = data.with_preferred_read_replica(BrokerId(replica));
        return Ok(PartitionRead { data, urgent: true });
    }
    if let Some(diverging) = diverging(partition, log, params)? {
        return Ok(PartitionRead { data: data.with_diverging_epoch(diverging), urgent: true });
    }
    if params.offset < start || params.offset > end {
        return Err(ResponseError::OffsetOutOfRange);
    }
    let bound = if committed { stable } else { end };
    let max = room.min(usize::try_from(params.max_bytes).unwrap_or(0));
    if params.offset >= bound || (max == 0 && !first) {
        return Ok(PartitionRead { data, urgent: false });
    }
    let records = log.read(params.offset, bound, max).map_err(|error| storage_error(&error))?;
    if records.len() > max && !first {
        return Ok(PartitionRead { data, urgent: false });
    }
    let aborted = committed.then(|| aborted(log, params.offset, &records, bound));
    Ok(PartitionRead { data: data.with_aborted_transactions(aborted).with_records(Some(records)), urgent: false })
}

/// Returns the preferred read replica: an in-sync replica in the consumer's rack, if the rack-aware selector is
/// configured and the leader is in another rack.
fn preferred(machine: &Machine, cx: &Context, partition: &Partition, rack: Option<&str>) -> Option<i32> {
    let rack = rack.filter(|rack| !rack.is_empty())?;
    if partition.leader != cx.broker || machine.config().broker_str("replica.selector.class") != RACK_AWARE {
        return None;
    }
    let is_in_rack =
        |id: &i32| machine.metadata.brokers.get(id).is_some_and(|b| b.alive && b.rack.as_deref() == Some(rack));
    if is_in_rack(&partition.leader) {
        return None;
    }
    partition.isr.iter().copied().find(is_in_rack)
}

/// Returns the epoch and the offset at which the client's log diverges from this log, if it does.
fn diverging(partition: &Partition, log: &Log, params: &FetchParams) -> Result<Option<EpochEndOffset>, ResponseError> {
    if params.last_fetched_epoch < 0 {
        return Ok(None);
    }
    let known = epoch_end(partition, log, params.last_fetched_epoch);
    let (epoch, end) = known.ok_or(ResponseError::OffsetOutOfRange)?;
    let diverges = epoch < params.last_fetched_epoch || end < params.offset;
    Ok(diverges.then(|| EpochEndOffset::default().with_epoch(epoch).with_end_offset(end)))
}

/// Returns the aborted transactions that overlap the fetched records.
fn aborted(log: &Log, from: i64, records: &Bytes, bound: i64) -> Vec<AbortedTransaction> {
    let to = end_of(records).unwrap_or(bound).min(bound);
    let response = |aborted: crate::storage::log::producer_state::AbortedTxn| {
        let id = ProducerId(aborted.producer_id);
        AbortedTransaction::default().with_producer_id(id).with_first_offset(aborted.first_offset)
    };
    log.producers().aborted(from, to).into_iter().map(response).collect()
}

/// Returns the offset after the last batch.
fn end_of(records: &[u8]) -> Option<i64> {
    let mut rest = records;
    let mut end = None;
    while let Ok(header) = Header::parse(rest) {
        end = Some(header.next_offset());
        rest = rest.get(header.size..).unwrap_or_default();
    }
    end
}
