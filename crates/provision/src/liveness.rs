//! Polls the liveness of the brokers of a cluster over persistent connections.

use std::fmt;

use crate::cluster::Beats;
use crate::connection::Connection;
use crate::observed::ClusterLiveness;

/// Polls which brokers respond.
///
/// It keeps its connections open, so all calls must come from the same tokio runtime.
pub struct BrokerFollower {
    beats: Beats,
}

impl BrokerFollower {
    /// Creates a poller for this cluster without connecting.
    pub fn new(connection: &Connection) -> Self {
        Self { beats: Beats::new(connection) }
    }

    /// Checks which brokers respond. Takes two seconds if one does not, and four if none does.
    pub async fn look(&mut self) -> ClusterLiveness {
        self.beats.probe().await
    }
}

impl fmt::Debug for BrokerFollower {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BrokerFollower").finish_non_exhaustive()
    }
}
