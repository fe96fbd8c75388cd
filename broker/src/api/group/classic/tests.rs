//! Tests the state machine of one classic group in simulated time.

mod property;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{JoinGroupResponse, ResponseKind, SyncGroupResponse};

use super::group::{ClassicGroup, State, Step, Waiter};
use super::join::Join;
use super::sync::Sync;
use crate::api::group::offsets::commit::Committer;
use crate::api::machine::RequestId;
use crate::protocol::Timestamp;

const SESSION: i64 = 10_000;
const REBALANCE: i64 = 60_000;

/// A group with a manual clock, and the responses that it has produced.
struct World {
    group: ClassicGroup,
    now: Timestamp,
    delay: i64,
    max_size: usize,
    request_ids: u64,
    responses: Vec<(RequestId, ResponseKind)>,
    persisted: usize,
}

impl World {
    fn new() -> Self {
        let (group, responses) = (ClassicGroup::new(1000), Vec::new());
        Self { group, now: 1000, delay: 0, max_size: 100, request_ids: 0, responses, persisted: 0 }
    }

    fn step<R>(&mut self, act: impl FnOnce(&mut ClassicGroup, &mut Step) -> R) -> R {
        let (now, initial_delay, max_size) = (self.now, self.delay, self.max_size);
        let mut step = Step { now, initial_delay, max_size, responses: Vec::new(), persist: false };
        let out = act(&mut self.group, &mut step);
        self.responses.extend(step.responses);
        self.persisted += usize::from(step.persist);
        out
    }

    fn waiter(&mut self, version: i16) -> Waiter {
        self.request_ids += 1;
        Waiter { request_id: RequestId(self.request_ids), version }
    }

    fn joining(&mut self, id: &str) -> Join {
        let waiter = self.waiter(9);
        Join {
            waiter,
            member_id: id.to_owned(),
            fresh_id: format!("fresh-{}", waiter.request_id.0),
            instance: None,
            client_id: "client".to_owned(),
            client_host: "/127.0.0.1".to_owned(),
            session_timeout: SESSION,
            rebalance_timeout: REBALANCE,
            protocol_type: "consumer".to_owned(),
            protocols: vec![("range".to_owned(), Bytes::from_static(b"topics"))],
        }
    }

    fn join_with(&mut self, join: &Join) -> RequestId {
        self.step(|group, step| group.join(join, step));
        join.waiter.request_id
    }

    fn join(&mut self, id: &str) -> RequestId {
        let join = self.joining(id);
        self.join_with(&join)
    }

    fn join_static(&mut self, id: &str, instance: &str) -> RequestId {
        let join = Join { instance: Some(instance.to_owned()), ..self.joining(id) };
        self.join_with(&join)
    }

    /// Obtains a member id, and joins with it.
    fn enter(&mut self) -> (String, RequestId) {
        let request_id = self.join("");
        let id = self.joined(request_id).member_id.to_string();
        let request_id = self.join(&id);
        (id, request_id)
    }

    fn respond(&mut self, request_id: RequestId) -> Option<ResponseKind> {
        let index = self.responses.iter().position(|(known, _)| *known == request_id)?;
        Some(self.responses.remove(index).1)
    }

    fn joined(&mut self, request_id: RequestId) -> JoinGroupResponse {
        match self.respond(request_id) {
            Some(ResponseKind::JoinGroup(response)) => response,
            other => panic!("expected a join response: {other:?}"),
        }
    }

    fn synced(&mut self, request_id: RequestId) -> SyncGroupResponse {
        match self.respond(request_id) {
            Some(ResponseKind::SyncGroup(response)) => response,
            other => panic!("expected a sync response: {other:?}"),
        }
    }

