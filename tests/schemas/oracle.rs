//! Runs oracles: programs that wrap a third-party library, and answer one JSON request per line.

use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::Value;
use topology_tests::binary::repository;
use topology_tests::jars;

/// Runs a program in `tests/peers/java`, and returns its responses in request order.
pub(crate) fn java(program: &str, requests: &[Value]) -> Vec<Value> {
    let mut command = Command::new("java");
    command.args(["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"]).arg(jars::folder().join("*"));
    command.arg(repository().join("tests/peers/java").join(program));
    exchange(command, requests)
}

/// Runs a program in `tests/peers/python`, and returns its responses in request order.
pub(crate) fn python(program: &str, requests: &[Value]) -> Vec<Value> {
    let python = std::env::var("TOPOLOGY_TEST_PYTHON")
        .expect("TOPOLOGY_TEST_PYTHON names a Python with grpcio-tools; `cargo xtask test` sets it");
    let mut command = Command::new(python);
    command.arg(repository().join("tests/peers/python").join(program));
    exchange(command, requests)
}

fn exchange(mut command: Command, requests: &[Value]) -> Vec<Value> {
    let mut process = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap_or_else(|error| panic!("{command:?} cannot be started: {error}"));
    let mut input = process.stdin.take().expect("stdin is piped");
    let text: String = requests.iter().map(|request| format!("{request}\n")).collect();
    let writing = std::thread::spawn(move || input.write_all(text.as_bytes()));
    let output = process.wait_with_output().expect("the oracle exits");
    let written = writing.join().expect("writing does not panic");
    let responses = String::from_utf8(output.stdout).expect("the oracle writes UTF-8");
    let responses: Vec<Value> =
        responses.lines().map(|line| serde_json::from_str(line).expect("the value is valid JSON")).collect();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(responses.len(), requests.len(), "{command:?} ended early: {}, {written:?}\n{stderr}", output.status);
    responses
}
