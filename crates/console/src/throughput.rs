//! The produce rate of every topic, derived from its end offsets and its size.
//!
//! Kafka's protocol has no byte counters, so the byte rate is the record rate times the average record size. That size
//! is the log's growth per record in the latest interval in which retention deleted nothing.

use std::collections::BTreeMap;

use monitoring::Sample;
use provision::observed::Partition;
use provision::{Layout, Observed};

use crate::series::{Key, Metric, Store};
use crate::ui::units::float;

/// A rate is measured over at least this many milliseconds.
const MIN_INTERVAL_MS: u64 = 4_000;

/// Rates in tables are averaged over a window between this long and twice this long.
const AVERAGE_MS: u64 = 30_000;

/// If the group poll has not read a topic's end offsets for this long, they are taken from the replica layout.
const POLL_TIMEOUT_MS: u64 = 45_000;

/// A rate is unknown if its last sample is older than this many milliseconds.
const STALE_MS: u64 = 420_000;

/// The state of every topic.
#[derive(Debug, Default)]
pub(crate) struct Throughput(BTreeMap<Box<str>, Topic>);

#[derive(Debug, Default)]
struct Topic {
    /// The time of the last sample, and the sum of the end offsets.
    sample: Option<(u64, u64)>,
    /// When the group poll last read the end offsets of all partitions.
    polled_at: u64,
    log: Option<Log>,
    /// The sample at the start of the averaging window, and the sample that will be the next start.
    average_from: Option<[(u64, u64); 2]>,
    bytes_per_record: Option<f64>,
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
    /// The offsets per second that were appended to a topic in about the last minute.
    pub(crate) fn rate(&self, topic: &str, now_ms: u64) -> Option<f64> {
        let topic = self.0.get(topic)?;
        rate(topic.average_from?[0], topic.sample.filter(|(at, _)| at + STALE_MS > now_ms)?)
    }

    /// Records the end offsets from the group poll. A topic is skipped unless the poll covered all its partitions.
    pub(crate) fn record_offsets(&mut self, store: &mut Store, at: u64, sample: &Sample, observed: &Observed) {
        let partitions = sample.groups.iter().flatten().flat_map(|group| &group.partitions);
        let mut ends: Vec<(&str, i32, i64)> =
            partitions.filter_map(|found| Some((found.topic.as_str(), found.partition, found.end?))).collect();
        ends.sort_unstable();
        ends.dedup_by_key(|(topic, partition, _)| (*topic, *partition));
        let is_complete = |ends: &&[(&str, i32, i64)]| {
            observed.topics.get(ends[0].0).is_some_and(|topic| usize::try_from(topic.partitions) == Ok(ends.len()))
        };
        let read = ends.chunk_by(|one, other| one.0 == other.0).filter(is_complete);
        let read = read.map(|ends| (ends[0].0, ends.iter().map(|(.., end)| end).sum::<i64>()));
        for (name, end) in read.chain(sample.written.iter().map(|(name, end)| (name.as_str(), *end))) {
            let topic = self.topic(name);
            topic.polled_at = at;
            if let Some(rate) = topic.advance(at, end.unsigned_abs()) {
                topic.record(name, rate, store, |store, key, value| store.record(key, at, value));
            }
        }
    }

    /// Records the sizes of all topics, and the end offsets of the topics that the group poll does not cover.
    pub(crate) fn record_layout(&mut self, store: &mut Store, at: u64, layout: &Layout) {
        self.0.retain(|name, topic| layout.topics.contains_key(&**name) || topic.polled_at + POLL_TIMEOUT_MS > at);
        // The sizes of a broker that does not respond are missing from the sums.
        let has_all_sizes = layout.brokers.iter().all(|broker| broker.problem.is_none());
        for (name, partitions) in &layout.topics {
            let (topic, log) = (self.topic(name), Log::of(partitions));
            let is_replicated = partitions.iter().all(|partition| partition.in_sync.len() == partition.replicas.len());
            topic.measure(log.filter(|_| has_all_sizes && is_replicated));
            let end = log.filter(|_| topic.polled_at + POLL_TIMEOUT_MS < at).map(|log| log.end);
            if let Some(rate) = end.and_then(|end| topic.advance(at, end)) {
                topic.record(name, rate, store, |store, key, value| store.record_sparse(key, at, value));
            }
        }
    }

    fn topic(&mut self, name: &str) -> &mut Topic {
        if !self.0.contains_key(name) {
            self.0.insert(name.into(), Topic::default());
        }
        self.0.get_mut(name).expect("it was inserted")
    }
}

impl Topic {
    /// Records the sum of the end offsets, and returns the rate since the previous sample, if it can be computed.
    fn advance(&mut self, at: u64, end: u64) -> Option<f64> {
        if self.sample.is_some_and(|(last, _)| (last..last + MIN_INTERVAL_MS).contains(&at)) {
            return None;
        }
        let (sample, last) = ((at, end), self.sample.replace((at, end))?);
        let rate = rate(last, sample).filter(|_| at - last.0 < STALE_MS);
        self.average_from = rate.map(|_| match self.average_from.unwrap_or([last; 2]) {
            [_, next] if next.0 + AVERAGE_MS <= at => [next, sample],
            unchanged => unchanged,
        });
        rate
    }

    fn measure(&mut self, log: Option<Log>) {
        if let Some((old, new)) = self.log.zip(log)
            && old.start == new.start
            && old.end < new.end
            && old.bytes < new.bytes
        {
            self.bytes_per_record = Some(float(new.bytes - old.bytes) / float(new.end - old.end));
        }
        self.log = log;
    }

    /// Adds a rate to the charts. A series starts at its first non-zero rate, since most topics are idle.
    fn record(&self, name: &str, rate: f64, store: &mut Store, add: impl Fn(&mut Store, Key, f64)) {
        let key = Key::new(Metric::RecordsIn, name);
        if rate == 0.0 && !store.contains(&key) {
            return;
        }
        add(store, key, rate);
        if let Some(size) = self.bytes_per_record {
            add(store, Key::new(Metric::BytesIn, name), rate * size);
        }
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

/// The rate between two samples. `None` if the offsets went back, because the topic was recreated.
fn rate((from_ms, from): (u64, u64), (to_ms, to): (u64, u64)) -> Option<f64> {
    let interval = to_ms.checked_sub(from_ms).filter(|interval| *interval > 0)?;
    Some(float(to.checked_sub(from)?) * 1000.0 / float(interval))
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
            assert_eq!(throughput.rate("orders", at).zip(bytes), expected, "{layout:?}");
        }
    }

    #[test]
    fn a_burst_leaves_the_average_after_a_minute() {
        let (mut throughput, mut store) = (Throughput::default(), Store::default());
        let rates = (0..9).map(|step| {
            let at = START + step * 10_000;
            throughput.record_layout(&mut store, at, &layout(0, [Some(if step == 0 { 0 } else { 300 }); 2], 100));
            throughput.rate("orders", at).unwrap_or(-1.0)
        });
        assert_eq!(rates.collect::<Vec<_>>(), [-1.0, 60.0, 30.0, 20.0, 15.0, 12.0, 0.0, 0.0, 0.0]);
    }
}
