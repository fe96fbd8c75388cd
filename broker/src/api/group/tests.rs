//! Tests the group coordinator with requests to an in-memory state machine, including restarts.

mod migration;
mod simulated_consumers;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, DescribeGroupsRequest, FindCoordinatorRequest, GroupId,
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, ListGroupsRequest, OffsetCommitRequest, OffsetFetchRequest,
    RequestKind, ResponseKind, SyncGroupRequest, TopicName,
};
use uuid::Uuid;

use super::consumer::group::{ClassicMember, Member};
use super::records::{Entry, classic as classic_record, consumer as consumer_record, offset as offset_record};
use super::{Group, Groups, Kind, offsets, store};
use crate::api::controller::coordinator::{CoordinatorKind, known_partition, partition_of};
use crate::api::machine::dispatch::Request;
use crate::api::machine::{ConnectionId, Machine, Outcome, RequestId};
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::protocol::{Timestamp, text};
use crate::storage::config::Settings;
use crate::storage::metadata::TopicPartition;
use crate::storage::metadata::change::Change;

const TOPIC: Uuid = Uuid::from_u128(7);
const DAY: i64 = 86_400_000;

/// A cluster with three brokers, a topic with two partitions, and `__consumer_offsets`.
struct World {
    machine: Machine,
    now: Timestamp,
    request_ids: u64,
}

fn group(id: &str) -> GroupId {
    GroupId(text(id))
}

impl World {
    fn new() -> Self {
        Self::with(&[])
    }

    fn with(configs: &[(&str, &str)]) -> Self {
        let now = 1_000_000;
        let configs = [("group.initial.rebalance.delay.ms", "0")].iter().chain(configs);
        let configs = configs.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let settings = Settings { configs, ..Settings::default() };
        let mut machine = Machine::in_memory(settings, 3, now);
        let created = Change::TopicCreated { id: TOPIC, name: "t".to_owned(), partitions: vec![vec![1], vec![2]] };
        machine.commit(vec![created]).expect("in-memory writes succeed");
        partition_of(&mut machine, CoordinatorKind::Group, "any").expect("in-memory writes succeed");
        machine.recover();
        Self { machine, now, request_ids: 0 }
    }

    fn key(&self, id: &str) -> TopicPartition {
        known_partition(&self.machine, CoordinatorKind::Group, id).expect("the topic exists")
    }

    fn coordinator(&self, id: &str) -> i32 {
        self.machine.metadata.partition(self.key(id)).expect("the topic exists").leader
    }

    fn outcome(&mut self, broker: i32, version: i16, body: RequestKind) -> Outcome {
        self.request_ids += 1;
        let mut connection =
            self.machine.connected(ConnectionId(1), broker, "PLAINTEXT", IpAddr::V4(Ipv4Addr::LOCALHOST));
        let request = Request { id: RequestId(self.request_ids), version, client_id: "client".to_owned(), body };
        self.machine.handle(self.now, &mut connection, request)
    }

    fn call(&mut self, id: &str, version: i16, body: RequestKind) -> ResponseKind {
        self.outcome(self.coordinator(id), version, body).unwrap_reply()
    }

    fn commit(&mut self, id: &str, partition: i32, offset: i64) -> i16 {
        let committed =
            OffsetCommitRequestPartition::default().with_partition_index(partition).with_committed_offset(offset);
        let topic =
            OffsetCommitRequestTopic::default().with_name(TopicName(text("t"))).with_partitions(vec![committed]);
        let request = OffsetCommitRequest::default()
            .with_group_id(group(id))
            .with_topics(vec![topic])
            .with_generation_id_or_member_epoch(-1);
        match self.call(id, 8, request.into()) {
            ResponseKind::OffsetCommit(response) => response.topics[0].partitions[0].error_code,
            other => panic!("wrong response type: {other:?}"),
        }
    }

