//! Tests the online migration of a group between the two protocols, in simulated time.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{ConsumerGroupHeartbeatRequest, ResponseKind, TopicName};
use proptest::prelude::*;

use super::simulated_consumers::{ClientProtocol, Simulation};
use super::{World, group, text};
use crate::api::group::Kind;

const CLASSIC: [ClientProtocol; 2] = [ClientProtocol::Eager, ClientProtocol::Cooperative];

impl Simulation {
    fn kind(&self) -> &'static str {
        self.world.machine.groups.kind("g").map_or("none", Kind::name)
    }

    /// Performs a rolling restart in which each client switches to the protocol `to`.
    fn roll(&mut self, to: ClientProtocol, instances: &[Option<&str>]) {
        for instance in instances {
            self.leave(0);
            self.enter(to, *instance);
            self.settle();
        }
    }
}

#[test]
fn live_group_upgrades_and_downgrades_one_member_at_a_time() {
    for classic in CLASSIC {
        for instances in [[None; 3], [Some("a"), Some("b"), Some("c")]] {
            let mut simulation = Simulation::new(&[]);
            assert_eq!(simulation.world.commit("g", 0, 5), 0);
            for instance in instances {
                simulation.enter(classic, instance);
            }
            simulation.settle();
            assert_eq!(simulation.kind(), "classic");
            simulation.roll(ClientProtocol::Consumer, &instances);
            assert_eq!(simulation.kind(), "consumer");
            simulation.roll(classic, &instances);
            assert_eq!(simulation.kind(), "classic");
            assert_eq!(simulation.world.fetch("g", 0, false), (5, 0), "offsets survive the migration");
        }
    }
}

#[test]
fn members_of_both_protocols_share_the_partitions() {
    for (first, second) in
        [(ClientProtocol::Eager, ClientProtocol::Consumer), (ClientProtocol::Consumer, ClientProtocol::Eager)]
    {
        let mut simulation = Simulation::new(&[]);
        simulation.enter(first, None);
        simulation.settle();
        simulation.enter(second, None);
        simulation.settle();
        assert_eq!(simulation.clients.iter().map(|client| client.owned.len()).collect::<Vec<_>>(), [3, 3]);
        assert_eq!(simulation.kind(), "consumer");
    }
}

#[test]
fn partitions_of_a_member_killed_during_migration_are_reassigned() {
    for victim in 0..3 {
        let mut simulation = Simulation::new(&[]);
        simulation.enter_all(&[ClientProtocol::Eager, ClientProtocol::Eager, ClientProtocol::Consumer]);
        simulation.pass(500);
        simulation.clients.remove(victim);
        simulation.settle();
        simulation.clients.remove(0);
        simulation.settle();
    }
}

#[test]
fn repeated_migration_never_assigns_a_partition_that_is_still_owned() {
    for restarts in [false, true] {
        let mut simulation = Simulation::new(&[]);
        simulation.enter(ClientProtocol::Eager, None);
        simulation.settle();
        simulation.enter_all(&[ClientProtocol::Consumer, ClientProtocol::Consumer]);
        simulation.act(1);
        simulation.leave(1);
        assert_eq!(simulation.kind(), "classic", "the first member has not noticed the upgrade");
        if restarts {
            simulation.restart();
        }
        simulation.act(1);
        assert_eq!(simulation.shared(), Vec::<i32>::new());
        simulation.settle();
    }
}

#[test]
fn migration_resumes_after_a_cluster_crash() {
    for protocols in
        [[ClientProtocol::Eager, ClientProtocol::Consumer], [ClientProtocol::Consumer, ClientProtocol::Cooperative]]
    {
        for moments in 0..8 {
            let mut simulation = Simulation::new(&[]);
            simulation.enter(protocols[0], None);
            simulation.settle();
            simulation.enter(protocols[1], None);
            (0..moments).for_each(|_| simulation.pass(300));
            simulation.restart();
            simulation.settle();
            simulation.leave(0);
            simulation.restart();
            simulation.settle();
        }
    }
}

