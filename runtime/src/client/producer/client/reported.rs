//! Sums up the consecutive delivery reports of a partition, so that shared state is updated once for each batch.

use std::mem::take;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use super::Callbacks;
use crate::client::producer::gate::PartitionId;
use crate::client::producer::progress::TransactionProgress;
use crate::librdkafka::Report;

pub(super) struct ReportedRange<'a> {
    callbacks: &'a Callbacks,
    partition: PartitionId,
    records: usize,
    value_bytes: usize,
    /// How many of the records were written, and the offset after the last of them.
    written: u64,
    end: i64,
}

impl<'a> ReportedRange<'a> {
    pub(super) fn new(callbacks: &'a Callbacks) -> Self {
        Self { callbacks, partition: (0, 0), records: 0, value_bytes: 0, written: 0, end: 0 }
    }

    /// `offset` is `None` if the record has failed.
    #[inline]
    pub(super) fn add(&mut self, report: Report<'_>, offset: Option<i64>) {
        if (report.topic, report.partition()) != self.partition {
            self.publish();
            self.partition = (report.topic, report.partition());
        }
        self.records += 1;
        self.value_bytes += report.value_len();
        if let Some(offset) = offset {
            // A record that was reported as a duplicate after a retry has no offset.
            self.end = self.end.max(offset + 1);
            self.written += 1;
        }
    }

    fn publish(&mut self) {
        let Callbacks { state, pipeline, progress, .. } = self.callbacks;
        let written = take(&mut self.written);
        if written > 0 {
            state.count_delivered(self.partition.0, written);
            let mut ends = state.ends.lock().unwrap_or_else(PoisonError::into_inner);
            let end = ends.entry(self.partition).or_default();
            *end = take(&mut self.end).max(*end);
            if let Some(longer) = progress.as_ref().and_then(TransactionProgress::acknowledge)
                && let Some(timeout) = &state.extended_timeout_ms
            {
                timeout.fetch_max(longer, Ordering::Relaxed);
            }
        }
        let (records, value_bytes) = (take(&mut self.records), take(&mut self.value_bytes));
        if records == 0 {
            return;
        }
        self.callbacks.ack_watch().settle(self.partition, records, written);
        if let Some(pipeline) = pipeline {
            let mut gate = pipeline.gate();
            if written > 0 {
                gate.acknowledge(self.partition);
            }
            gate.settle(self.partition, records, value_bytes);
        }
    }
}

impl Drop for ReportedRange<'_> {
    fn drop(&mut self) {
        self.publish();
    }
}
