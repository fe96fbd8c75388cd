//! Records that are deleted before they are read are reported as a gap, and a recreated topic is processed once.

use rdkafka::topic_partition_list::Offset;
use rustix::process::Signal;
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::exactly_once::assert_exactly_once;
use crate::process::Service;

const STOP: (&str, &str) = ("TOPOLOGY_ON_GAP", "stop");

/// Writes `count` orders with the values `PREFIX-NUMBER`.
fn write(cluster: &dyn Servers, partition: i32, prefix: &str, count: usize) -> Vec<String> {
    let values: Vec<String> = (0..count).map(|number| format!("{prefix}-{number}")).collect();
    admin::write(cluster, "orders", partition, &values);
    values
}

#[track_caller]
fn expect_gap(service: &Service, offsets: &str, count: usize) {
    let what = format!("offsets {offsets} of orders[0] were deleted before they were read");
    service.ready_until("the gap is the last error", |ready| ready["last_error"].to_string().contains(&what));
    service.wait_for(&what, 1);
    let (metrics, series) =
        (service.get("/metrics").expect("the service responds"), "topology_records_lost_total{topic=\"orders\"}");
    assert!(metrics.lines().any(|line| line == format!("{series} {count}")), "{metrics}");
}

pub(crate) fn deleted_records_are_reported(cluster: &dyn Servers) {
    admin::create_all(cluster, &["orders", "copies"], 1, &[]);
    write(cluster, 0, "read", 5);
    let roles = [("reader", "readers"), ("copier once", "copiers")];
    for (role, group) in roles {
        let service = Service::start(role, cluster, &[]);
        admin::wait_caught_up(cluster, group, "orders");
        assert!(!service.stop().contains("were deleted"));
    }
    write(cluster, 0, "lost", 10);
    admin::truncate(cluster, "orders", 0, Offset::End);
    let reader = Service::start("reader", cluster, &[]);
    expect_gap(&reader, "5 to 14", 10);

    write(cluster, 0, "left", 2);
    let mut strict = Service::start("copier once", cluster, &[STOP]);
    assert_eq!(strict.wait_exit(), 1);
    strict.wait_for("`topology offsets reset copier --topic orders --partition 0 --to earliest`", 1);
    assert_eq!(admin::committed_offset(cluster, "copiers", "orders", 0), Some(5));
    assert_eq!(admin::committed_values(cluster, "copies").len(), 5);

    let copier = Service::start("copier once", cluster, &[]);
    admin::wait_caught_up(cluster, "copiers", "orders");
    reader.wait_for("handled left-1", 1);
    for service in [reader, copier] {
        expect_gap(&service, "5 to 14", 10);
        service.stop();
    }
}

pub(crate) fn deleted_transaction_markers_are_not_a_gap(cluster: &dyn Servers) {
    admin::create_all(cluster, &["orders", "copies", "invoices"], 1, &[]);
    write(cluster, 0, "order", 3);
    let copier = Service::start("copier once", cluster, &[]);
    admin::wait_caught_up(cluster, "copiers", "orders");
    for (role, group) in [("biller", "billers"), ("biller once", "billers-once")] {
        let service = Service::start(role, cluster, &[STOP]);
        // The offset of the last marker is committed too.
        admin::wait_caught_up(cluster, group, "copies");
        service.stop();
    }
    admin::truncate(cluster, "copies", 0, Offset::End);
    write(cluster, 0, "later", 1);
    admin::wait_caught_up(cluster, "copiers", "orders");
    for (role, group) in [("biller", "billers"), ("biller once", "billers-once")] {
        let service = Service::start(role, cluster, &[STOP]);
        admin::wait_caught_up(cluster, group, "copies");
        service.stop();
    }
    copier.stop();
}

pub(crate) fn a_recreated_topic_is_processed_once(cluster: &dyn Servers) {
    admin::create(cluster, "orders", 2, &[]);
    admin::create(cluster, "copies", 1, &[]);
    let first = Service::start("copier once", cluster, &[]);
    let mut expected = Vec::new();
    let mut copy = |prefix: &str, count: usize| {
        (0..2)
            .for_each(|partition| expected.extend(write(cluster, partition, &format!("{prefix}-{partition}"), count)));
        first.signal(Signal::CONT);
        poll::until("the orders are copied", 60, || {
            let copies = admin::committed_values(cluster, "copies");
            if expected.iter().all(|order| copies.contains(order)) { Ok(()) } else { Err(first.output()) }
        });
        admin::wait_caught_up(cluster, "copiers", "orders");
    };
    // The copier is frozen, so that it never sees the topic missing, and continues in the new topic at its old offsets.
    let recreate = || {
        first.signal(Signal::STOP);
        admin::delete(cluster, "orders");
        admin::create(cluster, "orders", 2, &[]);
    };
    copy("old", 10);
    recreate();
    copy("longer", 50);
    recreate();
    copy("shorter", 5);
    copy("second batch", 5);
    // The first instance retains one partition, which is paused and resumed during the rebalance.
    let second = Service::start("copier once", cluster, &[("TOPOLOGY_INSTANCE", "1")]);
    second.wait_for("owns orders[", 1);
    copy("last", 1);
    second.stop();
    first.stop();
    assert_exactly_once(cluster, "copies", &expected);
}

pub(crate) fn a_shutdown_commits_no_offset_of_a_deleted_topic() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    write(&cluster, 0, "old", 10);
    let reader = Service::start("reader", &cluster, &[]);
    admin::wait_caught_up(&cluster, "readers", "orders");
    reader.signal(Signal::STOP);
    admin::delete(&cluster, "orders");
    admin::create(&cluster, "orders", 1, &[]);
    reader.signal(Signal::TERM);
    reader.signal(Signal::CONT);
    reader.stop();
    write(&cluster, 0, "new", 30);
    let reader = Service::start("reader", &cluster, &[]);
    admin::wait_caught_up(&cluster, "readers", "orders");
    assert_eq!(reader.output().matches("handled new-").count(), 30);

    admin::delete(&cluster, "orders");
    reader
        .ready_until("the deletion is reported", |ready| ready["reasons"].to_string().contains("`orders` was deleted"));
}

pub(crate) fn the_log_start_offset_of_an_expired_partition_is_committed() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    write(&cluster, 0, "expired", 20);
    admin::truncate(&cluster, "orders", 0, Offset::End);
    let services = ["reader", "copier once"].map(|role| Service::start(role, &cluster, &[STOP]));
    let both_commit = |offset| {
        poll::until(&format!("offset {offset} is committed"), 60, || {
            let committed = ["readers", "copiers"].map(|group| admin::committed_offset(&cluster, group, "orders", 0));
            if committed == [Some(offset); 2] { Ok(()) } else { Err(format!("{committed:?}")) }
        });
    };
    both_commit(20);
    write(&cluster, 0, "later", 1);
    both_commit(21);
    assert_eq!(admin::committed_values(&cluster, "copies").len(), 1);
    for service in services {
        assert!(!service.stop().contains("were deleted"));
    }
}
