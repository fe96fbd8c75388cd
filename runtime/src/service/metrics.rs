//! Collects the metrics of a service and encodes them in the Prometheus text format for `/metrics`.

pub(crate) mod watermarks;

use std::collections::BTreeMap;
use std::fmt;
use std::fmt::Write as _;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

#[cfg(feature = "outbox")]
use std::time::UNIX_EPOCH;

/// Upper bounds of the handler histogram in microseconds: 100 µs to 60 s.
const BUCKET_BOUNDS_MICROS: [u64; 13] = [
    100, 500, 1_000, 5_000, 10_000, 50_000, 100_000, 500_000, 1_000_000, 5_000_000, 10_000_000, 30_000_000, 60_000_000,
];

/// One of a topic's counters.
type Counter = fn(&ConsumedTopic) -> &AtomicU64;

/// All series of a service.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    consumed: Series<&'static str, ConsumedTopic>,
    produced: Series<&'static str, ProducedTopic>,
    lag: Series<(&'static str, i32), Lag>,
    /// Records received, by stage.
    stages: Series<&'static str, AtomicU64>,
    /// Late records dropped, by stage.
    late: Series<&'static str, AtomicU64>,
    /// The watermarks of the tasks that this instance runs.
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

/// The counters of a consumed topic.
#[derive(Debug, Default)]
pub(crate) struct ConsumedTopic {
    consumed: AtomicU64,
    failed: AtomicU64,
    retried: AtomicU64,
    skipped: AtomicU64,
    postponed: AtomicU64,
    dead: AtomicU64,
    lost: AtomicU64,
    handler: Histogram,
}

/// The consumer lag of a partition.
#[derive(Debug, Default)]
struct Lag {
    records: AtomicI64,
    millis: AtomicU64,
}

/// The counters of an output topic.
#[derive(Debug, Default)]
pub(crate) struct ProducedTopic {
    delivered: AtomicU64,
    failed: AtomicU64,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self::default()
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

    /// The total lag of all assigned partitions; `None` until the lag of one is known.
    pub(crate) fn lag(&self) -> Option<i64> {
        self.lag.all().iter().map(|(_, lag)| lag.records.load(Relaxed)).reduce(|sum, lag| sum + lag)
    }

    /// Counts a command that an aggregate rejected.
    pub(crate) fn refused(&self) {
        self.refused.fetch_add(1, Relaxed);
    }

    /// Counts a late record that a stage dropped. Returns whether it was the first.
    pub(crate) fn late(&self, stage: &'static str) -> bool {
        self.late.get(stage).fetch_add(1, Relaxed) == 0
    }

    /// Exposes the late-record counter of a stage before its first record, so that an alert sees it rise.
    pub(crate) fn expect_late(&self, stage: &'static str) {
        self.late.get(stage);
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

    /// The response body of `/metrics`.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        // Writing to a String cannot fail.
        self.write(&mut text).ok();
        text
    }

    fn write(&self, out: &mut String) -> fmt::Result {
        let consumed = self.consumed.all();
        let counters: [(&str, &str, Counter); 7] = [
            ("topology_records_consumed_total", "Records processed, including skipped records.", |t| &t.consumed),
            (
                "topology_records_failed_total",
                "Failed processing attempts, including poison records and failed output writes.",
                |t| &t.failed,
            ),
            ("topology_records_retried_total", "Processing attempts after the first.", |t| &t.retried),
            ("topology_records_skipped_total", "Records skipped by `on_error: then: skip`.", |t| &t.skipped),
            ("topology_records_postponed_total", "Records sent to a retry topic.", |t| &t.postponed),
            ("topology_records_dead_total", "Records written to the dead-letter queue (DLQ).", |t| &t.dead),
            ("topology_records_lost_total", "Offsets that were deleted before the service read them.", |t| &t.lost),
        ];
        for (name, help, counter) in counters {
            let rows = consumed.iter().map(|(topic, series)| (*topic, counter(series)));
            write_counter(out, name, help, rows)?;
        }
        let produced = self.produced.all();
        let rows = produced.iter().map(|(topic, series)| (*topic, &series.delivered));
        write_counter(out, "topology_records_produced_total", "Records acknowledged by all in-sync replicas.", rows)?;
        let rows = produced.iter().map(|(topic, series)| (*topic, &series.failed));
        write_counter(
            out,
            "topology_records_unproduced_total",
            "Produce errors: records that Kafka rejected or did not acknowledge.",
            rows,
        )?;
        self.write_histogram(out)?;
        self.write_lag(out)?;
        self.write_stages(out)?;
        self.write_state(out)?;
        #[cfg(feature = "outbox")]
        self.write_outbox(out)?;
        write_single(out, "topology_rebalances_total", "Partition assignments and revocations.", &self.rebalances)?;
        write_single(out, "topology_commits_failed_total", "Offset commits that failed.", &self.commits_failed)
    }

    fn write_histogram(&self, out: &mut String) -> fmt::Result {
        const NAME: &str = "topology_handler_seconds";
        header(out, NAME, "histogram", "Duration of one attempt to process a record.")?;
        self.consumed.all().iter().try_for_each(|(topic, series)| series.handler.write(out, NAME, topic))
    }

    fn write_state(&self, out: &mut String) -> fmt::Result {
        write_single(out, "topology_commands_refused_total", "Commands rejected by an aggregate.", &self.refused)?;
        let help = "Failed attempts to delete processed records from a partition of a repartition topic.";
        write_single(out, "topology_purges_failed_total", help, &self.purges_failed)?;
        const LATE: &str = "topology_records_late_total";
        const KEYS: &str = "topology_state_keys";
        header(out, LATE, "counter", "Records that a window or a stream join dropped as late.")?;
        for (stage, late) in self.late.all() {
            writeln!(out, "{LATE}{{stage=\"{stage}\"}} {}", late.load(Relaxed))?;
        }
        self.watermarks.write(out)?;
        header(out, KEYS, "gauge", "Keys in one partition of a state store.")?;
        self.keys.all().iter().try_for_each(|((changelog, partition), keys)| {
            writeln!(out, "{KEYS}{{changelog=\"{changelog}\",partition=\"{partition}\"}} {}", keys.load(Relaxed))
        })
    }

    fn write_stages(&self, out: &mut String) -> fmt::Result {
        const NAME: &str = "topology_stage_records_total";
        header(out, NAME, "counter", "Records received by a stage of the flow, counted once per attempt.")?;
        let stages = self.stages.all();
        stages
            .iter()
            .try_for_each(|(stage, count)| writeln!(out, "{NAME}{{stage=\"{stage}\"}} {}", count.load(Relaxed)))
    }

    #[cfg(feature = "outbox")]
    fn write_outbox(&self, out: &mut String) -> fmt::Result {
        const NAME: &str = "topology_outbox_seconds";
        let since = u64::try_from(self.outbox.load(Relaxed)).ok().filter(|since| *since > 0);
        let age = since.and_then(|since| (UNIX_EPOCH + Duration::from_millis(since)).elapsed().ok());
        header(out, NAME, "gauge", "Age of the first record waiting in the outbox.")?;
        writeln!(out, "{NAME} {}", age.unwrap_or_default().as_secs_f64())
    }

    fn write_lag(&self, out: &mut String) -> fmt::Result {
        const NAME: &str = "topology_consumer_lag";
        const SECONDS: &str = "topology_consumer_lag_seconds";
        header(out, NAME, "gauge", "Records in an assigned partition that are not yet processed.")?;
        self.lag.all().iter().try_for_each(|((topic, partition), lag)| {
            writeln!(out, "{NAME}{{topic=\"{topic}\",partition=\"{partition}\"}} {}", lag.records.load(Relaxed))
        })?;
        header(out, SECONDS, "gauge", "Age of the last record consumed from a partition; 0 without lag.")?;
        self.lag.all().iter().try_for_each(|((topic, partition), lag)| {
            let seconds = Duration::from_millis(lag.millis.load(Relaxed)).as_secs_f64();
            writeln!(out, "{SECONDS}{{topic=\"{topic}\",partition=\"{partition}\"}} {seconds}")
        })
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

    fn write(&self, out: &mut String, name: &str, topic: &str) -> fmt::Result {
        let mut count = 0;
        for (bucket, bound) in self.buckets.iter().zip(BUCKET_BOUNDS_MICROS.map(Some).into_iter().chain([None])) {
            count += bucket.load(Relaxed);
            let bound = bound.map_or_else(|| "+Inf".to_owned(), |micros| seconds(micros).to_string());
            writeln!(out, "{name}_bucket{{topic=\"{topic}\",le=\"{bound}\"}} {count}")?;
        }
        writeln!(out, "{name}_sum{{topic=\"{topic}\"}} {}", seconds(self.sum_micros.load(Relaxed)))?;
        writeln!(out, "{name}_count{{topic=\"{topic}\"}} {count}")
    }
}

fn seconds(micros: u64) -> f64 {
    Duration::from_micros(micros).as_secs_f64()
}

pub(crate) fn header(out: &mut String, name: &str, kind: &str, help: &str) -> fmt::Result {
    writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}")
}

fn write_counter<'a>(
    out: &mut String,
    name: &str,
    help: &str,
    mut rows: impl Iterator<Item = (&'static str, &'a AtomicU64)>,
) -> fmt::Result {
    header(out, name, "counter", help)?;
    rows.try_for_each(|(topic, count)| writeln!(out, "{name}{{topic=\"{topic}\"}} {}", count.load(Relaxed)))
}

fn write_single(out: &mut String, name: &str, help: &str, count: &AtomicU64) -> fmt::Result {
    header(out, name, "counter", help)?;
    writeln!(out, "{name} {}", count.load(Relaxed))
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
            "topology_rebalances_total 0",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is missing in\n{text}");
        }
        metrics.forget_lag("orders", 2);
        assert!(!metrics.text().contains("partition=\"2\""));
    }
}
