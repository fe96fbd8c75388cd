//! Detects partitions that acknowledge no records, and names the cause as far as a client's statistics show it.
//!
//! librdkafka retries a refused batch without reporting the error. Waiting is right for missing replicas, quotas and
//! outages. A new client helps only if this one ignores the cluster's metadata, as it does after a leader epoch has gone
//! back, so only that stops the service.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::Statistics;

use super::gate::PartitionId;
use crate::client::config::number;
use crate::service::readiness::{Readiness, Stall};

/// Longer than the election of a new leader takes.
const ACK_OVERDUE: Duration = Duration::from_secs(15);

/// A wait continues if another record follows a failed one within this time, as with a short delivery timeout.
const FAILURE_MEMORY: Duration = Duration::from_secs(5);

/// The partitions that one client writes to.
pub(super) struct AckWatch {
    overdue: Duration,
    partitions: HashMap<PartitionId, WatchedPartition>,
    is_retired: bool,
}

#[derive(Default)]
struct WatchedPartition {
    /// The records that the client has accepted, and those with a delivery report. The statistics omit records that wait
    /// for a retry or a connection, so the difference stands for them.
    accepted: u64,
    reported: u64,
    /// Since when records have waited without an acknowledgement.
    since: Option<Instant>,
    /// When a record last failed.
    failed: Option<Instant>,
    leader: i32,
    stall: Option<(String, Stall)>,
}

impl AckWatch {
    pub(super) fn new(config: &ClientConfig) -> Self {
        let linger = Duration::from_millis(number(config, "linger.ms").unwrap_or_default() as u64);
        Self { overdue: ACK_OVERDUE + linger, partitions: HashMap::new(), is_retired: false }
    }

    /// Stops watching a client that has a successor, and may never report its last records.
    pub(super) fn retire(&mut self) {
        self.is_retired = true;
    }

    /// Counts delivery reports, of which `written` were acknowledgements.
    pub(super) fn settle(&mut self, id: PartitionId, records: usize, written: u64) {
        let partition = self.partitions.entry(id).or_default();
        partition.reported += records as u64;
        if written > 0 {
            (partition.since, partition.failed, partition.stall) = (None, None, None);
        } else {
            partition.failed = Some(Instant::now());
        }
    }

    /// Makes the service unready while a partition is overdue.
    pub(super) fn observe(&mut self, statistics: &Statistics, topics: &[&str], readiness: &Arc<Readiness>) {
        let mut earlier = std::mem::take(&mut self.partitions);
        for (name, topic) in statistics.topics.iter().filter(|_| !self.is_retired) {
            let Some(index) = topics.iter().position(|topic| topic == name) else { continue };
            for reported in topic.partitions.values().filter(|reported| reported.partition >= 0) {
                let id = (index, reported.partition);
                let partition = self.partitions.entry(id).or_insert(earlier.remove(&id).unwrap_or_default());
                // The client counts from 0 again when a topic is recreated.
                if reported.msgs < partition.accepted {
                    partition.reported = partition.reported.saturating_sub(partition.accepted);
                }
                (partition.accepted, partition.leader) = (reported.msgs, reported.leader);
                let is_waiting = statistics.msg_cnt > 0 && partition.accepted > partition.reported;
                if !is_waiting && partition.failed.is_none_or(|failed| failed.elapsed() >= FAILURE_MEMORY) {
                    (partition.since, partition.stall) = (None, None);
                } else if partition.since.get_or_insert_with(Instant::now).elapsed() >= self.overdue {
                    let reason = format!(
                        "records for {name}[{}] have not been acknowledged for {} s: {}",
                        reported.partition,
                        self.overdue.as_secs(),
                        cause(statistics, reported.leader)
                    );
                    if partition.stall.as_ref().is_none_or(|(known, _)| *known != reason) {
                        partition.stall = Some((reason.clone(), readiness.stall(reason)));
                    }
                }
            }
        }
    }

    /// The overdue partitions, each with the broker that the client takes for its leader, or -1.
    pub(super) fn overdue(&self) -> Vec<(PartitionId, i32)> {
        let overdue = self.partitions.iter().filter(|(_, partition)| partition.stall.is_some());
        overdue.map(|(id, partition)| (*id, partition.leader)).collect()
    }
}

fn cause(statistics: &Statistics, leader: i32) -> String {
    if leader < 0 {
        return "the partition has no leader".to_owned();
    }
    let Some(broker) = statistics.brokers.values().find(|broker| broker.nodeid == leader && broker.state == "UP")
    else {
        return format!("its leader, broker {leader}, cannot be reached");
    };
    if broker.throttle.as_ref().is_some_and(|throttle| throttle.max > 0) {
        return format!("its leader, broker {leader}, throttles this client because of a quota");
    }
    format!("its leader, broker {leader}, refuses them or does not respond, as when too few replicas are in sync")
}
