//! Topics that gain partitions, lose records, or are deleted and recreated while services run.

use std::time::{Duration, Instant};

use rdkafka::topic_partition_list::Offset;
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::clusters;
use crate::exactly_once::assert_exactly_once;
use crate::fixtures::{Gate, WRITE};
use crate::process::Service;
use crate::{record_sizes, recreated};

/// The time within which a service must notice a new partition. It allows for a busy machine.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// Runs the tests of changing topics on Apache Kafka, one after another.
pub(crate) fn topics_change_under_services_on_apache_kafka() {
    let cluster = clusters::apache();
    let tests: [fn(&dyn Servers); 6] = [
        new_partitions_are_consumed_and_count_in_the_lag,
        a_recreated_topic_is_read_in_full_and_committed,
        recreated::a_topic_that_outgrows_the_old_one_is_copied_once_and_in_order,
        a_consumer_skips_records_deleted_before_it_reads_them,
        an_exactly_once_consumer_skips_deleted_records,
        record_sizes::a_lowered_limit_fails_only_the_records_above_it,
    ];
    for test in tests {
        test(&cluster);
        for topic in admin::topics(&cluster).iter().filter(|topic| !topic.starts_with("__")) {
            admin::delete(&cluster, topic);
        }
    }
}

pub(crate) fn new_partitions_are_consumed_and_count_in_the_lag(cluster: &dyn Servers) {
    admin::create(cluster, "orders", 1, &[]);
    let gate = Gate::closed();
    let reader = Service::start("reader", cluster, &[gate.variable()]);
    reader.wait_for("owns orders[0]", 1);
    admin::increase_partitions(cluster, "orders", 2);
    // The handler hangs at the first record, so the new partition has no committed offset when its lag is checked.
    admin::write(cluster, "orders", 1, &["wait", "second", "third"]);
    let start_time = Instant::now();
    reader.ready_until("the lag includes the new partition", |ready| ready["lag"] == 3);
    poll::assert_within(start_time, DISCOVERY_TIMEOUT);
    let metrics = reader.get("/metrics").expect("the service responds");
    assert!(metrics.contains("topology_consumer_lag{topic=\"orders\",partition=\"1\"} 3"), "{metrics}");
    gate.open();
    reader.wait_for("handled third at 1[2]", 1);
    reader.ready_until("the lag is 0", |ready| ready["lag"] == 0);
    assert_eq!(reader.terminate(), 0);
}

pub(crate) fn lag_includes_records_behind_a_full_fetch_queue() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    let gate = Gate::closed();
    let reader = Service::start("reader", &cluster, &[gate.variable()]);
    reader.wait_ready();
    // The consumer stops fetching from a partition that has 10,000 records in its queue.
    let mut orders = vec!["next"; 12_001];
    orders[0] = "wait";
    admin::write(&cluster, "orders", 0, &orders);
    reader.ready_until("the lag includes the first records", |ready| ready["lag"] == 12_001);
    admin::write(&cluster, "orders", 0, &["last"; 500]);
    reader.ready_until("the lag includes the later records", |ready| ready["lag"] == 12_501);
    gate.open();
    reader.ready_until("the lag is 0", |ready| ready["lag"] == 0);
    assert_eq!(reader.terminate(), 0);
}

pub(crate) fn services_never_auto_create_a_topic() {
    let cluster = admin::cluster_with(&[("auto.create.topics.enable", "true")]);
    let writer = Service::start("writer", &cluster, &[(WRITE, "1:10")]);
    let reader = Service::start("reader", &cluster, &[]);
    for service in [&writer, &reader] {
        service.ready_until("the topic is missing", |ready| ready.to_string().contains("`orders` does not exist"));
    }
    assert!(!admin::topics(&cluster).contains(&"orders".to_owned()), "a metadata request has not created the topic");
    admin::create(&cluster, "orders", 1, &[]);
    writer.wait_for("written 1,", 1);
    reader.wait_for("handled ", 1);
    admin::delete(&cluster, "orders");
    // The reader releases the partition after a metadata refresh, so by now it has requested the topic's metadata.
    reader.wait_for("owns no partition", 1);
    assert!(!admin::topics(&cluster).contains(&"orders".to_owned()), "the services have not recreated the topic");
    assert_eq!((writer.terminate(), reader.terminate()), (0, 0));
}

