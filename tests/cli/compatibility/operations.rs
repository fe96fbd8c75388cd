//! The JSON of commands that inspect a cluster, the routes and JSON of the console, and the metrics of both servers.

use std::collections::BTreeSet;
use std::fs;

use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use topology_tests::admin::block_on;
use topology_tests::cluster::Cluster;
use topology_tests::console::Console;
use topology_tests::json_fields::JsonSurface;
use topology_tests::{binary, project, released};

use super::dead_letters;
use super::servers::{start_cluster, start_registry};

const MANIFEST: &str = r"
topology: shop
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1 } } }
defaults: { topics: { partitions: 1, replication_factor: 1 } }
schemas: { order: order.avsc }
topics:
  orders: { key: string, value: order, retention: 7d, traffic: { rate: 10/s, size: 100B } }
  counts: { key: string, value: long, cleanup: compact, traffic: { rate: 10/s, size: 20B, keys: 100 } }
  notes:  { value: string, traffic: { rate: 1/s, size: 20B } }
producers: { checkout: { topics: [orders, notes] } }
consumers: { billing: { topics: [orders], on_error: { then: dead_letter } } }
processors:
  report:
    flow:
      orders: { source: orders }
      counts: { from: orders, aggregate: count(), into: long }
      out:    { from: counts, sink: counts }
";

const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;

/// A topic that `import` converts, and a resource that it skips.
const STRIMZI: &str = "\
{ apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaTopic, metadata: { name: a }, spec: { partitions: 1, replicas: 1 } }
---
{ apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaConnector, metadata: { name: b }, spec: {} }
";

/// Commands that connect to the cluster, in the order in which they run.
const ONLINE: [&str; 15] = [
    r#"topic produce orders --key o-1 --header source=till {"id":"o-1"} {"id":"o-2"}"#,
    "topic tail orders --from earliest --until-end",
    "topic list",
    "topic describe orders",
    "topic reassignments",
    "offsets reset billing --to latest",
    "offsets show",
    "replay billing --from earliest --dry-run",
    "offsets reset billing --to earliest",
    "offsets skip billing orders:0:0",
    "dlq list",
    "dlq show billing",
    "processors describe report",
    "runs",
    "drift --detailed-exitcode",
];

/// Commands that read only files.
const OFFLINE: [&str; 6] = [
    "access who-can read orders",
    "access why billing",
    "cost",
    "export asyncapi",
    "graph",
    "import --from strimzi strimzi.yaml --output ../imported",
];

/// The console's routes for `GET`.
const ROUTES: &str = "/ /graph /topics /topics/orders /groups /groups/shop-billing /services /dead-letters /schemas \
    /schemas/orders-value /brokers /api/brokers /api/dead-letters /api/schemas /api/schemas/orders-value /api/system \
    /api/groups /api/groups/shop-billing /api/graph /api/topics/orders/records /metrics /api/brokers/1/config \
    /api/cost /api/dead-letters/errors?service=billing /api/drift /api/follow?key=o-1&topic=orders /api/plan /api/runs \
    /api/schemas/orders-value/fields /api/services /api/services/report /api/topics/orders/config \
    /api/topics/orders/count /api/topics/orders/scan";

#[test]
fn operations_keep_their_released_fields_routes_and_metrics() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let shop = folder.path().join("shop");
    project::copy(project::manifest(MANIFEST).path(), &shop);
    for (name, text) in [("order.avsc", ORDER), ("strimzi.yaml", STRIMZI)] {
        fs::write(shop.join(name), text).expect("the directory is writable");
    }
    let cluster = start_cluster(&folder.path().join("cluster"));
    let registry = start_registry(&cluster, "_schemas");
    let live = ["--bootstrap-servers", &cluster.servers, "--registry-url", &registry.url];
    binary::run(&shop, &[&["apply", "--yes"], &live[..]].concat()).expect_code(0);
    dead_letters::write(&cluster, "billing", 1);
    delete_topic(&cluster, "notes");

    let mut fields = JsonSurface::default();
    for (commands, flags) in [(&ONLINE[..], &live[..]), (&OFFLINE[..], &[])] {
        for command in commands {
            let args: Vec<&str> = command.split(' ').chain(flags.iter().copied()).collect();
            fields.run(&shop, command.split(" --").next().unwrap_or(command), &args);
        }
    }
    fields.get("registry", &registry.url, "/metrics");
    released::assert_still_present("operations.txt", &fields.0);

    let console = Console::start(&shop, &live, &[]);
    released::assert_eventually_present("console.txt", || surface(&console));
}

/// Deletes a topic directly, so that `drift` has something to report.
fn delete_topic(cluster: &Cluster, topic: &str) {
    let admin: AdminClient<DefaultClientContext> = cluster.client_config().create().expect("a valid client config");
    let mut deleted = block_on(admin.delete_topics(&[topic], &AdminOptions::new())).expect("the cluster responds");
    deleted.remove(0).expect("the topic exists");
}

/// One line for the status of each route, for each JSON field and for each metric.
fn surface(console: &Console) -> BTreeSet<String> {
    let mut fields = JsonSurface::default();
    fields.get("console", &console.address, ROUTES);
    // Some maps have an entry per topic or per Kafka setting. One topic is enough to show their structure.
    let is_other_topic = |line: &str| line.contains(" .topics .") && !line.contains(" .topics .orders");
    fields.0.retain(|line| !is_other_topic(line) && !line.contains(" .defaults ."));
    fields.0
}
