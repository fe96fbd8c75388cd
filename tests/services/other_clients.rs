//! Records that third-party clients write to services and read from them.

use std::io::Write;
use std::process::{Command, Stdio};
use std::time::Duration;

use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::process::Service;

/// A W3C Trace Context header: version, trace id, parent id and flags.
const TRACE: &str = "traceparent=00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

pub(crate) fn kcat_reads_its_traceparent_back_after_two_services() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies", "invoices"], 1, &[]);
    let services = ["copier once", "biller"].map(|role| Service::start(role, &cluster, &[]));
    kcat(&cluster, &["-P", "-t", "orders", "-H", TRACE, "-H", "tracestate=congo=t61rcWkgMzE"], "o1");
    let read = ["-C", "-t", "invoices", "-c", "1", "-q", "-f", "%h %s"];
    let invoice = kcat(&cluster, &read, "");
    assert_eq!(invoice, format!("{TRACE},tracestate=congo=t61rcWkgMzE,source=billing o1"));
    for service in services {
        service.stop();
    }
}

fn kcat(cluster: &dyn Servers, arguments: &[&str], input: &str) -> String {
    let mut command = Command::new("kcat");
    command.args(["-b", &cluster.servers()]).args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut process = command.spawn().expect("kcat is installed; Debian and other distributions package it");
    process.stdin.take().expect("stdin is piped").write_all(input.as_bytes()).expect("kcat reads");
    let output = process.wait_with_output().expect("kcat exits");
    assert!(output.status.success(), "{arguments:?}: {}", output.status);
    String::from_utf8(output.stdout).expect("the bytes are UTF-8")
}

pub(crate) fn a_ten_megabyte_record_is_copied_and_a_keyless_one_is_skipped() {
    let cluster = admin::cluster();
    let size = [("max.message.bytes", "11000000")];
    admin::create_all(&cluster, &["scans", "archive"], 1, &size);
    let producer: BaseProducer = admin::client(&cluster, &[("message.max.bytes", "11000000")]);
    let scan: String = (0..10_000_000_u32).map(|byte| char::from(b'a' + (byte % 23) as u8)).collect();
    let send = |record| producer.send::<str, str>(record).expect("the queue has room");
    send(BaseRecord::to("scans").payload("no key"));
    send(BaseRecord::to("scans").key("s1").payload(&scan));
    producer.flush(Duration::from_mins(1)).expect("the records are delivered");
    let archiver = Service::start("archiver", &cluster, &[]);
    admin::wait_caught_up(&cluster, "archivers", "scans");
    let archive = admin::committed_values(&cluster, "archive");
    assert!(archive.len() == 1 && archive[0] == scan, "{} records; {}", archive.len(), archiver.output());
    assert!(archiver.stop().contains("its key cannot be decoded"), "the record without a key was skipped");
}

pub(crate) fn only_stateless_at_least_once_services_may_read_uncommitted_records() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    let timeout = Duration::from_mins(1);
    let producer: BaseProducer = admin::client(&cluster, &[("transactional.id", "aborting")]);
    producer.init_transactions(timeout).expect("transactions can be initialized");
    producer.begin_transaction().expect("a transaction begins");
    producer.send(BaseRecord::to("orders").key("o1").payload("aborted")).expect("the queue has room");
    producer.flush(timeout).expect("the record is delivered");
    producer.abort_transaction(timeout).expect("the transaction is aborted");

    let start = |role| Service::start(role, &cluster, &[("TOPOLOGY_KAFKA_ISOLATION_LEVEL", "read_uncommitted")]);
    start("reader").wait_for("handled aborted", 1);
    let _copier = start("copier");
    poll::until("the record is copied", 60, || {
        admin::committed_values(&cluster, "copies").pop().ok_or_else(String::new)
    });
    for role in ["copier once", "census"] {
        let mut service = start(role);
        assert_eq!(service.wait_exit(), 1, "{role}");
        service.wait_for("must not process records of aborted transactions", 1);
    }
}
