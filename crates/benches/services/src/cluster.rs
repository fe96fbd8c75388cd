//! A cluster with a registry, the shop's topics and schemas, and what the benchmark asks of it.

use std::process::{Child, Stdio};
use std::time::Duration;

use codec::{Event, Record};
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::metadata::MetadataTopic;
use serde_json::json;
use shop_events::{Order, Payment};
use topology_bench::cli;
use topology_bench::contender::Contender;
use topology_tests::{poll, ports};

/// How long one question may take.
const PATIENCE: Duration = Duration::from_secs(30);

/// Where the services run.
pub(crate) struct Cluster {
    contender: Contender,
    registry: Child,
    registry_url: String,
    client: BaseConsumer,
}

impl Cluster {
    pub(crate) fn new(contender: Contender) -> Self {
        let address = ports::free_address();
        // A debug build suffices: a service looks up each schema once.
        let registry = cli::command()
            .args(["registry", "serve", "--bootstrap-servers", &contender.servers, "--listen", &address.to_string()])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("the binary starts");
        let client = contender.client().create().expect("a client can be made");
        let cluster = Self { contender, registry, registry_url: format!("http://{address}"), client };
        cluster.create("orders", 12);
        cluster.create("payments", 6);
        // `billing` does not begin without them.
        for set_aside in ["retry", "retry-1m", "retry-10m", "dead-letters"] {
            cluster.create(&format!("shop-billing-{set_aside}"), 6);
        }
        cluster.register("orders-value", Order::CONTRACTS[0].text, Order::NAME);
        cluster.register("payments-value", Payment::CONTRACTS[0].text, Payment::NAME);
        cluster
    }

    pub(crate) fn name(&self) -> &'static str {
        self.contender.name
    }

    /// What a service is told by its environment.
    pub(crate) fn environment(&self) -> [(&'static str, &str); 2] {
        [("TOPOLOGY_BOOTSTRAP_SERVERS", &self.contender.servers), ("TOPOLOGY_SCHEMA_REGISTRY_URL", &self.registry_url)]
    }

    /// How many records a topic has.
    pub(crate) fn records(&self, topic: &str) -> i64 {
        let metadata = self.client.fetch_metadata(Some(topic), PATIENCE).expect("the cluster answers");
        let partitions = metadata.topics().iter().flat_map(MetadataTopic::partitions);
        let ends = partitions.map(|partition| {
            self.client.fetch_watermarks(topic, partition.id(), PATIENCE).expect("the cluster answers").1
        });
        ends.sum()
    }

    /// Lets a group begin anew.
    pub(crate) fn forget(&self, group: &str) {
        poll::until(&format!("`{group}` is empty"), 60, || {
            self.administer(async |admin, options| {
                let forgotten = admin.delete_groups(&[group], &options).await.map_err(|error| error.to_string())?;
                match forgotten.into_iter().next() {
                    Some(Err((_, code))) if code != rdkafka::error::RDKafkaErrorCode::GroupIdNotFound => {
                        Err(code.to_string())
                    }
                    _ => Ok(()),
                }
            })
        });
    }

    fn create(&self, topic: &str, partitions: i32) {
        self.administer(async |admin, options| {
            let topic = NewTopic::new(topic, partitions, TopicReplication::Fixed(3));
            let created = admin.create_topics([&topic], &options).await.expect("the cluster answers");
            assert!(created.iter().all(Result::is_ok), "{created:?}");
        });
    }

    fn register(&self, subject: &str, schema: &str, name: &str) {
        let url = format!("{}/subjects/{subject}/versions", self.registry_url);
        poll::until(&format!("the registry takes {name}"), 60, || {
            let body = json!({ "schema": schema });
            ureq::post(&url).send_json(&body).map(drop).map_err(|error| error.to_string())
        });
    }

    fn administer<T>(&self, work: impl AsyncFnOnce(AdminClient<DefaultClientContext>, AdminOptions) -> T) -> T {
        let admin = self.contender.client().create().expect("a client can be made");
        let options = AdminOptions::new().operation_timeout(Some(PATIENCE));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime can be made").block_on(work(admin, options))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        drop(self.registry.kill());
        drop(self.registry.wait());
    }
}
