//! Times Java's Avro on the same schemas, in a warmed-up JVM.

use std::io::Write;
use std::process::{Command, Stdio};

use topology_tests::binary::repository;
use topology_tests::jars;

use crate::timing::Timing;

/// Runs `tests/peers/java/AvroSpeed.java` and returns its named timings. `versions` are the schemas, oldest first.
pub(crate) fn figures(versions: &[String]) -> Vec<(String, Timing)> {
    let mut process = Command::new("java")
        .args(["-Xmx512m", "-XX:+UseSerialGC", "-cp"])
        .arg(jars::folder().join("*"))
        .arg(repository().join("tests/peers/java/AvroSpeed.java"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("Java 17 or later is needed to compare with Apache Avro");
    let mut input = process.stdin.take().expect("stdin is piped");
    input.write_all(versions.join("\n").as_bytes()).expect("Java reads its input");
    drop(input);
    let output = process.wait_with_output().expect("Java exits");
    assert!(output.status.success(), "Java failed ({})", output.status);
    String::from_utf8_lossy(&output.stdout).lines().filter_map(figure).collect()
}

fn figure(line: &str) -> Option<(String, Timing)> {
    let mut words = line.split(' ');
    let name = words.next()?.to_owned();
    Some((name, Timing { min: words.next()?.parse().ok()?, median: words.next()?.parse().ok()? }))
}
