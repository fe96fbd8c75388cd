//! Shares one [`Cluster`] between the steps that compute a plan.
//!
//! Connecting takes at least three round trips, and downloads the metadata of every topic. A shared cluster keeps the
//! metadata of its first step, so it must not be used across a change.

use std::time::{Duration, Instant};

use krafka::__private::{kafka_metadata, kafka_pool};
use tokio::sync::watch;

use super::Cluster;
use crate::client::connection::Connection;

/// How long the metadata counts as current.
const MAX_AGE: Duration = Duration::from_secs(10);

/// The size of the largest cluster in which a command is likely to need every broker.
const FEW_BROKERS: usize = 6;

/// An extension of a connection: the cluster that it has opened last, and when.
pub(crate) struct SharedCluster(watch::Sender<Option<(Cluster, Instant)>>);

impl SharedCluster {
    pub(crate) fn new() -> Self {
        Self(watch::Sender::new(None))
    }

    /// The cluster, if it is recent and has the timeouts of this connection.
    pub(super) fn get(connection: &Connection) -> Option<Cluster> {
        let (cluster, opened_at) = connection.extension::<Self>()?.0.borrow().clone()?;
        (cluster.timeouts == connection.timeouts && opened_at.elapsed() < MAX_AGE).then_some(cluster)
    }

    pub(super) fn set(connection: &Connection, cluster: &Cluster) {
        if let Some(shared) = connection.extension::<Self>() {
            cluster.connect_ahead();
            shared.0.send_replace(Some((cluster.clone(), Instant::now())));
        }
    }
}

/// Waits until another step has opened the shared cluster, if the connection has one, and removes the topics that it lacks.
pub async fn retain_existing_topics(connection: &Connection, topics: &mut Vec<String>) {
    let Some(mut opened) = connection.extension::<SharedCluster>().map(|shared| shared.0.subscribe()) else { return };
    if let Ok(Some((cluster, _))) = opened.wait_for(Option::is_some).await.as_deref() {
        topics.retain(|name| kafka_metadata(&cluster.kafka).topic_arc(name).is_some());
    }
}

impl Cluster {
    /// Connects to all brokers of a small cluster in the background, instead of to one after the other on first use.
    pub(crate) fn connect_ahead(&self) {
        let brokers = kafka_metadata(&self.kafka).brokers();
        if brokers.len() > FEW_BROKERS {
            return;
        }
        for broker in brokers {
            let kafka = self.kafka.clone();
            tokio::spawn(async move { drop(kafka_pool(&kafka).get_connection(broker.address()).await) });
        }
    }
}
