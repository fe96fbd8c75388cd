//! Authorization of requests for topics, records and configs.

use kafka_protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest, DescribeConfigsRequest,
    DescribeTopicPartitionsRequest, FetchRequest, IncrementalAlterConfigsRequest, ListConfigResourcesRequest,
    ListOffsetsRequest, MetadataRequest, OffsetForLeaderEpochRequest,
};

use super::{GROUP, TOPIC, grant, restrict, two_topics, unrestrict, with_restricted_cluster};
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("denied: metadata hides topics", metadata_hides_topics),
    ("denied: produce", produce),
    ("denied: fetch and offsets", fetch),
    ("denied: create topics", create_topics),
    ("denied: delete topics partitions and records", delete_topics),
    ("denied: configs of topics", topic_configs),
    ("denied: configs of brokers and others", broker_configs),
];

fn metadata_hides_topics(client: &mut RecordingClient) {
    use kafka_protocol::messages::describe_topic_partitions_request::TopicRequest;
    use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
    let id = client.create("hidden", &[&[1, 2]], &[]);
    let hidden = client.name("hidden");
    restrict(client, TOPIC, &hidden);
    let named = MetadataRequestTopic::default().with_name(Some(client.topic("hidden")));
    let by_id = MetadataRequestTopic::default().with_name(None).with_topic_id(id);
    for (version, topic) in [(1, &named), (9, &named), (12, &named), (12, &by_id)] {
        let request = MetadataRequest::default().with_topics(Some(vec![topic.clone()]));
        let request = request.with_include_topic_authorized_operations(version == 9);
        for user in ["alice", "bob"] {
            let mut connection = client.login(user, 1);
            let response = connection.request(version, &request).map(|response| response.topics);
            client.record(&format!("{user} v{version}"), &response);
        }
    }
    let mut connection = client.login("alice", 1);
    let all = connection.request(12, &MetadataRequest::default().with_topics(None)).expect("a response");
    let seen = all.topics.iter().any(|topic| topic.name.as_ref().is_some_and(|name| *name.0 == *hidden));
    client.record("among all", &seen);
    let topic = TopicRequest::default().with_name(client.topic("hidden"));
    let request = DescribeTopicPartitionsRequest::default().with_topics(vec![topic]).with_response_partition_limit(9);
    client.request_as("alice", 1, 0, &request);
    unrestrict(client, TOPIC, &hidden);
}

fn produce(client: &mut RecordingClient) {
    let (hidden, _) = two_topics(client);
    let mut request = crate::scenarios::produce::request(client, "hidden", 0, Batch::of(&["a"]).bytes());
    let shown = crate::scenarios::produce::request(client, "shown", 0, Batch::of(&["a"]).bytes());
    client.request_as("alice", 1, 11, &request);
    client.request_as("bob", 1, 11, &request);
    request.topic_data.extend(shown.topic_data);
    let mut connection = client.login("alice", 1);
    let mut response = connection.request(9, &request).expect("a response");
    response.responses.sort_by_key(|topic| topic.name.clone());
    client.record("one of two", &response);
    // A user with only Read may describe the topic, but may not produce to it.
    unrestrict(client, TOPIC, &hidden);
    grant(client, TOPIC, &hidden, &[("alice", 3, 3)]);
    client.request_as(
        "alice",
        1,
        11,
        &crate::scenarios::produce::request(client, "hidden", 0, Batch::of(&["a"]).bytes()),
    );
    unrestrict(client, TOPIC, &hidden);
}

fn fetch(client: &mut RecordingClient) {
    use kafka_protocol::messages::delete_records_request as delete;
    use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
    use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
    use kafka_protocol::messages::offset_for_leader_epoch_request as epoch;
    let (hidden, _) = two_topics(client);
    let name = client.topic("hidden");
    let partition = FetchPartition::default().with_partition_max_bytes(1000);
    let topic = FetchTopic::default().with_topic(name.clone()).with_partitions(vec![partition]);
    let request = FetchRequest::default().with_max_wait_ms(1).with_max_bytes(1000).with_topics(vec![topic]);
    for user in ["alice", "bob"] {
        client.request_as(user, 1, 11, &request);
        let partition = ListOffsetsPartition::default().with_timestamp(-1);
        let topic = ListOffsetsTopic::default().with_name(name.clone()).with_partitions(vec![partition]);
        client.request_as(user, 1, 7, &ListOffsetsRequest::default().with_topics(vec![topic]));
        let partition = epoch::OffsetForLeaderPartition::default();
        let topic = epoch::OffsetForLeaderTopic::default().with_topic(name.clone()).with_partitions(vec![partition]);
        client.request_as(user, 1, 4, &OffsetForLeaderEpochRequest::default().with_topics(vec![topic]));
        let partition = delete::DeleteRecordsPartition::default().with_offset(0);
        let topic = delete::DeleteRecordsTopic::default().with_name(name.clone()).with_partitions(vec![partition]);
        client.request_as(user, 1, 2, &DeleteRecordsRequest::default().with_topics(vec![topic]).with_timeout_ms(5000));
    }
    unrestrict(client, TOPIC, &hidden);
}

