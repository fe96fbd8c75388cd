//! Locates the coordinator of a transactional id, persists and loads its state, completes prepared transactions, and
//! expires idle ids.

use kafka_protocol::error::ResponseError;

use super::state::{State, Transaction};
use super::{markers, record, settings};
use crate::api::controller::coordinator::{CoordinatorKind, known_partition};
use crate::api::data;
use crate::api::machine::Machine;
use crate::protocol::Timestamp;
use crate::protocol::records::build::{BatchBuilder, NewRecord};
use crate::storage::log::replay::Source;
use crate::storage::metadata::TopicPartition;

/// The delay before failed marker writes are retried.
const RETRY_MS: i64 = 100;

/// The partition of `__transaction_state` that stores a transactional id, and its leader.
#[derive(Clone, Copy, Debug)]
pub(super) struct Location {
    pub(super) key: TopicPartition,
    pub(super) broker: i32,
    /// The coordinator epoch, which is the partition's leader epoch.
    pub(super) epoch: i32,
}

/// Locates the coordinator of a transactional id, or fails with `COORDINATOR_NOT_AVAILABLE` if there is none.
pub(super) fn locate(machine: &Machine, id: &str) -> Result<Location, ResponseError> {
    let key = known_partition(machine, CoordinatorKind::Transaction, id);
    let found = key.and_then(|key| Some((key, machine.metadata.partition(key)?)));
    let (key, partition) = found.ok_or(ResponseError::CoordinatorNotAvailable)?;
    if partition.leader < 0 {
        return Err(ResponseError::CoordinatorNotAvailable);
    }
    Ok(Location { key, broker: partition.leader, epoch: partition.leader_epoch })
}

/// Checks that `broker` coordinates a transactional id, or fails with `NOT_COORDINATOR`.
pub(super) fn check_coordinator(machine: &Machine, id: &str, broker: i32) -> Result<Location, ResponseError> {
    let location = locate(machine, id).map_err(|_| ResponseError::NotCoordinator)?;
    if location.broker == broker { Ok(location) } else { Err(ResponseError::NotCoordinator) }
}

/// Writes a new state to the log, and then applies it in memory.
///
/// # Errors
///
/// `COORDINATOR_NOT_AVAILABLE` if the log cannot be written or has too few in-sync replicas.
pub(super) fn store(machine: &mut Machine, id: &str, transaction: Transaction) -> Result<(), ResponseError> {
    let value = record::value(&transaction, settings::transaction_version(machine));
    write(machine, id, Some(&value))?;
    machine.transactions.put(id, transaction);
    Ok(())
}

fn write(machine: &mut Machine, id: &str, value: Option<&[u8]>) -> Result<(), ResponseError> {
    let location = locate(machine, id)?;
    let needed = settings::min_isr(machine);
    let partition = machine.metadata.partition(location.key).ok_or(ResponseError::CoordinatorNotAvailable)?;
    if partition.isr.len() < needed.min(partition.replicas.len()) {
        return Err(ResponseError::CoordinatorNotAvailable);
    }
    let mut batch = BatchBuilder::default();
    let key = record::key(id);
    batch.push(&NewRecord { timestamp: machine.now(), key: Some(&key), value, ..NewRecord::default() });
    let log = machine.logs.get_mut(location.key).ok_or(ResponseError::NotCoordinator)?;
    log.append(&batch.finish(), location.epoch).map_err(|error| {
        tracing::warn!(%error, transactional_id = id, "cannot write the transaction log");
        ResponseError::CoordinatorNotAvailable
    })?;
    data::appended(machine, location.key);
    Ok(())
}

/// Stores a prepared transaction, and then writes its markers and its complete record. Failures of those later writes
/// are retried.
///
/// # Errors
///
/// Fails if the prepare record cannot be stored, in which case the transaction is unchanged.
pub(super) fn decide(machine: &mut Machine, id: &str, prepared: Transaction) -> Result<(), ResponseError> {
    store(machine, id, prepared)?;
    finish(machine, id);
    Ok(())
}

