//! No offset of a deleted topic skips or reorders the records of a new topic with the same name.

use std::time::{Duration, Instant};

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::checkpoints::expect_stop;
use crate::process::Service;

const ABORTED: &str = "an input topic was recreated";
const STARTED_OVER: &str = "the topic was deleted and recreated";

/// A cluster that keeps working without one of its brokers.
fn three_brokers() -> Cluster {
    let mut builder = Cluster::builder().brokers(3).config("group.initial.rebalance.delay.ms", "0");
    for topics in ["default", "offsets.topic", "transaction.state.log"] {
        builder = builder.config(&format!("{topics}.replication.factor"), "2");
    }
    let builder = builder.config("min.insync.replicas", "1").config("transaction.state.log.min.isr", "1");
    builder.start().expect("a cluster starts")
}

/// Writes `count` orders with the values `PREFIX-NUMBER`.
fn write(cluster: &dyn Servers, prefix: &str, count: usize) -> Vec<String> {
    let values: Vec<String> = (0..count).map(|number| format!("{prefix}-{number}")).collect();
    admin::write(cluster, "orders", 0, &values);
    values
}

fn recreate(cluster: &dyn Servers, partitions: i32) {
    admin::delete(cluster, "orders");
    admin::create(cluster, "orders", partitions, &[]);
}

/// Recreates `orders` and commits the group's old offsets again, as the late commit of a killed process does.
pub(crate) fn recreate_before_a_late_commit(cluster: &dyn Servers, group: &str, partitions: i32) {
    let consumer: BaseConsumer = admin::client(cluster, &[("group.id", group)]);
    let mut request = TopicPartitionList::new();
    request.add_partition_range("orders", 0, partitions - 1);
    let old = consumer.committed_offsets(request, Duration::from_secs(30)).expect("the cluster responds");
    recreate(cluster, partitions);
    consumer.commit(&old, CommitMode::Sync).expect("the group has no members");
}

fn wait_for_copies(cluster: &dyn Servers, copier: &Service, expected: &[String]) {
    let copies = poll::until("the orders are copied", 60, || {
        let copies = admin::committed_values(cluster, "copies");
        if copies.last() == expected.last() { Ok(copies) } else { Err(copier.output()) }
    });
    assert_eq!(copies, expected, "{}", copier.output());
}

pub(crate) fn a_late_commit_skips_no_record_of_the_new_topic() {
    let cluster = admin::cluster();
    for role in ["copier", "copier once"] {
        admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
        let mut expected = Vec::new();
        for (prefix, count) in [("old", 10), ("new", 30)] {
            if prefix == "new" {
                recreate_before_a_late_commit(&cluster, "copiers", 1);
            }
            expected.extend(write(&cluster, prefix, count));
            let copier = Service::start(role, &cluster, &[]);
            wait_for_copies(&cluster, &copier, &expected);
            admin::wait_caught_up(&cluster, "copiers", "orders");
            let log = copier.stop();
            assert_eq!(log.contains("belongs to a deleted topic"), prefix == "new", "{log}");
        }
        admin::delete(&cluster, "orders");
        admin::delete(&cluster, "copies");
    }
}

