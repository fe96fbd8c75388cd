//! AddOffsetsToTxn and TxnOffsetCommit.

use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{AddOffsetsToTxnRequest, GroupId, TxnOffsetCommitRequest};

use super::{Producer, end, end_txn, producer, wait_for_completion};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};
use crate::scenarios::groups::{group, join_alone};
use crate::scenarios::offsets;

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("add offsets: of a group", offsets_added),
    ("txn offset commit: in every version", offsets_committed),
    ("txn offset commit: invalid requests", invalid_offset_commits),
    ("txn offset commit: pending and stable", pending_offsets),
];

fn add_offsets(producer: &Producer, group: &GroupId) -> AddOffsetsToTxnRequest {
    AddOffsetsToTxnRequest::default()
        .with_transactional_id(producer.id.clone())
        .with_producer_id(producer.pid.into())
        .with_producer_epoch(producer.epoch)
        .with_group_id(group.clone())
}

fn offsets_added(client: &mut RecordingClient) {
    let (group, _) = group(client, "group");
    let txn = producer(client, "id");
    for version in 0..=4 {
        client.request(txn.broker, version, &add_offsets(&txn, &group));
    }
    for version in [1, 3] {
        client.request(txn.broker, version, &add_offsets(&Producer { epoch: 7, ..txn.clone() }, &group));
    }
    client.request(txn.broker, 3, &add_offsets(&Producer { pid: 987_654, ..txn.clone() }, &group));
    client.request(txn.broker, 3, &add_offsets(&txn, &GroupId(text(""))));
    client.request(txn.broker % 3 + 1, 3, &add_offsets(&txn, &group));
    end_txn(client, 4, &txn, &end(&txn, true));
}

fn commit_offsets(
    client: &RecordingClient,
    producer: &Producer,
    group: &GroupId,
    offset: i64,
) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition::default()
        .with_partition_index(0)
        .with_committed_offset(offset)
        .with_committed_metadata(Some(text("m")));
    let topic =
        TxnOffsetCommitRequestTopic::default().with_name(client.topic("orders")).with_partitions(vec![partition]);
    TxnOffsetCommitRequest::default()
        .with_transactional_id(producer.id.clone())
        .with_group_id(group.clone())
        .with_producer_id(producer.pid.into())
        .with_producer_epoch(producer.epoch)
        .with_topics(vec![topic])
}

fn offsets_committed(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, coordinator) = group(client, "group");
    let txn = producer(client, "id");
    client.request(txn.broker, 3, &add_offsets(&txn, &group));
    for version in 0..=5 {
        client.request(coordinator, version, &commit_offsets(client, &txn, &group, i64::from(version)));
    }
    client.request(coordinator, 9, &offsets::fetch(&group, None));
    end_txn(client, 4, &txn, &end(&txn, true));
    wait_for_completion(client, &txn);
    client.request(coordinator, 9, &offsets::fetch(&group, None));
}

fn invalid_offset_commits(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, coordinator) = group(client, "group");
    let txn = producer(client, "id");
    // A commit for a group that was not added to the transaction.
    let request = commit_offsets(client, &txn, &group, 1);
    client.request(coordinator, 3, &request);
    client.request(coordinator, 4, &request);
    client.request(txn.broker, 3, &add_offsets(&txn, &group));
    for (generation, member) in [(1, "nobody"), (-1, "nobody"), (1, "")] {
        client.request(
            coordinator,
            4,
            &request.clone().with_generation_id_or_member_epoch(generation).with_member_id(text(member)),
        );
    }
    let only = join_alone(client, coordinator, &group, &[]);
    for (generation, member) in [(1, &*only.id), (2, &*only.id), (1, "nobody"), (-1, "")] {
        client.request(
            coordinator,
            4,
            &request.clone().with_generation_id_or_member_epoch(generation).with_member_id(text(member)),
        );
    }
    client.request(coordinator, 4, &request.clone().with_group_instance_id(Some(text("one"))));
    client.request(coordinator % 3 + 1, 4, &request);
    client.request(coordinator, 4, &request.clone().with_producer_epoch(7));
    let mut wrong = request.clone();
    wrong.topics[0].partitions[0].partition_index = 7;
    client.request(coordinator, 4, &wrong);
    wrong.topics[0].partitions[0].partition_index = 0;
    wrong.topics[0].partitions[0].committed_metadata = Some(text(&"m".repeat(4097)));
    client.request(coordinator, 4, &wrong);
    wrong.topics[0].name = client.topic("nowhere");
    client.request(coordinator, 4, &wrong);
}

fn pending_offsets(client: &mut RecordingClient) {
    client.create("orders", &[&[1, 2]], &[]);
    let (group, coordinator) = group(client, "group");
    let txn = producer(client, "id");
    for (committed, offset) in [(true, 5), (false, 6)] {
        client.until("the group is added", |client| {
            let response = client.unrecorded(txn.broker, 3, &add_offsets(&txn, &group));
            (response.error_code == 0).then_some(())
        });
        client.request(coordinator, 3, &commit_offsets(client, &txn, &group, offset));
        for stable in [true, false] {
            for topic in [Some((client.topic("orders"), &[0, 1][..])), None] {
                let request = offsets::fetch(&group, topic).with_require_stable(stable);
                client.request_sorted(coordinator, 9, &request, offsets::in_order);
            }
        }
        end_txn(client, 4, &txn, &end(&txn, committed));
        wait_for_completion(client, &txn);
        client.request(coordinator, 9, &offsets::fetch(&group, None).with_require_stable(true));
    }
}
