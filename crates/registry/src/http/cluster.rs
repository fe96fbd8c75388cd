//! Fetches and caches the id of the Kafka cluster.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use serde_json::json;
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::reply::Reply;
use crate::ServerConfig;
use crate::log::client_config;

/// The timeout for fetching the cluster id.
const PATIENCE: Duration = Duration::from_secs(5);

/// The minimum interval between two attempts.
const REST: Duration = Duration::from_secs(10);

/// Serves `GET /v1/metadata/id`.
#[derive(Debug)]
pub(super) struct Cluster {
    config: ServerConfig,
    id: OnceLock<String>,
    /// The start of the last attempt. The lock is held during an attempt.
    asked: Mutex<Option<Instant>>,
}

impl Cluster {
    pub(super) fn new(config: &ServerConfig) -> Self {
        Self { config: config.clone(), id: OnceLock::new(), asked: Mutex::default() }
    }

    /// `GET /v1/metadata/id`
    pub(super) async fn reply(&self) -> Reply {
        if self.id.get().is_none() {
            // The timeout includes the wait for the lock, so it also bounds concurrent requests.
            drop(timeout(PATIENCE, self.look_up()).await);
        }
        let clusters = json!({
            "kafka-cluster": self.id.get().map_or("", String::as_str),
            "schema-registry-cluster": self.config.topic,
        });
        Reply::json(&json!({ "id": "", "scope": { "path": [], "clusters": clusters } }))
    }

    async fn look_up(&self) {
        let mut asked = self.asked.lock().await;
        if self.id.get().is_some() || asked.is_some_and(|at| at.elapsed() < REST) {
            return;
        }
        *asked = Some(Instant::now());
        let settings = client_config(&self.config);
        let ask = move || {
            settings
                .create_with(rdkafka::ClientConfig::create::<BaseConsumer>)
                .ok()?
                .client()
                .fetch_cluster_id(PATIENCE)
        };
        if let Ok(Some(id)) = tokio::task::spawn_blocking(ask).await {
            self.id.get_or_init(|| id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_cluster_that_is_away_is_asked_once_for_all_who_want_to_know() {
        let cluster = Cluster::new(&crate::Config::new("127.0.0.1:1").into());
        let before = Instant::now();
        cluster.look_up().await;
        let asked = *cluster.asked.lock().await;
        assert!(asked > Some(before));
        tokio::join!(cluster.look_up(), cluster.look_up());
        cluster.reply().await;
        assert_eq!(*cluster.asked.lock().await, asked, "it rests after it was in vain");
    }
}
