//! The embedded cluster under a low limit of open files.
#![cfg(test)]

use std::fs::{self, File};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::process::ChildGuard;
use topology_tests::{admin, poll};

const TIMEOUT: Duration = Duration::from_mins(1);

struct LimitedCluster {
    _process: ChildGuard,
    address: String,
    folder: TempDir,
}

/// The command that starts a cluster with these options of `ulimit`.
fn cluster_up(folder: &Path, limit: &str, brokers: u8) -> Command {
    let script = format!("ulimit {limit} && exec \"$0\" cluster up --brokers {brokers} --port 0 --data data");
    let mut command = Command::new("sh");
    command.arg("-c").arg(script).arg(binary::path()).current_dir(folder).env_remove("TOPOLOGY_LOG");
    command
}

impl LimitedCluster {
    fn start(limit: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let log = File::create(folder.path().join("log")).unwrap();
        let mut process = ChildGuard::spawn(cluster_up(folder.path(), limit, 1).stdout(Stdio::piped()).stderr(log));
        let address = process.first_line().trim().to_owned();
        let topic = NewTopic::new("lanes", 80, TopicReplication::Fixed(1));
        admin::create_topics(ClientConfig::new().set("bootstrap.servers", &address), &[topic]);
        Self { _process: process, address, folder }
    }

    fn connect(&self, count: usize) -> Vec<TcpStream> {
        (0..count).map(|_| TcpStream::connect(&self.address).unwrap()).collect()
    }

    /// Sends a record to each of the first partitions of `lanes`.
    fn produce(&self, partitions: i32) -> BaseProducer {
        let producer: BaseProducer = ClientConfig::new().set("bootstrap.servers", &self.address).create().unwrap();
        for partition in 0..partitions {
            producer.send(BaseRecord::to("lanes").partition(partition).key("k").payload("v")).unwrap();
        }
        producer
    }

    fn await_log(&self, text: &str) {
        poll::until(text, TIMEOUT.as_secs(), || {
            let log = fs::read_to_string(self.folder.path().join("log")).unwrap();
            if log.contains(text) { Ok(()) } else { Err(log) }
        });
    }
}

#[test]
fn a_low_soft_limit_is_raised() {
    let cluster = LimitedCluster::start("-Sn 64");
    let _clients = cluster.connect(80);
    cluster.produce(80).flush(TIMEOUT).unwrap();
}

#[test]
fn a_low_hard_limit_serves_many_partitions_and_is_named_when_clients_exhaust_it() {
    let cluster = LimitedCluster::start("-n 64");
    cluster.await_log("only a few clients can connect, because the limit of open files is 64");
    cluster.produce(80).flush(TIMEOUT).unwrap();

    let clients = cluster.connect(80);
    cluster.await_log("help=\"the limit of open files is 64");
    let control = std::os::unix::net::UnixStream::connect(cluster.folder.path().join("data/control.sock")).unwrap();
    drop((clients, control));
    let status = binary::run(cluster.folder.path(), &["cluster", "status", "--data", "data", "--format", "json"]);
    assert_eq!(status.expect_code(0).json()["ready"], true);
}

#[test]
fn a_hard_limit_that_prevents_the_start_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let output = cluster_up(folder.path(), "-n 20", 9).output().unwrap();
    assert_contains(&String::from_utf8_lossy(&output.stderr), &["the limit of open files is 20", "ulimit -Hn"]);
}

#[test]
fn the_cause_of_a_storage_error_is_logged() {
    let cluster = LimitedCluster::start("-Sn 64");
    let logs = cluster.folder.path().join("data/logs");
    fs::remove_dir_all(&logs).unwrap();
    fs::write(&logs, "").unwrap();
    let _producer = cluster.produce(1);
    cluster.await_log("Not a directory");
}
