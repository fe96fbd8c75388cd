//! The local environment: a topology as processes, and what runs now.
//!
//! * [`plan`]: the ports of everything, decided before anything starts.
//! * [`cluster`]: brokers and registry as process specifications.
//! * [`embedded`]: the embedded cluster as one of them.
//! * [`console`]: the console as another.
//! * [`services`]: the built services as process specifications.
//! * [`commands`]: the programs and variables of services with `command`; `schemas`: a digest of their schemas.
//! * [`stand_ins`]: local substitutes for external topics.
//! * [`lines`]: what the processes write, on this terminal; `repeats`: without the repetitions of a crash loop.
//! * [`running`]: what another `up` of this project runs now; [`names`]: selecting its processes by name.

pub(crate) mod cluster;
pub(crate) mod commands;
pub(crate) mod console;
pub(crate) mod lines;
mod repeats;
pub(crate) mod embedded;
pub(crate) mod names;
pub(crate) mod plan;
pub(crate) mod progress;
pub(crate) mod running;
mod schemas;
pub(crate) mod services;
pub(crate) mod stand_ins;

use std::collections::BTreeMap;

pub(crate) use operate::local::failed;

/// The addresses of the cluster and the registry of an environment.
#[derive(Clone, Debug)]
pub(crate) struct Endpoints {
    pub(crate) bootstrap_servers: Vec<String>,
    pub(crate) registry_url: Option<String>,
}

/// The name of the registry's process, and the label of its port.
pub(crate) const REGISTRY: &str = "registry";

const BOOTSTRAP_SERVERS: &str = "bootstrap_servers";
const SCHEMA_REGISTRY: &str = "schema_registry";

impl Endpoints {
    /// The form that the supervisor's state file stores.
    pub(crate) fn to_record(&self) -> BTreeMap<String, String> {
        let registry = self.registry_url.iter().map(|url| (SCHEMA_REGISTRY.to_owned(), url.clone()));
        registry.chain([(BOOTSTRAP_SERVERS.to_owned(), self.bootstrap_servers.join(","))]).collect()
    }

    /// Parses the stored form; `None` until the ports are assigned.
    pub(crate) fn from_record(record: &BTreeMap<String, String>) -> Option<Self> {
        let servers = record.get(BOOTSTRAP_SERVERS)?.split(',').map(str::to_owned).collect();
        Some(Self { bootstrap_servers: servers, registry_url: record.get(SCHEMA_REGISTRY).cloned() })
    }
}
