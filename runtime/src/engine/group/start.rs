//! Implements `Start::Latest` by committing the end offsets before the group is joined.
//!
//! With Kafka's `auto.offset.reset=latest`, a member skips records if it restarts before its first commit or finds its
//! offset out of range. A committed offset prevents that until it expires, some days after the group's last member has
//! left. A group that returns later looks like a new one, so starting at the end always logs a warning.

use std::sync::Arc;
use std::time::Duration;

use auth::kafka::Authenticated;
use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::metadata::MetadataTopic;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList, TopicPartitionListElem};

use super::assignment::add_offset;
use super::checkpointer::Checkpointer;
use super::member::Client;
use crate::client::log_offsets;
use crate::engine::policy::Start;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Checks the flow of a processor, and verifies its checkpoints. With `Start::Latest`, also commits the end offsets of
/// every topic that the group has never read.
pub(crate) async fn position(
    service: &Service,
    client: &Arc<Authenticated<Client>>,
    start: Start,
    topics: &[&'static str],
) -> Result<(), ServiceError> {
    if let Some(flow_check) = &client.context().flow_check {
        flow_check.admit(service, client.context().group).await?;
    }
    let checkpointed = verify(service, client.context().checkpointer.as_ref()).await?;
    if start == Start::Earliest {
        return Ok(());
    }
    let topics: Vec<&'static str> = topics.iter().copied().filter(|topic| !checkpointed.contains(topic)).collect();
    let mut backoff = Backoff::startup();
    while !service.shutdown().is_set() {
        let (client, topics) = (Arc::clone(client), topics.clone());
        let result = tokio::task::spawn_blocking(move || commit_ends(&client, &topics)).await;
        let Err(error) = result.map_err(ServiceError::client)? else { break };
        service.set_waiting(Need::Topics, &format!("waiting to commit the group's initial offsets: {error}"));
        service.pause(backoff.pause()).await;
    }
    service.readiness().mark_met(Need::Topics);
    Ok(())
}

/// The topics that have a checkpoint.
pub(super) async fn verify(
    service: &Service,
    checkpointer: Option<&Arc<dyn Checkpointer>>,
) -> Result<Vec<&'static str>, ServiceError> {
    let Some(checkpointer) = checkpointer else { return Ok(Vec::new()) };
    service.set_waiting_quietly(Need::Topics, "verifying the group's offsets against the changelogs");
    let mut backoff = Backoff::startup();
    while !service.shutdown().is_set() {
        let checkpointer = Arc::clone(checkpointer);
        match tokio::task::spawn_blocking(move || checkpointer.verify()).await.map_err(ServiceError::client)? {
            Ok(verified) => {
                return verified.inspect(|_| {
                    service.readiness().mark_met(Need::Topics);
                });
            }
            Err(error) => service.set_waiting(Need::Topics, &format!("waiting to verify the group's offsets: {error}")),
        }
        service.pause(backoff.pause()).await;
    }
    Ok(Vec::new())
}

fn commit_ends(client: &Client, topics: &[&str]) -> Result<(), KafkaError> {
    if topics.is_empty() {
        return Ok(());
    }
    let mut partitions = TopicPartitionList::new();
    for topic in topics {
        let metadata = client.fetch_metadata(Some(topic), TIMEOUT)?;
        for partition in
            metadata.topics().iter().filter(|found| found.name() == *topic).flat_map(MetadataTopic::partitions)
        {
            partitions.add_partition(topic, partition.id());
        }
    }
    let committed = client.committed_offsets(partitions, TIMEOUT)?;
    let elements = committed.elements();
    // An offset that could not be fetched may still exist.
    elements.iter().try_for_each(TopicPartitionListElem::error)?;
    let is_known = |topic: &str| {
        elements.iter().any(|element| element.topic() == topic && matches!(element.offset(), Offset::Offset(_)))
    };
    // In a topic that the group has read, partitions without an offset are new, and read from their beginning.
    let new: Vec<&str> = topics.iter().copied().filter(|topic| !is_known(topic)).collect();
    let mut ends = TopicPartitionList::new();
    let all = elements.iter().map(|element| (element.topic(), element.partition()));
    let unread: Vec<(&str, i32)> = all.filter(|(topic, _)| new.contains(topic)).collect();
    for (&(topic, partition), end) in unread.iter().zip(log_offsets::fetch(client, &unread, Offset::End, TIMEOUT)?) {
        add_offset(&mut ends, topic, partition, end);
    }
    if ends.count() == 0 {
        return Ok(());
    }
    // Offsets without metadata count as those of a reset. A stateful processor adds its metadata once it has joined.
    if client.context().checkpointer.is_none() {
        ends.elements().iter_mut().for_each(|element| client.context().describe_offset(element, None));
    }
    match client.commit(&ends, CommitMode::Sync) {
        // The group already has members, and the first of them has committed the offsets.
        Err(error) if is_alive(&error) => Ok(()),
        Err(error) => Err(error),
        Ok(()) => {
            tracing::warn!(
                group = client.context().group,
                "no committed offset in {}: starting at the end (`start: latest`) and skipping earlier records. If the \
                 group has run before, its offsets have expired: brokers delete them some time after its last member \
                 leaves (`offsets.retention.minutes`, 7 days by default)",
                new.join(", ")
            );
            Ok(())
        }
    }
}

fn is_alive(error: &KafkaError) -> bool {
    matches!(
        error.rdkafka_error_code(),
        Some(
            RDKafkaErrorCode::UnknownMemberId
                | RDKafkaErrorCode::IllegalGeneration
                | RDKafkaErrorCode::RebalanceInProgress
        )
    )
}
