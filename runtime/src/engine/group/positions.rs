//! Fetches the offsets at which assigned partitions resume.
//!
//! The client could fetch them itself, but has a bug. An offset that an open transaction may still change is reported
//! as unstable. If the group rebalances meanwhile, librdkafka (2.16, `rd_kafka_assignment_apply_offsets`) treats the
//! offset as missing and reads the partition from the beginning. So the member fetches the offsets and passes them to
//! the client. Until it has them, the member takes part in no rebalance. That wait lasts as long as a dead process's
//! transaction stays open or the group coordinator is unavailable.
//!
//! Every member also needs the offsets to detect a gap before the first record, and a stateful processor recovers
//! missing offsets. The offset metadata shows whether an earlier flow has held back results that the current flow would
//! never emit, and which changelogs are no longer used. It also shows whether an offset belongs to a deleted topic of the
//! same name.

use std::collections::HashMap;
use std::thread;
use std::time::Duration;

use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::ambiguous;
use super::checkpointer::GroupOffset;
use super::member::{Client, Member};
use super::recreated::TopicIdentity;
use crate::engine::flow_check::MIGRATE_OR;
use crate::service::readiness::Need;
use crate::service::{ServiceError, Shutdown};

/// The timeout of one request, and the pause before the next.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// What a member knows about the offsets of newly assigned partitions, besides their values.
#[derive(Default)]
pub(super) struct Resolved {
    /// The topics that the offsets belong to, by name.
    pub(super) identities: HashMap<&'static str, TopicIdentity>,
    /// The partitions whose committed offset belongs to a deleted topic.
    pub(super) stale: Vec<(String, i32)>,
    /// The partitions whose offset was committed with a checkpoint, but without a topic id.
    pub(super) unidentified: Vec<(String, i32)>,
}

/// Sets each partition to its committed offset, or to its beginning. Blocks until the offsets are known or the service
/// shuts down.
pub(super) fn fill(client: &Client, partitions: &mut TopicPartitionList, shutdown: &Shutdown) -> Resolved {
    let member = client.context();
    while partitions.count() > 0 && !shutdown.is_set() {
        let error = match try_to_fill(client, partitions) {
            Ok(resolved) => return resolved,
            Err(error) => error,
        };
        let cause = match error.rdkafka_error_code() {
            // The client retries internally until the timeout.
            Some(RDKafkaErrorCode::UnstableOffsetCommit | RDKafkaErrorCode::OperationTimedOut) => {
                "a transaction that commits them is still open, or the group coordinator is unavailable".to_owned()
            }
            Some(RDKafkaErrorCode::UnknownTopicId) => {
                "too few brokers report the id of their topic, or they do not agree on it; check that the topic exists and \
                 that most brokers are reachable, and restart a broker whose metadata stays stale"
                    .to_owned()
            }
            _ => error.to_string(),
        };
        let reason = format!("waiting for the committed offsets: {cause}");
        if member.readiness.set_waiting(Need::Group, &reason) {
            tracing::warn!(group = member.group, "{reason}");
        }
        thread::sleep(RETRY_BACKOFF);
    }
    Resolved::default()
}

/// If one partition's offset fails permanently, the client is left to fetch that offset again and report the error.
fn try_to_fill(client: &Client, partitions: &mut TopicPartitionList) -> KafkaResult<Resolved> {
    let Member { pending, shutdown, checkpointer, offset_metadata, transactions, .. } = &**client.context();
    // Fetch the ids first. If a topic is recreated after this, its tasks notice the new id and start over.
    let ids = client.context().agree_on_topic_ids(client);
    let mut resolved = Resolved { identities: client.context().current_identities(), ..Resolved::default() };
    offset_metadata.topic_ids.identify_cluster(client.client());
    let mut offsets = Vec::new();
    for reported in client.committed_offsets(partitions.clone(), REQUEST_TIMEOUT)?.elements() {
        match reported.error() {
            Err(error) if error.rdkafka_error_code() == Some(RDKafkaErrorCode::UnstableOffsetCommit) => {
                return Err(error);
            }
            Err(_) => partitions.set_partition_offset(reported.topic(), reported.partition(), Offset::Stored)?,
            Ok(()) => offsets.push(GroupOffset::of(&reported, &offset_metadata.topic_ids)),
        }
    }
    for offset in &mut offsets {
        // A transaction can be checked only against an id from before its records were fetched.
        let id = ids.get(&offset.topic);
        if (transactions.is_some() && id.is_none()) || (offset.topic_id.is_some() && !matches!(id, Some(Some(_)))) {
            return Err(KafkaError::MetadataFetch(RDKafkaErrorCode::UnknownTopicId));
        }
        let current = resolved.identities.get(offset.topic.as_str()).and_then(TopicIdentity::id);
        if let Some(old_offset) = offset.discard_if_stale(current) {
            let GroupOffset { topic, partition, .. } = &*offset;
            tracing::warn!(
                topic,
                partition,
                old_offset,
                "the committed offset belongs to a deleted topic of the same name, and is ignored"
            );
            resolved.stale.push((topic.clone(), *partition));
        }
        if offset.has_checkpoint() && offset.topic_id.is_none() {
            resolved.unidentified.push((offset.topic.clone(), offset.partition));
        }
    }
    if let Some(reason) = offsets.iter().find_map(|offset| pending.stranded(&offset.topic, &offset.metadata)) {
        // During a shutdown, new tasks start halted, so nothing overwrites the metadata.
        shutdown.fail(ServiceError::Record {
            record: format!("processor `{}` would lose results: {reason}", pending.service),
            help: format!("roll back to the previous flow, or {MIGRATE_OR} {}", pending.remedy()),
        });
    } else if let Some(error) = ambiguous::refusal(client, &offsets)? {
        shutdown.fail(error);
    } else if let Some(checkpointer) = checkpointer {
        match checkpointer.check_assigned(&offsets)? {
            Ok(()) => checkpointer.recover(&mut offsets)?,
            Err(error) => shutdown.fail(error),
        }
    }
    for offset in offsets.iter().filter(|offset| pending.inputs.contains(&offset.topic)) {
        offset_metadata.continue_from(&offset.metadata, pending);
    }
    for GroupOffset { topic, partition, offset, metadata, .. } in offsets {
        offset_metadata.skips.assign((&topic, partition), &metadata);
        partitions.set_partition_offset(&topic, partition, offset.map_or(Offset::Beginning, Offset::Offset))?;
    }
    Ok(resolved)
}
