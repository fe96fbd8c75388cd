//! Imports a cluster that Confluent's Python serializers have filled, and runs a generated service on it.
//!
//! The service writes each record back to its topic. The copy must have the bytes and the partition of the original,
//! so the service has read every field, and has found the same schema ids. `TOPOLOGY_TEST_SEED` selects other records,
//! ids and partition counts.
//!
//! * [`echo`]: the service, in each language.
//! * [`neighbours`]: Kafka Streams and `MirrorMaker` on the same cluster.

mod echo;
mod neighbours;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Headers as _, Message as _, OwnedMessage};
use rdkafka::{Offset, TopicPartitionList};
use serde_yaml::Value;
use topology_tests::binary::{self, repository};
use topology_tests::kafka::Kafka;
use topology_tests::poll;
use topology_tests::registry::Registry;

use crate::admin::{self, Servers};
use crate::process::Service;
use neighbours::Neighbours;

/// The number of records that `existing_cluster.py` writes to each topic.
const RECORDS: usize = 12;

pub(crate) fn python_reproduces_every_record() {
    let cluster = admin::cluster();
    Imported::from_filled(&cluster, "python").check_copies(echo::python);
}

pub(crate) fn java_reproduces_every_record() {
    let cluster = admin::cluster();
    Imported::from_filled(&cluster, "java").check_copies(echo::java);
}

pub(crate) fn rust_reproduces_every_record() {
    let cluster = admin::cluster();
    Imported::from_filled(&cluster, "rust").check_copies(echo::rust);
}

pub(crate) fn kafka_streams_and_mirror_maker_keep_their_topics() {
    let kafka = Kafka::single(&[]);
    let mut neighbours = Neighbours::start(&kafka);
    let theirs = neighbours.topics();
    let imported = Imported::from_filled(&kafka, "kafka");
    let declared = imported.manifest["topics"].as_mapping().expect("the manifest has topics");
    let managed = declared.iter().filter(|(_, topic)| topic["external"] != true);
    let mut managed: Vec<&str> = managed.filter_map(|(name, _)| name.as_str()).collect();
    managed.retain(|name| !imported.topics.iter().any(|filled| filled == name));
    managed.sort_unstable();
    assert_eq!(managed, neighbours::APPLICATION_TOPICS);

    imported.check_copies(echo::python);
    imported.run(&["apply", "--yes", "--delete"]);
    let remaining = admin::topics(&kafka);
    assert!(theirs.iter().all(|topic| remaining.contains(topic)), "{theirs:?} have become {remaining:?}");
    neighbours.pass_a_record();
}

/// The project that `import` has written.
struct Imported {
    folder: PathBuf,
    manifest: Value,
    /// The topics that the serializers have filled.
    topics: Vec<String>,
    servers: String,
    registry: Registry,
}

impl Imported {
    /// Fills and imports a cluster, and checks that the project describes it. `name` is unique among the tests.
    fn from_filled(cluster: &dyn Servers, name: &str) -> Self {
        let servers = cluster.servers();
        let registry = Registry::start(&servers);
        let seed = std::env::var("TOPOLOGY_TEST_SEED").unwrap_or_else(|_| "1".to_owned());
        let script = repository().join("tests/peers/python/existing_cluster.py");
        let filled =
            python().arg(script).args(["fill", &servers, &registry.url, &seed]).output().expect("Python starts");
        assert!(filled.status.success(), "{}", String::from_utf8_lossy(&filled.stderr));
        let topics = String::from_utf8_lossy(&filled.stdout).lines().map(str::to_owned).collect();

        let parent = repository().join(format!("target/existing-cluster-{name}"));
        fs::remove_dir_all(&parent).ok();
        fs::create_dir_all(&parent).expect("the target directory is writable");
        let import = ["import", "hotel", "--bootstrap-servers", &servers, "--registry-url", &registry.url];
        let report = binary::run(&parent, &import).expect_code(0).transcript();
        let folder = parent.join("hotel");
        let manifest = fs::read_to_string(folder.join("topology.yaml")).expect("`import` writes a manifest");
        let manifest = serde_yaml::from_str(&manifest).expect("the manifest is YAML");
        let imported = Self { folder, manifest, topics, servers, registry };
        for topic in &imported.topics {
            assert!(imported.has_type(topic, "value"), "the values of `{topic}` have no type\n{report}");
            assert!(!report.contains(&format!("`{topic}`: generated producers")), "no key moves\n{report}");
        }
        binary::assert_contains(&imported.run(&["plan"]), &["No changes"]);
        imported
    }

