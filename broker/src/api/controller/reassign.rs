//! Handles `AlterPartitionReassignments` and `ListPartitionReassignments` (KIP-455).
//!
//! A reassignment first adds its new replicas. After the simulated catch-up time in
//! [`Settings::copy_time`](crate::storage::config::Settings), they join the ISR and the old replicas are removed.

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::alter_partition_reassignments_request::ReassignablePartition;
use kafka_protocol::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use kafka_protocol::messages::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, BrokerId,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::election::{Election, decide};
use super::settings;
use crate::api::admin::assignment;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::{Change, PartitionState};
use crate::storage::metadata::{Partition, TopicPartition};

/// Handles `AlterPartitionReassignments`: starts, replaces or cancels the reassignment of each partition independently.
pub(crate) fn alter(machine: &mut Machine, cx: &Context, request: &AlterPartitionReassignmentsRequest) -> Outcome {
    let may_resize = cx.version < 1 || request.allow_replication_factor_change;
    let denied = !cx.is_authorized(machine, Operation::Alter, ResourceType::Cluster, CLUSTER);
    let (mut responses, mut changes) = (Vec::new(), Vec::new());
    for topic in &request.topics {
        let mut result = ReassignableTopicResponse::default().with_name(topic.name.clone());
        for requested in &topic.partitions {
            let outcome = if denied {
                Err(ResponseError::ClusterAuthorizationFailed.into())
            } else {
                change(machine, &topic.name, requested, may_resize)
            };
            let partition = ReassignablePartitionResponse::default().with_partition_index(requested.partition_index);
            result.partitions.push(match outcome {
                Ok(change) => {
                    changes.extend(change);
                    partition.with_error_message(None)
                }
                // Kafka sends no message with this error.
                Err(why) if why.error == ResponseError::NoReassignmentInProgress => {
                    partition.with_error_code(why.code()).with_error_message(None)
                }
                Err(why) => partition.with_error_code(why.code()).with_error_message(why.text()),
            });
        }
        responses.push(result);
    }
    let response = AlterPartitionReassignmentsResponse::default()
        .with_allow_replication_factor_change(may_resize)
        .with_responses(responses);
    if denied {
        return failed(response, ResponseError::ClusterAuthorizationFailed).into();
    }
    match begin(machine, changes) {
        Ok(()) if request.topics.is_empty() => response.into(),
        Ok(()) => response.with_error_message(None).into(),
        Err(_) => failed(response, ResponseError::KafkaStorageError).into(),
    }
}

fn failed(response: AlterPartitionReassignmentsResponse, error: ResponseError) -> AlterPartitionReassignmentsResponse {
    response.with_error_code(error.code()).with_error_message(ApiError::from(error).text())
}

/// Commits the changes, and starts the catch-up timers of the added replicas.
fn begin(machine: &mut Machine, changes: Vec<Change>) -> std::io::Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let at = machine.now() + machine.settings.copy_time;
    let waits = |change: &Change| match change {
        Change::PartitionChanged { id, partition, to } if !to.adding.is_empty() => {
            Some(TopicPartition { topic: *id, partition: *partition })
        }
        _ => None,
    };
    let waiting: Vec<TopicPartition> = changes.iter().filter_map(waits).collect();
    machine.commit(changes)?;
    for key in waiting {
        machine.controller.caught_up.insert(key, at);
        machine.wake_at(at);
    }
    Ok(())
}

fn change(
    machine: &Machine,
    topic: &str,
    requested: &ReassignablePartition,
    may_resize: bool,
) -> Result<Option<Change>, ApiError> {
    let index = requested.partition_index;
    let unknown = |text: String| ApiError::new(ResponseError::UnknownTopicOrPartition, text);
    let found =
        machine.metadata.topic(topic).ok_or_else(|| unknown(format!("Unable to find a topic named {topic}.")))?;
    let key = TopicPartition { topic: found.id, partition: index };
    let current =
        machine.metadata.partition(key).ok_or_else(|| unknown(format!("Unable to find partition {topic}:{index}.")))?;
    let to = match &requested.replicas {
        None => cancelled(machine, topic, index, current)?,
        Some(replicas) => {
            let replicas = assignment::check(machine, replicas, None)?;
            if !may_resize {
                check_size(current, replicas.len())?;
            }
            moved(current, replicas)
        }
    };
    let to = decide(&PartitionState::from(current), to, Election::Online, |broker| machine.metadata.is_alive(broker));
    let changed = to != PartitionState::from(current);
    Ok(changed.then_some(Change::PartitionChanged { id: found.id, partition: index, to }))
}

