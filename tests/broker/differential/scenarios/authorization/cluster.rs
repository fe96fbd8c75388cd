//! Authorization of requests for the cluster, and how ACLs combine.

use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, AlterUserScramCredentialsRequest, CreateAclsRequest,
    DeleteAclsRequest, DescribeAclsRequest, DescribeClientQuotasRequest, DescribeClusterRequest,
    DescribeLogDirsRequest, DescribeProducersRequest, DescribeQuorumRequest, DescribeUserScramCredentialsRequest,
    ElectLeadersRequest, ListPartitionReassignmentsRequest, MetadataRequest, UpdateFeaturesRequest,
};

use super::{TOPIC, closed_cluster, grant, open, two_topics};
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("denied: acls quotas and users", acls_quotas_users),
    ("denied: the cluster", the_cluster),
    ("allowed: authorized operations follow acls", authorized_operations),
    ("denied: deny outweighs allow", deny_outweighs_allow),
];

fn acls_quotas_users(client: &mut RecordingClient) {
    use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
    use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialDeletion;
    closed_cluster(client, |client| {
        let any = DescribeAclsRequest::default()
            .with_resource_type_filter(1)
            .with_pattern_type_filter(1)
            .with_operation(1)
            .with_permission_type(1);
        client.request_as("alice", 1, 3, &any);
        let acl = AclCreation::default()
            .with_resource_type(TOPIC)
            .with_resource_name(text("x"))
            .with_resource_pattern_type(3)
            .with_principal(text("User:alice"))
            .with_host(text("*"))
            .with_operation(3)
            .with_permission_type(3);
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
    let known = client.quiet(1, 2, &DescribeClusterRequest::default().with_endpoint_type(1));
    client.call(&known.cluster_id, "cluster id");
    closed_cluster(client, |client| {
        for user in ["alice", "bob"] {
            let request = DescribeClusterRequest::default()
                .with_endpoint_type(1)
                .with_include_cluster_authorized_operations(true);
            let mut connection = client.stranger(1);
            connection.authenticate(user, &format!("{user}-secret"));
            let mut answer = connection.request(1, &request).expect("an answer");
            answer.brokers.sort_by_key(|broker| broker.broker_id);
            answer.controller_id = 1.into();
            client.note(user, &answer);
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
    open(client, TOPIC, &hidden);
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
        let mut connection = client.stranger(1);
        connection.authenticate("alice", "alice-secret");
        let answer = connection.request(9, &request).expect("an answer");
        let told = (answer.topics[0].error_code, answer.topics[0].topic_authorized_operations);
        client.note(&format!("{grants:?}"), &told);
        open(client, TOPIC, &orders);
    }
}

fn deny_outweighs_allow(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let orders = client.name("orders");
    grant(client, TOPIC, &orders, &[("alice", 2, 3), ("*", 4, 2)]);
    let request = crate::scenarios::produce::request(client, "orders", 0, Batch::of(&["a"]).bytes());
    client.request_as("alice", 1, 11, &request);
    open(client, TOPIC, &orders);
    grant(client, TOPIC, &orders, &[("*", 4, 3)]);
    client.request_as("alice", 1, 11, &request);
    open(client, TOPIC, &orders);
}
