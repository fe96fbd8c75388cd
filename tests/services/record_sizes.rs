//! Records around a topic's `max.message.bytes`, and the errors for those that exceed it.

use crate::admin::{self, Servers};
use crate::fixtures::WRITE;
use crate::process::Service;

pub(crate) fn only_the_oversized_record_of_a_refused_batch_fails() {
    let cluster = admin::cluster();
    // The service does not know this limit, as when an operator has lowered it by hand.
    admin::create(&cluster, "orders", 1, &[("max.message.bytes", "20000")]);
    let uncompressed = ("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "none");
    let service = Service::start("writer", &cluster, &[(WRITE, "2000:100,1:30000,500:100"), uncompressed]);
    service.wait_for("written 2500, refused 1, others 0", 1);
    assert_eq!(admin::end_offset(&cluster, "orders", 0), 2500, "each is written once");
    assert_eq!(service.terminate(), 0);
}

pub(crate) fn records_may_be_as_large_as_their_topic_allows() {
    let cluster = admin::cluster();
    admin::create(&cluster, "large", 1, &[("max.message.bytes", "4000000")]);
    let uncompressed = ("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "none");
    let service = Service::start("large", &cluster, &[(WRITE, "3:3500000,1:4100000,100:1000"), uncompressed]);
    service.wait_for("written 103, refused 1, others 0", 1);
    assert_eq!(service.terminate(), 0);
}

pub(crate) fn a_lowered_limit_fails_only_the_records_above_it(cluster: &dyn Servers) {
    for role in ["copier", "copier once"] {
        admin::create_all(cluster, &["orders", "copies"], 1, &[]);
        let copier = Service::start(role, cluster, &[("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "none")]);
        admin::write(cluster, "orders", 0, &["first"]);
        admin::wait_caught_up(cluster, "copiers", "orders");
        admin::set_max_message_bytes(cluster, "copies", "20000");
        let (small, large) = ("x".repeat(1_000), "x".repeat(50_000));
        let mut values = vec![small.as_str(); 300];
        values[100] = &large;
        admin::write(cluster, "orders", 0, &values);
        admin::wait_caught_up(cluster, "copiers", "orders");
        let copies = admin::committed_values(cluster, "copies").len();
        assert_eq!(copies, 300, "{role}: {}", copier.output());
        copier.stop();
        admin::delete(cluster, "orders");
        admin::delete(cluster, "copies");
    }
}

pub(crate) fn an_oversized_record_is_dead_lettered_in_a_transaction() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies", "copiers-dead-letters"], 1, &[]);
    admin::set_max_message_bytes(&cluster, "copies", "20000");
    let large = "x".repeat(50_000);
    admin::write(&cluster, "orders", 0, &["first", &large, "second", &large, "last"]);
    let uncompressed = ("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "none");

    let mut strict = Service::start("strict once", &cluster, &[uncompressed]);
    assert_eq!(strict.wait_exit(), 1);
    let log = strict.output();
    assert!(log.contains("error: record at orders[0] offset 1: topic `copies` did not accept the record"), "{log}");
    assert!(log.contains("`topology offsets skip strict orders:0:1`"), "{log}");

    let keeper = Service::start("keeper once", &cluster, &[uncompressed]);
    admin::wait_caught_up(&cluster, "copiers", "orders");
    assert_eq!(admin::committed_values(&cluster, "copies"), ["first", "second", "last"], "{}", keeper.output());
    assert_eq!(admin::committed_values(&cluster, "copiers-dead-letters"), [large.as_str(), &large]);
    assert_eq!(keeper.output().matches("dead-lettered after attempt").count(), 2, "{}", keeper.output());
    keeper.stop();
}

pub(crate) fn records_close_to_the_limit_do_not_block_a_transaction() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[("max.message.bytes", "4000000")]);
    admin::create(&cluster, "copies", 1, &[]);
    let copier = Service::start("copier once", &cluster, &[("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "none")]);
    // The client adds overhead to the size of the key and the value, and the broker adds more than the client.
    let values: Vec<String> = (1_048_400..1_048_640).step_by(12).map(|length| "x".repeat(length)).collect();
    let values: Vec<&str> = values.iter().map(String::as_str).chain(["last"]).collect();
    admin::write(&cluster, "orders", 0, &values);
    admin::wait_caught_up(&cluster, "copiers", "orders");
    let copies = admin::committed_values(&cluster, "copies");
    assert_eq!(copies.last().map(String::as_str), Some("last"), "{}", copier.output());
    assert!(copies.len() > 1 && copies.len() < values.len(), "some are below the limit, some above: {}", copies.len());
    copier.stop();
}
