//! Looks up the partition of a read or write request, with Kafka's checks of the leader and the leader epoch.

use kafka_protocol::error::ResponseError;

use crate::api::machine::{Context, Machine};
use crate::storage::log::Log;
use crate::storage::metadata::{Partition, TopicPartition};

/// Which replicas may serve a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServedBy {
    Leader,
    AnyReplica,
}

/// Returns the partition and its log, if the receiving broker may serve it. A `current_leader_epoch` of −1 is not
/// checked.
///
/// # Errors
///
/// `UNKNOWN_TOPIC_OR_PARTITION` or `NOT_LEADER_OR_FOLLOWER`; `FENCED_LEADER_EPOCH` if the client's leader epoch is
/// older than the broker's, and `UNKNOWN_LEADER_EPOCH` if it is newer.
pub(crate) fn partition<'a>(
    machine: &'a Machine,
    cx: &Context,
    key: Option<TopicPartition>,
    current_leader_epoch: i32,
    served_by: ServedBy,
) -> Result<(&'a Partition, &'a Log), ResponseError> {
    let key = key.ok_or(ResponseError::UnknownTopicOrPartition)?;
    let partition = machine.metadata.partition(key).ok_or(ResponseError::UnknownTopicOrPartition)?;
    // A broker without a replica has no leader epoch to compare, so this check comes first.
    if !partition.replicas.contains(&cx.broker) {
        return Err(ResponseError::NotLeaderOrFollower);
    }
    check_epoch(current_leader_epoch, partition.leader_epoch)?;
    if served_by == ServedBy::Leader && partition.leader != cx.broker {
        return Err(ResponseError::NotLeaderOrFollower);
    }
    let log = machine.logs.get(key).ok_or(ResponseError::KafkaStorageError)?;
    Ok((partition, log))
}

fn check_epoch(requested: i32, current: i32) -> Result<(), ResponseError> {
    match requested {
        ..0 => Ok(()),
        requested if requested < current => Err(ResponseError::FencedLeaderEpoch),
        requested if requested > current => Err(ResponseError::UnknownLeaderEpoch),
        _ => Ok(()),
    }
}

/// The current leader of a partition, for a client that sent its request to another broker (KIP-951).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leader {
    /// −1 if the partition has no leader.
    pub(crate) id: i32,
    pub(crate) epoch: i32,
    /// The leader's address, if it is alive and has the listener that the client used.
    pub(crate) node: Option<Node>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) id: i32,
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) rack: Option<String>,
}

pub(crate) fn leader(machine: &Machine, cx: &Context, key: TopicPartition) -> Option<Leader> {
    let partition = machine.metadata.partition(key)?;
    let (id, epoch) = (partition.leader, partition.leader_epoch);
    let broker = machine.metadata.brokers.get(&id).filter(|broker| broker.alive);
    let node = broker.and_then(|broker| {
        let (host, port) = broker.endpoints.get(&cx.listener)?;
        Some(Node { id, host: host.clone(), port: *port, rack: broker.rack.clone() })
    });
    Some(Leader { id, epoch, node })
}
