//! Empties internal topics by deleting and recreating them.

use std::collections::BTreeMap;
use std::time::Duration;

use schema::internal::CollectMap as _;
use topology::name::TopicName;

use super::model::DesiredTopic;
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::ItemResponse;
use crate::client::cluster::topics::TopicToCreate;
use crate::client::connection::Connection;
use crate::client::poll::Polling;
use crate::model::error::{Error, Reason};
use crate::resource::state::Desired;

/// How long to wait until a deleted topic has left the metadata, and until a created topic is usable.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Deletes topics with all their records, and recreates them as `desired` declares. Missing topics are only created.
///
/// # Errors
///
/// If the cluster cannot be reached or rejects a request. The next `apply` creates any topic that is then missing.
pub async fn recreate_topics(connection: &Connection, desired: &Desired, topics: &[TopicName]) -> Result<(), Error> {
    let cluster = Cluster::connect(connection).await?;
    delete(&cluster, topics).await?;
    let declared = topics.iter().filter_map(|name| Some((name.as_str(), desired.topics.get(name)?)));
    create(&cluster, declared.collect_map()).await
}

async fn delete(cluster: &Cluster, topics: &[TopicName]) -> Result<(), Error> {
    let names: Vec<&str> = topics.iter().map(TopicName::as_str).collect();
    let mut polling = Polling::every(POLL_INTERVAL).timeout(PROPAGATION_TIMEOUT);
    loop {
        let existing: Vec<String> = cluster.refresh_topics(&names).await?.into_keys().collect();
        if existing.is_empty() {
            return Ok(());
        }
        if polling.is_expired() {
            return Err(refused(&existing[0], "the topic still exists after its deletion"));
        }
        cluster.delete_topics(&existing).await?;
        polling.sleep().await;
    }
}

async fn create(cluster: &Cluster, mut missing: BTreeMap<&str, &DesiredTopic>) -> Result<(), Error> {
    let wanted = missing.iter().map(|(name, topic)| ((*name).to_owned(), topic.partitions)).collect_map();
    let mut polling = Polling::every(POLL_INTERVAL).timeout(PROPAGATION_TIMEOUT);
    while !missing.is_empty() {
        let topics: Vec<TopicToCreate<'_>> =
            missing.iter().map(|(name, topic)| TopicToCreate::of(name, topic)).collect();
        let responses = cluster.create_topics(&topics, &|_, _| {}).await;
        for (topic, response) in topics.iter().zip(responses) {
            match response {
                ItemResponse::Done => drop(missing.remove(topic.name)),
                // The controller may still be deleting the old topic.
                ItemResponse::AlreadyExists if !polling.is_expired() => {}
                ItemResponse::AlreadyExists => {
                    return Err(refused(topic.name, "the topic still exists after its deletion"));
                }
                ItemResponse::Rejected { why, .. } | ItemResponse::Unknown { why, .. } => {
                    return Err(refused(topic.name, &why));
                }
            }
        }
        if !missing.is_empty() {
            polling.sleep().await;
        }
    }
    cluster.wait_until_usable(wanted, PROPAGATION_TIMEOUT, |_| {}).await;
    Ok(())
}

fn refused(topic: &str, why: &str) -> Error {
    let reason = Reason::Other(format!("`{topic}`: {why}"));
    Error::Cluster { action: "recreate the topics", source: Box::new(reason.clone()), reason }
}

impl<'a> TopicToCreate<'a> {
    pub(crate) fn of(name: &'a str, declared: &'a DesiredTopic) -> Self {
        let DesiredTopic { partitions, replication_factor, config, .. } = declared;
        Self { name, partitions: *partitions, replication_factor: *replication_factor, config }
    }
}
