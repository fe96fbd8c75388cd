//! The metrics of a service. `collector` reads the counters for `/metrics`.

mod collector;
pub(crate) mod watermarks;

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use super::context::ServiceInfo;
use super::drops::DropReason;
use super::readiness::Readiness;

/// Upper bounds of the handler histogram in microseconds: 100 µs to 60 s.
const BUCKET_BOUNDS_MICROS: [u64; 13] = [
    100, 500, 1_000, 5_000, 10_000, 50_000, 100_000, 500_000, 1_000_000, 5_000_000, 10_000_000, 30_000_000, 60_000_000,
];

#[derive(Debug, Default)]
pub(crate) struct Metrics {
    /// The service and its readiness; unset if the service runs without a cluster.
    pub(super) service: OnceLock<(ServiceInfo, Arc<Readiness>)>,
    consumed: Series<&'static str, ConsumedTopic>,
    produced: Series<&'static str, ProducedTopic>,
    lag: Series<(&'static str, i32), Lag>,
    /// Records received, by stage.
    stages: Series<&'static str, AtomicU64>,
    /// Records dropped, by stage and reason.
    drops: Series<(&'static str, DropReason), AtomicU64>,
    /// Records that were too far ahead of the wall clock to advance a watermark, by topic.
    ahead: Series<&'static str, AtomicU64>,
    pub(crate) watermarks: watermarks::Watermarks,
    /// Commands rejected by an aggregate.
    refused: AtomicU64,
    /// Keys in state stores, by changelog and partition.
    keys: Series<(&'static str, i32), AtomicI64>,
    /// When the first record waiting in the outbox was inserted, in Unix milliseconds; 0 if the outbox is empty.
    #[cfg(feature = "outbox")]
    outbox: AtomicI64,
    rebalances: AtomicU64,
    commits_failed: AtomicU64,
    purges_failed: AtomicU64,
}

#[derive(Debug, Default)]
pub(crate) struct ConsumedTopic {
    consumed: AtomicU64,
    failed: AtomicU64,
    retried: AtomicU64,
    skipped: AtomicU64,
    ignored: AtomicU64,
    postponed: AtomicU64,
    dead: AtomicU64,
    lost: AtomicU64,
    handler: Histogram,
}

#[derive(Debug, Default)]
struct Lag {
    records: AtomicI64,
    millis: AtomicU64,
}

#[derive(Debug, Default)]
pub(crate) struct ProducedTopic {
    delivered: AtomicU64,
    failed: AtomicU64,
}

impl Metrics {
    pub(crate) fn new() -> Arc<Self> {
        Arc::default()
    }

    pub(crate) fn consumed(&self, topic: &'static str) -> Arc<ConsumedTopic> {
        self.consumed.get(topic)
    }

    pub(crate) fn produced(&self, topic: &'static str) -> Arc<ProducedTopic> {
        self.produced.get(topic)
    }

    /// The counter of the records that a stage has received.
    pub(crate) fn stage(&self, stage: &'static str) -> Arc<AtomicU64> {
        self.stages.get(stage)
    }

    pub(crate) fn rebalanced(&self) {
        self.rebalances.fetch_add(1, Relaxed);
    }

    pub(crate) fn purge_failed(&self) {
        self.purges_failed.fetch_add(1, Relaxed);
    }

    pub(crate) fn commit_failed(&self) {
        self.commits_failed.fetch_add(1, Relaxed);
    }

    /// Sets the lag of a partition. `behind` is the age of the last consumed record, if known.
    pub(crate) fn set_lag(&self, topic: &'static str, partition: i32, records: i64, behind: Option<Duration>) {
        let lag = self.lag.get((topic, partition));
        lag.records.store(records, Relaxed);
        let behind = behind.filter(|_| records > 0).unwrap_or_default();
        lag.millis.store(u64::try_from(behind.as_millis()).unwrap_or(u64::MAX), Relaxed);
    }

    /// Removes the lag series of a revoked partition.
    pub(crate) fn forget_lag(&self, topic: &'static str, partition: i32) {
        self.lag.remove(&(topic, partition));
    }

    /// The total lag of all assigned partitions; `None` until the lag of at least one partition is known.
    pub(crate) fn lag(&self) -> Option<i64> {
        self.lag.all().iter().map(|(_, lag)| lag.records.load(Relaxed)).reduce(|sum, lag| sum + lag)
    }

    /// Counts a command that an aggregate rejected.
    pub(crate) fn refused(&self) {
        self.refused.fetch_add(1, Relaxed);
    }

    /// The counter of the records that a stage has dropped for a reason.
    pub(crate) fn drops(&self, stage: &'static str, reason: DropReason) -> Arc<AtomicU64> {
        self.drops.get((stage, reason))
    }

    /// Exports a stage's late-record counter as 0 from the start, so that an alert detects its first increase.
    pub(crate) fn expect_late(&self, stage: &'static str) {
        self.drops(stage, DropReason::Late);
    }

    /// The counter of records ahead of the wall clock. It is exported as 0, so that alerts see its first increase.
    pub(crate) fn ahead(&self, topic: &'static str) -> Arc<AtomicU64> {
        self.ahead.get(topic)
    }

    /// Sets the number of keys in a store partition. `None` removes the series.
    pub(crate) fn set_keys(&self, changelog: &'static str, partition: i32, keys: Option<usize>) {
        match keys {
            Some(keys) => {
                let keys = i64::try_from(keys).unwrap_or(i64::MAX);
                self.keys.get((changelog, partition)).store(keys, Relaxed);
            }
            None => self.keys.remove(&(changelog, partition)),
        }
    }

    /// Sets the insertion time of the first record in the outbox, in Unix milliseconds; `None` if the outbox is empty.
    #[cfg(feature = "outbox")]
    pub(crate) fn set_outbox(&self, since: Option<i64>) {
        self.outbox.store(since.unwrap_or_default(), Relaxed);
    }
}

impl ConsumedTopic {
    /// Counts processed records, whose offsets may be committed.
    pub(crate) fn done(&self, records: u64) {
        self.consumed.fetch_add(records, Relaxed);
    }

    pub(crate) fn failed(&self) {
        self.failed.fetch_add(1, Relaxed);
    }

    pub(crate) fn retried(&self) {
        self.retried.fetch_add(1, Relaxed);
    }

    pub(crate) fn retries(&self) -> u64 {
        self.retried.load(Relaxed)
    }

    pub(crate) fn skipped(&self) {
        self.skipped.fetch_add(1, Relaxed);
    }

    /// Counts records of undeclared types.
    pub(crate) fn ignored(&self, records: u64) {
        self.ignored.fetch_add(records, Relaxed);
    }

    pub(crate) fn has_skipped(&self) -> bool {
        self.skipped.load(Relaxed) > 0
    }

    pub(crate) fn postponed(&self) {
        self.postponed.fetch_add(1, Relaxed);
    }

    pub(crate) fn dead(&self) {
        self.dead.fetch_add(1, Relaxed);
    }

    /// Counts offsets that were deleted before they were read.
    pub(crate) fn lost(&self, offsets: u64) {
        self.lost.fetch_add(offsets, Relaxed);
    }

    /// Records the total duration of a number of attempts.
    pub(crate) fn took(&self, attempts: u32, time: Duration) {
        self.handler.observe(attempts, time);
    }
}

impl ProducedTopic {
    pub(crate) fn delivered(&self, records: u64) {
        self.delivered.fetch_add(records, Relaxed);
    }

    pub(crate) fn failed(&self) {
        self.failed.fetch_add(1, Relaxed);
    }
}

/// Series by label. The lock is needed only to look up a series, not to update it.
#[derive(Debug)]
struct Series<L, T>(Mutex<BTreeMap<L, Arc<T>>>);

impl<L, T> Default for Series<L, T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<L: Ord + Copy, T: Default> Series<L, T> {
    fn get(&self, label: L) -> Arc<T> {
        Arc::clone(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(label).or_default())
    }

    fn remove(&self, label: &L) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(label);
    }

    fn all(&self) -> Vec<(L, Arc<T>)> {
        let series = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        series.iter().map(|(label, series)| (*label, Arc::clone(series))).collect()
    }
}

#[derive(Debug, Default)]
struct Histogram {
    /// One bucket per bound, and a last one for `+Inf`.
    buckets: [AtomicU64; BUCKET_BOUNDS_MICROS.len() + 1],
    sum_micros: AtomicU64,
}

impl Histogram {
    fn observe(&self, attempts: u32, time: Duration) {
        let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        let each = micros / u64::from(attempts.max(1));
        let bucket = BUCKET_BOUNDS_MICROS.partition_point(|bound| *bound < each);
        if let Some(count) = self.buckets.get(bucket) {
            count.fetch_add(attempts.into(), Relaxed);
        }
        self.sum_micros.fetch_add(micros, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_prometheus_text() {
        let metrics = Metrics::new();
        metrics.consumed("orders").done(1);
        metrics.consumed("orders").took(1, Duration::from_millis(3));
        metrics.produced("payments").delivered(1);
        metrics.set_lag("orders", 2, 17, Some(Duration::from_millis(2500)));
        metrics.set_lag("orders", 3, 0, None);
        let text = metrics.text();
        for line in [
            "# TYPE topology_records_consumed_total counter",
            "topology_records_consumed_total{topic=\"orders\"} 1",
            "topology_records_produced_total{topic=\"payments\"} 1",
            "topology_handler_seconds_bucket{topic=\"orders\",le=\"0.001\"} 0",
            "topology_handler_seconds_bucket{topic=\"orders\",le=\"0.005\"} 1",
            "topology_handler_seconds_bucket{topic=\"orders\",le=\"+Inf\"} 1",
            "topology_handler_seconds_sum{topic=\"orders\"} 0.003",
            "topology_handler_seconds_count{topic=\"orders\"} 1",
            "topology_consumer_lag{topic=\"orders\",partition=\"2\"} 17",
            "topology_consumer_lag_seconds{topic=\"orders\",partition=\"2\"} 2.5",
            "topology_consumer_lag_seconds{topic=\"orders\",partition=\"3\"} 0",
            "topology_rebalances_total 0",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is missing in\n{text}");
        }
        metrics.forget_lag("orders", 2);
        assert!(!metrics.text().contains("partition=\"2\""));
    }
}
