//! Handles `AddPartitionsToTxn` and `AddOffsetsToTxn`, which register partitions before a transaction writes to them.

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use kafka_protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
};

use super::coordinator;
use super::state::{NamedPartition, Producer};
use crate::api::controller::coordinator::{CoordinatorKind, partition_of};
use crate::api::machine::{Context, Machine, Outcome};
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::is_internal;

/// Handles `AddPartitionsToTxn`. Up to version 3, a client sends one transaction; since version 4, a broker sends a
/// batch of them.
pub(crate) fn add_partitions_to_txn(
    machine: &mut Machine,
    cx: &Context,
    request: AddPartitionsToTxnRequest,
) -> Outcome {
    let response = AddPartitionsToTxnResponse::default();
    if cx.version < 4 {
        let transaction = AddPartitionsToTxnTransaction::default()
            .with_transactional_id(request.v3_and_below_transactional_id)
            .with_producer_id(request.v3_and_below_producer_id)
            .with_producer_epoch(request.v3_and_below_producer_epoch)
            .with_topics(request.v3_and_below_topics);
        let results = add_one(machine, cx, &transaction);
        return response.with_results_by_topic_v3_and_below(results).into();
    }
    if !cx.is_authorized(machine, Operation::ClusterAction, ResourceType::Cluster, CLUSTER) {
        return response.with_error_code(ResponseError::ClusterAuthorizationFailed.code()).into();
    }
    let mut results = Vec::new();
    for transaction in request.transactions {
        let topics = add_one(machine, cx, &transaction);
        let result = AddPartitionsToTxnResult::default().with_transactional_id(transaction.transactional_id);
        results.push(result.with_topic_results(topics));
    }
    response.with_results_by_transaction(results).into()
}

fn add_one(
    machine: &mut Machine,
    cx: &Context,
    transaction: &AddPartitionsToTxnTransaction,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let topics = &transaction.topics;
    let id = transaction.transactional_id.as_str();
    if cx.version < 4 && !cx.is_authorized(machine, Operation::Write, ResourceType::TransactionalId, id) {
        return all(topics, |_| Some(ResponseError::TransactionalIdAuthorizationFailed));
    }
    let error_of = |partition: &NamedPartition| partition_error(machine, cx, partition);
    if requested_partitions(topics).iter().any(|partition| error_of(partition).is_some()) {
        return all(topics, |partition| Some(error_of(partition).unwrap_or(ResponseError::OperationNotAttempted)));
    }
    let producer = Producer { id: transaction.producer_id.0, epoch: transaction.producer_epoch };
    if transaction.verify_only {
        return verify(machine, cx, id, producer, topics);
    }
    let version = if cx.version > 3 { 2 } else { 0 };
    let error = add(machine, cx, id, producer, &requested_partitions(topics), version).err();
    let error = error.map(|error| match error {
        ResponseError::ProducerFenced if cx.version < 2 => ResponseError::InvalidProducerEpoch,
        error => error,
    });
    all(topics, |_| error)
}

/// Returns the error that prevents a partition from being added, if any.
fn partition_error(machine: &Machine, cx: &Context, (topic, partition): &NamedPartition) -> Option<ResponseError> {
    let writable = !is_internal(topic) && cx.is_authorized(machine, Operation::Write, ResourceType::Topic, topic);
    if cx.version < 4 && !writable {
        return Some(ResponseError::TopicAuthorizationFailed);
    }
    let count = machine.metadata.topic(topic).map_or(0, |topic| topic.partitions.len());
    let exists = usize::try_from(*partition).is_ok_and(|index| index < count);
    (!exists).then_some(ResponseError::UnknownTopicOrPartition)
}

