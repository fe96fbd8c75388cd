//! Runs two programs that create topics of their own: a Kafka Streams application, and `MirrorMaker` from another cluster.

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;
use topology_tests::binary::repository;
use topology_tests::{jars, poll, project};

use crate::admin::{self, Servers};
use crate::process::Service;

/// The inputs and the output of the application, in alphabetical order.
pub(super) const APPLICATION_TOPICS: [&str; 3] = ["bookings", "rooms", "wings"];

/// A part of the name of each kind of topic that the programs create.
const CREATED: [&str; 10] = [
    "-changelog",
    "-repartition",
    "SUBSCRIPTION-REGISTRATION",
    "SUBSCRIPTION-RESPONSE",
    "east.arrivals",
    "east.checkpoints.internal",
    "east.heartbeats",
    "mm2-configs",
    "mm2-offsets",
    "mm2-status",
];

pub(super) struct Neighbours {
    programs: [Service; 2],
    /// The cluster from which `arrivals` is mirrored.
    east: broker::Cluster,
    servers: String,
    /// The number of records that each program has processed.
    passed: usize,
    _folder: TempDir,
}

impl Neighbours {
    /// Starts both programs, and waits until they work.
    pub(super) fn start(cluster: &dyn Servers) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let servers = cluster.servers();
        admin::create_all(cluster, &APPLICATION_TOPICS, 1, &[]);
        admin::write_keyed(cluster, "rooms", 0, "101", "north");
        let mut streams = java(&jars::folder());
        streams
            .arg(repository().join("tests/peers/java/Occupancy.java"))
            .arg(&servers)
            .arg(folder.path().join("state"));

        let east = admin::cluster();
        admin::create(&east, "arrivals", 1, &[]);
        let properties = folder.path().join("mirror.properties");
        fs::write(&properties, mirror_properties(&east.servers(), &servers)).expect("the directory is writable");
        let mut mirror = java(&jars::fetch("tests/peers/java/mirror/pom.xml", "mirror-libraries"));
        mirror.arg("org.apache.kafka.connect.mirror.MirrorMaker").arg(properties);

        let programs = [streams, mirror].map(|mut command| Service::start_command(&mut command, cluster, &[]));
        let mut neighbours = Self { programs, east, servers, passed: 0, _folder: folder };
        neighbours.topics();
        neighbours.pass_a_record();
        neighbours
    }

    /// The topics of the cluster, once the programs have created theirs.
    pub(super) fn topics(&mut self) -> Vec<String> {
        poll::until("the programs have created their topics", 400, || {
            for program in &mut self.programs {
                assert!(!program.has_exited(), "{}", program.final_output());
            }
            let topics = admin::topics(&self.servers);
            let missing = CREATED.iter().find(|part| !topics.iter().any(|topic| topic.contains(**part)));
            match missing {
                Some(part) => Err(format!("`{part}` is not in {topics:?}")),
                None => Ok(topics),
            }
        })
    }

    /// Gives each program a record, and waits for its result.
    pub(super) fn pass_a_record(&mut self) {
        self.passed += 1;
        let count = self.passed.to_string();
        admin::write_keyed(&self.servers, "bookings", 0, &count, "101");
        admin::write(&self.east, "arrivals", 0, &[&count]);
        for topic in ["wings", "east.arrivals"] {
            poll::until(&format!("`{topic}` has the record {count}"), 200, || {
                let values = admin::committed_values(&self.servers, topic);
                if values.contains(&count) { Ok(()) } else { Err(format!("{values:?}")) }
            });
        }
    }
}

fn java(libraries: &Path) -> Command {
    let mut command = Command::new("java");
    command.args(project::JVM_OPTIONS.split(' ')).arg("-cp").arg(libraries.join("*"));
    command
}

fn mirror_properties(east: &str, main: &str) -> String {
    format!(
        "clusters = east, main
        east.bootstrap.servers = {east}
        main.bootstrap.servers = {main}
        east->main.enabled = true
        refresh.topics.interval.seconds = 2
        sync.topic.acls.enabled = false
        plugin.discovery = service_load
        replication.factor = 1
        checkpoints.topic.replication.factor = 1
        heartbeats.topic.replication.factor = 1
        offset-syncs.topic.replication.factor = 1
        config.storage.replication.factor = 1
        offset.storage.replication.factor = 1
        status.storage.replication.factor = 1"
    )
}
