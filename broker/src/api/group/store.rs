//! Appends the records of groups and offsets to `__consumer_offsets`.

use kafka_protocol::error::ResponseError;

use super::records::Entry;
use crate::api::data;
use crate::api::machine::Machine;
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::storage::metadata::TopicPartition;

/// Appends records as one batch, and returns the offset of the first.
///
/// # Errors
///
/// `NOT_COORDINATOR` if the partition does not exist, and `COORDINATOR_NOT_AVAILABLE` after an I/O error.
pub(crate) fn append(machine: &mut Machine, key: TopicPartition, entries: &[Entry]) -> Result<i64, ResponseError> {
    batch(machine, key, entries, BatchBuilder::default())
}

/// Like [`append`], but in a transaction, so the records take effect only with a commit marker.
pub(crate) fn append_transactional(
    machine: &mut Machine,
    key: TopicPartition,
    entries: &[Entry],
    producer: (i64, i16),
) -> Result<i64, ResponseError> {
    batch(machine, key, entries, BatchBuilder::transactional(producer.0, producer.1))
}

fn batch(
    machine: &mut Machine,
    key: TopicPartition,
    entries: &[Entry],
    mut builder: BatchBuilder,
) -> Result<i64, ResponseError> {
    if entries.is_empty() {
        return Ok(0);
    }
    let timestamp = machine.now();
    for entry in entries {
        let value = entry.value.as_deref();
        builder.push(&NewRecord { timestamp, key: Some(&entry.key), value, headers: Vec::new() });
    }
    let partition = machine.metadata.partition(key).ok_or(ResponseError::NotCoordinator)?;
    let epoch = partition.leader_epoch;
    let log = machine.logs.get_mut(key).ok_or(ResponseError::NotCoordinator)?;
    let first = log.append(&builder.finish(), epoch).map_err(|_| ResponseError::CoordinatorNotAvailable)?;
    data::appended(machine, key);
    Ok(first)
}