    /// Returns the committed offset of a partition, and the error code.
    fn fetch(&mut self, id: &str, partition: i32, require_stable: bool) -> (i64, i16) {
        let topic =
            OffsetFetchRequestTopics::default().with_name(TopicName(text("t"))).with_partition_indexes(vec![partition]);
        let requested = OffsetFetchRequestGroup::default().with_group_id(group(id)).with_topics(Some(vec![topic]));
        let request = OffsetFetchRequest::default().with_groups(vec![requested]).with_require_stable(require_stable);
        match self.call(id, 8, request.into()) {
            ResponseKind::OffsetFetch(response) => {
                let found = &response.groups[0].topics[0].partitions[0];
                (found.committed_offset, found.error_code)
            }
            other => panic!("wrong response type: {other:?}"),
        }
    }

    fn join(&mut self, id: &str) -> String {
        self.join_with(id, b"x")
    }

    /// Joins a member with this encoded subscription.
    fn join_with(&mut self, id: &str, subscription: &'static [u8]) -> String {
        let response = self.joined(id, subscription);
        assert_eq!(response.error_code, 0);
        response.member_id.to_string()
    }

    /// Tries to join a new member that subscribes to `t`, and returns the error code.
    fn try_join(&mut self, id: &str) -> i16 {
        self.joined(id, b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff").error_code
    }

    fn joined(&mut self, id: &str, subscription: &'static [u8]) -> JoinGroupResponse {
        let protocol = JoinGroupRequestProtocol::default()
            .with_name(text("range"))
            .with_metadata(Bytes::from_static(subscription));
        let request = JoinGroupRequest::default()
            .with_group_id(group(id))
            .with_session_timeout_ms(10_000)
            .with_rebalance_timeout_ms(10_000)
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![protocol]);
        match self.call(id, 3, request.into()) {
            ResponseKind::JoinGroup(response) => response,
            other => panic!("wrong response type: {other:?}"),
        }
    }

    fn sync(&mut self, id: &str, member: &str) -> Bytes {
        let assigned = SyncGroupRequestAssignment::default()
            .with_member_id(text(member))
            .with_assignment(Bytes::from_static(b"everything"));
        let request = SyncGroupRequest::default()
            .with_group_id(group(id))
            .with_generation_id(1)
            .with_member_id(text(member))
            .with_assignments(vec![assigned]);
        match self.call(id, 3, request.into()) {
            ResponseKind::SyncGroup(response) => response.assignment,
            other => panic!("wrong response type: {other:?}"),
        }
    }

    fn heartbeat(&mut self, id: &str, member: &str, generation: i32) -> i16 {
        let request = HeartbeatRequest::default()
            .with_group_id(group(id))
            .with_member_id(text(member))
            .with_generation_id(generation);
        match self.call(id, 3, request.into()) {
            ResponseKind::Heartbeat(response) => response.error_code,
            other => panic!("wrong response type: {other:?}"),
        }
    }

    fn beat(&mut self, id: &str, epoch: i32) -> (i16, i32) {
        let joins = epoch == 0;
        let request = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(group(id))
            .with_member_id(text("m"))
            .with_member_epoch(epoch)
            .with_rebalance_timeout_ms(if joins { 1000 } else { -1 })
            .with_subscribed_topic_names(joins.then(|| vec![TopicName(text("t"))]))
            .with_topic_partitions(joins.then(Vec::new));
        match self.call(id, 1, request.into()) {
            ResponseKind::ConsumerGroupHeartbeat(response) => (response.error_code, response.member_epoch),
            other => panic!("wrong response type: {other:?}"),
        }
    }

    fn delete(&mut self, id: &str) -> i16 {
        let request = DeleteGroupsRequest::default().with_groups_names(vec![group(id)]);
        match self.call(id, 2, request.into()) {
            ResponseKind::DeleteGroups(response) => response.results[0].error_code,
            other => panic!("wrong response type: {other:?}"),
        }
    }

    fn pass(&mut self, milliseconds: i64) {
        self.now += milliseconds;
        self.machine.tick(self.now);
    }

    /// Simulates a crash: discards all groups, and reloads them from the logs.
    fn restart(&mut self) {
        self.machine.groups = Groups::default();
        super::recover(&mut self.machine);
    }

    fn commit_in_transaction(&mut self, id: &str, offset: i64) {
        let key = self.key(id);
        let committed = offsets::Committed { offset, timestamp: self.now, ..offsets::Committed::default() };
        let entry = Entry { key: offset_record::key(id, "t", 0), value: Some(offset_record::value(&committed)) };
        store::append_transactional(&mut self.machine, key, &[entry], (77, 0)).expect("in-memory writes succeed");
    }

