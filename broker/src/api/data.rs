//! The data plane: `Produce`, `Fetch` with sessions and long polling, `ListOffsets`, `OffsetForLeaderEpoch` and
//! `DeleteRecords`.

pub(crate) mod delete;
pub(crate) mod fetch;
mod lookup;
pub(crate) mod offsets;
pub(crate) mod produce;
mod read;
mod session;

use std::collections::{HashMap, HashSet};

use uuid::Uuid;

use crate::api::machine::{ConnectionId, Machine, RequestId};
use crate::protocol::Timestamp;
use crate::storage::config::TopicConfig;
use crate::storage::metadata::TopicPartition;
use session::Sessions;

/// The state of the data plane: parked fetches, fetch sessions and cached topic configs.
#[derive(Debug, Default)]
pub(crate) struct Data {
    parked: HashMap<RequestId, fetch::Parked>,
    waiting: HashMap<TopicPartition, HashSet<RequestId>>,
    /// The fetch session cache of each broker.
    sessions: HashMap<i32, Sessions>,
    /// The effective configs of each topic. Any config change clears this cache.
    configs: HashMap<Uuid, TopicConfig>,
}

/// Returns a topic's effective configs, from the cache if possible.
pub(crate) fn topic_config(machine: &mut Machine, id: Uuid, name: &str) -> TopicConfig {
    if let Some(cached) = machine.data.configs.get(&id) {
        return *cached;
    }
    let config = machine.config().topic(name);
    machine.data.configs.insert(id, config);
    config
}

pub(crate) fn config_changed(machine: &mut Machine) {
    machine.data.configs.clear();
}

/// Retries the fetches that wait for a partition, after records were appended to it.
pub(crate) fn appended(machine: &mut Machine, key: TopicPartition) {
    crate::api::share::appended(machine, key);
    let Some(request_ids) = machine.data.waiting.get(&key) else { return };
    for request_id in request_ids.clone() {
        fetch::retry(machine, request_id, fetch::Wait::Continue);
    }
}

/// Completes the fetches whose `max_wait_ms` has expired.
pub(crate) fn tick(machine: &mut Machine) {
    let now = machine.now();
    let due: Vec<(RequestId, Timestamp)> =
        machine.data.parked.iter().map(|(request_id, parked)| (*request_id, parked.until)).collect();
    for (request_id, until) in due {
        if until <= now {
            fetch::retry(machine, request_id, fetch::Wait::Over);
        } else {
            machine.wake_at(until);
        }
    }
}

/// Completes the fetches that wait for a deleted topic.
pub(crate) fn topic_deleted(machine: &mut Machine, id: Uuid) {
    machine.data.configs.remove(&id);
    let keys: Vec<TopicPartition> = machine.data.waiting.keys().filter(|key| key.topic == id).copied().collect();
    for key in keys {
        complete_waiting(machine, key);
    }
}

/// Completes the fetches that wait for a partition whose leader or replicas have changed.
pub(crate) fn partition_changed(machine: &mut Machine, id: Uuid, partition: i32) {
    complete_waiting(machine, TopicPartition { topic: id, partition });
}

fn complete_waiting(machine: &mut Machine, key: TopicPartition) {
    for request_id in machine.data.waiting.get(&key).cloned().unwrap_or_default() {
        fetch::retry(machine, request_id, fetch::Wait::Over);
    }
}

/// Drops the parked fetches of a closed connection.
pub(crate) fn disconnected(machine: &mut Machine, connection: ConnectionId) {
    let removed: Vec<RequestId> =
        machine.data.parked.iter().filter(|(_, parked)| parked.cx.connection == connection).map(|(t, _)| *t).collect();
    for request_id in removed {
        fetch::unpark(machine, request_id);
    }
}

#[cfg(test)]
pub(crate) mod tests;
