//! Handles `InitProducerId`, which assigns a producer id and an epoch, and fences earlier producers with the same
//! transactional id.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{InitProducerIdRequest, InitProducerIdResponse, ProducerId};

use super::state::{Producer, State, Transaction};
use super::{coordinator, end, settings};
use crate::api::machine::{Context, Machine, Outcome};
use crate::api::security::authorizer::allows_any;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::Change;

/// The size of a block of producer ids, as allocated by Kafka's controller.
const PRODUCER_ID_BLOCK_SIZE: i64 = 1_000;

pub(crate) fn init_producer_id(machine: &mut Machine, cx: &Context, request: &InitProducerIdRequest) -> Outcome {
    let response = authorize(machine, cx, request).and_then(|()| init(machine, cx, request));
    let (producer, code) = match response {
        Ok(producer) => (producer, 0),
        Err(ResponseError::ProducerFenced) if cx.version < 4 => {
            (Producer::NONE, ResponseError::InvalidProducerEpoch.code())
        }
        Err(error) => (Producer::NONE, error.code()),
    };
    InitProducerIdResponse::default()
        .with_error_code(code)
        .with_producer_id(ProducerId(producer.id))
        .with_producer_epoch(producer.epoch)
        .into()
}

fn authorize(machine: &Machine, cx: &Context, request: &InitProducerIdRequest) -> Result<(), ResponseError> {
    let (allowed, error) = match &request.transactional_id {
        Some(id) => (
            cx.is_authorized(machine, Operation::Write, ResourceType::TransactionalId, id),
            ResponseError::TransactionalIdAuthorizationFailed,
        ),
        // `Write` access to any topic also allows idempotence (KIP-679).
        None => (
            cx.is_authorized(machine, Operation::IdempotentWrite, ResourceType::Cluster, CLUSTER)
                || allows_any(machine, cx, Operation::Write, ResourceType::Topic),
            ResponseError::ClusterAuthorizationFailed,
        ),
    };
    if allowed { Ok(()) } else { Err(error) }
}

fn init(machine: &mut Machine, cx: &Context, request: &InitProducerIdRequest) -> Result<Producer, ResponseError> {
    let expected = match (request.producer_id.0, request.producer_epoch) {
        (-1, -1) => None,
        (-1, _) | (_, -1) => return Err(ResponseError::InvalidRequest),
        (id, epoch) => Some(Producer { id, epoch }),
    };
    let Some(id) = &request.transactional_id else {
        return Ok(Producer { id: next_producer_id(machine)?, epoch: 0 });
    };
    let timeout_ms = request.transaction_timeout_ms;
    if id.is_empty() {
        return Err(ResponseError::InvalidRequest);
    }
    if timeout_ms <= 0 || i64::from(timeout_ms) > settings::max_timeout_ms(machine) {
        return Err(ResponseError::InvalidTransactionTimeout);
    }
    coordinator::check_coordinator(machine, id, cx.broker)?;
    let transaction = match machine.transactions.ids.get(id.as_str()) {
        Some(transaction) => transaction.clone(),
        None => Transaction::new(next_producer_id(machine)?, timeout_ms, cx.now),
    };
    if expected.is_some_and(|expected| !transaction.expects(expected)) {
        return Err(ResponseError::ProducerFenced);
    }
    match transaction.state {
        State::PrepareCommit | State::PrepareAbort => return Err(ResponseError::ConcurrentTransactions),
        State::Ongoing => {
            end::fence(machine, id)?;
            return Err(ResponseError::ConcurrentTransactions);
        }
        State::Empty | State::CompleteCommit | State::CompleteAbort => {}
    }
    let next = transaction.init(expected, timeout_ms, cx.now, || next_producer_id(machine))?;
    let producer = next.producer;
    coordinator::store(machine, id, next)?;
    Ok(producer)
}

/// Allocates a new producer id. Each block is persisted before its first id is used, and a restart skips the rest of
/// the block.
///
/// # Errors
///
/// The retriable `COORDINATOR_LOAD_IN_PROGRESS` if the next block cannot be persisted.
pub(super) fn next_producer_id(machine: &mut Machine) -> Result<i64, ResponseError> {
    let left = machine.transactions.producer_ids.take().filter(|range| !range.is_empty());
    let mut range = if let Some(range) = left {
        range
    } else {
        let first = machine.metadata.next_producer_id;
        let taken = machine.commit(vec![Change::ProducerIdsTaken { next: first + PRODUCER_ID_BLOCK_SIZE }]);
        taken.map_err(|_| ResponseError::CoordinatorLoadInProgress)?;
        first..first + PRODUCER_ID_BLOCK_SIZE
    };
    let next = range.next().ok_or(ResponseError::CoordinatorLoadInProgress);
    machine.transactions.producer_ids = Some(range);
    next
}
