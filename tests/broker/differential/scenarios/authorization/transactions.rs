//! Authorization of transactional and idempotent producers.

use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest,
    FindCoordinatorRequest, GroupId, InitProducerIdRequest, InitProducerIdResponse, ListTransactionsRequest,
    TransactionalId, TxnOffsetCommitRequest,
};

use super::{TOPIC, TRANSACTIONAL_ID, close, closed_cluster, open, two_topics};
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};
use crate::scenarios::coordinators::coordinator_of;

pub(crate) const SCENARIOS: &[Scenario] =
    &[("denied: transactions", transactions), ("denied: idempotent write", idempotent_write)];

fn transactions(client: &mut RecordingClient) {
    use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
    use kafka_protocol::messages::txn_offset_commit_request as commit;
    let (hidden, _) = two_topics(client);
    let name = client.name("id");
    let coordinator = coordinator_of(client, &name, 1);
    close(client, TRANSACTIONAL_ID, &name);
    let id = TransactionalId(text(&name));
    let find = FindCoordinatorRequest::default().with_key_type(1).with_coordinator_keys(vec![text(&name)]);
    client.request_as("alice", 1, 4, &find);
    let init = InitProducerIdRequest::default()
        .with_transactional_id(Some(id.clone()))
        .with_transaction_timeout_ms(60_000)
        .with_producer_id((-1).into())
        .with_producer_epoch(-1);
    client.request_as("alice", coordinator, 4, &init);
    let topic = AddPartitionsToTxnTopic::default().with_name(client.topic("shown")).with_partitions(vec![0]);
    let add = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(id.clone())
        .with_v3_and_below_producer_id(7.into())
        .with_v3_and_below_topics(vec![topic]);
    client.request_as("alice", coordinator, 3, &add);
    let group = GroupId(text(&client.name("group")));
    let offsets = AddOffsetsToTxnRequest::default().with_transactional_id(id.clone()).with_group_id(group.clone());
    client.request_as("alice", coordinator, 3, &offsets);
    let topic = commit::TxnOffsetCommitRequestTopic::default()
        .with_name(client.topic("shown"))
        .with_partitions(vec![commit::TxnOffsetCommitRequestPartition::default()]);
    let request = TxnOffsetCommitRequest::default()
        .with_transactional_id(id.clone())
        .with_group_id(group.clone())
        .with_topics(vec![topic]);
    let group_coordinator = coordinator_of(client, &group.0, 0);
    client.request_as("alice", group_coordinator, 3, &request);
    client.request_as("alice", coordinator, 3, &EndTxnRequest::default().with_transactional_id(id.clone()));
    let describe = DescribeTransactionsRequest::default().with_transactional_ids(vec![id.clone()]);
    client.request_as("alice", coordinator, 0, &describe);
    let mut connection = client.stranger(coordinator);
    connection.authenticate("alice", "alice-secret");
    let listed = connection.request(1, &ListTransactionsRequest::default()).expect("an answer");
    client.note("listed", &listed.transaction_states.iter().any(|state| state.transactional_id == id));
    let write =
        crate::scenarios::produce::request(client, "shown", 0, Batch::of(&["a"]).by(7, 0, 0).transactional().bytes());
    client.request_as("alice", 1, 11, &write.with_transactional_id(Some(id)));
    open(client, TRANSACTIONAL_ID, &name);
    // The id is open, the topic is not.
    let mine = TransactionalId(text(&client.name("mine")));
    let coordinator = coordinator_of(client, &mine.0, 1);
    let init = init.with_transactional_id(Some(mine.clone()));
    let known = producer(client, "alice", coordinator, &init);
    let topics = ["hidden", "shown"]
        .map(|name| AddPartitionsToTxnTopic::default().with_name(client.topic(name)).with_partitions(vec![0]));
    let add = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(mine)
        .with_v3_and_below_producer_id(known.producer_id)
        .with_v3_and_below_producer_epoch(known.producer_epoch)
        .with_v3_and_below_topics(topics.to_vec());
    let mut connection = client.stranger(coordinator);
    connection.authenticate("alice", "alice-secret");
    let mut answer = connection.request(3, &add).expect("an answer");
    answer.results_by_topic_v3_and_below.sort_by_key(|topic| topic.name.clone());
    client.note("one of two topics", &answer);
    open(client, TOPIC, &hidden);
}

/// Asks for a producer id until the coordinator has one to give.
fn producer(
    client: &mut RecordingClient,
    user: &str,
    broker: i32,
    init: &InitProducerIdRequest,
) -> InitProducerIdResponse {
    let answer = client.until("a producer id", |client| {
        let mut connection = client.stranger(broker);
        connection.authenticate(user, &format!("{user}-secret"));
        let answer = connection.request(4, init).expect("an answer");
        // Kafka's coordinator loads, and fetches a block of ids, at first.
        (![14, 15, 16].contains(&answer.error_code)).then_some(answer)
    });
    client.note(&format!("{user}: a producer"), &(answer.error_code, answer.producer_epoch));
    answer
}

fn idempotent_write(client: &mut RecordingClient) {
    let init = InitProducerIdRequest::default()
        .with_transactional_id(None)
        .with_transaction_timeout_ms(60_000)
        .with_producer_id((-1).into())
        .with_producer_epoch(-1);
    // Whoever may write to some topic may write idempotently, and here no topic is closed.
    closed_cluster(client, |client| {
        for user in ["alice", "bob"] {
            producer(client, user, 1, &init);
        }
    });
}
