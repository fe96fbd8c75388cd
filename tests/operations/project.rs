//! A project on a cluster and a registry of its own; both processes end with the value that holds them.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::Stdio;

use insta::internals::SettingsBindDropGuard;
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::cluster::Cluster;
use topology_tests::kafka::Kafka;
use topology_tests::project::edit;
use topology_tests::registry::Registry;

/// The manifest of most tests.
const MANIFEST: &str = r"
topology: shop
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1 } } }
defaults: { topics: { replication_factor: 1 } }
schemas: { order: schemas/order.avsc, refund: schemas/refund.proto, visit: schemas/visit.json }
topics:
  orders:  { key: string, value: order, partitions: 2 }
  refunds: { key: long, value: refund }
  visits:  { value: visit, validate: true }
  notes:   { key: string, value: string, cleanup: compact, config: { compression.type: zstd } }
producers: { web: { topics: [orders, refunds, visits, notes] } }
consumers:
  billing: { topics: [orders], on_error: { then: dead_letter } }
  archive: { topics: [orders, refunds, visits, notes] }
";

/// A cluster that somebody else runs; its addresses are given by the environment of the process.
const EXTERNAL: &str = r#"{ provider: external, bootstrap_servers: "127.0.0.1:1",
  security: { protocol: sasl_plaintext, mechanism: plain, username: alice, password: "${SHOP_PASSWORD}" } },
  registry: { url: "http://127.0.0.1:1" }"#;

const ORDER: &str = r#"{ "type": "record", "name": "Order", "namespace": "shop", "fields": [
  { "name": "id", "type": "string" }, { "name": "amount", "type": "double" },
  { "name": "lines", "type": { "type": "array", "items": { "type": "record", "name": "Line", "fields": [
    { "name": "sku", "type": "string" }, { "name": "count", "type": "int", "default": 1 }] } }, "default": [] }] }"#;

const REFUND: &str =
    "syntax = \"proto3\";\npackage shop;\n\nmessage Refund {\n  string order = 1;\n  int64 cents = 2;\n}\n";

const VISIT: &str = r#"{ "$schema": "http://json-schema.org/draft-07/schema#", "title": "Visit", "type": "object",
  "properties": { "page": { "type": "string" }, "seconds": { "type": "integer", "minimum": 0 } },
  "required": ["page"], "additionalProperties": false }"#;

/// The project, its cluster and its registry.
pub(crate) struct TestProject {
    /// `None` on Apache Kafka. The processes are declared first, so that they are killed before the directory is deleted.
    _cluster: Option<Cluster>,
    pub(crate) registry: Registry,
    pub(crate) folder: TempDir,
    pub(crate) servers: String,
    /// Takes times out of snapshots.
    _filters: SettingsBindDropGuard,
}

impl TestProject {
    /// On the embedded cluster. Everything runs, and topics and schemas are applied.
    pub(crate) fn start() -> Self {
        let folder = write_project(MANIFEST);
        let cluster = Cluster::in_memory(&folder.path().join("data"));
        let servers = cluster.servers.clone();
        Self::applied(folder, Some(cluster), (&servers, &servers))
    }

    /// The same on Apache Kafka, where clients log in.
    pub(crate) fn apache(kafka: &Kafka) -> Self {
        let manifest = MANIFEST
            .replace("{ provider: embedded, brokers: 1 }", EXTERNAL)
            .replace("replication_factor: 1", "replication_factor: 3");
        let servers = kafka.sasl_addresses().join(",");
        Self::applied(write_project(&manifest), None, (&kafka.addresses().join(","), &servers))
    }

    /// Starts the registry and applies the manifest. The registry and the commands reach the cluster at addresses of their own.
    fn applied(folder: TempDir, cluster: Option<Cluster>, (plain, servers): (&str, &str)) -> Self {
        let registry = Registry::spawn(plain, &[]);
        let mut filters = insta::Settings::clone_current();
        filters.add_filter(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", "[TIME]");
        let servers = servers.to_owned();
        let project = Self { _cluster: cluster, registry, folder, servers, _filters: filters.bind_to_scope() };
        project.registry.wait_listening();
        project.run(&["apply", "--yes"]).expect_code(0);
        project
    }

    /// Changes the manifest, and applies it.
    pub(crate) fn redeclare(&self, changes: &[(&str, &str)]) {
        for (old, new) in changes {
            edit(&self.path().join("topology.yaml"), old, new);
        }
        self.run(&["apply", "--yes"]).expect_code(0);
    }

    /// Where a service is in each partition that it reads.
    pub(crate) fn positions(&self, service: &str) -> Vec<Value> {
        let shown = self.run(&["offsets", "show", service, "--format", "json"]).expect_code(0).stdout;
        let shown: Value = serde_json::from_str(&shown).expect("it is JSON");
        let partitions = shown["groups"][0]["partitions"].as_array().cloned().unwrap_or_default();
        partitions.iter().map(|partition| partition["position"].clone()).collect()
    }

    /// Runs a command on the project.
    pub(crate) fn run(&self, words: &[&str]) -> Outcome {
        binary::run_with(self.path(), words, &self.variables())
    }

    /// Runs a command that reads `input`.
    pub(crate) fn feed(&self, words: &[&str], input: &str) -> Outcome {
        feed(self.path(), words, &self.variables(), input)
    }

    /// What a command prints, as a JSON value for each line.
    pub(crate) fn lines(&self, words: &[&str]) -> Vec<Value> {
        let outcome = self.run(&[words, &["--format", "json"]].concat()).expect_code(0);
        outcome.stdout.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
    }

    /// A run as a snapshot has it.
    pub(crate) fn transcript(&self, words: &[&str]) -> String {
        // The target has this run's ports and cluster id.
        self.run(words).transcript().split_inclusive('\n').filter(|line| !line.starts_with("Target: ")).collect()
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    pub(crate) fn variables(&self) -> [(&str, &str); 3] {
        [
            ("TOPOLOGY_BOOTSTRAP_SERVERS", &self.servers),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", &self.registry.url),
            ("SHOP_PASSWORD", "alice-secret"),
        ]
    }
}

/// Runs a command that reads `input`.
pub(crate) fn feed(folder: &Path, words: &[&str], variables: &[(&str, &str)], input: &str) -> Outcome {
    let mut command = binary::command();
    command.args(words).current_dir(folder).envs(variables.iter().copied());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the binary starts");
    let mut stdin = child.stdin.take().expect("stdin is piped");
    stdin.write_all(input.as_bytes()).expect("it is read");
    drop(stdin);
    let output = child.wait_with_output().expect("it ends");
    Outcome {
        code: output.status.code().expect("no signal ends it"),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

/// A folder with a manifest and its schemas.
fn write_project(manifest: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    fs::create_dir(folder.path().join("schemas")).expect("the folder is writable");
    let files = [
        ("topology.yaml", manifest),
        ("schemas/order.avsc", ORDER),
        ("schemas/refund.proto", REFUND),
        ("schemas/visit.json", VISIT),
    ];
    for (name, text) in files {
        fs::write(folder.path().join(name), text).expect("the folder is writable");
    }
    folder
}
