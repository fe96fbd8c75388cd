//! Detects aggregates that have events but no state, because their changelog was deleted or their group was changed.
//!
//! Each aggregate would start again from version 0, and write events with duplicate versions. The task fails instead.

use std::sync::Arc;
use std::time::Instant;

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

use crate::client::standalone::QuietContext;
use crate::engine::RawRecord;
use crate::engine::partition_state::PartitionState;
use crate::librdkafka::PartitionQueue;
use crate::record::headers::VERSION;
use crate::service::ServiceError;
use crate::streams::erased::AnyState;
use crate::streams::operator::global_table::follow::join_blocking;
use crate::streams::state::restore::{ClusterChangelogs, REQUEST_TIMEOUT};

const BATCH_SIZE: usize = 100;
/// Limits the concurrent checks, because each has its own client.
static CHECKS: Semaphore = Semaphore::const_new(8);

/// Fails if the restored state is empty although aggregates have written to this partition of `events`. The check is
/// skipped if the service may not read that topic.
pub(super) async fn check(
    cluster: &ClusterChangelogs,
    events: &'static str,
    state: &mut AnyState,
    partition_state: &PartitionState,
) -> Result<(), ServiceError> {
    let mut is_empty = true;
    state.each(&mut |_, store| is_empty &= store.is_empty());
    if !is_empty || partition_state.is_halted() {
        return Ok(());
    }
    let (Some(config), partition) = (cluster.config().cloned(), partition_state.partition()) else { return Ok(()) };
    let _permit = tokio::select! {
        permit = CHECKS.acquire() => permit.ok(),
        () = partition_state.halted() => return Ok(()),
    };
    match join_blocking(spawn_blocking(move || has_history(&config, events, partition))).await {
        Ok(true) if !partition_state.is_halted() => return Err(ServiceError::Forgotten { events, partition }),
        Ok(_) => {}
        Err(error) => {
            tracing::debug!(topic = events, partition, "cannot check whether the partition has events: {error}")
        }
    }
    Ok(())
}

/// Whether the partition has a committed event with a version header, which only aggregates write. Blocks.
fn has_history(config: &ClientConfig, events: &str, partition: i32) -> KafkaResult<bool> {
    let client = Arc::new(QuietContext::consumer(config)?);
    let (first, end) = client.fetch_watermarks(events, partition, REQUEST_TIMEOUT)?;
    let Some(queue) = PartitionQueue::open(&client, events, partition).filter(|_| first < end) else {
        return Ok(false);
    };
    let mut read = TopicPartitionList::new();
    read.add_partition_offset(events, partition, Offset::Offset(first))?;
    client.assign(&read)?;
    let started_at = Instant::now();
    while started_at.elapsed() < REQUEST_TIMEOUT {
        let batch = queue.take(BATCH_SIZE);
        for event in (0..batch.len()).filter_map(|index| batch.get(index)) {
            // The end of the partition, or a missing ACL.
            if event.error().is_some() {
                return Ok(false);
            }
            if RawRecord::fetched(event).decoded_headers().get(VERSION).is_some() {
                return Ok(true);
            }
        }
        if batch.len() == 0 {
            client.poll(REQUEST_TIMEOUT / 1000);
        }
    }
    Ok(false)
}
