//! `topology cluster`: starting, inspecting and stopping it, and the effect of injected faults on other commands.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome, assert_contains};

/// A user with an empty home directory. Dropping it stops the user's cluster.
struct User {
    home: TempDir,
}

impl User {
    fn new() -> Self {
        Self { home: tempfile::tempdir().expect("a temporary directory") }
    }

    fn run(&self, args: &[&str]) -> Outcome {
        let home = self.home.path().to_string_lossy().into_owned();
        binary::run_with(self.home.path(), &[&["cluster"], args].concat(), &[("XDG_STATE_HOME", &home)])
    }

    fn folder(&self) -> PathBuf {
        self.home.path().join("topology/cluster")
    }

    fn status(&self) -> Value {
        self.run(&["status", "--format", "json"]).expect_code(0).json()
    }
}

impl Drop for User {
    fn drop(&mut self) {
        self.run(&["down"]);
    }
}

#[test]
fn a_detached_cluster_reports_its_status_stops_and_retains_its_data() {
    let user = User::new();
    assert_eq!(user.status()["running"], false);
    let up = user.run(&["up", "--detach", "--port", "0"]).expect_code(0);
    assert_eq!(up.stdout.trim().split(',').count(), 3, "stdout has only the bootstrap servers: {}", up.transcript());
    assert!(up.stderr.contains("never for production"), "{}", up.transcript());

    let status = user.status();
    assert_eq!(status["ready"], true, "{status:#}");
    assert_eq!(status["bootstrap_servers"], up.stdout.trim());
    let again = user.run(&["up", "--port", "0"]).expect_code(3);
    assert!(again.stderr.contains(&format!("process {}", status["pid"])), "{}", again.transcript());

    user.run(&["down"]).expect_code(0);
    assert_eq!(user.status()["running"], false);
    let second = user.run(&["up", "--detach", "--port", "0"]).expect_code(0);
    assert_eq!(user.status()["cluster"]["cluster_id"], status["cluster"]["cluster_id"], "{}", second.transcript());
    user.run(&["down", "--purge"]).expect_code(0);
    assert!(!user.folder().exists(), "the data is deleted");
}

#[test]
fn an_ephemeral_cluster_gets_a_new_id_at_each_start() {
    let user = User::new();
    let start = || {
        user.run(&["up", "--detach", "--port", "0", "--ephemeral", "--brokers", "1"]).expect_code(0);
        let id = user.status()["cluster"]["cluster_id"].clone();
        user.run(&["down"]).expect_code(0);
        id
    };
    assert_ne!(start(), start());
    assert!(!user.folder().join("ports.json").exists(), "an ephemeral cluster stores nothing on disk");
}

#[test]
fn a_broker_is_stopped_and_started_on_demand() {
    let user = User::new();
    let without = user.run(&["fault", "stop", "2"]).expect_code(3);
    assert!(without.stderr.contains("no cluster is running"), "{}", without.transcript());
    user.run(&["up", "--detach", "--port", "0", "--ephemeral"]).expect_code(0);
    user.run(&["fault", "stop", "2"]).expect_code(0);
    assert_eq!(user.status()["cluster"]["brokers"][1]["state"], "stopped");
    assert_eq!(user.status()["ready"], false);
    user.run(&["fault", "delay", "1s", "--api", "Produce", "--times", "2"]).expect_code(0);
    let list = user.run(&["fault", "list"]).expect_code(0).stdout;
    assert_contains(&list, &["broker 2 is stopped", "the next 2 Produce requests are delayed by 1000 ms"]);
    user.run(&["fault", "start", "2"]).expect_code(0);
    user.run(&["fault", "clear"]).expect_code(0);
    assert_eq!(user.status()["ready"], true);
    let unknown = user.run(&["fault", "stop", "9"]).expect_code(3);
    assert!(unknown.stderr.contains("there is no broker 9"), "{}", unknown.transcript());
}

