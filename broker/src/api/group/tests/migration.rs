//! Tests the online migration of a group between the two protocols, in simulated time.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{ConsumerGroupHeartbeatRequest, ResponseKind, TopicName};
use proptest::prelude::*;

use super::simulated_consumers::{Party, Speech};
use super::{World, group, text};
use crate::api::group::Kind;

const CLASSIC: [Speech; 2] = [Speech::Eager, Speech::Cooperative];

impl Party {
    fn kind(&self) -> &'static str {
        self.world.machine.groups.kind("g").map_or("none", Kind::name)
    }

    /// Performs a rolling restart in which each client switches to the protocol `to`.
    fn roll(&mut self, to: Speech, instances: &[Option<&str>]) {
        for instance in instances {
            self.leave(0);
            self.enter(to, *instance);
            self.settle();
        }
    }
}

#[test]
fn a_live_group_moves_to_the_new_protocol_and_back_one_member_after_the_other() {
    for classic in CLASSIC {
        for instances in [[None; 3], [Some("a"), Some("b"), Some("c")]] {
            let mut party = Party::new(&[]);
            assert_eq!(party.world.commit("g", 0, 5), 0);
            for instance in instances {
                party.enter(classic, instance);
            }
            party.settle();
            assert_eq!(party.kind(), "classic");
            party.roll(Speech::Consumer, &instances);
            assert_eq!(party.kind(), "consumer");
            party.roll(classic, &instances);
            assert_eq!(party.kind(), "classic");
            assert_eq!(party.world.fetch("g", 0, false), (5, 0), "offsets stay");
        }
    }
}

#[test]
fn members_of_both_protocols_share_the_partitions() {
    for (first, second) in [(Speech::Eager, Speech::Consumer), (Speech::Consumer, Speech::Eager)] {
        let mut party = Party::new(&[]);
        party.enter(first, None);
        party.settle();
        party.enter(second, None);
        party.settle();
        assert_eq!(party.clients.iter().map(|client| client.owned.len()).collect::<Vec<_>>(), [3, 3]);
        assert_eq!(party.kind(), "consumer");
    }
}

#[test]
fn a_member_that_is_killed_during_the_move_leaves_its_partitions_to_the_others() {
    for victim in 0..3 {
        let mut party = Party::new(&[]);
        party.enter_all(&[Speech::Eager, Speech::Eager, Speech::Consumer]);
        party.pass(500);
        party.clients.remove(victim);
        party.settle();
        party.clients.remove(0);
        party.settle();
    }
}

#[test]
fn a_group_that_moves_there_and_back_and_there_again_gives_nobody_what_another_still_reads() {
    for restarts in [false, true] {
        let mut party = Party::new(&[]);
        party.enter(Speech::Eager, None);
        party.settle();
        party.enter_all(&[Speech::Consumer, Speech::Consumer]);
        party.act(1);
        party.leave(1);
        assert_eq!(party.kind(), "classic", "the first has not heard of anything yet");
        if restarts {
            party.restart();
        }
        party.act(1);
        assert_eq!(party.shared(), Vec::<i32>::new());
        party.settle();
    }
}

#[test]
fn a_cluster_that_is_killed_during_the_move_goes_on_where_it_was() {
    for speeches in [[Speech::Eager, Speech::Consumer], [Speech::Consumer, Speech::Cooperative]] {
        for moments in 0..8 {
            let mut party = Party::new(&[]);
            party.enter(speeches[0], None);
            party.settle();
            party.enter(speeches[1], None);
            (0..moments).for_each(|_| party.pass(300));
            party.restart();
            party.settle();
            party.leave(0);
            party.restart();
            party.settle();
        }
    }
}

/// Lets `second` try to join the group of `first`. Returns the group's type afterwards, and the error code.
fn tried(policy: &str, first: Speech, second: Speech) -> (&'static str, i16) {
    let mut party = Party::new(&[("group.consumer.migration.policy", policy)]);
    party.enter(first, None);
    party.settle();
    let error = if second == Speech::Consumer { party.world.beat("g", 0).0 } else { party.world.try_join("g") };
    (party.kind(), error)
}

