//! Tests the state machine of one consumer group in simulated time.

mod property;

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::group::{ConsumerGroup, LEAVE, MemberState, STATIC_LEAVE, State, StepContext};
use super::heartbeat::{Heartbeat, HeartbeatResult};
use crate::api::group::assign::{Assignor, Partitions};
use crate::api::group::classic::group::Waiter;
use crate::api::group::classic::join::Join;
use crate::api::group::offsets::commit::Committer;
use crate::api::group::records::consumer as record;
use crate::api::machine::RequestId;
use crate::protocol::Timestamp;
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::change::Change;
use crate::storage::metadata::{Metadata, TopicPartition};

const SESSION: i64 = 45_000;
const REBALANCE: i64 = 60_000;

/// A group with a manual clock and cluster metadata.
struct World {
    group: ConsumerGroup,
    metadata: Metadata,
    now: Timestamp,
    interval: i64,
    max_size: usize,
    assignors: Vec<Assignor>,
    /// A copy of the group that is rebuilt from its records.
    replayed: ConsumerGroup,
}

impl World {
    fn new(partitions: usize) -> Self {
        let mut world = Self {
            group: ConsumerGroup::default(),
            metadata: Metadata::default(),
            now: 1000,
            interval: 0,
            max_size: 100,
            assignors: vec![Assignor::Uniform, Assignor::Range],
            replayed: ConsumerGroup::default(),
        };
        world.create("t", 1, partitions);
        world
    }

    fn create(&mut self, name: &str, id: u128, partitions: usize) {
        let partitions = vec![vec![1]; partitions];
        self.metadata.apply(&Change::TopicCreated { id: Uuid::from_u128(id), name: name.to_owned(), partitions });
    }

