//! The heartbeats of groups with the consumer protocol (KIP-848), and of share groups (KIP-932).

use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, DescribeGroupsRequest,
    GroupId, ShareGroupDescribeRequest, ShareGroupHeartbeatRequest,
};

use super::groups::{group, join_alone};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("consumer groups: join and leave", join_and_leave),
    ("consumer groups: invalid heartbeats", invalid_heartbeats),
    ("consumer groups: wrong epochs and unknown members", fenced),
    ("consumer groups: a static member", static_member),
    ("consumer groups: described", described),
    ("consumer groups: requests for a classic group", on_a_classic_group),
    ("share groups: join and leave", share_join_and_leave),
    ("share groups: invalid heartbeats", share_invalid_heartbeats),
];

/// Like [`group`], but the coordinator also knows the topics that were created so far.
///
/// A broker of Apache Kafka tells its coordinator of a topic after it tells clients. It applies one change of the
/// metadata at a time, so the coordinator knows a topic once the broker reports a later one.
pub(crate) fn consumer_group(client: &mut RecordingClient, name: &str) -> (GroupId, i32) {
    let (group, broker) = group(client, name);
    client.create(&format!("before-{name}"), &[&[broker]], &[]);
    (group, broker)
}

/// The first heartbeat of a member, with which it joins.
pub(crate) fn join(client: &RecordingClient, group: &GroupId, member: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group.clone())
        .with_member_id(text(member))
        .with_member_epoch(0)
        .with_rebalance_timeout_ms(10_000)
        .with_subscribed_topic_names(Some(vec![client.topic("orders")]))
        .with_topic_partitions(Some(vec![]))
}

/// A heartbeat without any change.
pub(crate) fn keep_alive(group: &GroupId, member: &str, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group.clone())
        .with_member_id(text(member))
        .with_member_epoch(epoch)
        .with_rebalance_timeout_ms(-1)
        .with_subscribed_topic_names(None)
        .with_topic_partitions(None)
}

pub(crate) fn in_order(response: &mut ConsumerGroupHeartbeatResponse) {
    for topic in response.assignment.iter_mut().flat_map(|assignment| &mut assignment.topic_partitions) {
        topic.partitions.sort_unstable();
    }
}

fn share(client: &RecordingClient, group: &GroupId, member: &str, epoch: i32) -> ShareGroupHeartbeatRequest {
    let topics = (epoch == 0).then(|| vec![client.topic("orders")]);
    ShareGroupHeartbeatRequest::default()
        .with_group_id(group.clone())
        .with_member_id(text(member))
        .with_member_epoch(epoch)
        .with_subscribed_topic_names(topics)
}

fn join_and_leave(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = consumer_group(client, "group");
    for version in [0, 1] {
        let request = join(client, &group, "one");
        client.request_sorted(broker, version, &request, in_order);
        // A retry of the join, as if its response was lost, gets the same response.
        client.request_sorted(broker, version, &request, in_order);
        let response = client.request_sorted(broker, version, &keep_alive(&group, "one", 1), in_order);
        client.request_sorted(broker, version, &keep_alive(&group, "one", response.member_epoch), in_order);
        client.request(broker, version, &keep_alive(&group, "one", -1));
        client.request(broker, version, &keep_alive(&group, "one", -1));
        client.request(broker, version, &keep_alive(&group, "one", 1));
    }
}

fn invalid_heartbeats(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let valid = join(client, &group, "one");
    let requests = [
        valid.clone().with_group_id(GroupId(text(""))),
        valid.clone().with_group_id(GroupId(text("  "))),
        valid.clone().with_member_id(text("")),
        valid.clone().with_member_id(text(" ")),
        valid.clone().with_instance_id(Some(text(""))),
        valid.clone().with_rack_id(Some(text(""))),
        valid.clone().with_rebalance_timeout_ms(-1),
        valid.clone().with_topic_partitions(None),
        valid.clone().with_topic_partitions(Some(vec![Default::default()])),
        valid.clone().with_subscribed_topic_names(None),
        valid.clone().with_subscribed_topic_names(Some(vec![])),
        valid.clone().with_server_assignor(Some(text("nobody"))),
        valid.clone().with_server_assignor(Some(text(""))),
        valid.clone().with_subscribed_topic_names(None).with_subscribed_topic_regex(Some(text("("))),
        valid.clone().with_subscribed_topic_regex(Some(text("[a"))),
        valid.clone().with_member_epoch(-2),
        valid.clone().with_member_epoch(-3),
        valid.clone().with_member_epoch(5),
        keep_alive(&group, "one", -1),
    ];
    for request in requests {
        client.request(broker, 1, &request);
        client.unrecorded(broker, 1, &keep_alive(&group, "one", -1));
    }
    client.request(broker % 3 + 1, 1, &valid);
}

