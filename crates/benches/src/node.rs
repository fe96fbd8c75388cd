//! Runs a single Apache Kafka broker without replication, which leaves as much CPU as possible to the clients.

use std::fs::{self, File};
use std::process::{Command, Stdio};
use std::time::Duration;

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use tempfile::TempDir;
use topology_tests::kafka::distribution;
use topology_tests::{admin, poll, ports};

use crate::process::Process;

/// Any 16 bytes, in URL-safe base64.
const CLUSTER_ID: &str = "c3RyZWFtcy1iZW5jaC0tLQ";

/// A running broker, which is killed when dropped.
#[derive(Debug)]
pub struct Node {
    /// Its bootstrap address.
    pub server: String,
    _process: Process,
    folder: TempDir,
}

impl Node {
    /// Starts a broker, and waits until it responds.
    ///
    /// # Panics
    ///
    /// If the broker does not start.
    pub fn start() -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let [client, controller] = ports::free().map(|port| format!("127.0.0.1:{port}"));
        let config = folder.path().join("node.properties");
        let settings = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@{controller}\n\
             listeners=PLAINTEXT://{client},CONTROLLER://{controller}\nadvertised.listeners=PLAINTEXT://{client}\n\
             controller.listener.names=CONTROLLER\nlog.dirs={}\nauto.create.topics.enable=false\n\
             group.initial.rebalance.delay.ms=0\nlog.retention.ms=-1\noffsets.topic.replication.factor=1\n\
             share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n\
             transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n",
            folder.path().join("data").display()
        );
        fs::write(&config, settings).expect("a temporary directory is writable");
        let java = |args: &[&str]| {
            let log = File::create(folder.path().join("log")).expect("a temporary directory is writable");
            let mut command = Command::new(&distribution().java.program);
            command.args(["-Xmx1g", "-cp", &distribution().class_path()]).args(args).arg(&config);
            Process::spawn(command.stdin(Stdio::null()).stderr(Stdio::null()).stdout(log))
        };
        let formatted = java(&["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c"]).wait();
        assert!(formatted.is_ok_and(|status| status.success()), "formatting the storage failed");
        let process = java(&["kafka.Kafka"]);
        let node = Self { server: client, _process: process, folder };
        let consumer: BaseConsumer = node.client().create().expect("a client can be created");
        poll::until("Apache Kafka", 60, || {
            consumer.fetch_metadata(None, Duration::from_secs(1)).map(drop).map_err(|error| error.to_string())
        });
        node
    }

    /// A temporary directory that is deleted with the node.
    pub fn folder(&self) -> &std::path::Path {
        self.folder.path()
    }

    /// A client configuration with the bootstrap address.
    pub fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", &self.server);
        config
    }

    /// Creates a topic with three partitions.
    pub fn create(&self, topic: &str) {
        self.create_with(topic, 3);
    }

    /// Creates a topic. Panics if it exists.
    pub fn create_with(&self, topic: &str, partitions: i32) {
        admin::create_topics(&self.client(), &[NewTopic::new(topic, partitions, TopicReplication::Fixed(1))]);
    }
}
