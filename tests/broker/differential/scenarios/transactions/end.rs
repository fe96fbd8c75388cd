//! EndTxn, and the records and offsets of open and completed transactions.

use bytes::Bytes;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{FetchRequest, ListOffsetsRequest, TransactionalId};

use super::{Producer, append, batch, begin, end, end_txn, produce, producer, transactional, wait_for_completion};
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("end txn: commit and abort", committed_and_aborted),
    ("end txn: commit and abort in version 5", ended_with_new_epochs),
    ("end txn: invalid requests", invalid_end_requests),
    ("end txn: retries", repeated_end),
    ("transactions: records before the partition is added", records_without_partition),
    ("transactions: fetch during an open transaction", read_while_open),
    ("transactions: list offsets during an open transaction", offsets_while_open),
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

/// Fetches, and records the response with its batches masked.
fn read(client: &mut RecordingClient, version: i16, request: &FetchRequest) {
    client.request_sorted(1, version, request, |response| {
        for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
            partition.records = partition.records.take().map(|records| mask_batches(&records));
        }
    });
}

/// Zeroes the fields that differ between clusters: the checksum and producer id of each batch, and the timestamps and
/// coordinator epoch of each marker.
fn mask_batches(records: &[u8]) -> Bytes {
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
    let txn = producer(client, "id");
    let cases = [(0, true), (1, false), (2, true), (3, false), (4, true)];
    for (sequence, (version, committed)) in (0..).zip(cases) {
        begin(client, &txn);
        append(client, &txn, sequence, "value");
        end_txn(client, version, &txn, &end(&txn, committed));
        wait_for_completion(client, &txn);
    }
    read(client, 16, &fetch(id, 0));
    read(client, 16, &fetch(id, 4));
    read(client, 16, &fetch(id, 0).with_isolation_level(0));
}

fn ended_with_new_epochs(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2]], &[]);
    let mut txn = producer(client, "id");
    for committed in [true, false] {
        // From version 12 on, Produce adds its partition to the transaction implicitly.
        let request = produce(client, &txn, &batch(&txn, 0, "value"));
        client.until("the record is accepted", |client| {
            let response = client.unrecorded(1, 12, &request);
            (response.responses[0].partition_responses[0].error_code == 0).then_some(())
        });
        let response = end_txn(client, 5, &txn, &end(&txn, committed));
        txn.epoch = response.producer_epoch;
        wait_for_completion(client, &txn);
    }
    read(client, 16, &fetch(id, 0));
    // An abort bumps the epoch even if no transaction is open.
    let response = end_txn(client, 5, &txn, &end(&txn, false));
    txn.epoch = response.producer_epoch;
    end_txn(client, 5, &txn, &end(&txn, true));
}

fn invalid_end_requests(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let txn = producer(client, "id");
    for version in [1, 4, 5] {
        for (producer, epoch) in [(txn.pid, 7), (txn.pid, -1), (987_654, txn.epoch)] {
            let wrong = Producer { pid: producer, epoch, ..txn.clone() };
            client.request(txn.broker, version, &end(&wrong, true));
        }
        client.request(txn.broker % 3 + 1, version, &end(&txn, true));
        let (id, broker) = transactional(client, "never-seen");
        client.request(broker, version, &end(&Producer { id, ..txn.clone() }, true));
        client.request(txn.broker, version, &end(&Producer { id: TransactionalId(text("")), ..txn.clone() }, true));
    }
    for (version, committed) in [(4, true), (4, false), (5, true)] {
        client.request(txn.broker, version, &end(&txn, committed));
    }
}

