//! Changelogs that are truncated, deleted or recreated.

use rdkafka::admin::{AdminOptions, AlterConfig, ResourceSpecifier};
use rdkafka::message::Message as _;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_tests::poll;

use super::{CHANGELOG, COMPACT, Counter, GROUP, PARTITIONS, delete_group, expect_stop, recreate};
use crate::admin::{self, Servers, administer};

pub(crate) fn a_truncated_changelog_stops_the_service_until_a_replay(cluster: &dyn Servers) {
    let mut counter = Counter::stopped(cluster);
    let records = admin::committed_messages(cluster, CHANGELOG);
    let first_row =
        records.iter().find(|record| record.partition() == 0 && record.key().is_some_and(|key| key[0] != 0xff));
    // The state files are complete. Only the first truncation leaves the last checkpoint in the changelog.
    for start in [Offset::Offset(first_row.expect("the store has a row").offset() + 1), Offset::End] {
        truncate(cluster, start);
        expect_stop(counter.start("counter"), "has lost its records before offset", "`topology replay counter`");
    }
    counter.replay();
    let running = counter.count_round("counter");
    truncate(cluster, Offset::End);
    expect_stop(running, "has lost its records before offset", "`topology replay counter`");
}

pub(crate) fn a_deleted_or_recreated_changelog_stops_the_service_until_a_replay() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    admin::delete(&cluster, CHANGELOG);
    expect_stop(counter.start("counter"), "was deleted:", "`topology apply`");
    admin::create(&cluster, CHANGELOG, PARTITIONS, COMPACT);
    expect_stop(counter.start("counter"), "was deleted and recreated", "`topology replay counter`");
    // Without the group's offsets, the other changelog still reveals that this one was recreated.
    delete_group(&cluster, GROUP);
    expect_stop(counter.start("counter"), "was deleted and recreated", "`topology replay counter`");
    counter.replay();
    let running = counter.count_round("counter");
    recreate(&cluster, CHANGELOG);
    expect_stop(running, "was deleted", "`topology replay counter`");
    expect_stop(counter.start("counter"), "was deleted and recreated", "`topology replay counter`");
}

/// Deletes records of the changelog's first partition, as a wrong `cleanup.policy` does.
fn truncate(cluster: &dyn Servers, start: Offset) {
    let policy = AlterConfig::new(ResourceSpecifier::Topic(CHANGELOG)).set("cleanup.policy", "delete");
    let altered = administer(cluster, async |admin, _| admin.alter_configs([&policy], &AdminOptions::new()).await);
    assert!(altered.is_ok_and(|altered| altered[0].is_ok()));
    let mut first = TopicPartitionList::new();
    first.add_partition_offset(CHANGELOG, 0, start).expect("the offset is valid");
    poll::until("the leader knows the new policy", 60, || {
        let deleted = administer(cluster, async |admin, _| admin.delete_records(&first, &AdminOptions::new()).await);
        deleted.and_then(|deleted| deleted.elements()[0].error()).map_err(|error| error.to_string())
    });
}
