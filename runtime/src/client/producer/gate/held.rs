//! Records that wait at the gate, in portions of one batch.

use std::collections::VecDeque;
use std::time::Instant;

use rdkafka::error::RDKafkaErrorCode;

use crate::client::producer::buffer::RecordBuffer;
use crate::client::producer::delivery::Ticket;
use crate::librdkafka::{Compaction, Outgoing, Receipt};
use crate::record::time;

/// Consecutive records of one partition.
pub(crate) struct HeldBatch {
    records: RecordBuffer,
    /// The receipts of the last records. Earlier records have been split off.
    receipts: VecDeque<Receipt<Ticket>>,
    /// The sum of their [`batch_share`].
    pub(super) size: usize,
    /// When the first record arrived.
    pub(super) since: Instant,
    /// The error with which the records fail instead of being sent.
    pub(crate) failure: Option<RDKafkaErrorCode>,
}

/// How much of `batch.size` a record uses up. The minimum stands for librdkafka's limit of 10,000 records in 1 MB.
#[inline]
pub(crate) fn batch_share(record: &Outgoing<'_>) -> usize {
    (record.bytes() + 16).max(100)
}

impl HeldBatch {
    pub(super) fn new(since: Instant) -> Self {
        Self { records: RecordBuffer::default(), receipts: VecDeque::new(), size: 0, since, failure: None }
    }

    pub(crate) fn len(&self) -> usize {
        self.receipts.len()
    }

    pub(super) fn push(&mut self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) {
        let timestamp = Some(record.timestamp.unwrap_or_else(time::now));
        self.records.push(0, &Outgoing { timestamp, earlier: Compaction::Keep, ..*record });
        self.receipts.push_back(receipt);
        self.size += batch_share(record);
    }

    pub(super) fn split_first(&mut self) -> Self {
        let mut first = Self::new(self.since);
        self.take(1, |record, receipt| first.push(record, receipt));
        first
    }

    /// Removes the first `count` records, and passes each to `taken`.
    pub(crate) fn take(&mut self, count: usize, mut taken: impl FnMut(&Outgoing<'_>, Receipt<Ticket>)) {
        let start = self.records.len() - self.receipts.len();
        let mut headers = Vec::new();
        for (receipt, index) in self.receipts.drain(..count).zip(start..) {
            taken(&self.records.get(index, &mut headers), receipt);
        }
    }
}
