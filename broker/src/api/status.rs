//! Reports the status of a cluster: its brokers, the health of its partitions, and its active faults.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::api::fault::FaultInForce;
use crate::api::machine::Machine;

/// A snapshot of a cluster's status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Status {
    /// The cluster's id.
    pub cluster_id: String,
    /// The version of the program that runs the cluster.
    pub version: String,
    /// The id of the process that runs the cluster.
    pub pid: u32,
    /// The time since the cluster started, in milliseconds.
    pub uptime_ms: u64,
    /// The resident memory of the process, or 0 if the OS does not report it.
    pub memory_bytes: u64,
    /// All brokers, sorted by id.
    pub brokers: Vec<BrokerStatus>,
    /// The number of topics, excluding internal topics.
    pub topics: usize,
    /// The number of Kafka's internal topics.
    pub internal_topics: usize,
    /// The number of partitions in all topics.
    pub partitions: usize,
    /// The number of under-replicated partitions.
    pub under_replicated: usize,
    /// The number of offline partitions, which have no leader.
    pub leaderless: usize,
    /// The number of partitions that are being reassigned.
    pub reassigning: usize,
    /// The number of groups of all types.
    pub groups: usize,
    /// The cluster's clock, in milliseconds since the Unix epoch.
    pub clock_ms: i64,
    /// How far the cluster's clock is ahead of the wall clock, in milliseconds.
    pub clock_shift_ms: i64,
    /// The active faults.
    pub faults: Vec<FaultInForce>,
}

/// The status of one broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BrokerStatus {
    /// The broker id. Ids start at 1.
    pub id: i32,
    /// The broker's rack.
    pub rack: Option<String>,
    /// The `host:port` of each listener.
    pub addresses: BTreeMap<String, String>,
    /// Whether the broker is up, or which fault affects it.
    pub state: BrokerState,
    /// The number of partitions that the broker leads.
    pub leaders: usize,
    /// The number of replicas on the broker.
    pub replicas: usize,
}

impl BrokerStatus {
    /// Whether the broker is in the state [`BrokerState::Up`].
    pub fn is_up(&self) -> bool {
        self.state == BrokerState::Up
    }
}

/// The availability of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BrokerState {
    /// The broker serves requests normally.
    Up,
    /// The broker is shut down.
    Stopped,
    /// The broker hangs, but its session has not expired yet.
    Frozen,
    /// The broker hangs and its session has expired, so its partitions have new leaders.
    Fenced,
    /// The other brokers cannot reach the broker.
    Isolated,
}

/// Returns the status of the cluster. The caller fills in the uptime.
pub(crate) fn of(machine: &Machine) -> Status {
    let metadata = &machine.metadata;
    let all = || metadata.topics().flat_map(|topic| &topic.partitions);
    let internal_topics = metadata.topics().filter(|topic| topic.is_internal()).count();
    Status {
        cluster_id: metadata.cluster_id.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        pid: std::process::id(),
        uptime_ms: 0,
        memory_bytes: memory(),
        brokers: brokers(machine),
        topics: metadata.topics().count() - internal_topics,
        internal_topics,
        partitions: all().count(),
        under_replicated: all().filter(|state| state.isr.len() < state.replicas.len() - state.adding.len()).count(),
        leaderless: all().filter(|state| state.leader < 0).count(),
        reassigning: all().filter(|state| !state.adding.is_empty() || !state.removing.is_empty()).count(),
        groups: machine.groups.all.len(),
        clock_ms: machine.now(),
        clock_shift_ms: machine.clock_shift(),
        faults: machine.faults.list(),
    }
}

fn brokers(machine: &Machine) -> Vec<BrokerStatus> {
    let faults = &machine.faults;
    let all = || machine.metadata.topics().flat_map(|topic| &topic.partitions);
    let response = |id: i32, alive: bool| match () {
        () if faults.is_stopped(id) => BrokerState::Stopped,
        () if faults.is_isolated(id) => BrokerState::Isolated,
        () if faults.is_frozen(id) && alive => BrokerState::Frozen,
        () if !alive => BrokerState::Fenced,
        () => BrokerState::Up,
    };
    let status = |broker: &crate::storage::metadata::Broker| BrokerStatus {
        id: broker.id,
        rack: broker.rack.clone(),
        addresses: broker
            .endpoints
            .iter()
            .map(|(name, (host, port))| (name.clone(), format!("{host}:{port}")))
            .collect(),
        state: response(broker.id, broker.alive),
        leaders: all().filter(|current| current.leader == broker.id).count(),
        replicas: all().filter(|current| current.replicas.contains(&broker.id)).count(),
    };
    machine.metadata.brokers.values().map(status).collect()
}

/// Returns the resident memory of this process.
fn memory() -> u64 {
    host::current().process(std::process::id()).map_or(0, |process| process.resident_bytes)
}
