//! Java beside our processors: each side joins what the other has written.

use std::process::{Command, Stdio};

use topology_tests::binary::repository;
use topology_tests::{jars, poll};

use crate::admin::{self, Servers};

fn java(words: &[&str]) -> Command {
    let mut command = Command::new("java");
    command.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"]).arg(jars::folder().join("*"));
    command.arg(repository().join("tests/peers/java/Interchange.java")).args(words).stdout(Stdio::null());
    command
}

/// Has Java write the rate of each customer.
pub(crate) fn write_rates(cluster: &dyn Servers) {
    let written = java(&[&cluster.servers(), "write"]).status();
    assert!(written.expect("a JDK is needed").success(), "Java writes the topic `rates`");
}

/// Claims that Kafka Streams finds the rate for each of our counts.
pub(crate) fn joins_what_we_have_written(cluster: &dyn Servers, counts: &[(String, i64)]) {
    admin::create(cluster, "joined", 1, &[]);
    let state = tempfile::tempdir().expect("a temporary folder can be made");
    let folder = state.path().to_str().expect("it is text");
    let mut streams = java(&[&cluster.servers(), "join", folder]).stdin(Stdio::piped()).spawn().expect("java starts");
    let joined = poll::until("Kafka Streams has joined every count", 120, || {
        let joined = admin::committed_pairs(cluster, "joined");
        if joined.len() >= counts.len() { Ok(joined) } else { Err(format!("{} of {}", joined.len(), counts.len())) }
    });
    // The end of its input ends it.
    drop(streams.stdin.take());
    streams.wait().expect("it ends");
    let without_rate = |value: &[u8]| value.try_into().map(i64::from_be_bytes).is_ok_and(|count| count % 1000 == 0);
    assert!(joined.iter().all(|(_, value)| without_rate(value)), "each has the rate of its own customer");
}