/// Lets `second` try to join the group of `first`. Returns the group's type afterwards, and the error code.
fn tried(policy: &str, first: ClientProtocol, second: ClientProtocol) -> (&'static str, i16) {
    let mut simulation = Simulation::new(&[("group.consumer.migration.policy", policy)]);
    simulation.enter(first, None);
    simulation.settle();
    let error = if second == ClientProtocol::Consumer {
        simulation.world.beat("g", 0).0
    } else {
        simulation.world.try_join("g")
    };
    (simulation.kind(), error)
}

#[test]
fn migration_policy_controls_upgrade_and_downgrade() {
    let (missing, inconsistent) =
        (ResponseError::GroupIdNotFound.code(), ResponseError::InconsistentGroupProtocol.code());
    for (policy, up, down) in [
        ("Bidirectional", ("consumer", 0), ("consumer", 0)),
        ("upgrade", ("consumer", 0), ("consumer", 0)),
        ("downgrade", ("classic", missing), ("consumer", 0)),
        ("disabled", ("classic", missing), ("consumer", inconsistent)),
    ] {
        assert_eq!(tried(policy, ClientProtocol::Eager, ClientProtocol::Consumer), up, "{policy}");
        assert_eq!(tried(policy, ClientProtocol::Consumer, ClientProtocol::Eager), down, "{policy}");
    }
}

#[test]
fn group_keeps_the_consumer_protocol_if_downgrade_is_disabled() {
    let mut simulation = Simulation::new(&[("group.consumer.migration.policy", "upgrade")]);
    simulation.enter_all(&[ClientProtocol::Consumer, ClientProtocol::Eager, ClientProtocol::Eager]);
    simulation.settle();
    simulation.leave(0);
    simulation.settle();
    assert_eq!(simulation.kind(), "consumer");
}

/// Returns the upgrade error of a classic group whose only member has this encoded subscription.
fn upgrade_error(subscription: &'static [u8]) -> String {
    let mut world = World::new();
    let member = world.join_with("g", subscription);
    world.sync("g", &member);
    let request = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group("g"))
        .with_member_id(text("m"))
        .with_rebalance_timeout_ms(1000)
        .with_subscribed_topic_names(Some(vec![TopicName(text("t"))]))
        .with_topic_partitions(Some(vec![]));
    let ResponseKind::ConsumerGroupHeartbeat(response) = world.call("g", 1, request.into()) else {
        panic!("wrong response type")
    };
    assert_eq!(response.error_code, ResponseError::GroupIdNotFound.code());
    assert_eq!(world.heartbeat("g", &member, 1), 0, "the group is unchanged");
    response.error_message.unwrap_or_default().to_string()
}

#[test]
fn upgrade_fails_with_a_reason_if_member_metadata_is_malformed() {
    let why = "Cannot upgrade classic group g to consumer group because the embedded consumer protocol is malformed.";
    assert_eq!(upgrade_error(b"x"), why);
    // As in Kafka, the upgrade also fails if only the fields after version 0 are missing.
    assert_eq!(upgrade_error(b"\0\x01\0\0\0\x01\0\x01t\xff\xff\xff\xff"), why);
}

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
    fn no_partition_has_two_owners_with_any_mix_of_protocols(events in events(), classic in 0..2_usize) {
        let mut simulation = Simulation::new(&[]);
        for event in &events {
            let count = simulation.clients.len();
            let index = |raw: u8| usize::from(raw) % count.max(1);
            match *event {
                Event::Enter(new) if count < 5 => simulation.enter(if new { ClientProtocol::Consumer } else { CLASSIC[classic] }, None),
                Event::Pass(time) => simulation.pass(i64::from(time)),
                Event::Restart => simulation.restart(),
                Event::Act(raw) if count > 0 => simulation.act(index(raw)),
                Event::Leave(raw) if count > 0 => simulation.leave(index(raw)),
                Event::Kill(raw) if count > 0 => _ = simulation.clients.remove(index(raw)),
                _ => {}
            }
            prop_assert_eq!(simulation.shared(), Vec::<i32>::new(), "after {:?}: {:?}", event, simulation.clients);
        }
        if !simulation.clients.is_empty() {
            simulation.settle();
        }
    }
}
