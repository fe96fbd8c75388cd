//! Live groups that move from the classic protocol to KIP-848 and back, answer by answer.

use bytes::Bytes;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribeGroupsRequest, GroupId, ListGroupsRequest,
};

use super::consumer_groups::{alive, in_order, join as join_new};
use super::groups::{Member, group, heartbeat, join, leave, member, subscription, sync};
use super::offsets::{commit, delete, partition};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("migration: to the new protocol and back", there_and_back),
    ("migration: a classic member joins a new group", classic_joins),
    ("migration: what a new group refuses classic members", classic_refused),
    ("migration: groups that stay classic", stays_classic),
    ("migration: an empty group changes", empty_changes),
    ("migration: a static member takes its own place", static_member),
    ("offset delete: beside a short subscription", short_subscription),
];

/// An assignment of these partitions of the scenario's topic, in version 0.
fn assigned(client: &RecordingClient, partitions: &[i32]) -> Bytes {
    let topic = client.name("orders");
    let mut out = vec![0, 0, 0, 0, 0, 1];
    out.extend(i16::try_from(topic.len()).expect("names are short").to_be_bytes());
    out.extend(topic.as_bytes());
    out.extend(i32::try_from(partitions.len()).expect("they are few").to_be_bytes());
    out.extend(partitions.iter().flat_map(|partition| partition.to_be_bytes()));
    out.extend((-1_i32).to_be_bytes());
    out.into()
}

/// The only member of a classic group, with both partitions, that subscribed with these bytes.
fn alone(client: &mut RecordingClient, broker: i32, group: &GroupId, metadata: &Bytes) -> Member {
    let mut request = join(group, "");
    request.protocols[0].metadata = metadata.clone();
    request.member_id = client.quiet(broker, 9, &request).member_id;
    let joined = client.quiet(broker, 9, &request);
    assert_eq!(joined.error_code, 0, "the only member joins");
    let member = member(group, &joined, None);
    let all = SyncGroupRequestAssignment::default()
        .with_member_id(member.id.clone())
        .with_assignment(assigned(client, &[0, 1]));
    assert_eq!(client.quiet(broker, 5, &sync(&member).with_assignments(vec![all])).error_code, 0, "it syncs");
    member
}

fn subscribed(client: &RecordingClient) -> Bytes {
    subscription(&[client.topic("orders").0])
}

/// A classic member hears that it has to join again, does so, and asks for its partitions.
fn joins_again(client: &mut RecordingClient, broker: i32, member: &mut Member) {
    client.until("it has to join again", |client| {
        (client.quiet(broker, 4, &heartbeat(member)).error_code == 27).then_some(())
    });
    let mut request = join(&member.group, &member.id);
    request.group_instance_id.clone_from(&member.instance);
    request.protocols[0].metadata = subscribed(client);
    member.generation = client.request(broker, 9, &request).generation_id;
    client.request(broker, 5, &sync(member));
    client.request(broker, 4, &heartbeat(member));
}

/// A member of the new protocol speaks until it has so many partitions.
fn settles(
    client: &mut RecordingClient,
    broker: i32,
    group: &GroupId,
    member: &str,
    mut epoch: i32,
    count: usize,
) -> i32 {
    let answer = client.until("it has its partitions", |client| {
        let response = client.quiet(broker, 1, &alive(group, member, epoch));
        epoch = response.member_epoch;
        let assigned = response.assignment.clone().unwrap_or_default().topic_partitions;
        (assigned.iter().map(|topic| topic.partitions.len()).sum::<usize>() == count).then_some(response)
    });
    client.note("it has its partitions", &answer);
    epoch
}

fn described(client: &mut RecordingClient, broker: i32, group: &GroupId) {
    let request = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
    client.request_sorted(broker, 1, &request, |response: &mut ConsumerGroupDescribeResponse| {
        for group in &mut response.groups {
            group.members.sort_by_key(|member| member.member_type);
        }
    });
    client.request(broker, 6, &DescribeGroupsRequest::default().with_groups(vec![group.clone()]));
}

fn there_and_back(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = group(client, "group");
    let metadata = subscribed(client);
    let mut old = alone(client, broker, &group, &metadata);
    let joined = client.request_sorted(broker, 1, &join_new(client, &group, "new"), in_order);
    joins_again(client, broker, &mut old);
    settles(client, broker, &group, "new", joined.member_epoch, 1);
    described(client, broker, &group);
    let topic = client.topic("orders");
    for (generation, version) in [(old.generation, 8), (old.generation, 9), (old.generation + 1, 9)] {
        let request = commit(&group, topic.clone(), vec![partition(0, 5)])
            .with_member_id(old.id.clone())
            .with_generation_id_or_member_epoch(generation);
        client.request(broker, version, &request);
    }
    client.request(broker, 1, &alive(&group, "new", -1));
    joins_again_as_classic(client, broker, &mut old);
    described(client, broker, &group);
}

