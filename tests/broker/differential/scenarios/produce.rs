//! Produce, down to the fields of the batch.

use bytes::Bytes;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{InitProducerIdRequest, ProduceRequest, ProduceResponse, TransactionalId};

use crate::Scenario;
use crate::batch::{Batch, Entry};
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("produce: in every version", in_every_version),
    ("produce: to what is not there", to_what_is_not_there),
    ("produce: to a broker that does not lead", to_a_follower),
    ("produce: acks that are none", acks_that_are_none),
    ("produce: acks 0", without_an_answer),
    ("produce: acks 0 of what is refused", without_an_answer_refused),
    ("produce: no records", no_records),
    ("produce: a wrong checksum", wrong_checksum),
    ("produce: an old magic", old_magic),
    ("produce: cut off", cut_off),
    ("produce: two batches at once", two_batches),
    ("produce: a count that is not true", wrong_count),
    ("produce: offset deltas that are not true", wrong_deltas),
    ("produce: an unknown codec", unknown_codec),
    ("produce: compressed nonsense", compressed_nonsense),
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
    ("produce: one good and one bad partition", good_and_bad),
];

/// A request for one partition of a topic of the scenario.
pub(crate) fn request(client: &RecordingClient, topic: &str, partition: i32, records: Bytes) -> ProduceRequest {
    let data = PartitionProduceData::default().with_index(partition).with_records(Some(records));
    let topic = TopicProduceData::default().with_name(client.topic(topic)).with_partition_data(vec![data]);
    ProduceRequest::default().with_acks(-1).with_timeout_ms(5000).with_topic_data(vec![topic])
}

/// Produces to partition 0 at broker 1 and writes the answer down.
pub(crate) fn produce(client: &mut RecordingClient, topic: &str, records: Bytes) -> ProduceResponse {
    let request = request(client, topic, 0, records);
    client.request(1, 11, &request)
}

