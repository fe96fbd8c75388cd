//! Produce, including the validation of each field of a batch.

use bytes::Bytes;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{InitProducerIdRequest, ProduceRequest, ProduceResponse, TransactionalId};

use crate::Scenario;
use crate::batch::{Batch, Entry};
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("produce: in every version", in_every_version),
    ("produce: to unknown partitions", to_unknown_partitions),
    ("produce: to a broker that is not the leader", to_a_follower),
    ("produce: invalid acks", invalid_acks),
    ("produce: acks 0", acks_zero),
    ("produce: acks 0 with an error", acks_zero_with_an_error),
    ("produce: no records", no_records),
    ("produce: a wrong checksum", wrong_checksum),
    ("produce: an old magic", old_magic),
    ("produce: a truncated batch", truncated_batch),
    ("produce: two batches at once", two_batches),
    ("produce: a wrong record count", wrong_count),
    ("produce: wrong offset deltas", wrong_deltas),
    ("produce: an unknown codec", unknown_codec),
    ("produce: corrupt compressed data", corrupt_compressed_data),
    ("produce: a control batch", control_batch),
    ("produce: no key on a compacted topic", compacted_without_key),
    ("produce: too large", too_large),
    ("produce: timestamps out of bounds", timestamps_out_of_bounds),
    ("produce: sequences", sequences),
    ("produce: duplicates", duplicates),
    ("produce: epochs", epochs),
    ("produce: an unknown producer", unknown_producer),
    ("produce: transactional without a transaction", transactional_without_transaction),
    ("produce: a transactional batch without an id", transactional_without_id),
    ("produce: valid and invalid partitions", valid_and_invalid_partitions),
];

pub(crate) fn request(client: &RecordingClient, topic: &str, partition: i32, records: Bytes) -> ProduceRequest {
    let data = PartitionProduceData::default().with_index(partition).with_records(Some(records));
    let topic = TopicProduceData::default().with_name(client.topic(topic)).with_partition_data(vec![data]);
    ProduceRequest::default().with_acks(-1).with_timeout_ms(5000).with_topic_data(vec![topic])
}

/// Produces to partition 0 on broker 1, and records the response.
pub(crate) fn produce(client: &mut RecordingClient, topic: &str, records: Bytes) -> ProduceResponse {
    let request = request(client, topic, 0, records);
    client.request(1, 11, &request)
}

/// Initializes an idempotent producer, and returns its id and epoch.
pub(crate) fn producer(client: &mut RecordingClient) -> (i64, i16) {
    let request = InitProducerIdRequest::default().with_transactional_id(None).with_transaction_timeout_ms(60_000);
    let request = request.with_producer_id((-1).into()).with_producer_epoch(-1);
    let response = client.until("a producer id", |client| {
        let response = client.unrecorded(1, 4, &request);
        (response.error_code == 0).then_some(response)
    });
    (response.producer_id.0, response.producer_epoch)
}

fn in_every_version(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2]], &[]);
    for version in 3..=13 {
        let mut request = request(client, "orders", 0, Batch::of(&["a", "b"]).bytes());
        if version == 13 {
            request.topic_data[0].name = Default::default();
            request.topic_data[0].topic_id = id;
        }
        client.request(1, version, &request);
    }
}

fn to_unknown_partitions(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let records = Batch::of(&["a"]).bytes();
    for (topic, partition) in [("nowhere", 0), ("orders", 1), ("orders", -1)] {
        let request = request(client, topic, partition, records.clone());
        client.request(1, 11, &request);
    }
    let mut request = request(client, "orders", 0, records);
    request.topic_data[0].name = Default::default();
    request.topic_data[0].topic_id = uuid::Uuid::from_u128(7);
    client.request(1, 13, &request);
}

fn to_a_follower(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let request = request(client, "orders", 0, Batch::of(&["a"]).bytes());
    for broker in [2, 3] {
        for version in [9, 11] {
            client.request(broker, version, &request);
        }
    }
}

fn invalid_acks(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    for acks in [2, -2] {
        let request = request(client, "orders", 0, Batch::of(&["a"]).bytes()).with_acks(acks);
        client.request(1, 11, &request);
    }
}

