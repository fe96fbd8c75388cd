//! Downloads Apache Kafka 4.3.1, and runs one or three nodes that are both broker and controller.
//!
//! A node takes 15 to 20 CPU seconds to start, so a test that needs no special settings uses
//! [`Kafka::shared`] or [`Kafka::shared_exclusively`].

mod shared;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use kafka_protocol::messages::ListTransactionsRequest;
use launch::distribution::Distribution;
use launch::proc::identity::RunId;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use tempfile::TempDir;

pub use self::shared::{SharedCluster, prepare};
use crate::admin::block_on;
use crate::{class_archive, file_lock, jars, poll, ports, protocol};

/// The version that the embedded cluster is compared with.
const VERSION: &str = "4.3.1";
/// The newest version that `up` supports.
const NEWEST: &str = "4.4.0";
/// Any 16 bytes, in URL-safe base64.
const CLUSTER_ID: &str = "ZGlmZmVyZW50aWFsLS0tMQ";
/// How many seconds the nodes may take to form a cluster.
const START_TIMEOUT_SECONDS: u64 = 90;

/// The broker settings of Apache Kafka. The embedded cluster needs the same ones to be comparable.
pub const SETTINGS: &[(&str, &str)] = &[
    ("allow.everyone.if.no.acl.found", "true"),
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("auto.create.topics.enable", "false"),
    ("default.replication.factor", "3"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("min.insync.replicas", "2"),
    ("num.partitions", "3"),
    ("offsets.topic.num.partitions", "5"),
    ("offsets.topic.replication.factor", "3"),
    ("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"),
    ("share.coordinator.state.topic.min.isr", "2"),
    ("share.coordinator.state.topic.num.partitions", "5"),
    ("share.coordinator.state.topic.replication.factor", "3"),
    ("super.users", "User:ANONYMOUS"),
    ("transaction.state.log.min.isr", "2"),
    ("transaction.state.log.num.partitions", "5"),
    ("transaction.state.log.replication.factor", "3"),
];

/// The settings of the SASL listener, which both clusters have besides `PLAINTEXT`.
pub const SASL: &[(&str, &str)] = &[
    (
        "listener.name.sasl.plain.sasl.jaas.config",
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"alice-secret\" \
         user_bob=\"bob-secret\";",
    ),
    (
        "listener.name.sasl.scram-sha-256.sasl.jaas.config",
        "org.apache.kafka.common.security.scram.ScramLoginModule required;",
    ),
    (
        "listener.name.sasl.scram-sha-512.sasl.jaas.config",
        "org.apache.kafka.common.security.scram.ScramLoginModule required;",
    ),
    ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
];

/// Settings that only reduce the memory and the threads of the JVMs.
const SMALL: &[(&str, &str)] = &[
    ("background.threads", "2"),
    ("log.cleaner.dedupe.buffer.size", "2097152"),
    ("num.io.threads", "4"),
    ("num.network.threads", "2"),
];

/// Overrides for a cluster of one node, which can hold only one replica.
const SINGLE: &[(&str, &str)] = &[
    ("default.replication.factor", "1"),
    ("min.insync.replicas", "1"),
    ("offsets.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.min.isr", "1"),
    ("share.coordinator.state.topic.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("transaction.state.log.replication.factor", "1"),
];

/// A running cluster. Its nodes are killed when it is dropped, unless it is shared.
#[derive(Debug)]
pub struct Kafka {
    addresses: Vec<String>,
    sasl_addresses: Vec<String>,
    /// None if another process runs the cluster.
    nodes: Option<Nodes>,
    /// The URL at which that process stops and restarts nodes.
    control: Option<String>,
    /// The lock of [`Kafka::shared_exclusively`].
    _lock: Option<File>,
}

/// The processes of a cluster, which are killed when this is dropped.
#[derive(Debug)]
struct Nodes {
    distribution: Distribution,
    processes: Vec<Child>,
    configs: Vec<PathBuf>,
    _folder: TempDir,
}

impl Kafka {
    /// Starts three nodes, and waits until they have formed a cluster.
    pub fn start() -> Self {
        Self::start_with(&[])
    }

    /// Like [`start`](Self::start), with additional broker settings.
    pub fn start_with(settings: &[(&str, &str)]) -> Self {
        Self::start_nodes(distribution().clone(), 3, settings)
    }

    /// Starts one node with additional broker settings, and waits until it responds.
    pub fn single(settings: &[(&str, &str)]) -> Self {
        Self::start_nodes(distribution().clone(), 1, &[SINGLE, settings].concat())
    }

    /// Like [`single`](Self::single), with the newest version.
    pub fn newest(settings: &[(&str, &str)]) -> Self {
        Self::start_nodes(find(NEWEST), 1, &[SINGLE, settings].concat())
    }

    fn start_nodes(distribution: Distribution, count: usize, settings: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let ports = ports::free::<9>();
        let (clients, rest) = ports.split_at(3);
        let (sasl, controllers) = rest.split_at(3);
        let [clients, sasl, controllers] = [clients, sasl, controllers].map(|ports| &ports[..count]);
        let voters: Vec<String> = (1..).zip(controllers).map(|(id, port)| format!("{id}@127.0.0.1:{port}")).collect();
        let configs: Vec<_> = (0..count)
            .map(|index| {
                let path = folder.path().join(format!("{}.properties", index + 1));
                let ports = [clients[index], sasl[index], controllers[index]];
                let properties = properties(index + 1, ports, &voters.join(","), folder.path());
                let more: String = settings.iter().map(|(key, value)| format!("{key}={value}\n")).collect();
                fs::write(&path, properties + &more).expect("the temporary directory is writable");
                path
            })
            .collect();
        for config in &configs {
            let log = config.with_extension("format.log");
            let mut format = java(&distribution, &log);
            format.args(["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c"]).arg(config);
            let status = format.status().expect("java starts");
            assert!(status.success(), "{}", fs::read_to_string(&log).unwrap_or_default());
        }
        let processes = configs.iter().map(|config| node(&distribution, config)).collect();
        let addresses = |ports: &[u16]| ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let nodes = Some(Nodes { distribution, processes, configs, _folder: folder });
        let (addresses, sasl_addresses) = (addresses(clients), addresses(sasl));
        let kafka = Self { addresses, sasl_addresses, nodes, control: None, _lock: None };
        kafka.wait();
        kafka
    }

    /// Kills the node with this zero-based index with SIGKILL, and restarts it. The other nodes keep running.
    pub fn kill(&mut self, index: usize) {
        self.stop(index);
        self.restart_stopped();
    }

    /// Kills the node with this zero-based index with SIGKILL.
    ///
    /// A shared cluster must come from [`shared_exclusively`](Self::shared_exclusively), which restarts the node for the next test.
    pub fn stop(&mut self, index: usize) {
        let Some(nodes) = &mut self.nodes else { return self.request(&format!("/stop/{index}")) };
        nodes.processes[index].kill().expect("the node can be killed");
        nodes.processes[index].wait().expect("the node exits");
    }

    /// Waits until the markers of all committed and aborted transactions are written. Open transactions stay open.
    ///
    /// Kafka skips the marker for a partition without a leader, and the transaction then hangs there (KAFKA-20734). So a
    /// test suspends its producers and calls this before it kills the last replica of a partition.
    pub fn wait_for_transaction_markers(&self) {
        let ending = vec!["PrepareCommit".into(), "PrepareAbort".into()];
        let request = ListTransactionsRequest::default().with_state_filters(ending);
        // A probe can overtake a commit that a producer sent just before it was suspended.
        poll::until_stable("all transaction markers are written", 60, Duration::from_secs(1), || {
            let responses: Vec<_> =
                self.addresses.iter().map(|address| protocol::request(address, 0, &request)).collect();
            let is_quiet = responses.iter().all(|one| one.error_code == 0 && one.transaction_states.is_empty());
            if is_quiet { Ok(()) } else { Err(format!("{responses:?}")) }
        });
    }

    /// Restarts the nodes that have exited. It does not wait for them.
    fn restart_stopped(&mut self) {
        let Some(nodes) = &mut self.nodes else { return self.request("/restart") };
        for (process, config) in nodes.processes.iter_mut().zip(&nodes.configs) {
            if process.try_wait().expect("the node can be waited for").is_some() {
                *process = node(&nodes.distribution, config);
            }
        }
    }

    /// The brokers' addresses, in the order of their ids.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// The addresses of the brokers' SASL listeners, in the order of their ids.
    pub fn sasl_addresses(&self) -> &[String] {
        &self.sasl_addresses
    }

    /// The nodes' processes; none for a cluster that another process runs.
    pub fn pids(&self) -> Vec<u32> {
        self.nodes.iter().flat_map(|nodes| &nodes.processes).map(Child::id).collect()
    }

    /// Waits until every broker responds with metadata that lists all brokers.
    pub fn wait(&self) {
        for address in &self.addresses {
            let client: BaseConsumer =
                ClientConfig::new().set("bootstrap.servers", address).create().expect("a client can be created");
            poll::until(&format!("Apache Kafka at {address}"), START_TIMEOUT_SECONDS, || {
                match client.fetch_metadata(None, Duration::from_secs(1)) {
                    Ok(metadata) if metadata.brokers().len() == self.addresses.len() => Ok(()),
                    Ok(metadata) => Err(format!("{} brokers", metadata.brokers().len())),
                    Err(error) => Err(error.to_string()),
                }
            });
        }
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for node in &mut self.processes {
            // The data is discarded, so a clean shutdown is unnecessary.
            drop(node.kill());
            drop(node.wait());
        }
        class_archive::create(&self.configs[0].with_extension("classes"));
    }
}

/// Kafka's jars and a JVM, from `KAFKA_HOME`, the cache or Maven. The result is cached for this process.
pub fn distribution() -> &'static Distribution {
    static FOUND: OnceLock<Distribution> = OnceLock::new();
    FOUND.get_or_init(|| find(VERSION))
}

/// The JVM option with which a program on Kafka's class path starts faster, if the class archive exists.
pub fn class_archive_option() -> Option<String> {
    class_archive::path()
        .filter(|archive| archive.exists())
        .map(|archive| format!("-XX:SharedArchiveFile={}", archive.display()))
}

fn find(version: &str) -> Distribution {
    let version = version.parse().expect("the version is valid");
    let run = RunId::new().expect("a run has an id");
    // A download replaces the cached directory, which another process may have just started to use.
    let _lock = file_lock::acquire(jars::MAVEN_LOCK);
    let found = block_on(Distribution::find(&version, &run, &|_| {}));
    found.unwrap_or_else(|error| panic!("Apache Kafka {version} is needed: {error}"))
}

/// A `java` command with Kafka on its class path, which writes its output to `log`.
fn java(distribution: &Distribution, log: &Path) -> Command {
    let out = File::create(log).expect("the temporary directory is writable");
    let mut command = Command::new(&distribution.java.program);
    command.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", &distribution.class_path()]);
    command.args(class_archive::option(distribution, &log.with_extension("classes")));
    command.stdin(Stdio::null()).stderr(out.try_clone().expect("the file handle can be cloned")).stdout(out);
    command
}

fn node(distribution: &Distribution, config: &Path) -> Child {
    // Kafka reads these settings only as system properties.
    let text = fs::read_to_string(config).expect("the file was just written");
    let system = text.lines().filter(|line| line.starts_with("org.apache.kafka.")).map(|line| format!("-D{line}"));
    java(distribution, &config.with_extension("log"))
        .args(system)
        .arg("kafka.Kafka")
        .arg(config)
        .spawn()
        .expect("java starts")
}

fn properties(id: usize, [client, sasl, controller]: [u16; 3], voters: &str, folder: &Path) -> String {
    let listeners =
        format!("PLAINTEXT://127.0.0.1:{client},SASL://127.0.0.1:{sasl},CONTROLLER://127.0.0.1:{controller}");
    let own = [
        ("advertised.listeners", listeners.clone()),
        ("broker.rack", format!("az-{id}")),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("controller.quorum.voters", voters.to_owned()),
        ("inter.broker.listener.name", "PLAINTEXT".to_owned()),
        ("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT".to_owned()),
        ("listeners", listeners),
        ("log.dirs", folder.join(format!("data-{id}")).to_string_lossy().into_owned()),
        ("node.id", id.to_string()),
        ("process.roles", "broker,controller".to_owned()),
    ];
    let shared = SETTINGS.iter().chain(SASL).chain(SMALL).map(|(key, value)| format!("{key}={value}\n"));
    own.iter().map(|(key, value)| format!("{key}={value}\n")).chain(shared).collect()
}