pub(crate) fn a_recreated_topic_is_read_in_full_and_committed(cluster: &dyn Servers) {
    for (old, new) in [(30, 3), (3, 30)] {
        admin::create(cluster, "orders", 1, &[]);
        let reader = Service::start("reader", cluster, &[]);
        let values = |word: &str, count| (1..=count).map(|number| format!("{word}-{number}.")).collect::<Vec<_>>();
        let write = |values: &[String]| {
            admin::write(cluster, "orders", 0, values);
        };
        write(&values("old", old));
        reader.wait_for(&format!("handled old-{old}."), 1);
        poll::until("the old topic is committed", 60, || {
            let committed = admin::committed_offset(cluster, "readers", "orders", 0);
            if committed == Some(old) { Ok(()) } else { Err(format!("{committed:?}")) }
        });
        admin::delete(cluster, "orders");
        admin::create(cluster, "orders", 1, &[]);
        let new_values = values("new", new);
        write(&new_values);
        for value in &new_values {
            reader.wait_for(&format!("handled {value}"), 1);
        }
        poll::until("the new topic is committed", 60, || {
            let committed = admin::committed_offset(cluster, "readers", "orders", 0);
            if committed == Some(new) { Ok(()) } else { Err(format!("{committed:?}; {}", reader.output())) }
        });
        assert_eq!(reader.terminate(), 0);
        admin::delete(cluster, "orders");
    }
}

pub(crate) fn an_exactly_once_consumer_skips_deleted_records(cluster: &dyn Servers) {
    admin::create_all(cluster, &["orders", "copies"], 1, &[]);
    let gate = Gate::closed();
    let copier = Service::start("patient once", cluster, &[gate.variable()]);
    copier.wait_ready();
    let mut orders: Vec<String> = (0..30_000).map(|number| format!("order-{number}")).collect();
    "wait".clone_into(&mut orders[0]);
    admin::write(cluster, "orders", 0, &orders);
    copier.ready_until("the lag includes the whole backlog", |ready| ready["lag"] == 30_000);
    admin::truncate(cluster, "orders", 0, Offset::Offset(29_990));
    gate.open();
    copier.wait_for("handled order-29999 at", 1);
    admin::truncate(cluster, "orders", 0, Offset::End);
    admin::write(cluster, "orders", 0, &["last"]);
    admin::wait_caught_up(cluster, "patient", "orders");
    copier.stop();
    let copies = admin::committed_values(cluster, "copies");
    // The prefetched records are copied too, so compare only the last ones.
    let remaining = orders[29_990..].iter().map(String::as_str).chain(["last"]);
    assert!(copies[copies.len() - 11..].iter().map(String::as_str).eq(remaining), "{:?}", &copies[copies.len() - 11..]);
    assert_exactly_once(cluster, "copies", &copies);
}

pub(crate) fn a_consumer_skips_records_deleted_before_it_reads_them(cluster: &dyn Servers) {
    admin::create(cluster, "orders", 1, &[]);
    let gate = Gate::closed();
    let reader = Service::start("reader", cluster, &[gate.variable()]);
    reader.wait_ready();
    // More records than the reader prefetches, so that its next fetch is out of range.
    let mut orders = vec!["next"; 30_000];
    orders[0] = "wait";
    admin::write(cluster, "orders", 0, &orders);
    reader.ready_until("the lag includes the whole backlog", |ready| ready["lag"] == 30_000);
    admin::truncate(cluster, "orders", 0, Offset::Offset(29_990));
    gate.open();
    reader.wait_for("handled next at 0[29999]", 1);
    // The reader also continues after all records of the partition are deleted.
    admin::truncate(cluster, "orders", 0, Offset::End);
    admin::write(cluster, "orders", 0, &["last"]);
    reader.wait_for("handled last at 0[30000]", 1);
    admin::wait_caught_up(cluster, "readers", "orders");
    assert_eq!(reader.terminate(), 0);
}

pub(crate) fn starting_at_latest_is_logged_and_misses_no_new_partition() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    admin::write(&cluster, "orders", 0, &["before"]);
    let first = Service::start("late", &cluster, &[]);
    first.wait_for("no committed offset in orders: starting at the end", 1);
    first.wait_for("owns orders[0]", 1);
    assert_eq!(first.terminate(), 0);
    admin::write(&cluster, "orders", 0, &["between"]);
    admin::increase_partitions(&cluster, "orders", 2);
    admin::write(&cluster, "orders", 1, &["into the new partition"]);
    let second = Service::start("late", &cluster, &[]);
    second.wait_for("handled between", 1);
    second.wait_for("handled into the new partition", 1);
    assert!(
        !second.output().contains("handled before") && !second.output().contains("no committed offset"),
        "{}",
        second.output()
    );
    assert_eq!(second.terminate(), 0);
}