fn create_topics(client: &mut RecordingClient) {
    use kafka_protocol::messages::create_topics_request::CreatableTopic;
    let mine = client.name("mine");
    restrict(client, TOPIC, &mine);
    let topic = |client: &RecordingClient, name: &str| {
        CreatableTopic::default().with_name(client.topic(name)).with_num_partitions(1).with_replication_factor(1)
    };
    with_restricted_cluster(client, |client| {
        let topics = vec![topic(client, "mine"), topic(client, "other")];
        let request = CreateTopicsRequest::default().with_topics(topics).with_timeout_ms(5000).with_validate_only(true);
        let mut connection = client.login("alice", 1);
        let mut response = connection.request(7, &request).expect("a response");
        response.topics.sort_by_key(|topic| topic.name.clone());
        response.topics.iter_mut().for_each(|topic| topic.configs = None);
        client.record("alice", &response);
    });
    unrestrict(client, TOPIC, &mine);
}

fn delete_topics(client: &mut RecordingClient) {
    use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
    use kafka_protocol::messages::delete_topics_request::DeleteTopicState;
    let id = client.create("hidden", &[&[1, 2]], &[]);
    let hidden = client.name("hidden");
    restrict(client, TOPIC, &hidden);
    let by_name = DeleteTopicState::default().with_name(Some(client.topic("hidden")));
    let by_id = DeleteTopicState::default().with_name(None).with_topic_id(id);
    with_restricted_cluster(client, |client| {
        for topic in [&by_name, &by_id] {
            let request = DeleteTopicsRequest::default().with_topics(vec![topic.clone()]).with_timeout_ms(5000);
            client.request_as("alice", 1, 6, &request);
        }
        let more =
            CreatePartitionsTopic::default().with_name(client.topic("hidden")).with_count(2).with_assignments(None);
        let request = CreatePartitionsRequest::default().with_topics(vec![more]).with_timeout_ms(5000);
        client.request_as("alice", 1, 3, &request);
        unrestrict(client, TOPIC, &hidden);
        // A user with Describe may see the name of the topic.
        grant(client, TOPIC, &hidden, &[("alice", 8, 3)]);
        let request = DeleteTopicsRequest::default().with_topics(vec![by_id]).with_timeout_ms(5000);
        client.request_as("alice", 1, 6, &request);
    });
    unrestrict(client, TOPIC, &hidden);
}

/// Sends DescribeConfigs, IncrementalAlterConfigs and AlterConfigs for one resource.
fn configs(client: &mut RecordingClient, user: &str, kind: i8, name: &str, key: &str) {
    use kafka_protocol::messages::alter_configs_request as alter;
    use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
    use kafka_protocol::messages::incremental_alter_configs_request as incremental;
    let resource = DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configuration_keys(Some(vec![text(key)]));
    client.request_as(user, 1, 4, &DescribeConfigsRequest::default().with_resources(vec![resource]));
    let config = incremental::AlterableConfig::default().with_name(text(key)).with_value(Some(text("9000")));
    let resource = incremental::AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configs(vec![config]);
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]).with_validate_only(true);
    client.request_as(user, 1, 1, &request);
    let config = alter::AlterableConfig::default().with_name(text(key)).with_value(Some(text("9000")));
    let resource = alter::AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configs(vec![config]);
    let request = kafka_protocol::messages::AlterConfigsRequest::default()
        .with_resources(vec![resource])
        .with_validate_only(true);
    client.request_as(user, 1, 2, &request);
}

fn topic_configs(client: &mut RecordingClient) {
    let (hidden, shown) = two_topics(client);
    configs(client, "alice", TOPIC, &hidden, "retention.ms");
    configs(client, "alice", TOPIC, &shown, "retention.ms");
    configs(client, "bob", TOPIC, &hidden, "retention.ms");
    configs(client, "alice", TOPIC, "nowhere", "retention.ms");
    unrestrict(client, TOPIC, &hidden);
}

fn broker_configs(client: &mut RecordingClient) {
    let group = client.name("group");
    restrict(client, GROUP, &group);
    with_restricted_cluster(client, |client| {
        configs(client, "alice", 4, "1", "log.retention.ms");
        configs(client, "alice", 4, "", "log.retention.ms");
        configs(client, "alice", 16, &client.name("metrics"), "interval.ms");
        configs(client, "alice", 32, &group, "consumer.session.timeout.ms");
        client.request_as("alice", 1, 1, &ListConfigResourcesRequest::default());
    });
    unrestrict(client, GROUP, &group);
}
