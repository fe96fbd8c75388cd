//! Clusters whose brokers can be killed while services use them.

use std::env;
use std::path::PathBuf;
use std::process::ExitCode;

use broker::remote::Client;
use broker::{Action, Cluster, Coordinator, Fault, Mishap, RequestFault, remote};
use fastrand::Rng;
use tempfile::TempDir;
use topology_tests::kafka::Kafka;
use topology_tests::ports;

use crate::admin::Servers;
use crate::process::Service;

/// Where the process of an embedded cluster listens, comma-separated, and where its data is.
const PORTS: &str = "CLUSTER_PORTS";
const FOLDER: &str = "CLUSTER_FOLDER";
/// A member that was killed is missed soon, so that others take its partitions while the test looks.
const SETTINGS: [(&str, &str); 4] = [
    ("default.replication.factor", "3"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.min.session.timeout.ms", "1000"),
    ("min.insync.replicas", "2"),
];

/// A cluster of three brokers that comes through `kill -9`.
pub(crate) trait Mortal: Servers {
    /// Kills what it can of the cluster while acknowledged records stay, and starts it again.
    fn kill(&mut self, broker: usize);
}

impl Mortal for Kafka {
    /// Kills one broker, once the one that was killed before is back.
    fn kill(&mut self, broker: usize) {
        self.wait();
        self.kill(broker);
    }
}

/// Apache Kafka.
pub(crate) fn apache() -> Kafka {
    Kafka::start_with(&SETTINGS)
}

/// The embedded cluster as a process of its own: this binary again.
pub(crate) struct Embedded {
    process: Option<Service>,
    ports: [u16; 3],
    folder: TempDir,
}

impl Embedded {
    pub(crate) fn start() -> Self {
        // While it is killed, no connection may take one of them.
        let mut cluster =
            Self { process: None, ports: ports::free(), folder: tempfile::tempdir().expect("a folder can be made") };
        cluster.serve();
        cluster
    }

    fn serve(&mut self) {
        let ports = self.ports.map(|port| port.to_string()).join(",");
        let folder = self.folder.path().to_str().expect("it is text");
        self.process = Some(Service::start("cluster", self, &[(PORTS, &ports), (FOLDER, folder)]));
    }
}

impl Embedded {
    /// Lets requests fail in ways that only a cluster of our own can: answers that are lost, coordinators that forget, leaders
    /// that move.
    pub(crate) fn disturb(&self, random: &mut Rng, groups: &[&str], topics: &[&str]) {
        const APIS: [&str; 8] = [
            "Produce",
            "Fetch",
            "Heartbeat",
            "JoinGroup",
            "AddPartitionsToTxn",
            "TxnOffsetCommit",
            "EndTxn",
            "FindCoordinator",
        ];
        let mut cluster = Client::of_folder(self.folder.path()).expect("it listens");
        let times = random.u32(1..4);
        let mishap = match random.usize(..6) {
            0 => Mishap::Delay { millis: random.u64(10..1500) },
            1 => Mishap::Disconnect,
            2 | 3 => Mishap::LoseAnswer,
            4 => {
                let key = (*random.choice(groups).expect("there is one")).to_owned();
                let action = Action::ForgetCoordinator { coordinator: Coordinator::Group, key };
                return cluster.perform(action).expect("it is known");
            }
            _ => {
                let topic = (*random.choice(topics).expect("there is one")).to_owned();
                let action = Action::MoveLeader { topic, partition: random.i32(0..3), to: None };
                // All others may be out of sync.
                return drop(cluster.perform(action));
            }
        };
        let api = random.choice(APIS).expect("there are some");
        // The same can be in force still.
        drop(cluster.inject(Fault::Requests(RequestFault::api(api, mishap).times(times))));
    }
}

impl Servers for Embedded {
    fn servers(&self) -> String {
        self.ports.map(|port| format!("127.0.0.1:{port}")).join(",")
    }
}

impl Mortal for Embedded {
    /// Kills all brokers at once: they are one process.
    fn kill(&mut self, _: usize) {
        self.process.take().expect("it runs").kill();
        self.serve();
    }
}

/// Is the process of an embedded cluster, until it is killed.
pub(crate) fn serve() -> ExitCode {
    let ports = env::var(PORTS).expect("the test sets it");
    let ports = ports.split(',').map(|port| port.parse().expect("it is a port"));
    let folder = PathBuf::from(env::var_os(FOLDER).expect("the test sets it"));
    let builder = Cluster::builder().brokers(3).ports(ports).folder(folder);
    let builder = SETTINGS.iter().fold(builder, |builder, (key, value)| builder.config(key, value));
    remote::serve(&builder, |_| {}, std::future::pending()).expect("the cluster starts");
    ExitCode::SUCCESS
}
