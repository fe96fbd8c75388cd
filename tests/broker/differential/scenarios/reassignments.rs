//! Partition reassignments and leader elections.

use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::list_partition_reassignments_request::ListPartitionReassignmentsTopics;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, BrokerId, ElectLeadersRequest, ElectLeadersResponse,
    ListPartitionReassignmentsRequest,
};

use crate::Scenario;
use crate::recording_client::RecordingClient;

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("reassignments: invalid requests", invalid_reassignments),
    ("reassignments: replicas move", replicas_move),
    ("reassignments: the replication factor changes", replication_factor_changes),
    ("reassignments: none to cancel", none_to_cancel),
    ("reassignments: listed", listed),
    ("elect leaders: no election is needed", election_not_needed),
    ("elect leaders: a preferred election", preferred_election),
    ("elect leaders: invalid requests", invalid_elections),
];

fn reassign(
    client: &RecordingClient,
    name: &str,
    partitions: &[(i32, Option<&[i32]>)],
) -> AlterPartitionReassignmentsRequest {
    let partitions = partitions.iter().map(|(index, replicas)| {
        let replicas = replicas.map(|replicas| replicas.iter().copied().map(BrokerId).collect());
        ReassignablePartition::default().with_partition_index(*index).with_replicas(replicas)
    });
    let topic = ReassignableTopic::default().with_name(client.topic(name)).with_partitions(partitions.collect());
    AlterPartitionReassignmentsRequest::default().with_timeout_ms(10_000).with_topics(vec![topic])
}

fn wait_for_reassignment(client: &mut RecordingClient, name: &str, partitions: Vec<i32>) {
    let topic =
        ListPartitionReassignmentsTopics::default().with_name(client.topic(name)).with_partition_indexes(partitions);
    let request = ListPartitionReassignmentsRequest::default().with_timeout_ms(10_000).with_topics(Some(vec![topic]));
    client.until("the reassignment completes", |client| {
        let response = client.unrecorded(1, 0, &request);
        response.topics.is_empty().then_some(())
    });
}

/// Waits until partition 0 has these replicas, all in sync, and records its replicas, ISR and leader.
fn record_replicas(client: &mut RecordingClient, name: &str, wanted: &[i32]) {
    use kafka_protocol::messages::MetadataRequest;
    use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
    let topic = MetadataRequestTopic::default().with_name(Some(client.topic(name)));
    let request = MetadataRequest::default().with_topics(Some(vec![topic]));
    let state = client.until("the replicas", |client| {
        let mut partition = client.unrecorded(1, 12, &request).topics[0].partitions[0].clone();
        partition.isr_nodes.sort();
        let replicas: Vec<i32> = partition.replica_nodes.iter().map(|broker| broker.0).collect();
        (replicas == wanted && partition.isr_nodes.len() == wanted.len()).then_some(partition)
    });
    client.record("replicas, ISR, leader", &(state.replica_nodes, state.isr_nodes, state.leader_id));
}

fn invalid_reassignments(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let wrong: [&[(i32, Option<&[i32]>)]; 9] = [
        &[(0, Some(&[]))],
        &[(0, Some(&[1, 1]))],
        &[(0, Some(&[1, 9]))],
        &[(0, Some(&[-1]))],
        &[(0, Some(&[1, -5]))],
        &[(9, Some(&[1]))],
        &[(-1, Some(&[1]))],
        &[(9, None)],
        &[(0, Some(&[9])), (7, Some(&[1]))],
    ];
    for partitions in wrong {
        let request = reassign(client, "orders", partitions);
        client.request(1, 1, &request);
    }
    let request = reassign(client, "nowhere", &[(0, Some(&[1])), (1, None)]);
    client.request(1, 1, &request);
    let request = reassign(client, "orders", &[(0, Some(&[1, 2, 3]))]).with_allow_replication_factor_change(false);
    client.request(1, 1, &request);
    client.request(1, 1, &AlterPartitionReassignmentsRequest::default().with_timeout_ms(10_000));
    client.request(1, 0, &AlterPartitionReassignmentsRequest::default().with_timeout_ms(10_000));
}

fn replicas_move(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let request = reassign(client, "orders", &[(0, Some(&[3, 2]))]);
    client.request(1, 0, &request);
    wait_for_reassignment(client, "orders", vec![0]);
    record_replicas(client, "orders", &[3, 2]);
    // A reassignment to the current replicas.
    client.request(1, 1, &request);
    wait_for_reassignment(client, "orders", vec![0]);
    // A reassignment to the same replicas in another order.
    let request = reassign(client, "orders", &[(0, Some(&[2, 3]))]);
    client.request(1, 1, &request);
    record_replicas(client, "orders", &[2, 3]);
}