    fn sync(&mut self, id: &str, assignments: &[(&str, &'static [u8])]) -> RequestId {
        let waiter = self.waiter(5);
        let assignments = assignments.iter().map(|(id, bytes)| ((*id).to_owned(), Bytes::from_static(bytes))).collect();
        let generation = self.group.generation;
        let (protocol_type, protocol) = (Some("consumer".to_owned()), Some("range".to_owned()));
        let sync =
            Sync { waiter, member_id: id.to_owned(), instance: None, generation, protocol_type, protocol, assignments };
        self.step(|group, step| group.sync(sync, step));
        waiter.request_id
    }

    fn heartbeat(&mut self, id: &str) -> Result<(), ResponseError> {
        let generation = self.group.generation;
        self.step(|group, step| group.heartbeat(id, None, generation, step))
    }

    /// Advances the clock, and processes each deadline in that period.
    fn pass(&mut self, milliseconds: i64) {
        let end = self.now + milliseconds;
        while let Some(at) = self.group.deadline().filter(|at| *at <= end) {
            self.now = self.now.max(at);
            self.step(ClassicGroup::tick);
        }
        self.now = end;
    }

    /// Creates a stable group of two members, and returns the ids of the leader and the follower.
    fn two() -> (Self, String, String) {
        let mut world = Self::new();
        let (leader, request_id) = world.enter();
        world.joined(request_id);
        let (follower, request_id) = world.enter();
        let rejoined = world.join(&leader);
        assert_eq!(world.joined(rejoined).members.len(), 2);
        assert!(world.joined(request_id).members.is_empty());
        let waiting = world.sync(&follower, &[]);
        let first = world.sync(&leader, &[(&leader, b"l"), (&follower, b"f")]);
        assert_eq!(world.synced(first).assignment, "l");
        assert_eq!(world.synced(waiting).assignment, "f");
        assert_eq!(world.group.state, State::Stable);
        (world, leader, follower)
    }

    fn committer(member: &str, generation: i32) -> Committer<'_> {
        Committer { member, instance: None, generation, transactional: false, version: 9 }
    }
}

fn code(error: ResponseError) -> i16 {
    error.code()
}

#[test]
fn new_member_must_rejoin_with_its_assigned_member_id() {
    let mut world = World::new();
    let request_id = world.join("");
    let response = world.joined(request_id);
    assert_eq!(response.error_code, code(ResponseError::MemberIdRequired));
    assert!(world.group.members.is_empty());
    let request_id = world.join(&response.member_id);
    let joined = world.joined(request_id);
    assert_eq!((joined.error_code, joined.generation_id), (0, 1));
    assert_eq!(joined.leader, response.member_id);
    assert_eq!(joined.protocol_name.as_deref(), Some("range"));
}

#[test]
fn old_client_joins_without_member_id_required() {
    let mut world = World::new();
    let mut join = world.joining("");
    join.waiter.version = 3;
    let request_id = world.join_with(&join);
    assert_eq!(world.joined(request_id).error_code, 0);
}

#[test]
fn pending_member_id_expires_after_the_session_timeout() {
    let mut world = World::new();
    world.join("");
    assert_eq!(world.group.pending.len(), 1);
    world.pass(SESSION - 1);
    assert_eq!(world.group.pending.len(), 1);
    world.pass(1);
    assert!(world.group.pending.is_empty());
}

#[test]
fn initial_rebalance_delay_is_extended_while_members_join() {
    let mut world = World::new();
    world.delay = 3000;
    let (_, first) = world.enter();
    world.pass(2999);
    let (_, second) = world.enter();
    world.pass(2999);
    assert!(world.responses.is_empty(), "a new member extends the initial delay");
    world.pass(2);
    assert_eq!(world.joined(first).members.len(), 2);
    assert_eq!(world.joined(second).generation_id, 1);
}

#[test]
fn second_member_triggers_a_rebalance() {
    let (mut world, leader, follower) = World::two();
    assert_eq!(world.heartbeat(&leader), Ok(()));
    let (_, third) = world.enter();
    assert_eq!(world.heartbeat(&leader), Err(ResponseError::RebalanceInProgress));
    world.join(&leader);
    assert_eq!(world.group.state, State::PreparingRebalance);
    world.join(&follower);
    assert_eq!(world.group.state, State::CompletingRebalance);
    assert_eq!(world.joined(third).generation_id, 3);
}

#[test]
fn member_that_misses_the_rebalance_timeout_is_removed() {
    let (mut world, leader, follower) = World::two();
    let again = world.joining(&leader);
    let again = Join { protocols: vec![("range".to_owned(), Bytes::from_static(b"other"))], ..again };
    let request_id = world.join_with(&again);
    for _ in 0..(REBALANCE / 5000) - 1 {
        world.pass(5000);
        assert_eq!(world.heartbeat(&follower), Err(ResponseError::RebalanceInProgress));
    }
    world.pass(4999);
    assert!(world.responses.is_empty());
    world.pass(1);
    assert_eq!(world.joined(request_id).members.len(), 1);
    assert!(!world.group.members.contains_key(&follower));
}

#[test]
fn member_is_removed_exactly_at_its_session_timeout() {
    let (mut world, leader, follower) = World::two();
    world.pass(SESSION - 1);
    assert_eq!(world.heartbeat(&leader), Ok(()));
    world.pass(1);
    assert!(!world.group.members.contains_key(&follower));
    assert_eq!(world.heartbeat(&leader), Err(ResponseError::RebalanceInProgress));
    assert_eq!(world.heartbeat(&follower), Err(ResponseError::UnknownMemberId));
}

#[test]
fn member_awaiting_the_join_needs_no_heartbeat() {
    let (mut world, leader, follower) = World::two();
    let again = Join { protocols: vec![("range".to_owned(), Bytes::from_static(b"o"))], ..world.joining(&leader) };
    let request_id = world.join_with(&again);
    for _ in 0..4 {
        world.pass(9000);
        assert!(world.heartbeat(&follower).is_err());
    }
    assert!(world.group.members.contains_key(&leader));
    world.join(&follower);
    assert_eq!(world.joined(request_id).error_code, 0);
}

#[test]
fn parked_join_of_a_new_member_expires_after_five_minutes() {
    let mut world = World::new();
    world.delay = 1_000_000;
    let (id, request_id) = world.enter();
    world.pass(299_999);
    assert!(world.group.members.contains_key(&id));
    world.pass(1);
    assert_eq!(world.joined(request_id).error_code, code(ResponseError::UnknownMemberId));
}

#[test]
fn members_that_never_sync_are_removed() {
    let mut world = World::new();
    let (id, request_id) = world.enter();
    world.joined(request_id);
    for _ in 0..12 {
        assert_eq!(world.heartbeat(&id), Ok(()));
        world.pass(REBALANCE / 12);
    }
    assert!(world.group.members.is_empty());
    assert_eq!(world.group.state, State::Empty);
}

#[test]
fn rejoining_leader_triggers_a_rebalance_but_rejoining_follower_does_not() {
    let (mut world, leader, follower) = World::two();
    let request_id = world.join(&follower);
    let same = world.joined(request_id);
    assert_eq!((same.error_code, same.generation_id, same.members.len()), (0, 2, 0));
    assert_eq!(world.group.state, State::Stable);
    world.join(&leader);
    assert_eq!(world.group.state, State::PreparingRebalance);
}

#[test]
fn illegal_generation_and_unknown_member_are_rejected_by_every_request() {
    let (mut world, leader, _) = World::two();
    let stale = world.step(|group, step| group.heartbeat(&leader, None, 1, step));
    assert_eq!(stale, Err(ResponseError::IllegalGeneration));
    assert_eq!(world.heartbeat("nobody"), Err(ResponseError::UnknownMemberId));
    let request_id = world.sync("nobody", &[]);
    assert_eq!(world.synced(request_id).error_code, code(ResponseError::UnknownMemberId));
    let request_id = world.join("nobody");
    assert_eq!(world.joined(request_id).error_code, code(ResponseError::UnknownMemberId));
    let left = world.step(|group, step| group.leave("nobody", None, step));
    assert_eq!(left, Err(ResponseError::UnknownMemberId));
}

#[test]
fn sync_with_an_inconsistent_protocol_is_rejected() {
    let (mut world, leader, _) = World::two();
    let waiter = world.waiter(5);
    let sync = Sync {
        waiter,
        member_id: leader,
        instance: None,
        generation: 2,
        protocol_type: Some("consumer".to_owned()),
        protocol: Some("roundrobin".to_owned()),
        assignments: Vec::new(),
    };
    world.step(|group, step| group.sync(sync, step));
    assert_eq!(world.synced(waiter.request_id).error_code, code(ResponseError::InconsistentGroupProtocol));
}

#[test]
fn member_without_a_common_protocol_is_rejected() {
    let (mut world, _, _) = World::two();
    let join = Join { protocols: vec![("sticky".to_owned(), Bytes::new())], ..world.joining("") };
    let request_id = world.join_with(&join);
    assert_eq!(world.joined(request_id).error_code, code(ResponseError::InconsistentGroupProtocol));
    let join = Join { protocol_type: "connect".to_owned(), ..world.joining("") };
    let request_id = world.join_with(&join);
    assert_eq!(world.joined(request_id).error_code, code(ResponseError::InconsistentGroupProtocol));
}

#[test]
fn common_protocol_with_the_most_votes_is_selected() {
    let mut world = World::new();
    world.delay = 10;
    let likes = |names: &[&str]| names.iter().map(|name| ((*name).to_owned(), Bytes::new())).collect::<Vec<_>>();
    for names in [&["a", "b"][..], &["b", "a"], &["c", "b", "a"]] {
        let mut join = Join { protocols: likes(names), ..world.joining("") };
        join.waiter.version = 3;
        world.join_with(&join);
    }
    world.pass(100);
    assert_eq!(world.group.protocol.as_deref(), Some("b"));
}

#[test]
fn full_group_rejects_new_members() {
    let (mut world, leader, follower) = World::two();
    world.max_size = 2;
    let request_id = world.join("");
    assert_eq!(world.joined(request_id).error_code, code(ResponseError::GroupMaxSizeReached));
    world.join(&leader);
    let request_id = world.join(&follower);
    assert_eq!(world.joined(request_id).error_code, 0);
}

#[test]
fn leaving_triggers_a_rebalance_and_the_last_member_leaves_the_group_empty() {
    let (mut world, leader, follower) = World::two();
    let leave = |group: &mut ClassicGroup, step: &mut Step, id: &str| {
        let left = group.leave(id, None, step);
        group.after_removal(step);
        left.is_ok()
    };
    assert!(world.step(|group, step| leave(group, step, &leader)));
    assert_eq!(world.heartbeat(&follower), Err(ResponseError::RebalanceInProgress));
    let request_id = world.join(&follower);
    assert_eq!(world.joined(request_id).leader.as_str(), follower);
    let persisted = world.persisted;
    assert!(world.step(|group, step| leave(group, step, &follower)));
    assert_eq!(world.group.state, State::Empty);
    assert_eq!(world.persisted, persisted + 1, "an empty group is persisted");
    assert_eq!(world.group.protocol, None);
}

/// Creates a stable group with a single static member, and returns that member's id.
fn settled(instance: &str) -> (World, String) {
    let mut world = World::new();
    let request_id = world.join_static("", instance);
    let id = world.joined(request_id).member_id.to_string();
    let request_id = world.sync(&id, &[(&id, b"mine")]);
    assert_eq!(world.synced(request_id).assignment, "mine");
    (world, id)
}

#[test]
fn static_member_rejoins_without_a_rebalance() {
    let (mut world, old) = settled("one");
    let request_id = world.join_static("", "one");
    let back = world.joined(request_id);
    assert_eq!((back.error_code, back.generation_id), (0, 1));
    assert!(back.skip_assignment, "the static leader skips the assignment");
    assert_eq!(back.members.len(), 1);
    assert_ne!(back.member_id.as_str(), old);
    assert_eq!(world.group.state, State::Stable);
    let request_id = world.sync(&back.member_id, &[]);
    assert_eq!(world.synced(request_id).assignment, "mine");
    let fenced = world.step(|group, step| group.heartbeat(&old, Some("one"), 1, step));
    assert_eq!(fenced, Err(ResponseError::FencedInstanceId));
}

#[test]
fn old_static_leader_that_rejoins_gets_its_former_member_id_as_leader() {
    let (mut world, old) = settled("one");
    let mut join = Join { instance: Some("one".to_owned()), ..world.joining("") };
    join.waiter.version = 8;
    let request_id = world.join_with(&join);
    let back = world.joined(request_id);
    assert_eq!(back.leader.as_str(), old);
    assert!(!back.skip_assignment && back.members.is_empty());
}

#[test]
fn static_member_that_rejoins_with_other_protocols_triggers_a_rebalance() {
    let (mut world, _) = settled("one");
    let protocols = vec![("sticky".to_owned(), Bytes::new()), ("range".to_owned(), Bytes::new())];
    let join = Join { instance: Some("one".to_owned()), protocols, ..world.joining("") };
    let request_id = world.join_with(&join);
    assert_eq!(world.joined(request_id).generation_id, 2);
}

#[test]
fn static_member_can_leave_by_instance_id_alone() {
    let (mut world, _) = settled("one");
    let unknown = world.step(|group, step| group.leave("", Some("two"), step));
    assert_eq!(unknown, Err(ResponseError::UnknownMemberId));
    let left = world.step(|group, step| group.leave("", Some("one"), step));
    assert!(left.is_ok() && world.group.members.is_empty());
}

#[test]
fn static_member_that_misses_a_rebalance_stays_until_its_session_expires() {
    let (mut world, old) = settled("one");
    let (other, request_id) = world.enter();
    world.pass(SESSION - 1);
    assert!(world.group.members.contains_key(&old));
    world.pass(1);
    assert!(!world.group.members.contains_key(&old));
    assert_eq!(world.joined(request_id).leader.as_str(), other);
}

#[test]
fn non_empty_group_accepts_commits_only_from_the_current_generation() {
    let (mut world, leader, _) = World::two();
    let check =
        |world: &World, member: &str, generation| world.group.check_commit(World::committer(member, generation));
    assert_eq!(check(&world, &leader, 2), Ok(()));
    assert_eq!(check(&world, &leader, 1), Err(ResponseError::IllegalGeneration));
    assert_eq!(check(&world, "nobody", 2), Err(ResponseError::UnknownMemberId));
    assert_eq!(check(&world, "", -1), Err(ResponseError::UnknownMemberId));
    let in_transaction = Committer { transactional: true, ..World::committer("", -1) };
    assert_eq!(world.group.check_commit(in_transaction), Ok(()));
    world.enter();
    assert_eq!(check(&world, &leader, 2), Ok(()), "the last commits of a generation are still accepted");
    assert_eq!(World::new().group.check_commit(World::committer("", -1)), Ok(()));
}

#[test]
fn commits_are_rejected_between_join_and_sync() {
    let mut world = World::new();
    let (id, _) = world.enter();
    let commit = world.group.check_commit(World::committer(&id, 1));
    assert_eq!(commit, Err(ResponseError::RebalanceInProgress));
}

#[test]
fn group_is_persisted_when_it_has_an_assignment() {
    let mut world = World::new();
    let (id, _) = world.enter();
    assert_eq!(world.persisted, 0);
    world.sync(&id, &[]);
    assert_eq!(world.persisted, 1);
}
