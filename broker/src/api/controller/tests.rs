//! Tests elections, ISR changes and reassignments under faults, in simulated time.

mod properties;
mod world;

use kafka_protocol::error::ResponseError;

use crate::api::fault::{Action, Fault};
use crate::error::FaultError;
use world::World;

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

#[test]
fn stopped_broker_loses_leadership_and_leaves_the_isr() {
    let mut world = World::new(&[&[1, 2, 3]]);
    world.inject(Fault::BrokerStopped { broker: 1 });
    let current = world.partition(0);
    assert_eq!((current.leader, current.leader_epoch, current.partition_epoch), (2, 1, 1));
    assert_eq!(current.isr, [2, 3]);
}

#[test]
fn restarted_broker_rejoins_the_isr_without_regaining_leadership() {
    let mut world = World::new(&[&[1, 2, 3]]);
    world.inject(Fault::BrokerStopped { broker: 1 });
    world.lift(&Fault::BrokerStopped { broker: 1 });
    let current = world.partition(0);
    assert_eq!((current.leader, current.leader_epoch), (2, 1));
    assert_eq!(current.isr, [2, 3, 1]);
}

#[test]
fn stopping_a_follower_keeps_the_leader_epoch() {
    let mut world = World::new(&[&[1, 2, 3]]);
    world.inject(Fault::BrokerStopped { broker: 3 });
    let current = world.partition(0);
    assert_eq!((current.leader, current.leader_epoch, current.partition_epoch), (1, 0, 1));
    assert_eq!(current.isr, [1, 2]);
}

#[test]
fn last_replica_stays_in_the_isr_of_a_leaderless_partition() {
    let mut world = World::new(&[&[1, 2]]);
    world.inject(Fault::BrokerStopped { broker: 1 });
    world.inject(Fault::BrokerStopped { broker: 2 });
    let current = world.partition(0);
    assert_eq!((current.leader, current.leader_epoch), (-1, 2));
    assert_eq!(current.isr, [2]);
    world.lift(&Fault::BrokerStopped { broker: 1 });
    assert_eq!(world.partition(0).leader, -1, "broker 1 lacks records that broker 2 has");
    world.lift(&Fault::BrokerStopped { broker: 2 });
    let current = world.partition(0);
    assert_eq!((current.leader, current.isr), (2, vec![2, 1]));
}

#[test]
fn new_partition_is_led_by_a_live_replica() {
    let mut world = World::new(&[&[1, 2]]);
    world.inject(Fault::BrokerStopped { broker: 1 });
    world.add_partition(&[1, 3]);
    let current = world.partition(1);
    assert_eq!((current.leader, current.isr), (3, vec![3]));
}

#[test]
fn unclean_leader_is_elected_if_the_topic_allows_it() {
    let mut world = World::new(&[&[1, 2]]);
    world.configure("unclean.leader.election.enable", "true");
    world.inject(Fault::BrokerStopped { broker: 1 });
    world.inject(Fault::BrokerStopped { broker: 2 });
    world.lift(&Fault::BrokerStopped { broker: 1 });
    let current = world.partition(0);
    assert_eq!((current.leader, current.isr), (1, vec![1]));
}

#[test]
fn frozen_broker_is_fenced_when_its_session_expires() {
    let mut world = World::new(&[&[1, 2, 3]]);
    world.inject(Fault::BrokerFrozen { broker: 1 });
    world.pass(8_999);
    assert_eq!(world.partition(0).leader, 1);
    world.pass(1);
    let current = world.partition(0);
    assert_eq!((current.leader, current.isr), (2, vec![2, 3]));
    world.lift(&Fault::BrokerFrozen { broker: 1 });
    assert_eq!(world.partition(0).isr, [2, 3, 1]);
}

#[test]
fn frozen_follower_leaves_the_isr_after_the_maximum_lag() {
    let mut world = World::new(&[&[1, 2, 3]]);
    world.set("replica.lag.time.max.ms", "2000");
    world.inject(Fault::BrokerFrozen { broker: 3 });
    world.pass(1_999);
    assert_eq!(world.partition(0).isr, [1, 2, 3]);
    world.pass(1);
    assert_eq!(world.partition(0).isr, [1, 2]);
}

#[test]
fn isolated_broker_serves_stale_metadata() {
    let mut world = World::new(&[&[1, 2, 3]]);
    world.inject(Fault::BrokerIsolated { broker: 1 });
    assert_eq!(world.leader_reported_by(1), 1);
    assert_eq!(world.leader_reported_by(2), 2);
    world.lift(&Fault::BrokerIsolated { broker: 1 });
    assert_eq!(world.leader_reported_by(1), 2);
}

#[test]
fn preferred_leaders_are_elected_on_request() {
    let mut world = World::new(&[&[1, 2], &[2, 1], &[3, 1]]);
    world.inject(Fault::BrokerStopped { broker: 1 });
    assert_eq!(world.elect(PREFERRED, 0), Some(ResponseError::PreferredLeaderNotAvailable));
    assert_eq!(world.elect(PREFERRED, 1), Some(ResponseError::ElectionNotNeeded));
    assert_eq!(world.elect(PREFERRED, 7), Some(ResponseError::UnknownTopicOrPartition));
    world.lift(&Fault::BrokerStopped { broker: 1 });
    assert_eq!(world.elect_all(PREFERRED), [(0, None)], "partitions that need no election are left out");
    let current = world.partition(0);
    assert_eq!((current.leader, current.leader_epoch), (1, 2));
}

