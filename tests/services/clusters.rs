//! Clusters whose brokers can be killed while services use them.

use std::env;
use std::path::PathBuf;
use std::process::ExitCode;

use broker::remote::Client;
use broker::{Action, Cluster, Coordinator, Fault, FaultEffect, RequestFault, remote};
use fastrand::Rng;
use tempfile::TempDir;
use topology_tests::kafka::Kafka;
use topology_tests::ports;

use crate::admin::Servers;
use crate::process::Service;

/// The variables that give an embedded cluster's process its ports, comma-separated, and its data directory.
const PORTS: &str = "CLUSTER_PORTS";
const FOLDER: &str = "CLUSTER_FOLDER";
/// Short sessions are allowed, so that the partitions of a killed member are reassigned within the test.
const SETTINGS: [(&str, &str); 4] = [
    ("default.replication.factor", "3"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.min.session.timeout.ms", "1000"),
    ("min.insync.replicas", "2"),
];

/// A cluster of three brokers that survives SIGKILL.
pub(crate) trait Killable: Servers {
    /// Kills as many brokers as is possible without losing acknowledged records, and restarts them.
    fn kill(&mut self, broker: usize);
}

impl Killable for Kafka {
    /// Waits until the previously killed broker is back, and then kills this one.
    fn kill(&mut self, broker: usize) {
        self.wait();
        self.kill(broker);
    }
}

pub(crate) fn apache() -> Kafka {
    Kafka::start_with(&SETTINGS)
}

/// The embedded cluster in a child process, which is this binary in the role `cluster`.
pub(crate) struct Embedded {
    process: Option<Service>,
    ports: [u16; 3],
    folder: TempDir,
}

impl Embedded {
    pub(crate) fn start() -> Self {
        // The ports must stay free while the cluster is down, so no outgoing connection may be assigned one of them.
        let mut cluster = Self {
            process: None,
            ports: ports::free(),
            folder: tempfile::tempdir().expect("a temporary directory can be created"),
        };
        cluster.serve();
        cluster
    }

    fn serve(&mut self) {
        let ports = self.ports.map(|port| port.to_string()).join(",");
        let folder = self.folder.path().to_str().expect("the path is UTF-8");
        self.process = Some(Service::start("cluster", self, &[(PORTS, &ports), (FOLDER, folder)]));
    }
}

impl Embedded {
    /// Injects a random fault that only the embedded cluster supports: a delay, a disconnect, a lost response, a
    /// coordinator that loses its state, or a leader change.
    pub(crate) fn disrupt(&self, random: &mut Rng, groups: &[&str], topics: &[&str]) {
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
        let mut cluster = Client::of_folder(self.folder.path()).expect("the cluster listens");
        let times = random.u32(1..4);
        let effect = match random.usize(..6) {
            0 => FaultEffect::Delay { millis: random.u64(10..1500) },
            1 => FaultEffect::Disconnect,
            2 | 3 => FaultEffect::LoseAnswer,
            4 => {
                let key = (*random.choice(groups).expect("the list is not empty")).to_owned();
                let action = Action::ForgetCoordinator { coordinator: Coordinator::Group, key };
                return cluster.perform(action).expect("the action is valid");
            }
            _ => {
                let topic = (*random.choice(topics).expect("the list is not empty")).to_owned();
                let action = Action::MoveLeader { topic, partition: random.i32(0..3), to: None };
                // This fails if no other replica is in sync.
                return drop(cluster.perform(action));
            }
        };
        let api = random.choice(APIS).expect("the list is not empty");
        // This fails if the same fault is still active.
        drop(cluster.inject(Fault::Requests(RequestFault::api(api, effect).times(times))));
    }
}

impl Servers for Embedded {
    fn servers(&self) -> String {
        self.ports.map(|port| format!("127.0.0.1:{port}")).join(",")
    }
}

impl Killable for Embedded {
    /// Kills all brokers at once, because they are one process.
    fn kill(&mut self, _: usize) {
        self.process.take().expect("the process is running").kill();
        self.serve();
    }
}

/// The role `cluster`: runs an embedded cluster until the process is killed.
pub(crate) fn serve() -> ExitCode {
    let ports = env::var(PORTS).expect("the test sets the variable");
    let ports = ports.split(',').map(|port| port.parse().expect("the port is a number"));
    let folder = PathBuf::from(env::var_os(FOLDER).expect("the test sets the variable"));
    let builder = Cluster::builder().brokers(3).ports(ports).folder(folder);
    let builder = SETTINGS.iter().fold(builder, |builder, (key, value)| builder.config(key, value));
    remote::serve(&builder, |_| {}, std::future::pending()).expect("the cluster starts");
    ExitCode::SUCCESS
}
