//! Tests recovery from corrupt batches in the internal topics.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use kafka_protocol::messages::{
    DescribeTransactionsRequest, FindCoordinatorRequest, GroupId, InitProducerIdRequest, OffsetCommitRequest,
    OffsetFetchRequest, TransactionalId,
};
use kafka_protocol::protocol::StrBytes;
use topology_broker::Cluster;

use super::client::{Client, name};

fn start(folder: &Path) -> Cluster {
    let one_partition = ["offsets.topic.num.partitions", "transaction.state.log.num.partitions"];
    let builder =
        one_partition.into_iter().fold(Cluster::builder().brokers(1), |builder, key| builder.config(key, "1"));
    let builder = builder.config("offsets.topic.replication.factor", "1");
    builder.config("transaction.state.log.replication.factor", "1").folder(folder).start().expect("the cluster starts")
}

fn text(id: &str) -> StrBytes {
    StrBytes::from_string(id.to_owned())
}

/// Creates the internal topic of groups (key type 0) or transactions (key type 1).
fn find_coordinator(client: &mut Client, kind: i8) {
    let request = FindCoordinatorRequest::default().with_key_type(kind).with_coordinator_keys(vec![text("any")]);
    assert_eq!(client.call(4, &request).expect("a response").coordinators[0].error_code, 0);
}

fn commit(client: &mut Client, group: &str, offset: i64) {
    let partition = OffsetCommitRequestPartition::default().with_committed_offset(offset);
    let topic = OffsetCommitRequestTopic::default().with_name(name("t")).with_partitions(vec![partition]);
    let request = OffsetCommitRequest::default().with_group_id(GroupId(text(group))).with_topics(vec![topic]);
    let response = client.call(8, &request.with_generation_id_or_member_epoch(-1)).expect("a response");
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
}

fn committed(client: &mut Client, group: &str) -> i64 {
    let topic = OffsetFetchRequestTopics::default().with_name(name("t")).with_partition_indexes(vec![0]);
    let group = OffsetFetchRequestGroup::default().with_group_id(GroupId(text(group))).with_topics(Some(vec![topic]));
    let response = client.call(8, &OffsetFetchRequest::default().with_groups(vec![group])).expect("a response");
    response.groups[0].topics[0].partitions[0].committed_offset
}

fn init_producer(client: &mut Client, id: &str) {
    let request = InitProducerIdRequest::default().with_transactional_id(Some(TransactionalId(text(id))));
    let response = client.call(4, &request.with_transaction_timeout_ms(60_000)).expect("a response");
    assert_eq!(response.error_code, 0);
}

/// Returns the error code of `DescribeTransactions` for an id.
fn transaction_error(client: &mut Client, id: &str) -> i16 {
    let request = DescribeTransactionsRequest::default().with_transactional_ids(vec![TransactionalId(text(id))]);
    client.call(0, &request).expect("a response").transaction_states[0].error_code
}

/// Corrupts the last byte of the first batch in partition 0 of a topic.
fn corrupt_first_batch(folder: &Path, topic: &str) {
    let log = folder.join(format!("logs/{topic}-0/{:020}.log", 0));
    let mut bytes = fs::read(&log).expect("the segment exists");
    let length = u32::from_be_bytes(bytes[8..12].try_into().expect("four bytes"));
    bytes[11 + usize::try_from(length).expect("the number fits")] ^= 0xff;
    fs::write(&log, bytes).expect("the segment is writable");
}

#[test]
fn corrupt_batch_of_an_internal_topic_is_logged_and_the_rest_is_restored() {
    let log = tempfile::NamedTempFile::new().expect("a temporary file");
    let writer = Arc::new(log.reopen().expect("the file exists"));
    tracing_subscriber::fmt().with_ansi(false).with_writer(writer).init();
    let folder = tempfile::tempdir().expect("a directory");
    let cluster = start(folder.path());
    let mut client = Client::connect(&cluster, 1).expect("the connection succeeds");
    client.create_topic("t", &[1]);
    find_coordinator(&mut client, 0);
    find_coordinator(&mut client, 1);
    for id in ["first", "second"] {
        commit(&mut client, id, 7);
        init_producer(&mut client, id);
    }
    drop(cluster);
    corrupt_first_batch(folder.path(), "__consumer_offsets");
    corrupt_first_batch(folder.path(), "__transaction_state");

    let cluster = start(folder.path());
    let mut client = Client::connect(&cluster, 1).expect("the connection succeeds");
    assert_eq!((committed(&mut client, "first"), committed(&mut client, "second")), (-1, 7));
    let unknown = ResponseError::TransactionalIdNotFound.code();
    assert_eq!(transaction_error(&mut client, "first"), unknown);
    assert_eq!(transaction_error(&mut client, "second"), 0);
    let log = fs::read_to_string(log.path()).expect("the log is UTF-8");
    for (topic, lost) in
        [("__consumer_offsets", "groups and committed offsets"), ("__transaction_state", "transactions")]
    {
        let warns = |line: &&str| line.contains("WARN") && line.contains(topic) && line.contains(lost);
        let warning = log.lines().find(warns).unwrap_or_else(|| panic!("{topic} is not mentioned in:\n{log}"));
        assert!(warning.contains("partition=0 offset=0 last_offset=0"), "{warning}");
    }
}
