//! Names the cluster that a plan or a command is for.

use serde::{Deserialize, Serialize};

use super::cluster::Cluster;
use super::connection::Connection;
use crate::model::error::Error;
use crate::model::revision::{Ancestry, Revision};

/// How a cluster was selected. Only the cluster id determines where a saved plan may run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Target {
    /// The environment of the manifest; absent without a manifest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<String>,
    /// The addresses that were used.
    pub bootstrap_servers: Vec<String>,
    /// The variable that has replaced the environment's own addresses, if one has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overridden_by: Option<String>,
    /// Whether the environment was selected explicitly although the variable overrides it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ambiguous: bool,
    /// The checkout of the manifest, if it is in Git.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<Revision>,
    /// Its comparison with the last applied commit, if the plan applies the manifest.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ancestry: Option<Ancestry>,
}

impl Target {
    /// The target of a connection.
    pub fn new(environment: Option<&str>, connection: &Connection) -> Self {
        let (environment, bootstrap_servers) = (environment.map(str::to_owned), connection.bootstrap_servers.clone());
        Self { environment, bootstrap_servers, overridden_by: None, ambiguous: false, revision: None, ancestry: None }
    }

    /// Describes the target with its cluster id.
    pub fn describe(&self, cluster_id: &str) -> String {
        let environment = self.environment.as_ref().map_or_default(|name| format!("environment {name}, "));
        let note = self.overridden_by.as_ref().map(|variable| format!(" ({variable} overrides the environment)"));
        let servers = self.bootstrap_servers.join(",");
        format!("{environment}bootstrap servers {servers}, cluster id {cluster_id}{}", note.unwrap_or_default())
    }
}

/// Reads the cluster id over a connection.
///
/// # Errors
///
/// If no broker can be reached.
pub async fn cluster_id(connection: &Connection) -> Result<String, Error> {
    Cluster::connect(connection).await.map(|cluster| cluster.id())
}
