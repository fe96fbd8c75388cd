//! InitProducerId and AddPartitionsToTxn.

use kafka_protocol::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use kafka_protocol::messages::{AddPartitionsToTxnRequest, TransactionalId};

use super::{
    CONCURRENT, Producer, add, batch, begin, end, ended, in_order, init, produce, producer, put, topic, transactional,
};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("init producer id: in every version", initialised_in_every_version),
    ("init producer id: what it refuses", init_refused),
    ("init producer id: with an id and an epoch", initialised_with_epoch),
    ("init producer id: fences", init_fences),
    ("add partitions: in every version", added_in_every_version),
    ("add partitions: what it refuses", add_refused),
    ("add partitions: several transactions and only verified", added_in_batches),
];

fn adding(producer: &Producer, topics: Vec<AddPartitionsToTxnTopic>) -> AddPartitionsToTxnTransaction {
    AddPartitionsToTxnTransaction::default()
        .with_transactional_id(producer.id.clone())
        .with_producer_id(producer.number.into())
        .with_producer_epoch(producer.epoch)
        .with_topics(topics)
}

fn initialised_in_every_version(client: &mut RecordingClient) {
    let known = producer(client, "id");
    for version in 0..=5 {
        client.request(known.broker, version, &init(&known.id));
        client.request(1, version, &init(&known.id).with_transactional_id(None));
        let (new, broker) = transactional(client, &format!("new-{version}"));
        client.request(broker, version, &init(&new));
    }
}

fn init_refused(client: &mut RecordingClient) {
    let known = producer(client, "id");
    for timeout in [0, -1, 900_000, 900_001] {
        client.request(known.broker, 4, &init(&known.id).with_transaction_timeout_ms(timeout));
    }
    client.request(known.broker, 4, &init(&TransactionalId(text(""))));
    for other in 1..=2 {
        client.request((known.broker + other - 1) % 3 + 1, 4, &init(&known.id));
    }
    // An id without an epoch, and the other way round.
    client.request(known.broker, 4, &init(&known.id).with_producer_id(known.number.into()));
    client.request(known.broker, 4, &init(&known.id).with_producer_epoch(1));
    let bare = init(&known.id).with_transactional_id(None);
    client.request(1, 4, &bare.clone().with_producer_id(known.number.into()).with_producer_epoch(3));
    client.request(1, 4, &bare.with_transaction_timeout_ms(-1));
}

fn initialised_with_epoch(client: &mut RecordingClient) {
    let known = producer(client, "id");
    let request = |epoch| init(&known.id).with_producer_id(known.number.into()).with_producer_epoch(epoch);
    // The current one, the same once more (a retry), an older one, one that never was.
    for epoch in [0, 0, 1, 0, 9] {
        client.request(known.broker, 4, &request(epoch));
    }
    client.request(known.broker, 4, &request(0).with_producer_id(987_654.into()));
    let (new, broker) = transactional(client, "new");
    client.request(broker, 4, &init(&new).with_producer_id(987_654.into()).with_producer_epoch(3));
}

fn init_fences(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let old = producer(client, "id");
    begin(client, &old);
    put(client, &old, 0, "a");
    let response = client.until("a producer id", |client| {
        let response = client.quiet(old.broker, 4, &init(&old.id));
        (response.error_code != CONCURRENT).then_some(response)
    });
    client.note("InitProducerId", &response);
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
    let with_epoch = init(&old.id).with_producer_id(old.number.into()).with_producer_epoch(old.epoch);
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
            _ => AddPartitionsToTxnRequest::default().with_transactions(vec![adding(&producer, topics)]),
        };
        client.request_sorted(producer.broker, version, &request, in_order);
    }
    ended(client, 4, &producer, &end(&producer, false));
}

fn add_refused(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let known = producer(client, "id");
    for version in [1, 3] {
        let unknown = vec![topic(client, "orders", &[0, 7, -1]), topic(client, "nowhere", &[0])];
        client.request_sorted(known.broker, version, &add(&known, unknown), in_order);
        let orders = || vec![AddPartitionsToTxnTopic::default()];
        client.request(known.broker, version, &add(&known, orders()));
        let topics = vec![topic(client, "orders", &[0])];
        for epoch in [known.epoch + 1, known.epoch - 1] {
            client.request(known.broker, version, &add(&Producer { epoch, ..known.clone() }, topics.clone()));
        }
        client.request(known.broker, version, &add(&Producer { number: 987_654, ..known.clone() }, topics.clone()));
        let nobody = Producer { id: TransactionalId(text("")), ..known.clone() };
        client.request(known.broker, version, &add(&nobody, topics.clone()));
        client.request(known.broker % 3 + 1, version, &add(&known, topics.clone()));
        let (id, broker) = transactional(client, "never-seen");
        client.request(broker, version, &add(&Producer { id, broker, ..known.clone() }, topics));
    }
    client.request(known.broker, 3, &add(&known, vec![]));
}

fn added_in_batches(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let known = producer(client, "id");
    for version in [4, 5] {
        let orders = vec![topic(client, "orders", &[0])];
        let verify = adding(&known, orders.clone()).with_verify_only(true);
        let request = AddPartitionsToTxnRequest::default().with_transactions(vec![verify]);
        client.request(known.broker, version, &request);
        let unknown = adding(&known, vec![topic(client, "nowhere", &[0])]);
        let request = AddPartitionsToTxnRequest::default().with_transactions(vec![unknown]);
        client.request(known.broker, version, &request);
        let old = adding(&Producer { epoch: 7, ..known.clone() }, orders.clone());
        let request = AddPartitionsToTxnRequest::default().with_transactions(vec![old]);
        client.request(known.broker, version, &request);
    }
    begin(client, &known);
    let verify = adding(&known, vec![topic(client, "orders", &[0])]).with_verify_only(true);
    let request = AddPartitionsToTxnRequest::default().with_transactions(vec![verify]);
    client.request(known.broker, 5, &request);
    ended(client, 4, &known, &end(&known, false));
}