/// Writes the missing markers and the complete record of a prepared transaction.
fn finish(machine: &mut Machine, id: &str) {
    let Some(transaction) = machine.transactions.ids.get(id).filter(|found| found.state.is_prepared()).cloned() else {
        machine.transactions.unfinished.remove(id);
        return;
    };
    let Ok(location) = locate(machine, id) else { return retry_later(machine, id) };
    let commit = transaction.state == State::PrepareCommit;
    let end = markers::End { producer: transaction.producer, commit, coordinator_epoch: location.epoch };
    let mut rest = transaction.clone();
    rest.partitions.retain(|partition| !markers::try_write(machine, partition, end));
    let done = rest.partitions.is_empty();
    if done && store(machine, id, transaction.complete(machine.now())).is_ok() {
        machine.transactions.unfinished.remove(id);
        return;
    }
    machine.transactions.put(id, rest);
    retry_later(machine, id);
}

fn retry_later(machine: &mut Machine, id: &str) {
    machine.transactions.unfinished.insert(id.to_owned());
    let at = machine.now() + RETRY_MS;
    machine.wake_at(at);
}

/// Retries all prepared transactions that could not be completed earlier.
pub(super) fn finish_all(machine: &mut Machine) {
    for id in machine.transactions.unfinished.clone() {
        finish(machine, &id);
    }
}

/// Removes the transactional ids that have been idle for `transactional.id.expiration.ms`.
pub(super) fn expire(machine: &mut Machine) {
    if machine.transactions.ids.is_empty() {
        return;
    }
    let (now, interval) = (machine.now(), settings::remove_interval_ms(machine));
    if now < machine.transactions.cleaned + interval {
        let at = machine.transactions.cleaned + interval;
        return machine.wake_at(at);
    }
    machine.transactions.cleaned = now;
    let after = settings::id_expiration_ms(machine);
    let idle = |transaction: &Transaction| {
        let inactive = matches!(transaction.state, State::Empty | State::CompleteCommit | State::CompleteAbort);
        inactive && transaction.updated + after <= now
    };
    let ids = &machine.transactions.ids;
    let removed: Vec<String> = ids.iter().filter(|(_, existing)| idle(existing)).map(|(id, _)| id.clone()).collect();
    for id in removed {
        if write(machine, &id, None).is_ok() {
            machine.transactions.remove(&id);
        }
    }
    machine.wake_at(now + interval);
}

/// Replays every partition of `__transaction_state`. The last record of each id wins.
pub(super) fn load(machine: &mut Machine) {
    let topic = machine.metadata.topic(CoordinatorKind::Transaction.topic());
    let Some((topic, count)) = topic.map(|topic| (topic.id, topic.partitions.len())) else { return };
    for partition in 0..i32::try_from(count).unwrap_or(i32::MAX) {
        for (id, transaction) in read_partition(machine, TopicPartition { topic, partition }) {
            match transaction {
                Some(transaction) => machine.transactions.put(&id, transaction),
                None => machine.transactions.remove(&id),
            }
        }
    }
    let decided = machine.transactions.ids.iter().filter(|(_, existing)| existing.state.is_prepared());
    machine.transactions.unfinished = decided.map(|(id, _)| id.clone()).collect();
}

fn read_partition(machine: &Machine, key: TopicPartition) -> Vec<(String, Option<Transaction>)> {
    let topic = CoordinatorKind::Transaction.topic();
    let source = Source { topic, partition: key.partition, contents: "transactions" };
    machine.logs.get(key).map_or_default(|log| log.replay_decoded(&source, record::read_key, record::read_value))
}

/// Returns the time of the next check for timed-out transactions.
pub(super) fn next_check(machine: &Machine) -> Timestamp {
    machine.transactions.checked + settings::abort_interval_ms(machine)
}
