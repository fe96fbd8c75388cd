//! A test project with its own cluster and registry. Dropping the project kills both processes.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::Stdio;

use insta::internals::SettingsBindDropGuard;
use rdkafka::ClientConfig;
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::cluster::Cluster;
use topology_tests::kafka::Kafka;
use topology_tests::project::edit;
use topology_tests::registry::Registry;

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

/// An external cluster. Environment variables override its addresses.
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

pub(crate) struct TestProject {
    /// `None` on Apache Kafka. The processes are declared first, so that they are killed before the directory is deleted.
    _cluster: Option<Cluster>,
    pub(crate) registry: Registry,
    pub(crate) folder: TempDir,
    pub(crate) servers: String,
    /// Filters timestamps out of snapshots.
    _filters: SettingsBindDropGuard,
}

impl TestProject {
    /// Starts an embedded cluster and a registry, and applies the manifest.
    pub(crate) fn start() -> Self {
        let folder = write_project(MANIFEST);
        let cluster = Cluster::in_memory(&folder.path().join("data"));
        let servers = cluster.servers.clone();
        Self::applied(folder, Some(cluster), (&servers, &servers))
    }

    /// Like [`Self::start`], on Apache Kafka with SASL authentication.
    pub(crate) fn apache(kafka: &Kafka) -> Self {
        let manifest = MANIFEST
            .replace("{ provider: embedded, brokers: 1 }", EXTERNAL)
            .replace("replication_factor: 1", "replication_factor: 3");
        let servers = kafka.sasl_addresses().join(",");
        Self::applied(write_project(&manifest), None, (&kafka.addresses().join(","), &servers))
    }

    /// Starts the registry and applies the manifest. The registry connects to `plain`, and commands to `servers`.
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

    pub(crate) fn redeclare(&self, changes: &[(&str, &str)]) {
        for (old, new) in changes {
            edit(&self.path().join("topology.yaml"), old, new);
        }
        self.run(&["apply", "--yes"]).expect_code(0);
    }

    /// The committed offset of a service in each partition that it consumes.
    pub(crate) fn offsets(&self, service: &str) -> Vec<Value> {
        let output = self.run(&["offsets", "show", service, "--format", "json"]).expect_code(0).json();
        let partitions = output["groups"][0]["partitions"].as_array().cloned().unwrap_or_default();
        partitions.iter().map(|partition| partition["position"].clone()).collect()
    }

    pub(crate) fn run(&self, args: &[&str]) -> Outcome {
        binary::run_with(self.path(), args, &self.variables())
    }

    /// Runs a command with `input` on its stdin.
    pub(crate) fn feed(&self, args: &[&str], input: &str) -> Outcome {
        feed(self.path(), args, &self.variables(), input)
    }

    /// Runs a command with `--format json`, and parses each line of its output.
    pub(crate) fn lines(&self, args: &[&str]) -> Vec<Value> {
        let outcome = self.run(&[args, &["--format", "json"]].concat()).expect_code(0);
        outcome.stdout.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
    }

    /// Runs a command, and returns its transcript for a snapshot.
    pub(crate) fn transcript(&self, args: &[&str]) -> String {
        // The line with the target has the ports and the cluster id, which differ between runs.
        self.run(args).transcript().split_inclusive('\n').filter(|line| !line.starts_with("Target: ")).collect()
    }

    pub(crate) fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", &self.servers);
        config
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

/// Runs a command with `input` on its stdin.
pub(crate) fn feed(folder: &Path, args: &[&str], variables: &[(&str, &str)], input: &str) -> Outcome {
    let mut command = binary::command();
    command.args(args).current_dir(folder).envs(variables.iter().copied());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the binary starts");
    let mut stdin = child.stdin.take().expect("stdin is piped");
    stdin.write_all(input.as_bytes()).expect("the write succeeds");
    drop(stdin);
    let output = child.wait_with_output().expect("the process exits");
    Outcome {
        code: output.status.code().expect("no signal kills the process"),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

fn write_project(manifest: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory");
    fs::create_dir(folder.path().join("schemas")).expect("the directory is writable");
    let files = [
        ("topology.yaml", manifest),
        ("schemas/order.avsc", ORDER),
        ("schemas/refund.proto", REFUND),
        ("schemas/visit.json", VISIT),
    ];
    for (name, text) in files {
        fs::write(folder.path().join(name), text).expect("the directory is writable");
    }
    folder
}
