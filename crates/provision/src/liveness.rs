//! Polls the liveness of the brokers of a cluster over persistent connections.

use std::fmt;

use crate::cluster::LivenessProbe;
use crate::connection::Connection;
use crate::observed::ClusterLiveness;

/// Polls which brokers respond.
///
/// It keeps its connections open, so all calls must come from the same tokio runtime.
pub struct LivenessPoller {
    probe: LivenessProbe,
}

impl LivenessPoller {
    /// Creates a poller for this cluster without connecting.
    pub fn new(connection: &Connection) -> Self {
        Self { probe: LivenessProbe::new(connection) }
    }

    /// Checks which brokers respond. Takes two seconds if one does not, and four if none does.
    pub async fn look(&mut self) -> ClusterLiveness {
        self.probe.probe().await
    }
}

impl fmt::Debug for LivenessPoller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BrokerFollower").finish_non_exhaustive()
    }
}