    fn step<R>(&mut self, act: impl FnOnce(&mut ConsumerGroup, &StepContext<'_>) -> R) -> R {
        let context = StepContext {
            now: self.now,
            metadata: &self.metadata,
            session_timeout: SESSION,
            assignment_interval: self.interval,
            max_size: self.max_size,
            assignors: &self.assignors,
        };
        let before = self.group.clone();
        let out = act(&mut self.group, &context);
        for entry in record::changes("g", &before, &self.group) {
            let (_, change) = record::read(&entry.key, entry.value.as_deref()).expect("the record decodes");
            record::apply(&mut self.replayed, change);
        }
        out
    }

    fn joining(member: &str) -> Heartbeat {
        Heartbeat {
            group: "g".to_owned(),
            member: member.to_owned(),
            rebalance_timeout: Some(REBALANCE),
            topics: Some(BTreeSet::from(["t".to_owned()])),
            owned: Some(Partitions::new()),
            ..Heartbeat::default()
        }
    }

    fn beat(&mut self, beat: &Heartbeat) -> Result<HeartbeatResult, ApiError> {
        self.step(|group, context| group.beat(beat, context))
    }

    fn join(&mut self, member: &str) -> HeartbeatResult {
        self.beat(&Self::joining(member)).expect("the join succeeds")
    }

    /// Builds a minimal heartbeat, optionally with the owned partitions.
    fn alive(member: &str, epoch: i32, owned: Option<Partitions>) -> Heartbeat {
        Heartbeat { group: "g".to_owned(), member: member.to_owned(), epoch, owned, ..Heartbeat::default() }
    }

    fn keep_alive(&mut self, member: &str, epoch: i32) -> HeartbeatResult {
        self.beat(&Self::alive(member, epoch, None)).expect("the member is known")
    }

    fn leave(&mut self, beat: &Heartbeat) -> Result<HeartbeatResult, ApiError> {
        self.step(|group, context| group.leave(beat, context))
    }

    fn pass(&mut self, milliseconds: i64) {
        let end = self.now + milliseconds;
        while let Some(at) = self.group.deadline().filter(|at| *at <= end) {
            self.now = self.now.max(at);
            self.step(ConsumerGroup::tick);
        }
        self.now = end;
    }
}

fn partitions(indexes: &[i32]) -> Partitions {
    indexes.iter().map(|partition| TopicPartition { topic: Uuid::from_u128(1), partition: *partition }).collect()
}

fn error<T>(response: Result<T, ApiError>) -> Option<ResponseError> {
    response.err().map(|error| error.error)
}

#[test]
fn first_member_gets_all_partitions() {
    let mut world = World::new(3);
    let beat = world.join("a");
    assert_eq!((beat.epoch, beat.assignment), (2, Some(partitions(&[0, 1, 2]))));
    assert_eq!(world.group.state(), State::Stable);
    assert_eq!(world.keep_alive("a", 2).assignment, None, "an unchanged assignment is not resent");
}

#[test]
fn partition_is_revoked_before_it_is_reassigned() {
    let mut world = World::new(2);
    world.join("a");
    let beat = world.join("b");
    assert_eq!((beat.epoch, beat.assignment), (3, Some(Partitions::new())));
    assert_eq!(world.group.state(), State::Reconciling);
    let response = world.keep_alive("a", 2);
    assert_eq!((response.epoch, response.assignment), (2, Some(partitions(&[0]))));
    assert_eq!(world.keep_alive("b", 3).assignment, None, "`a` has not acknowledged the revocation");
    assert_eq!(world.keep_alive("a", 2).epoch, 2);
    let done = world.beat(&World::alive("a", 2, Some(partitions(&[0])))).expect("the member is known");
    assert_eq!(done.epoch, 3);
    assert_eq!(world.keep_alive("b", 3).assignment, Some(partitions(&[1])));
    assert_eq!(world.group.state(), State::Stable);
}

#[test]
fn member_that_does_not_revoke_in_time_is_fenced() {
    let mut world = World::new(2);
    world.join("a");
    world.join("b");
    world.keep_alive("a", 2);
    for _ in 0..3 {
        world.pass(REBALANCE / 4);
        world.keep_alive("a", 2);
        world.keep_alive("b", 3);
    }
    world.pass(REBALANCE / 4 - 1);
    assert!(world.group.members.contains_key("a"));
    world.pass(1);
    assert!(!world.group.members.contains_key("a"));
    assert_eq!(error(world.beat(&World::alive("a", 2, None))), Some(ResponseError::UnknownMemberId));
    assert_eq!(world.keep_alive("b", 3).assignment, Some(partitions(&[0, 1])));
}

#[test]
fn member_is_fenced_exactly_at_its_session_timeout() {
    let mut world = World::new(2);
    world.join("a");
    world.pass(SESSION - 1);
    assert!(world.group.members.contains_key("a"));
    world.pass(1);
    assert_eq!((world.group.state(), world.group.epoch), (State::Empty, 3));
}

#[test]
fn wrong_member_epoch_is_fenced() {
    let mut world = World::new(2);
    world.join("a");
    let greater = world.beat(&World::alive("a", 3, None)).expect_err("the epoch is too high");
    assert_eq!(greater.error, ResponseError::FencedMemberEpoch);
    assert_eq!(
        greater.message,
        "The consumer group member has a greater member epoch (3) than the one known by the group coordinator (2). \
         The member must abandon all its partitions and rejoin."
    );
    world.join("b");
    world.beat(&World::alive("a", 2, Some(partitions(&[0])))).expect("the member acknowledges the revocation");
    let lost = world.beat(&World::alive("a", 2, Some(partitions(&[0]))));
    assert_eq!(lost.map(|beat| beat.epoch), Ok(3), "the response was lost");
    let more = world.beat(&World::alive("a", 2, Some(partitions(&[0, 1]))));
    assert_eq!(error(more), Some(ResponseError::FencedMemberEpoch));
    assert_eq!(world.join("a").epoch, 3, "a member can rejoin with epoch 0");
}

#[test]
fn unknown_member_is_rejected() {
    let mut world = World::new(2);
    let api_error = world.beat(&World::alive("x", 4, None)).expect_err("the member is unknown");
    assert_eq!(api_error.error, ResponseError::UnknownMemberId);
    assert_eq!(api_error.message, "Member x is not a member of group g.");
    assert_eq!(error(world.leave(&World::alive("x", LEAVE, None))), Some(ResponseError::UnknownMemberId));
}

#[test]
fn partitions_of_a_leaving_member_are_reassigned() {
    let mut world = World::new(2);
    world.join("a");
    world.join("b");
    let left = world.leave(&World::alive("a", LEAVE, None)).expect("the member is known");
    assert_eq!((left.epoch, left.assignment), (LEAVE, None));
    assert_eq!(world.keep_alive("b", 3).assignment, Some(partitions(&[0, 1])));
}

#[test]
fn new_partitions_and_topics_bump_the_epoch() {
    let mut world = World::new(1);
    world.join("a");
    let id = Uuid::from_u128(1);
    world.metadata.apply(&Change::PartitionsAdded { id, first: 1, partitions: vec![vec![1]] });
    let beat = world.keep_alive("a", 2);
    assert_eq!((beat.epoch, beat.assignment), (3, Some(partitions(&[0, 1]))));
    world.metadata.apply(&Change::TopicDeleted { id, name: "t".to_owned() });
    assert_eq!(world.keep_alive("a", 3).assignment, Some(Partitions::new()));
}

#[test]
fn only_a_changed_subscription_bumps_the_epoch() {
    let mut world = World::new(1);
    world.create("u", 2, 1);
    world.join("a");
    let topics = Some(BTreeSet::from(["t".to_owned(), "u".to_owned()]));
    let more = Heartbeat { topics, ..World::alive("a", 2, None) };
    assert_eq!(world.beat(&more).map(|beat| beat.epoch), Ok(3));
    let again = Heartbeat { epoch: 3, ..more };
    assert_eq!(world.beat(&again).map(|beat| beat.epoch), Ok(3));
}

#[test]
fn assignor_is_selected_by_majority() {
    let mut world = World::new(4);
    world.join("a");
    assert_eq!(world.group.assignor(&world.assignors), Assignor::Uniform);
    world.beat(&Heartbeat { assignor: Some("range".to_owned()), ..World::joining("b") }).expect("the join succeeds");
    assert_eq!(world.group.assignor(&world.assignors), Assignor::Range);
}

#[test]
fn full_group_rejects_new_members() {
    let mut world = World::new(1);
    world.max_size = 1;
    world.join("a");
    let error = world.beat(&World::joining("b")).expect_err("the group is full");
    assert_eq!(error.error, ResponseError::GroupMaxSizeReached);
    assert_eq!(error.message, "The consumer group has reached its maximum capacity of 1 members.");
}

#[test]
fn target_assignment_is_recomputed_only_after_the_interval() {
    let mut world = World::new(2);
    world.interval = 1000;
    world.join("a");
    let beat = world.join("b");
    assert_eq!((beat.epoch, world.group.state()), (2, State::Assigning));
    world.pass(999);
    assert_eq!(world.group.assignment_epoch, 2);
    world.pass(1);
    assert_eq!(world.group.assignment_epoch, 3);
    assert_eq!(world.keep_alive("a", 2).assignment, Some(partitions(&[0])));
}

fn of_instance(beat: Heartbeat) -> Heartbeat {
    Heartbeat { instance: Some("one".to_owned()), ..beat }
}

#[test]
fn rejoining_static_member_gets_its_partitions_back() {
    let mut world = World::new(2);
    world.beat(&of_instance(World::joining("a"))).expect("the join succeeds");
    let taken = world.beat(&of_instance(World::joining("b"))).expect_err("the instance id is in use");
    assert_eq!(taken.error, ResponseError::UnreleasedInstanceId);
    let left = world.leave(&of_instance(World::alive("a", STATIC_LEAVE, None))).expect("the member is known");
    assert_eq!((left.epoch, world.group.epoch), (STATIC_LEAVE, 2));
    world.join("c");
    let back = world.beat(&of_instance(World::joining("b"))).expect("the instance id was released");
    assert_eq!(back.assignment.as_ref().map(Partitions::len), Some(1));
    let fenced = world.beat(&of_instance(World::alive("a", 2, None)));
    assert_eq!(error(fenced), Some(ResponseError::FencedInstanceId));
    let unknown = Heartbeat { instance: Some("two".to_owned()), ..World::alive("a", 2, None) };
    assert_eq!(error(world.beat(&unknown)), Some(ResponseError::UnknownMemberId));
}

#[test]
fn absent_static_member_is_fenced_when_its_session_expires() {
    let mut world = World::new(2);
    world.beat(&of_instance(World::joining("a"))).expect("the join succeeds");
    world.leave(&of_instance(World::alive("a", STATIC_LEAVE, None))).expect("the member is known");
    world.pass(SESSION);
    assert!(world.group.members.is_empty());
}

#[test]
fn offset_commit_and_fetch_need_the_current_member_epoch() {
    let mut world = World::new(1);
    let committer =
        |member, generation, version| Committer { member, instance: None, generation, transactional: false, version };
    assert_eq!(world.group.check_commit(committer("", -1, 8)), Ok(()));
    world.join("a");
    assert_eq!(world.group.check_commit(committer("a", 2, 9)), Ok(()));
    assert_eq!(world.group.check_commit(committer("a", 1, 9)), Err(ResponseError::StaleMemberEpoch));
    assert_eq!(world.group.check_commit(committer("a", 2, 8)), Err(ResponseError::UnsupportedVersion));
    assert_eq!(world.group.check_commit(committer("", -1, 9)), Err(ResponseError::UnknownMemberId));
    let in_transaction = Committer { transactional: true, ..committer("a", 0, 5) };
    assert_eq!(world.group.check_commit(in_transaction), Err(ResponseError::IllegalGeneration));
    assert_eq!(world.group.check_fetch(None, -1), Ok(()));
    assert_eq!(world.group.check_fetch(Some("a"), 1), Err(ResponseError::StaleMemberEpoch));
    assert_eq!(world.group.check_fetch(Some("x"), 1), Err(ResponseError::UnknownMemberId));
}

/// Builds a `JoinGroup` v3 request, which does not require a member id.
fn classic(member: &str) -> Join {
    Join {
        waiter: Waiter { request_id: RequestId(1), version: 3 },
        member_id: member.to_owned(),
        fresh_id: "fresh".to_owned(),
        instance: None,
        client_id: "client".to_owned(),
        client_host: "/127.0.0.1".to_owned(),
        session_timeout: 10_000,
        rebalance_timeout: REBALANCE,
        protocol_type: "consumer".to_owned(),
        protocols: vec![("range".to_owned(), b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff"[..].into())],
    }
}

#[test]
fn classic_member_has_its_own_session_timeout_and_commits_with_its_generation() {
    let mut world = World::new(2);
    world.join("a");
    let joined = world.step(|group, context| group.join_classic(&classic(""), context)).expect("the join succeeds");
    assert_eq!((joined.member.as_str(), joined.epoch), ("fresh", 3));
    let committer =
        |generation, version| Committer { member: "fresh", instance: None, generation, transactional: false, version };
    assert_eq!(world.group.check_commit(committer(3, 2)), Ok(()));
    assert_eq!(world.group.check_commit(committer(2, 9)), Err(ResponseError::IllegalGeneration));
    let alive = |world: &mut World, generation| {
        world.step(|group, context| group.heartbeat_classic("fresh", None, generation, context))
    };
    assert_eq!(alive(&mut world, 3), Ok(()));
    assert_eq!(alive(&mut world, 2), Err(ResponseError::IllegalGeneration));
    world.pass(9_999);
    assert!(world.group.members.contains_key("fresh"));
    world.pass(1);
    assert!(!world.group.members.contains_key("fresh"));
}

#[test]
fn classic_member_that_does_not_rejoin_in_time_is_fenced() {
    let mut world = World::new(2);
    world.step(|group, context| group.join_classic(&classic("old"), context)).expect("the join succeeds");
    world.join("a");
    for _ in 0..12 {
        let alive = world.step(|group, context| group.heartbeat_classic("old", None, 2, context));
        assert_eq!(alive, Err(ResponseError::RebalanceInProgress));
        world.keep_alive("a", 3);
        world.pass(REBALANCE / 12);
    }
    assert!(!world.group.members.contains_key("old"));
    assert_eq!(world.keep_alive("a", 3).assignment, Some(partitions(&[0, 1])));
}

#[test]
fn persisted_records_restore_the_group() {
    let mut world = World::new(5);
    world.join("a");
    world
        .beat(&Heartbeat { regex: Some("t.*".to_owned()), rack: Some("az-1".to_owned()), ..World::joining("b") })
        .expect("the join succeeds");
    world.keep_alive("a", 2);
    assert_eq!(world.group.members["a"].state, MemberState::Unrevoked);
    let same = |world: &World| {
        let retained =
            |group: &ConsumerGroup| (group.epoch, group.assignment_epoch, group.members.clone(), group.target.clone());
        retained(&world.group) == retained(&world.replayed)
    };
    assert!(same(&world));
    world.leave(&World::alive("a", LEAVE, None)).expect("the member is known");
    world.keep_alive("b", 3);
    assert!(same(&world));
    let now = world.now;
    world.replayed.timers.clear();
    world.group = world.replayed.clone();
    world.step(ConsumerGroup::resume);
    assert_eq!(world.group.deadline(), Some(now + SESSION));
    assert_eq!(world.group.members["b"].matched, BTreeSet::from(["t".to_owned()]));
}
