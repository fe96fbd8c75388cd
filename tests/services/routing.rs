//! Flows over the records of stock clients: those that they only route, and keys that CRC32 has placed.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use broker::Cluster;
use rdkafka::Message as _;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::registry::Registry;
use topology_tests::{poll, project};

use crate::admin::{self, Servers as _};
use crate::executables;
use crate::process::Service;

type Pair = (Option<Vec<u8>>, Option<Vec<u8>>);

const ERROR: &[u8] = br#"{"host": "h1", "level": "error", "tags": {"disk": 1.50}}"#;
const NOTICE: &[u8] = br#"{"level": "notice", "user": "ada"}"#;
/// 31 degrees, and a string in field 2, which the schema lacks.
const HOT: &[u8] = &[0x08, 31, 0x12, 2, b'h', b'1'];
const COLD: &[u8] = &[0x08, 3];

/// The fixture, applied to a cluster with a registry.
struct System {
    folder: PathBuf,
    registry: Registry,
    cluster: Cluster,
}

impl System {
    fn start(service: &str) -> Self {
        let folder = executables::build(project::fixture("routing", "services-routing"), &[service]);
        let cluster = admin::cluster();
        let system = Self { folder, registry: Registry::start(&cluster.servers()), cluster };
        system.run("apply --yes");
        system
    }

    #[track_caller]
    fn run(&self, command: &str) {
        let command =
            format!("{command} --bootstrap-servers {} --registry-url {}", self.cluster.servers(), self.registry.url);
        executables::run(&self.folder, &command.split_whitespace().collect::<Vec<_>>()).expect_code(0);
    }

    fn service(&self, name: &str) -> Service {
        let variables = [("TOPOLOGY_SCHEMA_REGISTRY_URL", self.registry.url.as_str())];
        Service::start_program(&self.folder.join(name), &self.cluster, &variables)
    }
}

pub(crate) fn state_follows_the_keys_of_librdkafka_to_added_partitions() {
    let system = System::start("counter");
    let keys: BTreeSet<String> = (0..40).map(|number| format!("page-{number}")).collect();
    let visit = |total: i64| {
        let producer: BaseProducer = admin::client(&system.cluster, &[]);
        for key in &keys {
            producer.send(BaseRecord::to("visits").key(key).payload("")).expect("the queue has room");
        }
        producer.flush(Duration::from_secs(30)).expect("the records are written");
        let counter = system.service("counter");
        poll::until(&format!("every key has {total} visits"), 60, || {
            let pairs = admin::committed_pairs(&system.cluster, "totals");
            let count = pairs.iter().filter(|(_, value)| *value == total.to_be_bytes()).count();
            if count == keys.len() { Ok(()) } else { Err(format!("{count} have\n{}", counter.output())) }
        });
        counter.stop();
    };
    visit(1);
    project::edit(&system.folder.join("topology.yaml"), "partitions: 1,", "partitions: 4,");
    let lock = project::build_lock();
    system.run("apply --yes");
    system.run("processors repartition counter");
    drop(lock);
    visit(2);
}

pub(crate) fn routed_records_keep_their_null_keys_and_unknown_fields() {
    let system = System::start("router");
    let System { folder, registry, cluster } = &system;
    let framed = |subject: &str, indexes: &[u8], body: &[u8]| {
        let id = registry.get(&format!("/subjects/{subject}/versions/latest"))["id"].as_u64().expect("it has an id");
        [&[0], &id.to_be_bytes()[4..], indexes, body].concat()
    };
    let seven = 7_i64.to_be_bytes();
    let pair = |key: Option<&[u8]>, value: &[u8]| -> Pair { (key.map(Vec::from), Some(value.to_vec())) };
    let producer: BaseProducer = admin::client(cluster, &[]);
    let write = |topic: &str, (key, value): Pair| {
        let mut record = BaseRecord::<[u8], [u8]>::to(topic);
        (record.key, record.payload) = (key.as_deref(), value.as_deref());
        producer.send(record).expect("the queue has room");
    };
    for key in [Some(&b"k"[..]), None] {
        write("entries", pair(key, ERROR));
        write("entries", pair(key, NOTICE));
    }
    for (key, body) in [(Some(&seven[..]), HOT), (None, HOT), (None, COLD)] {
        write("readings", pair(key, &framed("readings-value", &[0], body)));
    }
    write("latest", pair(Some(b"k"), ERROR));
    write("latest", (Some("gone".into()), None));
    for (class, value) in [("com.example.Entry", ERROR), ("com.example.Audit", NOTICE)] {
        let headers = OwnedHeaders::new().insert(Header { key: "__TypeId__", value: Some(class) });
        producer.send(BaseRecord::<(), _>::to("events").payload(value).headers(headers)).expect("the queue has room");
    }
    producer.flush(Duration::from_secs(30)).expect("the records are written");

    let router = system.service("router");
    let expect = |topic: &str, mut expected: Vec<Pair>| {
        expected.sort();
        poll::until(&format!("`{topic}` has {expected:?}"), 60, || {
            let records = admin::committed_messages(cluster, topic);
            let mut found: Vec<Pair> =
                records.iter().map(|it| (it.key().map(Vec::from), it.payload().map(Vec::from))).collect();
            found.sort();
            if found == expected { Ok(()) } else { Err(format!("{found:?}\n{}", router.output())) }
        });
    };
    // The notice passes a `map`, which removes the user although its result is merged with routed values.
    let alerts = [ERROR, br#"{"level":"notice"}"#].map(|body| framed("alerts-value", &[], body));
    expect("alerts", alerts.iter().flat_map(|value| [pair(Some(b"k"), value), pair(None, value)]).collect());
    expect("peaks", vec![pair(Some(&seven), HOT), pair(None, HOT)]);
    let logged = framed("journal-Reading", &[0], HOT);
    expect("journal", vec![pair(Some(&seven), &logged), pair(None, &logged)]);
    expect("latest-errors", vec![pair(Some(b"k"), ERROR), (Some("gone".into()), None)]);
    expect("audits", vec![pair(None, NOTICE)]);
    router.stop();

    let _lock = project::build_lock();
    executables::run(folder, &["test"]).expect_code(0);
    project::edit(&folder.join("topology.yaml"), "  router:\n", "  router:\n    unknown_fields: drop\n");
    executables::run(folder, &["generate"]).expect_code(0);
    let library = std::fs::read_to_string(folder.join("generated/router/src/lib.rs")).expect("the crate is generated");
    assert!(!library.contains("with_original_values"), "{library}");
}
