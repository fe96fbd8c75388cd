//! Describes an environment as the process specifications that `topology up` supervises.
//!
//! * [`ports`]: the ports to assign before any process starts.
//! * [`cluster`]: the brokers and the registry; [`embedded`]: the embedded cluster; [`console`]: the console.
//! * [`worker`]: the Kafka Connect worker.
//! * [`services`]: the instances of services; [`scale`]: changing their number.
//! * [`commands`]: the programs and variables of services with `command`; `schemas`: a digest of their schemas.
//! * [`stand_ins`]: local substitutes for external topics.
//! * [`running`]: the state of the project's running `up`; [`names`]: selecting its processes by name.

pub mod ports;
pub mod cluster;
pub mod embedded;
pub mod worker;
pub mod console;
pub mod services;
pub mod scale;
pub mod commands;
mod schemas;
pub mod stand_ins;
pub mod running;
pub mod names;

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

/// The addresses of the cluster and the registry of an environment.
#[derive(Clone, Debug)]
pub struct Endpoints {
    pub bootstrap_servers: Vec<String>,
    pub registry_url: Option<String>,
}

/// The name of the registry's process, and the label of its port.
pub const REGISTRY: &str = "registry";

const BOOTSTRAP_SERVERS: &str = "bootstrap_servers";
const SCHEMA_REGISTRY: &str = "schema_registry";

impl Endpoints {
    /// The form that the supervisor's state file stores.
    pub fn to_record(&self) -> BTreeMap<String, String> {
        let registry = self.registry_url.iter().map(|url| (SCHEMA_REGISTRY.to_owned(), url.clone()));
        registry.chain([(BOOTSTRAP_SERVERS.to_owned(), self.bootstrap_servers.join(","))]).collect_map()
    }

    /// Parses the stored form; `None` until the ports are assigned.
    pub fn from_record(record: &BTreeMap<String, String>) -> Option<Self> {
        let servers = record.get(BOOTSTRAP_SERVERS)?.split(',').map(str::to_owned).collect();
        Some(Self { bootstrap_servers: servers, registry_url: record.get(SCHEMA_REGISTRY).cloned() })
    }
}
