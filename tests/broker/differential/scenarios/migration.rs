//! Live groups that migrate from the classic protocol to the consumer protocol (KIP-848) and back.

use bytes::Bytes;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribeGroupsRequest, GroupId, ListGroupsRequest,
};

use super::consumer_groups::{consumer_group, in_order, join as join_new, keep_alive};
use super::groups::{Member, heartbeat, join, leave, member, subscription, sync};
use super::offsets::{commit, delete, partition};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("migration: to the consumer protocol and back", upgrade_and_downgrade),
    ("migration: a classic member joins a consumer group", classic_joins),
    ("migration: invalid classic requests to a consumer group", invalid_classic_requests),
    ("migration: groups that stay classic", stays_classic),
    ("migration: an empty group changes its protocol", empty_group_converts),
    ("migration: a static member changes its protocol", static_member),
    ("offset delete: with a truncated subscription", short_subscription),
];

/// An assignment of these partitions of the scenario's topic, in version 0.
fn assigned(client: &RecordingClient, partitions: &[i32]) -> Bytes {
    let topic = client.name("orders");
    let mut out = vec![0, 0, 0, 0, 0, 1];
    out.extend(i16::try_from(topic.len()).expect("names are short").to_be_bytes());
    out.extend(topic.as_bytes());
    out.extend(i32::try_from(partitions.len()).expect("the number fits").to_be_bytes());
    out.extend(partitions.iter().flat_map(|partition| partition.to_be_bytes()));
    out.extend((-1_i32).to_be_bytes());
    out.into()
}

/// Joins a classic group as its only member, with this subscription, and assigns itself both partitions.
fn join_alone(client: &mut RecordingClient, broker: i32, group: &GroupId, metadata: &Bytes) -> Member {
    let mut request = join(group, "");
    request.protocols[0].metadata = metadata.clone();
    request.member_id = client.unrecorded(broker, 9, &request).member_id;
    let joined = client.unrecorded(broker, 9, &request);
    assert_eq!(joined.error_code, 0, "the only member joins");
    let member = member(group, &joined, None);
    let all = SyncGroupRequestAssignment::default()
        .with_member_id(member.id.clone())
        .with_assignment(assigned(client, &[0, 1]));
    assert_eq!(client.unrecorded(broker, 5, &sync(&member).with_assignments(vec![all])).error_code, 0, "sync succeeds");
    member
}

fn subscribed(client: &RecordingClient) -> Bytes {
    subscription(&[client.topic("orders").0])
}

/// Heartbeats as a classic member until the coordinator signals a rebalance, then rejoins and syncs.
fn rejoin(client: &mut RecordingClient, broker: i32, member: &mut Member) {
    client.until("the group rebalances", |client| {
        (client.unrecorded(broker, 4, &heartbeat(member)).error_code == 27).then_some(())
    });
    let mut request = join(&member.group, &member.id);
    request.group_instance_id.clone_from(&member.instance);
    request.protocols[0].metadata = subscribed(client);
    member.generation = client.request(broker, 9, &request).generation_id;
    client.request(broker, 5, &sync(member));
    client.request(broker, 4, &heartbeat(member));
}

/// Heartbeats with the consumer protocol until the member has `count` partitions, and returns its epoch.
fn wait_for_assignment(
    client: &mut RecordingClient,
    broker: i32,
    group: &GroupId,
    member: &str,
    mut epoch: i32,
    count: usize,
) -> i32 {
    let reply = client.until("the member has its partitions", |client| {
        let response = client.unrecorded(broker, 1, &keep_alive(group, member, epoch));
        epoch = response.member_epoch;
        let assigned = response.assignment.clone().unwrap_or_default().topic_partitions;
        (assigned.iter().map(|topic| topic.partitions.len()).sum::<usize>() == count).then_some(response)
    });
    client.record("the member has its partitions", &reply);
    epoch
}

