//! A cluster and a registry without a manifest, and the projects that are imported from them.

use std::fs;

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::producer::{BaseProducer, BaseRecord, DefaultProducerContext, Producer as _, ThreadedProducer};
use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;
use topology_tests::{admin, project};

use super::TIMEOUT;

pub(super) const BANK: &str =
    "syntax = \"proto3\"; package bank; message Account { string id = 1; } message Transfer { Account to = 1; }";

const CLUSTER_FLAGS: [&str; 5] = [
    "--ephemeral",
    "--config",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "--config",
    "allow.everyone.if.no.acl.found=true",
];

pub(super) struct Existing {
    producer: ThreadedProducer<DefaultProducerContext>,
    pub(super) registry: Registry,
    pub(super) cluster: Cluster,
    pub(super) folder: TempDir,
}

pub(super) struct ImportedProject {
    folder: TempDir,
    pub(super) output: String,
    pub(super) manifest: Value,
}

/// An Avro record with one integer.
pub(super) fn record(name: &str, doc: &str) -> String {
    json!({ "type": "record", "name": name, "doc": doc, "fields": [{ "name": "id", "type": "int" }] }).to_string()
}

pub(super) fn framed(schema: u32, payload: &[u8]) -> Vec<u8> {
    records::frame::Frame { schema, payload }.bytes()
}

impl Existing {
    pub(super) fn start(topics: &[&str]) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let cluster = Cluster::up(&folder.path().join("data"), &CLUSTER_FLAGS);
        let producer = cluster.client_config().create().expect("the config is valid");
        let existing = Self { producer, registry: Registry::start(&cluster.servers), cluster, folder };
        if !topics.is_empty() {
            existing.create(topics, &[]);
        }
        existing
    }

    pub(super) fn create(&self, topics: &[&str], config: &[(&str, &str)]) {
        let topics = topics
            .iter()
            .map(|name| NewTopic { config: config.to_vec(), ..NewTopic::new(name, 2, TopicReplication::Fixed(1)) });
        admin::create_topics(&self.cluster.client_config(), &topics.collect::<Vec<_>>());
    }

    pub(super) fn register(&self, subject: &str, body: &Value) -> u32 {
        let response = self.registry.send("POST", &format!("/subjects/{subject}/versions"), Some(body));
        serde_json::from_value(response["id"].clone()).expect("the id is a number")
    }

    pub(super) fn avro(&self, subject: &str, schema: &str) -> u32 {
        self.register(subject, &json!({ "schema": schema }))
    }

    pub(super) fn protobuf(&self, subject: &str, schema: &str) -> u32 {
        self.register(subject, &json!({ "schemaType": "PROTOBUF", "schema": schema }))
    }

    pub(super) fn produce(&self, topic: &str, partition: i32, key: Option<&[u8]>, payload: Option<&[u8]>) {
        self.send(BaseRecord { key, payload, ..BaseRecord::to(topic).partition(partition) });
    }

    pub(super) fn produce_compressed(&self, topic: &str, codec: &str) {
        let producer: BaseProducer =
            self.cluster.client_config().set("compression.type", codec).create().expect("a valid client config");
        producer.send(BaseRecord::<(), _>::to(topic).payload(&"text".repeat(200))).expect("the queue has room");
        producer.flush(TIMEOUT).expect("the cluster responds");
    }

    pub(super) fn send(&self, record: BaseRecord<'_, [u8], [u8]>) {
        self.producer.send(record).expect("the queue has room");
    }

    /// Imports a project, and asserts that its plan is empty.
    pub(super) fn import(&self, flags: &[&str]) -> ImportedProject {
        self.import_from("", flags)
    }

    /// Like [`Self::import`], with a path in the URL of the registry.
    pub(super) fn import_from(&self, path: &str, flags: &[&str]) -> ImportedProject {
        self.producer.flush(TIMEOUT).expect("the cluster responds");
        let folder = tempfile::tempdir().expect("a temporary directory");
        let url = self.registry.endpoint(path);
        let args = ["import", "shop", "--bootstrap-servers", &self.cluster.servers, "--registry-url", &url];
        let output = binary::run(folder.path(), &[&args[..], flags].concat()).expect_code(0).stderr;
        assert_contains(&output, &["the plan is empty"]);
        let project = ImportedProject { folder, output, manifest: Value::Null };
        let manifest = serde_yaml::from_str(&project.read("topology.yaml")).expect("the manifest is YAML");
        ImportedProject { manifest, ..project }
    }
}

impl ImportedProject {
    pub(super) fn topic(&self, name: &str) -> Value {
        self.manifest["topics"][name].clone()
    }

    /// The names in a section of the manifest.
    pub(super) fn names(&self, section: &str) -> Vec<&str> {
        let mut names: Vec<&str> =
            self.manifest[section].as_object().into_iter().flatten().map(|(name, _)| name.as_str()).collect();
        names.sort_unstable();
        names
    }

    pub(super) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.folder.path().join("shop").join(path)).expect("the import has written the file")
    }

    pub(super) fn edit(&self, old: &str, new: &str) {
        project::edit(&self.folder.path().join("shop/topology.yaml"), old, new);
    }

    pub(super) fn run(&self, args: &[&str]) -> Outcome {
        binary::run(&self.folder.path().join("shop"), args)
    }
}