fn acks_zero(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let unacknowledged = request(client, "orders", 0, Batch::of(&["a"]).bytes()).with_acks(0);
    client.connection(1).send(11, &unacknowledged);
    // The next response on the connection must belong to the next request.
    produce(client, "orders", Batch::of(&["b"]).bytes());
}

fn acks_zero_with_an_error(client: &mut RecordingClient) {
    let mut connection = client.connect(1);
    connection.send(11, &request(client, "nowhere", 0, Batch::of(&["a"]).bytes()).with_acks(0));
    client.record("the response", &connection.frame());
}

fn no_records(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    produce(client, "orders", Bytes::new());
    let mut empty = Batch::of(&[]);
    empty.last_offset_delta = 0;
    produce(client, "orders", empty.bytes());
}

fn wrong_checksum(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let mut bytes = Batch::of(&["a"]).bytes().to_vec();
    bytes[20] ^= 1;
    produce(client, "orders", bytes.into());
}

fn old_magic(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    for magic in [0, 1, 3] {
        let batch = Batch { magic, ..Batch::of(&["a"]) };
        let mut connection = client.connect(1);
        let response = connection.request(11, &request(client, "orders", 0, batch.bytes()));
        client.record(&format!("magic {magic}"), &response);
    }
}

fn truncated_batch(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let bytes = Batch::of(&["a", "b"]).bytes();
    for length in [5, 20, 61, bytes.len() - 1] {
        let mut connection = client.connect(1);
        let response = connection.request(11, &request(client, "orders", 0, bytes.slice(..length)));
        client.record(&format!("{length} bytes"), &response);
    }
}

fn two_batches(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let bytes = [Batch::of(&["a"]).bytes(), Batch::of(&["b"]).bytes()].concat();
    let mut connection = client.connect(1);
    let response = connection.request(11, &request(client, "orders", 0, bytes.into()));
    client.record("the response", &response);
}

fn wrong_count(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    for count in [1, 3, -1] {
        produce(client, "orders", Batch { count, ..Batch::of(&["a", "b"]) }.bytes());
    }
    produce(client, "orders", Batch { count: 1, last_offset_delta: 0, ..Batch::of(&["a", "b"]) }.bytes());
    produce(client, "orders", Batch { count: 3, last_offset_delta: 2, ..Batch::of(&["a", "b"]) }.bytes());
}

fn wrong_deltas(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let mut batch = Batch::of(&["a", "b", "c"]);
    batch.entries[1].offset_delta = 2;
    produce(client, "orders", batch.bytes());
    produce(client, "orders", Batch { last_offset_delta: 5, ..Batch::of(&["a", "b"]) }.bytes());
}

fn unknown_codec(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let mut connection = client.connect(1);
    let response =
        connection.request(11, &request(client, "orders", 0, Batch { attributes: 5, ..Batch::of(&["a"]) }.bytes()));
    client.record("the response", &response);
}

fn corrupt_compressed_data(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    for codec in 1..=4 {
        let response = produce_error_code(client, Batch { attributes: codec, ..Batch::of(&["a"]) }.bytes());
        client.record(&format!("codec {codec}"), &response);
    }
}

/// Produces and returns only the error code, because the messages of decompressors differ between implementations.
fn produce_error_code(client: &mut RecordingClient, records: Bytes) -> Option<i16> {
    let mut connection = client.connect(1);
    let response = connection.request(11, &request(client, "orders", 0, records));
    response.map(|response| response.responses[0].partition_responses[0].error_code)
}

fn control_batch(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    produce(client, "orders", Batch { attributes: 0b10_0000, ..Batch::of(&["a"]) }.bytes());
}

fn compacted_without_key(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[("cleanup.policy", "compact")]);
    let mut batch = Batch::of(&["a", "b", "c"]);
    batch.entries[1].key = None;
    batch.entries[2].key = None;
    produce(client, "orders", batch.bytes());
    produce(client, "orders", Batch::of(&["a"]).bytes());
}

fn too_large(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[("max.message.bytes", "100")]);
    produce(client, "orders", Batch::of(&["a value that makes the batch as long as it may not be"]).bytes());
    produce(client, "orders", Batch::of(&["a"]).bytes());
}

