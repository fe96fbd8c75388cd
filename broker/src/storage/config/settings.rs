//! The static settings of a cluster.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use crate::protocol::Timestamp;
use crate::storage::config::secret::Secret;

/// The settings that a cluster was started with. They never change while it runs.
#[derive(Clone, Default)]
pub(crate) struct Settings {
    /// The data directory, or `None` for an in-memory cluster.
    pub(crate) folder: Option<PathBuf>,
    /// The static broker configs, as in `server.properties`.
    pub(crate) configs: BTreeMap<String, String>,
    /// The names of the listeners that require SASL authentication.
    pub(crate) sasl_listeners: Vec<String>,
    /// The users that SASL/PLAIN accepts on every listener.
    pub(crate) users: BTreeMap<String, Secret>,
    /// The simulated time that a new replica needs to catch up, so that clients can observe a reassignment in progress.
    pub(crate) copy_time: Timestamp,
}

impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Settings")
            .field("folder", &self.folder)
            .field("configs", &self.configs.keys())
            .field("sasl_listeners", &self.sasl_listeners)
            .finish_non_exhaustive()
    }
}
