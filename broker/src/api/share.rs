//! Share groups (KIP-932): several members consume the same partition, and acknowledge each record individually.
//!
//! - `group`: assigns partitions to members, as pure logic
//! - `queue`: the delivery state of the records of one share partition, as pure logic
//! - `membership`, `fetch`, `acknowledge`, `offsets`: the request handlers
//! - `session`: the partitions that a member fetches from a broker
//! - `store`: persists each share partition in `__share_group_state`
//!
//! Membership is not persisted, so members rejoin after a restart.

mod queue;
mod group;
mod session;
mod settings;
mod store;

mod acknowledge;
mod fetch;
mod membership;
mod offsets;

use std::collections::{BTreeMap, HashMap};

use uuid::Uuid;

use crate::api::machine::{ConnectionId, Machine, RequestId};
use crate::protocol::Timestamp;
use crate::storage::metadata::TopicPartition;

pub(crate) use acknowledge::acknowledge;
pub(crate) use fetch::fetch;
pub(crate) use membership::{describe, heartbeat};
pub(crate) use offsets::{alter_offsets, delete_offsets, describe_offsets};

/// The group id and the partition that identify a share partition.
type SharePartitionKey = (String, TopicPartition);
/// The broker id, group id and member id that identify a share session.
type SessionKey = (i32, String, String);

/// A share partition, and its last persisted state.
#[derive(Debug)]
struct SharePartition {
    queue: queue::Queue,
    persisted: Option<(i64, Vec<queue::StateBatch>)>,
    snapshot_epoch: i32,
}

/// The state of all share groups in the cluster.
#[derive(Debug, Default)]
pub(crate) struct Shares {
    groups: BTreeMap<String, group::Group>,
    partitions: HashMap<SharePartitionKey, SharePartition>,
    sessions: HashMap<SessionKey, session::Session>,
    parked: HashMap<RequestId, fetch::Parked>,
    /// No acquisition lock expires before this time.
    due: Option<Timestamp>,
}

impl Shares {
    /// Iterates over the id and the state name of every group.
    pub(crate) fn listed(&self) -> impl Iterator<Item = (&String, &'static str)> {
        self.groups.iter().map(|(id, group)| (id, group.state()))
    }
}

/// Loads the share partitions from `__share_group_state`.
pub(crate) fn recover(machine: &mut Machine) {
    store::load(machine);
}

/// Expires members and acquisition locks, and completes the fetches whose `max_wait_ms` has expired.
pub(crate) fn tick(machine: &mut Machine) {
    membership::tick(machine);
    fetch::tick(machine);
}

/// Retries the share fetches that wait for a partition, after records were appended to it.
pub(crate) fn appended(machine: &mut Machine, key: TopicPartition) {
    if !machine.shares.parked.is_empty() {
        fetch::wake(machine, key);
    }
}

/// Deletes an empty group and its share partitions. Returns `None` if the group does not exist, and `Some(false)` if it
/// has members.
pub(crate) fn delete_group(machine: &mut Machine, id: &str) -> Option<bool> {
    if !machine.shares.groups.get(id)?.members.is_empty() {
        return Some(false);
    }
    machine.shares.groups.remove(id);
    let keys: Vec<SharePartitionKey> =
        machine.shares.partitions.keys().filter(|(group, _)| group == id).cloned().collect();
    for key in keys {
        store::delete(machine, &key);
    }
    Some(true)
}

/// Deletes the share partitions of a deleted topic.
pub(crate) fn topic_deleted(machine: &mut Machine, id: Uuid) {
    let keys: Vec<SharePartitionKey> =
        machine.shares.partitions.keys().filter(|(_, partition)| partition.topic == id).cloned().collect();
    for key in keys {
        store::delete(machine, &key);
    }
}

/// Releases the records that were acquired through a closed connection.
pub(crate) fn disconnected(machine: &mut Machine, connection: ConnectionId) {
    fetch::disconnected(machine, connection);
}

#[cfg(test)]
mod tests;
