//! Runs a single Apache Kafka broker without replication, which leaves as much CPU as possible to the clients.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use tempfile::TempDir;
use topology_tests::kafka::distribution;
use topology_tests::{admin, poll, ports};

use crate::process::Process;

/// Keeps the JIT compiler threads of a JVM running, because `/proc` does not list the CPU time of a thread that has exited.
pub const KEEP_COMPILER_THREADS: &str = "-XX:-UseDynamicNumberOfCompilerThreads";

/// Any 16 bytes, in URL-safe base64.
const CLUSTER_ID: &str = "c3RyZWFtcy1iZW5jaC0tLQ";

const CONFIG: &str = "node.properties";

/// A running broker, which is killed when dropped.
#[derive(Debug)]
pub struct Node {
    /// Its bootstrap address.
    pub server: String,
    process: Process,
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
        let settings = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@{controller}\n\
             listeners=PLAINTEXT://{client},CONTROLLER://{controller}\nadvertised.listeners=PLAINTEXT://{client}\n\
             controller.listener.names=CONTROLLER\nlog.dirs={}\nauto.create.topics.enable=false\n\
             group.initial.rebalance.delay.ms=0\nlog.retention.ms=-1\noffsets.topic.replication.factor=1\n\
             share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n\
             transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n\
             log.initial.task.delay.ms=0\nlog.segment.delete.delay.ms=200\nlog.retention.check.interval.ms=86400000\n",
            folder.path().join("data").display()
        );
        fs::write(folder.path().join(CONFIG), settings).expect("a temporary directory is writable");
        let formatted = java(folder.path(), &["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c"]).wait();
        assert!(formatted.is_ok_and(|status| status.success()), "formatting the storage failed");
        let node = Self { server: client, process: java(folder.path(), &["kafka.Kafka"]), folder };
        node.wait_until_responding();
        node
    }

    /// Kills the broker, starts it again after `downtime`, and waits until it responds.
    ///
    /// # Panics
    ///
    /// If the broker does not start.
    pub fn restart(&mut self, downtime: Duration) {
        self.process.kill().expect("the broker is running");
        std::thread::sleep(downtime);
        self.process = java(self.folder(), &["kafka.Kafka"]);
        self.wait_until_responding();
    }

    fn wait_until_responding(&self) {
        poll::until("Apache Kafka", 60, || {
            let consumer: BaseConsumer = self.client().create().expect("a client can be created");
            consumer.fetch_metadata(None, Duration::from_millis(300)).map(drop).map_err(|error| error.to_string())
        });
    }

    /// A temporary directory that is deleted with the node.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The id of the broker's process.
    pub fn pid(&self) -> u32 {
        self.process.id()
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

    /// The number of partitions of a topic.
    ///
    /// # Panics
    ///
    /// If the topic does not appear.
    pub fn partitions(&self, topic: &str) -> i32 {
        let consumer: BaseConsumer = self.client().create().expect("a client can be created");
        poll::until("the topic exists", 60, || {
            let metadata =
                consumer.fetch_metadata(Some(topic), Duration::from_secs(10)).map_err(|error| error.to_string())?;
            let counts = metadata.topics()[0].partitions().iter().map(|partition| partition.id() + 1);
            counts.max().ok_or_else(|| topic.to_owned())
        })
    }

    /// Deletes topics, and waits until the broker has removed their files.
    ///
    /// # Panics
    ///
    /// If a topic does not exist.
    pub fn delete(&self, topics: &[&str]) {
        let client: AdminClient<_> = self.client().create().expect("a client can be created");
        let deleted = admin::block_on(client.delete_topics(topics, &AdminOptions::new())).expect("the broker responds");
        assert!(deleted.iter().all(Result::is_ok), "{deleted:?}");
        poll::until("the files of deleted topics are removed", 60, || {
            self.partition_folders(topics).first().map_or(Ok(()), |folder| Err(folder.display().to_string()))
        });
    }

    /// The size of the log segments of these topics. It includes deleted records, because the broker checks retention
    /// only once a day.
    pub fn log_bytes(&self, topics: &[&str]) -> u64 {
        let files = self.partition_folders(topics).into_iter().flat_map(fs::read_dir).flatten().flatten();
        let segments = files.filter(|file| file.path().extension().is_some_and(|extension| extension == "log"));
        segments.filter_map(|segment| segment.metadata().ok()).map(|metadata| metadata.len()).sum()
    }

    fn partition_folders(&self, topics: &[&str]) -> Vec<PathBuf> {
        let is_partition = |name: &str| {
            let mut suffixes = topics.iter().filter_map(|topic| name.strip_prefix(topic)?.strip_prefix('-'));
            suffixes.any(|suffix| suffix.starts_with(|first: char| first.is_ascii_digit()))
        };
        let folders = fs::read_dir(self.folder().join("data")).expect("the broker has created its directory").flatten();
        folders
            .filter(|folder| is_partition(&folder.file_name().to_string_lossy()))
            .map(|folder| folder.path())
            .collect()
    }
}

/// Starts a class of Apache Kafka, with the configuration in `folder` as its last argument.
fn java(folder: &Path, args: &[&str]) -> Process {
    let log = File::create(folder.join("log")).expect("a temporary directory is writable");
    let mut command = Command::new(&distribution().java.program);
    command.args(["-Xmx1g", KEEP_COMPILER_THREADS, "-cp", &distribution().class_path()]);
    command.args(args).arg(folder.join(CONFIG));
    Process::spawn(command.stdin(Stdio::null()).stderr(Stdio::null()).stdout(log))
}