    fn mark(&mut self, id: &str, commit: bool) {
        let (key, mut marker) = (self.key(id), BatchBuilder::control(77, 0));
        let (kind, value) = ([0, 0, 0, u8::from(commit)], [0_u8; 6]);
        marker.push(&NewRecord { timestamp: self.now, key: Some(&kind), value: Some(&value), headers: Vec::new() });
        let log = self.machine.logs.get_mut(key).expect("the topic exists");
        log.append(&marker.finish(), 0).expect("in-memory writes succeed");
    }
}

#[test]
fn committed_offset_survives_a_restart() {
    let mut world = World::new();
    assert_eq!(world.fetch("g", 0, false), (-1, 0));
    assert_eq!(world.commit("g", 0, 5), 0);
    assert_eq!(world.commit("g", 0, 6), 0);
    assert_eq!(world.commit("g", 9, 6), ResponseError::UnknownTopicOrPartition.code());
    world.restart();
    assert_eq!(world.fetch("g", 0, false), (6, 0));
}

#[test]
fn classic_group_survives_a_restart_with_new_session_timeouts() {
    let mut world = World::new();
    let member = world.join("g");
    assert_eq!(world.sync("g", &member), "everything");
    world.restart();
    assert_eq!(world.heartbeat("g", &member, 1), 0);
    assert_eq!(world.heartbeat("g", &member, 2), ResponseError::IllegalGeneration.code());
    assert_eq!(world.sync("g", &member), "everything");
    world.pass(9_999);
    assert_eq!(world.heartbeat("g", &member, 1), 0);
    world.pass(10_000);
    assert_eq!(world.heartbeat("g", &member, 1), ResponseError::UnknownMemberId.code());
}

#[test]
fn consumer_group_survives_a_restart() {
    let mut world = World::new();
    assert_eq!(world.beat("g", 0), (0, 2));
    world.restart();
    assert_eq!(world.beat("g", 2), (0, 2));
    world.pass(45_000);
    assert_eq!(world.beat("g", 2).0, ResponseError::UnknownMemberId.code());
}

#[test]
fn other_brokers_return_not_coordinator() {
    let mut world = World::new();
    let other = world.coordinator("g") % 3 + 1;
    let request = HeartbeatRequest::default().with_group_id(group("g")).with_member_id(text("m"));
    let Outcome::Reply(reply) = world.outcome(other, 3, request.into()) else { panic!("the request was parked") };
    let ResponseKind::Heartbeat(response) = *reply else { panic!("wrong response type") };
    assert_eq!(response.error_code, ResponseError::NotCoordinator.code());
}

#[test]
fn parked_request_fails_when_the_coordinator_moves() {
    let mut world = World::new();
    let member = world.join("g");
    world.sync("g", &member);
    let request = JoinGroupRequest::default()
        .with_group_id(group("g"))
        .with_session_timeout_ms(10_000)
        .with_rebalance_timeout_ms(10_000)
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![JoinGroupRequestProtocol::default().with_name(text("range"))]);
    assert!(matches!(world.outcome(world.coordinator("g"), 3, request.into()), Outcome::Parked));
    world.machine.take_effects();
    let partition = world.key("g").partition;
    super::coordinators_moved(&mut world.machine, &[partition]);
    let effects = format!("{:?}", world.machine.take_effects());
    assert!(effects.contains("error_code: 16"), "{effects}");
    assert_eq!(world.heartbeat("g", &member, 1), 0, "the persisted generation is still valid");
}

#[test]
fn transactional_offsets_become_visible_on_commit() {
    for (commit, offset) in [(true, 9), (false, 5)] {
        let mut world = World::new();
        world.commit("g", 0, 5);
        world.commit_in_transaction("g", 9);
        world.restart();
        assert_eq!(world.fetch("g", 0, false), (5, 0));
        assert_eq!(world.fetch("g", 0, true), (-1, ResponseError::UnstableOffsetCommit.code()));
        world.mark("g", commit);
        world.restart();
        assert_eq!(world.fetch("g", 0, true), (offset, 0));
    }
}

