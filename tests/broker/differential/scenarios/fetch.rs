//! Fetch, ListOffsets, OffsetForLeaderEpoch and DeleteRecords.

use kafka_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::{
    DeleteRecordsRequest, FetchRequest, FetchResponse, ListOffsetsRequest, OffsetForLeaderEpochRequest,
};
use uuid::Uuid;

use super::produce::request as produce_request;
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::RecordingClient;

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("fetch: in every version", in_every_version),
    ("fetch: from every offset", from_every_offset),
    ("fetch: unknown topics and partitions", unknown_partitions),
    ("fetch: from a follower", from_a_follower),
    ("fetch: leader epochs", leader_epochs),
    ("fetch: a limit below the first batch", less_than_the_first_batch),
    ("fetch: a limit below two batches", less_than_two_batches),
    ("fetch: limits over partitions", limits_over_partitions),
    ("fetch: an empty log waits", an_empty_log_waits),
    ("fetch: a session", a_session),
    ("fetch: a session with a wrong epoch", a_session_with_a_wrong_epoch),
    ("fetch: an unknown session", an_unknown_session),
    ("fetch: a session forgets a partition", a_session_forgets_a_partition),
    ("fetch: by rack", by_rack),
    ("list offsets: in every version", offsets_in_every_version),
    ("list offsets: every kind of timestamp", every_kind_of_timestamp),
    ("list offsets: unknown partitions and wrong brokers", offsets_of_unknown_partitions),
    ("list offsets: leader epochs", offsets_with_epochs),
    ("offset for leader epoch: known and unknown", epoch_end_offsets),
    ("delete records: offsets in and out of range", records_deleted),
    ("delete records: from a follower", records_deleted_at_a_follower),
    ("delete records: of a compacted topic", records_deleted_when_compacted),
];

fn partition(index: i32, offset: i64) -> FetchPartition {
    FetchPartition::default().with_partition(index).with_fetch_offset(offset).with_partition_max_bytes(1_048_576)
}

/// A fetch without a session.
fn request(client: &RecordingClient, topic: (&str, Uuid), partitions: Vec<FetchPartition>) -> FetchRequest {
    let topic =
        FetchTopic::default().with_topic(client.topic(topic.0)).with_topic_id(topic.1).with_partitions(partitions);
    FetchRequest::default()
        .with_replica_id((-1).into())
        .with_max_wait_ms(0)
        .with_min_bytes(0)
        .with_session_epoch(-1)
        .with_topics(vec![topic])
}

/// Adapts a request to a version: topics are identified by name before version 13, and by id from then on.
fn adapt(mut request: FetchRequest, version: i16) -> FetchRequest {
    for topic in &mut request.topics {
        if version >= 13 {
            topic.topic = Default::default();
        } else {
            topic.topic_id = Uuid::nil();
        }
    }
    request
}