fn verify(
    machine: &Machine,
    cx: &Context,
    id: &str,
    producer: Producer,
    topics: &[AddPartitionsToTxnTopic],
) -> Vec<AddPartitionsToTxnTopicResult> {
    let transaction = if id.is_empty() {
        Err(ResponseError::InvalidRequest)
    } else {
        coordinator::check_coordinator(machine, id, cx.broker)
            .and_then(|_| machine.transactions.ids.get(id).ok_or(ResponseError::InvalidProducerIdMapping))
            .and_then(|transaction| transaction.admit(producer).map(|()| transaction))
    };
    all(topics, |partition| match &transaction {
        Err(error) => Some(*error),
        Ok(transaction) => (!transaction.partitions.contains(partition)).then_some(ResponseError::TransactionAbortable),
    })
}

fn add(
    machine: &mut Machine,
    cx: &Context,
    id: &str,
    producer: Producer,
    partitions: &BTreeSet<NamedPartition>,
    version: i16,
) -> Result<(), ResponseError> {
    if id.is_empty() {
        return Err(ResponseError::InvalidRequest);
    }
    coordinator::check_coordinator(machine, id, cx.broker)?;
    let transaction = machine.transactions.ids.get(id).ok_or(ResponseError::InvalidProducerIdMapping)?;
    transaction.admit(producer)?;
    let Some(next) = transaction.add(partitions, version, cx.now) else { return Ok(()) };
    coordinator::store(machine, id, next)?;
    let at = coordinator::next_check(machine);
    machine.wake_at(at);
    Ok(())
}

fn requested_partitions(topics: &[AddPartitionsToTxnTopic]) -> BTreeSet<NamedPartition> {
    let of = |topic: &AddPartitionsToTxnTopic| {
        let name = topic.name.to_string();
        topic.partitions.iter().map(move |partition| (name.clone(), *partition)).collect::<Vec<_>>()
    };
    topics.iter().flat_map(of).collect()
}

fn all(
    topics: &[AddPartitionsToTxnTopic],
    error: impl Fn(&NamedPartition) -> Option<ResponseError>,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let of = |topic: &AddPartitionsToTxnTopic| {
        let result = |index: &i32| {
            let code = error(&(topic.name.to_string(), *index)).map_or(0, |error| error.code());
            AddPartitionsToTxnPartitionResult::default().with_partition_index(*index).with_partition_error_code(code)
        };
        let results = topic.partitions.iter().map(result).collect();
        AddPartitionsToTxnTopicResult::default().with_name(topic.name.clone()).with_results_by_partition(results)
    };
    topics.iter().map(of).collect()
}

/// Handles `AddOffsetsToTxn`, which adds the group's partition of `__consumer_offsets` to the transaction.
pub(crate) fn add_offsets_to_txn(machine: &mut Machine, cx: &Context, request: &AddOffsetsToTxnRequest) -> Outcome {
    let error = add_offsets(machine, cx, request).err();
    let code = match error {
        Some(ResponseError::ProducerFenced) if cx.version < 2 => ResponseError::InvalidProducerEpoch.code(),
        Some(error) => error.code(),
        None => 0,
    };
    AddOffsetsToTxnResponse::default().with_error_code(code).into()
}

fn add_offsets(machine: &mut Machine, cx: &Context, request: &AddOffsetsToTxnRequest) -> Result<(), ResponseError> {
    let id = request.transactional_id.as_str();
    if !cx.is_authorized(machine, Operation::Write, ResourceType::TransactionalId, id) {
        return Err(ResponseError::TransactionalIdAuthorizationFailed);
    }
    if !cx.is_authorized(machine, Operation::Read, ResourceType::Group, &request.group_id) {
        return Err(ResponseError::GroupAuthorizationFailed);
    }
    let key = partition_of(machine, CoordinatorKind::Group, &request.group_id);
    let key = key.map_err(|_| ResponseError::CoordinatorNotAvailable)?;
    let partitions = BTreeSet::from([(CoordinatorKind::Group.topic().to_owned(), key.partition)]);
    let producer = Producer { id: request.producer_id.0, epoch: request.producer_epoch };
    add(machine, cx, id, producer, &partitions, 0)
}
