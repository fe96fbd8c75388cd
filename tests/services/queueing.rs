//! Records that a producer queues, and how it learns of those that are not delivered.

use rdkafka::message::{Headers, Message};

use crate::admin;
use crate::process::Service;

pub(crate) fn queued_records_retain_their_order_headers_and_timestamps() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    admin::create(&cluster, "copies", 2, &[]);
    let mut service = Service::start("queueing", &cluster, &[]);
    assert_eq!(service.wait_exit(), 0, "{}", service.output());
    assert_eq!(admin::committed_values(&cluster, "orders"), ["1", "2", "3", "4", "5", "6"]);
    let copies = admin::read(&cluster, "copies");
    assert_eq!(copies.len(), 20, "all are in the first of two partitions");
    for (copy, number) in copies.iter().zip(0..) {
        assert_eq!(copy.timestamp().to_millis(), Some(1_000 + number));
        let headers: Vec<_> =
            copy.headers().expect("the record has headers").iter().map(|header| (header.key, header.value)).collect();
        assert_eq!(headers, [("source", Some(&b"web"[..])), ("source", Some(&[0xff]))]);
    }
}

pub(crate) fn a_queued_record_that_is_lost_is_reported() {
    let cluster = admin::cluster();
    // The service does not know this limit.
    admin::create(&cluster, "orders", 1, &[("max.message.bytes", "20000")]);
    let mut service = Service::start("losing", &cluster, &[("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "none")]);
    assert_eq!(service.wait_exit(), 1);
    let log = service.output();
    for expected in [
        "flush: Err(Lost { records: 1, first: Refused",
        "the next call said so",
        "second flush: Err(Lost { records: 1, first: Refused",
        "ERROR 3 queued records were not written in total",
        "error: 3 queued records were not written",
    ] {
        assert!(log.contains(expected), "{expected}: {log}");
    }

    let variables = [("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "none"), ("TOPOLOGY_LOG_FORMAT", "json")];
    let mut service = Service::start("losing", &cluster, &variables);
    assert_eq!(service.wait_exit(), 1);
    let log = service.output();
    assert_eq!(log.matches(r#""level":"ERROR","message":"3 queued records were not written"#).count(), 2, "{log}");
}
