//! Transactions, request by request. This module has the requests that its submodules share.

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

/// `CONCURRENT_TRANSACTIONS`: the last transaction is still being ended.
const CONCURRENT: i16 = 51;

/// A transactional producer: what it sends all the time, and the broker that coordinates it.
#[derive(Clone)]
struct Producer {
    id: TransactionalId,
    broker: i32,
    number: i64,
    epoch: i16,
}

fn init(id: &TransactionalId) -> InitProducerIdRequest {
    InitProducerIdRequest::default()
        .with_transactional_id(Some(id.clone()))
        .with_transaction_timeout_ms(60_000)
        .with_producer_id((-1).into())
        .with_producer_epoch(-1)
}

/// An id of the scenario, and its coordinator.
fn transactional(client: &mut RecordingClient, name: &str) -> (TransactionalId, i32) {
    let id = TransactionalId(text(&client.name(name)));
    let broker = coordinator(client, &id.0);
    (id, broker)
}

fn producer(client: &mut RecordingClient, name: &str) -> Producer {
    let (id, broker) = transactional(client, name);
    let response = client.until("a producer id", |client| {
        let response = client.quiet(broker, 4, &init(&id));
        (response.error_code == 0).then_some(response)
    });
    Producer { id, broker, number: response.producer_id.0, epoch: response.producer_epoch }
}

fn topic(client: &RecordingClient, name: &str, partitions: &[i32]) -> AddPartitionsToTxnTopic {
    AddPartitionsToTxnTopic::default().with_name(client.topic(name)).with_partitions(partitions.to_vec())
}

fn add(producer: &Producer, topics: Vec<AddPartitionsToTxnTopic>) -> AddPartitionsToTxnRequest {
    AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(producer.id.clone())
        .with_v3_and_below_producer_id(producer.number.into())
        .with_v3_and_below_producer_epoch(producer.epoch)
        .with_v3_and_below_topics(topics)
}

/// Kafka keeps partitions in maps.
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

/// Adds partition 0 of `orders`, as soon as the transaction before has ended.
fn begin(client: &mut RecordingClient, producer: &Producer) {
    let request = add(producer, vec![topic(client, "orders", &[0])]);
    client.until("the partition is added", |client| {
        let response = client.quiet(producer.broker, 3, &request);
        (response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code == 0).then_some(())
    });
}

fn batch(producer: &Producer, sequence: i32, value: &'static str) -> Batch {
    Batch::of(&[value]).by(producer.number, producer.epoch, sequence).transactional()
}

fn produce(client: &RecordingClient, producer: &Producer, batch: &Batch) -> ProduceRequest {
    super::produce::request(client, "orders", 0, batch.bytes()).with_transactional_id(Some(producer.id.clone()))
}

/// A record in the transaction that has begun.
fn put(client: &mut RecordingClient, producer: &Producer, sequence: i32, value: &'static str) {
    let request = produce(client, producer, &batch(producer, sequence, value));
    client.until("the record is taken", |client| {
        let response = client.quiet(1, 11, &request);
        (response.responses[0].partition_responses[0].error_code == 0).then_some(())
    });
}

fn end(producer: &Producer, committed: bool) -> EndTxnRequest {
    EndTxnRequest::default()
        .with_transactional_id(producer.id.clone())
        .with_producer_id(producer.number.into())
        .with_producer_epoch(producer.epoch)
        .with_committed(committed)
}

/// Asks until the end of the transaction before is no longer what is in the way, and writes the last answer down.
fn ended(client: &mut RecordingClient, version: i16, producer: &Producer, request: &EndTxnRequest) -> EndTxnResponse {
    let response = client.until("the last transaction has ended", |client| {
        let response = client.quiet(producer.broker, version, request);
        (response.error_code != CONCURRENT).then_some(response)
    });
    client.note(&format!("EndTxn v{version}"), &response);
    response
}

/// Waits until the coordinator has nothing more to do for a producer.
fn settled(client: &mut RecordingClient, producer: &Producer) {
    let request = DescribeTransactionsRequest::default().with_transactional_ids(vec![producer.id.clone()]);
    client.until("the transaction is over", |client| {
        let response = client.quiet(producer.broker, 0, &request);
        (!response.transaction_states[0].transaction_state.starts_with("Prepare")).then_some(())
    });
}
