//! Builds `examples/nexmark`, and runs its processors. Their cost includes their startup.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use topology_bench::node::Node;
use topology_bench::process::Process;
use topology_bench::{cli, generated};
use topology_tests::binary::repository;
use topology_tests::project;
use topology_tests::registry::Registry;

use crate::progress::Progress;
use crate::results::{self, Ends};
use crate::usage::{Measurement, Usage, UsageMeter};
use crate::{ON_DISK, Query, Settings, StateStorage, report};

const SHUTDOWN_TIMEOUT: Duration = Duration::from_mins(1);
/// The memory budget of stores on disk.
const STATE_MEMORY: &str = "16MiB";

/// The example on a broker, with a schema registry.
pub(crate) struct Project {
    registry: Registry,
}

impl Project {
    /// Copies the example, and generates its code.
    pub(crate) fn generate(storage: StateStorage) {
        project::copy(&repository().join("examples/nexmark"), &folder());
        for name in ON_DISK.iter().filter(|_| storage == StateStorage::Disk) {
            project::edit(
                &folder().join("topology.yaml"),
                &format!("  {name}:\n"),
                &format!("  {name}:\n    store: disk\n"),
            );
        }
        succeed(topology().arg("generate"));
    }

    pub(crate) fn apply(node: &Node) -> Self {
        let project = Self { registry: Registry::start(&node.server) };
        succeed(project.connect(topology().args(["apply", "--yes"]), node));
        project
    }

    /// The id of a topic's value schema. It must be below 128, so that Flink can read the header as five one-byte Avro
    /// integers.
    pub(crate) fn schema_id(&self, topic: &str) -> u8 {
        let version = self.get(&format!("/subjects/{topic}-value/versions/latest")).expect("the subject is registered");
        let id = serde_json::from_str::<serde_json::Value>(&version).ok().and_then(|version| version["id"].as_u64());
        id.and_then(|id| u8::try_from(id).ok()).filter(|id| *id < 128).expect("the registry has few schemas")
    }

    /// Runs a query once for each round, and then deletes the topics that it has written.
    pub(crate) fn measure(&self, node: &Node, query: Query, settings: &Settings) -> Measurement {
        let progress = Progress::of(node, query);
        let (first, ends) = self.run(node, &progress, settings);
        for topic in progress.written_topics() {
            report::written(query.name, topic, node.log_bytes(&[topic]), progress.offset_count(topic));
        }
        // Only results that were committed when the measurement ended can make the digests equal.
        let digest = results::of_service(node, query, ends);
        let mut rounds = vec![first];
        for _ in 1..settings.rounds {
            succeed(self.connect(topology().args(["processors", "reset", query.name, "--yes"]), node));
            rounds.push(self.run(node, &progress, settings).0);
        }
        node.delete(&progress.written_topics());
        Measurement { rounds, digest }
    }

    /// Processes all events from empty state, until everything is committed. Also returns the end offsets of the output.
    fn run(&self, node: &Node, progress: &Progress, settings: &Settings) -> (Usage, Ends) {
        let name = progress.query.name;
        let (log, mut command) = (node.folder().join(name), launcher(name, settings));
        command.arg(generated::executable(name)).env("TOPOLOGY_HTTP_LISTEN", "127.0.0.1:0");
        command.stdin(Stdio::null()).stdout(Stdio::piped());
        command.stderr(File::create(&log).expect("the directory is writable"));
        let state = tempfile::tempdir_in(node.folder()).expect("the directory is writable");
        if settings.storage == StateStorage::Disk {
            command.env("TOPOLOGY_STATE_DIR", state.path()).env("TOPOLOGY_STATE_MEMORY", STATE_MEMORY);
        }
        let mut service = Process::spawn(self.connect(&mut command, node)).with_grace(SHUTDOWN_TIMEOUT);
        let failed =
            |cause: &str| format!("{name} has failed: {cause}\n{}", fs::read_to_string(&log).unwrap_or_default());
        let mut pid = String::new();
        BufReader::new(service.stdout.as_mut().expect("stdout is piped")).read_line(&mut pid).expect("stdout is text");
        let pid = pid.trim().parse().unwrap_or_else(|_| panic!("{}", failed("it has not started")));
        let meter = UsageMeter::begin(node, pid, progress.written_topics());
        let ends = progress.wait(&mut service).unwrap_or_else(|cause| panic!("{}", failed(&cause)));
        (meter.end(), ends)
    }

    fn connect<'c>(&self, command: &'c mut Command, node: &Node) -> &'c mut Command {
        // The input is complete, so there are no producers to wait for.
        command.env("TOPOLOGY_MAX_PRODUCER_DELAY", "300ms");
        command.env("TOPOLOGY_BOOTSTRAP_SERVERS", &node.server).env("TOPOLOGY_SCHEMA_REGISTRY_URL", &self.registry.url)
    }

    fn get(&self, path: &str) -> Result<String, String> {
        let response = ureq::get(format!("{}{path}", self.registry.url)).call();
        response.and_then(|mut response| response.body_mut().read_to_string()).map_err(|error| error.to_string())
    }
}

/// A command that prints the id of a process, and then runs its last argument in it. With a profile, the process is a
/// child of `perf`.
fn launcher(query: &str, settings: &Settings) -> Command {
    let mut command = Command::new(if settings.profiles.is_some() { "perf" } else { "sh" });
    if let Some(folder) = &settings.profiles {
        command
            .args(["record", "--freq", "999", "--output"])
            .arg(folder.join(format!("{query}.data")))
            .args(["--", "sh"]);
    }
    command.args(["-c", r#"echo $$; exec "$0""#]);
    command
}

pub(crate) fn folder() -> PathBuf {
    repository().join("target/bench-nexmark")
}

fn topology() -> Command {
    let mut command = cli::command();
    command.arg("--quiet").current_dir(folder()).stdout(Stdio::null());
    command
}

fn succeed(command: &mut Command) {
    let output = command.output().expect("the binary starts");
    assert!(output.status.success(), "{command:?} has failed: {}", String::from_utf8_lossy(&output.stderr));
}
