//! Verifies that the partition of a transactional batch belongs to the producer's open transaction (KIP-890).
//!
//! Up to `Produce` version 11, clients add partitions with `AddPartitionsToTxn`, and the broker verifies each batch.
//! Since version 12, a batch adds its partition implicitly. `TxnOffsetCommit` does the same since version 5.

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;

use super::state::Producer;
use super::{coordinator, settings};
use crate::api::machine::Machine;
use crate::storage::metadata::TopicPartition;

/// The transaction features of a request version, like Kafka's `TransactionSupportedOperation`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    /// The client must have added the partition, and does not support `TRANSACTION_ABORTABLE`.
    Verify,
    /// The client must have added the partition, and supports `TRANSACTION_ABORTABLE`.
    VerifyAbortable,
    /// The request adds the partition implicitly.
    Add,
}

impl Support {
    pub(crate) fn of_produce(version: i16) -> Self {
        match version {
            ..=10 => Self::Verify,
            11 => Self::VerifyAbortable,
            _ => Self::Add,
        }
    }

    pub(crate) fn of_offset_commit(version: i16) -> Self {
        match version {
            ..=3 => Self::Verify,
            4 => Self::VerifyAbortable,
            _ => Self::Add,
        }
    }
}

/// The producer of a transactional batch. `first_sequence` is −1 for a batch that a coordinator writes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Writer<'a> {
    pub(crate) transactional_id: &'a str,
    pub(crate) producer_id: i64,
    pub(crate) producer_epoch: i16,
    pub(crate) first_sequence: i32,
}

/// Checks that a transactional batch may be appended, and adds its partition to the transaction if the version does
/// that implicitly.
///
/// # Errors
///
/// The errors of a Kafka leader: `INVALID_PRODUCER_EPOCH` for a fenced producer, `TRANSACTION_ABORTABLE` or
/// `INVALID_TXN_STATE` for a partition that was not added, `INVALID_PRODUCER_ID_MAPPING`, `CONCURRENT_TRANSACTIONS`,
/// `COORDINATOR_NOT_AVAILABLE`, and `OUT_OF_ORDER_SEQUENCE_NUMBER` for a new producer that does not start at 0.
pub(crate) fn admit(
    machine: &mut Machine,
    key: TopicPartition,
    writer: Writer<'_>,
    support: Support,
) -> Result<(), ResponseError> {
    let transaction = machine.logs.get(key).and_then(|log| log.producers().get(writer.producer_id));
    let is_ongoing = |epoch: i16, open: Option<i64>| epoch == writer.producer_epoch && open.is_some();
    if transaction.is_some_and(|transaction| is_ongoing(transaction.epoch, transaction.open)) {
        return Ok(());
    }
    let is_new = transaction.is_none();
    if support == Support::Add {
        add(machine, key, writer).map_err(|error| translate(error, support))?;
        if is_new && writer.first_sequence > 0 {
            return Err(ResponseError::OutOfOrderSequenceNumber);
        }
        return Ok(());
    }
    if settings::verifies_partitions(machine) {
        verify(machine, key, writer).map_err(|error| translate(error, support))?;
    }
    Ok(())
}

fn translate(error: ResponseError, support: Support) -> ResponseError {
    match error {
        ResponseError::ProducerFenced => ResponseError::InvalidProducerEpoch,
        ResponseError::TransactionAbortable if support == Support::Verify => ResponseError::InvalidTxnState,
        error => error,
    }
}

fn named_partition(machine: &Machine, key: TopicPartition) -> Result<(String, i32), ResponseError> {
    let topic = machine.metadata.topic_by_id(key.topic).ok_or(ResponseError::UnknownTopicOrPartition)?;
    Ok((topic.name.clone(), key.partition))
}

fn add(machine: &mut Machine, key: TopicPartition, writer: Writer<'_>) -> Result<(), ResponseError> {
    let id = writer.transactional_id;
    coordinator::locate(machine, id)?;
    let transaction = machine.transactions.ids.get(id).ok_or(ResponseError::InvalidProducerIdMapping)?;
    transaction.admit(Producer { id: writer.producer_id, epoch: writer.producer_epoch })?;
    let partitions = BTreeSet::from([named_partition(machine, key)?]);
    match transaction.add(&partitions, 2, machine.now()) {
        Some(next) => {
            coordinator::store(machine, id, next)?;
            let at = coordinator::next_check(machine);
            machine.wake_at(at);
            Ok(())
        }
        None => Ok(()),
    }
}

fn verify(machine: &Machine, key: TopicPartition, writer: Writer<'_>) -> Result<(), ResponseError> {
    coordinator::locate(machine, writer.transactional_id)?;
    let transaction = machine.transactions.ids.get(writer.transactional_id);
    let transaction = transaction.ok_or(ResponseError::InvalidProducerIdMapping)?;
    transaction.admit(Producer { id: writer.producer_id, epoch: writer.producer_epoch })?;
    if transaction.partitions.contains(&named_partition(machine, key)?) {
        Ok(())
    } else {
        Err(ResponseError::TransactionAbortable)
    }
}