/// A new idempotent producer: its id and epoch.
pub(crate) fn producer(client: &mut RecordingClient) -> (i64, i16) {
    let request = InitProducerIdRequest::default().with_transactional_id(None).with_transaction_timeout_ms(60_000);
    let request = request.with_producer_id((-1).into()).with_producer_epoch(-1);
    let response = client.until("a producer id", |client| {
        let response = client.quiet(1, 4, &request);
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

fn to_what_is_not_there(client: &mut RecordingClient) {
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

fn acks_that_are_none(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    for acks in [2, -2] {
        let request = request(client, "orders", 0, Batch::of(&["a"]).bytes()).with_acks(acks);
        client.request(1, 11, &request);
    }
}

fn without_an_answer(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let blind = request(client, "orders", 0, Batch::of(&["a"]).bytes()).with_acks(0);
    client.connection(1).send(11, &blind);
    // The next answer on the connection is that of the next request.
    produce(client, "orders", Batch::of(&["b"]).bytes());
}

fn without_an_answer_refused(client: &mut RecordingClient) {
    let mut connection = client.connect(1);
    connection.send(11, &request(client, "nowhere", 0, Batch::of(&["a"]).bytes()).with_acks(0));
    client.note("the answer", &connection.frame());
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
        let answer = connection.request(11, &request(client, "orders", 0, batch.bytes()));
        client.note(&format!("magic {magic}"), &answer);
    }
}

fn cut_off(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let bytes = Batch::of(&["a", "b"]).bytes();
    for length in [5, 20, 61, bytes.len() - 1] {
        let mut connection = client.connect(1);
        let answer = connection.request(11, &request(client, "orders", 0, bytes.slice(..length)));
        client.note(&format!("{length} bytes"), &answer);
    }
}

fn two_batches(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let bytes = [Batch::of(&["a"]).bytes(), Batch::of(&["b"]).bytes()].concat();
    let mut connection = client.connect(1);
    let answer = connection.request(11, &request(client, "orders", 0, bytes.into()));
    client.note("the answer", &answer);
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
    let answer =
        connection.request(11, &request(client, "orders", 0, Batch { attributes: 5, ..Batch::of(&["a"]) }.bytes()));
    client.note("the answer", &answer);
}

fn compressed_nonsense(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    for codec in 1..=4 {
        let response = produce_quietly(client, Batch { attributes: codec, ..Batch::of(&["a"]) }.bytes());
        client.note(&format!("codec {codec}"), &response);
    }
}

/// The error code alone: texts of decompressors are their own.
fn produce_quietly(client: &mut RecordingClient, records: Bytes) -> Option<i16> {
    let mut connection = client.connect(1);
    let answer = connection.request(11, &request(client, "orders", 0, records));
    answer.map(|answer| answer.responses[0].partition_responses[0].error_code)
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
        let answer = client.quiet(1, 11, &request(client, "orders", 0, batch.bytes()));
        let partition = &answer.responses[0].partition_responses[0];
        let errors: Vec<i32> = partition.record_errors.iter().map(|error| error.batch_index).collect();
        client.note(&format!("{timestamp}"), &(partition.error_code, &partition.error_message, errors));
    }
}

fn sequences(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    for sequence in [0, 2, 5, 4, 7, 6] {
        produce(client, "orders", Batch::of(&["a", "b"]).by(id, epoch, sequence).bytes());
    }
    let (id, epoch) = producer(client);
    produce(client, "orders", Batch::of(&["a"]).by(id, epoch, 3).bytes());
}

fn duplicates(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    for sequence in 0..7 {
        let request = request(client, "orders", 0, Batch::of(&["a"]).by(id, epoch, sequence).bytes());
        client.quiet(1, 11, &request);
    }
    // The last five are remembered.
    for sequence in [6, 4, 2, 1, 0] {
        produce(client, "orders", Batch::of(&["a"]).by(id, epoch, sequence).bytes());
    }
    produce(client, "orders", Batch::of(&["a", "b"]).by(id, epoch, 5).bytes());
}

fn epochs(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    produce(client, "orders", Batch::of(&["a"]).by(id, epoch, 0).bytes());
    produce(client, "orders", Batch::of(&["a"]).by(id, epoch + 2, 1).bytes());
    produce(client, "orders", Batch::of(&["a"]).by(id, epoch + 2, 0).bytes());
    produce(client, "orders", Batch::of(&["a"]).by(id, epoch, 1).bytes());
    produce(client, "orders", Batch::of(&["a"]).by(id, -1, 1).bytes());
}

fn unknown_producer(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    produce(client, "orders", Batch::of(&["a"]).by(77_777_777, 0, 0).bytes());
    produce(client, "orders", Batch::of(&["a"]).by(77_777_778, 0, 5).bytes());
    produce(client, "orders", Batch::of(&["a"]).by(77_777_779, 0, -1).bytes());
}

fn transactional_without_transaction(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let id = TransactionalId(text(&client.name("id")));
    let init =
        InitProducerIdRequest::default().with_transactional_id(Some(id.clone())).with_transaction_timeout_ms(60_000);
    let init = init.with_producer_id((-1).into()).with_producer_epoch(-1);
    let coordinator = super::coordinators::coordinator(client, &id.0);
    let known = client.until("a producer id", |client| {
        let response = client.quiet(coordinator, 4, &init);
        (response.error_code == 0).then_some(response)
    });
    let batch = Batch::of(&["a"]).by(known.producer_id.0, known.producer_epoch, 0).transactional();
    let request = request(client, "orders", 0, batch.bytes()).with_transactional_id(Some(id));
    // Before version 12 the partition has to be added first.
    client.request(1, 11, &request);
    client.request(1, 12, &request);
}

fn transactional_without_id(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (id, epoch) = producer(client);
    produce(client, "orders", Batch::of(&["a"]).by(id, epoch, 0).transactional().bytes());
}

fn good_and_bad(client: &mut RecordingClient) {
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