#[test]
fn later_offset_commit_wins_over_an_older_pending_transactional_offset() {
    let mut world = World::new();
    world.commit_in_transaction("g", 9);
    world.restart();
    world.commit("g", 0, 11);
    let partition = world.key("g").partition;
    super::transaction_ended(&mut world.machine, 77, partition, true);
    assert_eq!(world.fetch("g", 0, true), (11, 0));
}

#[test]
fn offsets_of_a_deleted_topic_are_deleted_permanently() {
    let mut world = World::new();
    world.commit("g", 0, 5);
    world
        .machine
        .commit(vec![Change::TopicDeleted { id: TOPIC, name: "t".to_owned() }])
        .expect("in-memory writes succeed");
    assert_eq!(world.fetch("g", 0, false), (-1, 0));
    world.restart();
    assert_eq!(world.fetch("g", 0, false), (-1, 0));
}

#[test]
fn old_offsets_expire_with_their_group() {
    let mut world = World::new();
    world.commit("g", 0, 5);
    world.pass(600_000);
    world.pass(7 * DAY - 600_001);
    assert_eq!(world.fetch("g", 0, false), (5, 0));
    world.pass(600_001);
    assert_eq!(world.fetch("g", 0, false), (-1, 0));
    assert_eq!(world.delete("g"), ResponseError::GroupIdNotFound.code());
    world.restart();
    assert!(world.machine.groups.all.is_empty());
}

#[test]
fn offset_retention_starts_when_the_last_member_leaves() {
    let group = |since, committed| {
        let mut classic = super::ClassicGroup::new(since);
        classic.protocol_type = Some("consumer".to_owned());
        let committed = offsets::Committed { timestamp: committed, ..offsets::Committed::default() };
        let offsets = BTreeMap::from([(("t".to_owned(), 0), committed)]);
        Group { kind: Kind::Classic(Box::new(classic)), offsets }
    };
    assert_eq!(offsets::expire::expired(&group(1000, 0), 10_500, 10_000).len(), 0);
    assert_eq!(offsets::expire::expired(&group(500, 0), 10_500, 10_000).len(), 1);
}

#[test]
fn only_an_empty_group_can_be_deleted() {
    let mut world = World::new();
    assert_eq!(world.delete("g"), ResponseError::GroupIdNotFound.code());
    world.commit("empty", 0, 5);
    assert_eq!(world.delete("empty"), 0);
    let member = world.join("g");
    world.sync("g", &member);
    assert_eq!(world.delete("g"), ResponseError::NonEmptyGroup.code());
    world.restart();
    assert_eq!(world.machine.groups.all.keys().collect::<Vec<_>>(), ["g"]);
}

#[test]
fn empty_group_adopts_the_protocol_of_a_new_member_and_keeps_its_offsets() {
    let mut world = World::new();
    world.commit("g", 0, 5);
    assert_eq!(world.beat("g", 0), (0, 2));
    world.restart();
    assert_eq!(world.fetch("g", 0, false), (5, 0));
    assert_eq!(world.beat("g", -1), (0, -1));
    world.join("g");
    assert!(matches!(world.machine.groups.kind("g"), Some(Kind::Classic(_))));
    world.restart();
    assert_eq!(world.fetch("g", 0, false), (5, 0));
}

#[test]
fn offsets_of_unsubscribed_topics_can_be_deleted_even_with_a_truncated_subscription() {
    let mut world = World::new();
    // Some clients declare version 1 but omit its new fields. This member subscribes to `u`.
    let member = world.join_with("g", b"\0\x01\0\0\0\x01\0\x01u\0\0\0\0");
    world.sync("g", &member);
    let kind = world.machine.groups.kind("g").expect("the group exists");
    assert_eq!((kind.is_subscribed("t"), kind.is_subscribed("u")), (false, true));
}

