//! Authorization of requests for groups and their offsets.

use bytes::Bytes;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    FindCoordinatorRequest, GroupId, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest,
    OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, SyncGroupRequest,
};

use super::{GROUP, TOPIC, restrict, two_topics, unrestrict};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};
use crate::scenarios::coordinators::coordinator_of;

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("denied: joining a group", joining_a_group),
    ("denied: a group with the consumer protocol", new_protocol),
    ("denied: describing listing and deleting groups", groups_described),
    ("denied: offsets of a group", offsets_of_a_group),
    ("denied: offsets of a topic in an unrestricted group", offsets_of_a_topic),
];

/// A group that only bob may access, and its coordinator.
fn restricted_group(client: &mut RecordingClient) -> (GroupId, i32) {
    let group = client.name("group");
    let coordinator = coordinator_of(client, &group, 0);
    restrict(client, GROUP, &group);
    (GroupId(text(&group)), coordinator)
}

fn joining_a_group(client: &mut RecordingClient) {
    use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
    let (group, coordinator) = restricted_group(client);
    let find = FindCoordinatorRequest::default().with_coordinator_keys(vec![group.0.clone()]);
    client.request_as("alice", 1, 4, &find);
    client.request_as("alice", 1, 2, &FindCoordinatorRequest::default().with_key(group.0.clone()));
    let protocol = JoinGroupRequestProtocol::default().with_name(text("range")).with_metadata(Bytes::from_static(b"m"));
    let join = JoinGroupRequest::default()
        .with_group_id(group.clone())
        .with_session_timeout_ms(10_000)
        .with_rebalance_timeout_ms(10_000)
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![protocol]);
    for version in [4, 9] {
        client.request_as("alice", coordinator, version, &join);
    }
    let member = text("member");
    let sync = SyncGroupRequest::default().with_group_id(group.clone()).with_member_id(member.clone());
    let sync = sync.with_protocol_type(Some(text("consumer"))).with_protocol_name(Some(text("range")));
    client.request_as("alice", coordinator, 5, &sync);
    let heartbeat = HeartbeatRequest::default().with_group_id(group.clone()).with_member_id(member.clone());
    client.request_as("alice", coordinator, 4, &heartbeat);
    let leave = LeaveGroupRequest::default().with_group_id(group.clone());
    client.request_as("alice", coordinator, 5, &leave);
    unrestrict(client, GROUP, &group.0);
}

fn new_protocol(client: &mut RecordingClient) {
    let (group, coordinator) = restricted_group(client);
    let (hidden, _) = two_topics(client);
    let heartbeat = |group: &GroupId, client: &RecordingClient| {
        ConsumerGroupHeartbeatRequest::default()
            .with_group_id(group.clone())
            .with_member_id(text("a-member-that-names-itself"))
            .with_rebalance_timeout_ms(10_000)
            .with_subscribed_topic_names(Some(vec![client.topic("hidden")]))
            .with_topic_partitions(Some(Vec::new()))
    };
    let request = heartbeat(&group, client);
    client.request_as("alice", coordinator, 1, &request);
    let describe = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
    client.request_as("alice", coordinator, 1, &describe);
    // The group is unrestricted, but its topic is restricted.
    let other = GroupId(text(&client.name("open")));
    let coordinator = coordinator_of(client, &other.0, 0);
    let request = heartbeat(&other, client);
    client.request_as("alice", coordinator, 1, &request);
    unrestrict(client, GROUP, &group.0);
    unrestrict(client, TOPIC, &hidden);
}

fn groups_described(client: &mut RecordingClient) {
    let (group, coordinator) = restricted_group(client);
    let describe = DescribeGroupsRequest::default().with_groups(vec![group.clone()]);
    for version in [0, 5, 6] {
        let describe = describe.clone().with_include_authorized_operations(version > 3);
        client.request_as("alice", coordinator, version, &describe);
        client.request_as("bob", coordinator, version, &describe);
    }
    client.request_as("alice", coordinator, 2, &DeleteGroupsRequest::default().with_groups_names(vec![group.clone()]));
    let mut connection = client.login("alice", coordinator);
    let listed = connection.request(5, &ListGroupsRequest::default()).expect("a response");
    client.record("listed", &(listed.error_code, listed.groups.iter().any(|found| found.group_id == group)));
    unrestrict(client, GROUP, &group.0);
}

/// Commits, fetches and deletes an offset of partition 0 of a topic.
fn offsets(client: &mut RecordingClient, user: &str, group: &GroupId, coordinator: i32, topic: &str) {
    use kafka_protocol::messages::offset_commit_request as commit;
    use kafka_protocol::messages::offset_delete_request as delete;
    use kafka_protocol::messages::offset_fetch_request as fetch;
    let topic = client.topic(topic);
    let partition = commit::OffsetCommitRequestPartition::default().with_committed_offset(1);
    let entry = commit::OffsetCommitRequestTopic::default().with_name(topic.clone()).with_partitions(vec![partition]);
    let request = OffsetCommitRequest::default()
        .with_group_id(group.clone())
        .with_generation_id_or_member_epoch(-1)
        .with_topics(vec![entry]);
    client.request_as(user, coordinator, 8, &request);
    let entry = fetch::OffsetFetchRequestTopics::default().with_name(topic.clone()).with_partition_indexes(vec![0]);
    for topics in [Some(vec![entry]), None] {
        let entry = fetch::OffsetFetchRequestGroup::default().with_group_id(group.clone()).with_topics(topics);
        client.request_as(user, coordinator, 8, &OffsetFetchRequest::default().with_groups(vec![entry]));
    }
    let entry = fetch::OffsetFetchRequestTopic::default().with_name(topic.clone()).with_partition_indexes(vec![0]);
    let request = OffsetFetchRequest::default().with_group_id(group.clone()).with_topics(Some(vec![entry]));
    client.request_as(user, coordinator, 5, &request);
    let entry = delete::OffsetDeleteRequestTopic::default().with_name(topic).with_partitions(vec![Default::default()]);
    client.request_as(
        user,
        coordinator,
        0,
        &OffsetDeleteRequest::default().with_group_id(group.clone()).with_topics(vec![entry]),
    );
}

fn offsets_of_a_group(client: &mut RecordingClient) {
    client.create("shown", &[&[1, 2]], &[]);
    let (group, coordinator) = restricted_group(client);
    offsets(client, "alice", &group, coordinator, "shown");
    unrestrict(client, GROUP, &group.0);
}

fn offsets_of_a_topic(client: &mut RecordingClient) {
    let (hidden, _) = two_topics(client);
    let group = GroupId(text(&client.name("open")));
    let coordinator = coordinator_of(client, &group.0, 0);
    offsets(client, "bob", &group, coordinator, "hidden");
    offsets(client, "alice", &group, coordinator, "hidden");
    unrestrict(client, TOPIC, &hidden);
}
