//! Tests the content and the timing of `Fetch` responses.

use kafka_protocol::error::ResponseError as E;

use super::world::{NAME, TOPIC, World, batch, fetch_request, fetch_response, from, key};
use crate::api::machine::Outcome;
use crate::protocol::records::header::update_checksum;
use crate::storage::metadata::change::{Change, PartitionState};

fn size(data: &kafka_protocol::messages::fetch_response::PartitionData) -> usize {
    data.records.as_ref().map_or(0, bytes::Bytes::len)
}

fn lead(world: &mut World, partition: i32, leader: i32, leader_epoch: i32) {
    let state = PartitionState::from(world.machine.metadata.partition(key(partition)).expect("the partition exists"));
    let to = PartitionState { leader, leader_epoch, ..state };
    world
        .machine
        .commit(vec![Change::PartitionChanged { id: TOPIC, partition, to }])
        .expect("in-memory writes succeed");
}

#[test]
fn fetch_at_the_log_end_waits_for_the_next_append() {
    let mut world = World::new();
    let request = fetch_request(vec![from(0, 0)]).with_max_wait_ms(500);
    assert!(matches!(world.send(1, 12, request), Outcome::Parked));
    assert!(world.pass(100).is_empty());
    let now = world.now;
    world.produce(0, &batch(now, &["a"]));
    let responses = world.responses();
    assert_eq!(responses.len(), 1);
    let response = fetch_response(responses.into_iter().next().expect("there is one response"));
    assert!(size(&response.responses[0].partitions[0]) > 0);
}

#[test]
fn fetch_returns_no_records_after_max_wait() {
    let mut world = World::new();
    let request = fetch_request(vec![from(0, 0)]).with_max_wait_ms(500);
    assert!(matches!(world.send(1, 12, request), Outcome::Parked));
    assert!(world.pass(499).is_empty());
    let response = fetch_response(world.pass(1).remove(0));
    assert_eq!((response.error_code, size(&response.responses[0].partitions[0])), (0, 0));
}

#[test]
fn fetch_waits_for_min_bytes() {
    let mut world = World::new();
    let one = batch(world.now, &["a"]);
    let min = i32::try_from(2 * one.len()).expect("the number fits");
    let request = fetch_request(vec![from(0, 0)]).with_max_wait_ms(500).with_min_bytes(min);
    assert!(matches!(world.send(1, 12, request), Outcome::Parked));
    world.produce(0, &one);
    assert!(world.responses().is_empty());
    world.produce(0, &one);
    assert_eq!(world.responses().len(), 1);
}

#[test]
fn leader_change_completes_a_parked_fetch() {
    let mut world = World::new();
    let request = fetch_request(vec![from(0, 0)]).with_max_wait_ms(500);
    assert!(matches!(world.send(1, 10, request), Outcome::Parked));
    lead(&mut world, 0, 2, 1);
    let response = fetch_response(world.responses().remove(0));
    assert_eq!(response.responses[0].partitions[0].error_code, E::NotLeaderOrFollower.code());
}

#[test]
fn topic_deletion_completes_a_parked_fetch() {
    let mut world = World::new();
    let request = fetch_request(vec![from(0, 0)]).with_max_wait_ms(500);
    assert!(matches!(world.send(1, 13, request), Outcome::Parked));
    world
        .machine
        .commit(vec![Change::TopicDeleted { id: TOPIC, name: NAME.to_owned() }])
        .expect("in-memory writes succeed");
    let response = fetch_response(world.responses().remove(0));
    assert_eq!(response.responses[0].partitions[0].error_code, E::UnknownTopicId.code());
}

#[test]
fn disconnect_cancels_a_parked_fetch() {
    let mut world = World::new();
    let request = fetch_request(vec![from(0, 0)]).with_max_wait_ms(500);
    assert!(matches!(world.send(1, 12, request), Outcome::Parked));
    world.machine.disconnected(crate::api::machine::ConnectionId(1));
    let now = world.now;
    world.produce(0, &batch(now, &["a"]));
    assert!(world.pass(1000).is_empty());
}

#[test]
fn first_batch_is_returned_even_if_it_exceeds_max_bytes() {
    let mut world = World::new();
    let now = world.now;
    for partition in 0..2 {
        world
            .machine
            .logs
            .get_mut(key(partition))
            .expect("the partition exists")
            .append(&batch(now, &["a", "b"]), 0)
            .expect("in-memory writes succeed");
        lead(&mut world, partition, 1, 1);
    }
    let request = fetch_request(vec![from(0, 0).with_partition_max_bytes(1), from(1, 0)]).with_max_bytes(1);
    let response = world.fetched(1, 12, request);
    let sizes: Vec<usize> = response.responses[0].partitions.iter().map(size).collect();
    assert!(sizes[0] > 0);
    assert_eq!(sizes[1], 0);
}

