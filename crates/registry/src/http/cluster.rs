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

const FETCH_TIMEOUT: Duration = Duration::from_secs(5);

/// The minimum interval between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Serves `GET /v1/metadata/id`.
#[derive(Debug)]
pub(super) struct ClusterIdCache {
    config: ServerConfig,
    id: OnceLock<String>,
    /// The start of the last attempt. The lock is held during an attempt.
    last_attempt: Mutex<Option<Instant>>,
}

impl ClusterIdCache {
    pub(super) fn new(config: &ServerConfig) -> Self {
        Self { config: config.clone(), id: OnceLock::new(), last_attempt: Mutex::default() }
    }

    /// `GET /v1/metadata/id`
    pub(super) async fn reply(&self) -> Reply {
        if self.id.get().is_none() {
            // The timeout includes the wait for the lock, so it also bounds concurrent requests.
            drop(timeout(FETCH_TIMEOUT, self.look_up()).await);
        }
        let clusters = json!({
            "kafka-cluster": self.id.get().map_or("", String::as_str),
            "schema-registry-cluster": self.config.topic,
        });
        Reply::json(&json!({ "id": "", "scope": { "path": [], "clusters": clusters } }))
    }

    async fn look_up(&self) {
        let mut last_attempt = self.last_attempt.lock().await;
        if self.id.get().is_some() || last_attempt.is_some_and(|at| at.elapsed() < RETRY_INTERVAL) {
            return;
        }
        *last_attempt = Some(Instant::now());
        let settings = client_config(&self.config);
        let fetch = move || {
            settings
                .create_with(rdkafka::ClientConfig::create::<BaseConsumer>)
                .ok()?
                .client()
                .fetch_cluster_id(FETCH_TIMEOUT)
        };
        if let Ok(Some(id)) = tokio::task::spawn_blocking(fetch).await {
            self.id.get_or_init(|| id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_unreachable_cluster_is_queried_once_per_retry_interval() {
        let cluster = ClusterIdCache::new(&crate::Config::new("127.0.0.1:1").into());
        let before = Instant::now();
        cluster.look_up().await;
        let last_attempt = *cluster.last_attempt.lock().await;
        assert!(last_attempt > Some(before));
        tokio::join!(cluster.look_up(), cluster.look_up());
        cluster.reply().await;
        assert_eq!(*cluster.last_attempt.lock().await, last_attempt, "a failed attempt is not retried immediately");
    }
}
