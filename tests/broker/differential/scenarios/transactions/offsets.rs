//! AddOffsetsToTxn and TxnOffsetCommit.

use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{AddOffsetsToTxnRequest, GroupId, TxnOffsetCommitRequest};

use super::{Producer, end, ended, producer, settled};
use crate::Scenario;
use crate::scenarios::groups::{alone, group};
use crate::scenarios::offsets;
use crate::recording_client::{World, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("add offsets: of a group", offsets_added),
    ("txn offset commit: in every version", offsets_committed),
    ("txn offset commit: what it refuses", offset_commit_refused),
    ("txn offset commit: pending and stable", pending_offsets),
];

fn add_offsets(producer: &Producer, group: &GroupId) -> AddOffsetsToTxnRequest {
    AddOffsetsToTxnRequest::default()
        .with_transactional_id(producer.id.clone())
        .with_producer_id(producer.number.into())
        .with_producer_epoch(producer.epoch)
        .with_group_id(group.clone())
}

fn offsets_added(world: &mut World) {
    let (group, _) = group(world, "group");
    let known = producer(world, "id");
    for version in 0..=4 {
        world.request(known.broker, version, &add_offsets(&known, &group));
    }
    for version in [1, 3] {
        world.request(known.broker, version, &add_offsets(&Producer { epoch: 7, ..known.clone() }, &group));
    }
    world.request(known.broker, 3, &add_offsets(&Producer { number: 987_654, ..known.clone() }, &group));
    world.request(known.broker, 3, &add_offsets(&known, &GroupId(text(""))));
    world.request(known.broker % 3 + 1, 3, &add_offsets(&known, &group));
    ended(world, 4, &known, &end(&known, true));
}

fn commit_offsets(world: &World, producer: &Producer, group: &GroupId, offset: i64) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition::default()
        .with_partition_index(0)
        .with_committed_offset(offset)
        .with_committed_metadata(Some(text("m")));
    let topic =
        TxnOffsetCommitRequestTopic::default().with_name(world.topic("orders")).with_partitions(vec![partition]);
    TxnOffsetCommitRequest::default()
        .with_transactional_id(producer.id.clone())
        .with_group_id(group.clone())
        .with_producer_id(producer.number.into())
        .with_producer_epoch(producer.epoch)
        .with_topics(vec![topic])
}

fn offsets_committed(world: &mut World) {
    world.create("orders", &[&[1, 2]], &[]);
    let (group, coordinator) = group(world, "group");
    let known = producer(world, "id");
    world.request(known.broker, 3, &add_offsets(&known, &group));
    for version in 0..=5 {
        world.request(coordinator, version, &commit_offsets(world, &known, &group, i64::from(version)));
    }
    world.request(coordinator, 9, &offsets::fetch(&group, None));
    ended(world, 4, &known, &end(&known, true));
    settled(world, &known);
    world.request(coordinator, 9, &offsets::fetch(&group, None));
}

fn offset_commit_refused(world: &mut World) {
    world.create("orders", &[&[1, 2]], &[]);
    let (group, coordinator) = group(world, "group");
    let known = producer(world, "id");
    // Of a group that was not added.
    let request = commit_offsets(world, &known, &group, 1);
    world.request(coordinator, 3, &request);
    world.request(coordinator, 4, &request);
    world.request(known.broker, 3, &add_offsets(&known, &group));
    for (generation, member) in [(1, "nobody"), (-1, "nobody"), (1, "")] {
        world.request(coordinator, 4, &request.clone().with_generation_id(generation).with_member_id(text(member)));
    }
    let only = alone(world, coordinator, &group, &[]);
    for (generation, member) in [(1, &*only.id), (2, &*only.id), (1, "nobody"), (-1, "")] {
        world.request(coordinator, 4, &request.clone().with_generation_id(generation).with_member_id(text(member)));
    }
    world.request(coordinator, 4, &request.clone().with_group_instance_id(Some(text("one"))));
    world.request(coordinator % 3 + 1, 4, &request);
    world.request(coordinator, 4, &request.clone().with_producer_epoch(7));
    let mut wrong = request.clone();
    wrong.topics[0].partitions[0].partition_index = 7;
    world.request(coordinator, 4, &wrong);
    wrong.topics[0].partitions[0].partition_index = 0;
    wrong.topics[0].partitions[0].committed_metadata = Some(text(&"m".repeat(4097)));
    world.request(coordinator, 4, &wrong);
    wrong.topics[0].name = world.topic("nowhere");
    world.request(coordinator, 4, &wrong);
}

fn pending_offsets(world: &mut World) {
    world.create("orders", &[&[1, 2]], &[]);
    let (group, coordinator) = group(world, "group");
    let known = producer(world, "id");
    for (committed, offset) in [(true, 5), (false, 6)] {
        world.until("the group is added", |world| {
            let response = world.quiet(known.broker, 3, &add_offsets(&known, &group));
            (response.error_code == 0).then_some(())
        });
        world.request(coordinator, 3, &commit_offsets(world, &known, &group, offset));
        for stable in [true, false] {
            for topic in [Some((world.topic("orders"), &[0, 1][..])), None] {
                let request = offsets::fetch(&group, topic).with_require_stable(stable);
                world.request_sorted(coordinator, 9, &request, offsets::in_order);
            }
        }
        ended(world, 4, &known, &end(&known, committed));
        settled(world, &known);
        world.request(coordinator, 9, &offsets::fetch(&group, None).with_require_stable(true));
    }
}
