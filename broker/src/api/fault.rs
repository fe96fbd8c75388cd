//! Fault injection. A fault stays active until it is lifted, and an action happens once.
//!
//! Faults are part of the state machine, so a scenario with faults is as reproducible as one without. The network layer
//! only asks whether a request may proceed ([`gate`]) and whether a broker's ports are open. The
//! [`controller`](crate::api::controller) decides how a fault affects leaders and in-sync replicas.

pub(crate) mod gate;
pub(crate) mod inject;
pub(crate) mod isolation;
pub(crate) mod error_response;

#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

pub(crate) use inject::Faults;

/// A simulated failure that stays active until it is lifted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "fault", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Fault {
    /// The broker is shut down: it closes its connections and refuses new ones, and its partitions get new leaders
    /// immediately.
    BrokerStopped {
        /// The broker.
        broker: i32,
    },
    /// The broker hangs: it accepts connections and requests, but sends no responses. Its replicas leave the ISR after
    /// `replica.lag.time.max.ms`. After `broker.session.timeout.ms` it is fenced, and its partitions get new leaders.
    BrokerFrozen {
        /// The broker.
        broker: i32,
    },
    /// A network partition separates the broker from the other brokers, but not from clients. Its partitions get new
    /// leaders immediately. It serves stale metadata, and requests that need the controller wait until the fault is
    /// lifted.
    BrokerIsolated {
        /// The broker.
        broker: i32,
    },
    /// Appends fail with `KAFKA_STORAGE_ERROR`. Unlike in Apache Kafka, the log directory does not go offline.
    DiskFull {
        /// The broker, or `None` for all brokers.
        broker: Option<i32>,
    },
    /// Matching requests are delayed or fail.
    Requests(RequestFault),
}

/// Selects requests and applies a [`FaultEffect`] to them. A filter that is `None` matches every request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestFault {
    /// Kafka's name of the API, such as `Produce` or `FindCoordinator`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api: Option<String>,
    /// The broker that receives the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker: Option<i32>,
    /// The client's `client.id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// The number of matching requests after which the fault is lifted automatically. Default: unlimited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<u32>,
    /// The effect on matching requests.
    pub mishap: FaultEffect,
}

impl RequestFault {
    /// Applies the effect to every request.
    pub fn any(mishap: FaultEffect) -> Self {
        Self { api: None, broker: None, client_id: None, times: None, mishap }
    }

    /// Applies the effect to the requests of one API.
    pub fn api(api: &str, mishap: FaultEffect) -> Self {
        Self { api: Some(api.to_owned()), ..Self::any(mishap) }
    }

    /// Lifts the fault automatically after this number of matching requests.
    pub fn times(mut self, times: u32) -> Self {
        self.times = Some(times);
        self
    }
}

/// The effect of a [`RequestFault`] on a matching request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FaultEffect {
    /// The request is delayed. As in Kafka, later requests on the same connection wait behind it.
    Delay {
        /// The delay in milliseconds.
        millis: u64,
    },
    /// The request is not handled, and the response has this error in its error code fields.
    Fail {
        /// Kafka's name of the error, such as `NOT_LEADER_OR_FOLLOWER`, or its numeric code.
        error: String,
    },
    /// The request is not handled, and the connection is closed.
    Disconnect,
    /// The request is handled, but the response is lost: the connection is closed instead.
    LoseAnswer,
}

/// A one-time change to a running cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Action {
    /// Moves the leadership of a partition to another replica.
    MoveLeader {
        /// The topic.
        topic: String,
        /// The partition.
        partition: i32,
        /// The new leader. Default: the next in-sync replica.
        to: Option<i32>,
    },
    /// Makes the coordinator of a key discard its state and reload it from the internal topic, with a new leader epoch.
    ForgetCoordinator {
        /// The type of coordinator.
        coordinator: Coordinator,
        /// The group or transactional id.
        key: String,
    },
    /// Shifts the cluster's clock, which triggers the timers that become due.
    ShiftClock {
        /// The shift in milliseconds. A negative value sets the clock back, and delays timers by that amount.
        millis: i64,
    },
    /// Runs retention and compaction now.
    Clean,
}

/// The type of a coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Coordinator {
    /// The group coordinator.
    Group,
    /// The transaction coordinator.
    Transaction,
    /// The share coordinator, which stores the state of share groups.
    Share,
}

/// An active fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultInForce {
    /// The id by which the fault can be lifted.
    pub id: u32,
    /// The fault.
    #[serde(flatten)]
    pub fault: Fault,
    /// The time of injection, in milliseconds on the cluster's clock.
    pub since: i64,
    /// The number of requests that the fault has affected.
    pub hits: u64,
}
