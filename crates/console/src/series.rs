//! A day of time series for the charts, in bounded memory.
//!
//! Each series is stored at three resolutions. A run of equal values is stored as two points. A period without samples
//! is a gap, and is never interpolated.

mod tier;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::tier::Tier;

/// The step and the span of each resolution, in seconds.
const TIERS: [(u32, u32); 3] = [(5, 600), (30, 3600), (300, 86_400)];

/// Polled samples that are more than this many seconds apart are separated by a gap.
const LIVE_GAP: u32 = 90;

/// Like `LIVE_GAP`, for samples that are taken or saved only every few minutes.
const SPARSE_GAP: u32 = 420;

/// What a series measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Metric {
    /// Records per second that are appended to a topic.
    RecordsIn,
    /// Bytes per second that are appended to a topic, for one replica.
    BytesIn,
    /// The lag of a group.
    Lag,
    /// The age of a group's oldest unconsumed record, in seconds.
    TimeLag,
    /// Records per second that a service completes.
    InputRate,
    /// Records per second that a service writes to its declared topics.
    OutputRate,
    /// Failed attempts per second of a service.
    ErrorRate,
    /// The median handler latency of a service, in seconds.
    LatencyP50,
    /// The 99th percentile of a service's handler latency, in seconds.
    LatencyP99,
    /// Records per second that reach a stage.
    StageRate,
    /// How far a stage's watermark is behind the clock, in seconds.
    WatermarkDelay,
    /// Late records per second of a stage.
    LateRate,
    /// The keys in a stage's state store.
    StateKeys,
}

impl Metric {
    /// Whether a point is the maximum of its samples instead of their mean, so that a short peak stays visible.
    fn shows_peaks(self) -> bool {
        matches!(self, Self::Lag | Self::TimeLag | Self::LatencyP99 | Self::WatermarkDelay)
    }
}

/// The identity of a series.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key {
    pub(crate) metric: Metric,
    /// A topic, a group, a service, or `service/stage`.
    pub(crate) subject: Box<str>,
}

impl Key {
    pub(crate) fn new(metric: Metric, subject: &str) -> Self {
        Self { metric, subject: subject.into() }
    }

    /// The key of a series about one stage of a processor.
    pub(crate) fn stage(metric: Metric, service: &str, stage: &str) -> Self {
        Self::new(metric, &format!("{service}/{stage}"))
    }
}

/// The time span of a chart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Range {
    #[default]
    TenMinutes,
    Hour,
    SixHours,
    Day,
}

impl Range {
    pub(crate) const ALL: [Self; 4] = [Self::TenMinutes, Self::Hour, Self::SixHours, Self::Day];

    /// The value of the `range` query parameter.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::TenMinutes => "10m",
            Self::Hour => "1h",
            Self::SixHours => "6h",
            Self::Day => "24h",
        }
    }

    pub(crate) fn seconds(self) -> u32 {
        match self {
            Self::TenMinutes => 600,
            Self::Hour => 3600,
            Self::SixHours => 21_600,
            Self::Day => 86_400,
        }
    }

    /// The index of the finest resolution that covers this range.
    fn tier(self) -> usize {
        TIERS.iter().position(|(_, span)| *span >= self.seconds()).unwrap_or(TIERS.len() - 1)
    }
}

/// A time in seconds since 1970, and a value. NaN starts a gap.
pub(crate) type Point = (u32, f32);

/// All series.
#[derive(Debug, Default)]
pub(crate) struct Store(BTreeMap<Key, Box<Series>>);

#[derive(Debug)]
struct Series {
    tiers: [Tier; 3],
    latest: Point,
}

impl Store {
    /// Adds a sample, unless it is not finite or is older than the last sample.
    pub(crate) fn record(&mut self, key: Key, at_ms: u64, value: f64) {
        self.add(key, at_ms, value, LIVE_GAP);
    }

    /// Adds a sample to a series that is sampled only every few minutes.
    pub(crate) fn record_sparse(&mut self, key: Key, at_ms: u64, value: f64) {
        self.add(key, at_ms, value, SPARSE_GAP);
    }

    /// Starts a gap at once, for a series whose value is known to be missing.
    pub(crate) fn interrupt(&mut self, key: &Key) {
        let Some(series) = self.0.get_mut(key).filter(|series| !series.latest.1.is_nan()) else { return };
        series.latest.1 = f32::NAN;
        // Only the finest resolution gets the gap now. Coarser ones get a gap only after a long pause.
        series.tiers[0].push((series.latest.0 + 1, f32::NAN));
    }

    pub(crate) fn contains(&self, key: &Key) -> bool {
        self.0.contains_key(key)
    }

    /// The last sample, unless it is too old to describe the present.
    pub(crate) fn latest(&self, key: &Key, now_ms: u64) -> Option<f64> {
        let (at, value) = self.0.get(key)?.latest;
        (seconds(now_ms).saturating_sub(at) <= LIVE_GAP && !value.is_nan()).then_some(value.into())
    }