fn check_size(current: &Partition, size: usize) -> Result<(), ApiError> {
    let before = current.replicas.iter().filter(|broker| !current.removing.contains(broker)).count();
    if before == size {
        return Ok(());
    }
    let text = format!("The replication factor is changed from {before} to {size}");
    Err(ApiError::new(ResponseError::InvalidReplicationFactor, text))
}

/// Returns the intermediate state of a reassignment, which lists the target replicas before those being removed.
fn moved(current: &Partition, target: Vec<i32>) -> PartitionState {
    let less = |all: &[i32], taken: &[i32]| -> Vec<i32> {
        let rest: BTreeSet<i32> = all.iter().copied().filter(|broker| !taken.contains(broker)).collect();
        rest.into_iter().collect()
    };
    let removing = less(&current.replicas, &target);
    let adding = less(&target, &current.replicas);
    let replicas = target.into_iter().chain(removing.iter().copied()).collect();
    PartitionState { replicas, adding, removing, ..PartitionState::from(current) }
}

/// Returns the state that reverts an ongoing reassignment.
fn cancelled(machine: &Machine, topic: &str, index: i32, current: &Partition) -> Result<PartitionState, ApiError> {
    if current.adding.is_empty() && current.removing.is_empty() {
        return Err(ResponseError::NoReassignmentInProgress.into());
    }
    let stays = |broker: &i32| !current.adding.contains(broker);
    let replicas: Vec<i32> = current.replicas.iter().copied().filter(stays).collect();
    let mut isr: Vec<i32> = current.isr.iter().copied().filter(stays).collect();
    if isr.is_empty() {
        if !settings::unclean(machine, topic) {
            let text = format!(
                "Unable to revert partition assignment for {topic}:{index} because it would require an unclean leader \
                 election."
            );
            return Err(ApiError::new(ResponseError::InvalidReplicaAssignment, text));
        }
        isr.extend(replicas.first());
    }
    Ok(PartitionState { replicas, isr, adding: Vec::new(), removing: Vec::new(), ..PartitionState::from(current) })
}

/// Handles `ListPartitionReassignments`: lists the ongoing reassignments of the requested partitions, or of all.
pub(crate) fn list(machine: &mut Machine, cx: &Context, request: &ListPartitionReassignmentsRequest) -> Outcome {
    let response = ListPartitionReassignmentsResponse::default().with_error_message(None);
    if !cx.is_authorized(machine, Operation::Describe, ResourceType::Cluster, CLUSTER) {
        let why = ApiError::from(ResponseError::ClusterAuthorizationFailed);
        return response.with_error_code(why.code()).with_error_message(why.text()).into();
    }
    let metadata = &machine.metadata;
    let topics: Vec<_> = match &request.topics {
        None => metadata.topics().filter_map(|topic| ongoing(topic, (0..).take(topic.partitions.len()))).collect(),
        Some(requested) => {
            let current = requested.iter().filter_map(|requested| Some((metadata.topic(&requested.name)?, requested)));
            current
                .filter_map(|(topic, requested)| ongoing(topic, requested.partition_indexes.iter().copied()))
                .collect()
        }
    };
    response.with_topics(topics).into()
}

fn ongoing(
    topic: &crate::storage::metadata::Topic,
    requested: impl IntoIterator<Item = i32>,
) -> Option<OngoingTopicReassignment> {
    let ids = |brokers: &[i32]| brokers.iter().copied().map(BrokerId).collect::<Vec<_>>();
    let response = |(index, current): (i32, &Partition)| {
        OngoingPartitionReassignment::default()
            .with_partition_index(index)
            .with_replicas(ids(&current.replicas))
            .with_adding_replicas(ids(&current.adding))
            .with_removing_replicas(ids(&current.removing))
    };
    let at = |index: i32| Some((index, topic.partitions.get(usize::try_from(index).ok()?)?));
    let moving = |(_, current): &(i32, &Partition)| !current.adding.is_empty() || !current.removing.is_empty();
    let partitions: Vec<_> = requested.into_iter().filter_map(at).filter(moving).map(response).collect();
    let name = || TopicName(StrBytes::from_string(topic.name.clone()));
    (!partitions.is_empty()).then(|| OngoingTopicReassignment::default().with_name(name()).with_partitions(partitions))
}
