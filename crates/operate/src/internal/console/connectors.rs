//! Reads the status of connectors for the console.

use super::{Backend, lock};
use crate::failure::Failure;
use crate::operations::connectors::{self, ConnectorSummary};

impl Backend {
    /// The status of every connector. Sends no request unless the manifest has one.
    pub fn connectors(&self) -> Result<Vec<ConnectorSummary>, Failure> {
        let context = &self.loaded().context;
        let Some(topology) = context.manifest().filter(|topology| topology.existing_connectors().next().is_some())
        else {
            return Ok(Vec::new());
        };
        let mut known = lock(&self.connect);
        let client = known.take().map_or_else(|| connectors::client(&context.connection), Ok)?;
        let mut summaries = connectors::summaries(known.insert(client), topology)?;
        self.client_runtime.block_on(lock(&self.progress).update(topology, &mut summaries));
        Ok(summaries)
    }
}
