//! Input topics that are deleted and recreated.

use std::time::Duration;

use broker::{Fault, FaultEffect, RequestFault};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::topic_partition_list::TopicPartitionList;
use topology_tests::poll;

use super::{Counter, GROUP, PARTITIONS, commit};
use crate::counts::BY_CUSTOMER;
use crate::{admin, recreated};

pub(crate) fn inputs_recreated_during_downtime_are_read_from_the_beginning() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    for topic in ["orders", BY_CUSTOMER.name()] {
        admin::delete(&cluster, topic);
        admin::create(&cluster, topic, PARTITIONS, &[]);
    }
    let log = counter.count_round("late counter").stop();
    assert!(log.contains("was deleted and recreated since the last checkpoint"), "{log}");
    assert!(log.contains("it is unknown whether that was its end"), "{log}");
}

pub(crate) fn an_offset_of_a_deleted_input_skips_no_record() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    recreated::recreate_before_a_late_commit(&cluster, GROUP, PARTITIONS);
    // The second round takes the topic past the old offsets.
    counter.write_round();
    let log = counter.count_round("counter").stop();
    assert!(log.contains("belongs to a deleted topic"), "{log}");
    // The metadata of an aggregate or an earlier release has no topic id, so only the checkpoint shows the recreation.
    counter.recreate_before_an_unidentified_commit("orders");
    (0..2).for_each(|_| counter.write_round());
    let log = counter.count_round("counter").stop();
    assert!(log.contains("belongs to a deleted topic"), "{log}");
}

/// A stateful task sees its checkpoint only after the restore, and the member commits the offset again before that.
pub(crate) fn an_offset_of_a_deleted_input_is_still_ignored_after_an_interrupted_restore() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    counter.recreate_before_an_unidentified_commit(BY_CUSTOMER.name());
    let failure = FaultEffect::Fail { error: "NOT_LEADER_OR_FOLLOWER".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("Fetch", failure))).expect("a fault can be injected");
    counter.state = tempfile::tempdir().expect("a temporary directory can be created");
    let restoring = counter.start("counter");
    let consumer: BaseConsumer = admin::client(&cluster, &[("group.id", GROUP)]);
    poll::until("the offsets are renewed", 30, || {
        let mut request = TopicPartitionList::new();
        request.add_partition_range(BY_CUSTOMER.name(), 0, PARTITIONS - 1);
        let offsets = consumer.committed_offsets(request, Duration::from_secs(30)).expect("the cluster responds");
        let is_renewed = offsets.elements().iter().all(|offset| offset.metadata() != "host -");
        if is_renewed { Ok(()) } else { Err(restoring.output()) }
    });
    restoring.stop();
    cluster.lift_all().expect("the fault can be lifted");
    (0..2).for_each(|_| counter.write_round());
    let log = counter.count_round("counter").stop();
    assert!(log.contains("belongs to a deleted topic"), "{log}");
}

/// A restored or mirrored topic has a new id, and a tool sets the offsets that the group had before.
pub(crate) fn an_offset_that_a_tool_has_set_in_a_restored_input_is_used() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let mut offsets = counter.offsets();
    offsets.retain(|(topic, ..)| *topic == BY_CUSTOMER.name());
    admin::delete(&cluster, BY_CUSTOMER.name());
    admin::create(&cluster, BY_CUSTOMER.name(), PARTITIONS, &[]);
    for (topic, partition, offset) in &offsets {
        let processed: Vec<String> = (0..*offset).map(|order| order.to_string()).collect();
        admin::write(&cluster, topic, *partition, &processed);
    }
    commit(&cluster, &offsets, "");
    let log = counter.count_round("counter").stop();
    assert!(log.contains("since the last checkpoint") && !log.contains("belongs to a deleted topic"), "{log}");
}

pub(crate) fn an_input_that_is_recreated_under_the_processor_is_counted_once() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let running = counter.count_round("counter");
    admin::delete(&cluster, "orders");
    admin::create(&cluster, "orders", PARTITIONS, &[]);
    (0..3).for_each(|_| counter.write_round());
    counter.assert_counted(&running);
    running.stop();
}
