//! DescribeTransactions, ListTransactions, DescribeProducers and WriteTxnMarkers.

use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use kafka_protocol::messages::{
    DescribeProducersRequest, DescribeTransactionsRequest, ListTransactionsRequest, TransactionalId,
    WriteTxnMarkersRequest,
};

use super::{
    Producer, add, append, begin, end, end_txn, in_order, producer, topic, transactional, wait_for_completion,
};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("transactions: described", described),
    ("transactions: listed", listed),
    ("transactions: producers described", producers_described),
    ("transactions: invalid markers", invalid_markers),
];

fn described(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let txn = producer(client, "id");
    let request = DescribeTransactionsRequest::default().with_transactional_ids(vec![txn.id.clone()]);
    client.request(txn.broker, 0, &request);
    let partitions = add(&txn, vec![topic(client, "orders", &[0, 1])]);
    client.request_sorted(txn.broker, 3, &partitions, in_order);
    client.request_sorted(txn.broker, 0, &request, |response| {
        response.transaction_states[0].topics[0].partitions.sort_unstable();
    });
    client.request(txn.broker % 3 + 1, 0, &request);
    end_txn(client, 4, &txn, &end(&txn, false));
    wait_for_completion(client, &txn);
    client.request(txn.broker, 0, &request);
    let (never, broker) = transactional(client, "never-seen");
    client.request(broker, 0, &DescribeTransactionsRequest::default().with_transactional_ids(vec![never]));
    let empty = vec![TransactionalId(text(""))];
    client.request(1, 0, &DescribeTransactionsRequest::default().with_transactional_ids(empty));
}

fn listed(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let txn = producer(client, "id");
    for open in [false, true] {
        if open {
            begin(client, &txn);
        }
        let all = ListTransactionsRequest::default().with_duration_filter(-1);
        let state = |state: &str| all.clone().with_state_filters(vec![text(state)]);
        let pattern = |pattern: &str| all.clone().with_transactional_id_pattern(Some(text(pattern)));
        let name = client.name("id");
        let requests = [
            (0, all.clone()),
            (1, all.clone()),
            (2, all.clone()),
            (0, state("Ongoing")),
            (0, state("Empty")),
            (0, state("nonsense")),
            (0, all.clone().with_producer_id_filters(vec![txn.pid.into()])),
            (0, all.clone().with_producer_id_filters(vec![987_654.into()])),
            (1, all.clone().with_duration_filter(0)),
            (1, all.clone().with_duration_filter(3_600_000)),
            (2, pattern(&name)),
            (2, pattern(&format!("{}.*", client.prefix))),
            (2, pattern("nothing")),
            (2, pattern("")),
            (2, pattern("(")),
        ];
        for (version, request) in requests {
            client.request_sorted(txn.broker, version, &request, |response| {
                response.transaction_states.retain(|state| state.transactional_id == txn.id);
            });
        }
    }
    end_txn(client, 4, &txn, &end(&txn, false));
}

fn producers_described(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let txn = producer(client, "id");
    let topic = |name: &str, partitions: &[i32]| {
        TopicRequest::default().with_name(client.topic(name)).with_partition_indexes(partitions.to_vec())
    };
    let one = DescribeProducersRequest::default().with_topics(vec![topic("orders", &[0])]);
    let wrong = DescribeProducersRequest::default().with_topics(vec![topic("orders", &[7]), topic("nowhere", &[0])]);
    client.request(1, 0, &one);
    begin(client, &txn);
    append(client, &txn, 0, "a");
    append(client, &txn, 1, "b");
    client.request(1, 0, &one);
    end_txn(client, 4, &txn, &end(&txn, true));
    wait_for_completion(client, &txn);
    // The coordinator epoch counts leader changes, which differ between clusters.
    client.request_sorted(1, 0, &one, |response| {
        response.topics[0].partitions[0].active_producers[0].coordinator_epoch = 0;
    });
    for broker in [1, 2, 3] {
        client.request(broker, 0, &wrong);
    }
    for broker in [2, 3] {
        client.request(broker, 0, &one);
    }
}

fn invalid_markers(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let txn = producer(client, "id");
    begin(client, &txn);
    append(client, &txn, 0, "a");
    let marker = |producer: &Producer, name: &str, partitions: &[i32], coordinator_epoch| {
        let topic =
            WritableTxnMarkerTopic::default().with_name(client.topic(name)).with_partition_indexes(partitions.to_vec());
        let marker = WritableTxnMarker::default()
            .with_producer_id(producer.pid.into())
            .with_producer_epoch(producer.epoch)
            .with_transaction_result(false)
            .with_coordinator_epoch(coordinator_epoch)
            .with_topics(vec![topic]);
        WriteTxnMarkersRequest::default().with_markers(vec![marker])
    };
    let old = Producer { epoch: -1, ..txn.clone() };
    let requests = [
        marker(&txn, "orders", &[7], 0),
        marker(&txn, "nowhere", &[0], 0),
        marker(&old, "orders", &[0], 0),
        marker(&txn, "orders", &[0], 100),
        marker(&txn, "orders", &[0], 99),
    ];
    for request in requests {
        client.request(1, 1, &request);
    }
    client.request(2, 1, &marker_for_follower(client, &txn));
    client.request(1, 1, &WriteTxnMarkersRequest::default());
}

/// A marker for partition 0 of `orders`, for a broker that does not lead it.
fn marker_for_follower(client: &RecordingClient, producer: &Producer) -> WriteTxnMarkersRequest {
    let topic = WritableTxnMarkerTopic::default().with_name(client.topic("orders")).with_partition_indexes(vec![0]);
    let marker = WritableTxnMarker::default()
        .with_producer_id(producer.pid.into())
        .with_producer_epoch(producer.epoch)
        .with_topics(vec![topic]);
    WriteTxnMarkersRequest::default().with_markers(vec![marker])
}