/// A plain consumer stands in for an instance of an earlier release, whose offsets have no topic id.
pub(crate) fn a_late_commit_of_an_earlier_release_stops_the_service_until_a_tool_sets_the_offset() {
    let cluster = admin::cluster();
    let start = |role| Service::start(role, &cluster, &[("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200")]);
    let commit = |consumer: &BaseConsumer, partition| {
        let mut offsets = TopicPartitionList::new();
        offsets.add_partition_offset("orders", partition, Offset::Offset(2)).expect("the offset is valid");
        consumer.commit(&offsets, CommitMode::Sync).map_err(|error| error.to_string())
    };
    for role in ["copier", "copier once"] {
        admin::create_all(&cluster, &["orders", "copies"], 2, &[]);
        let copier = start(role);
        copier.wait_for("owns orders[0] orders[1]", 1);
        recreate(&cluster, 2);
        let settings = [("group.id", "copiers"), ("partition.assignment.strategy", "cooperative-sticky")];
        let quiet = [("enable.auto.commit", "false"), ("heartbeat.interval.ms", "200")];
        let earlier: BaseConsumer = admin::client(&cluster, &[settings, quiet].concat());
        earlier.subscribe(&["orders"]).expect("a client can subscribe");
        let partition = poll::until("the earlier release has committed", 60, || {
            drop(earlier.poll(Duration::from_millis(100)));
            let owned = earlier.assignment().expect("the consumer has an assignment");
            let partition = owned.elements().first().ok_or_else(|| copier.output())?.partition();
            commit(&earlier, partition).map(|()| partition)
        });
        admin::write(&cluster, "orders", partition, &["first", "second", "third"]);
        drop(earlier);
        let cause = format!("offset 2 of orders[{partition}] after the topic was deleted and recreated");
        expect_stop(copier, &cause, "`topology offsets reset copiers");
        expect_stop(start(role), &cause, "`topology offsets reset copiers");

        let tool: BaseConsumer = admin::client(&cluster, &[("group.id", "copiers")]);
        poll::until("the group has no members", 60, || commit(&tool, partition));
        let copier = start(role);
        wait_for_copies(&cluster, &copier, &["third".to_owned()]);
        copier.stop();
        admin::delete(&cluster, "orders");
        admin::delete(&cluster, "copies");
    }
}

/// Whether the client reads past its old offset before the new id is polled depends on timing, so this repeats until it
/// has happened.
pub(crate) fn a_topic_that_outgrows_the_old_one_is_copied_once_and_in_order(cluster: &dyn Servers) {
    admin::create_all(cluster, &["orders", "copies"], 1, &[]);
    let (copier, mut expected) = (Service::start("copier once", cluster, &[]), Vec::new());
    for round in 1.. {
        expected.extend(write(cluster, &format!("round-{round}"), 10 * round));
        wait_for_copies(cluster, &copier, &expected);
        if copier.output().contains(ABORTED) {
            break;
        }
        assert!(round < 30, "no transaction has read the new topic at the old offset: {}", copier.output());
        recreate(cluster, 1);
    }
    admin::wait_caught_up(cluster, "copiers", "orders");
    copier.stop();
    assert_eq!(admin::committed_values(cluster, "copies"), expected);
}

pub(crate) fn at_least_once_ends_with_the_whole_new_topic_in_order() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    let copier = Service::start("copier", &cluster, &[]);
    wait_for_copies(&cluster, &copier, &write(&cluster, "old", 10));
    for round in 1..=3 {
        recreate(&cluster, 1);
        let new = write(&cluster, &format!("round-{round}"), 10 + 10 * round);
        poll::until("the new topic is copied in order", 60, || {
            if admin::committed_values(&cluster, "copies").ends_with(&new) { Ok(()) } else { Err(copier.output()) }
        });
        copier.wait_for(STARTED_OVER, round);
    }
    copier.stop();
}

pub(crate) fn concurrent_handlers_start_over_in_an_empty_topic() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    write(&cluster, "old", 10);
    let consumer = Service::start("concurrent reader", &cluster, &[]);
    admin::wait_caught_up(&cluster, "readers", "orders");
    recreate(&cluster, 1);
    poll::until("the beginning of the new topic is committed", 60, || {
        let committed = admin::committed_offset(&cluster, "readers", "orders", 0);
        if committed == Some(0) { Ok(()) } else { Err(format!("{committed:?}; {}", consumer.output())) }
    });
    write(&cluster, "new", 30);
    admin::wait_caught_up(&cluster, "readers", "orders");
    assert_eq!(consumer.stop().matches("handled new-").count(), 30);
}

/// The fault stands in for the leader epoch of the deleted partition, which the client retains.
pub(crate) fn a_service_that_cannot_fetch_the_new_topic_exits() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    write(&cluster, "old", 2);
    let reader = Service::start("reader", &cluster, &[]);
    admin::wait_caught_up(&cluster, "readers", "orders");
    let error = "UNKNOWN_LEADER_EPOCH".to_owned();
    let failing = Fault::Requests(RequestFault::api("Fetch", FaultEffect::Fail { error }));
    cluster.inject(failing.clone()).expect("a fault can be injected");
    recreate(&cluster, 1);
    write(&cluster, "new", 5);
    expect_stop(reader, "the client may have its old leader epoch", "restart the service");
    cluster.lift(&failing).expect("the fault is active");
    let reader = Service::start("reader", &cluster, &[]);
    reader.wait_for("handled new-", 5);
    reader.stop();
}

