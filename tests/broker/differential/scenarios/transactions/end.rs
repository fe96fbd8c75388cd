//! EndTxn, and the records and offsets of open and completed transactions.

use bytes::Bytes;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{FetchRequest, ListOffsetsRequest, TransactionalId};

use super::{Producer, batch, begin, end, ended, produce, producer, put, settled, transactional};
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("end txn: commit and abort", committed_and_aborted),
    ("end txn: commit and abort of version 5", ended_with_new_epochs),
    ("end txn: what it refuses", end_refused),
    ("end txn: again", ended_again),
    ("transactions: records without a partition", records_without_partition),
    ("transactions: what is read while one is open", read_while_open),
    ("transactions: offsets while one is open", offsets_while_open),
];

fn fetch(id: uuid::Uuid, offset: i64) -> FetchRequest {
    let partition =
        FetchPartition::default().with_partition(0).with_fetch_offset(offset).with_partition_max_bytes(1_048_576);
    FetchRequest::default()
        .with_replica_id((-1).into())
        .with_max_wait_ms(0)
        .with_min_bytes(0)
        .with_isolation_level(1)
        .with_session_epoch(-1)
        .with_topics(vec![FetchTopic::default().with_topic_id(id).with_partitions(vec![partition])])
}

/// Fetches, and writes the answer down with batches that two clusters can share.
fn read(client: &mut RecordingClient, version: i16, request: &FetchRequest) {
    client.request_sorted(1, version, request, |response| {
        for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
            partition.records = partition.records.take().map(|records| unmarked(&records));
        }
    });
}

/// Batches without their checksums and producer ids, and markers without their times and coordinators' epochs.
fn unmarked(records: &[u8]) -> Bytes {
    let mut out = records.to_vec();
    let mut at = 0;
    while at + 61 <= out.len() {
        let length = i32::from_be_bytes(out[at + 8..at + 12].try_into().expect("four bytes"));
        let end = at + 12 + usize::try_from(length).expect("lengths are positive");
        out[at + 17..at + 21].fill(0);
        out[at + 43..at + 51].fill(0);
        if out[at + 22] & 0b10_0000 != 0 {
            out[at + 27..at + 43].fill(0);
            out[end - 5..end - 1].fill(0);
        }
        at = end;
    }
    out.into()
}

fn committed_and_aborted(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2]], &[]);
    let known = producer(client, "id");
    let turns = [(0, true), (1, false), (2, true), (3, false), (4, true)];
    for (sequence, (version, committed)) in (0..).zip(turns) {
        begin(client, &known);
        put(client, &known, sequence, "value");
        ended(client, version, &known, &end(&known, committed));
        settled(client, &known);
    }
    read(client, 16, &fetch(id, 0));
    read(client, 16, &fetch(id, 4));
    read(client, 16, &fetch(id, 0).with_isolation_level(0));
}

fn ended_with_new_epochs(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2]], &[]);
    let mut known = producer(client, "id");
    for committed in [true, false] {
        // From version 12 on a record adds its partition by itself.
        let request = produce(client, &known, &batch(&known, 0, "value"));
        client.until("the record is taken", |client| {
            let response = client.quiet(1, 12, &request);
            (response.responses[0].partition_responses[0].error_code == 0).then_some(())
        });
        let response = ended(client, 5, &known, &end(&known, committed));
        known.epoch = response.producer_epoch;
        settled(client, &known);
    }
    read(client, 16, &fetch(id, 0));
    // With nothing begun: an abort makes an epoch all the same.
    let response = ended(client, 5, &known, &end(&known, false));
    known.epoch = response.producer_epoch;
    ended(client, 5, &known, &end(&known, true));
}

fn end_refused(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let known = producer(client, "id");
    for version in [1, 4, 5] {
        for (producer, epoch) in [(known.number, 7), (known.number, -1), (987_654, known.epoch)] {
            let wrong = Producer { number: producer, epoch, ..known.clone() };
            client.request(known.broker, version, &end(&wrong, true));
        }
        client.request(known.broker % 3 + 1, version, &end(&known, true));
        let (id, broker) = transactional(client, "never-seen");
        client.request(broker, version, &end(&Producer { id, ..known.clone() }, true));
        client.request(known.broker, version, &end(&Producer { id: TransactionalId(text("")), ..known.clone() }, true));
    }
    for (version, committed) in [(4, true), (4, false), (5, true)] {
        client.request(known.broker, version, &end(&known, committed));
    }
}