fn repeated_end(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let mut txn = producer(client, "id");
    for (sequence, committed) in [(0, true), (1, false)] {
        begin(client, &txn);
        append(client, &txn, sequence, "value");
        end_txn(client, 4, &txn, &end(&txn, committed));
        wait_for_completion(client, &txn);
        end_txn(client, 4, &txn, &end(&txn, committed));
        end_txn(client, 4, &txn, &end(&txn, !committed));
    }
    begin(client, &txn);
    append(client, &txn, 2, "value");
    let response = end_txn(client, 5, &txn, &end(&txn, true));
    wait_for_completion(client, &txn);
    // The same request again is a retry; a request with the other result is not.
    end_txn(client, 5, &txn, &end(&txn, true));
    end_txn(client, 5, &txn, &end(&txn, false));
    txn.epoch = response.producer_epoch;
    end_txn(client, 5, &txn, &end(&txn, true));
}

fn records_without_partition(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let txn = producer(client, "id");
    // Kafka remembers the sequence of a batch that fails verification, which would affect the producer's later batches,
    // so another producer sends this one.
    let early = producer(client, "hasty");
    client.request(1, 11, &produce(client, &early, &batch(&early, 0, "a")));
    // The same producer sends a non-transactional record outside a transaction, and later inside one.
    let plain = Batch::of(&["plain"]).with_producer(txn.pid, txn.epoch, 0);
    client.request(1, 11, &produce(client, &txn, &plain));
    begin(client, &txn);
    client.request(1, 11, &produce(client, &txn, &batch(&txn, 1, "b")));
    client.request(1, 11, &produce(client, &txn, &batch(&txn, 2, "c")));
    client.request(1, 11, &produce(client, &txn, &batch(&txn, 2, "c")));
    client.request(1, 11, &produce(client, &txn, &batch(&txn, 9, "gap")));
    client.request(1, 11, &produce(client, &txn, &Batch::of(&["plain"]).with_producer(txn.pid, txn.epoch, 3)));
    let wrong = Producer { id: TransactionalId(text(&client.name("other"))), ..txn.clone() };
    client.request(1, 11, &produce(client, &wrong, &batch(&txn, 3, "d")));
    let ahead = Producer { epoch: 5, ..txn.clone() };
    client.request(1, 11, &produce(client, &ahead, &batch(&ahead, 0, "e")));
    end_txn(client, 4, &txn, &end(&txn, true));
    wait_for_completion(client, &txn);
    client.request(1, 11, &produce(client, &txn, &batch(&txn, 4, "f")));
}

fn read_while_open(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2]], &[]);
    let aborted = producer(client, "aborted");
    let open = producer(client, "open");
    begin(client, &aborted);
    append(client, &aborted, 0, "a");
    begin(client, &open);
    append(client, &open, 0, "b");
    append(client, &aborted, 1, "c");
    read(client, 16, &fetch(id, 0));
    end_txn(client, 4, &aborted, &end(&aborted, false));
    wait_for_completion(client, &aborted);
    for offset in [0, 1, 2] {
        read(client, 16, &fetch(id, offset));
        read(client, 16, &fetch(id, offset).with_isolation_level(0));
    }
    end_txn(client, 4, &open, &end(&open, true));
    wait_for_completion(client, &open);
    for version in [13, 16, 17] {
        for offset in [0, 1, 3, 4, 5] {
            read(client, version, &fetch(id, offset));
        }
    }
}

fn offsets_while_open(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    crate::scenarios::produce::produce(client, "orders", Batch::of(&["plain"]).bytes());
    let txn = producer(client, "id");
    begin(client, &txn);
    append(client, &txn, 0, "a");
    for open in [true, false] {
        for isolation in [0, 1] {
            for timestamp in [-1, -2, -3, 0, 1000, 1001] {
                let partition = ListOffsetsPartition::default().with_partition_index(0).with_timestamp(timestamp);
                let topic =
                    ListOffsetsTopic::default().with_name(client.topic("orders")).with_partitions(vec![partition]);
                let request = ListOffsetsRequest::default().with_replica_id((-1).into());
                let request = request.with_isolation_level(isolation).with_topics(vec![topic]);
                client.record(&format!("{timestamp} with isolation {isolation}, open {open}"), &());
                client.request(1, 8, &request);
            }
        }
        if open {
            end_txn(client, 4, &txn, &end(&txn, true));
            wait_for_completion(client, &txn);
        }
    }
}
