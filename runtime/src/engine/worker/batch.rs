//! A batch of consecutively processed records that waits for the acknowledgement of its output.

use std::sync::Arc;
use std::time::Instant;

use super::retained::RetainedInput;
use crate::client::producer::AckTracker;
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::Records;
use crate::engine::raw::RawRecord;

/// Processed records that are committed together.
pub(super) struct PendingBatch {
    pub(super) records: Arc<Records>,
    pub(super) retained: Option<RetainedInput>,
    pub(super) acks: AckTracker,
    pub(super) count: usize,
    /// How many records the batch counts as towards the in-flight limit.
    pub(super) weight: usize,
    /// The number of records of each input.
    pub(super) counts: Vec<u64>,
    /// For each input, the offset after its last record.
    pub(super) ends: Vec<Option<i64>>,
    /// For each input, whether a record has moved that offset.
    pub(super) has_moved: Vec<bool>,
    /// The indexes of the batch's records, if a batch handler processed them in one call. Their output cannot be
    /// attributed to one record.
    pub(super) batch_indexes: Vec<usize>,
    pub(super) started: Instant,
    /// When the batch was submitted.
    pub(super) sent: Instant,
}

impl PendingBatch {
    /// Creates an empty batch for this many inputs.
    pub(super) fn new(records: Arc<Records>, acks: AckTracker, topics: usize) -> Self {
        let started = Instant::now();
        Self {
            records,
            retained: None,
            acks,
            count: 0,
            weight: 0,
            counts: vec![0; topics],
            ends: vec![None; topics],
            has_moved: vec![false; topics],
            batch_indexes: Vec::new(),
            started,
            sent: started,
        }
    }

    #[expect(clippy::inline_always, reason = "the caller has just examined the same record")]
    #[inline(always)]
    pub(super) fn add(&mut self, raw: &RawRecord<'_>) {
        self.count += 1;
        self.counts[raw.input] += u64::from(raw.is_record());
        self.has_moved[raw.input] |= raw.is_in_order() && raw.next_offset() > raw.offset;
        self.ends[raw.input] = Some(raw.resume());
    }

    /// The inputs that have records in the batch, each with the offset after its last record.
    pub(super) fn ends(&self) -> impl Iterator<Item = (usize, i64)> {
        self.ends.iter().enumerate().filter_map(|(input, end)| Some((input, (*end)?)))
    }

    /// Marks the batch's records as complete.
    pub(super) fn advance(&self, partition_states: &[Arc<PartitionState>]) {
        self.ends().for_each(|(input, end)| partition_states[input].complete_batch(end));
    }
}
