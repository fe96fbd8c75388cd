//! Imports a pipeline of stock clients, and replaces its middle service by a generated one in a rolling deployment.
//!
//! One neighbour has the role `produce`: it writes numbered orders with 40 keys, and prints `sent NUMBER` for each. The
//! service `billing` has the role `relay`, and copies them to `invoices`. The other neighbour has the role `consume`, and
//! prints `read NUMBER KEY PARTITION`. The neighbours run throughout.
//!
//! * [`clients`]: the stock programs.
//! * [`project`]: the imported project, with its generated service.

pub(crate) mod clients;
mod project;

use std::collections::{BTreeMap, BTreeSet};

use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;
use topology_tests::registry::Registry;

use self::clients::{Client, Installed};
use self::project::{Language, Project};
use crate::admin::{self, Servers};
use crate::process::Service;

/// Enough records for every key to occur twice.
const ROUND: usize = 80;

macro_rules! rows {
    ($($name:ident: $neighbours:ident, $language:ident, $cluster:expr;)*) => {$(
        pub(crate) fn $name() {
            port(stringify!($name), Client::$neighbours, Language::$language, &$cluster);
        }
    )*};
}

rows! {
    java_between_spring: Spring, Java, admin::cluster();
    rust_between_rdkafka: Rdkafka, Rust, admin::cluster();
    python_between_aiokafka_on_apache_kafka: Aiokafka, Python, Kafka::shared_exclusively(SharedCluster::Single);
    java_between_franz_go_on_apache_kafka: FranzGo, Java, Kafka::shared_exclusively(SharedCluster::Single);
    rust_between_kafkajs_on_apache_kafka: KafkaJs, Rust, Kafka::shared_exclusively(SharedCluster::Single);
    python_between_confluent_serializers_on_apache_kafka: ConfluentProtobuf, Python, Kafka::shared_exclusively(SharedCluster::Single);
}

fn port(name: &str, neighbours: Client, language: Language, cluster: &dyn Servers) {
    let registry = (neighbours == Client::ConfluentProtobuf).then(|| {
        let registry = Registry::spawn(&cluster.servers(), &["--topic", "_schemas_porting"]);
        registry.wait_ready();
        registry
    });
    let url = registry.as_ref().map(|registry| registry.url.as_str());
    let variables = Vec::from_iter(url.map(|url| ("TOPOLOGY_SCHEMA_REGISTRY_URL", url)));
    admin::create_all(cluster, &["orders", "invoices"], 4, &[]);
    let stock = Installed::new(neighbours);
    let usual = Installed::new(if url.is_some() { neighbours } else { language.usual_client() });
    let mut downstream = stock.start("consume", cluster, &variables);
    let old = usual.start("relay", cluster, &variables);
    let mut upstream = stock.start("produce", cluster, &variables);
    downstream.wait_for("read ", ROUND);

    let project = Project::import(name, &cluster.servers(), url);
    let new = Service::start_command(&mut project.build(language), cluster, &variables);
    // The new instance has joined the group of the old one.
    new.wait_for("relayed", ROUND / 2);
    old.terminate();
    new.wait_for("relayed", new.output().matches("relayed").count() + ROUND);

    let mut sent = BTreeSet::new();
    if url.is_some() {
        let variables = [&variables[..], &[("LOOK_UP", "1"), ("FIRST", "1000000")]].concat();
        let recompiled = Installed::with_schema(&project.edit_schema());
        let upgraded = recompiled.start("produce", cluster, &variables);
        upgraded.wait_for("sent ", ROUND);
        sent.extend(numbers(&upgraded.kill(), "sent"));
    }
    assert!(!upstream.has_exited(), "{}", upstream.final_output());
    sent.extend(numbers(&upstream.kill(), "sent"));
    poll::until("the consumer has read every record", 90, || {
        assert!(!downstream.has_exited(), "{}", downstream.final_output());
        let missing = sent.difference(&numbers(&downstream.output(), "read")).count();
        if missing == 0 { Ok(()) } else { Err(format!("{missing} are missing\n{}", downstream.output())) }
    });
    let mut partitions: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for line in downstream.output().lines() {
        if let ["read", _, key, partition] = line.split(' ').collect::<Vec<_>>()[..] {
            partitions.entry(key.to_owned()).or_default().insert(partition.to_owned());
        }
    }
    assert_eq!(partitions.len(), 40);
    assert!(partitions.values().all(|found| found.len() == 1), "keys have moved: {partitions:?}");
}

/// The numbers in the lines that start with `verb`.
fn numbers(output: &str, verb: &str) -> BTreeSet<u64> {
    output.lines().filter_map(|line| line.strip_prefix(verb)?.split_whitespace().next()?.parse().ok()).collect()
}