/// Of a classic group the only member leads: it is told of the members, and brings what it assigns.
fn joins_again_as_classic(client: &mut RecordingClient, broker: i32, member: &mut Member) {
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
    let (group, broker) = group(client, "group");
    let new = client.quiet(broker, 1, &join_new(client, &group, "new"));
    let mut request = join(&group, "");
    request.protocols[0].metadata = subscribed(client);
    request.member_id = client.request(broker, 9, &request).member_id;
    let joined = client.quiet(broker, 9, &request);
    let old = member(&group, &joined, None);
    client.note("joined", &(joined.error_code, joined.leader, joined.members, joined.protocol_name));
    client.until("the new member gives a partition up", |client| {
        let mut beat = alive(&group, "new", new.member_epoch);
        beat.topic_partitions = Some(vec![]);
        let response = client.quiet(broker, 1, &beat);
        (response.error_code != 0 || response.member_epoch > new.member_epoch).then_some(())
    });
    let left = leave(&group, &[(&old.id, None), ("nobody", None)]);
    client.request(broker, 5, &left);
    client.request(broker, 4, &ListGroupsRequest::default().with_states_filter(vec![text("none")]));
}

fn classic_refused(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, broker) = group(client, "group");
    client.quiet(broker, 1, &join_new(client, &group, "new"));
    let mut good = join(&group, "somebody");
    good.protocols[0].metadata = subscribed(client);
    let short = Bytes::from_static(b"\0\x01\0\0\0\0\xff\xff\xff\xff");
    let mut ends_early = good.clone();
    ends_early.protocols[0].metadata = short;
    let requests = [
        good.clone().with_protocol_type(text("connect")),
        good.clone().with_protocols(vec![]),
        good.clone().with_group_instance_id(Some(text("unknown"))),
        good.clone().with_session_timeout_ms(1),
        ends_early,
    ];
    for request in requests {
        client.request(broker, 9, &request);
    }
    let stranger = Member { group: group.clone(), id: text("new"), instance: None, generation: 1 };
    client.request(broker, 5, &sync(&stranger));
    client.request(broker, 4, &heartbeat(&stranger));
    let joined = client.quiet(broker, 9, &good);
    let known = member(&group, &joined, None);
    for generation in [known.generation - 1, known.generation + 1] {
        let other = Member { generation, ..known.clone() };
        client.request(broker, 5, &sync(&other));
        client.request(broker, 4, &heartbeat(&other));
    }
    client.request(broker, 5, &sync(&known).with_protocol_name(Some(text("sticky"))));
    client.request(broker, 5, &sync(&known).with_protocol_type(Some(text("connect"))));
    let mut other = good.clone().with_member_id(text("other"));
    other.protocols[0].name = text("sticky");
    client.request(broker, 9, &other);
}

fn stays_classic(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    // What cannot be read, what ends before its version says, and what another assignor wants its members to know.
    let mut short = subscribed(client).to_vec();
    short[1] = 1;
    for (name, metadata) in [("malformed", Bytes::from_static(b"x")), ("short", short.into())] {
        let (group, broker) = group(client, name);
        let member = alone(client, broker, &group, &metadata);
        client.request(broker, 1, &join_new(client, &group, "new"));
        client.request(broker, 4, &heartbeat(&member));
    }
    let (group, broker) = group(client, "custom");
    let metadata = subscribed(client);
    let mut request = join(&group, "");
    request.protocols[0].metadata = metadata;
    request.member_id = client.quiet(broker, 9, &request).member_id;
    let joined = client.quiet(broker, 9, &request);
    let member = member(&group, &joined, None);
    let mut custom = assigned(client, &[0]).to_vec();
    custom.truncate(custom.len() - 4);
    custom.extend([0, 0, 0, 1, 7]);
    let own =
        SyncGroupRequestAssignment::default().with_member_id(member.id.clone()).with_assignment(Bytes::from(custom));
    client.quiet(broker, 5, &sync(&member).with_assignments(vec![own]));
    client.request(broker, 1, &join_new(client, &group, "new"));
}

fn empty_changes(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = group(client, "group");
    let joined = client.quiet(broker, 1, &join_new(client, &group, "new"));
    assert_eq!(joined.error_code, 0);
    client.quiet(broker, 1, &alive(&group, "new", -1));
    let metadata = subscribed(client);
    let member = alone(client, broker, &group, &metadata);
    client.note("generation", &member.generation);
    described(client, broker, &group);
}

fn static_member(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2], &[2, 1]], &[]);
    let (group, broker) = group(client, "group");
    let instance = Some(text("i"));
    let new = join_new(client, &group, "new").with_instance_id(instance.clone());
    // A busy Kafka lets it in before it has assigned anything, and would begin the classic group with generation 0.
    client.until("it is in", |client| (client.quiet(broker, 1, &new).member_epoch > 0).then_some(()));
    // It comes back with the classic protocol, without a farewell: the group is a classic one at once.
    let mut request = join(&group, "").with_group_instance_id(instance.clone());
    request.protocols[0].metadata = subscribed(client);
    let joined = client.request(broker, 9, &request);
    let old = member(&group, &joined, Some("i"));
    client.request(broker, 5, &sync(&old));
    client.request(broker, 1, &alive(&group, "new", 2).with_instance_id(instance.clone()));
    described(client, broker, &group);
    // And back.
    client.request_sorted(broker, 1, &new.clone().with_member_id(text("newer")), in_order);
    client.request(broker, 4, &heartbeat(&old));
}

fn short_subscription(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    client.create("old", &[&[1, 2]], &[]);
    let (group, broker) = group(client, "group");
    // Version 1 without the partitions that it added.
    let mut short = subscribed(client).to_vec();
    short[1] = 1;
    alone(client, broker, &group, &short.into());
    for topic in ["old", "orders"] {
        client.request(broker, 0, &delete(&group, client.topic(topic), &[0]));
    }
}