#[test]
fn unclean_election_needs_a_leaderless_partition_and_a_live_replica() {
    let mut world = World::new(&[&[1, 2]]);
    assert_eq!(world.elect(UNCLEAN, 0), Some(ResponseError::ElectionNotNeeded));
    world.inject(Fault::BrokerStopped { broker: 1 });
    world.inject(Fault::BrokerStopped { broker: 2 });
    assert_eq!(world.elect(UNCLEAN, 0), Some(ResponseError::EligibleLeadersNotAvailable));
    world.lift(&Fault::BrokerStopped { broker: 1 });
    assert_eq!(world.elect(UNCLEAN, 0), None);
    let current = world.partition(0);
    assert_eq!((current.leader, current.isr), (1, vec![1]));
}

#[test]
fn auto_leader_rebalance_restores_preferred_leaders() {
    let mut world = World::new(&[&[1, 2]]);
    world.inject(Fault::BrokerStopped { broker: 1 });
    world.lift(&Fault::BrokerStopped { broker: 1 });
    world.pass(299_000);
    assert_eq!(world.partition(0).leader, 2);
    world.pass(2_000);
    assert_eq!(world.partition(0).leader, 1);
}

#[test]
fn reassignment_lists_adding_and_removing_replicas_until_it_completes() {
    let mut world = World::new(&[&[1, 2]]);
    assert_eq!(world.reassign(0, Some(&[3, 2])), None);
    let current = world.partition(0);
    assert_eq!((current.replicas.as_slice(), current.isr.as_slice()), ([3, 2, 1].as_slice(), [1, 2].as_slice()));
    assert_eq!(world.reassignments(), [(0, vec![3, 2, 1], vec![3], vec![1])]);
    world.pass(world::COPY_MS);
    let current = world.partition(0);
    assert_eq!((current.replicas, current.isr), (vec![3, 2], vec![2, 3]));
    assert_eq!((current.leader, current.leader_epoch), (3, 1), "the old leader is no longer a replica");
    assert!(world.reassignments().is_empty());
}

#[test]
fn reordering_replicas_starts_no_reassignment() {
    let mut world = World::new(&[&[1, 2]]);
    assert_eq!(world.reassign(0, Some(&[2, 1])), None);
    let current = world.partition(0);
    assert_eq!((current.replicas, current.leader, current.leader_epoch), (vec![2, 1], 1, 0));
    assert!(world.reassignments().is_empty());
}

#[test]
fn cancelled_reassignment_restores_the_replicas() {
    let mut world = World::new(&[&[1, 2]]);
    assert_eq!(world.reassign(0, None), Some(ResponseError::NoReassignmentInProgress));
    world.reassign(0, Some(&[3]));
    assert_eq!(world.reassign(0, None), None);
    let current = world.partition(0);
    assert_eq!((current.replicas, current.isr, current.leader), (vec![1, 2], vec![1, 2], 1));
}

#[test]
fn offline_adding_replica_blocks_the_reassignment() {
    let mut world = World::new(&[&[1, 2]]);
    world.inject(Fault::BrokerStopped { broker: 3 });
    world.reassign(0, Some(&[1, 3]));
    world.pass(world::COPY_MS);
    assert_eq!(world.reassignments().len(), 1);
    world.lift(&Fault::BrokerStopped { broker: 3 });
    assert_eq!(world.partition(0).replicas, [1, 3]);
}

#[test]
fn invalid_reassignments_are_rejected() {
    let mut world = World::new(&[&[1, 2]]);
    for replicas in [vec![], vec![1, 1], vec![1, 7], vec![1, -2]] {
        assert_eq!(world.reassign(0, Some(&replicas)), Some(ResponseError::InvalidReplicaAssignment), "{replicas:?}");
    }
    assert_eq!(world.reassign(9, Some(&[1])), Some(ResponseError::UnknownTopicOrPartition));
    assert_eq!(world.resize(0, &[1, 2, 3], false), Some(ResponseError::InvalidReplicationFactor));
    assert_eq!(world.resize(0, &[1, 2, 3], true), None);
}

#[test]
fn leaders_are_moved_on_demand() {
    let mut world = World::new(&[&[1, 2, 3]]);
    let move_to = |to| Action::MoveLeader { topic: "t".to_owned(), partition: 0, to };
    world.perform(move_to(None)).expect("2 is in sync");
    assert_eq!(world.partition(0).leader, 2);
    world.perform(move_to(Some(1))).expect("1 is in sync");
    world.inject(Fault::BrokerStopped { broker: 3 });
    let not_eligible = FaultError::NotEligible { broker: 3, topic: "t".to_owned(), partition: 0 };
    assert_eq!(world.perform(move_to(Some(3))), Err(not_eligible));
    let current = world.partition(0);
    assert_eq!((current.leader, current.leader_epoch), (1, 2));
}

#[test]
fn clock_shift_runs_the_tasks_that_become_due() {
    let mut world = World::new(&[&[1, 2, 3]]);
    world.inject(Fault::BrokerFrozen { broker: 1 });
    let before = world.now();
    world.perform(Action::ShiftClock { millis: 60_000 }).expect("the clock can shift forward");
    world.pass(0);
    assert_eq!((world.now() - before, world.partition(0).leader), (60_000, 2));
    assert!(world.deadline() <= world.wall() + 300_000, "deadlines are in wall-clock time");
    world.perform(Action::ShiftClock { millis: -90_000 }).expect("the clock can shift backward");
    world.pass(0);
    assert_eq!(world.now() - before, -30_000);
    assert!(world.deadline() <= world.wall() + 300_000, "periodic tasks are rescheduled");
}
