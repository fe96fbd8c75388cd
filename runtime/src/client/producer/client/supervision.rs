//! The tasks that fail a service whose client, unless it is transactional, can write no more.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::{Callbacks, ClientState};
use crate::client::config;
use crate::client::producer::gate::PartitionId;
use crate::librdkafka::Writer;
use crate::service::{ServiceError, Shutdown, ShutdownDeadline};

/// How often the leaders of overdue partitions are looked up.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How many lookups in a row must contradict the client. Each one gives it the chance to correct itself.
const LEADER_CHECKS: u32 = 5;

/// Stops the service after a fatal client error, since the client rejects every record from then on.
///
/// The error callback reports the cause but not that it is fatal, so the client is checked after every error.
pub(super) async fn stop_on_fatal_error(writer: Weak<Writer<Callbacks>>, state: Arc<ClientState>, shutdown: Shutdown) {
    loop {
        state.errored.notified().await;
        let Some(writer) = writer.upgrade() else { return };
        let resender = writer.context().resender();
        let fatal = writer.client().fatal_error().or_else(|| resender?.client().fatal_error());
        if let Some((_, reason)) = fatal {
            return shutdown.fail(ServiceError::Fatal { reason });
        }
    }
}

/// Stops the service if its client keeps ignoring the leader of an overdue partition.
pub(super) async fn stop_on_ignored_leader(writer: Weak<Writer<Callbacks>>, shutdown: Shutdown) {
    let mut checks = HashMap::new();
    loop {
        sleep(LEADER_CHECK_INTERVAL).await;
        let Some(writer) = writer.upgrade() else { return };
        let (state, overdue) = (Arc::clone(&writer.context().state), writer.context().ack_watch().overdue());
        if overdue.is_empty() {
            checks.clear();
            continue;
        }
        let ignored = spawn_blocking(move || ignored_leaders(&writer, &overdue)).await.unwrap_or_default();
        checks = ignored.into_iter().map(|found| (found, checks.get(&found).unwrap_or(&0) + 1)).collect();
        if let Some((((topic, partition), leader), _)) = checks.iter().find(|(_, checks)| **checks >= LEADER_CHECKS) {
            return shutdown.fail(ServiceError::Record {
                record: format!(
                    "records for {}[{partition}] have not been acknowledged, because the client ignores that broker \
                     {leader} is the leader: the topic was recreated or restored, and has a lower leader epoch",
                    state.topic(*topic)
                ),
                help: "restart the service, whose new client accepts the leader".to_owned(),
            });
        }
    }
}

/// The partitions for which the cluster reports another leader than the client has, each with that leader. Blocks.
fn ignored_leaders(writer: &Writer<Callbacks>, overdue: &[(PartitionId, i32)]) -> Vec<(PartitionId, i32)> {
    let mut ignored = Vec::new();
    for topic in overdue.iter().map(|((topic, _), _)| *topic).collect::<BTreeSet<usize>>() {
        let Ok(leaders) = config::partition_leaders(writer.client(), writer.context().state.topic(topic)) else {
            break;
        };
        let leaders = leaders.into_iter().map(|(partition, leader)| ((topic, partition), leader));
        ignored.extend(leaders.filter(|(id, leader)| {
            *leader >= 0 && overdue.iter().any(|(other, assumed)| other == id && assumed != leader)
        }));
    }
    ignored
}

/// Fails the service if records are still unacknowledged when its shutdown runs out of time.
pub(super) async fn fail_when_unacknowledged(writer: Weak<Writer<Callbacks>>, shutdown: Shutdown) {
    shutdown.wait().await;
    let waited = ShutdownDeadline::ACKNOWLEDGEMENTS;
    sleep(waited).await;
    let Some(writer) = writer.upgrade() else { return };
    let pending = |writer: &Writer<Callbacks>| writer.flush_all(Duration::ZERO);
    let records = pending(&writer) + writer.context().resender().map_or(0, pending);
    writer.context().state.queued.log_unwritten();
    if records > 0 {
        shutdown.fail(ServiceError::Unflushed { records, waited });
    }
}
