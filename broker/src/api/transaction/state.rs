//! The state machine of one transactional id, like Kafka's `TransactionMetadata`.
//!
//! Every transition is a pure function from the current state to the next state or to Kafka's error. The coordinator
//! persists the new state before it applies it. Unlike in Kafka there are no pending transitions, because each request
//! is decided and written in one step.

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;

use crate::protocol::Timestamp;

/// The state of a transaction, with Kafka's names and codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Empty = 0,
    Ongoing = 1,
    PrepareCommit = 2,
    PrepareAbort = 3,
    CompleteCommit = 4,
    CompleteAbort = 5,
}

impl State {
    pub(super) const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
        }
    }

    /// Whether the outcome is decided, but some markers may be missing.
    pub(super) fn is_prepared(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::PrepareAbort)
    }
}

/// A partition, identified by topic name as in the transaction log.
pub(super) type NamedPartition = (String, i32);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Producer {
    pub(super) id: i64,
    pub(super) epoch: i16,
}

impl Producer {
    /// The sentinel for no producer.
    pub(super) const NONE: Self = Self { id: -1, epoch: -1 };
}

/// The state of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Transaction {
    pub(super) producer: Producer,
    /// The producer id before the last completed transition.
    pub(super) previous_id: i64,
    /// The producer id to use after this transaction if its epoch is exhausted, or else −1.
    pub(super) next_id: i64,
    /// The epoch before the last bump, to recognize retries. As in Kafka, it is not persisted.
    pub(super) last_epoch: i16,
    pub(super) timeout_ms: i32,
    pub(super) state: State,
    pub(super) partitions: BTreeSet<NamedPartition>,
    /// The start time, or −1 before the first partition is added.
    pub(super) started: Timestamp,
    pub(super) updated: Timestamp,
    /// The transaction version of the client that caused the last transition.
    pub(super) version: i16,
}

/// The result of `EndTxn`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The request is a retry, and the transaction is already complete.
    Done,
    /// The prepared state, which the coordinator must persist and complete.
    Prepared(Transaction),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct EndRequest {
    pub(super) producer: Producer,
    pub(super) commit: bool,
    /// Whether the client uses transaction version 2, in which every `EndTxn` bumps the epoch.
    pub(super) bumps: bool,
}

impl Transaction {
    pub(super) fn new(producer_id: i64, timeout_ms: i32, now: Timestamp) -> Self {
        Self {
            producer: Producer { id: producer_id, epoch: -1 },
            previous_id: -1,
            next_id: -1,
            last_epoch: -1,
            timeout_ms,
            state: State::Empty,
            partitions: BTreeSet::new(),
            started: -1,
            updated: now,
            version: 0,
        }
    }

    /// Whether the epoch is exhausted. The highest epoch is reserved for fencing.
    pub(super) fn is_exhausted(&self) -> bool {
        is_exhausted(self.producer.epoch)
    }

    /// Applies `InitProducerId` while no transaction is open: bumps the epoch, or calls `new_id` if the epoch is
    /// exhausted.
    ///
    /// # Errors
    ///
    /// `PRODUCER_FENCED` if the expected producer is no longer the current one.
    pub(super) fn init(
        &self,
        expected: Option<Producer>,
        timeout_ms: i32,
        now: Timestamp,
        new_id: impl FnOnce() -> Result<i64, ResponseError>,
    ) -> Result<Self, ResponseError> {
        let current = self.producer;
        let mut next = Self { state: State::Empty, timeout_ms, updated: now, ..self.clone() };
        (next.partitions, next.started, next.previous_id, next.next_id) = (BTreeSet::new(), -1, current.id, -1);
        if self.is_exhausted() && expected.is_none_or(|expected| expected.epoch == current.epoch) {
            next.producer = Producer { id: new_id()?, epoch: 0 };
            next.last_epoch = if expected.is_some() { current.epoch } else { -1 };
            return Ok(next);
        }
        match expected {
            None => (next.producer.epoch, next.last_epoch) = (current.epoch + 1, -1),
            Some(expected) if current.epoch == -1 || expected.epoch == current.epoch => {
                (next.producer.epoch, next.last_epoch) = (current.epoch + 1, current.epoch);
            }
            Some(expected) if expected.epoch == self.last_epoch => {}
            Some(_) => return Err(ResponseError::ProducerFenced),
        }
        Ok(next)
    }

    /// Whether the producer that `InitProducerId` expects (KIP-360) can be the current one.
    pub(super) fn expects(&self, expected: Producer) -> bool {
        self.producer.epoch == -1
            || expected.id == self.producer.id
            || (expected.id == self.previous_id && is_exhausted(expected.epoch))
    }

    /// Checks that a request comes from the current producer, and that partitions may be added.
    ///
    /// # Errors
    ///
    /// `INVALID_PRODUCER_ID_MAPPING`, `PRODUCER_FENCED` or `CONCURRENT_TRANSACTIONS`.
    pub(super) fn admit(&self, producer: Producer) -> Result<(), ResponseError> {
        if self.producer.id != producer.id {
            Err(ResponseError::InvalidProducerIdMapping)
        } else if self.producer.epoch != producer.epoch {
            Err(ResponseError::ProducerFenced)
        } else if self.state.is_prepared() {
            Err(ResponseError::ConcurrentTransactions)
        } else {
            Ok(())
        }
    }

    /// Returns the state with the partitions added, or `None` if the open transaction already has them all.
    pub(super) fn add(&self, partitions: &BTreeSet<NamedPartition>, version: i16, now: Timestamp) -> Option<Self> {
        if self.state == State::Ongoing && partitions.is_subset(&self.partitions) {
            return None;
        }
        let mut next = Self { state: State::Ongoing, updated: now, version, ..self.clone() };
        if self.state != State::Ongoing {
            next.started = now;
        }
        next.partitions.extend(partitions.iter().cloned());
        Some(next)
    }