fn fenced(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let request = join(client, &group, "one");
    let joined = client.request_sorted(broker, 1, &request, in_order);
    for epoch in [joined.member_epoch + 1, joined.member_epoch, joined.member_epoch - 1] {
        client.request_sorted(broker, 1, &keep_alive(&group, "one", epoch), in_order);
    }
    client.request(broker, 1, &keep_alive(&group, "nobody", 1));
    client.request(broker, 1, &keep_alive(&group, "nobody", -1));
}

fn static_member(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let instance = Some(text("i"));
    let request = join(client, &group, "one").with_instance_id(instance.clone());
    client.request_sorted(broker, 1, &request, in_order);
    // The instance id is in use. Its owner leaves temporarily (epoch −2), then the members leave permanently (−1).
    let second = request.clone().with_member_id(text("two"));
    client.request(broker, 1, &second);
    client.request(broker, 1, &keep_alive(&group, "two", -2).with_instance_id(instance.clone()));
    client.request(broker, 1, &keep_alive(&group, "one", -2).with_instance_id(instance.clone()));
    client.request_sorted(broker, 1, &second, in_order);
    client.request(broker, 1, &keep_alive(&group, "one", 1).with_instance_id(instance.clone()));
    client.request(broker, 1, &keep_alive(&group, "one", -1).with_instance_id(instance.clone()));
    client.request(broker, 1, &keep_alive(&group, "two", -1).with_instance_id(instance));
}

fn described(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let request = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
    client.request(broker, 1, &request);
    let joined = join(client, &group, "one").with_rack_id(Some(text("az-1"))).with_instance_id(Some(text("i")));
    client.unrecorded(broker, 1, &joined);
    client.until("the member has its partition", |client| {
        let response = client.unrecorded(broker, 1, &request);
        (response.groups[0].group_state.as_str() == "Stable").then_some(())
    });
    for version in [0, 1] {
        client.request(broker, version, &request);
        client.request(broker, version, &request.clone().with_include_authorized_operations(true));
    }
    client.request(broker, 6, &DescribeGroupsRequest::default().with_groups(vec![group.clone()]));
    client.unrecorded(broker, 1, &keep_alive(&group, "one", -1).with_instance_id(Some(text("i"))));
    client.request(broker, 1, &request);
    client.request(broker % 3 + 1, 1, &request);
}

fn on_a_classic_group(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    join_alone(client, broker, &group, &[]);
    let described = vec![group.clone()];
    client.request(broker, 1, &ConsumerGroupDescribeRequest::default().with_group_ids(described.clone()));
    client.request(broker, 1, &ShareGroupDescribeRequest::default().with_group_ids(described));
    let request = share(client, &group, "one", 0);
    client.request(broker, 1, &request);
}

fn share_join_and_leave(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let described = ShareGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
    client.request(broker, 1, &described);
    let request = share(client, &group, "one", 0);
    let joined = client.unrecorded(broker, 1, &request);
    client.record("joined", &(joined.error_code, joined.member_id, joined.heartbeat_interval_ms));
    let leave = share(client, &group, "one", -1);
    client.request(broker, 1, &leave);
    client.request(broker, 1, &leave);
    let late = share(client, &group, "one", 1);
    client.request(broker, 1, &late);
}

fn share_invalid_heartbeats(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let valid = share(client, &group, "one", 0);
    let requests = [
        valid.clone().with_group_id(GroupId(text(""))),
        valid.clone().with_member_id(text("")),
        valid.clone().with_member_id(text(" ")),
        valid.clone().with_rack_id(Some(text(""))),
        valid.clone().with_subscribed_topic_names(None),
        valid.clone().with_subscribed_topic_names(Some(vec![])),
        valid.clone().with_member_epoch(-2),
        valid.clone().with_member_epoch(5),
        share(client, &group, "one", -1),
    ];
    for request in requests {
        client.request(broker, 1, &request);
    }
    client.request(broker % 3 + 1, 1, &valid);
}
