//! Broker liveness.

use serde::Serialize;

/// The current liveness of the brokers of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ClusterLiveness {
    /// Every current or recently seen broker, ordered by id.
    pub brokers: Vec<BrokerLiveness>,
}

/// The liveness of a broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BrokerLiveness {
    /// Its id.
    pub id: i32,
    /// Its advertised address.
    pub address: String,
    /// Why it does not respond, if it does not.
    pub problem: Option<String>,
    /// How long it has been unresponsive, in milliseconds.
    pub silent_ms: u64,
}
