//! The producer state of a partition, for idempotence, fencing and the last stable offset.
//!
//! Like Kafka's `ProducerStateManager`, it tracks the epoch, the last five batches and the open transaction of each
//! producer id. It also indexes the aborted transactions. The state is derived only from the log, which passes it every
//! batch header on append and again during recovery. It does not depend on the transaction coordinator.

use std::collections::{BTreeMap, HashMap, VecDeque};

use kafka_protocol::error::ResponseError;

use crate::protocol::Timestamp;
use crate::protocol::records::Header;

/// The number of recent batches to retain for each producer, which is the most that a client has in flight.
const RETAINED_BATCHES: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Marker {
    pub(crate) commit: bool,
    pub(crate) coordinator_epoch: i32,
}

/// The result of checking the sequence numbers of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    /// The batch is next in sequence.
    Append,
    /// The batch is a retry, and is already in the log with this offset and timestamp.
    Duplicate { first_offset: i64, timestamp: Timestamp },
}

/// An aborted transaction. `read_committed` consumers skip the producer's records in this offset range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AbortedTxn {
    pub(crate) producer_id: i64,
    pub(crate) first_offset: i64,
    /// The offset of the marker.
    pub(crate) last_offset: i64,
}

/// The metadata of a recent batch, for detecting duplicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Batch {
    first_sequence: i32,
    last_sequence: i32,
    first_offset: i64,
    timestamp: Timestamp,
}

/// The state of one producer in this partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Producer {
    pub(crate) epoch: i16,
    /// −1 until the first marker is written.
    pub(crate) coordinator_epoch: i32,
    pub(crate) last_timestamp: Timestamp,
    /// The first offset of the producer's open transaction.
    pub(crate) open: Option<i64>,
    /// The recent batches of the current epoch, oldest first.
    batches: VecDeque<Batch>,
}

impl Producer {
    fn new(epoch: i16) -> Self {
        Self { epoch, coordinator_epoch: -1, last_timestamp: -1, open: None, batches: VecDeque::new() }
    }

    /// Returns the sequence number of the last record, or −1 if there is none in this epoch.
    pub(crate) fn last_sequence(&self) -> i32 {
        self.batches.back().map_or(-1, |batch| batch.last_sequence)
    }

    /// Returns the base offset of the last batch in this epoch.
    pub(crate) fn last_batch_offset(&self) -> Option<i64> {
        self.batches.back().map(|batch| batch.first_offset)
    }

    fn set_epoch(&mut self, epoch: i16) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches.clear();
        }
    }

    fn check(&self, header: &Header) -> Result<(), ResponseError> {
        if header.producer_epoch < self.epoch {
            return Err(ResponseError::InvalidProducerEpoch);
        }
        let expected = if header.producer_epoch > self.epoch { 0 } else { next_sequence(self.last_sequence()) };
        if header.base_sequence == expected { Ok(()) } else { Err(ResponseError::OutOfOrderSequenceNumber) }
    }
}

/// The state of all producers of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Producers {
    by_id: HashMap<i64, Producer>,
    /// Maps the first offset of each open transaction to its producer id.
    open: BTreeMap<i64, i64>,
    /// Sorted by the offset of the abort marker.
    aborted: Vec<AbortedTxn>,
    /// The log start offset.
    start: i64,
}

impl Producers {
    /// Checks whether a client's batch may be appended. An unknown producer may start with any sequence number, because
    /// its earlier batches may have been deleted.
    ///
    /// # Errors
    ///
    /// `INVALID_PRODUCER_EPOCH` for a fenced producer, `OUT_OF_ORDER_SEQUENCE_NUMBER` for a gap, and
    /// `INVALID_TXN_STATE` for a non-transactional batch while the producer has an open transaction.
    pub(crate) fn check(&self, header: &Header, _now: Timestamp) -> Result<Check, ResponseError> {
        if header.producer_id < 0 {
            return Ok(Check::Append);
        }
        let Some(producer) = self.by_id.get(&header.producer_id) else { return Ok(Check::Append) };
        if producer.epoch == header.producer_epoch {
            let range = (header.base_sequence, header.last_sequence());
            let same = |batch: &&Batch| (batch.first_sequence, batch.last_sequence) == range;
            if let Some(batch) = producer.batches.iter().find(same) {
                return Ok(Check::Duplicate { first_offset: batch.first_offset, timestamp: batch.timestamp });
            }
        }
        producer.check(header)?;
        if producer.open.is_some() && !header.is_transactional() {
            return Err(ResponseError::InvalidTxnState);
        }
        Ok(Check::Append)
    }

