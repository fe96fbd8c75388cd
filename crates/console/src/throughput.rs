//! The produce rate of every topic, derived from the counters of the group poll and from the topic's size.
//!
//! Kafka's protocol has no byte counters, so the byte rate is the growth of the end offsets times the average size of
//! an offset. That size is the log's growth per offset in the latest interval in which retention deleted nothing.

use std::collections::BTreeMap;
use std::fmt;

use provision::Layout;
use provision::lag::{Accuracy, Appended, LagReport, Quantity};
use provision::observed::Partition;

use crate::series::{Key, Metric, Store};
use crate::units::{self, float};

/// A rate is measured over at least this many milliseconds.
const MIN_INTERVAL_MS: u64 = 4_000;

/// Rates in tables are averaged over a window between this long and twice this long.
const AVERAGE_MS: u64 = 30_000;

/// Samples that are further apart are from the replica layout, which is read rarely.
const SPARSE_INTERVAL_MS: u64 = 45_000;

/// A rate is unknown if its last sample is older than this many milliseconds.
const STALE_MS: u64 = 420_000;

/// Records per second.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) struct Rate {
    pub(crate) per_second: f64,
    pub(crate) accuracy: Accuracy,
}

impl Rate {
    /// `None` for an empty interval.
    pub(crate) fn of(records: Quantity, milliseconds: u64) -> Option<Self> {
        let per_second = float(records.value) * 1000.0 / float(milliseconds);
        (milliseconds > 0).then_some(Self { per_second, accuracy: records.accuracy })
    }

    /// The rate between two samples. `None` if a counter went back, because the topic was recreated.
    fn between(from: Appended, to: Appended) -> Option<Self> {
        let accuracy = if to.estimated == from.estimated { Accuracy::Exact } else { Accuracy::Estimate };
        let value = to.records.checked_sub(from.records).filter(|_| to.end >= from.end)?;
        Self::of(Quantity { value, accuracy }, to.at_ms.checked_sub(from.at_ms)?)
    }

    pub(crate) fn is_estimate(self) -> bool {
        self.accuracy != Accuracy::Exact
    }

    pub(crate) fn plus(self, other: Self) -> Self {
        Self { per_second: self.per_second + other.per_second, accuracy: self.accuracy.and(other.accuracy) }
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.accuracy.prefix(), units::rate(self.per_second))
    }
}

/// The state of every topic.
#[derive(Debug, Default)]
pub(crate) struct Throughput {
    /// The values are boxed, because a map that is filled in order leaves half of each node empty.
    topics: BTreeMap<Box<str>, Box<Topic>>,
    /// Whether the system counts records. If it does not, rates are estimated from the offsets in the layout.
    has_counters: bool,
}

#[derive(Debug, Default)]
struct Topic {
    sample: Option<Appended>,
    log: Option<Log>,
    /// The sample at the start of the averaging window, and the sample that will be the next start.
    average_from: Option<[Appended; 2]>,
    bytes_per_offset: Option<f64>,
    /// Whether the latest poll lacked an end offset, so that `sample` no longer describes the present.
    is_unmeasured: bool,
}

/// Sums over the partitions of a topic.
#[derive(Clone, Copy, Debug, Default)]
struct Log {
    start: u64,
    end: u64,
    /// The size of one replica.
    bytes: u64,
}

impl Throughput {
    /// The records per second that were appended to a topic in about the last minute.
    pub(crate) fn rate(&self, topic: &str, now_ms: u64) -> Option<Rate> {
        let own = self.topics.get(topic).filter(|own| !own.is_unmeasured)?;
        let rate = Rate::between(own.average_from?[0], own.sample.filter(|sample| sample.at_ms + STALE_MS > now_ms)?)?;
        let may_be_higher = codec::pack::may_hold_packs(topic) && rate.per_second > 0.0;
        Some(if may_be_higher { Rate { accuracy: rate.accuracy.and(Accuracy::AtLeast), ..rate } } else { rate })
    }

    /// Records the counters from a poll of the groups.
    pub(crate) fn record_counters(&mut self, store: &mut Store, report: &LagReport) {
        if !self.has_counters && !report.topics.is_empty() {
            self.has_counters = true;
            self.topics.values_mut().for_each(|topic| topic.sample = None);
        }
        self.topics.values_mut().for_each(|topic| topic.is_unmeasured = self.has_counters);
        for (name, appended) in report.topics.iter().filter_map(|(name, topic)| Some((name, topic.appended?))) {
            self.topic(name).advance(name, appended, store);
        }
    }

    /// Records the sizes of all topics.
    pub(crate) fn record_layout(&mut self, store: &mut Store, at: u64, layout: &Layout) {
        let is_recent = |topic: &Topic| topic.sample.is_some_and(|sample| sample.at_ms + SPARSE_INTERVAL_MS > at);
        self.topics.retain(|name, topic| layout.topics.contains_key(&**name) || is_recent(topic));
        // The sizes of a broker that does not respond are missing from the sums.
        let has_all_sizes = layout.brokers.iter().all(|broker| broker.problem.is_none());
        for (name, partitions) in &layout.topics {
            let (has_counters, topic, log) = (self.has_counters, self.topic(name), Log::of(partitions));
            let is_replicated = partitions.iter().all(|partition| partition.in_sync.len() == partition.replicas.len());
            topic.measure(log.filter(|_| has_all_sizes && is_replicated));
            if let Some(Log { end, .. }) = log.filter(|_| !has_counters) {
                topic.advance(
                    name,
                    Appended { at_ms: at, end: end.cast_signed(), records: end, estimated: end },
                    store,
                );
            }
        }
    }

