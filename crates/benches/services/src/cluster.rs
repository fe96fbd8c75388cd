//! A cluster with a schema registry and the shop's topics and schemas, and the admin operations that the benchmark
//! needs.

use std::time::Duration;

use codec::{Event, Record};
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::metadata::MetadataTopic;
use serde_json::json;
use shop_events::{Order, Payment};
use topology_bench::cluster::ClusterUnderTest;
use topology_bench::remote;
use topology_tests::poll;
use topology_tests::registry::Registry;

/// The timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The brokers and the registry that the services use.
pub(crate) struct Cluster {
    registry: Registry,
    brokers: ClusterUnderTest,
    client: BaseConsumer,
}

impl Cluster {
    pub(crate) fn new(brokers: ClusterUnderTest) -> Self {
        // A debug build of the registry is enough, because a service looks up each schema only once.
        let registry = Registry::start(&brokers.servers);
        let client = brokers.client().create().expect("a client can be created");
        let cluster = Self { registry, brokers, client };
        cluster.create("orders", 12);
        cluster.create("payments", 6);
        // `billing` does not start without its retry and dead-letter topics.
        for suffix in ["retry", "retry-1m", "retry-10m", "dead-letters"] {
            cluster.create(&format!("shop-billing-{suffix}"), 6);
        }
        cluster.register("orders-value", Order::CONTRACTS[0].text, Order::NAME);
        cluster.register("payments-value", Payment::CONTRACTS[0].text, Payment::NAME);
        cluster
    }

    pub(crate) fn name(&self) -> &'static str {
        self.brokers.name
    }

    /// The environment variables that connect a service to this cluster, and make it compress as the baseline does.
    pub(crate) fn environment(&self) -> [(&'static str, String); 3] {
        [
            ("TOPOLOGY_KAFKA_COMPRESSION_TYPE", "lz4".to_owned()),
            ("TOPOLOGY_BOOTSTRAP_SERVERS", remote::kafka(&self.brokers.servers)),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", remote::http(&self.registry.url)),
        ]
    }

    /// The number of records in a topic.
    pub(crate) fn records(&self, topic: &str) -> i64 {
        let metadata = self.client.fetch_metadata(Some(topic), TIMEOUT).expect("the cluster responds");
        let partitions = metadata.topics().iter().flat_map(MetadataTopic::partitions);
        let ends = partitions.map(|partition| {
            self.client.fetch_watermarks(topic, partition.id(), TIMEOUT).expect("the cluster responds").1
        });
        ends.sum()
    }

    /// Deletes a consumer group, so that the next run reads from the beginning.
    pub(crate) fn delete_group(&self, group: &str) {
        poll::until(&format!("`{group}` is empty"), 60, || {
            self.administer(async |admin, options| {
                let deleted = admin.delete_groups(&[group], &options).await.map_err(|error| error.to_string())?;
                match deleted.into_iter().next() {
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
            let created = admin.create_topics([&topic], &options).await.expect("the cluster responds");
            assert!(created.iter().all(Result::is_ok), "{created:?}");
        });
    }

    fn register(&self, subject: &str, schema: &str, name: &str) {
        let url = format!("{}/subjects/{subject}/versions", self.registry.url);
        poll::until(&format!("the registry accepts {name}"), 60, || {
            let body = json!({ "schema": schema });
            ureq::post(&url).send_json(&body).map(drop).map_err(|error| error.to_string())
        });
    }

    fn administer<T>(&self, work: impl AsyncFnOnce(AdminClient<DefaultClientContext>, AdminOptions) -> T) -> T {
        let admin = self.brokers.client().create().expect("a client can be created");
        let options = AdminOptions::new().operation_timeout(Some(TIMEOUT));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime can be created").block_on(work(admin, options))
    }
}
