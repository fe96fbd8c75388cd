//! A cluster whose records and positions are worked on by hand, and what the manifest knows of them.
//!
//! Any topic of the cluster can be worked on. The manifest says what keys and values without a schema are; where a cluster
//! is named on the command line, there need not be one.
//!
//! * `schemas`, `encoders`: what a registry knows of records, for reading and for writing.
//! * `group`: consumer groups, where they are and who is in them.

mod schemas;
mod decoded;
mod encoders;
mod group;

use std::collections::BTreeMap;

use provision::Connection;
use records::partitions::{Bounds, PartitionId};
use records::read::Range;
use records::{Cluster, Partitions, Payload, Point, Reader, Record};
use schema::near::nearest;
use topology::Topology;
use topology::ir::{self, SaslMechanism};

use crate::args::Endpoints;
use crate::command::Scope;
use crate::connect;
use crate::failure::Failure;
use crate::interrupt;
use crate::project::{self, Project};
use crate::target::Target;
use crate::terminal::Terminal;

pub(crate) use self::decoded::{Decoded, VALUE_TYPE};
pub(crate) use self::encoders::{Encoders, simple_name};
pub(crate) use self::group::{Group, Owner};
pub(crate) use self::schemas::{RegistrySchemas, document};

/// Where a command works, connected.
#[derive(Debug)]
pub(crate) struct Site {
    project: Option<Project>,
    pub(crate) connection: Connection,
    pub(crate) target: Target,
    cluster_id: String,
    pub(crate) cluster: Cluster,
    /// For questions about topics.
    pub(crate) client: Partitions,
}

impl Site {
    /// The cluster of the environment, or the one that is named.
    pub(crate) fn find(scope: &Scope, endpoints: &Endpoints) -> Result<Self, Failure> {
        Self::find_for(scope, endpoints, |_| Ok(()))
    }

    /// The same once `check` has found what is asked for in the manifest: who mistypes a name needs no cluster to learn it.
    pub(crate) fn find_for(
        scope: &Scope,
        endpoints: &Endpoints,
        check: impl FnOnce(&Project) -> Result<(), Failure>,
    ) -> Result<Self, Failure> {
        let has_manifest = scope.global.manifest.is_some() || project::root(&scope.global).is_some();
        let (project, (connection, target)) = match &endpoints.bootstrap_servers {
            Some(servers) if !has_manifest => {
                let connection = connect::named(servers, endpoints);
                let target = Target::new(None, &connection);
                (None, (connection, target))
            }
            _ => {
                let project = Project::load(&scope.global)?;
                check(&project)?;
                // Whoever looks after failed records may be mending the manifest at the same time.
                let topology = match &project.topology {
                    Some(topology) => topology,
                    None => project.checked(scope.terminal)?,
                };
                let environment = project::environment(topology, &scope.global)?;
                let chosen = connect::target(&project, environment, endpoints, scope)?;
                (Some(project), chosen)
            }
        };
        // librdkafka tries for as long as it may, and does not say why it fails.
        let reached = interrupt::block_on(async { Ok(provision::cluster_id(&connection).await) })?;
        let cluster_id = reached.map_err(|error| connect::failed(&error))?;
        let cluster = cluster(&connection);
        let client = Partitions::connect(&cluster, None)?;
        Ok(Self { project, connection, target, cluster_id, cluster, client })
    }

    /// Names the target of a command that deletes data, and fails if a variable contradicts `--env`.
    pub(crate) fn permit_deletion(&self, terminal: Terminal) -> Result<(), Failure> {
        terminal.report(&format!("Target: {}", self.target.describe(&self.cluster_id)));
        self.target.permit_deletion()
    }

    /// The same cluster with another manifest.
    pub(crate) fn with(&self, project: Project) -> Result<Self, Failure> {
        let (connection, cluster) = (self.connection.clone(), cluster(&self.connection));
        let (target, cluster_id) = (self.target.clone(), self.cluster_id.clone());
        Ok(Self {
            project: Some(project),
            connection,
            target,
            cluster_id,
            client: Partitions::connect(&cluster, None)?,
            cluster,
        })
    }

    /// The project, where there is one.
    pub(crate) fn project(&self) -> Option<&Project> {
        self.project.as_ref()
    }

    /// What the manifest says, where there is one.
    pub(crate) fn topology(&self) -> Option<&Topology> {
        self.project.as_ref()?.topology.as_ref()
    }

    /// A topic of the manifest.
    pub(crate) fn declared(&self, topic: &str) -> Option<&ir::Topic> {
        self.topology()?.topics.iter().find(|declared| declared.name.as_str() == topic)
    }

    /// The aggregate whose events a topic has.
    pub(crate) fn aggregate_of(&self, topic: &str) -> Option<&str> {
        let topology = self.topology()?;
        let found = topology
            .services
            .iter()
            .filter(|service| service.is_aggregate())
            .find(|service| service.writes().any(|id| topology[id.value].name.as_str() == topic));
        found.map(|service| service.name.as_str())
    }