fn orders(client: &mut RecordingClient, batches: &[&[&'static str]]) -> (&'static str, Uuid) {
    let id = client.create("orders", &[&[1, 2]], &[]);
    for batch in batches {
        append(client, 0, batch);
    }
    ("orders", id)
}

/// Produces a batch to a partition of `orders`. It retries, because a leader appears in the metadata slightly before it
/// accepts records.
fn append(client: &mut RecordingClient, index: i32, values: &[&'static str]) {
    let request = produce_request(client, "orders", index, Batch::of(values).bytes());
    client.until("the leader accepts records", |client| {
        let response = client.unrecorded(1, 11, &request);
        (response.responses[0].partition_responses[0].error_code == 0).then_some(())
    });
}

fn in_every_version(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a", "b"], &["c"]]);
    for version in 4..=18 {
        let request = adapt(request(client, topic, vec![partition(0, 0)]), version);
        client.request(1, version, &request);
    }
}

fn from_every_offset(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a", "b"], &["c"], &["d", "e"]]);
    for offset in [0, 1, 2, 3, 4, 5, 6, -1, i64::MAX] {
        let request = adapt(request(client, topic, vec![partition(0, offset)]), 16);
        client.request(1, 16, &request);
    }
}

fn unknown_partitions(client: &mut RecordingClient) {
    let topic = orders(client, &[]);
    let by_name = adapt(request(client, ("nowhere", Uuid::nil()), vec![partition(0, 0)]), 12);
    client.request(1, 12, &by_name);
    let by_id = adapt(request(client, ("", Uuid::from_u128(7)), vec![partition(0, 0)]), 16);
    client.request(1, 16, &by_id);
    let no_partition = adapt(request(client, topic, vec![partition(1, 0), partition(-1, 0)]), 16);
    client.request(1, 16, &no_partition);
}

fn from_a_follower(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a"]]);
    // A broker without a replica rejects the fetch; a follower serves consumers (KIP-392).
    for (broker, version) in [(3, 10), (3, 16)] {
        let request = adapt(request(client, topic, vec![partition(0, 0)]), version);
        client.request(broker, version, &request);
    }
    client.until("the follower has the record", |client| {
        let request = adapt(request(client, topic, vec![partition(0, 0)]), 16);
        let response = client.unrecorded(2, 16, &request);
        (response.responses[0].partitions[0].records.as_ref().is_some_and(|records| !records.is_empty())).then_some(())
    });
    let request = adapt(request(client, topic, vec![partition(0, 0)]), 16);
    client.request(2, 16, &request);
}

fn leader_epochs(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a"]]);
    for (current, last) in [(0, -1), (1, -1), (-1, 0), (-1, 1), (0, 5)] {
        let entry = partition(0, 1).with_current_leader_epoch(current).with_last_fetched_epoch(last);
        let request = adapt(request(client, topic, vec![entry]), 16);
        client.request(1, 16, &request);
    }
}

fn less_than_the_first_batch(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a", "b"], &["c"]]);
    for max in [0, 1, 10] {
        let request = adapt(request(client, topic, vec![partition(0, 0).with_partition_max_bytes(max)]), 16);
        client.request(1, 16, &request);
        let request = adapt(request.with_max_bytes(max), 16);
        client.request(1, 16, &request);
    }
}

fn less_than_two_batches(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a", "b"], &["c"]]);
    let first = i32::try_from(Batch::of(&["a", "b"]).bytes().len()).expect("batches are short");
    for max in [first, first + 1, 10_000] {
        let request = adapt(request(client, topic, vec![partition(0, 0).with_partition_max_bytes(max)]), 16);
        let response = client.unrecorded(1, 16, &request);
        let records = response.responses[0].partitions[0].records.clone().unwrap_or_default();
        // Brokers differ in how much of a partial batch they return, so only whole batches are compared.
        let whole = [first].iter().filter(|size| records.len() >= usize::try_from(**size).unwrap_or(0)).count();
        client.record(&format!("{max} bytes"), &(whole, records.len() > usize::try_from(first).unwrap_or(0) + 60));
    }
}

fn limits_over_partitions(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2], &[1, 2], &[1, 3]], &[]);
    for index in 0..3 {
        append(client, index, &["a", "b"]);
    }
    let all = || vec![partition(0, 0), partition(1, 0), partition(2, 0)];
    let size = i32::try_from(Batch::of(&["a", "b"]).bytes().len()).expect("batches are short");
    for max in [1, size, 2 * size, 10 * size] {
        let request = adapt(request(client, ("orders", id), all()).with_max_bytes(max), 16);
        let response = client.unrecorded(1, 16, &request);
        client.record(&format!("at most {max} bytes"), &sizes(&response));
    }
}

fn sizes(response: &FetchResponse) -> Vec<(i32, i16, usize)> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    partitions
        .map(|data| (data.partition_index, data.error_code, data.records.as_ref().map_or(0, bytes::Bytes::len)))
        .collect()
}

fn an_empty_log_waits(client: &mut RecordingClient) {
    let topic = orders(client, &[]);
    let request = adapt(request(client, topic, vec![partition(0, 0)]).with_min_bytes(1).with_max_wait_ms(300), 16);
    let started = std::time::Instant::now();
    client.request(1, 16, &request);
    let waited = started.elapsed().as_millis();
    client.record("waited", &(250..5000).contains(&waited));
}