    /// Applies a client's `EndTxn`.
    ///
    /// # Errors
    ///
    /// Kafka's error for the combination of state, epoch and transaction version.
    pub(super) fn end(
        &self,
        end_request: EndRequest,
        now: Timestamp,
        new_id: impl FnOnce() -> Result<i64, ResponseError>,
    ) -> Result<End, ResponseError> {
        if end_request.bumps {
            self.end_with_bump(end_request, now, new_id)
        } else {
            self.end_without_bump(end_request, now)
        }
    }

    /// Up to transaction version 1, the epoch does not change, so only the state identifies a retry.
    fn end_without_bump(&self, end_request: EndRequest, now: Timestamp) -> Result<End, ResponseError> {
        if self.producer.id != end_request.producer.id {
            return Err(ResponseError::InvalidProducerIdMapping);
        }
        if self.producer.epoch != end_request.producer.epoch {
            return Err(ResponseError::ProducerFenced);
        }
        match (self.state, end_request.commit) {
            (State::Ongoing, commit) => Ok(End::Prepared(Self {
                state: prepared(commit),
                updated: now,
                version: 0,
                next_id: -1,
                ..self.clone()
            })),
            (State::CompleteCommit, true) | (State::CompleteAbort, false) => Ok(End::Done),
            (State::PrepareCommit, true) | (State::PrepareAbort, false) => Err(ResponseError::ConcurrentTransactions),
            _ => Err(ResponseError::InvalidTxnState),
        }
    }

    /// In transaction version 2, every `EndTxn` bumps the epoch, so the epoch identifies a retry.
    fn end_with_bump(
        &self,
        end_request: EndRequest,
        now: Timestamp,
        new_id: impl FnOnce() -> Result<i64, ResponseError>,
    ) -> Result<End, ResponseError> {
        let (current, requested) = (self.producer, end_request.producer);
        let after_overflow = self.previous_id == requested.id && requested.epoch == i16::MAX - 1 && current.epoch == 0;
        let after_bump = i32::from(current.epoch) == i32::from(requested.epoch) + 1;
        let retry = after_bump || after_overflow;
        if current.id != requested.id && !after_overflow {
            return Err(ResponseError::InvalidProducerIdMapping);
        }
        let valid = match self.state {
            State::Ongoing | State::Empty => requested.epoch == current.epoch,
            State::PrepareCommit | State::PrepareAbort => after_bump,
            State::CompleteCommit | State::CompleteAbort => retry || requested.epoch == current.epoch,
        };
        if !valid {
            return Err(ResponseError::ProducerFenced);
        }
        match (self.state, end_request.commit) {
            (State::Ongoing, commit) => self.prepare(commit, now, new_id).map(End::Prepared),
            (State::CompleteCommit, true) | (State::CompleteAbort, false) if retry => Ok(End::Done),
            (State::PrepareCommit, true) | (State::PrepareAbort, false) => Err(ResponseError::ConcurrentTransactions),
            (State::Empty, false) => self.prepare(false, now, new_id).map(End::Prepared),
            (State::CompleteCommit | State::CompleteAbort, false) if !retry => {
                self.prepare(false, now, new_id).map(End::Prepared)
            }
            _ => Err(ResponseError::InvalidTxnState),
        }
    }

    /// Returns the prepared state, with its markers' epoch. A transaction without partitions starts and ends now.
    fn prepare(
        &self,
        commit: bool,
        now: Timestamp,
        new_id: impl FnOnce() -> Result<i64, ResponseError>,
    ) -> Result<Self, ResponseError> {
        let mut next = Self { state: prepared(commit), updated: now, version: 2, ..self.clone() };
        next.next_id = if self.is_exhausted() { new_id()? } else { -1 };
        if self.producer.epoch < i16::MAX {
            (next.producer.epoch, next.last_epoch) = (self.producer.epoch + 1, self.producer.epoch);
        }
        if self.state != State::Ongoing {
            next.started = now;
        }
        Ok(next)
    }

    /// Prepares an abort that the coordinator initiates, after a timeout or for a new producer. The bumped epoch fences
    /// the old producer.
    ///
    /// # Errors
    ///
    /// Fails if a new producer id is needed and cannot be allocated.
    pub(super) fn fence(
        &self,
        bumps: bool,
        now: Timestamp,
        new_id: impl FnOnce() -> Result<i64, ResponseError>,
    ) -> Result<Self, ResponseError> {
        if bumps {
            return self.prepare(false, now, new_id);
        }
        let mut next = Self { state: State::PrepareAbort, updated: now, version: 0, next_id: -1, ..self.clone() };
        (next.producer.epoch, next.last_epoch) = (self.producer.epoch.saturating_add(1), -1);
        Ok(next)
    }

    /// Returns the state after all markers of a prepared transaction are written.
    pub(super) fn complete(&self, now: Timestamp) -> Self {
        let state = if self.state == State::PrepareCommit { State::CompleteCommit } else { State::CompleteAbort };
        let mut next = Self { state, updated: now, previous_id: self.producer.id, next_id: -1, ..self.clone() };
        next.partitions.clear();
        if self.version >= 2 && self.next_id != -1 {
            next.producer = Producer { id: self.next_id, epoch: 0 };
        }
        next
    }
}

fn prepared(commit: bool) -> State {
    if commit { State::PrepareCommit } else { State::PrepareAbort }
}

fn is_exhausted(epoch: i16) -> bool {
    epoch >= i16::MAX - 1
}

#[cfg(test)]
mod tests;
