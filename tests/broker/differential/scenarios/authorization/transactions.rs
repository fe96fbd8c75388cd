//! Authorization of transactional and idempotent producers.

use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest,
    FindCoordinatorRequest, GroupId, InitProducerIdRequest, InitProducerIdResponse, ListTransactionsRequest,
    TransactionalId, TxnOffsetCommitRequest,
};

use super::{TOPIC, TRANSACTIONAL_ID, restrict, two_topics, unrestrict, with_restricted_cluster};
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
    restrict(client, TRANSACTIONAL_ID, &name);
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
    let mut connection = client.login("alice", coordinator);
    let listed = connection.request(1, &ListTransactionsRequest::default()).expect("a response");
    client.record("listed", &listed.transaction_states.iter().any(|state| state.transactional_id == id));
    let write = crate::scenarios::produce::request(
        client,
        "shown",
        0,
        Batch::of(&["a"]).with_producer(7, 0, 0).transactional().bytes(),
    );
    client.request_as("alice", 1, 11, &write.with_transactional_id(Some(id)));
    unrestrict(client, TRANSACTIONAL_ID, &name);
    // The transactional id is unrestricted, but one of the topics is restricted.
    let mine = TransactionalId(text(&client.name("mine")));
    let coordinator = coordinator_of(client, &mine.0, 1);
    let init = init.with_transactional_id(Some(mine.clone()));
    let initialized = producer(client, "alice", coordinator, &init);
    let topics = ["hidden", "shown"]
        .map(|name| AddPartitionsToTxnTopic::default().with_name(client.topic(name)).with_partitions(vec![0]));
    let add = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(mine)
        .with_v3_and_below_producer_id(initialized.producer_id)
        .with_v3_and_below_producer_epoch(initialized.producer_epoch)
        .with_v3_and_below_topics(topics.to_vec());
    let mut connection = client.login("alice", coordinator);
    let mut response = connection.request(3, &add).expect("a response");
    response.results_by_topic_v3_and_below.sort_by_key(|topic| topic.name.clone());
    client.record("one of two topics", &response);
    unrestrict(client, TOPIC, &hidden);
}

/// Retries InitProducerId until the coordinator is ready, and records the outcome.
fn producer(
    client: &mut RecordingClient,
    user: &str,
    broker: i32,
    init: &InitProducerIdRequest,
) -> InitProducerIdResponse {
    let response = client.until("a producer id", |client| {
        let mut connection = client.login(user, broker);
        let response = connection.request(4, init).expect("a response");
        // Kafka's coordinator first has to load its state and to fetch a block of ids.
        (![14, 15, 16].contains(&response.error_code)).then_some(response)
    });
    client.record(&format!("{user}: a producer"), &(response.error_code, response.producer_epoch));
    response
}

fn idempotent_write(client: &mut RecordingClient) {
    let init = InitProducerIdRequest::default()
        .with_transactional_id(None)
        .with_transaction_timeout_ms(60_000)
        .with_producer_id((-1).into())
        .with_producer_epoch(-1);
    // Write on any topic permits idempotent writes, and here no topic is restricted.
    with_restricted_cluster(client, |client| {
        for user in ["alice", "bob"] {
            producer(client, user, 1, &init);
        }
    });
}
