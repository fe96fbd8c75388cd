//! Counts the records that a flow drops, and logs the first drop for each stage and reason.
//!
//! A flow reports a drop to its [`Output`](crate::Output), which counts it only if the record succeeds. Other code calls
//! [`Metrics::dropped`].

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use super::metrics::Metrics;

/// Why a stage has dropped a record or a row, or could not give it a complete result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum DropReason {
    /// All windows of the record, or its join window, had closed.
    Late,
    /// Some of the windows of the record had closed.
    PartlyLate,
    /// Some records or row versions that could have joined with the record had already expired.
    ExpiredPartner,
    /// The record may be a duplicate, because some earlier keys had already expired from `dedupe`.
    ExpiredKey,
    /// A row version was discarded, because it had been replaced before the start of its table's history.
    ExpiredRow,
    /// A versioned table stored a row although a later tombstone, which has expired, may have deleted the key.
    ExpiredTombstone,
    /// A global table ignored a row, because another partition has a later row with the same key.
    OutdatedRow,
    /// A deleted key of a global table still has a row in a different partition from its tombstone.
    UndeletedRow,
    /// A global table cannot decode the record.
    UnreadableRow,
    /// A sum or a count of rows does not fit its type.
    OutOfRange,
    /// The new key of the record is null.
    NullKey,
    /// An inner join dropped a record whose foreign key is null.
    NullJoinKey,
    /// The stage cannot apply a deletion.
    Tombstone,
}

impl DropReason {
    /// The value of the label `reason`.
    pub(crate) fn label(self) -> &'static str {
        self.describe().0
    }

    /// The label, and the log message.
    fn describe(self) -> (&'static str, &'static str) {
        match self {
            Self::Late => (
                "late",
                "dropped a late record: its event time is behind the watermark by more than the stage waits; raise `grace` if the \
                 source is out of order",
            ),
            Self::PartlyLate => (
                "partly_late",
                "a record is behind the watermark by more than `grace`, so windows that have closed may lack it; raise `grace`",
            ),
            Self::ExpiredPartner => (
                "expired_partner",
                "a record is so far out of order that its join partners may have expired; raise `grace` of a stream-stream join, or \
                 `history` of a versioned table",
            ),
            Self::ExpiredKey => (
                "expired_key",
                "forwarded a record that may be a duplicate, because it is behind the watermark by more than the time of `dedupe`; \
                 raise that time",
            ),
            Self::ExpiredRow => (
                "expired_row",
                "discarded a version of a row that was replaced before the history of its table begins; raise `history`",
            ),
            Self::ExpiredTombstone => (
                "expired_tombstone",
                "stored a row that is older than the history of its table, which no longer knows whether a later tombstone has deleted \
                 its key; raise `history`",
            ),
            Self::OutdatedRow => (
                "outdated_row",
                "ignored a row of a global table, because another partition has a row of its key with a later timestamp; write the row \
                 again with a current timestamp",
            ),
            Self::UndeletedRow => (
                "undeleted_row",
                "a deleted key of a global table still has a row in another partition, which returns at a restart once compaction has \
                 removed the tombstone; write a tombstone to that partition too, with `topology topic produce TOPIC --key KEY \
                 --partition NUMBER --tombstone`",
            ),
            Self::UnreadableRow => (
                "unreadable_row",
                "a global table lacks a record that it cannot decode; write the row again with a compatible schema",
            ),
            Self::OutOfRange => {
                ("out_of_range", "withheld a result whose sum or count does not fit its type; give it a wider type")
            }
            Self::NullKey => {
                ("null_key", "dropped a record whose new key is null; `filter` such records if that is intended")
            }
            Self::NullJoinKey => (
                "null_join_key",
                "an inner join dropped a record whose `on` is null; write `kind: left` to keep such records, or `filter` them",
            ),
            Self::Tombstone => {
                ("tombstone", "dropped a deletion, which only a table, a `process` or a compacted topic can apply")
            }
        }
    }
}

/// The metric series of one stage and reason. A task caches it, so that further drops take no lock.
#[derive(Debug)]
pub(crate) struct DropCounter {
    pub(crate) stage: &'static str,
    pub(crate) reason: DropReason,
    count: Arc<AtomicU64>,
}

impl DropCounter {
    pub(crate) fn new(metrics: &Metrics, stage: &'static str, reason: DropReason) -> Self {
        Self { stage, reason, count: metrics.drops(stage, reason) }
    }

    /// Counts a record with this event time. The first drop of each stage and reason is logged.
    pub(crate) fn add(&self, time: i64) {
        if self.count.fetch_add(1, Relaxed) == 0 {
            let (stage, (reason, message)) = (self.stage, self.reason.describe());
            tracing::warn!(stage, reason, time, "{message}. `topology_records_dropped_total` counts all of them");
        }
    }
}

impl Metrics {
    /// Counts a dropped record immediately. If the record has reached no stage, pass its topic as `stage`.
    pub(crate) fn dropped(&self, stage: &'static str, reason: DropReason, time: i64) {
        DropCounter::new(self, stage, reason).add(time);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_records_are_in_both_families_and_skipped_records_are_drops() {
        let metrics = Metrics::new();
        metrics.expect_late("hours");
        metrics.dropped("minutes", DropReason::Late, 5);
        (0..2).for_each(|time| metrics.dropped("minutes", DropReason::Tombstone, time));
        metrics.consumed("orders").skipped();
        metrics.consumed("payments").done(1);
        let text = metrics.text();
        let lines = text.lines().filter_map(|line| line.strip_prefix("topology_records_"));
        let lines: Vec<_> = lines.filter(|line| line.starts_with("late") || line.starts_with("dropped")).collect();
        let expected = [
            r#"late_total{stage="hours"} 0"#,
            r#"late_total{stage="minutes"} 1"#,
            r#"dropped_total{stage="hours",reason="late"} 0"#,
            r#"dropped_total{stage="minutes",reason="late"} 1"#,
            r#"dropped_total{stage="minutes",reason="tombstone"} 2"#,
            r#"dropped_total{stage="orders",reason="skipped"} 1"#,
        ];
        assert_eq!(lines, expected);
    }
}