fn a_session(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a"]]);
    let first = adapt(request(client, topic, vec![partition(0, 0)]).with_session_epoch(0), 16);
    let session = open_session(client, &first);
    let mut next = adapt(request(client, topic, vec![]).with_session_id(session).with_session_epoch(1), 16);
    next.topics.clear();
    let record_summary = |client: &mut RecordingClient, what: &str, request: &FetchRequest| {
        let response = client.unrecorded(1, 16, request);
        let same = response.session_id == session;
        client.record(what, &(response.error_code, same, sizes(&response)));
    };
    record_summary(client, "the same records again: the position has not moved", &next);
    let moved = adapt(request(client, topic, vec![partition(0, 1)]).with_session_id(session).with_session_epoch(2), 16);
    record_summary(client, "at the end", &moved);
    append(client, 0, &["b"]);
    next.session_epoch = 3;
    record_summary(client, "a new record", &next);
    next.session_epoch = -1;
    let response = client.unrecorded(1, 16, &next);
    client.record("closed", &(response.error_code, response.session_id, sizes(&response)));
    next.session_epoch = 4;
    let response = client.unrecorded(1, 16, &next);
    client.record("after it was closed", &(response.error_code, response.session_id));
}

/// Opens a fetch session, and returns its id.
fn open_session(client: &mut RecordingClient, request: &FetchRequest) -> i32 {
    let response = client.unrecorded(1, 16, request);
    client.record("opened", &(response.error_code, response.session_id > 0, sizes(&response)));
    response.session_id
}

fn a_session_with_a_wrong_epoch(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a"]]);
    let first = adapt(request(client, topic, vec![partition(0, 0)]).with_session_epoch(0), 16);
    let session = open_session(client, &first);
    for epoch in [5, 1, 1, -2] {
        let mut next = first.clone().with_session_id(session).with_session_epoch(epoch);
        next.topics.clear();
        let response = client.unrecorded(1, 16, &next);
        client.record(&format!("epoch {epoch}"), &(response.error_code, sizes(&response)));
    }
}

fn an_unknown_session(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a"]]);
    let lost = adapt(request(client, topic, vec![partition(0, 0)]).with_session_id(12_345).with_session_epoch(1), 16);
    client.request(1, 16, &lost);
}

fn a_session_forgets_a_partition(client: &mut RecordingClient) {
    let id = client.create("orders", &[&[1, 2], &[1, 2]], &[]);
    let first = request(client, ("orders", id), vec![partition(0, 0), partition(1, 0)]).with_session_epoch(0);
    let session = open_session(client, &adapt(first, 16));
    for index in 0..2 {
        append(client, index, &["a"]);
    }
    let mut next = adapt(request(client, ("orders", id), vec![]).with_session_id(session).with_session_epoch(1), 16);
    next.topics.clear();
    next.forgotten_topics_data = vec![ForgottenTopic::default().with_topic_id(id).with_partitions(vec![0])];
    let response = client.unrecorded(1, 16, &next);
    client.record("after forgetting one", &sizes(&response));
}

fn by_rack(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a"]]);
    for rack in ["az-1", "az-2", "az-3", "az-9"] {
        let request =
            adapt(request(client, topic, vec![partition(0, 0)]).with_rack_id(crate::recording_client::text(rack)), 16);
        let response = client.until("the follower is in sync", |client| {
            let response = client.unrecorded(1, 16, &request);
            let wanted = if rack == "az-2" { 2 } else { -1 };
            (response.responses[0].partitions[0].preferred_read_replica.0 == wanted).then_some(response)
        });
        client.record(rack, &response);
    }
}

fn list_offsets(client: &RecordingClient, topic: &str, partitions: &[(i32, i64)]) -> ListOffsetsRequest {
    let partitions = partitions.iter().map(|(index, time)| {
        ListOffsetsPartition::default().with_partition_index(*index).with_timestamp(*time).with_current_leader_epoch(-1)
    });
    let topic = ListOffsetsTopic::default().with_name(client.topic(topic)).with_partitions(partitions.collect());
    ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![topic])
}

