//! Authorization of requests for groups and their offsets.

use bytes::Bytes;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    FindCoordinatorRequest, GroupId, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest,
    OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, SyncGroupRequest,
};

use super::{GROUP, TOPIC, close, open, two_topics};
use crate::Scenario;
use crate::scenarios::coordinators::coordinator_of;
use crate::recording_client::{World, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("denied: joining a group", joining_a_group),
    ("denied: a group of the new protocol", new_protocol),
    ("denied: groups described listed and deleted", groups_described),
    ("denied: offsets of a group", offsets_of_a_group),
    ("denied: offsets of a topic in an open group", offsets_of_a_topic),
];

/// A group that is bob's alone, and its coordinator.
fn closed_group(world: &mut World) -> (GroupId, i32) {
    let group = world.name("group");
    let coordinator = coordinator_of(world, &group, 0);
    close(world, GROUP, &group);
    (GroupId(text(&group)), coordinator)
}

fn joining_a_group(world: &mut World) {
    use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
    let (group, coordinator) = closed_group(world);
    let find = FindCoordinatorRequest::default().with_coordinator_keys(vec![group.0.clone()]);
    world.request_as("alice", 1, 4, &find);
    world.request_as("alice", 1, 2, &FindCoordinatorRequest::default().with_key(group.0.clone()));
    let protocol = JoinGroupRequestProtocol::default().with_name(text("range")).with_metadata(Bytes::from_static(b"m"));
    let join = JoinGroupRequest::default()
        .with_group_id(group.clone())
        .with_session_timeout_ms(10_000)
        .with_rebalance_timeout_ms(10_000)
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![protocol]);
    for version in [4, 9] {
        world.request_as("alice", coordinator, version, &join);
    }
    let member = text("member");
    let sync = SyncGroupRequest::default().with_group_id(group.clone()).with_member_id(member.clone());
    let sync = sync.with_protocol_type(Some(text("consumer"))).with_protocol_name(Some(text("range")));
    world.request_as("alice", coordinator, 5, &sync);
    let beat = HeartbeatRequest::default().with_group_id(group.clone()).with_member_id(member.clone());
    world.request_as("alice", coordinator, 4, &beat);
    let leave = LeaveGroupRequest::default().with_group_id(group.clone());
    world.request_as("alice", coordinator, 5, &leave);
    open(world, GROUP, &group.0);
}

fn new_protocol(world: &mut World) {
    let (group, coordinator) = closed_group(world);
    let (hidden, _) = two_topics(world);
    let beat = |group: &GroupId, world: &World| {
        ConsumerGroupHeartbeatRequest::default()
            .with_group_id(group.clone())
            .with_member_id(text("a-member-that-names-itself"))
            .with_rebalance_timeout_ms(10_000)
            .with_subscribed_topic_names(Some(vec![world.topic("hidden")]))
            .with_topic_partitions(Some(Vec::new()))
    };
    let request = beat(&group, world);
    world.request_as("alice", coordinator, 1, &request);
    let describe = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
    world.request_as("alice", coordinator, 1, &describe);
    // An open group, and a topic that is not.
    let other = GroupId(text(&world.name("open")));
    let coordinator = coordinator_of(world, &other.0, 0);
    let request = beat(&other, world);
    world.request_as("alice", coordinator, 1, &request);
    open(world, GROUP, &group.0);
    open(world, TOPIC, &hidden);
}

fn groups_described(world: &mut World) {
    let (group, coordinator) = closed_group(world);
    let describe = DescribeGroupsRequest::default().with_groups(vec![group.clone()]);
    for version in [0, 5, 6] {
        let describe = describe.clone().with_include_authorized_operations(version > 3);
        world.request_as("alice", coordinator, version, &describe);
        world.request_as("bob", coordinator, version, &describe);
    }
    world.request_as("alice", coordinator, 2, &DeleteGroupsRequest::default().with_groups_names(vec![group.clone()]));
    let mut connection = world.stranger(coordinator);
    connection.authenticate("alice", "alice-secret");
    let listed = connection.request(5, &ListGroupsRequest::default()).expect("an answer");
    world.note("listed", &(listed.error_code, listed.groups.iter().any(|found| found.group_id == group)));
    open(world, GROUP, &group.0);
}

/// Commits, fetches and deletes an offset of partition 0 of a topic.
fn offsets(world: &mut World, user: &str, group: &GroupId, coordinator: i32, topic: &str) {
    use kafka_protocol::messages::offset_commit_request as commit;
    use kafka_protocol::messages::offset_delete_request as delete;
    use kafka_protocol::messages::offset_fetch_request as fetch;
    let topic = world.topic(topic);
    let partition = commit::OffsetCommitRequestPartition::default().with_committed_offset(1);
    let asked = commit::OffsetCommitRequestTopic::default().with_name(topic.clone()).with_partitions(vec![partition]);
    let request = OffsetCommitRequest::default()
        .with_group_id(group.clone())
        .with_generation_id_or_member_epoch(-1)
        .with_topics(vec![asked]);
    world.request_as(user, coordinator, 8, &request);
    let asked = fetch::OffsetFetchRequestTopics::default().with_name(topic.clone()).with_partition_indexes(vec![0]);
    for topics in [Some(vec![asked]), None] {
        let asked = fetch::OffsetFetchRequestGroup::default().with_group_id(group.clone()).with_topics(topics);
        world.request_as(user, coordinator, 8, &OffsetFetchRequest::default().with_groups(vec![asked]));
    }
    let asked = fetch::OffsetFetchRequestTopic::default().with_name(topic.clone()).with_partition_indexes(vec![0]);
    let request = OffsetFetchRequest::default().with_group_id(group.clone()).with_topics(Some(vec![asked]));
    world.request_as(user, coordinator, 5, &request);
    let asked = delete::OffsetDeleteRequestTopic::default().with_name(topic).with_partitions(vec![Default::default()]);
    world.request_as(
        user,
        coordinator,
        0,
        &OffsetDeleteRequest::default().with_group_id(group.clone()).with_topics(vec![asked]),
    );
}

fn offsets_of_a_group(world: &mut World) {
    world.create("shown", &[&[1, 2]], &[]);
    let (group, coordinator) = closed_group(world);
    offsets(world, "alice", &group, coordinator, "shown");
    open(world, GROUP, &group.0);
}

fn offsets_of_a_topic(world: &mut World) {
    let (hidden, _) = two_topics(world);
    let group = GroupId(text(&world.name("open")));
    let coordinator = coordinator_of(world, &group.0, 0);
    offsets(world, "bob", &group, coordinator, "hidden");
    offsets(world, "alice", &group, coordinator, "hidden");
    open(world, TOPIC, &hidden);
}