    /// The points in a range, oldest first, preceded by the last earlier point so that the line starts at the edge.
    pub(crate) fn points(&self, key: &Key, range: Range, now_ms: u64) -> Vec<Point> {
        let Some(series) = self.0.get(key) else { return Vec::new() };
        let mut points: Vec<Point> = series.tiers[range.tier()].points().collect();
        let start = seconds(now_ms).saturating_sub(range.seconds());
        match points.partition_point(|(at, _)| *at < start) {
            before if before == points.len() => Vec::new(),
            before => points.split_off(before.saturating_sub(1)),
        }
    }

    /// The mean or maximum of each series since `since_ms`. Series without such samples are omitted.
    pub(crate) fn summaries(&self, since_ms: u64) -> impl Iterator<Item = (&Key, f32)> {
        self.0.iter().filter_map(move |(key, series)| {
            let points = series.tiers[0].points().filter(|(_, value)| !value.is_nan());
            let (mut sum, mut weights, mut peak, mut previous) = (0.0, 0.0, f32::MIN, seconds(since_ms));
            for (at, value) in points.filter(|(at, _)| *at > seconds(since_ms)) {
                // Weight each point by the time since the previous one, since equal values are merged.
                let weight = f32::from(u16::try_from((at - previous).min(SPARSE_GAP)).unwrap_or(u16::MAX));
                (sum, weights, peak, previous) = (sum + value * weight, weights + weight, peak.max(value), at);
            }
            (weights > 0.0).then(|| (key, if key.metric.shows_peaks() { peak } else { sum / weights }))
        })
    }

    /// Drops the series that have had no sample for a day.
    pub(crate) fn expire(&mut self, now_ms: u64) {
        self.0.retain(|_, series| seconds(now_ms).saturating_sub(series.latest.0) <= Range::Day.seconds());
    }

    fn add(&mut self, key: Key, at_ms: u64, value: f64, gap: u32) {
        #[expect(clippy::cast_possible_truncation, reason = "a chart shows fewer than seven digits")]
        let (point, metric) = ((seconds(at_ms), value as f32), key.metric);
        if !point.1.is_finite() {
            return;
        }
        let series = self
            .0
            .entry(key)
            .or_insert_with(|| Box::new(Series { tiers: TIERS.map(|(step, _)| Tier::new(step)), latest: (0, 0.0) }));
        let Some(pause) = point.0.checked_sub(series.latest.0) else { return };
        for (tier, (step, span)) in series.tiers.iter_mut().zip(TIERS) {
            if pause > gap.max(2 * step) && !tier.is_empty() {
                tier.push((series.latest.0 + 1, f32::NAN));
            }
            tier.add(point, metric);
            tier.remove_before(point.0.saturating_sub(span));
        }
        series.latest = point;
    }
}

/// Converts milliseconds since 1970 to the seconds of a [`Point`].
pub(crate) fn seconds(at_ms: u64) -> u32 {
    u32::try_from(Duration::from_millis(at_ms).as_secs()).unwrap_or(u32::MAX / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_800_000_000_000;

    fn store(metric: Metric, samples: impl IntoIterator<Item = (u64, f64)>) -> (Store, Key) {
        let (mut store, key) = (Store::default(), Key::new(metric, "orders"));
        for (second, value) in samples {
            store.record(key.clone(), START + second * 1000, value);
        }
        (store, key)
    }

    #[test]
    fn a_time_without_samples_is_a_gap_and_a_flat_line_is_not() {
        let (store, key) = store(Metric::Lag, (0..200).chain(400..420).step_by(2).map(|second| (second, 7.0)));
        let points = store.points(&key, Range::TenMinutes, START + 420_000);
        let gaps: Vec<u32> =
            points.iter().filter(|point| point.1.is_nan()).map(|point| point.0 - seconds(START)).collect();
        assert_eq!(gaps, [199]);
        assert!(points.len() <= 6, "{points:?}");
        assert_eq!((store.latest(&key, START + 420_000), store.latest(&key, START + 600_000)), (Some(7.0), None));
    }

    #[test]
    fn a_day_shows_the_peak_of_lag_and_the_mean_of_a_rate() {
        let samples = || (0..300).step_by(5).map(|second| (second, if second == 100 { 600.0 } else { 0.0 }));
        for (metric, expected) in [(Metric::Lag, 600.0), (Metric::RecordsIn, 10.0)] {
            let (store, key) = store(metric, samples());
            let points = store.points(&key, Range::Day, START + 300_000);
            let summary = store.summaries(START - 5000).next().unwrap().1;
            assert!(points.len() == 1 && (points[0].1 - expected).abs() < 0.01, "{points:?}");
            assert!((summary - expected).abs() < 0.01, "{summary}");
        }
    }

    #[test]
    fn a_series_takes_at_most_three_kilobytes() {
        let (store, key) = store(Metric::RecordsIn, (0..100_000_u32).map(|n| (u64::from(n) * 2, f64::from(n))));
        let bytes: usize = store.0[&key].tiers.iter().map(Tier::heap_bytes).sum();
        assert!(bytes <= 3000, "{bytes}");
    }
}