    fn topic(&mut self, name: &str) -> &mut Topic {
        if !self.topics.contains_key(name) {
            self.topics.insert(name.into(), Box::default());
        }
        self.topics.get_mut(name).expect("it was inserted")
    }
}

impl Topic {
    /// Records a sample, and adds the rate since the previous one to the charts.
    fn advance(&mut self, name: &str, sample: Appended, store: &mut Store) {
        let at = sample.at_ms;
        self.is_unmeasured = false;
        if self.sample.is_some_and(|last| (last.at_ms..last.at_ms + MIN_INTERVAL_MS).contains(&at)) {
            return;
        }
        let Some(last) = self.sample.replace(sample) else { return };
        let rate = Rate::between(last, sample).filter(|_| at - last.at_ms < STALE_MS);
        self.average_from = rate.map(|_| match self.average_from.unwrap_or([last; 2]) {
            [_, next] if next.at_ms + AVERAGE_MS <= at => [next, sample],
            unchanged => unchanged,
        });
        // A series starts at its first non-zero rate, since most topics are idle.
        let key = Key::new(Metric::RecordsIn, name);
        let Some(rate) =
            rate.filter(|_| sample.end > last.end || sample.records > last.records || store.contains(&key))
        else {
            return;
        };
        let interval = at - last.at_ms;
        let add = if interval < SPARSE_INTERVAL_MS { Store::record } else { Store::record_sparse };
        add(store, key, at, rate.per_second);
        if let Some(size) = self.bytes_per_offset {
            add(
                store,
                Key::new(Metric::BytesIn, name),
                at,
                float(sample.end.abs_diff(last.end)) * size * 1000.0 / float(interval),
            );
        }
    }

    fn measure(&mut self, log: Option<Log>) {
        if let Some((old, new)) = self.log.zip(log)
            && old.start == new.start
            && old.end < new.end
            && old.bytes < new.bytes
        {
            self.bytes_per_offset = Some(float(new.bytes - old.bytes) / float(new.end - old.end));
        }
        self.log = log;
    }
}

impl Log {
    /// Sums the partitions; `None` unless every leader has responded.
    fn of(partitions: &[Partition]) -> Option<Self> {
        partitions.iter().try_fold(Self::default(), |sum, partition| {
            Some(Self {
                start: sum.start + u64::try_from(partition.first?).ok()?,
                end: sum.end + u64::try_from(partition.end?).ok()?,
                bytes: sum.bytes + partition.bytes.checked_div(u64::try_from(partition.replicas.len()).ok()?)?,
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_800_000_000_000;

    /// A topic with two partitions of three replicas, each with these offsets and this size.
    fn layout(first: i64, end: [Option<i64>; 2], bytes: u64) -> Layout {
        let replicas = vec![1, 2, 3];
        let partition = |end| Partition {
            first: Some(first),
            end,
            bytes: 3 * bytes,
            in_sync: replicas.clone(),
            replicas: replicas.clone(),
            ..Partition::default()
        };
        let topics = BTreeMap::from([("orders".to_owned(), end.map(partition).to_vec())]);
        Layout { cluster_id: String::new(), brokers: Vec::new(), controllers: None, topics, reassignments: Vec::new() }
    }

    #[test]
    fn retention_an_offline_partition_and_a_recreation_cause_no_false_rate() {
        let (mut throughput, mut store) = (Throughput::default(), Store::default());
        let steps = [
            (layout(0, [Some(100); 2], 10_000), None),
            (layout(0, [Some(200); 2], 20_000), Some((20.0, 2000.0))),
            (layout(150, [Some(400); 2], 25_000), Some((30.0, 4000.0))),
            (layout(150, [Some(500), None], 35_000), Some((30.0, 4000.0))),
            (layout(150, [Some(600); 2], 45_000), Some((25.0, 2000.0))),
            (layout(0, [Some(1); 2], 100), None),
        ];
        for ((layout, expected), at) in steps.into_iter().zip((START..).step_by(10_000)) {
            throughput.record_layout(&mut store, at, &layout);
            let bytes = store.latest(&Key::new(Metric::BytesIn, "orders"), at);
            assert_eq!(throughput.rate("orders", at).map(|rate| rate.per_second).zip(bytes), expected, "{layout:?}");
        }
    }

    #[test]
    fn a_burst_leaves_the_average_after_a_minute() {
        let (mut throughput, mut store) = (Throughput::default(), Store::default());
        let rates = (0..9).map(|step| {
            let at = START + step * 10_000;
            throughput.record_layout(&mut store, at, &layout(0, [Some(if step == 0 { 0 } else { 300 }); 2], 100));
            throughput.rate("orders", at).map_or(-1.0, |rate| rate.per_second)
        });
        assert_eq!(rates.collect::<Vec<_>>(), [-1.0, 60.0, 30.0, 20.0, 15.0, 12.0, 0.0, 0.0, 0.0]);
    }
}
