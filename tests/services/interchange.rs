//! Interoperability with Java: our processor and Kafka Streams each join what the other side has written.

use std::process::{Command, Stdio};

use topology_tests::binary::repository;
use topology_tests::{jars, poll};

use crate::admin::{self, Servers};

fn java(arguments: &[&str]) -> Command {
    let mut command = Command::new("java");
    command.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"]).arg(jars::folder().join("*"));
    command.arg(repository().join("tests/peers/java/Interchange.java")).args(arguments).stdout(Stdio::null());
    command
}

pub(crate) fn write_rates(cluster: &dyn Servers) {
    let written = java(&[&cluster.servers(), "write"]).status();
    assert!(written.expect("a JDK is needed").success(), "Java writes the topic `rates`");
}

/// Asserts that Kafka Streams joins each of our counts with the rate of its customer.
pub(crate) fn assert_kafka_streams_joins(cluster: &dyn Servers, counts: &[(String, i64)]) {
    admin::create(cluster, "joined", 1, &[]);
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let folder = state.path().to_str().expect("the path is UTF-8");
    let mut streams = java(&[&cluster.servers(), "join", folder]).stdin(Stdio::piped()).spawn().expect("java starts");
    let joined = poll::until("Kafka Streams has joined every count", 120, || {
        let joined = admin::committed_pairs(cluster, "joined");
        if joined.len() >= counts.len() { Ok(joined) } else { Err(format!("{} of {}", joined.len(), counts.len())) }
    });
    // The program exits when its stdin is closed.
    drop(streams.stdin.take());
    streams.wait().expect("the process exits");
    let without_rate = |value: &[u8]| value.try_into().map(i64::from_be_bytes).is_ok_and(|count| count % 1000 == 0);
    assert!(joined.iter().all(|(_, value)| without_rate(value)), "each count is joined with the rate of its customer");
}
