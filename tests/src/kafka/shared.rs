//! Clusters that the program `shared-kafka` runs for many test processes.
//!
//! Tests with their own topic prefix use a cluster concurrently. Other tests have names such as `orders` compiled into
//! their services or recorded in their snapshots. They run one at a time, and the topics and group members of the previous
//! test are removed first. Such a test may also stop a node, which is restarted only if another test follows.

use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, fs};

use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::{DescribeGroupsRequest, LeaveGroupRequest, ListGroupsRequest};
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::metadata::MetadataTopic;
use rdkafka::producer::{BaseProducer, Producer as _};
use rdkafka::topic_partition_list::TopicPartitionList;

use super::{Kafka, START_TIMEOUT_SECONDS, distribution};
use crate::mock_server::{MockServer, Response};
use crate::{class_archive, file_lock, jars, poll, protocol};

/// The topic prefixes of the tests that use [`Kafka::shared`]. `_` covers Kafka's internal topics and the logs of registries.
const RESERVED_PREFIXES: [&str; 5] = ["_", "kafkajs-", "node-", "rust-", "scribes-"];
/// The prefix of the topics in which `topology apply` records ownership.
const OWNERSHIP_PREFIX: &str = "__topology";
/// Tests that kill services use short sessions.
const SETTINGS: [(&str, &str); 1] = [("group.min.session.timeout.ms", "1000")];
/// Tests on three nodes also wait for compaction and retention.
const PROMPT_CLEANUP: [(&str, &str); 3] = [
    ("log.cleaner.backoff.ms", "500"),
    ("log.initial.task.delay.ms", "500"),
    ("log.retention.check.interval.ms", "500"),
];
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// One of the shared clusters.
#[derive(Clone, Copy, Debug)]
pub enum SharedCluster {
    /// One node: `kafka=single` in `tests/tiers.txt`.
    Single,
    /// Three nodes, for tests that need replicas: `kafka=cluster`.
    Replicated,
}

impl SharedCluster {
    /// Starts the cluster. Returns it with the `NAME=VALUE` of the variable through which other processes find it.
    pub fn serve(self) -> (Arc<Mutex<Kafka>>, String) {
        let kafka = self.start();
        kafka.start_coordinators();
        let addresses = format!("{};{}", kafka.addresses.join(","), kafka.sasl_addresses.join(","));
        let kafka = Arc::new(Mutex::new(kafka));
        // The server is never dropped, so it must not own the nodes.
        let served = Arc::downgrade(&kafka);
        let control = MockServer::start(move |request| {
            let kafka = served.upgrade()?;
            let mut kafka = kafka.lock().ok()?;
            match request.route().as_str() {
                "POST /restart" => kafka.restart_stopped(),
                route => kafka.stop(route.strip_prefix("POST /stop/")?.parse().ok()?),
            }
            Some(Response::new(200, ""))
        });
        (kafka, format!("{}={addresses};{}", self.variable(), control.url))
    }

    fn start(self) -> Kafka {
        match self {
            Self::Single => Kafka::single(&SETTINGS),
            Self::Replicated => Kafka::start_with(&[&SETTINGS[..], &PROMPT_CLEANUP].concat()),
        }
    }

    fn variable(self) -> &'static str {
        match self {
            Self::Single => "TOPOLOGY_TEST_KAFKA_SINGLE",
            Self::Replicated => "TOPOLOGY_TEST_KAFKA_CLUSTER",
        }
    }
}

impl Kafka {
    /// Connects to a shared cluster, or starts an equivalent cluster if its variable is not set.
    ///
    /// The test must apply no manifest, and its topics and groups must have one of the `RESERVED_PREFIXES`.
    pub fn shared(cluster: SharedCluster) -> Self {
        let Ok(value) = env::var(cluster.variable()) else { return cluster.start() };
        let [plain, sasl, control] = value.split(';').collect::<Vec<_>>()[..] else {
            panic!("`shared-kafka` did not print `{value}`")
        };
        let list = |addresses: &str| addresses.split(',').map(str::to_owned).collect();
        Self {
            addresses: list(plain),
            sasl_addresses: list(sasl),
            nodes: None,
            control: Some(control.to_owned()),
            _lock: None,
        }
    }

