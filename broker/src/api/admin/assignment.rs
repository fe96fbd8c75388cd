//! Validates manual replica assignments.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::BrokerId;

use crate::api::machine::Machine;
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::change::{Change, PartitionState};
use uuid::Uuid;

/// Validates the replicas of one partition. `factor` is the replication factor of the topic's previous partitions.
pub(crate) fn check(machine: &Machine, replicas: &[BrokerId], factor: Option<usize>) -> Result<Vec<i32>, ApiError> {
    let reject = |message: String| Err(ApiError::new(ResponseError::InvalidReplicaAssignment, message));
    if replicas.is_empty() {
        return reject("The manual partition assignment includes an empty replica list.".to_owned());
    }
    let mut sorted: Vec<i32> = replicas.iter().map(|broker| broker.0).collect();
    sorted.sort_unstable();
    for (index, broker) in sorted.iter().enumerate() {
        if !machine.metadata.brokers.contains_key(broker) {
            return reject(format!(
                "The manual partition assignment includes broker {broker}, but no such broker is registered."
            ));
        }
        if index > 0 && sorted[index - 1] == *broker {
            return reject(format!("The manual partition assignment includes the broker {broker} more than once."));
        }
    }
    if let Some(factor) = factor.filter(|factor| *factor != replicas.len()) {
        return reject(format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with \
             previous partitions, which have {factor} replica(s).",
            replicas.len()
        ));
    }
    Ok(replicas.iter().map(|broker| broker.0).collect())
}

/// Checks that at least one replica is on a live broker, so that the partition can have a leader.
pub(crate) fn check_alive(machine: &Machine, partition: i32, replicas: &[i32]) -> Result<(), ApiError> {
    if replicas.iter().any(|broker| machine.metadata.is_alive(*broker)) {
        return Ok(());
    }
    let message = format!(
        "All brokers specified in the manual partition assignment for partition {partition} are fenced or in \
         controlled shutdown."
    );
    Err(ApiError::new(ResponseError::InvalidReplicaAssignment, message))
}

/// Orders the assignments of a new topic by partition index. Fails unless the indexes are consecutive and start at 0.
pub(crate) fn in_order(mut by_index: BTreeMap<i32, Vec<i32>>) -> Result<Vec<Vec<i32>>, ApiError> {
    let count = i32::try_from(by_index.len()).unwrap_or(i32::MAX);
    let ordered: Option<Vec<_>> = (0..count).map(|index| by_index.remove(&index)).collect();
    let message = "partitions should be a consecutive 0-based integer sequence";
    ordered.ok_or_else(|| ApiError::new(ResponseError::InvalidReplicaAssignment, message))
}

/// Returns the changes that remove offline brokers from the ISR and the leadership of new partitions.
pub(crate) fn exclude_offline_brokers(machine: &Machine, id: Uuid, first: i32, partitions: &[Vec<i32>]) -> Vec<Change> {
    let mut changes = Vec::new();
    for (partition, replicas) in (first..).zip(partitions) {
        let isr: Vec<i32> = replicas.iter().copied().filter(|broker| machine.metadata.is_alive(*broker)).collect();
        if isr.len() < replicas.len() {
            let leader = isr.first().copied().unwrap_or(-1);
            let (replicas, adding, removing) = (replicas.clone(), Vec::new(), Vec::new());
            let to = PartitionState { replicas, isr, leader, leader_epoch: 0, adding, removing };
            changes.push(Change::PartitionChanged { id, partition, to });
        }
    }
    changes
}
