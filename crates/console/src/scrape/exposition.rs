//! Parses the `/metrics` of a service instance into the series that the console uses.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use crate::prometheus::SampleLine;

/// A counter of the runtime. Each is labelled with a topic or a stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Counter {
    Consumed,
    Failed,
    Skipped,
    DeadLettered,
    Produced,
    ProduceErrors,
    StageRecords,
    Late,
    Rebalances,
    FailedCommits,
    RejectedCommands,
    /// The sum of the handler histogram.
    HandlerSeconds,
}

impl Counter {
    fn of(name: &str) -> Option<Self> {
        Some(match name {
            "records_consumed_total" => Self::Consumed,
            "records_failed_total" => Self::Failed,
            "records_skipped_total" => Self::Skipped,
            "records_dead_total" => Self::DeadLettered,
            "records_produced_total" => Self::Produced,
            "records_unproduced_total" => Self::ProduceErrors,
            "stage_records_total" => Self::StageRecords,
            "records_late_total" => Self::Late,
            "rebalances_total" => Self::Rebalances,
            "commits_failed_total" => Self::FailedCommits,
            "commands_refused_total" => Self::RejectedCommands,
            "handler_seconds_sum" => Self::HandlerSeconds,
            _ => return None,
        })
    }
}

/// The values of the counters, or their increase in an interval.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counts {
    values: BTreeMap<(Counter, String), f64>,
    /// The cumulative buckets of the handler histogram, summed over all topics. The key is `f64::to_bits` of the upper
    /// bound, which preserves the order of positive numbers.
    buckets: BTreeMap<u64, f64>,
}

impl Counts {
    /// The sum of a counter over the selected topics or stages.
    pub(crate) fn sum(&self, counter: Counter, is_selected: impl Fn(&str) -> bool) -> f64 {
        let selected = self.values.iter().filter(|((known, label), _)| *known == counter && is_selected(label));
        selected.fold(0.0, |sum, (_, value)| sum + value)
    }

    /// The value of the counter that a line belongs to, if it is one of [`Counter`].
    pub(crate) fn of(&self, sample: &SampleLine<'_>) -> Option<f64> {
        self.values.get(&counter_key(sample)?).copied()
    }

    /// Whether the instance exports a counter for a topic or a stage.
    pub(crate) fn has(&self, counter: Counter, label: &str) -> bool {
        self.values.contains_key(&(counter, label.to_owned()))
    }

    /// The increase since an earlier scrape; `None` if the counters were reset in between.
    pub(super) fn since(&self, earlier: &Self) -> Option<Self> {
        Some(Self {
            values: increase(&self.values, &earlier.values)?,
            buckets: increase(&self.buckets, &earlier.buckets)?,
        })
    }

    /// Adds `other`, multiplied by `factor`.
    pub(super) fn add(&mut self, other: &Self, factor: f64) {
        for (key, value) in &other.values {
            *self.values.entry(key.clone()).or_default() += value * factor;
        }
        for (bound, count) in &other.buckets {
            *self.buckets.entry(*bound).or_default() += count * factor;
        }
    }

    /// A quantile of the handler latency in seconds, interpolated like Prometheus' `histogram_quantile`.
    pub(crate) fn latency(&self, quantile: f64) -> Option<f64> {
        let rank = quantile * self.buckets.values().next_back().filter(|total| **total > 0.0)?;
        let (mut lower, mut below) = (0.0, 0.0);
        for (&bits, &count) in &self.buckets {
            let upper = f64::from_bits(bits);
            if count >= rank && upper.is_finite() {
                return Some(lower + (upper - lower) * (rank - below) / (count - below));
            } else if upper.is_finite() {
                (lower, below) = (upper, count);
            }
        }
        Some(lower)
    }
}

fn counter_key(sample: &SampleLine<'_>) -> Option<(Counter, String)> {
    let subject = sample.label("topic").or_else(|| sample.label("stage")).unwrap_or_default();
    Some((Counter::of(sample.name.strip_prefix("topology_")?)?, subject.to_owned()))
}

fn increase<K: Ord + Clone>(now: &BTreeMap<K, f64>, earlier: &BTreeMap<K, f64>) -> Option<BTreeMap<K, f64>> {
    let is_monotonic = earlier.iter().all(|(key, before)| now.get(key).is_some_and(|value| value >= before));
    let difference = |(key, value): (&K, &f64)| (key.clone(), value - earlier.get(key).unwrap_or(&0.0));
    is_monotonic.then(|| now.iter().map(difference).collect_map())
}

/// A gauge by topic, stage or changelog, and by partition.
pub(crate) type ByPartition<T> = BTreeMap<(String, i32), T>;

/// One scrape of an instance.
#[derive(Clone, Debug, Default)]
pub(crate) struct Exposition {
    pub(crate) is_ready: bool,
    pub(crate) counts: Counts,
    pub(crate) lag: ByPartition<f64>,
    /// In seconds since 1970.
    pub(crate) watermarks: ByPartition<f64>,
    /// The input partition that holds back a watermark, such as `payments[2]`.
    pub(crate) held_by: ByPartition<String>,
    pub(crate) keys: ByPartition<f64>,
}

impl Exposition {
    /// Parses the Prometheus text format. Lines that are not samples of the runtime are skipped.
    pub(super) fn parse(text: &str) -> Self {
        let mut exposition = Self::default();
        for line in text.lines() {
            exposition.add(line);
        }
        exposition
    }

    fn add(&mut self, line: &str) -> Option<()> {
        let sample = SampleLine::parse(line).filter(|sample| sample.value.is_finite())?;
        let (name, value) = (sample.name.strip_prefix("topology_")?, sample.value);
        let label = |name: &str| sample.label(name);
        let key = |subject| Some((label(subject)?.to_owned(), label("partition")?.parse().ok()?));
        match name {
            "service_ready" => self.is_ready = value > 0.0,
            "consumer_lag" => self.lag.extend([(key("topic")?, value)]),
            "watermark_seconds" => self.watermarks.extend([(key("stage")?, value)]),
            "state_keys" => self.keys.extend([(key("changelog")?, value)]),
            "watermark_held_by" => {
                self.held_by.insert(key("stage")?, format!("{}[{}]", label("topic")?, label("topic_partition")?));
            }
            "handler_seconds_bucket" => {
                let bound = label("le")?.parse::<f64>().ok().filter(|bound| *bound > 0.0)?;
                *self.counts.buckets.entry(bound.to_bits()).or_default() += value;
            }
            _ => {
                self.counts.values.insert(counter_key(&sample)?, value);
            }
        }
        Some(())
    }
}
