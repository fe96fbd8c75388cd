//! Detects aggregates that have events but no state, because their changelog was deleted or their group was changed.
//!
//! Each aggregate would start again from version 0, and write events with duplicate versions. The task fails instead.

use std::sync::Arc;
use std::time::Instant;

use auth::kafka::ClientConfig;
use rdkafka::error::KafkaResult;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

use crate::client::range_read::{self, Next, OffsetRange, RangeRecord};
use crate::client::standalone::QuietContext;
use crate::engine::partition_state::PartitionState;
use crate::record::headers::VERSION;
use crate::service::ServiceError;
use crate::streams::erased::AnyState;
use crate::streams::operator::global_table::follow::join_blocking;
use crate::streams::state::restore::{ClusterChangelogs, REQUEST_TIMEOUT};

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
            tracing::info!(topic = events, partition, "cannot check whether the partition has events: {error}")
        }
    }
    Ok(())
}

/// Whether the partition has a committed event with a version header, which only aggregates write. Blocks.
fn has_history(config: &ClientConfig, events: &str, partition: i32) -> KafkaResult<bool> {
    let client = Arc::new(QuietContext::consumer(config)?);
    let (started_at, mut is_found) = (Instant::now(), false);
    let search = |_, event: KafkaResult<RangeRecord<'_>>| {
        is_found = event?.headers.is_some_and(|headers| headers.iter().any(|(name, _)| name == VERSION.as_bytes()));
        Ok(if is_found { Next::Stop } else { Next::Continue })
    };
    let all = OffsetRange { topic: events, partition, next: None, end: None };
    range_read::read(&client, &mut [all], || started_at.elapsed() > REQUEST_TIMEOUT, search)?;
    Ok(is_found)
}