fn ended_again(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let mut known = producer(client, "id");
    for (sequence, committed) in [(0, true), (1, false)] {
        begin(client, &known);
        put(client, &known, sequence, "value");
        ended(client, 4, &known, &end(&known, committed));
        settled(client, &known);
        ended(client, 4, &known, &end(&known, committed));
        ended(client, 4, &known, &end(&known, !committed));
    }
    begin(client, &known);
    put(client, &known, 2, "value");
    let response = ended(client, 5, &known, &end(&known, true));
    settled(client, &known);
    // The same request once more is a retry; the other result is not.
    ended(client, 5, &known, &end(&known, true));
    ended(client, 5, &known, &end(&known, false));
    known.epoch = response.producer_epoch;
    ended(client, 5, &known, &end(&known, true));
}

fn records_without_partition(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let known = producer(client, "id");
    // Kafka holds a sequence that failed here against the producer from then on, so it is another one's.
    let hasty = producer(client, "hasty");
    client.request(1, 11, &produce(client, &hasty, &batch(&hasty, 0, "a")));
    // A plain record of the same producer, inside and outside.
    let plain = Batch::of(&["plain"]).by(known.number, known.epoch, 0);
    client.request(1, 11, &produce(client, &known, &plain));
    begin(client, &known);
    client.request(1, 11, &produce(client, &known, &batch(&known, 1, "b")));
    client.request(1, 11, &produce(client, &known, &batch(&known, 2, "c")));
    client.request(1, 11, &produce(client, &known, &batch(&known, 2, "c")));
    client.request(1, 11, &produce(client, &known, &batch(&known, 9, "gap")));
    client.request(1, 11, &produce(client, &known, &Batch::of(&["plain"]).by(known.number, known.epoch, 3)));
    let wrong = Producer { id: TransactionalId(text(&client.name("other"))), ..known.clone() };
    client.request(1, 11, &produce(client, &wrong, &batch(&known, 3, "d")));
    let ahead = Producer { epoch: 5, ..known.clone() };
    client.request(1, 11, &produce(client, &ahead, &batch(&ahead, 0, "e")));
    ended(client, 4, &known, &end(&known, true));
    settled(client, &known);
    client.request(1, 11, &produce(client, &known, &batch(&known, 4, "f")));
}

fn read_while_open(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2]], &[]);
    let aborted = producer(client, "aborted");
    let open = producer(client, "open");
    begin(client, &aborted);
    put(client, &aborted, 0, "a");
    begin(client, &open);
    put(client, &open, 0, "b");
    put(client, &aborted, 1, "c");
    read(client, 16, &fetch(id, 0));
    ended(client, 4, &aborted, &end(&aborted, false));
    settled(client, &aborted);
    for offset in [0, 1, 2] {
        read(client, 16, &fetch(id, offset));
        read(client, 16, &fetch(id, offset).with_isolation_level(0));
    }
    ended(client, 4, &open, &end(&open, true));
    settled(client, &open);
    for version in [13, 16, 17] {
        for offset in [0, 1, 3, 4, 5] {
            read(client, version, &fetch(id, offset));
        }
    }
}

fn offsets_while_open(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    crate::scenarios::produce::produce(client, "orders", Batch::of(&["plain"]).bytes());
    let known = producer(client, "id");
    begin(client, &known);
    put(client, &known, 0, "a");
    for open in [true, false] {
        for isolation in [0, 1] {
            for timestamp in [-1, -2, -3, 0, 1000, 1001] {
                let partition = ListOffsetsPartition::default().with_partition_index(0).with_timestamp(timestamp);
                let topic =
                    ListOffsetsTopic::default().with_name(client.topic("orders")).with_partitions(vec![partition]);
                let request = ListOffsetsRequest::default().with_replica_id((-1).into());
                let request = request.with_isolation_level(isolation).with_topics(vec![topic]);
                client.note(&format!("{timestamp} with isolation {isolation}, open {open}"), &());
                client.request(1, 8, &request);
            }
        }
        if open {
            ended(client, 4, &known, &end(&known, true));
            settled(client, &known);
        }
    }
}