    /// What the key and the value of a record are. Records that failed are elsewhere than they were, and say where.
    pub(crate) fn payloads(&self, record: &Record) -> (Payload, Payload) {
        self.origin(record).map_or((Payload::Unknown, Payload::Unknown), |topic| {
            (payload(topic.key.value), payload(topic.value.value))
        })
    }

    /// The declared topic that a record, or the original of a dead letter, was written to.
    fn origin(&self, record: &Record) -> Option<&ir::Topic> {
        let origin = record.headers.iter().find(|header| header.name == b"topology-topic");
        let origin = origin.and_then(|header| std::str::from_utf8(header.value.as_deref()?).ok());
        origin.and_then(|topic| self.declared(topic)).or_else(|| self.declared(&record.place.topic))
    }

    /// The schemas of the registry.
    pub(crate) fn schemas(&self) -> Result<RegistrySchemas, Failure> {
        RegistrySchemas::of(&self.connection)
    }

    /// The first record of a range of a partition; none where nothing is left in it.
    pub(crate) fn first_record(&self, partition: &PartitionId, range: Range) -> Result<Option<Record>, Failure> {
        let ranges = BTreeMap::from([(partition.clone(), range)]);
        interrupt::block_on(async { Ok(Reader::open(&self.cluster, ranges)?.next().await?) })
    }

    /// What partitions have from a point on, up to the last record that is there now.
    pub(crate) fn ranges(
        &self,
        partitions: &[PartitionId],
        from: Point,
    ) -> Result<BTreeMap<PartitionId, Range>, Failure> {
        let bounds = self.client.bounds(partitions)?;
        let begins = self.client.resolve(from, &bounds)?;
        let range = |(partition, Bounds { end, .. }): (PartitionId, Bounds)| {
            let from = begins.get(&partition).copied().unwrap_or(end);
            (partition, Range { from, to: Some(end) })
        };
        Ok(bounds.into_iter().map(range).collect())
    }

    /// The partitions of a topic.
    pub(crate) fn partitions(&self, topic: &str) -> Result<Vec<i32>, Failure> {
        if let Some(partitions) = self.client.of(topic)? {
            return Ok(partitions);
        }
        let failure = Failure::usage(format!("the cluster has no topic `{topic}`"));
        let topics = self.client.topics().unwrap_or_default();
        Err(match nearest(topic, &topics) {
            Some(near) => failure.help(format!("is `{near}` meant?")),
            None if self.declared(topic).is_some() => failure.help("the manifest has it: `topology apply` creates it"),
            None => failure.help("check the name; `topology plan` lists what the manifest has and the cluster lacks"),
        })
    }
}

/// A topic lacks a partition that somebody names.
pub(crate) fn no_partition(topic: &str, number: i32, count: usize) -> Failure {
    let failure = Failure::usage(format!("`{topic}` has no partition {number}"));
    match count {
        1 => failure.help("it has one, which is 0"),
        _ => failure.help(format!("it has {count}, from 0 to {}", count.saturating_sub(1))),
    }
}

/// The same in the terms of records.
pub(crate) fn payload(payload: ir::Payload) -> Payload {
    match payload {
        ir::Payload::Nothing => Payload::Nothing,
        ir::Payload::Bytes => Payload::Bytes,
        ir::Payload::String => Payload::String,
        ir::Payload::Int => Payload::Int,
        ir::Payload::Long => Payload::Long,
        ir::Payload::Schema(_) | ir::Payload::OneOf(_) => Payload::Schema,
    }
}

/// The cluster of a connection.
pub(crate) fn cluster(connection: &Connection) -> Cluster {
    Cluster::new(properties(connection))
}

/// A connection as librdkafka's properties.
fn properties(connection: &Connection) -> BTreeMap<String, String> {
    let security = &connection.security;
    let protocol = match (&security.tls, &security.sasl) {
        (None, None) => "plaintext",
        (Some(_), None) => "ssl",
        (None, Some(_)) => "sasl_plaintext",
        (Some(_), Some(_)) => "sasl_ssl",
    };
    let mut properties = BTreeMap::new();
    let mut set = |name: &str, value: &str| properties.insert(name.to_owned(), value.to_owned());
    set("bootstrap.servers", &connection.bootstrap_servers.join(","));
    set("security.protocol", protocol);
    if let Some(file) = security.tls.as_ref().and_then(|tls| tls.ca_file.as_ref()) {
        set("ssl.ca.location", file);
    }
    if let Some(login) = &security.sasl {
        set("sasl.mechanism", mechanism(login.mechanism));
        set("sasl.username", &login.username);
        set("sasl.password", &login.password);
    }
    properties
}

fn mechanism(mechanism: SaslMechanism) -> &'static str {
    match mechanism {
        SaslMechanism::Plain => "PLAIN",
        SaslMechanism::ScramSha256 => "SCRAM-SHA-256",
        SaslMechanism::ScramSha512 => "SCRAM-SHA-512",
    }
}
