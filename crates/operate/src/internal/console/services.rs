//! Reads the metrics, the logs and the state of service instances for the console.

use monitoring::{EntityHistory, InstanceScrape, ProcessDetails, StateRequest};
use serde_json::Value;

use super::{Backend, UP_EXITED};
use crate::operations::monitor::{self, Directory};

impl Backend {
    pub fn scrape_instances(&self) -> Vec<InstanceScrape> {
        self.with_directory(|directory| directory.scrape()).unwrap_or_default()
    }

    pub fn query_instance(&self, service: &str, query: &StateRequest) -> Result<Value, String> {
        self.with_directory(|directory| directory.query(service, query)).ok_or("there is no manifest")?
    }

    pub fn process_details(&self, process: &str) -> ProcessDetails {
        match self.state().zip(self.loaded().context.folder.as_ref()) {
            Some((state, folder)) => monitor::process_details(&state, &folder.environment(&state.environment), process),
            None => ProcessDetails { log: Err(UP_EXITED.to_owned()), metrics: Err(UP_EXITED.to_owned()) },
        }
    }

    pub fn read_log(&self, process: &str) -> Result<Vec<String>, String> {
        let (loaded, state) = (self.loaded(), self.state().ok_or(UP_EXITED)?);
        let folder = loaded.context.folder.as_ref().ok_or(UP_EXITED)?;
        monitor::process_log(&folder.environment(&state.environment), process)
    }

    pub fn read_entity(&self, aggregate: &str, id: &str) -> Result<EntityHistory, String> {
        monitor::entity_history(&self.loaded().context, self.state().as_ref(), aggregate, id)
            .map_err(|failure| failure.sentence())
    }

    fn with_directory<T>(&self, work: impl FnOnce(Directory<'_>) -> T) -> Option<T> {
        let (loaded, state) = (self.loaded(), self.state());
        let topology = loaded.context.manifest()?;
        Some(work(Directory { topology, state: state.as_ref(), addresses: &self.config.service_addresses }))
    }
}