    /// Like [`shared`](Self::shared), with exclusive use of all topic names without a reserved prefix. None of those topics exists.
    ///
    /// Give the test a `lock` in `tests/tiers.txt`, so that it does not occupy a slot of the runner while it waits here.
    pub fn shared_exclusively(cluster: SharedCluster) -> Self {
        let mut kafka = Self::shared(cluster);
        if kafka.nodes.is_some() {
            return kafka;
        }
        let lock = file_lock::acquire(&cluster.variable().to_lowercase());
        kafka.restart_stopped();
        kafka.wait();
        kafka.delete_unreserved_topics();
        kafka.remove_unreserved_members();
        Self { _lock: Some(lock), ..kafka }
    }

    /// Deletes all topics without a reserved prefix, and the ownership records. Kafka also deletes their offsets.
    pub fn delete_unreserved_topics(&self) {
        let admin: AdminClient<DefaultClientContext> = self.client().create().expect("a client can be created");
        let options = AdminOptions::new().operation_timeout(Some(REQUEST_TIMEOUT));
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime can be created");
        let is_unreserved = |topic: &&str| {
            topic.starts_with(OWNERSHIP_PREFIX) || !RESERVED_PREFIXES.iter().any(|prefix| topic.starts_with(prefix))
        };
        poll::until("the topics are deleted", START_TIMEOUT_SECONDS, || {
            let metadata = admin.inner().fetch_metadata(None, REQUEST_TIMEOUT).map_err(|error| error.to_string())?;
            let topics: Vec<&str> = metadata.topics().iter().map(MetadataTopic::name).filter(is_unreserved).collect();
            if topics.is_empty() {
                return Ok(());
            }
            // Only the next metadata response shows that the broker has applied the deletion.
            let results = runtime.block_on(admin.delete_topics(&topics, &options));
            Err(format!("{results:?}"))
        });
    }

    /// A killed client stays in its group until its session expires, and keeps out clients with another assignor.
    fn remove_unreserved_members(&self) {
        for address in &self.addresses {
            let listed = protocol::request(address, 4, &ListGroupsRequest::default()).groups.into_iter();
            let mut ids: Vec<_> = listed.map(|group| group.group_id).collect();
            ids.retain(|id| !RESERVED_PREFIXES.iter().any(|prefix| id.starts_with(prefix)));
            let described = protocol::request(address, 5, &DescribeGroupsRequest::default().with_groups(ids));
            for group in described.groups.into_iter().filter(|group| !group.members.is_empty()) {
                let members = group.members.into_iter().map(|member| {
                    MemberIdentity::default()
                        .with_member_id(member.member_id)
                        .with_group_instance_id(member.group_instance_id)
                });
                let leave = LeaveGroupRequest::default().with_group_id(group.group_id).with_members(members.collect());
                protocol::request(address, 5, &leave);
            }
        }
    }

    /// Makes the brokers create their internal topics, and load the classes that write logs and coordinate clients.
    fn start_coordinators(&self) {
        let (mut config, timeout) = (self.client(), Duration::from_secs(START_TIMEOUT_SECONDS));
        let producer: BaseProducer =
            config.set("transactional.id", "warm-up").create().expect("a client can be created");
        producer.init_transactions(timeout).expect("the transaction coordinator starts");
        let consumer: BaseConsumer =
            self.client().set("group.id", "warm-up").create().expect("a client can be created");
        poll::until("the group coordinator starts", START_TIMEOUT_SECONDS, || {
            let mut partitions = TopicPartitionList::new();
            partitions.add_partition("__transaction_state", 0);
            consumer.committed_offsets(partitions, REQUEST_TIMEOUT).map_err(|error| error.to_string())
        });
    }

    /// Sends a request to the process that runs this shared cluster.
    pub(super) fn request(&self, path: &str) {
        let control = self.control.as_ref().expect("a cluster has nodes, or is shared");
        ureq::post(format!("{control}{path}")).send("").expect("`shared-kafka` responds");
    }

    fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", self.addresses.join(","));
        config
    }
}

/// Downloads Apache Kafka and the Java libraries, and creates the class archive if
/// `TOPOLOGY_TEST_CLASS_ARCHIVE` names one.
pub fn prepare() {
    distribution();
    jars::folder();
    if let Some(archive) = class_archive::path() {
        // An earlier run may have had another version of Java or Kafka.
        drop(fs::remove_file(archive));
        // The archive is created when the node stops.
        drop(SharedCluster::Single.serve());
    }
}
