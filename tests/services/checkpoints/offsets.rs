//! Offsets that are missing, or that a tool has moved.

use rdkafka::message::Message as _;
use topology_tests::poll;

use super::{Counter, GROUP, commit, delete_group, expect_stop};
use crate::admin::{self, Servers};
use crate::counts::BY_CUSTOMER;

pub(crate) fn deleted_offsets_are_recovered(cluster: &dyn Servers) {
    let mut counter = Counter::stopped(cluster);
    for role in ["counter", "late counter"] {
        delete_group(cluster, GROUP);
        let log = counter.count_round(role).stop();
        assert!(log.contains("has expired or was deleted; continuing at offset"), "{log}");
    }
}

pub(crate) fn rewound_offsets_apply_no_record_twice() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    commit(&cluster, &[("orders", 0, 3), ("orders", 1, 0)], "");
    let log = counter.count_round("counter").stop();
    assert!(log.contains("the group's offset was moved back to 3"), "{log}");
    // This metadata marks the offsets as the processor's own commit, so only the restore can detect the rewind.
    commit(&cluster, &[(BY_CUSTOMER.name(), 0, 0), (BY_CUSTOMER.name(), 1, 0)], "host -");
    let log = counter.count_round("counter").stop();
    assert!(log.contains("the group's offset is 0, behind the state"), "{log}");
}

pub(crate) fn advanced_offsets_skip_records() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    admin::write(&cluster, "orders", 0, &["no number"]);
    commit(&cluster, &[("orders", 0, admin::end_offset(&cluster, "orders", 0))], "");
    counter.count_round("counter").stop();
}

pub(crate) fn state_without_a_checkpoint_is_adopted_only_with_its_offsets() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let offsets = counter.offsets();
    counter.remove_checkpoints(&[]);
    expect_stop(counter.start("counter"), "could apply the same records twice", "`topology offsets reset counter");

    counter.remove_checkpoints(&offsets);
    let adopting = counter.start("counter");
    poll::until("each task has written its checkpoint", 60, || {
        let records = admin::committed_messages(&cluster, "counters-rates-changelog");
        let is_written = |&(topic, partition, _): &(&str, i32, i64)| {
            let input = if topic == "orders" { format!("/orders/{partition}") } else { String::new() };
            let key = [&b"\xff\xfftopology-offsets"[..], input.as_bytes()].concat();
            records.iter().any(|record| record.key() == Some(key.as_slice()) && record.partition() == partition)
        };
        if offsets.iter().all(is_written) { Ok(()) } else { Err(adopting.output()) }
    });
    adopting.stop();
    delete_group(&cluster, GROUP);
    counter.count_round("counter").stop();
}

pub(crate) fn an_interrupted_adoption_is_refused_without_the_offsets() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let offsets = counter.offsets();
    let mut checkpoints = admin::committed_messages(&cluster, "counters-rates-changelog");
    checkpoints.retain(|record| record.key() == Some(b"\xff\xfftopology-offsets/orders/0"));
    // The changelogs are now as if only one task had committed since the upgrade.
    counter.remove_checkpoints_in_place();
    admin::copy(&cluster, &checkpoints, "counters-rates-changelog");
    delete_group(&cluster, GROUP);
    expect_stop(counter.start("counter"), "`orders[1]`", "`topology offsets reset counter");

    let (stateless, stateful): (Vec<_>, Vec<_>) = offsets.into_iter().partition(|(topic, ..)| *topic == "orders");
    commit(&cluster, &stateful, "");
    expect_stop(counter.start("counter"), "has offsets for `orders[1]`:", "`--partition`");
    commit(&cluster, &stateless[1..], "");
    counter.count_round("counter").stop();
}

pub(crate) fn the_deleted_offset_of_a_partition_without_a_checkpoint_is_refused() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let offsets = counter.offsets();
    let without = |tp: (&str, i32)| offsets.iter().copied().filter(|own| (own.0, own.1) != tp).collect::<Vec<_>>();
    // Before the first commit, only the state of a task shows that its partition was read.
    counter.remove_checkpoints(&without((BY_CUSTOMER.name(), 1)));
    admin::write(&cluster, BY_CUSTOMER.name(), 1, &["0"]);
    expect_stop(counter.start("counter"), &format!("has offsets for `{}[1]`:", BY_CUSTOMER.name()), "`--partition`");

    let end = admin::end_offset(&cluster, BY_CUSTOMER.name(), 1);
    commit(&cluster, &[(BY_CUSTOMER.name(), 1, end)], "host 127.0.0.1:8080");
    counter.count_round("counter").stop();
    let (mut offsets, mut lists) = (counter.offsets(), admin::committed_messages(&cluster, "counters-rates-changelog"));
    offsets.retain(|own| (own.0, own.1) != ("orders", 1));
    lists.retain(|record| record.key() == Some(b"\xff\xfftopology-offsets-read1"));
    // The changelogs are now as if the task of that partition had not committed since the upgrade.
    counter.remove_checkpoints_in_place();
    admin::copy(&cluster, &lists, "counters-rates-changelog");
    delete_group(&cluster, GROUP);
    commit(&cluster, &offsets, "host 127.0.0.1:8080");
    expect_stop(counter.start("counter"), "has offsets for `orders[1]`:", "`--partition`");
}
