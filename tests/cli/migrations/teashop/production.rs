//! Deploys edits with `topology migrate` on Apache Kafka. Each processor has two instances and only its derived ACLs,
//! and the sources lose their records before each edit.

use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::{ClientConfig, Offset, TopicPartitionList};
use topology_tests::admin::block_on;
use topology_tests::deployed::Process;
use topology_tests::kafka::Kafka;
use topology_tests::registry::Registry;
use topology_tests::{binary, project};

use super::{Teashop, edits};

const PROCESSORS: [&str; 4] = ["cashier", "vetting", "takings", "charts"];

/// Each edit, with the processors that are deployed after it.
const EDITS: [(&str, &[&str]); 10] = [
    ("Add a field", &["takings"]),
    ("Remove a field", &["takings"]),
    ("Rank five instead of three", &["takings"]),
    ("Rename a local variable", &["takings"]),
    ("Filter before a sink", &["takings"]),
    ("Extend the grace period", &["cashier"]),
    ("Lengthen the window", &["cashier"]),
    ("Shorten the window", &["cashier"]),
    ("Insert a processor", &["vetting", "takings"]),
    ("Split a processor", &["takings", "charts"]),
];

struct Production {
    instances: Vec<(&'static str, Process)>,
    registry: Registry,
    kafka: Kafka,
}

impl Production {
    fn start() -> Self {
        let users = PROCESSORS.map(|name| format!("user_teashop-{name}=\"secret\"")).join(" ");
        let login = format!("org.apache.kafka.common.security.plain.PlainLoginModule required {users};");
        let kafka = Kafka::single(&[
            ("allow.everyone.if.no.acl.found", "false"),
            ("listener.name.sasl.plain.sasl.jaas.config", &login),
        ]);
        Self { instances: Vec::new(), registry: Registry::start(&kafka.addresses()[0]), kafka }
    }

    /// Starts two new instances of each processor, and kills the old ones when the new ones are ready.
    fn deploy(&mut self, names: &[&'static str]) {
        let new: Vec<_> = names.iter().flat_map(|name| [*name; 2]).map(|name| (name, self.instance(name))).collect();
        for (_, instance) in &new {
            instance.wait_until_ready();
        }
        self.instances.retain(|(name, _)| !names.contains(name));
        self.instances.extend(new);
    }

    fn instance(&self, name: &str) -> Process {
        Process::instance(name, &format!("teashop-{name}"), &self.kafka, &self.registry)
    }

    fn log(&self) -> String {
        self.instances.iter().map(|(_, instance)| instance.log()).collect()
    }

    /// Deletes the source records up to 10 before the end, as retention would.
    fn expire_sources(&self) {
        let admin: AdminClient<DefaultClientContext> = ClientConfig::new()
            .set("bootstrap.servers", &self.kafka.addresses()[0])
            .create()
            .expect("the configuration is valid");
        let mut starts = TopicPartitionList::new();
        for (topic, partition) in (0..3).flat_map(|partition| [("orders", partition), ("sales", partition)]) {
            let (_, end) =
                admin.inner().fetch_watermarks(topic, partition, Duration::from_mins(1)).expect("the cluster responds");
            starts
                .add_partition_offset(topic, partition, Offset::Offset((end - 10).max(0)))
                .expect("the offset is valid");
        }
        let deleted = block_on(admin.delete_records(&starts, &AdminOptions::new())).expect("the cluster responds");
        assert!(deleted.elements().iter().all(|partition| partition.error().is_ok()), "{deleted:?}");
    }
}

#[test]
fn ten_edits_keep_the_state_on_apache_kafka_with_derived_acls() {
    let mut production = Production::start();
    let servers = production.kafka.addresses()[0].clone();
    let folder = project::fixture("teashop", "teashop");
    let registry = &production.registry.url;
    project::edit(
        &folder.join("topology.yaml"),
        "provider: embedded, brokers: 1 } }",
        &format!(
            "provider: external, brokers: 1, bootstrap_servers: ['{servers}'] }}, registry: {{ url: '{registry}' }} }}\naccess: {{}}"
        ),
    );
    binary::run(&folder, &["apply", "--yes"]).expect_code(0);
    let mut shop = Teashop::open(folder, &servers);
    shop.run(&["build"]).expect_code(0);
    production.deploy(&["cashier", "takings"]);
    let mut first_large = 0..0;
    shop.check("the start", first_large.clone(), &|| production.log());

    let edits = edits::read(&shop.folder);
    for (name, processors) in EDITS {
        production.expire_sources();
        edits.iter().find(|edit| edit.name == name).expect("the fixture has this edit").apply(&shop.folder);
        let before = shop.orders;
        println!("{name}\n{}", shop.run(&["migrate", "--yes"]).expect_code(0).transcript());
        if name == "Add a field" {
            first_large = before..shop.orders;
        }
        shop.run(&["build"]).expect_code(0);
        production.deploy(processors);
        shop.check(name, first_large.clone(), &|| production.log());
        for (_, instance) in &production.instances {
            instance.wait_until_ready();
        }
    }
}
