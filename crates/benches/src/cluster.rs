//! Starts the cluster under test, and measures the resource usage of its brokers.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use topology_tests::kafka::Kafka;

use crate::cli;
use crate::meter::{cpu_seconds, resident_megabytes};
use crate::process::Process;

/// Starts a cluster, and returns it with its startup time in seconds.
pub type Start = fn() -> (ClusterUnderTest, f64);

/// A running cluster of three brokers.
#[derive(Debug)]
pub struct ClusterUnderTest {
    /// The name in reports.
    pub name: &'static str,
    /// The bootstrap servers.
    pub servers: String,
    pids: Vec<u32>,
    _running: Running,
}

/// Stops the brokers when dropped.
#[derive(Debug)]
enum Running {
    Embedded { _process: Process, _folder: tempfile::TempDir },
    Kafka { _nodes: Kafka },
}

impl ClusterUnderTest {
    /// Starts the embedded cluster with `topology cluster serve`, with its data on disk. Also returns the startup time
    /// in seconds.
    ///
    /// # Panics
    ///
    /// If it does not start.
    pub fn embedded() -> (Self, f64) {
        Self::served_by(cli::command().args(["cluster", "serve"]))
    }

    /// Starts the embedded cluster with a program that takes `--ports` and `--data`. Also returns the startup time in
    /// seconds.
    ///
    /// # Panics
    ///
    /// If it does not start.
    pub fn served_by(server: &mut Command) -> (Self, f64) {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let ports = topology_tests::ports::ephemeral::<3>();
        let started = Instant::now();
        server.args(["--ports", &ports.map(|port| port.to_string()).join(","), "--data"]).arg(folder.path());
        let process = Process::spawn(server.stdout(Stdio::null()).stderr(Stdio::null()));
        let addresses = ports.map(|port| format!("127.0.0.1:{port}"));
        wait_for_metadata(&addresses);
        let seconds = started.elapsed().as_secs_f64();
        let pids = vec![process.id()];
        let running = Running::Embedded { _process: process, _folder: folder };
        (Self { name: "embedded", servers: addresses.join(","), pids, _running: running }, seconds)
    }

    /// Starts Apache Kafka. Also returns the startup time in seconds, which includes formatting the storage.
    ///
    /// # Panics
    ///
    /// If it does not start.
    pub fn kafka() -> (Self, f64) {
        topology_tests::kafka::distribution();
        let started = Instant::now();
        let nodes = Kafka::start();
        wait_for_metadata(nodes.addresses());
        let seconds = started.elapsed().as_secs_f64();
        let (servers, pids) = (nodes.addresses().join(","), nodes.pids());
        (Self { name: "Apache Kafka 4.3.1", servers, pids, _running: Running::Kafka { _nodes: nodes } }, seconds)
    }

    /// A client configuration with the bootstrap servers.
    pub fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", &self.servers);
        config
    }

    /// The total CPU time of the brokers, in seconds.
    pub fn cpu_seconds(&self) -> f64 {
        self.pids.iter().map(|pid| cpu_seconds(*pid)).sum()
    }

    /// The total resident memory of the brokers, in megabytes.
    pub fn resident_megabytes(&self) -> f64 {
        self.pids.iter().map(|pid| resident_megabytes(*pid)).sum()
    }
}

/// Waits until every broker's `Metadata` response lists all three brokers.
fn wait_for_metadata(addresses: &[String]) {
    let deadline = Instant::now() + Duration::from_mins(1);
    for address in addresses {
        let client: BaseConsumer = ClientConfig::new()
            .set("bootstrap.servers", address)
            .set("reconnect.backoff.ms", "1")
            .set("reconnect.backoff.max.ms", "5")
            .create()
            .expect("a client can be created");
        let is_complete = || {
            let found = client.fetch_metadata(None, Duration::from_millis(200));
            found.is_ok_and(|found| found.brokers().len() == 3)
        };
        while !is_complete() {
            assert!(Instant::now() < deadline, "{address} does not respond");
        }
    }
}
