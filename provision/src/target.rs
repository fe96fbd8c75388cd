//! Names the cluster that a plan or a command is for.

use serde::{Deserialize, Serialize};

use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::error::Error;

/// How a cluster was selected. Its id, not this, decides where a saved plan may run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Target {
    /// The environment of the manifest; absent without a manifest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<String>,
    /// The addresses that were used.
    pub bootstrap_servers: Vec<String>,
}

impl Target {
    /// The target of a connection.
    pub fn new(environment: Option<&str>, connection: &Connection) -> Self {
        Self { environment: environment.map(str::to_owned), bootstrap_servers: connection.bootstrap_servers.clone() }
    }

    /// The target with its cluster id, as a phrase.
    pub fn describe(&self, cluster_id: &str) -> String {
        let environment = self.environment.as_ref().map(|name| format!("environment {name}, ")).unwrap_or_default();
        format!("{environment}bootstrap servers {}, cluster id {cluster_id}", self.bootstrap_servers.join(","))
    }
}

/// The id of the cluster that answers on a connection.
///
/// # Errors
///
/// If no broker can be used.
pub async fn cluster_id(connection: &Connection) -> Result<String, Error> {
    Cluster::connect(connection).await.map(|cluster| cluster.id())
}
