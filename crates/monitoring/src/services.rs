//! What the instances of services report, and the history of an event-sourced entity.

use serde::Serialize;
use serde_json::Value;

/// One attempt to read the metrics of a service instance.
#[derive(Clone, Debug)]
pub struct InstanceScrape {
    /// The service.
    pub service: String,
    /// The name of the process under `topology up`, or else the address.
    pub instance: String,
    /// The `host:port` of its HTTP endpoints.
    pub address: String,
    /// When `topology up` started the process, in milliseconds since 1970; `None` for a configured address.
    pub started_at: Option<u64>,
    /// When the attempt ended, in milliseconds since 1970.
    pub at_ms: u64,
    /// The response, or why there is none.
    pub report: Result<InstanceReport, String>,
}

/// The responses of an instance to `/metrics` and `/ready`.
#[derive(Clone, Debug, Default)]
pub struct InstanceReport {
    /// The metrics, in the Prometheus text format.
    pub metrics: String,
    /// Why it is not ready.
    pub reasons: Vec<String>,
    /// The instance's last error, from processing a record or from its Kafka client.
    pub last_error: Option<String>,
}

/// The latest events of one entity of an aggregate.
#[derive(Clone, Debug, Default, Serialize)]
pub struct EntityHistory {
    /// The events, oldest first.
    pub events: Vec<EntityEvent>,
    /// The number of earlier events that are not listed.
    pub omitted: u64,
    /// Why the events have no states.
    pub states_problem: Option<String>,
    /// Why later events may be missing.
    pub events_problem: Option<String>,
}

/// An event of an entity.
#[derive(Clone, Debug, Serialize)]
pub struct EntityEvent {
    /// The version of the entity after the event.
    pub version: Option<u64>,
    /// The timestamp, in RFC 3339 format.
    pub time: Option<String>,
    /// The event type; empty if it is unknown.
    pub name: String,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
    /// The event.
    pub event: Value,
    /// The state after the event.
    pub state: Option<Value>,
}