fn timestamps_out_of_bounds(client: &mut RecordingClient) {
    let bounds = [("message.timestamp.before.max.ms", "1000"), ("message.timestamp.after.max.ms", "1000")];
    client.create("orders", &[&[1, 2]], &bounds);
    let at = |timestamp| Entry { key: Some(b"k"), value: Some(b"v"), timestamp, offset_delta: 0 };
    for timestamp in [0, -1, 1000, 9_000_000_000_000] {
        let batch = Batch {
            base_timestamp: timestamp,
            max_timestamp: timestamp,
            entries: vec![at(timestamp)],
            ..Batch::of(&["v"])
        };
        let response = client.unrecorded(1, 11, &request(client, "orders", 0, batch.bytes()));
        let partition = &response.responses[0].partition_responses[0];
        let errors: Vec<i32> = partition.record_errors.iter().map(|error| error.batch_index).collect();
        client.record(&format!("{timestamp}"), &(partition.error_code, &partition.error_message, errors));
    }
}

fn sequences(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    for sequence in [0, 2, 5, 4, 7, 6] {
        produce(client, "orders", Batch::of(&["a", "b"]).with_producer(id, epoch, sequence).bytes());
    }
    let (id, epoch) = producer(client);
    produce(client, "orders", Batch::of(&["a"]).with_producer(id, epoch, 3).bytes());
}

fn duplicates(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    for sequence in 0..7 {
        let request = request(client, "orders", 0, Batch::of(&["a"]).with_producer(id, epoch, sequence).bytes());
        client.unrecorded(1, 11, &request);
    }
    // The broker caches the sequences of the last five batches.
    for sequence in [6, 4, 2, 1, 0] {
        produce(client, "orders", Batch::of(&["a"]).with_producer(id, epoch, sequence).bytes());
    }
    produce(client, "orders", Batch::of(&["a", "b"]).with_producer(id, epoch, 5).bytes());
}

fn epochs(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    produce(client, "orders", Batch::of(&["a"]).with_producer(id, epoch, 0).bytes());
    produce(client, "orders", Batch::of(&["a"]).with_producer(id, epoch + 2, 1).bytes());
    produce(client, "orders", Batch::of(&["a"]).with_producer(id, epoch + 2, 0).bytes());
    produce(client, "orders", Batch::of(&["a"]).with_producer(id, epoch, 1).bytes());
    produce(client, "orders", Batch::of(&["a"]).with_producer(id, -1, 1).bytes());
}

fn unknown_producer(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    produce(client, "orders", Batch::of(&["a"]).with_producer(77_777_777, 0, 0).bytes());
    produce(client, "orders", Batch::of(&["a"]).with_producer(77_777_778, 0, 5).bytes());
    produce(client, "orders", Batch::of(&["a"]).with_producer(77_777_779, 0, -1).bytes());
}

fn transactional_without_transaction(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let id = TransactionalId(text(&client.name("id")));
    let init =
        InitProducerIdRequest::default().with_transactional_id(Some(id.clone())).with_transaction_timeout_ms(60_000);
    let init = init.with_producer_id((-1).into()).with_producer_epoch(-1);
    let coordinator = super::coordinators::coordinator(client, &id.0);
    let initialized = client.until("a producer id", |client| {
        let response = client.unrecorded(coordinator, 4, &init);
        (response.error_code == 0).then_some(response)
    });
    let batch =
        Batch::of(&["a"]).with_producer(initialized.producer_id.0, initialized.producer_epoch, 0).transactional();
    let request = request(client, "orders", 0, batch.bytes()).with_transactional_id(Some(id));
    // Before version 12 the partition has to be added first.
    client.request(1, 11, &request);
    client.request(1, 12, &request);
}

fn transactional_without_id(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    produce(client, "orders", Batch::of(&["a"]).with_producer(id, epoch, 0).transactional().bytes());
}

fn valid_and_invalid_partitions(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[1, 2], &[2, 1]], &[]);
    let mut request = request(client, "orders", 0, Batch::of(&["a"]).bytes());
    for index in [1, 2, 3] {
        let mut bytes = Batch::of(&["a"]).bytes().to_vec();
        if index == 1 {
            bytes[20] ^= 1;
        }
        let data = PartitionProduceData::default().with_index(index).with_records(Some(bytes.into()));
        request.topic_data[0].partition_data.push(data);
    }
    client.request_sorted(1, 11, &request, |response| {
        response.responses[0].partition_responses.sort_by_key(|partition| partition.index);
        response.node_endpoints.sort_by_key(|endpoint| endpoint.node_id);
    });
}
