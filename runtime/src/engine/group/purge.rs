//! Deletes the committed records of repartition topics, which have no retention, and reports when the cluster refuses.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use rdkafka::client::{Client, ClientContext};
use rdkafka::error::RDKafkaErrorCode;

use crate::librdkafka::DeleteRecords;
use crate::service::metrics::Metrics;
use crate::service::readiness::Readiness;

const INTERVAL: Duration = Duration::from_secs(30);

pub(super) struct Purge<'a, C: ClientContext> {
    requests: DeleteRecords<'a, C>,
    requested: Instant,
    /// The messages that were logged.
    reported: BTreeSet<String>,
}

impl<'a, C: ClientContext> Purge<'a, C> {
    pub(super) fn new(client: &'a Client<C>) -> Self {
        Self { requests: DeleteRecords::new(client), requested: Instant::now(), reported: BTreeSet::new() }
    }

    /// Requests the deletion of all records before the `committed` offsets, at most once per interval.
    pub(super) fn request(&mut self, committed: impl FnOnce() -> Vec<(&'static str, i32, i64)>) {
        if self.requested.elapsed() >= INTERVAL {
            self.requested = Instant::now();
            self.requests.request(&committed());
        }
    }

    /// Counts each failure, and warns once about each permanent one.
    pub(super) fn report(&mut self, metrics: &Metrics, readiness: &Readiness) {
        for (topic, code) in self.requests.failures() {
            metrics.purge_failed();
            let remedy = match code {
                RDKafkaErrorCode::TopicAuthorizationFailed => "grant the service `Delete` on it",
                RDKafkaErrorCode::PolicyViolation => "its `cleanup.policy` must include `delete`",
                _ => {
                    tracing::debug!(topic, "cannot delete processed records yet: {code}");
                    continue;
                }
            };
            let message = format!(
                "cannot delete the processed records of `{topic}`, so it grows without limit: {code}; {remedy}"
            );
            if self.reported.insert(message.clone()) {
                tracing::warn!("{message}");
                readiness.note_error(message);
            }
        }
    }
}