fn record_group(client: &mut RecordingClient, broker: i32, group: &GroupId) {
    let request = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
    client.request_sorted(broker, 1, &request, |response: &mut ConsumerGroupDescribeResponse| {
        for group in &mut response.groups {
            group.members.sort_by_key(|member| member.member_type);
        }
    });
    client.request(broker, 6, &DescribeGroupsRequest::default().with_groups(vec![group.clone()]));
}

fn upgrade_and_downgrade(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let metadata = subscribed(client);
    let mut old = join_alone(client, broker, &group, &metadata);
    let joined = client.request_sorted(broker, 1, &join_new(client, &group, "new"), in_order);
    rejoin(client, broker, &mut old);
    wait_for_assignment(client, broker, &group, "new", joined.member_epoch, 1);
    record_group(client, broker, &group);
    let topic = client.topic("orders");
    for (generation, version) in [(old.generation, 8), (old.generation, 9), (old.generation + 1, 9)] {
        let request = commit(&group, topic.clone(), vec![partition(0, 5)])
            .with_member_id(old.id.clone())
            .with_generation_id_or_member_epoch(generation);
        client.request(broker, version, &request);
    }
    client.request(broker, 1, &keep_alive(&group, "new", -1));
    rejoin_as_leader(client, broker, &mut old);
    record_group(client, broker, &group);
}

/// Rejoins a classic group as its only member. As the leader, it receives the member list and sends the assignment.
fn rejoin_as_leader(client: &mut RecordingClient, broker: i32, member: &mut Member) {
    client.request(broker, 4, &heartbeat(member));
    let mut request = join(&member.group, &member.id);
    request.protocols[0].metadata = subscribed(client);
    member.generation = client.request(broker, 9, &request).generation_id;
    let all = SyncGroupRequestAssignment::default()
        .with_member_id(member.id.clone())
        .with_assignment(assigned(client, &[0, 1]));
    client.request(broker, 5, &sync(member).with_assignments(vec![all]));
}

fn classic_joins(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let new = client.unrecorded(broker, 1, &join_new(client, &group, "new"));
    let mut request = join(&group, "");
    request.protocols[0].metadata = subscribed(client);
    request.member_id = client.request(broker, 9, &request).member_id;
    let joined = client.unrecorded(broker, 9, &request);
    let old = member(&group, &joined, None);
    client.record("joined", &(joined.error_code, joined.leader, joined.members, joined.protocol_name));
    client.until("the new member revokes a partition", |client| {
        let mut beat = keep_alive(&group, "new", new.member_epoch);
        beat.topic_partitions = Some(vec![]);
        let response = client.unrecorded(broker, 1, &beat);
        (response.error_code != 0 || response.member_epoch > new.member_epoch).then_some(())
    });
    let left = leave(&group, &[(&old.id, None), ("nobody", None)]);
    client.request(broker, 5, &left);
    client.request(broker, 4, &ListGroupsRequest::default().with_states_filter(vec![text("none")]));
}

fn invalid_classic_requests(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    client.unrecorded(broker, 1, &join_new(client, &group, "new"));
    let mut valid = join(&group, "somebody");
    valid.protocols[0].metadata = subscribed(client);
    let short = Bytes::from_static(b"\0\x01\0\0\0\0\xff\xff\xff\xff");
    let mut truncated = valid.clone();
    truncated.protocols[0].metadata = short;
    let requests = [
        valid.clone().with_protocol_type(text("connect")),
        valid.clone().with_protocols(vec![]),
        valid.clone().with_group_instance_id(Some(text("unknown"))),
        valid.clone().with_session_timeout_ms(1),
        truncated,
    ];
    for request in requests {
        client.request(broker, 9, &request);
    }
    let unknown = Member { group: group.clone(), id: text("new"), instance: None, generation: 1 };
    client.request(broker, 5, &sync(&unknown));
    client.request(broker, 4, &heartbeat(&unknown));
    let joined = client.unrecorded(broker, 9, &valid);
    let known = member(&group, &joined, None);
    for generation in [known.generation - 1, known.generation + 1] {
        let other = Member { generation, ..known.clone() };
        client.request(broker, 5, &sync(&other));
        client.request(broker, 4, &heartbeat(&other));
    }
    client.request(broker, 5, &sync(&known).with_protocol_name(Some(text("sticky"))));
    client.request(broker, 5, &sync(&known).with_protocol_type(Some(text("connect"))));
    let mut other = valid.clone().with_member_id(text("other"));
    other.protocols[0].name = text("sticky");
    client.request(broker, 9, &other);
}

