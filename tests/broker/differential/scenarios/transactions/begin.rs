//! InitProducerId and AddPartitionsToTxn.

use kafka_protocol::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use kafka_protocol::messages::{AddPartitionsToTxnRequest, TransactionalId};

use super::{
    CONCURRENT, Producer, add, append, batch, begin, end, end_txn, in_order, init, produce, producer, topic,
    transactional,
};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("init producer id: in every version", initialised_in_every_version),
    ("init producer id: invalid requests", invalid_init_requests),
    ("init producer id: with an id and an epoch", initialised_with_epoch),
    ("init producer id: fences the old producer", init_fences),
    ("add partitions: in every version", added_in_every_version),
    ("add partitions: invalid requests", invalid_add_requests),
    ("add partitions: batched and verify only", added_in_batches),
];

fn transaction_entry(producer: &Producer, topics: Vec<AddPartitionsToTxnTopic>) -> AddPartitionsToTxnTransaction {
    AddPartitionsToTxnTransaction::default()
        .with_transactional_id(producer.id.clone())
        .with_producer_id(producer.pid.into())
        .with_producer_epoch(producer.epoch)
        .with_topics(topics)
}

fn initialised_in_every_version(client: &mut RecordingClient) {
    let txn = producer(client, "id");
    for version in 0..=5 {
        client.request(txn.broker, version, &init(&txn.id));
        client.request(1, version, &init(&txn.id).with_transactional_id(None));
        let (new, broker) = transactional(client, &format!("new-{version}"));
        client.request(broker, version, &init(&new));
    }
}

fn invalid_init_requests(client: &mut RecordingClient) {
    let txn = producer(client, "id");
    for timeout in [0, -1, 900_000, 900_001] {
        client.request(txn.broker, 4, &init(&txn.id).with_transaction_timeout_ms(timeout));
    }
    client.request(txn.broker, 4, &init(&TransactionalId(text(""))));
    for other in 1..=2 {
        client.request((txn.broker + other - 1) % 3 + 1, 4, &init(&txn.id));
    }
    // A producer id without an epoch, and an epoch without a producer id.
    client.request(txn.broker, 4, &init(&txn.id).with_producer_id(txn.pid.into()));
    client.request(txn.broker, 4, &init(&txn.id).with_producer_epoch(1));
    let bare = init(&txn.id).with_transactional_id(None);
    client.request(1, 4, &bare.clone().with_producer_id(txn.pid.into()).with_producer_epoch(3));
    client.request(1, 4, &bare.with_transaction_timeout_ms(-1));
}

fn initialised_with_epoch(client: &mut RecordingClient) {
    let txn = producer(client, "id");
    let request = |epoch| init(&txn.id).with_producer_id(txn.pid.into()).with_producer_epoch(epoch);
    // The current epoch, its retry, the next epoch, a stale epoch, and an epoch that never existed.
    for epoch in [0, 0, 1, 0, 9] {
        client.request(txn.broker, 4, &request(epoch));
    }
    client.request(txn.broker, 4, &request(0).with_producer_id(987_654.into()));
    let (new, broker) = transactional(client, "new");
    client.request(broker, 4, &init(&new).with_producer_id(987_654.into()).with_producer_epoch(3));
}

fn init_fences(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let old = producer(client, "id");
    begin(client, &old);
    append(client, &old, 0, "a");
    let response = client.until("a producer id", |client| {
        let response = client.unrecorded(old.broker, 4, &init(&old.id));
        (response.error_code != CONCURRENT).then_some(response)
    });
    client.record("InitProducerId", &response);
    let request = add(&old, vec![topic(client, "orders", &[0])]);
    for version in [1, 3] {
        client.request(old.broker, version, &request);
    }
    for version in [1, 4, 5] {
        client.request(old.broker, version, &end(&old, true));
    }
    let late = produce(client, &old, &batch(&old, 1, "late"));
    client.request(1, 11, &late);
    client.request(1, 12, &late);
    let with_epoch = init(&old.id).with_producer_id(old.pid.into()).with_producer_epoch(old.epoch);
    for version in [3, 4] {
        client.request(old.broker, version, &with_epoch);
    }
}

fn added_in_every_version(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let producer = producer(client, "id");
    for version in 0..=5 {
        let topics = vec![topic(client, "orders", &[0, 1])];
        let request = match version {
            0..=3 => add(&producer, topics),
            _ => AddPartitionsToTxnRequest::default().with_transactions(vec![transaction_entry(&producer, topics)]),
        };
        client.request_sorted(producer.broker, version, &request, in_order);
    }
    end_txn(client, 4, &producer, &end(&producer, false));
}

fn invalid_add_requests(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let txn = producer(client, "id");
    for version in [1, 3] {
        let unknown = vec![topic(client, "orders", &[0, 7, -1]), topic(client, "nowhere", &[0])];
        client.request_sorted(txn.broker, version, &add(&txn, unknown), in_order);
        let orders = || vec![AddPartitionsToTxnTopic::default()];
        client.request(txn.broker, version, &add(&txn, orders()));
        let topics = vec![topic(client, "orders", &[0])];
        for epoch in [txn.epoch + 1, txn.epoch - 1] {
            client.request(txn.broker, version, &add(&Producer { epoch, ..txn.clone() }, topics.clone()));
        }
        client.request(txn.broker, version, &add(&Producer { pid: 987_654, ..txn.clone() }, topics.clone()));
        let unnamed = Producer { id: TransactionalId(text("")), ..txn.clone() };
        client.request(txn.broker, version, &add(&unnamed, topics.clone()));
        client.request(txn.broker % 3 + 1, version, &add(&txn, topics.clone()));
        let (id, broker) = transactional(client, "never-seen");
        client.request(broker, version, &add(&Producer { id, broker, ..txn.clone() }, topics));
    }
    client.request(txn.broker, 3, &add(&txn, vec![]));
}

fn added_in_batches(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let txn = producer(client, "id");
    for version in [4, 5] {
        let orders = vec![topic(client, "orders", &[0])];
        let verify = transaction_entry(&txn, orders.clone()).with_verify_only(true);
        let request = AddPartitionsToTxnRequest::default().with_transactions(vec![verify]);
        client.request(txn.broker, version, &request);
        let unknown = transaction_entry(&txn, vec![topic(client, "nowhere", &[0])]);
        let request = AddPartitionsToTxnRequest::default().with_transactions(vec![unknown]);
        client.request(txn.broker, version, &request);
        let old = transaction_entry(&Producer { epoch: 7, ..txn.clone() }, orders.clone());
        let request = AddPartitionsToTxnRequest::default().with_transactions(vec![old]);
        client.request(txn.broker, version, &request);
    }
    begin(client, &txn);
    let verify = transaction_entry(&txn, vec![topic(client, "orders", &[0])]).with_verify_only(true);
    let request = AddPartitionsToTxnRequest::default().with_transactions(vec![verify]);
    client.request(txn.broker, 5, &request);
    end_txn(client, 4, &txn, &end(&txn, false));
}