fn offsets_in_every_version(client: &mut RecordingClient) {
    orders(client, &[&["a", "b"], &["c"]]);
    for version in 1..=10 {
        let request = list_offsets(client, "orders", &[(0, -1)]);
        client.request(1, version, &request);
    }
}

fn every_kind_of_timestamp(client: &mut RecordingClient) {
    orders(client, &[&["a", "b"], &["c"]]);
    for time in [-1, -2, -3, -4, -5, -6, -7, 0, 999, 1000, 1001, i64::MAX] {
        for isolation in [0, 1] {
            let request = list_offsets(client, "orders", &[(0, time)]).with_isolation_level(isolation);
            client.request(1, 10, &request);
        }
    }
    let request = list_offsets(client, "orders", &[(0, -3)]);
    client.request(1, 6, &request);
}

fn offsets_of_unknown_partitions(client: &mut RecordingClient) {
    orders(client, &[]);
    for request in [
        list_offsets(client, "nowhere", &[(0, -1)]),
        list_offsets(client, "orders", &[(4, -1)]),
        list_offsets(client, "orders", &[(0, -1), (0, -2)]),
    ] {
        client.request(1, 10, &request);
    }
    let request = list_offsets(client, "orders", &[(0, -1)]);
    client.request(2, 10, &request);
    client.request(3, 10, &request);
}

fn offsets_with_epochs(client: &mut RecordingClient) {
    orders(client, &[&["a"]]);
    for epoch in [0, 1, 7] {
        let mut request = list_offsets(client, "orders", &[(0, -1)]);
        request.topics[0].partitions[0].current_leader_epoch = epoch;
        client.request(1, 10, &request);
    }
}

fn epoch_end_offsets(client: &mut RecordingClient) {
    orders(client, &[&["a"]]);
    let request = |client: &RecordingClient, topic: &str, index: i32, current: i32, epoch: i32| {
        let partition = OffsetForLeaderPartition::default()
            .with_partition(index)
            .with_current_leader_epoch(current)
            .with_leader_epoch(epoch);
        let topic = OffsetForLeaderTopic::default().with_topic(client.topic(topic)).with_partitions(vec![partition]);
        OffsetForLeaderEpochRequest::default().with_replica_id((-1).into()).with_topics(vec![topic])
    };
    for (topic, index, current, epoch) in [
        ("orders", 0, -1, 0),
        ("orders", 0, 0, 1),
        ("orders", 0, 5, 0),
        ("orders", 0, -1, -1),
        ("orders", 3, -1, 0),
        ("nowhere", 0, -1, 0),
    ] {
        for version in [2, 4] {
            let request = request(client, topic, index, current, epoch);
            client.request(1, version, &request);
        }
    }
    let request = request(client, "orders", 0, -1, 0);
    client.request(2, 4, &request);
}

fn deletion(client: &RecordingClient, topic: &str, index: i32, offset: i64) -> DeleteRecordsRequest {
    let partition = DeleteRecordsPartition::default().with_partition_index(index).with_offset(offset);
    let topic = DeleteRecordsTopic::default().with_name(client.topic(topic)).with_partitions(vec![partition]);
    DeleteRecordsRequest::default().with_timeout_ms(5000).with_topics(vec![topic])
}

fn records_deleted(client: &mut RecordingClient) {
    let topic = orders(client, &[&["a", "b"], &["c"]]);
    for offset in [1, 0, -2, 9, 2, -1] {
        let request = deletion(client, "orders", 0, offset);
        client.request(1, 2, &request);
    }
    let request = adapt(request(client, topic, vec![partition(0, 0)]), 16);
    client.request(1, 16, &request);
    for (topic, index) in [("nowhere", 0), ("orders", 5)] {
        let request = deletion(client, topic, index, 0);
        client.request(1, 2, &request);
    }
}

fn records_deleted_at_a_follower(client: &mut RecordingClient) {
    orders(client, &[&["a"]]);
    for broker in [2, 3] {
        let request = deletion(client, "orders", 0, 1);
        client.request(broker, 2, &request);
    }
}

fn records_deleted_when_compacted(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[("cleanup.policy", "compact")]);
    let request = deletion(client, "orders", 0, 0);
    client.request(1, 2, &request);
}