fn stays_classic(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    // An unreadable subscription, a subscription that is shorter than its version requires, and an assignment with the
    // user data of a custom assignor.
    let mut short = subscribed(client).to_vec();
    short[1] = 1;
    for (name, metadata) in [("malformed", Bytes::from_static(b"x")), ("short", short.into())] {
        let (group, broker) = consumer_group(client, name);
        let member = join_alone(client, broker, &group, &metadata);
        client.request(broker, 1, &join_new(client, &group, "new"));
        client.request(broker, 4, &heartbeat(&member));
    }
    let (group, broker) = consumer_group(client, "custom");
    let metadata = subscribed(client);
    let mut request = join(&group, "");
    request.protocols[0].metadata = metadata;
    request.member_id = client.unrecorded(broker, 9, &request).member_id;
    let joined = client.unrecorded(broker, 9, &request);
    let member = member(&group, &joined, None);
    let mut custom = assigned(client, &[0]).to_vec();
    custom.truncate(custom.len() - 4);
    custom.extend([0, 0, 0, 1, 7]);
    let own =
        SyncGroupRequestAssignment::default().with_member_id(member.id.clone()).with_assignment(Bytes::from(custom));
    client.unrecorded(broker, 5, &sync(&member).with_assignments(vec![own]));
    client.request(broker, 1, &join_new(client, &group, "new"));
}

fn empty_group_converts(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let joined = client.unrecorded(broker, 1, &join_new(client, &group, "new"));
    assert_eq!(joined.error_code, 0);
    client.unrecorded(broker, 1, &keep_alive(&group, "new", -1));
    let metadata = subscribed(client);
    let member = join_alone(client, broker, &group, &metadata);
    client.record("generation", &member.generation);
    record_group(client, broker, &group);
}

fn static_member(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = consumer_group(client, "group");
    let instance = Some(text("i"));
    let new = join_new(client, &group, "new").with_instance_id(instance.clone());
    // A busy Kafka admits the member before it has an assignment, and would start the classic group at generation 0.
    client.until("the member has joined", |client| (client.unrecorded(broker, 1, &new).member_epoch > 0).then_some(()));
    // The member returns with the classic protocol, without having left: the group becomes classic immediately.
    let mut request = join(&group, "").with_group_instance_id(instance.clone());
    request.protocols[0].metadata = subscribed(client);
    let joined = client.request(broker, 9, &request);
    let old = member(&group, &joined, Some("i"));
    client.request(broker, 5, &sync(&old));
    client.request(broker, 1, &keep_alive(&group, "new", 2).with_instance_id(instance.clone()));
    record_group(client, broker, &group);
    // The member returns to the consumer protocol.
    client.request_sorted(broker, 1, &new.clone().with_member_id(text("newer")), in_order);
    client.request(broker, 4, &heartbeat(&old));
}

fn short_subscription(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    client.create("old", &[&[1, 2]], &[]);
    let (group, broker) = consumer_group(client, "group");
    // A subscription of version 1, without the owned partitions that this version added.
    let mut short = subscribed(client).to_vec();
    short[1] = 1;
    join_alone(client, broker, &group, &short.into());
    for topic in ["old", "orders"] {
        client.request(broker, 0, &delete(&group, client.topic(topic), &[0]));
    }
}