#[test]
fn the_policy_says_which_way_a_live_group_may_go() {
    let (missing, inconsistent) =
        (ResponseError::GroupIdNotFound.code(), ResponseError::InconsistentGroupProtocol.code());
    for (policy, up, down) in [
        ("Bidirectional", ("consumer", 0), ("consumer", 0)),
        ("upgrade", ("consumer", 0), ("consumer", 0)),
        ("downgrade", ("classic", missing), ("consumer", 0)),
        ("disabled", ("classic", missing), ("consumer", inconsistent)),
    ] {
        assert_eq!(tried(policy, Speech::Eager, Speech::Consumer), up, "{policy}");
        assert_eq!(tried(policy, Speech::Consumer, Speech::Eager), down, "{policy}");
    }
}

#[test]
fn a_group_stays_of_the_new_protocol_where_it_may_not_go_back() {
    let mut party = Party::new(&[("group.consumer.migration.policy", "upgrade")]);
    party.enter_all(&[Speech::Consumer, Speech::Eager, Speech::Eager]);
    party.settle();
    party.leave(0);
    party.settle();
    assert_eq!(party.kind(), "consumer");
}

/// Returns the upgrade error of a classic group whose only member has this encoded subscription.
fn refused(subscription: &'static [u8]) -> String {
    let mut world = World::new();
    let member = world.join_with("g", subscription);
    world.sync("g", &member);
    let request = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group("g"))
        .with_member_id(text("m"))
        .with_rebalance_timeout_ms(1000)
        .with_subscribed_topic_names(Some(vec![TopicName(text("t"))]))
        .with_topic_partitions(Some(vec![]));
    let ResponseKind::ConsumerGroupHeartbeat(response) = world.ask("g", 1, request.into()) else { panic!("another") };
    assert_eq!(response.error_code, ResponseError::GroupIdNotFound.code());
    assert_eq!(world.heartbeat("g", &member, 1), 0, "the group is as it was");
    response.error_message.unwrap_or_default().to_string()
}

#[test]
fn a_group_whose_members_cannot_be_understood_stays_as_it_is_and_says_why() {
    let why = "Cannot upgrade classic group g to consumer group because the embedded consumer protocol is malformed.";
    assert_eq!(refused(b"x"), why);
    // As in Kafka, the upgrade also fails if only the fields after version 0 are missing.
    assert_eq!(refused(b"\0\x01\0\0\0\x01\0\x01t\xff\xff\xff\xff"), why);
}

/// A random event in the simulation.
#[derive(Clone, Copy, Debug)]
enum Event {
    Enter(bool),
    Act(u8),
    Kill(u8),
    Leave(u8),
    Pass(u16),
    Restart,
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let event = prop_oneof![
        3 => any::<bool>().prop_map(Event::Enter),
        12 => any::<u8>().prop_map(Event::Act),
        1 => any::<u8>().prop_map(Event::Kill),
        2 => any::<u8>().prop_map(Event::Leave),
        6 => (1..2000_u16).prop_map(Event::Pass),
        1 => Just(Event::Restart),
    ];
    prop::collection::vec(event, 1..80)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn no_partition_has_two_readers_whatever_members_speak(events in events(), classic in 0..2_usize) {
        let mut party = Party::new(&[]);
        for event in &events {
            let count = party.clients.len();
            let index = |raw: u8| usize::from(raw) % count.max(1);
            match *event {
                Event::Enter(new) if count < 5 => party.enter(if new { Speech::Consumer } else { CLASSIC[classic] }, None),
                Event::Pass(time) => party.pass(i64::from(time)),
                Event::Restart => party.restart(),
                Event::Act(raw) if count > 0 => party.act(index(raw)),
                Event::Leave(raw) if count > 0 => party.leave(index(raw)),
                Event::Kill(raw) if count > 0 => _ = party.clients.remove(index(raw)),
                _ => {}
            }
            prop_assert_eq!(party.shared(), Vec::<i32>::new(), "after {:?}: {:?}", event, party.clients);
        }
        if !party.clients.is_empty() {
            party.settle();
        }
    }
}
