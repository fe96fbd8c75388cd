//! Connects to a cluster, and combines the cluster's metadata with what the manifest declares.
//!
//! Operations work on any topic or consumer group of the cluster. The manifest is optional: it names the services, and
//! gives the types of keys and values that have no schema.

mod group;
mod replayable;
pub(crate) mod schemas;
pub(crate) mod key_subject;
pub(crate) mod key_placement;
pub(crate) mod decoded;
pub(crate) mod json_key;
mod encoders;

use std::collections::BTreeMap;
use std::sync::Arc;

use launch::folder::Project as StateFolder;
use provision::Connection;
use records::partitions::PartitionId;
use records::{Cluster, Partitions, Payload};
use schema::suggest::nearest;
use topology::internal::ir::Topology;
use topology::internal::{SharedTopology, ir, unshare};

use crate::failure::Failure;
use crate::interrupt;

pub use self::decoded::{Decoded, VALUE_TYPE};
pub use self::encoders::Encoders;
pub(crate) use self::encoders::simple_name;
pub use self::group::{Group, Owner};
pub use self::schemas::RegistrySchemas;
pub(crate) use self::schemas::document;

/// A connected cluster, and the project that uses it.
#[derive(Debug)]
pub struct ClusterContext {
    /// The manifest, if there is one.
    pub topology: Option<Arc<SharedTopology>>,
    /// The name of the selected environment, if there is one.
    pub environment: Option<String>,
    /// The project's local state directory, if there is a project.
    pub folder: Option<StateFolder>,
    /// The addresses and credentials of the cluster and the schema registry.
    pub connection: Connection,
    /// The id that the cluster reports.
    pub cluster_id: String,
    /// The client configuration for readers and writers.
    pub cluster: Cluster,
    /// The client for topic metadata and offsets.
    pub client: Partitions,
}

/// The manifest of a context, if it has one.
pub fn manifest_of(context: &ClusterContext) -> Option<&Topology> {
    context.manifest()
}

impl ClusterContext {
    /// Connects to a cluster, without a project.
    pub fn connect(connection: Connection) -> Result<Self, Failure> {
        // Probe first: librdkafka retries until its timeout and does not report why it cannot connect.
        let cluster_id = interrupt::block_on(async { Ok(provision::cluster_id(&connection).await?) })?;
        Self::open(connection, cluster_id)
    }

    /// A second context for the same cluster, without a project.
    pub fn reopen(&self) -> Result<Self, Failure> {
        Self::open(self.connection.clone(), self.cluster_id.clone())
    }

    pub(crate) fn open(connection: Connection, cluster_id: String) -> Result<Self, Failure> {
        let cluster = cluster(&connection);
        let client = Partitions::connect(&cluster, None)?;
        Ok(Self { topology: None, environment: None, folder: None, connection, cluster_id, cluster, client })
    }

    pub(crate) fn manifest(&self) -> Option<&Topology> {
        self.topology.as_deref().map(|topology| &**unshare(topology))
    }

    /// Resolves a topic name from the command line, by adding the environment's prefix if the topic has one.
    pub fn topic_named(&self, name: &str) -> String {
        self.manifest().map_or_else(|| name.to_owned(), |topology| topology.topic_on_cluster(name))
    }

    /// Fails if a topic on the cluster belongs to another environment.
    pub fn require_own_topic(&self, name: &str) -> Result<(), Failure> {
        let own = self.manifest().and_then(|topology| topology.own_topic_for(name));
        own.map_or(Ok(()), |own| Err(other_environment("topic", name, &own)))
    }

    /// Fails if a consumer group belongs to another environment.
    pub fn require_own_group(&self, id: &str) -> Result<(), Failure> {
        let own = self.manifest().and_then(|topology| topology.own_group_for(id));
        own.map_or(Ok(()), |own| Err(other_environment("group", id, &own)))
    }

    /// The declaration of a topic in the manifest.
    pub(crate) fn declared_topic(&self, topic: &str) -> Option<&ir::Topic> {
        self.manifest()?.topics.iter().find(|declared| declared.name.as_str() == topic)
    }

    /// The aggregate that writes its events to a topic.
    pub(crate) fn aggregate_of(&self, topic: &str) -> Option<&str> {
        let topology = self.manifest()?;
        let found = topology
            .services
            .iter()
            .filter(|service| service.is_aggregate())
            .find(|service| service.writes().any(|id| topology[id.value].name.as_str() == topic));
        found.map(|service| service.name.as_str())
    }

