//! Writes the markers that end a transaction in each of its partitions, and handles `WriteTxnMarkers`.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::write_txn_markers_request::WritableTxnMarker;
use kafka_protocol::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use kafka_protocol::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use super::state::{NamedPartition, Producer};
use crate::api::controller::coordinator::CoordinatorKind;
use crate::api::machine::{Context, Machine, Outcome};
use crate::api::{data, group};
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};

#[derive(Clone, Copy, Debug)]
pub(super) struct End {
    pub(super) producer: Producer,
    pub(super) commit: bool,
    pub(super) coordinator_epoch: i32,
}

/// Writes the marker to one partition of a transaction. Returns `false` if the write must be retried, because the
/// partition has no leader or cannot be written. A deleted partition needs no marker, nor does one that has a newer
/// producer epoch.
pub(super) fn try_write(machine: &mut Machine, named_partition: &NamedPartition, end: End) -> bool {
    let topic = machine.metadata.topic(&named_partition.0);
    let key = topic.map(|topic| TopicPartition { topic: topic.id, partition: named_partition.1 });
    let Some((key, partition)) = key.and_then(|key| Some((key, machine.metadata.partition(key)?))) else { return true };
    if partition.leader < 0 {
        return false;
    }
    let ahead = machine.logs.get(key).map(|log| log.producers().check_epoch(end.producer.id, end.producer.epoch));
    matches!(ahead, Some(Err(_))) || append(machine, key, end).is_ok()
}

fn append(machine: &mut Machine, key: TopicPartition, end: End) -> Result<(), ResponseError> {
    let partition = machine.metadata.partition(key).ok_or(ResponseError::UnknownTopicOrPartition)?;
    let leader_epoch = partition.leader_epoch;
    let batch = batch(end, machine.now());
    let log = machine.logs.get_mut(key).ok_or(ResponseError::UnknownTopicOrPartition)?;
    log.append(&batch, leader_epoch).map_err(|error| {
        tracing::warn!(%error, partition = key.partition, "cannot write a transaction marker");
        ResponseError::KafkaStorageError
    })?;
    if machine.metadata.topic(CoordinatorKind::Group.topic()).is_some_and(|topic| topic.id == key.topic) {
        group::transaction_ended(machine, end.producer.id, key.partition, end.commit);
    }
    data::appended(machine, key);
    Ok(())
}

/// Builds the control batch. Its key has a version and a type (0 for abort, 1 for commit), and its value has a version
/// and the coordinator epoch.
fn batch(end: End, timestamp: i64) -> Vec<u8> {
    let key = [0, 0, 0, u8::from(end.commit)];
    let mut value = vec![0, 0];
    value.extend_from_slice(&end.coordinator_epoch.to_be_bytes());
    let mut batch = BatchBuilder::control(end.producer.id, end.producer.epoch);
    batch.push(&NewRecord { timestamp, key: Some(&key), value: Some(&value), ..NewRecord::default() });
    batch.finish()
}

/// Handles `WriteTxnMarkers`, which coordinators send to leaders, and operators send to abort a hanging transaction.
pub(crate) fn write_txn_markers(machine: &mut Machine, cx: &Context, request: &WriteTxnMarkersRequest) -> Outcome {
    let allowed = cx.is_authorized(machine, Operation::Alter, ResourceType::Cluster, CLUSTER)
        || cx.is_authorized(machine, Operation::ClusterAction, ResourceType::Cluster, CLUSTER);
    let mut results = Vec::new();
    for marker in &request.markers {
        let mut topics = Vec::new();
        for topic in &marker.topics {
            let mut partitions = Vec::new();
            for index in &topic.partition_indexes {
                let written = if allowed {
                    write(machine, cx, marker, &topic.name, *index)
                } else {
                    Err(ResponseError::ClusterAuthorizationFailed)
                };
                let code = written.err().map_or(0, |error| error.code());
                let result = WritableTxnMarkerPartitionResult::default();
                partitions.push(result.with_partition_index(*index).with_error_code(code));
            }
            let result = WritableTxnMarkerTopicResult::default().with_name(topic.name.clone());
            topics.push(result.with_partitions(partitions));
        }
        let result = WritableTxnMarkerResult::default().with_producer_id(marker.producer_id);
        results.push(result.with_topics(topics));
    }
    WriteTxnMarkersResponse::default().with_markers(results).into()
}

fn write(
    machine: &mut Machine,
    cx: &Context,
    marker: &WritableTxnMarker,
    topic: &str,
    partition: i32,
) -> Result<(), ResponseError> {
    let topic = machine.metadata.topic(topic).ok_or(ResponseError::UnknownTopicOrPartition)?.id;
    let key = TopicPartition { topic, partition };
    let transaction = machine.metadata.partition(key).ok_or(ResponseError::UnknownTopicOrPartition)?;
    if transaction.leader != cx.broker {
        // A broker without a replica reports the partition as unknown.
        let replica = transaction.replicas.contains(&cx.broker);
        let unknown = ResponseError::UnknownTopicOrPartition;
        return Err(if replica { ResponseError::NotLeaderOrFollower } else { unknown });
    }
    let producer = Producer { id: marker.producer_id.0, epoch: marker.producer_epoch };
    if producer.epoch < 0 {
        // Kafka cannot build a marker without an epoch, and returns only this generic error.
        return Err(ResponseError::UnknownServerError);
    }
    let (commit, coordinator_epoch) = (marker.transaction_result, marker.coordinator_epoch);
    let log = machine.logs.get(key).ok_or(ResponseError::UnknownTopicOrPartition)?;
    log.producers().check_marker(producer.id, producer.epoch, coordinator_epoch, 0)?;
    append(machine, key, End { producer, commit, coordinator_epoch })
}