    fn has_type(&self, topic: &str, side: &str) -> bool {
        let declared = &self.manifest["topics"][topic][side];
        !declared.is_null() && declared != "bytes"
    }

    #[track_caller]
    fn run(&self, arguments: &[&str]) -> String {
        binary::run(&self.folder, arguments).expect_code(0).transcript()
    }

    /// Runs the service that `build` adds to the project, and compares each of its records with the original.
    fn check_copies(&self, build: fn(&Self) -> Command) {
        let schemas = || self.registry.get("/schemas?subjectPrefix=:*:");
        let registered = schemas();
        let mut command = build(self);
        self.run(&["apply", "--yes"]);
        let variables = [("TOPOLOGY_SCHEMA_REGISTRY_URL", self.registry.url.as_str())];
        let mut service = Service::start_command(command.current_dir(&self.folder), &self.servers, &variables);

        let consumer = self.consumer();
        let mut originals = BTreeMap::new();
        let mut copies = BTreeMap::new();
        poll::until("every record has a copy", 180, || {
            while let Some(Ok(record)) = consumer.poll(Duration::from_millis(100)) {
                let record = record.detach();
                let id = (record.topic().to_owned(), header(&record, "number").map(<[u8]>::to_vec));
                let records = if header(&record, "echo").is_some() { &mut copies } else { &mut originals };
                records.insert(id, record);
            }
            assert!(!service.has_exited(), "{}", service.final_output());
            let is_complete = [originals.len(), copies.len()] == [self.topics.len() * RECORDS; 2];
            let missing: Vec<_> = originals.keys().filter(|id| !copies.contains_key(*id)).collect();
            let status = format!("of {} originals, these have no copy: {missing:?}", originals.len());
            if is_complete { Ok(()) } else { Err(format!("{status}\n{}", service.output())) }
        });
        for (id, original) in &originals {
            let copy = &copies[id];
            let topic = original.topic();
            let has_schema_id = original.key().is_some_and(|key| key.starts_with(&[0]));
            assert!(!has_schema_id || self.has_type(topic, "key"), "the keys of `{topic}` have no type");
            assert_eq!((copy.key(), copy.partition()), (original.key(), original.partition()), "a key of `{topic}`");
            assert_eq!(
                copy.payload(),
                header(original, "current-value").or(original.payload()),
                "a value of `{topic}`"
            );
            assert_eq!(header(copy, "__value_schema_id"), None, "a copy in `{topic}` has inherited a schema id");
        }
        assert_eq!(schemas(), registered);
    }

    /// A consumer at the start of all filled topics.
    fn consumer(&self) -> BaseConsumer {
        let settings = [("group.id", "comparison"), ("enable.auto.commit", "false")];
        let consumer: BaseConsumer = admin::client(&self.servers, &settings);
        let metadata = consumer.fetch_metadata(None, Duration::from_secs(30)).expect("the cluster responds");
        let mut all = TopicPartitionList::new();
        for topic in metadata.topics().iter().filter(|topic| self.topics.iter().any(|name| name == topic.name())) {
            for partition in topic.partitions() {
                all.add_partition_offset(topic.name(), partition.id(), Offset::Beginning).expect("the offset is valid");
            }
        }
        consumer.assign(&all).expect("the partitions can be assigned");
        consumer
    }
}

fn python() -> Command {
    Command::new(std::env::var_os("TOPOLOGY_TEST_PYTHON").expect("`cargo xtask test` sets TOPOLOGY_TEST_PYTHON"))
}

fn header<'r>(record: &'r OwnedMessage, name: &str) -> Option<&'r [u8]> {
    record.headers()?.iter().find(|header| header.key == name)?.value
}