fn replication_factor_changes(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    for replicas in [&[1, 2, 3][..], &[3][..], &[3, 1]] {
        let request = reassign(client, "orders", &[(0, Some(replicas))]);
        client.request(1, 1, &request);
        wait_for_reassignment(client, "orders", vec![0]);
        record_replicas(client, "orders", replicas);
    }
    let request = reassign(client, "orders", &[(0, Some(&[1, 2]))]).with_allow_replication_factor_change(false);
    client.request(1, 1, &request);
    wait_for_reassignment(client, "orders", vec![0]);
    record_replicas(client, "orders", &[1, 2]);
}

fn none_to_cancel(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let request = reassign(client, "orders", &[(0, None)]);
    for version in [0, 1] {
        client.request(1, version, &request);
    }
}

fn listed(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let request = ListPartitionReassignmentsRequest::default().with_timeout_ms(10_000);
    for (name, partitions) in [("orders", vec![0]), ("orders", vec![9]), ("nowhere", vec![0]), ("orders", vec![])] {
        let topic = ListPartitionReassignmentsTopics::default()
            .with_name(client.topic(name))
            .with_partition_indexes(partitions);
        client.request(1, 0, &request.clone().with_topics(Some(vec![topic])));
    }
    client.request(1, 0, &request.clone().with_topics(Some(Vec::new())));
    client.request(1, 0, &request.with_topics(None));
}

fn elect(client: &RecordingClient, kind: i8, topics: &[(&str, &[i32])]) -> ElectLeadersRequest {
    let topics = topics.iter().map(|(name, partitions)| {
        TopicPartitions::default().with_topic(client.topic(name)).with_partitions(partitions.to_vec())
    });
    ElectLeadersRequest::default()
        .with_election_type(kind)
        .with_topic_partitions(Some(topics.collect()))
        .with_timeout_ms(10_000)
}

fn sort(response: &mut ElectLeadersResponse) {
    response.replica_election_results.sort_by_key(|result| result.topic.clone());
    for result in &mut response.replica_election_results {
        result.partition_result.sort_by_key(|partition| partition.partition_id);
    }
}

fn election_not_needed(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 3]], &[]);
    let preferred = elect(client, 0, &[("orders", &[0, 1])]);
    for version in 0..=2 {
        client.request_sorted(1, version, &preferred, sort);
    }
    let unclean = elect(client, 1, &[("orders", &[0, 1])]);
    client.request_sorted(1, 2, &unclean, sort);
}

fn preferred_election(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    // Reordering the replicas does not change the leader.
    let request = reassign(client, "orders", &[(0, Some(&[2, 1]))]);
    client.unrecorded(1, 1, &request);
    wait_for_reassignment(client, "orders", vec![0]);
    record_replicas(client, "orders", &[2, 1]);
    let preferred = elect(client, 0, &[("orders", &[0])]);
    client.request_sorted(1, 2, &preferred, sort);
    client.until("broker 2 leads", |client| {
        let response = client.unrecorded(1, 2, &preferred);
        (response.replica_election_results[0].partition_result[0].error_code == 84).then_some(())
    });
    record_replicas(client, "orders", &[2, 1]);
}

fn invalid_elections(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    for (kind, topics) in [
        (0, &[("nowhere", &[0][..])][..]),
        (1, &[("nowhere", &[0][..])][..]),
        (0, &[("orders", &[9, -1][..])][..]),
        (0, &[("orders", &[0, 0][..])][..]),
        (0, &[("orders", &[][..])][..]),
        (0, &[][..]),
        (0, &[("orders", &[0][..]), ("nowhere", &[0][..])][..]),
    ] {
        let request = elect(client, kind, topics);
        client.request_sorted(1, 2, &request, sort);
    }
    for kind in [2, -1] {
        let mut connection = client.connect(1);
        let reply = connection.request(2, &elect(client, kind, &[("orders", &[0])]));
        client.record(&format!("type {kind}"), &reply);
    }
    // For all partitions of the cluster, the response lists only those that had an election.
    let mut response = client.unrecorded(1, 2, &ElectLeadersRequest::default().with_topic_partitions(None));
    response.replica_election_results.clear();
    client.record("all partitions", &response);
}