#[test]
fn broker_lists_and_describes_the_groups_that_it_coordinates() {
    let mut world = World::new();
    let member = world.join("g");
    world.sync("g", &member);
    let request = ListGroupsRequest::default().with_states_filter(vec![text("STABLE")]);
    let ResponseKind::ListGroups(listed) = world.call("g", 5, request.into()) else { panic!("wrong response type") };
    assert_eq!((listed.groups.len(), listed.groups[0].group_type.as_str()), (1, "classic"));
    let request = DescribeGroupsRequest::default().with_groups(vec![group("g")]);
    let ResponseKind::DescribeGroups(response) = world.call("g", 6, request.into()) else {
        panic!("wrong response type")
    };
    let response = &response.groups[0];
    assert_eq!((response.group_state.as_str(), response.protocol_data.as_str()), ("Stable", "range"));
    assert_eq!(response.members[0].client_host.as_str(), "/127.0.0.1");
    assert_eq!(response.members[0].member_assignment, "everything");
}

#[test]
fn internal_topic_is_created_with_kafkas_configs() {
    let mut world = World::new();
    let request = FindCoordinatorRequest::default().with_key_type(1).with_coordinator_keys(vec![text("x")]);
    world.call("g", 6, request.into());
    let config = |name: &str, key: &str| world.machine.metadata.config(2, name, key).map(ToOwned::to_owned);
    assert_eq!(config("__transaction_state", "cleanup.policy").as_deref(), Some("compact"));
    assert_eq!(config("__transaction_state", "min.insync.replicas").as_deref(), Some("2"));
    assert_eq!(config("__consumer_offsets", "compression.type").as_deref(), Some("producer"));
    assert_eq!(config("__consumer_offsets", "segment.bytes").as_deref(), Some("104857600"));
}

#[test]
fn offset_record_has_kafkas_format() {
    let committed = offsets::Committed {
        offset: 5,
        leader_epoch: 2,
        metadata: "m".to_owned(),
        timestamp: 9,
        topic: TOPIC,
        ..offsets::Committed::default()
    };
    let value = offset_record::value(&committed);
    assert_eq!(value[..2], [0, 4]);
    assert_eq!(offset_record::read_value(&value), Some(committed));
    let old = [&[0, 1][..], &5_i64.to_be_bytes(), &[0, 1, b'm'], &9_i64.to_be_bytes(), &20_i64.to_be_bytes()].concat();
    assert_eq!(offset_record::read_value(&old).and_then(|old| old.expires), Some(20));
    assert_eq!(offset_record::read_key(&offset_record::key("g", "t", 3)), Some(("g".to_owned(), "t".to_owned(), 3)));
    assert_eq!(classic_record::read_key(&classic_record::key("g")).as_deref(), Some("g"));
}

#[test]
fn member_record_has_kafkas_format_for_both_protocols() {
    let declared = b"\0\0\0\x03az\x02c\x03/h\x02\x02t\x01\0\0\xea\x60\0";
    let new = b"\x01\0\x01\0";
    let classic = b"\x01\0\x12\x01\0\0\x27\x10\x02\x06range\x04\0\x01\x02\0\0";
    let range = ("range".to_owned(), Bytes::from_static(&[0, 1, 2]));
    let protocols = ClassicMember { session_timeout: 10_000, protocols: vec![range] };
    for (encoded, classic_metadata) in [(&new[..], None), (&classic[..], Some(protocols))] {
        let member = Member {
            id: "m".to_owned(),
            rack: Some("az".to_owned()),
            client_id: "c".to_owned(),
            client_host: "/h".to_owned(),
            topics: ["t".to_owned()].into(),
            regex: Some(String::new()),
            rebalance_timeout: 60_000,
            classic: classic_metadata,
            ..Member::default()
        };
        let mut after = super::ConsumerGroup::default();
        after.members.insert("m".to_owned(), member.clone());
        let entry = consumer_record::changes("g", &super::ConsumerGroup::default(), &after).remove(0);
        assert_eq!(entry.value.as_deref(), Some(&[&declared[..], encoded].concat()[..]));
        let read = consumer_record::read(&entry.key, entry.value.as_deref());
        assert_eq!(read, Some(("g".to_owned(), consumer_record::Change::Member(Box::new(member)))));
    }
    // Earlier releases, which had no classic members in consumer groups, wrote no tagged fields.
    let key = [&[0, 5, 0, 1, b'g', 0, 1, b'm'][..]].concat();
    let Some((_, consumer_record::Change::Member(old))) =
        consumer_record::read(&key, Some(&[&declared[..], b"\0"].concat()))
    else {
        panic!("the record does not decode")
    };
    assert_eq!(old.classic, None);
}
