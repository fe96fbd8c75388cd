//! Membership in classic groups: JoinGroup, SyncGroup, Heartbeat and LeaveGroup.

use bytes::Bytes;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    DeleteGroupsRequest, DescribeGroupsRequest, GroupId, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupRequest, SyncGroupRequest,
};
use kafka_protocol::protocol::StrBytes;
use topology_tests::protocol::Connection;

use super::coordinators::coordinator_of;
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("join group: in every version", joined_in_every_version),
    ("join group: invalid requests", invalid_joins),
    ("join group: an unknown member", unknown_member_joins),
    ("join group: inconsistent protocols", inconsistent_protocols),
    ("join group: a member rejoins", member_rejoins),
    ("groups: two members", two_members),
    ("groups: a static member rejoins", static_member_returns),
    ("groups: a static member is fenced", static_member_fenced),
    ("sync group: invalid requests", invalid_syncs),
    ("sync group: a follower before its leader", follower_syncs_first),
    ("heartbeat: invalid requests", invalid_heartbeats),
    ("leave group: in every version", left_in_every_version),
    ("leave group: several members", several_leave),
    ("groups: the wrong coordinator", wrong_coordinator),
];

/// The identity of a classic group's member, which all its requests carry.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) group: GroupId,
    pub(crate) id: StrBytes,
    pub(crate) instance: Option<StrBytes>,
    pub(crate) generation: i32,
}

/// Returns a group id with the scenario's prefix, and its coordinator, once that is ready.
pub(crate) fn group(client: &mut RecordingClient, name: &str) -> (GroupId, i32) {
    let group = GroupId(text(&client.name(name)));
    let broker = coordinator_of(client, &group.0, 0);
    let probe = HeartbeatRequest::default().with_group_id(group.clone()).with_member_id(text("nobody"));
    client.until("the coordinator has loaded the group", |client| {
        (client.unrecorded(broker, 4, &probe).error_code == 25).then_some(())
    });
    (group, broker)
}

pub(crate) fn subscription(topics: &[StrBytes]) -> Bytes {
    let mut out = vec![0, 0];
    out.extend(i32::try_from(topics.len()).expect("few topics").to_be_bytes());
    for topic in topics {
        out.extend(i16::try_from(topic.len()).expect("names are short").to_be_bytes());
        out.extend(topic.as_bytes());
    }
    out.extend((-1_i32).to_be_bytes());
    out.into()
}

fn protocol(name: &str, metadata: Bytes) -> JoinGroupRequestProtocol {
    JoinGroupRequestProtocol::default().with_name(text(name)).with_metadata(metadata)
}

pub(crate) fn join(group: &GroupId, member: &str) -> JoinGroupRequest {
    JoinGroupRequest::default()
        .with_group_id(group.clone())
        .with_session_timeout_ms(10_000)
        .with_rebalance_timeout_ms(10_000)
        .with_member_id(text(member))
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![protocol("range", subscription(&[]))])
}

pub(crate) fn sync(member: &Member) -> SyncGroupRequest {
    SyncGroupRequest::default()
        .with_group_id(member.group.clone())
        .with_generation_id(member.generation)
        .with_member_id(member.id.clone())
        .with_group_instance_id(member.instance.clone())
        .with_protocol_type(Some(text("consumer")))
        .with_protocol_name(Some(text("range")))
}

pub(crate) fn assignment(member: &StrBytes, bytes: &'static [u8]) -> SyncGroupRequestAssignment {
    SyncGroupRequestAssignment::default().with_member_id(member.clone()).with_assignment(Bytes::from_static(bytes))
}

pub(crate) fn heartbeat(member: &Member) -> HeartbeatRequest {
    HeartbeatRequest::default()
        .with_group_id(member.group.clone())
        .with_generation_id(member.generation)
        .with_member_id(member.id.clone())
        .with_group_instance_id(member.instance.clone())
}

pub(crate) fn leave(group: &GroupId, members: &[(&str, Option<&str>)]) -> LeaveGroupRequest {
    let identity = |(id, instance): &(&str, Option<&str>)| {
        MemberIdentity::default().with_member_id(text(id)).with_group_instance_id(instance.map(text))
    };
    LeaveGroupRequest::default().with_group_id(group.clone()).with_members(members.iter().map(identity).collect())
}

