//! Handles `DescribeLogDirs` and `AlterReplicaLogDirs`. Each broker reports a single log directory.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use crate::api::machine::{Context, Machine, Outcome};
use crate::storage::config::embedded::log_dir;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::{Topic, TopicPartition};

/// Handles `DescribeLogDirs`: reports the size of each replica on the receiving broker.
pub(crate) fn describe_log_dirs(machine: &mut Machine, cx: &Context, request: DescribeLogDirsRequest) -> Outcome {
    if !cx.is_authorized(machine, Operation::Describe, ResourceType::Cluster, CLUSTER) {
        let error = ResponseError::ClusterAuthorizationFailed;
        return DescribeLogDirsResponse::default().with_error_code(error.code()).into();
    }
    let topics = match request.topics {
        None => machine.metadata.topics().filter_map(|topic| sizes(machine, cx, topic, None)).collect(),
        Some(requested) => {
            let response = requested.iter().filter_map(|requested| {
                let topic = machine.metadata.topic(&requested.topic)?;
                sizes(machine, cx, topic, Some(&requested.partitions))
            });
            response.collect()
        }
    };
    let result = DescribeLogDirsResult::default()
        .with_log_dir(StrBytes::from_string(log_dir(machine.config(), cx.broker)))
        .with_topics(topics)
        .with_total_bytes(-1)
        .with_usable_bytes(-1);
    DescribeLogDirsResponse::default().with_results(vec![result]).into()
}

fn sizes(machine: &Machine, cx: &Context, topic: &Topic, requested: Option<&[i32]>) -> Option<DescribeLogDirsTopic> {
    let shown = |(index, partition): &(i32, &crate::storage::metadata::Partition)| {
        partition.replicas.contains(&cx.broker) && requested.is_none_or(|requested| requested.contains(index))
    };
    let size = |(partition, _)| {
        let log = machine.logs.get(TopicPartition { topic: topic.id, partition });
        let size = log.map_or(0, |log| i64::try_from(log.size()).unwrap_or(i64::MAX));
        DescribeLogDirsPartition::default().with_partition_index(partition).with_partition_size(size)
    };
    let partitions: Vec<_> = (0..).zip(&topic.partitions).filter(shown).map(size).collect();
    let name = || TopicName(StrBytes::from_string(topic.name.clone()));
    (!partitions.is_empty()).then(|| DescribeLogDirsTopic::default().with_name(name()).with_partitions(partitions))
}

/// Handles `AlterReplicaLogDirs`. The only valid target is the broker's single directory, so nothing moves.
pub(crate) fn alter_replica_log_dirs(
    machine: &mut Machine,
    cx: &Context,
    request: &AlterReplicaLogDirsRequest,
) -> Outcome {
    let allowed = cx.is_authorized(machine, Operation::Alter, ResourceType::Cluster, CLUSTER);
    let mut results: BTreeMap<TopicName, Vec<AlterReplicaLogDirPartitionResult>> = BTreeMap::new();
    for dir in &request.dirs {
        let here = dir.path.as_str() == log_dir(machine.config(), cx.broker);
        for topic in &dir.topics {
            for partition in &topic.partitions {
                let error = if allowed {
                    check(machine, cx, &topic.name, *partition, here).err()
                } else {
                    Some(ResponseError::ClusterAuthorizationFailed)
                };
                let result = AlterReplicaLogDirPartitionResult::default().with_partition_index(*partition);
                let result = result.with_error_code(error.map_or(0, |error| error.code()));
                results.entry(topic.name.clone()).or_default().push(result);
            }
        }
    }
    let topic =
        |(name, partitions)| AlterReplicaLogDirTopicResult::default().with_topic_name(name).with_partitions(partitions);
    AlterReplicaLogDirsResponse::default().with_results(results.into_iter().map(topic).collect()).into()
}

fn check(machine: &Machine, cx: &Context, name: &str, partition: i32, here: bool) -> Result<(), ResponseError> {
    if !here {
        return Err(ResponseError::LogDirNotFound);
    }
    let topic = machine.metadata.topic(name).ok_or(ResponseError::UnknownTopicOrPartition)?;
    let state = machine.metadata.partition(TopicPartition { topic: topic.id, partition });
    let state = state.ok_or(ResponseError::UnknownTopicOrPartition)?;
    if state.replicas.contains(&cx.broker) { Ok(()) } else { Err(ResponseError::ReplicaNotAvailable) }
}