    /// A client that fetches schemas by id.
    pub fn schemas(&self) -> Result<RegistrySchemas, Failure> {
        RegistrySchemas::of(&self.connection)
    }

    /// The given partitions of a topic, or all its partitions if `numbers` is empty. Fails for an unknown number.
    pub(crate) fn select_partitions(&self, topic: &str, numbers: &[i32]) -> Result<Vec<PartitionId>, Failure> {
        let existing = self.partitions(topic)?;
        if let Some(missing) = numbers.iter().find(|number| !existing.contains(number)) {
            return Err(no_partition(topic, *missing, existing.len()));
        }
        let selected = existing.into_iter().filter(|number| numbers.is_empty() || numbers.contains(number));
        Ok(selected.map(|number| (topic.to_owned(), number)).collect())
    }

    /// The partitions of a topic.
    pub fn partitions(&self, topic: &str) -> Result<Vec<i32>, Failure> {
        if let Some(partitions) = self.client.of(topic)? {
            return Ok(partitions);
        }
        let failure = Failure::usage(format!("the cluster has no topic `{topic}`"));
        let topics = self.client.topics().unwrap_or_default();
        Err(match nearest(topic, &topics) {
            Some(near) => failure.help(format!("did you mean `{near}`?")),
            None if self.declared_topic(topic).is_some_and(|declared| declared.exists) => {
                failure.help("the manifest declares it; run `topology apply` to create it")
            }
            None => failure.help("check the name; `topology plan` lists the topics that are missing"),
        })
    }
}

/// Fails if a service exists only in other environments.
pub fn require_in_environment(topology: &Topology, name: &str) -> Result<(), Failure> {
    let has = |topology: &Topology| topology.services.iter().any(|service| service.name.as_str() == name);
    if has(topology) || !has(topology.as_declared()) {
        return Ok(());
    }
    Err(Failure::usage(format!("service `{name}` does not exist in the selected environment"))
        .help("select one of its `environments` with `--env`"))
}

fn other_environment(noun: &str, name: &str, own: &str) -> Failure {
    Failure::usage(format!("{noun} `{name}` belongs to another environment; that of the selected one is `{own}`"))
        .help("select the other environment with `--env`; nothing was changed")
}

/// The error for a partition `number` that does not exist in a topic with `count` partitions.
pub(crate) fn no_partition(topic: &str, number: i32, count: usize) -> Failure {
    let failure = Failure::usage(format!("`{topic}` has no partition {number}"));
    match count {
        1 => failure.help("its only partition is 0"),
        _ => failure.help(format!("its partitions are 0 to {}", count.saturating_sub(1))),
    }
}

/// The type of a topic's keys or values, in the terms of the `records` crate.
pub(crate) fn payload(topic: &ir::Topic, side: ir::Side) -> Payload {
    record_payload(topic.payload(side).value)
}

fn record_payload(payload: ir::Payload) -> Payload {
    match payload {
        ir::Payload::Nothing => Payload::Nothing,
        ir::Payload::Bytes => Payload::Bytes,
        ir::Payload::String => Payload::String,
        ir::Payload::Int => Payload::Int,
        ir::Payload::Long => Payload::Long,
        ir::Payload::Schema(_) | ir::Payload::OneOf(_) => Payload::Schema,
    }
}

/// The client configuration for a connection.
pub fn cluster(connection: &Connection) -> Cluster {
    Cluster::new(properties(connection)).with_credentials(connection.credentials().clone())
}

/// A connection as librdkafka's properties, without its client certificate and token.
pub fn properties(connection: &Connection) -> BTreeMap<String, String> {
    let mut properties = BTreeMap::new();
    let mut set = |name: &str, value: &str| properties.insert(name.to_owned(), value.to_owned());
    set("bootstrap.servers", &connection.bootstrap_servers.join(","));
    set("security.protocol", connection.security_protocol());
    if let Some(file) = connection.ca_file() {
        set("ssl.ca.location", file);
    }
    if let Some(login) = &connection.security.sasl {
        set("sasl.mechanism", login.mechanism_name());
        set("sasl.username", &login.username);
        set("sasl.password", &login.password);
    }
    properties
}