/// Joins an empty group as its only member and syncs, which makes the group stable.
pub(crate) fn join_alone(client: &mut RecordingClient, broker: i32, group: &GroupId, topics: &[StrBytes]) -> Member {
    let mut request = join(group, "");
    request.protocols[0].metadata = subscription(topics);
    request.member_id = client.unrecorded(broker, 9, &request).member_id;
    let joined = client.unrecorded(broker, 9, &request);
    assert_eq!(joined.error_code, 0, "the only member joins");
    let member = member(group, &joined, None);
    let request = sync(&member).with_assignments(vec![assignment(&member.id, b"all")]);
    assert_eq!(client.unrecorded(broker, 5, &request).error_code, 0, "the only member syncs");
    member
}

pub(crate) fn member(group: &GroupId, joined: &JoinGroupResponse, instance: Option<&str>) -> Member {
    Member {
        group: group.clone(),
        id: joined.member_id.clone(),
        instance: instance.map(text),
        generation: joined.generation_id,
    }
}

/// Receives a JoinGroup response on a separate connection, and records it with its members sorted.
fn receive_join(client: &mut RecordingClient, about: &str, connection: &mut Connection) -> JoinGroupResponse {
    let mut response = connection.receive::<JoinGroupRequest>(9).expect("the broker responds");
    sort_members(&mut response);
    client.record(about, &response);
    response
}

fn sort_members(response: &mut JoinGroupResponse) {
    response.members.sort_by_key(|member| member.metadata.clone());
}

fn joined_in_every_version(client: &mut RecordingClient) {
    for version in 0..=9 {
        let (group, broker) = group(client, &format!("group-{version}"));
        let mut request = join(&group, "");
        let mut response = client.request(broker, version, &request);
        if response.error_code == 79 {
            request.member_id = response.member_id;
            response = client.request(broker, version, &request);
        }
        let member = member(&group, &response, None);
        let mut request = sync(&member).with_assignments(vec![assignment(&member.id, b"all")]);
        if version < 5 {
            (request.protocol_type, request.protocol_name) = (None, None);
        }
        client.request(broker, version.min(5), &request);
        client.request(broker, version.min(4), &heartbeat(&member));
    }
}

fn invalid_joins(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    for timeout in [0, -1, 5999, 1_800_001] {
        client.request(broker, 9, &join(&group, "").with_session_timeout_ms(timeout));
    }
    client.request(broker, 9, &join(&group, "").with_protocols(vec![]));
    client.request(broker, 9, &join(&group, "").with_protocol_type(text("")));
    client.request(broker, 9, &join(&group, "").with_rebalance_timeout_ms(-1));
    client.request(1, 9, &join(&GroupId(text("")), ""));
    client.request(broker, 9, &join(&group, "").with_group_instance_id(Some(text("not a/name"))));
    client.request(broker, 9, &join(&group, "").with_group_instance_id(Some(text(""))));
}

fn unknown_member_joins(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    client.request(broker, 9, &join(&group, "nobody"));
    client.request(broker, 3, &join(&group, "nobody"));
    join_alone(client, broker, &group, &[]);
    client.request(broker, 9, &join(&group, "nobody"));
    client.request(broker, 9, &join(&group, "nobody").with_group_instance_id(Some(text("nothing"))));
}

fn inconsistent_protocols(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let only = join_alone(client, broker, &group, &[]);
    client.request(broker, 9, &join(&group, "").with_protocol_type(text("connect")));
    client.request(broker, 9, &join(&group, "").with_protocols(vec![protocol("sticky", Bytes::new())]));
    client.request(broker, 9, &join(&group, &only.id).with_protocol_type(text("connect")));
    client.request(broker, 9, &join(&group, &only.id).with_protocols(vec![]));
    client.request(broker, 4, &heartbeat(&only));
}

fn member_rejoins(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let only = join_alone(client, broker, &group, &[]);
    // A rejoin of the leader starts a new generation, and so does changed metadata.
    client.request(broker, 9, &join(&group, &only.id));
    client.request(broker, 9, &join(&group, &only.id));
    let both = vec![protocol("sticky", Bytes::new()), protocol("range", Bytes::new())];
    let response = client.request(broker, 9, &join(&group, &only.id).with_protocols(both));
    client.request(broker, 4, &heartbeat(&member(&group, &response, None)));
    client.request(broker, 4, &heartbeat(&only));
}