/// The transactional clients ask the first broker for topic ids unless they name another, and it misses each recreation.
pub(crate) fn a_broker_with_stale_metadata_confirms_no_transaction() {
    let cluster = three_brokers();
    let (&first, _) = cluster.addresses().first_key_value().expect("the cluster has brokers");
    let (_, current) = cluster.addresses().last_key_value().expect("the cluster has brokers");
    // The broker gets no replica, so that its isolation changes no leader, and gives no client a reason to refresh.
    let isolated = cluster.broker(first);
    isolated.isolate().expect("a broker can be isolated");
    admin::create_all(current, &["orders", "copies"], 1, &[]);
    let copier = Service::start("copier once", current, &[]);
    let mut expected = write(current, "old", 5);
    wait_for_copies(current, &copier, &expected);
    isolated.rejoin().expect("the broker can rejoin");
    for round in 1.. {
        // Each of the two clients learns in a transaction that the broker is back.
        for _ in 0..4 {
            expected.extend(write(current, &format!("single-{}", expected.len()), 1));
            wait_for_copies(current, &copier, &expected);
        }
        isolated.isolate().expect("a broker can be isolated");
        recreate(current, 1);
        expected.extend(write(current, &format!("round-{round}"), 10 * round));
        // The isolation is bounded, because the consumer may get its own metadata from that broker too.
        let written = Instant::now();
        poll::until("the new topic is read, or the consumer is stalled", 60, || {
            let is_read = admin::committed_values(current, "copies").last() == expected.last();
            let is_over = is_read || copier.output().contains(ABORTED) || written.elapsed() > Duration::from_secs(2);
            if is_over { Ok(()) } else { Err(copier.output()) }
        });
        isolated.rejoin().expect("the broker can rejoin");
        wait_for_copies(current, &copier, &expected);
        if copier.output().contains(ABORTED) {
            break;
        }
        assert!(round < 30, "no transaction has read the new topic at the old offset: {}", copier.output());
    }
    admin::wait_caught_up(current, "copiers", "orders");
    copier.stop();
    assert_eq!(admin::committed_values(current, "copies"), expected);
}

/// The second member of a group gets its metadata only from an isolated broker at first, and so sees only the old id.
pub(crate) fn a_broker_with_stale_metadata_causes_no_record_to_be_read_again() {
    let cluster = three_brokers();
    admin::create(&cluster, "orders", 2, &[]);
    let (&isolated, stale) = cluster.addresses().first_key_value().expect("the cluster has brokers");
    let (_, current) = cluster.addresses().last_key_value().expect("the cluster has brokers");
    cluster.broker(isolated).isolate().expect("a broker can be isolated");
    recreate(current, 2);
    let write_both = |value: &str| (0..2).for_each(|partition| admin::write(current, "orders", partition, &[value]));
    write_both("first");
    let leader = Service::start("reader", current, &[]);
    leader.wait_for("handled first", 2);

    let no_metadata = |&broker: &i32| {
        let fault = RequestFault::api("Metadata", FaultEffect::Disconnect);
        Fault::Requests(RequestFault { broker: Some(broker), client_id: Some("reader-second".to_owned()), ..fault })
    };
    let faults: Vec<Fault> = cluster.addresses().keys().skip(1).map(no_metadata).collect();
    for fault in &faults {
        cluster.inject(fault.clone()).expect("a fault can be injected");
    }
    let second = Service::start("reader", stale, &[("TOPOLOGY_INSTANCE", "second")]);
    let log = poll::until("the second member is assigned a partition", 90, || {
        let log = second.output();
        if log.contains("do not agree") || log.contains("owns orders") { Ok(log) } else { Err(log) }
    });
    assert!(!log.contains("belongs to a deleted topic"), "{log}");
    for fault in &faults {
        cluster.lift(fault).expect("the fault can be lifted");
    }
    write_both("last");
    second.wait_for("handled last", 1);
    let log = second.stop();
    assert!(!log.contains("handled first"), "{log}");
    leader.stop();
}
