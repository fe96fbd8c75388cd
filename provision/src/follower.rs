//! Follows a cluster: stays connected, and tells again and again how far its groups are, what it has, and who has what.
//!
//! A connection knows every topic, which takes megabytes where there are thousands. So all questions share one.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use tokio::sync::Mutex;
use topology::ir::Start;
use topology::name::GroupId;

use crate::cluster::{Cluster, Members};
use crate::connection::Connection;
use crate::desired::Desired;
use crate::error::Error;
use crate::observe::{observe_connected, observe_registry};
use crate::observed::{Controllers, GroupStatus, Layout, Observed};
use crate::status::hasty;

/// Tells what a cluster has and how far its consumer groups are, as often as somebody asks.
///
/// It keeps its connection, so all questions have to come from the same tokio runtime.
pub struct Follower {
    connection: Connection,
    /// None before the first question, and after one that no broker has answered.
    cluster: Mutex<Option<Arc<Cluster>>>,
    members: Mutex<Members>,
}

impl Follower {
    /// Follows this cluster; nothing is connected yet.
    pub fn new(connection: &Connection) -> Self {
        Self { connection: connection.clone(), cluster: Mutex::default(), members: Mutex::default() }
    }

    /// How far the groups `first` are, in this order, and then every other one that the cluster has. Of those that start at the
    /// earliest record, a partition without a commit has all its records as lag.
    ///
    /// A group that cannot be read is in the answer with a `problem`; an error means that no broker answers at all.
    pub async fn look(&self, first: &[(GroupId, Start)]) -> Result<Vec<GroupStatus>, Error> {
        let cluster = self.connected().await?;
        let names: Vec<&str> = first.iter().map(|(group, _)| group.as_str()).collect();
        let followed = cluster.follow(&names, &mut *self.members.lock().await).await;
        if followed.is_err() {
            self.cluster.lock().await.take();
        }
        let mut groups = followed?;
        let beginners = groups.iter_mut().zip(first).filter(|(_, (_, start))| *start == Start::Earliest);
        let beginners = beginners.map(|(status, _)| status).collect();
        cluster.count_from_the_beginning(beginners).await;
        Ok(groups)
    }

    /// How many records were ever written to each of these topics; one is left out unless all its leaders tell.
    pub async fn written(&self, topics: &[String]) -> BTreeMap<String, i64> {
        let cluster = self.cluster.lock().await.clone();
        match cluster {
            Some(cluster) => cluster.written(topics).await,
            None => BTreeMap::new(),
        }
    }

    /// What the cluster and the registry have of what is declared; and why the registry is missing in that, if it does not tell.
    pub async fn observe(&self, desired: &Desired) -> Result<(Observed, Option<Error>), Error> {
        let cluster = async { observe_connected(&*self.current().await?, desired).await };
        let (cluster, registry) = tokio::join!(cluster, observe_registry(&self.connection, desired));
        let (observed, _) = cluster?;
        Ok(match registry {
            Ok(registry) => (Observed { registry, ..observed }, None),
            Err(error) => (observed, Some(error)),
        })
    }

    /// Which broker has what. Asks every broker, and every leader for all of its partitions: for whoever looks, not for a loop.
    pub async fn layout(&self) -> Result<Layout, Error> {
        self.current().await?.layout().await
    }

    /// Who controls the cluster; none where it does not tell.
    pub async fn controllers(&self) -> Option<Controllers> {
        self.connected().await.ok()?.controllers().await
    }

    /// The connection, which knows brokers and topics as they are now.
    async fn current(&self) -> Result<Arc<Cluster>, Error> {
        let known = self.cluster.lock().await.clone();
        if let Some(cluster) = known {
            if cluster.refresh().await {
                return Ok(cluster);
            }
            self.cluster.lock().await.take();
        }
        self.connected().await
    }

    async fn connected(&self) -> Result<Arc<Cluster>, Error> {
        let mut known = self.cluster.lock().await;
        let cluster = match known.take() {
            Some(cluster) => cluster,
            None => Arc::new(Cluster::connect(&hasty(&self.connection)).await?),
        };
        Ok(Arc::clone(known.insert(cluster)))
    }
}

impl fmt::Debug for Follower {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Follower").field("connection", &self.connection).finish_non_exhaustive()
    }
}
