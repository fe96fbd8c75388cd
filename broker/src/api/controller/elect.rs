//! Handles `ElectLeaders`, automatic preferred leader elections, and leader moves on demand.

use std::io;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use kafka_protocol::messages::{ElectLeadersRequest, ElectLeadersResponse, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::election::{Election, decide};
use crate::api::machine::{Context, Machine, Outcome};
use crate::error::FaultError;
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::{Change, PartitionState};
use crate::storage::metadata::{Partition, TopicPartition};

/// Handles `ElectLeaders`: runs preferred or unclean elections for the requested partitions, or for all.
pub(crate) fn elect_leaders(machine: &mut Machine, cx: &Context, request: &ElectLeadersRequest) -> Outcome {
    let response = ElectLeadersResponse::default();
    if !cx.is_authorized(machine, Operation::Alter, ResourceType::Cluster, CLUSTER) {
        return error_response(request, cx.version, &ResponseError::ClusterAuthorizationFailed.into()).into();
    }
    let election = match request.election_type {
        0 => Election::Preferred,
        1 if cx.version > 0 => Election::Unclean,
        other => {
            let why = ApiError::new(ResponseError::InvalidRequest, format!("Unknown election type {other}"));
            return error_response(request, cx.version, &why).into();
        }
    };
    let (mut results, mut changes) = (Vec::new(), Vec::new());
    for (topic, partitions) in requested_partitions(machine, request) {
        let mut result = ReplicaElectionResult::default().with_topic(topic.clone());
        for index in partitions {
            let outcome = election_in(machine, &topic, index, election);
            // A request for all partitions omits those that need no election.
            let unneeded = matches!(&outcome, Err(why) if why.error == ResponseError::ElectionNotNeeded);
            if unneeded && request.topic_partitions.is_none() {
                continue;
            }
            let described = PartitionResult::default().with_partition_id(index);
            result.partition_result.push(match outcome {
                Ok(change) => {
                    changes.push(change);
                    described.with_error_message(None)
                }
                Err(why) => described.with_error_code(why.code()).with_error_message(why.text()),
            });
        }
        results.push(result);
    }
    match machine.commit(changes) {
        Ok(()) => response.with_replica_election_results(results).into(),
        Err(_) => error_response(request, cx.version, &ResponseError::KafkaStorageError.into()).into(),
    }
}

fn requested_partitions(machine: &Machine, request: &ElectLeadersRequest) -> Vec<(TopicName, Vec<i32>)> {
    if let Some(topics) = &request.topic_partitions {
        return topics.iter().map(|requested| (requested.topic.clone(), requested.partitions.clone())).collect();
    }
    let name = |name: &str| TopicName(StrBytes::from_string(name.to_owned()));
    let all = |count: usize| (0..i32::try_from(count).unwrap_or(i32::MAX)).collect();
    machine.metadata.topics().map(|topic| (name(&topic.name), all(topic.partitions.len()))).collect()
}

/// Builds a response with the same error for every requested partition.
pub(crate) fn error_response(request: &ElectLeadersRequest, version: i16, why: &ApiError) -> ElectLeadersResponse {
    let topics = request.topic_partitions.iter().flatten().map(|topic| {
        let response = |index: &i32| {
            let response = PartitionResult::default().with_partition_id(*index).with_error_code(why.code());
            response.with_error_message(why.text())
        };
        let results = topic.partitions.iter().map(response).collect();
        ReplicaElectionResult::default().with_topic(topic.topic.clone()).with_partition_result(results)
    });
    // Version 0 has no top-level error code.
    let whole = if version > 0 { why.code() } else { 0 };
    ElectLeadersResponse::default().with_error_code(whole).with_replica_election_results(topics.collect())
}

fn election_in(machine: &Machine, topic: &str, index: i32, election: Election) -> Result<Change, ApiError> {
    let unknown = |text: String| ApiError::new(ResponseError::UnknownTopicOrPartition, text);
    let found = machine.metadata.topic(topic).ok_or_else(|| unknown(format!("No such topic as {topic}")))?;
    let key = TopicPartition { topic: found.id, partition: index };
    let current =
        machine.metadata.partition(key).ok_or_else(|| unknown(format!("No such partition as {topic}-{index}")))?;
    let is_preferred = current.replicas.first() == Some(&current.leader);
    if (election == Election::Preferred && is_preferred) || (election == Election::Unclean && current.leader >= 0) {
        return Err(ResponseError::ElectionNotNeeded.into());
    }
    let to = elected(machine, current, election);
    match election {
        _ if to.leader != current.leader => Ok(Change::PartitionChanged { id: found.id, partition: index, to }),
        Election::Preferred => Err(ResponseError::PreferredLeaderNotAvailable.into()),
        _ => Err(ResponseError::EligibleLeadersNotAvailable.into()),
    }
}

fn elected(machine: &Machine, current: &Partition, election: Election) -> PartitionState {
    let current = PartitionState::from(current);
    decide(&current, current.clone(), election, |broker| machine.metadata.is_alive(broker))
}

/// Moves the leadership of every partition to its preferred replica, if that replica is alive and in sync.
pub(crate) fn elect_preferred_leaders(machine: &mut Machine) -> io::Result<()> {
    let mut changes = Vec::new();
    for topic in machine.metadata.topics() {
        for (partition, current) in (0..).zip(&topic.partitions) {
            let to = elected(machine, current, Election::Preferred);
            if to.leader != current.leader {
                changes.push(Change::PartitionChanged { id: topic.id, partition, to });
            }
        }
    }
    if changes.is_empty() { Ok(()) } else { machine.commit(changes) }
}

/// Moves the leadership to broker `to`, or by default to the next in-sync replica.
///
/// # Errors
///
/// Fails if the partition does not exist, or the broker is not a live in-sync replica.
pub(crate) fn move_leader(machine: &mut Machine, topic: &str, index: i32, to: Option<i32>) -> Result<(), FaultError> {
    let unknown = || FaultError::UnknownPartition { topic: topic.to_owned(), partition: index };
    let id = machine.metadata.topic(topic).ok_or_else(unknown)?.id;
    let current = machine.metadata.partition(TopicPartition { topic: id, partition: index }).ok_or_else(unknown)?;
    let fits = |broker: &i32| current.isr.contains(broker) && machine.metadata.is_alive(*broker);
    let at = current.replicas.iter().position(|broker| *broker == current.leader).map_or(0, |at| at + 1);
    let mut others = current.replicas.iter().cycle().skip(at).take(current.replicas.len()).copied();
    let chosen = match to {
        Some(broker) => Some(broker).filter(fits),
        None => others.find(|broker| *broker != current.leader && fits(broker)),
    };
    let broker = to.unwrap_or(-1);
    let leader = chosen.ok_or(FaultError::NotEligible { broker, topic: topic.to_owned(), partition: index })?;
    if leader == current.leader {
        return Ok(());
    }
    let to = PartitionState { leader, leader_epoch: current.leader_epoch + 1, ..PartitionState::from(current) };
    let change = Change::PartitionChanged { id, partition: index, to };
    machine.commit(vec![change]).map_err(|error| FaultError::Journal { reason: error.to_string() })
}

/// Increments the leader epoch without changing the leader, which makes a coordinator reload its state.
pub(crate) fn bump_leader_epoch(machine: &mut Machine, key: TopicPartition) -> io::Result<()> {
    let Some(current) = machine.metadata.partition(key) else { return Ok(()) };
    let to = PartitionState { leader_epoch: current.leader_epoch + 1, ..PartitionState::from(current) };
    machine.commit(vec![Change::PartitionChanged { id: key.topic, partition: key.partition, to }])
}
