//! Prevents records from producers with a fast clock from advancing a watermark.
//!
//! Such a record is processed in offset order, and has no effect on event time. A partition with only such records
//! would then never emit a result. So once the wall clock has passed the time of the first record in a run, the
//! following records advance event time, corrected by the largest skew in that run.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::UNKNOWN;
use super::plan::Plan;
use crate::record::time;
use crate::service::metrics::Metrics;

/// Checks the event times of one partition.
#[derive(Debug)]
pub(super) struct SkewGuard {
    topic: &'static str,
    partition: i32,
    /// `max_clock_skew` in milliseconds.
    limit: i64,
    /// A recent reading of the wall clock.
    now: i64,
    /// Whether a record that is ahead gets the time of the wall clock. A stream that only looks up tables needs some
    /// time for its lookups, until its first record within the limit provides one.
    pub(super) needs_time: bool,
    /// The current run of consecutive records that were ahead.
    run: Option<Run>,
    /// How many records of the topic were ahead of the wall clock.
    count: Arc<AtomicU64>,
}

#[derive(Clone, Copy, Debug)]
struct Run {
    /// The event time of its first record.
    first: i64,
    /// The largest lead of its records over the wall clock, in milliseconds.
    lead: i64,
}

impl SkewGuard {
    pub(super) fn new((plan, input): (&Plan, usize), partition: i32, limit: i64, metrics: &Metrics) -> Self {
        let (input, is_merged) = (&plan.inputs[input], plan.needs_snapshots());
        let (topic, needs_time) = (input.schemas.topic, is_merged && !input.has_clock && !input.feeds_table);
        Self { topic, partition, limit, now: 0, needs_time, run: None, count: metrics.ahead(topic) }
    }

    /// The time to which a record advances event time, or `UNKNOWN` if it has no effect. `written_by` is an earlier
    /// wall-clock time at which the record already existed, if known.
    #[inline]
    pub(super) fn admit(&mut self, time: i64, written_by: Option<i64>) -> i64 {
        if written_by.is_none() && time > self.now.saturating_add(self.limit) {
            self.now = time::now();
        }
        let now = written_by.unwrap_or(self.now);
        if time > now.saturating_add(self.limit) {
            return self.ahead(time, now);
        }
        (self.needs_time, self.run) = (false, None);
        time
    }

    #[cold]
    fn ahead(&mut self, time: i64, now: i64) -> i64 {
        let lead = time.saturating_sub(now);
        if self.count.fetch_add(1, Ordering::Relaxed) == 0 {
            let [lead, limit] = [lead, self.limit].map(|length| Duration::from_millis(length.unsigned_abs()));
            tracing::warn!(
                topic = self.topic,
                partition = self.partition,
                "a record is {lead:?} ahead of this machine's clock, and `max_clock_skew` is {limit:?}. It is processed, but does \
                 not advance the watermark; `topology_records_ahead_total` counts all such records. Check the clocks of the \
                 producer and of this machine, or raise `max_clock_skew` if times in the future are intended"
            );
        }
        let run = self.run.get_or_insert(Run { first: time, lead });
        run.lead = run.lead.max(lead);
        if self.needs_time {
            now
        } else if run.first <= now {
            time - run.lead
        } else {
            UNKNOWN
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times that a guard with a limit of 10 admits for these pairs of event time and write time.
    fn admitted<const N: usize>(records: [(i64, i64); N], needs_time: bool) -> [i64; N] {
        let count = Arc::default();
        let mut guard = SkewGuard { topic: "t", partition: 0, limit: 10, now: 0, needs_time, run: None, count };
        records.map(|(time, now)| guard.admit(time, Some(now)))
    }

    #[test]
    fn a_record_beyond_the_limit_advances_nothing() {
        let records = [(100, 100), (111, 101), (113, 102), (103, 103), (900, 500), (501, 501)];
        assert_eq!(admitted(records, false), [100, 111, UNKNOWN, 103, UNKNOWN, 501]);
    }

    #[test]
    fn a_partition_with_only_a_fast_clock_follows_the_wall_clock() {
        let records = [(200, 100), (250, 150), (300, 200), (349, 251)];
        assert_eq!(admitted(records, false), [UNKNOWN, UNKNOWN, 200, 249]);
    }

    #[test]
    fn a_wall_clock_that_jumps_back_advances_nothing() {
        assert_eq!(admitted([(1000, 1000), (1001, 401), (1002, 402)], false), [1000, UNKNOWN, UNKNOWN]);
    }

    #[test]
    fn a_lookup_gets_the_wall_clock_unless_an_earlier_record_gives_it_a_time() {
        assert_eq!(admitted([(200, 100), (101, 101), (202, 102)], true), [100, 101, UNKNOWN]);
    }
}
