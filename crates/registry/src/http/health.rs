//! The liveness and readiness endpoints, including those of other registry implementations, and the metrics of the log.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use hyper::StatusCode;
use prometheus_client::metrics::{counter::ConstCounter, gauge::ConstGauge};
use prometheus_client::registry::Registry;
use serde_json::json;

use super::reply::Reply;
use crate::core::state::State;
use crate::service::{InstanceRole, Service};

/// Describes the current startup phase, for responses before the registry is ready.
#[derive(Clone, Debug, Default)]
pub(crate) struct Status(Arc<Mutex<&'static str>>);

impl Status {
    pub(crate) fn set(&self, phase: &'static str) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = phase;
    }

    fn get(&self) -> &'static str {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `GET /health/live`: succeeds whenever the process is running.
pub(super) fn live() -> Reply {
    Reply::json(&json!({ "status": "live" }))
}

/// `GET /health/ready`: succeeds once the log has been read to its end, so that responses are correct.
pub(super) fn ready(service: &Service, status: &Status) -> Reply {
    match not_ready(service, status) {
        Some(reason) => {
            let body = json!({ "status": "not ready", "reason": reason });
            Reply::json(&body).with_status(StatusCode::SERVICE_UNAVAILABLE)
        }
        None => Reply::json(&match service.role() {
            InstanceRole::Leader => json!({ "status": "ready", "role": "leader" }),
            InstanceRole::Follower(Some(leader)) => json!({ "status": "ready", "role": "follower", "leader": leader }),
            InstanceRole::Follower(None) => json!({ "status": "ready", "role": "follower" }),
        }),
    }
}

/// `GET /_health`, in Karapace's format.
pub(super) fn karapace(service: &Service, status: &Status, started: Instant) -> Reply {
    let reason = not_ready(service, status);
    let body = json!({
        "process_uptime_sec": started.elapsed().as_secs(),
        "service_name": "topology-registry",
        "service_version": env!("CARGO_PKG_VERSION"),
        "status": { "schema_registry_ready": reason.is_none() },
    });
    let code = if reason.is_none() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    Reply::json(&body).with_status(code)
}

/// `GET /master_available`, in Karapace's format.
pub(super) fn master_available(service: &Service, status: &Status) -> Reply {
    let is_known = service.role() != InstanceRole::Follower(None);
    Reply::json(&json!({ "master_available": is_known && not_ready(service, status).is_none() }))
}

/// The reason why the registry is not ready, or `None` if it is ready.
pub(super) fn not_ready(service: &Service, status: &Status) -> Option<String> {
    let progress = service.replica.progress();
    if progress.caught_up {
        return None;
    }
    Some(format!("{}, {} records read so far", status.get(), progress.next_offset))
}

/// The metrics of the schemas topic and its contents. The encoder adds a period to each help text, and `_total` to counters.
pub(super) fn metrics(service: &Service) -> Registry {
    let (size, progress) = (service.read(State::size), service.replica.progress());
    let read = |counter: &AtomicU64| ConstCounter::new(counter.load(Ordering::Relaxed));
    let flag = |is_set: bool| ConstGauge::new(i64::from(is_set));
    let mut metrics = Registry::with_prefix("topology_registry");
    metrics.register("ready", "Whether the schemas topic has been read to its end", flag(progress.caught_up));
    let help = "Whether this registry is the leader, which writes to the schemas topic";
    metrics.register("leader", help, flag(service.role() == InstanceRole::Leader));
    let help = "The offset after the last record applied";
    metrics.register("log_offset", help, ConstGauge::new(progress.next_offset.max(0)));
    let help = "Records of the schemas topic that were skipped as unusable";
    metrics.register("log_poison", help, ConstCounter::new(service.replica.poison_count()));
    metrics.register("subjects", "Subjects with a live version", ConstGauge::new(size.subjects));
    metrics.register("versions", "Live versions of all subjects", ConstGauge::new(size.versions));
    metrics.register("schemas", "Schemas with an id", ConstGauge::new(size.schemas));
    metrics.register("writes", "Writes acknowledged by Kafka", read(&service.counters.writes));
    metrics.register("failed_writes", "Writes not acknowledged by Kafka", read(&service.counters.failed_writes));
    metrics
}