/// Sends the `JoinGroup` of a second member on a new connection, and waits until the group rebalances.
fn start_second_join(client: &mut RecordingClient, broker: i32, first: &Member) -> Connection {
    let mut other = client.connect(broker);
    let mut request = join(&first.group, "").with_protocols(vec![protocol("range", subscription(&[text("b")]))]);
    request.member_id = other.request(9, &request).expect("the broker responds").member_id;
    other.send(9, &request);
    client.until("the group rebalances", |client| {
        (client.unrecorded(broker, 4, &heartbeat(first)).error_code == 27).then_some(())
    });
    other
}

fn two_members(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let mut first = join_alone(client, broker, &group, &[]);
    let mut other = start_second_join(client, broker, &first);
    client.request(broker, 4, &heartbeat(&first));
    client.request(broker, 5, &sync(&first));
    let response = client.request_sorted(broker, 9, &join(&group, &first.id), sort_members);
    first.generation = response.generation_id;
    let second = member(&group, &receive_join(client, "the second", &mut other), None);
    client.request(broker, 4, &heartbeat(&first));
    other.send(5, &sync(&second));
    let both = vec![assignment(&first.id, b"one"), assignment(&second.id, b"two")];
    client.request(broker, 5, &sync(&first).with_assignments(both));
    client.record("the second", &other.receive::<SyncGroupRequest>(5));
    client.request(broker, 5, &sync(&second));
    client.request(broker, 4, &heartbeat(&second));
    client.request(broker, 5, &leave(&group, &[(&second.id, None)]));
    client.request(broker, 4, &heartbeat(&first));
    client.request(broker, 4, &heartbeat(&second));
    client.request(broker, 9, &join(&group, &first.id));
}

fn static_member_returns(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let request = join(&group, "").with_group_instance_id(Some(text("one")));
    let first = client.request(broker, 5, &request);
    let first = member(&group, &first, Some("one"));
    let assigned = vec![assignment(&first.id, b"all")];
    client.request(broker, 5, &sync(&first).with_assignments(assigned));
    for version in [5, 8, 9] {
        let again = client.request(broker, version, &request);
        let again = member(&group, &again, Some("one"));
        client.request(broker, 5, &sync(&again));
    }
    client.request(broker, 5, &sync(&first));
    client.request(broker, 4, &heartbeat(&first));
    // A change of the protocols forces a rebalance.
    let changed = request.clone().with_protocols(vec![protocol("range", subscription(&[text("new")]))]);
    client.request(broker, 9, &changed);
}

fn static_member_fenced(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let request = join(&group, "").with_group_instance_id(Some(text("one")));
    let old = member(&group, &client.unrecorded(broker, 9, &request), Some("one"));
    let assigned = vec![assignment(&old.id, b"all")];
    client.unrecorded(broker, 5, &sync(&old).with_assignments(assigned));
    let new = member(&group, &client.unrecorded(broker, 9, &request), Some("one"));
    client.request(broker, 4, &heartbeat(&old));
    client.request(broker, 5, &sync(&old));
    client.request(broker, 9, &request.clone().with_member_id(old.id.clone()));
    client.request(broker, 5, &leave(&group, &[(&old.id, Some("one"))]));
    let without = Member { instance: None, ..old };
    client.request(broker, 4, &heartbeat(&without));
    client.request(broker, 4, &heartbeat(&Member { instance: None, ..new.clone() }));
    client.request(broker, 4, &heartbeat(&Member { instance: Some(text("two")), ..new.clone() }));
    client.request(broker, 4, &heartbeat(&new));
    client.request(broker, 5, &leave(&group, &[("", Some("one"))]));
    client.request(broker, 4, &heartbeat(&new));
}

