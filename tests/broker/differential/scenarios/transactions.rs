//! The transaction APIs. This module has the requests that its submodules share.

pub(super) mod begin;
pub(super) mod offsets;
pub(super) mod end;
pub(super) mod admin;

use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest, EndTxnResponse, InitProducerIdRequest,
    ProduceRequest, TransactionalId,
};

use super::coordinators::coordinator;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};

/// `CONCURRENT_TRANSACTIONS`: the previous transaction is still completing.
const CONCURRENT: i16 = 51;

/// The identity of a transactional producer, which all its requests carry, and its coordinator.
#[derive(Clone)]
struct Producer {
    id: TransactionalId,
    broker: i32,
    /// The producer id.
    pid: i64,
    epoch: i16,
}

fn init(id: &TransactionalId) -> InitProducerIdRequest {
    InitProducerIdRequest::default()
        .with_transactional_id(Some(id.clone()))
        .with_transaction_timeout_ms(60_000)
        .with_producer_id((-1).into())
        .with_producer_epoch(-1)
}

/// A transactional id with the scenario's prefix, and its coordinator.
fn transactional(client: &mut RecordingClient, name: &str) -> (TransactionalId, i32) {
    let id = TransactionalId(text(&client.name(name)));
    let broker = coordinator(client, &id.0);
    (id, broker)
}

fn producer(client: &mut RecordingClient, name: &str) -> Producer {
    let (id, broker) = transactional(client, name);
    let response = client.until("a producer id", |client| {
        let response = client.unrecorded(broker, 4, &init(&id));
        (response.error_code == 0).then_some(response)
    });
    Producer { id, broker, pid: response.producer_id.0, epoch: response.producer_epoch }
}

fn topic(client: &RecordingClient, name: &str, partitions: &[i32]) -> AddPartitionsToTxnTopic {
    AddPartitionsToTxnTopic::default().with_name(client.topic(name)).with_partitions(partitions.to_vec())
}

fn add(producer: &Producer, topics: Vec<AddPartitionsToTxnTopic>) -> AddPartitionsToTxnRequest {
    AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(producer.id.clone())
        .with_v3_and_below_producer_id(producer.pid.into())
        .with_v3_and_below_producer_epoch(producer.epoch)
        .with_v3_and_below_topics(topics)
}

/// Sorts the results, which Kafka stores in hash maps.
fn in_order(response: &mut kafka_protocol::messages::AddPartitionsToTxnResponse) {
    let transactions = response.results_by_transaction.iter_mut().map(|result| &mut result.topic_results);
    for topics in transactions.chain([&mut response.results_by_topic_v3_and_below]) {
        topics.sort_by_key(|topic| topic.name.clone());
        for topic in topics {
            topic.results_by_partition.sort_by_key(|partition| partition.partition_index);
        }
    }
    response.results_by_transaction.sort_by_key(|result| result.transactional_id.clone());
}

/// Adds partition 0 of `orders` to a transaction, as soon as the previous transaction has completed.
fn begin(client: &mut RecordingClient, producer: &Producer) {
    let request = add(producer, vec![topic(client, "orders", &[0])]);
    client.until("the partition is added", |client| {
        let response = client.unrecorded(producer.broker, 3, &request);
        (response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code == 0).then_some(())
    });
}

fn batch(producer: &Producer, sequence: i32, value: &'static str) -> Batch {
    Batch::of(&[value]).with_producer(producer.pid, producer.epoch, sequence).transactional()
}

fn produce(client: &RecordingClient, producer: &Producer, batch: &Batch) -> ProduceRequest {
    super::produce::request(client, "orders", 0, batch.bytes()).with_transactional_id(Some(producer.id.clone()))
}

/// Produces a record in the open transaction.
fn append(client: &mut RecordingClient, producer: &Producer, sequence: i32, value: &'static str) {
    let request = produce(client, producer, &batch(producer, sequence, value));
    client.until("the record is accepted", |client| {
        let response = client.unrecorded(1, 11, &request);
        (response.responses[0].partition_responses[0].error_code == 0).then_some(())
    });
}

fn end(producer: &Producer, committed: bool) -> EndTxnRequest {
    EndTxnRequest::default()
        .with_transactional_id(producer.id.clone())
        .with_producer_id(producer.pid.into())
        .with_producer_epoch(producer.epoch)
        .with_committed(committed)
}

/// Retries EndTxn while the previous transaction is still completing, and records the final response.
fn end_txn(client: &mut RecordingClient, version: i16, producer: &Producer, request: &EndTxnRequest) -> EndTxnResponse {
    let response = client.until("the previous transaction has completed", |client| {
        let response = client.unrecorded(producer.broker, version, request);
        (response.error_code != CONCURRENT).then_some(response)
    });
    client.record(&format!("EndTxn v{version}"), &response);
    response
}

/// Waits until the coordinator has completed the producer's transaction.
fn wait_for_completion(client: &mut RecordingClient, producer: &Producer) {
    let request = DescribeTransactionsRequest::default().with_transactional_ids(vec![producer.id.clone()]);
    client.until("the transaction has completed", |client| {
        let response = client.unrecorded(producer.broker, 0, &request);
        (!response.transaction_states[0].transaction_state.starts_with("Prepare")).then_some(())
    });
}
