//! Builds `examples/nexmark`, and runs its processors. Their cost includes their startup.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::{Offset, TopicPartitionList};
use topology_bench::meter::{Cost, Meter};
use topology_bench::node::Node;
use topology_bench::process::Process;
use topology_bench::{cli, generated};
use topology_tests::binary::repository;
use topology_tests::registry::Registry;
use topology_tests::{poll, project};

use crate::events::PARTITIONS;
use crate::{ON_DISK, Query, StateStorage};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_mins(1);
/// The memory budget of stores on disk.
const STATE_MEMORY: &str = "16MiB";

/// The example on a broker, with a schema registry.
pub(crate) struct Project {
    registry: Registry,
}

impl Project {
    /// Generates the code of the example, and builds the services of these queries.
    pub(crate) fn build(queries: &[&str], storage: StateStorage) {
        project::copy(&repository().join("examples/nexmark"), &folder());
        for name in ON_DISK.iter().filter(|_| storage == StateStorage::Disk) {
            project::edit(
                &folder().join("topology.yaml"),
                &format!("  {name}:\n"),
                &format!("  {name}:\n    store: disk\n"),
            );
        }
        succeed(topology().arg("generate"));
        generated::build(&folder(), queries);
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

    /// Processes all events from empty state, until everything is committed.
    pub(crate) fn run(&self, node: &Node, query: Query, storage: StateStorage) -> Cost {
        succeed(self.connect(topology().args(["processors", "reset", query.name, "--yes"]), node));
        let group = format!("nexmark-{}", query.name);
        let client: BaseConsumer = node
            .client()
            .set("group.id", &group)
            .set("isolation.level", "read_uncommitted")
            .create()
            .expect("a client can be created");
        let metadata = client.fetch_metadata(None, REQUEST_TIMEOUT).expect("the broker responds");
        let topics = metadata.topics().iter().map(rdkafka::metadata::MetadataTopic::name);
        let internal: Vec<&str> =
            topics.filter(|name| name.starts_with(&format!("{group}-")) && name.ends_with("-repartition")).collect();

        let (log, mut command) = (node.folder().join(query.name), Command::new(generated::executable(query.name)));
        command
            .env("TOPOLOGY_HTTP_LISTEN", "127.0.0.1:0")
            .stderr(File::create(&log).expect("the directory is writable"));
        let state = tempfile::tempdir_in(node.folder()).expect("the directory is writable");
        if storage == StateStorage::Disk {
            command.env("TOPOLOGY_STATE_DIR", state.path()).env("TOPOLOGY_STATE_MEMORY", STATE_MEMORY);
        }
        let service =
            Process::spawn(self.connect(&mut command, node).stdin(Stdio::null())).with_grace(SHUTDOWN_TIMEOUT);
        let meter = Meter::begin(service.id());
        poll::until("all events are processed", 600, || {
            // The last offset of an internal topic is a transaction marker.
            let is_done = query.inputs.iter().all(|topic| lag(&client, topic) == 0)
                && internal.iter().all(|topic| lag(&client, topic) <= 1);
            if is_done { Ok(()) } else { Err(fs::read_to_string(&log).unwrap_or_default()) }
        });
        meter.end()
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

/// The largest lag of the client's group in a partition of a topic.
fn lag(client: &BaseConsumer, topic: &str) -> i64 {
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_range(topic, 0, PARTITIONS - 1);
    let committed = client.committed_offsets(partitions, REQUEST_TIMEOUT).expect("the broker responds");
    let lags = committed.elements().into_iter().map(|partition| {
        let (_, end) =
            client.fetch_watermarks(topic, partition.partition(), REQUEST_TIMEOUT).expect("the broker responds");
        if let Offset::Offset(offset) = partition.offset() { end - offset } else { end }
    });
    lags.max().unwrap_or_default()
}

fn folder() -> PathBuf {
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