fn invalid_syncs(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let unknown = Member { group: group.clone(), id: text("nobody"), instance: None, generation: 1 };
    client.request(broker, 5, &sync(&unknown));
    let only = join_alone(client, broker, &group, &[]);
    client.request(broker, 5, &sync(&unknown));
    for generation in [0, 2, -1] {
        client.request(broker, 5, &sync(&Member { generation, ..only.clone() }));
    }
    client.request(broker, 5, &sync(&only).with_protocol_type(Some(text("connect"))));
    client.request(broker, 5, &sync(&only).with_protocol_name(Some(text("sticky"))));
    client.request(broker, 5, &sync(&only).with_protocol_name(None));
    client.request(broker, 5, &sync(&only).with_group_instance_id(Some(text("one"))));
    client.request(broker, 5, &sync(&only).with_group_id(GroupId(text(""))));
    client.request(broker, 5, &sync(&only));
}

fn follower_syncs_first(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let mut first = join_alone(client, broker, &group, &[]);
    let mut other = start_second_join(client, broker, &first);
    first.generation = client.unrecorded(broker, 9, &join(&group, &first.id)).generation_id;
    let second = member(&group, &receive_join(client, "the second", &mut other), None);
    // If the leader leaves while other members wait for its assignment, they have to rejoin.
    other.send(5, &sync(&second));
    client.request(broker, 5, &leave(&group, &[(&first.id, None)]));
    client.record("the second", &other.receive::<SyncGroupRequest>(5));
    client.record("the second", &other.request(4, &heartbeat(&second)));
}

fn invalid_heartbeats(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let unknown = Member { group: group.clone(), id: text("nobody"), instance: None, generation: 1 };
    client.request(broker, 4, &heartbeat(&unknown));
    let only = join_alone(client, broker, &group, &[]);
    client.request(broker, 4, &heartbeat(&unknown));
    for generation in [0, 2, -1] {
        client.request(broker, 4, &heartbeat(&Member { generation, ..only.clone() }));
    }
    client.request(broker, 4, &heartbeat(&Member { instance: Some(text("one")), ..only.clone() }));
    client.request(broker, 4, &heartbeat(&Member { id: text(""), ..only.clone() }));
    client.request(broker, 4, &heartbeat(&Member { group: GroupId(text("")), ..only.clone() }));
    for version in 0..=4 {
        client.request(broker, version, &heartbeat(&only));
    }
}

fn left_in_every_version(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    for version in 0..=5 {
        for id in [text("nobody"), join_alone(client, broker, &group, &[]).id] {
            let request = match version {
                0..=2 => LeaveGroupRequest::default().with_group_id(group.clone()).with_member_id(id),
                _ => leave(&group, &[(&id, None)]),
            };
            client.request(broker, version, &request);
        }
    }
    let nowhere = GroupId(text(&client.name("nowhere")));
    let broker = coordinator_of(client, &nowhere.0, 0);
    client.request(broker, 5, &leave(&nowhere, &[("nobody", None)]));
    client.request(broker, 2, &LeaveGroupRequest::default().with_group_id(nowhere).with_member_id(text("nobody")));
    client.request(broker, 5, &leave(&GroupId(text("")), &[("nobody", None)]));
}

fn several_leave(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let one = client.unrecorded(broker, 9, &join(&group, "").with_group_instance_id(Some(text("one"))));
    let one = member(&group, &one, Some("one"));
    let pending = client.unrecorded(broker, 9, &join(&group, "")).member_id;
    let request = [
        ("nobody", None),
        ("nobody", Some("one")),
        ("", Some("two")),
        (&*pending, None),
        ("", Some("one")),
        (&*one.id, None),
        ("", None),
    ];
    client.request(broker, 5, &leave(&group, &request));
    client.request(broker, 5, &leave(&group, &[]));
    client.request(broker, 4, &heartbeat(&one));
}

fn wrong_coordinator(client: &mut RecordingClient) {
    let (group, broker) = group(client, "group");
    let only = join_alone(client, broker, &group, &[]);
    let other = broker % 3 + 1;
    client.request(other, 9, &join(&group, ""));
    client.request(other, 5, &sync(&only));
    client.request(other, 4, &heartbeat(&only));
    client.request(other, 5, &leave(&group, &[(&only.id, None)]));
    client.request(
        other,
        2,
        &LeaveGroupRequest::default().with_group_id(group.clone()).with_member_id(only.id.clone()),
    );
    client.request(other, 6, &DescribeGroupsRequest::default().with_groups(vec![group.clone()]));
    client.request(other, 2, &DeleteGroupsRequest::default().with_groups_names(vec![group.clone()]));
    super::offsets::at_the_wrong_broker(client, other, &group);
}
