//! Runs the services of `tests/fixtures/languages` in Rust, Python and Java, and compares the others with Rust.
//!
//! * [`corpus`]: values, partitions and poison records.
//! * [`versions`]: records of older and newer writers.
//! * [`poison`]: records that cannot be deserialized.

pub(crate) mod corpus;
mod versions;
mod poison;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use rdkafka::message::{Header, Headers as _, Message as _, OwnedHeaders, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::registry::Registry;
use topology_tests::{binary, project};

use crate::admin::{self, Servers};
use crate::executables;
use crate::process::Service;

/// The first is the reference.
const LANGUAGES: [&str; 3] = ["rust", "python", "java"];

/// The built fixture, applied to a cluster with a registry of its own.
struct System {
    folder: PathBuf,
    servers: String,
    registry: Registry,
    variables: &'static [(&'static str, &'static str)],
}

/// A record as the cluster stores it.
#[derive(Clone)]
struct Raw {
    topic: &'static str,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
}

impl Servers for System {
    fn servers(&self) -> String {
        self.servers.clone()
    }

    fn variables(&self) -> &'static [(&'static str, &'static str)] {
        self.variables
    }
}

pub(crate) fn fixture() -> PathBuf {
    project::once("services-languages", build)
}

impl System {
    fn on(cluster: &dyn Servers) -> Self {
        let (folder, servers) = (fixture(), cluster.servers());
        let registry = Registry::spawn(&servers, &["--topic", &format!("_schemas_languages_{}", std::process::id())]);
        registry.wait_ready();
        let variables = vec![("TOPOLOGY_SCHEMA_REGISTRY_URL", &*registry.url.clone().leak())].leak();
        let system = Self { folder, servers, registry, variables };
        system.run(&["apply", "--yes", "--manifest", "compiled.yaml"]);
        system
    }

    /// Runs the CLI, and returns its standard output.
    #[track_caller]
    fn run(&self, arguments: &[&str]) -> String {
        let variables = [&[("TOPOLOGY_BOOTSTRAP_SERVERS", self.servers.as_str())], self.variables].concat();
        binary::run_with(&self.folder, arguments, &variables).expect_code(0).stdout
    }

    /// Runs a command that prints one JSON object per line.
    #[track_caller]
    fn json(&self, arguments: &[&str]) -> Vec<Value> {
        let output = self.run(&[arguments, &["--format", "json"]].concat());
        output.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
    }

    /// The deserialized records of a topic, ordered by partition and offset.
    #[track_caller]
    fn tail(&self, topic: &str) -> Vec<Value> {
        let mut records = self.json(&["topic", "tail", topic, "--from", "earliest", "--until-end"]);
        records.sort_by_key(|record| (record["partition"].as_u64(), record["offset"].as_u64()));
        records
    }

    /// The executable of a language's `writer` or `copier`.
    fn program(&self, language: &str, role: &str) -> PathBuf {
        self.folder.join(format!("{language}-{role}"))
    }

    fn start(&self, language: &str, role: &str, environment: &[(&str, &str)]) -> Service {
        Service::start_program(&self.program(language, role), self, environment)
    }

    /// Writes records to partition 0, each with the header `trace`.
    fn write(&self, records: &[Raw]) {
        let producer: BaseProducer = admin::client(self, &[("enable.idempotence", "true")]);
        for Raw { topic, key, value } in records {
            let headers = OwnedHeaders::new().insert(Header { key: "trace", value: Some(&[0xff_u8][..]) });
            let mut record = BaseRecord::<[u8], [u8]>::to(topic).partition(0).headers(headers);
            (record.key, record.payload) = (key.as_deref(), value.as_deref());
            producer.send(record).expect("the queue has room");
        }
        producer.flush(std::time::Duration::from_secs(30)).expect("the records are written");
    }

    /// The wire-format prefix for the latest schema of a subject.
    fn prefix(&self, subject: &str) -> Vec<u8> {
        let latest = self.registry.get(&format!("/subjects/{subject}/versions/latest"));
        prefix(latest["id"].as_u64().expect("the id is a number"))
    }

    fn dead_letters(&self, language: &str) -> Vec<OwnedMessage> {
        let mut letters = admin::committed_messages(self, "failures");
        letters.retain(|letter| header(letter, "topology-service") == format!("{language}-copier"));
        letters
    }
}

/// Builds the fixture, and gives each service an executable with its name, which runs it as `up` does.
fn build() -> PathBuf {
    let folder = project::fixture("languages", "services-languages");
    executables::run(&folder, &["generate"]).expect_code(0);
    // The services look up the source of a Protobuf file, so they have to find it in another notation.
    let manifest = fs::read_to_string(folder.join("topology.yaml")).expect("the fixture has a manifest");
    let compiled = manifest.replace("\ndefaults:\n", "\ndefaults:\n  schemas: { protobuf: compiled }\n");
    fs::write(folder.join("compiled.yaml"), compiled).expect("the project is writable");
    for (role, class) in [("writer", "Writer"), ("copier", "Copier")] {
        let stubs = [
            (format!("{role}.rs"), format!("rust-{role}/src/main.rs")),
            (format!("{role}.py"), format!("python-{role}/main.py")),
            (format!("{class}.java"), format!("java-{role}/src/main/java/corpus/java{role}/Main.java")),
        ];
        for (source, stub) in stubs {
            let stub = folder.join("services").join(stub);
            assert!(stub.exists(), "`generate` has not written {}", stub.display());
            fs::copy(folder.join("sources").join(source), stub).expect("the project is writable");
        }
        let python = project::virtual_environment().join("bin/python");
        let python = format!(
            "PYTHONPATH=generated/python/src PYTHONUNBUFFERED=1 exec '{}' services/python-{role}/main.py",
            python.display()
        );
        write_script(&folder.join(format!("python-{role}")), &python);
        let java = format!("exec java {} -jar services/java-{role}/target/service.jar", project::JVM_OPTIONS);
        write_script(&folder.join(format!("java-{role}")), &java);
    }
    executables::build(folder, &["rust-writer", "rust-copier"])
}

fn write_script(path: &Path, command: &str) {
    fs::write(path, format!("#!/bin/sh\ncd \"${{0%/*}}\" && {command}\n")).expect("the project is writable");
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("the project is writable");
}

fn group(language: &str) -> String {
    format!("corpus-{language}-copier")
}

fn prefix(schema_id: u64) -> Vec<u8> {
    [&[0], &schema_id.to_be_bytes()[4..]].concat()
}

/// The first header with this name, or an empty string.
fn header(record: &OwnedMessage, name: &str) -> String {
    let found = record.headers().and_then(|headers| headers.iter().find(|header| header.key == name));
    text(found.and_then(|header| header.value))
}

fn text(bytes: Option<&[u8]>) -> String {
    String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned()
}
