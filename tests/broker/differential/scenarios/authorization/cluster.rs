//! Authorization of requests for the cluster, and how ACLs combine.

use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, AlterUserScramCredentialsRequest, CreateAclsRequest,
    DeleteAclsRequest, DescribeAclsRequest, DescribeClientQuotasRequest, DescribeClusterRequest,
    DescribeLogDirsRequest, DescribeProducersRequest, DescribeQuorumRequest, DescribeUserScramCredentialsRequest,
    ElectLeadersRequest, ListPartitionReassignmentsRequest, MetadataRequest, UpdateFeaturesRequest,
};

use super::{TOPIC, grant, two_topics, unrestrict, with_restricted_cluster};
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};
use crate::scenarios::quotas::creation;

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("denied: acls quotas and users", acls_quotas_users),
    ("denied: the cluster", the_cluster),
    ("allowed: authorized operations follow acls", authorized_operations),
    ("denied: deny overrides allow", deny_overrides_allow),
];

fn acls_quotas_users(client: &mut RecordingClient) {
    use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
    use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialDeletion;
    with_restricted_cluster(client, |client| {
        let any = DescribeAclsRequest::default()
            .with_resource_type_filter(1)
            .with_pattern_type_filter(1)
            .with_operation(1)
            .with_permission_type(1);
        client.request_as("alice", 1, 3, &any);
        let acl = creation((TOPIC, "x", 3, "User:alice", "*", 3, 3));
        client.request_as("alice", 1, 3, &CreateAclsRequest::default().with_creations(vec![acl]));
        let filter = DeleteAclsFilter::default()
            .with_resource_type_filter(TOPIC)
            .with_pattern_type_filter(1)
            .with_operation(1)
            .with_permission_type(1);
        client.request_as("alice", 1, 3, &DeleteAclsRequest::default().with_filters(vec![filter]));
        client.request_as("alice", 1, 1, &DescribeClientQuotasRequest::default());
        let entity = EntityData::default().with_entity_type(text("user")).with_entity_name(Some(text("x")));
        let operation = OpData::default().with_key(text("producer_byte_rate")).with_remove(true);
        let entry = EntryData::default().with_entity(vec![entity]).with_ops(vec![operation]);
        client.request_as("alice", 1, 1, &AlterClientQuotasRequest::default().with_entries(vec![entry]));
        client.request_as("alice", 1, 0, &DescribeUserScramCredentialsRequest::default());
        let deletion = ScramCredentialDeletion::default().with_name(text("x")).with_mechanism(1);
        let request = AlterUserScramCredentialsRequest::default().with_deletions(vec![deletion]);
        client.request_as("alice", 1, 0, &request);
    });
}

fn the_cluster(client: &mut RecordingClient) {
    use kafka_protocol::messages::alter_partition_reassignments_request as reassign;
    use kafka_protocol::messages::describe_producers_request::TopicRequest;
    use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
    let (hidden, _) = two_topics(client);
    let described = client.unrecorded(1, 2, &DescribeClusterRequest::default().with_endpoint_type(1));
    client.alias(&described.cluster_id, "cluster id");
    with_restricted_cluster(client, |client| {
        for user in ["alice", "bob"] {
            let request = DescribeClusterRequest::default()
                .with_endpoint_type(1)
                .with_include_cluster_authorized_operations(true);
            let mut connection = client.login(user, 1);
            let mut response = connection.request(1, &request).expect("a response");
            response.brokers.sort_by_key(|broker| broker.broker_id);
            response.controller_id = 1.into();
            client.record(user, &response);
        }
        client.request_as("alice", 1, 2, &DescribeQuorumRequest::default());
        client.request_as("alice", 1, 2, &UpdateFeaturesRequest::default().with_validate_only(true));
        client.request_as("alice", 1, 4, &DescribeLogDirsRequest::default().with_topics(Some(Vec::new())));
        let topic = TopicPartitions::default().with_topic(client.topic("shown")).with_partitions(vec![0]);
        client.request_as("alice", 1, 2, &ElectLeadersRequest::default().with_topic_partitions(Some(vec![topic])));
        let partition = reassign::ReassignablePartition::default().with_replicas(None);
        let topic =
            reassign::ReassignableTopic::default().with_name(client.topic("shown")).with_partitions(vec![partition]);
        let request = AlterPartitionReassignmentsRequest::default().with_topics(vec![topic]);
        client.request_as("alice", 1, 0, &request);
        client.request_as("alice", 1, 0, &ListPartitionReassignmentsRequest::default().with_topics(None));
        let topic = TopicRequest::default().with_name(client.topic("hidden")).with_partition_indexes(vec![0]);
        client.request_as("alice", 1, 0, &DescribeProducersRequest::default().with_topics(vec![topic]));
    });
    unrestrict(client, TOPIC, &hidden);
}

fn authorized_operations(client: &mut RecordingClient) {
    use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
    client.create("orders", &[&[1, 2]], &[]);
    let orders = client.name("orders");
    let topic = MetadataRequestTopic::default().with_name(Some(client.topic("orders")));
    let request =
        MetadataRequest::default().with_topics(Some(vec![topic])).with_include_topic_authorized_operations(true);
    let grants: [&[(&str, i8, i8)]; 6] = [
        &[("alice", 3, 3)],
        &[("alice", 4, 3)],
        &[("alice", 11, 3)],
        &[("alice", 2, 3)],
        &[("alice", 2, 3), ("alice", 4, 2)],
        &[("alice", 2, 3), ("alice", 8, 2)],
    ];
    for grants in grants {
        grant(client, TOPIC, &orders, grants);
        let mut connection = client.login("alice", 1);
        let response = connection.request(9, &request).expect("a response");
        let summary = (response.topics[0].error_code, response.topics[0].topic_authorized_operations);
        client.record(&format!("{grants:?}"), &summary);
        unrestrict(client, TOPIC, &orders);
    }
}

fn deny_overrides_allow(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let orders = client.name("orders");
    grant(client, TOPIC, &orders, &[("alice", 2, 3), ("*", 4, 2)]);
    let request = crate::scenarios::produce::request(client, "orders", 0, Batch::of(&["a"]).bytes());
    client.request_as("alice", 1, 11, &request);
    unrestrict(client, TOPIC, &orders);
    grant(client, TOPIC, &orders, &[("*", 4, 3)]);
    client.request_as("alice", 1, 11, &request);
    unrestrict(client, TOPIC, &orders);
}
