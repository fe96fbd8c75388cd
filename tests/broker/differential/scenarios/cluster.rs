//! ApiVersions, Metadata, and malformed frames.

use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{ApiVersionsRequest, MetadataRequest, TopicName};
use uuid::Uuid;

use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("api versions: an unsupported version", api_versions_of_an_unknown_version),
    ("api versions: an invalid software name", api_versions_with_a_bad_name),
    ("frames: an unknown api", an_unknown_api),
    ("frames: an unsupported version", an_unsupported_version),
    ("frames: a truncated body", a_truncated_body),
    ("frames: a negative length", a_negative_length),
    ("metadata: no topics", metadata_of_no_topics),
    ("metadata: unknown topics", metadata_of_unknown_topics),
    ("metadata: every version", metadata_in_every_version),
];

fn api_versions_of_an_unknown_version(client: &mut RecordingClient) {
    let mut connection = client.connect(1);
    // ApiVersions v99 with a header of version 2: Kafka responds in version 0.
    connection.send_bytes(&[0, 0, 0, 11, 0, 18, 0, 99, 0, 0, 0, 7, 0xff, 0xff, 0]);
    client.record("the response", &connection.frame());
}

fn api_versions_with_a_bad_name(client: &mut RecordingClient) {
    for (name, version) in [("", "1"), ("rdkafka", ""), ("a b", "1"), ("-a", "1"), ("a", "1.0-")] {
        let request = ApiVersionsRequest::default()
            .with_client_software_name(text(name))
            .with_client_software_version(text(version));
        let code = client.unrecorded(1, 3, &request).error_code;
        client.record(&format!("{name:?} {version:?}"), &code);
    }
}

fn an_unknown_api(client: &mut RecordingClient) {
    let mut connection = client.connect(1);
    connection.send_bytes(&[0, 0, 0, 10, 3, 0xe7, 0, 0, 0, 0, 0, 7, 0xff, 0xff]);
    client.record("the response", &connection.frame());
}

fn an_unsupported_version(client: &mut RecordingClient) {
    let mut connection = client.connect(1);
    connection.send_bytes(&[0, 0, 0, 10, 0, 3, 0, 99, 0, 0, 0, 7, 0xff, 0xff]);
    client.record("the response", &connection.frame());
}

fn a_truncated_body(client: &mut RecordingClient) {
    let mut connection = client.connect(1);
    // Metadata v0 that announces two topics but contains none.
    connection.send_bytes(&[0, 0, 0, 14, 0, 3, 0, 0, 0, 0, 0, 7, 0xff, 0xff, 0, 0, 0, 2]);
    client.record("the response", &connection.frame());
    let mut connection = client.connect(1);
    // Metadata v0 whose array length exceeds any memory.
    connection.send_bytes(&[0, 0, 0, 14, 0, 3, 0, 0, 0, 0, 0, 7, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff]);
    client.record("the response", &connection.frame());
}

fn a_negative_length(client: &mut RecordingClient) {
    let mut connection = client.connect(1);
    connection.send_bytes(&[0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0]);
    client.record("the response", &connection.frame());
}

fn metadata_of_no_topics(client: &mut RecordingClient) {
    let request = MetadataRequest::default().with_topics(Some(Vec::new()));
    let response = client.unrecorded(2, 12, &request);
    client.alias(&response.cluster_id.unwrap_or_default(), "cluster id");
    client.request_sorted(2, 12, &request, |response| {
        response.brokers.sort_by_key(|broker| broker.node_id);
        // Under KRaft, the response names an arbitrary broker as the controller.
        response.controller_id = 1.into();
    });
}

fn metadata_of_unknown_topics(client: &mut RecordingClient) {
    let named = |name: &str| MetadataRequestTopic::default().with_name(Some(TopicName(text(name))));
    let long = "x".repeat(250);
    let topics = ["nowhere", "", ".", "..", "a b", "a/b", &long].map(named);
    let mut request =
        MetadataRequest::default().with_topics(Some(topics.to_vec())).with_allow_auto_topic_creation(false);
    let response = client.unrecorded(1, 12, &request);
    let mut errors: Vec<_> = response.topics.iter().map(|topic| (topic.name.clone(), topic.error_code)).collect();
    errors.sort();
    client.record("by name", &errors);
    let id = Uuid::from_u128(7);
    request.topics = Some(vec![MetadataRequestTopic::default().with_name(None).with_topic_id(id)]);
    let response = client.unrecorded(1, 12, &request);
    client.record("by id", &response.topics);
}

fn metadata_in_every_version(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[3, 1]], &[]);
    let topic = MetadataRequestTopic::default().with_name(Some(client.topic("orders")));
    for version in 0..=13 {
        let request = MetadataRequest::default().with_topics(Some(vec![topic.clone()]));
        let request = if version < 4 { request.with_allow_auto_topic_creation(true) } else { request };
        let mut response = client.unrecorded(1, version, &request);
        response.topics[0].partitions.sort_by_key(|partition| partition.partition_index);
        client.record(&format!("v{version}"), &response.topics);
    }
}
