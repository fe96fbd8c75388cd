//! Checks the addresses of `--service`, and answers the console's requests about service instances.

use console::system::{EntityHistory, InstanceScrape, Question};
use operate::monitor::{self, Directory, ServiceAddress};
use serde_json::Value;
use topology::Topology;

use super::{Backend, UP_EXITED};
use crate::failure::Failure;
use crate::session;

/// Parses the values of `--service`. Each must name a service of the manifest.
pub(super) fn addresses(values: &[String], topology: Option<&Topology>) -> Result<Vec<ServiceAddress>, Failure> {
    let parse = |(index, value): (usize, &str)| {
        let address: ServiceAddress = value.parse().map_err(|why| {
            Failure::usage(format!("cannot use address {} of `--service`: {why}", index + 1))
                .help("write NAME=URL, such as `billing=http://billing.internal:8080`")
        })?;
        let topology = topology.ok_or_else(|| {
            Failure::usage("`--service` needs the manifest that declares the service").help("pass it with `--manifest`")
        })?;
        session::find("service", topology.services.iter().collect(), address.service()).map(|_| address.clone())
    };
    values.iter().map(|value| value.trim()).filter(|value| !value.is_empty()).enumerate().map(parse).collect()
}

impl Backend {
    pub(super) fn scrape_instances(&self) -> Vec<InstanceScrape> {
        self.with_directory(|directory| directory.scrape()).unwrap_or_default()
    }

    pub(super) fn query_instance(&self, service: &str, question: &Question) -> Result<Value, String> {
        self.with_directory(|directory| directory.query(service, question)).ok_or("there is no manifest")?
    }

    pub(super) fn read_log(&self, process: &str) -> Result<Vec<String>, String> {
        let (loaded, state) = (self.loaded(), self.state().ok_or(UP_EXITED)?);
        let folder = loaded.session.context.folder.as_ref().ok_or(UP_EXITED)?;
        monitor::process_log(&folder.environment(&state.environment), process)
    }

    pub(super) fn read_entity(&self, aggregate: &str, id: &str) -> Result<EntityHistory, String> {
        monitor::entity_history(&self.loaded().session.context, self.state().as_ref(), aggregate, id)
            .map_err(|failure| failure.sentence())
    }

    fn with_directory<T>(&self, work: impl FnOnce(Directory<'_>) -> T) -> Option<T> {
        let (loaded, state) = (self.loaded(), self.state());
        let topology = loaded.session.context.topology()?;
        Some(work(Directory { topology, state: state.as_ref(), addresses: &self.service_addresses }))
    }
}