    /// Checks whether a coordinator may append a batch for a producer. Such a batch has an epoch but no sequence
    /// number.
    ///
    /// # Errors
    ///
    /// `INVALID_PRODUCER_EPOCH` for a fenced producer.
    pub(crate) fn check_epoch(&self, producer_id: i64, epoch: i16) -> Result<(), ResponseError> {
        let fenced = self.by_id.get(&producer_id).is_some_and(|producer| epoch < producer.epoch);
        if fenced { Err(ResponseError::InvalidProducerEpoch) } else { Ok(()) }
    }

    /// Checks whether a transaction marker may be appended. Since transaction version 2 (KIP-890), a marker must have a
    /// higher epoch than the transaction's batches, unless the marker is a retry.
    ///
    /// # Errors
    ///
    /// `INVALID_PRODUCER_EPOCH` for a late marker, and `TRANSACTION_COORDINATOR_FENCED` for a marker from an earlier
    /// coordinator.
    pub(crate) fn check_marker(
        &self,
        producer_id: i64,
        epoch: i16,
        coordinator_epoch: i32,
        transaction_version: i16,
    ) -> Result<(), ResponseError> {
        let Some(producer) = self.by_id.get(&producer_id) else { return Ok(()) };
        let lacks_epoch_bump = transaction_version >= 2 && epoch == producer.epoch && producer.open.is_some();
        if epoch < producer.epoch || lacks_epoch_bump {
            return Err(ResponseError::InvalidProducerEpoch);
        }
        if producer.coordinator_epoch > coordinator_epoch {
            return Err(ResponseError::TransactionCoordinatorFenced);
        }
        Ok(())
    }

    /// Updates the state for a batch that was appended at `first_offset`. A control batch whose marker was removed by
    /// compaction is ignored.
    pub(crate) fn observe(&mut self, header: &Header, marker: Option<Marker>, first_offset: i64, _now: Timestamp) {
        if header.producer_id < 0 || (header.is_control() && marker.is_none()) {
            return;
        }
        let new = || Producer::new(header.producer_epoch);
        let producer = self.by_id.entry(header.producer_id).or_insert_with(new);
        producer.set_epoch(header.producer_epoch);
        producer.last_timestamp = header.max_timestamp;
        if let Some(marker) = marker {
            producer.coordinator_epoch = marker.coordinator_epoch;
            let Some(first_offset) = producer.open.take() else { return };
            self.open.remove(&first_offset);
            if !marker.commit {
                let (producer_id, last_offset) = (header.producer_id, header.last_offset());
                self.aborted.push(AbortedTxn { producer_id, first_offset, last_offset });
            }
            return;
        }
        let (first_sequence, timestamp) = (header.base_sequence, header.max_timestamp);
        let last_sequence = if first_sequence < 0 { -1 } else { header.last_sequence() };
        producer.batches.push_back(Batch { first_sequence, last_sequence, first_offset, timestamp });
        if producer.batches.len() > RETAINED_BATCHES {
            producer.batches.pop_front();
        }
        if header.is_transactional() && producer.open.is_none() {
            producer.open = Some(first_offset);
            self.open.insert(first_offset, header.producer_id);
        }
    }

    /// Returns the first unstable offset: the start of the oldest open transaction, but at least the log start offset.
    pub(crate) fn first_open_offset(&self) -> Option<i64> {
        self.open.keys().next().map(|offset| (*offset).max(self.start))
    }

    /// Returns the aborted transactions that overlap the offsets `from..to`, sorted by the offset of their markers.
    pub(crate) fn aborted(&self, from: i64, to: i64) -> Vec<AbortedTxn> {
        let first = self.aborted.partition_point(|aborted| aborted.last_offset < from);
        self.aborted[first..].iter().filter(|aborted| aborted.first_offset < to).copied().collect()
    }

    /// Drops the aborted transactions before a new log start offset. Producers stay, so that their sequences continue.
    pub(crate) fn trim(&mut self, start_offset: i64) {
        self.start = self.start.max(start_offset);
        let deleted = self.aborted.partition_point(|aborted| aborted.last_offset < start_offset);
        self.aborted.drain(..deleted);
    }

    /// Removes the producers that have been inactive for `after` milliseconds (`producer.id.expiration.ms`) and have no
    /// open transaction.
    pub(crate) fn expire(&mut self, now: Timestamp, after: i64) {
        self.by_id.retain(|_, producer| producer.open.is_some() || now - producer.last_timestamp < after);
    }

    pub(crate) fn get(&self, producer_id: i64) -> Option<&Producer> {
        self.by_id.get(&producer_id)
    }

    /// Iterates over all producers in arbitrary order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (i64, &Producer)> {
        self.by_id.iter().map(|(id, producer)| (*id, producer))
    }
}

/// Sequences wrap from 2³¹−1 to 0.
fn next_sequence(sequence: i32) -> i32 {
    sequence.checked_add(1).unwrap_or(0)
}

#[cfg(test)]
mod tests;
