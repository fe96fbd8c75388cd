//! `ShareFetch` and `ShareAcknowledge`.

use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use kafka_protocol::messages::share_fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{
    GroupId, IncrementalAlterConfigsRequest, ShareAcknowledgeRequest, ShareFetchRequest, ShareGroupHeartbeatRequest,
};
use uuid::Uuid;

use super::groups::group;
use crate::Scenario;
use crate::batch::Batch;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("share fetch: invalid requests", invalid_fetches),
    ("share fetch: acquired and acknowledged", acquired_and_acknowledged),
    ("share acknowledge: invalid requests", invalid_acknowledgements),
];

const MEMBER: &str = "5f0c9a51-4a0f-4f5c-8a2a-0d3d3c1b7e01";

fn fetch(group: &GroupId, topics: &[Uuid], epoch: i32) -> ShareFetchRequest {
    let topic = |id: &Uuid| {
        let partition = FetchPartition::default().with_partition_index(0);
        FetchTopic::default().with_topic_id(*id).with_partitions(vec![partition])
    };
    ShareFetchRequest::default()
        .with_group_id(Some(group.clone()))
        .with_member_id(Some(text(MEMBER)))
        .with_share_session_epoch(epoch)
        .with_max_wait_ms(100)
        .with_min_bytes(1)
        .with_max_bytes(1_048_576)
        .with_max_records(100)
        .with_batch_size(100)
        .with_topics(topics.iter().map(topic).collect())
}

fn acknowledge(group: &GroupId, topic: Uuid, epoch: i32, batch: (i64, i64, &[i8])) -> ShareAcknowledgeRequest {
    let batch = AcknowledgementBatch::default()
        .with_first_offset(batch.0)
        .with_last_offset(batch.1)
        .with_acknowledge_types(batch.2.to_vec());
    let partition = AcknowledgePartition::default().with_partition_index(0).with_acknowledgement_batches(vec![batch]);
    let topic = AcknowledgeTopic::default().with_topic_id(topic).with_partitions(vec![partition]);
    ShareAcknowledgeRequest::default()
        .with_group_id(Some(group.clone()))
        .with_member_id(Some(text(MEMBER)))
        .with_share_session_epoch(epoch)
        .with_topics(vec![topic])
}

/// Creates a topic with three records, and a share group that starts at the earliest offset.
fn set_up(client: &mut RecordingClient) -> (GroupId, i32, Uuid) {
    let topic = client.create("orders", &[&[1, 2]], &[]);
    super::produce::produce(client, "orders", Batch::of(&["a", "b", "c"]).bytes());
    let (group, broker) = group(client, "group");
    let config =
        AlterableConfig::default().with_name(text("share.auto.offset.reset")).with_value(Some(text("earliest")));
    let resource = AlterConfigsResource::default()
        .with_resource_type(32)
        .with_resource_name(group.0.clone())
        .with_configs(vec![config]);
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
    assert_eq!(client.unrecorded(1, 1, &request).responses[0].error_code, 0, "the group has its config");
    (group, broker, topic)
}

/// Joins the group and fetches until records are acquired. Returns the session epoch for the next request.
fn acquire(client: &mut RecordingClient, group: &GroupId, broker: i32, topic: Uuid) -> i32 {
    let mut request = ShareGroupHeartbeatRequest::default()
        .with_group_id(group.clone())
        .with_member_id(text(MEMBER))
        .with_subscribed_topic_names(Some(vec![client.topic("orders")]));
    client.until("the member has its partition", |client| {
        let response = client.unrecorded(broker, 1, &request);
        (request.member_epoch, request.subscribed_topic_names) = (response.member_epoch, None);
        response.assignment.filter(|assignment| !assignment.topic_partitions.is_empty()).map(drop)
    });
    let mut epoch = 0;
    let reply = client.until("records are acquired", |client| {
        let response = client.unrecorded(1, 1, &fetch(group, &[topic], epoch));
        epoch += i32::from(response.error_code == 0);
        let any = response.responses.iter().any(|topic| !topic.partitions[0].acquired_records.is_empty());
        any.then_some(response)
    });
    client.record("acquired", &reply);
    epoch
}

fn invalid_fetches(client: &mut RecordingClient) {
    let (group, _, topic) = set_up(client);
    let valid = fetch(&group, &[topic], 0);
    let requests = [valid.clone().with_share_session_epoch(5), valid.with_member_id(Some(text("")))];
    for request in requests {
        client.request(1, 1, &request);
    }
}

fn acquired_and_acknowledged(client: &mut RecordingClient) {
    let (group, broker, topic) = set_up(client);
    let mut epoch = acquire(client, &group, broker, topic);
    // The acknowledgement types are accept, release and reject.
    for batch in [(0, 0, &[1][..]), (1, 1, &[2]), (2, 2, &[3])] {
        client.request(1, 1, &acknowledge(&group, topic, epoch, batch));
        epoch += 1;
    }
    client.request(1, 1, &fetch(&group, &[topic], epoch));
    client.request(1, 1, &acknowledge(&group, topic, epoch + 1, (0, 1, &[1])));
    client.request(1, 1, &fetch(&group, &[], -1));
}

fn invalid_acknowledgements(client: &mut RecordingClient) {
    let (group, broker, topic) = set_up(client);
    client.request(1, 1, &acknowledge(&group, topic, 1, (0, 0, &[1])));
    client.request(1, 1, &acknowledge(&group, topic, 0, (0, 0, &[1])));
    let mut epoch = acquire(client, &group, broker, topic);
    let batches = [(0, 2, &[9][..]), (2, 1, &[1]), (0, 2, &[1, 1]), (7, 9, &[1]), (-1, 0, &[1]), (0, 0, &[])];
    for batch in batches {
        let response = client.request(1, 1, &acknowledge(&group, topic, epoch, batch));
        epoch += i32::from(response.error_code == 0);
    }
}
