//! Records that were handled one after the other, and wait for what they have sent.

use std::sync::Arc;
use std::time::Instant;

use crate::client::producer::AckTracker;
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::Records;
use crate::engine::raw::RawRecord;

/// Such records. They are committed together.
pub(super) struct PendingBatch {
    pub(super) records: Arc<Records>,
    pub(super) acks: AckTracker,
    /// How many records it has.
    pub(super) count: usize,
    /// For how many it counts among those in flight.
    pub(super) weight: usize,
    /// How many records it has of each topic that is read together.
    pub(super) counts: Vec<u64>,
    /// For each topic that is read together the offset behind its last record.
    pub(super) ends: Vec<Option<i64>>,
    /// For each, whether a record has moved that offset.
    pub(super) has_moved: Vec<bool>,
    /// The places of its records, if they were handled by one call: then nobody knows which of them has sent what.
    pub(super) together: Vec<usize>,
    pub(super) began: Instant,
    /// When it began to wait for its acknowledgements.
    pub(super) sent: Instant,
}

impl PendingBatch {
    /// One without records, of so many topics.
    pub(super) fn new(records: Arc<Records>, acks: AckTracker, topics: usize) -> Self {
        let began = Instant::now();
        Self {
            records,
            acks,
            count: 0,
            weight: 0,
            counts: vec![0; topics],
            ends: vec![None; topics],
            has_moved: vec![false; topics],
            together: Vec::new(),
            began,
            sent: began,
        }
    }

    /// Adds the next record.
    pub(super) fn add(&mut self, raw: &RawRecord<'_>) {
        self.count += 1;
        self.counts[raw.input] += u64::from(raw.is_record());
        self.has_moved[raw.input] |= raw.is_in_order();
        self.ends[raw.input] = Some(raw.resume());
    }

    /// The topics that it has records of, each with the offset behind the last one.
    pub(super) fn ends(&self) -> impl Iterator<Item = (usize, i64)> {
        self.ends.iter().enumerate().filter_map(|(input, end)| Some((input, (*end)?)))
    }

    /// Its records are done with.
    pub(super) fn advance(&self, partition_states: &[Arc<PartitionState>]) {
        self.ends().for_each(|(input, end)| partition_states[input].advance_to(end));
    }
}