#[test]
fn a_port_in_use_is_reported_with_its_owner() {
    let user = User::new();
    let taken = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let port = taken.local_addr().expect("the listener is bound").port().to_string();
    let outcome = user.run(&["up", "--brokers", "1", "--port", &port]).expect_code(3);
    for expected in [&port, &std::process::id().to_string(), "--port"] {
        assert!(outcome.stderr.contains(expected), "{expected}: {}", outcome.transcript());
    }
}

#[test]
fn an_unrelated_directory_is_neither_used_nor_removed() {
    let user = User::new();
    let folder = user.home.path().join("photos");
    fs::create_dir(&folder).expect("the directory is writable");
    fs::write(folder.join("precious"), "").expect("the directory is writable");
    user.run(&["up", "--port", "0", "--data", "photos"]).expect_code(2);
    user.run(&["down", "--purge", "--data", "photos"]).expect_code(2);
    assert!(folder.join("precious").exists());
    let file = user.run(&["up", "--port", "0", "--data", "photos/precious"]).expect_code(3);
    assert!(file.stderr.contains("photos/precious"), "{}", file.transcript());
}

#[test]
fn an_invalid_broker_config_is_reported_and_nothing_starts() {
    let user = User::new();
    for (config, reason) in [
        ("num.partitions=x", "Invalid value x for configuration num.partitions: Not a number of type INT"),
        ("num.partition=6", "`num.partition` is not a broker config of Kafka 4.3"),
    ] {
        for detach in [&[][..], &["--detach"]] {
            let arguments = [&["up", "--port", "0", "--config", config], detach].concat();
            let outcome = user.run(&arguments).expect_code(3);
            for expected in [reason, "fix or remove this `--config`"] {
                assert!(outcome.stderr.contains(expected), "{expected}: {}", outcome.transcript());
            }
        }
        assert_eq!(user.status()["running"], false);
    }
}

#[test]
fn broker_counts_and_ports_out_of_range_are_rejected() {
    let user = User::new();
    for brokers in ["0", "101", "-1"] {
        user.run(&["up", "--brokers", brokers]).expect_code(2);
    }
    user.run(&["up", "--port", "65535"]).expect_code(2);
}

#[test]
fn ctrl_c_stops_a_foreground_cluster() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let mut command = binary::command();
    command.args(["cluster", "up", "--ephemeral", "--port", "0", "--data"]).arg(data_directory(folder.path()));
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
    let mut servers = String::new();
    BufReader::new(child.stdout.take().expect("stdout is piped"))
        .read_line(&mut servers)
        .expect("the cluster prints its addresses");
    assert_eq!(servers.trim().split(',').count(), 3, "{servers}");
    kill_process(Pid::from_child(&child), Signal::INT).expect("the process is running");
    let output = child.wait_with_output().expect("the process exits");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && stderr.contains("its in-memory data is discarded"), "{stderr}");
}

fn data_directory(folder: &Path) -> PathBuf {
    folder.join("cluster")
}

#[test]
fn plan_waits_for_the_metadata_of_a_new_topic_to_propagate() {
    let user = User::new();
    user.run(&["up", "--detach", "--port", "0", "--ephemeral"]).expect_code(0);
    let servers = user.status()["bootstrap_servers"].as_str().expect("the status has an address").to_owned();
    let manifest = "topology: shop\nversion: 1\ntopics: { orders: { key: string, value: string } }\n";
    fs::write(user.home.path().join("topology.yaml"), manifest).expect("the directory is writable");
    let run = |args: &[&str]| binary::run(user.home.path(), &[args, &["--bootstrap-servers", &servers]].concat());
    run(&["apply", "--yes"]).expect_code(0);
    user.run(&["fault", "fail", "UNKNOWN_TOPIC_OR_PARTITION", "--api", "DescribeConfigs", "--times", "5"])
        .expect_code(0);
    run(&["plan", "--detailed-exitcode"]).expect_code(0);
}