#[test]
fn unknown_partition_does_not_complete_the_fetch_early() {
    let mut world = World::new();
    let request = fetch_request(vec![from(9, 0), from(0, 0)]).with_max_wait_ms(500);
    assert!(matches!(world.send(1, 12, request), Outcome::Parked));
    let response = fetch_response(world.pass(500).remove(0));
    let codes: Vec<i16> = response.responses[0].partitions.iter().map(|data| data.error_code).collect();
    assert_eq!(codes, [0, E::UnknownTopicOrPartition.code()]);
    let alone = fetch_request(vec![from(9, 0)]).with_max_wait_ms(500);
    assert!(matches!(world.send(1, 12, alone), Outcome::Reply(_)));
}

#[test]
fn offsets_and_epochs_are_checked() {
    let mut world = World::new();
    let now = world.now;
    world.produce(0, &batch(now, &["a"]));
    assert_eq!(world.fetch(1, from(0, 2)).error_code, E::OffsetOutOfRange.code());
    assert_eq!(world.fetch(1, from(0, 0).with_current_leader_epoch(1)).error_code, E::UnknownLeaderEpoch.code());
    lead(&mut world, 0, 1, 3);
    assert_eq!(world.fetch(1, from(0, 0).with_current_leader_epoch(1)).error_code, E::FencedLeaderEpoch.code());
    assert_eq!(world.fetch(1, from(0, 0).with_current_leader_epoch(3)).error_code, 0);
}

#[test]
fn fetch_beyond_the_end_of_an_epoch_returns_the_diverging_epoch() {
    let mut world = World::new();
    let now = world.now;
    world.produce(0, &batch(now, &["a"]));
    lead(&mut world, 0, 1, 2);
    world.produce(0, &batch(now, &["b"]));
    let data = world.fetch(1, from(0, 5).with_last_fetched_epoch(0));
    assert_eq!((data.diverging_epoch.epoch, data.diverging_epoch.end_offset), (0, 1));
    assert_eq!(world.fetch(1, from(0, 1).with_last_fetched_epoch(0)).diverging_epoch.end_offset, -1);
}

#[test]
fn consumers_can_fetch_from_followers_since_version_11() {
    let mut world = World::new();
    let now = world.now;
    world.produce(0, &batch(now, &["a"]));
    assert!(size(&world.fetch(2, from(0, 0))) > 0);
    let older = world.fetched(2, 10, fetch_request(vec![from(0, 0)]));
    assert_eq!(older.responses[0].partitions[0].error_code, E::NotLeaderOrFollower.code());
}

#[test]
fn rack_aware_leader_returns_a_preferred_read_replica() {
    let selector = ("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector");
    let mut world = World::with(&[selector], &[]);
    let request_for = |rack: &str| {
        let rack = kafka_protocol::protocol::StrBytes::from_string(rack.to_owned());
        fetch_request(vec![from(0, 0)]).with_rack_id(rack)
    };
    let preferred = |world: &mut World, rack| {
        world.fetched(1, 12, request_for(rack)).responses[0].partitions[0].preferred_read_replica.0
    };
    assert_eq!(preferred(&mut world, "az-3"), 3);
    assert_eq!(preferred(&mut world, "az-1"), -1);
    assert_eq!(preferred(&mut world, "az-9"), -1);
    assert_eq!(preferred(&mut world, ""), -1);
    assert_eq!(preferred(&mut World::new(), "az-3"), -1, "the default selector prefers no replica");
}

#[test]
fn read_committed_stops_at_the_last_stable_offset() {
    let mut world = World::new();
    let now = world.now;
    world.produce(0, &batch(now, &["a"]));
    let mut open = super::world::sequenced(now, 5, 0, 0);
    open[22] |= 0b1_0000;
    update_checksum(&mut open);
    world
        .machine
        .logs
        .get_mut(key(0))
        .expect("the partition exists")
        .append(&open, 0)
        .expect("in-memory writes succeed");
    let committed = |offset| fetch_request(vec![from(0, offset)]).with_isolation_level(1);
    let response = world.fetched(1, 12, committed(0));
    let data = &response.responses[0].partitions[0];
    assert_eq!((data.high_watermark, data.last_stable_offset), (2, 1));
    assert_eq!(size(data), batch(now, &["a"]).len());
    assert_eq!(data.aborted_transactions.as_deref(), Some(&[][..]));
    assert_eq!(size(&world.fetched(1, 12, committed(1)).responses[0].partitions[0]), 0);
    assert!(size(&world.fetch(1, from(0, 1))) > 0, "read_uncommitted sees the open transaction");
}
