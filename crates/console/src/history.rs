//! Tracks the offsets of a consumer group, and derives its status, its time lag and its rates.

use std::collections::BTreeSet;

use provision::GroupStatus;
use provision::observed::PartitionLag;
use serde::Serialize;

use crate::backlog::{Age, Backlog};
use crate::offset_history::{OffsetHistory, Point};

/// How long per-partition offsets are retained. Verdicts are based on this window.
pub(crate) const WINDOW_MS: u64 = 60_000;

/// A partition with lag is stalled if its committed offset does not advance for this long.
const STALL_MS: u64 = 30_000;

/// A group whose time lag is below this is not falling behind, whatever its lag in records.
const LATE_MS: u64 = 10_000;

/// How long the summed offsets of every poll are retained. Older history keeps one point every three minutes, which is
/// the resolution of a chart.
const RECENT_MS: u64 = 600_000;
pub(crate) const SPARSE_MS: u64 = 180_000;
pub(crate) const DAY_MS: u64 = 24 * 3_600_000;

/// Whether a group keeps up with its producers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Verdict {
    /// The group has no lag, or its lag is small or not growing.
    KeepsUp,
    /// The group consumes more slowly than records are produced.
    FallsBehind,
    /// The group has members, but makes no progress on some partition.
    Stalled,
    /// The group has lag and no members.
    Stopped,
    /// A committed offset has moved backwards, so records are processed again.
    Rewound,
    /// There is too little data, for example because the group has not committed yet.
    #[default]
    Unknown,
}

impl Verdict {
    /// The text that pages show.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::KeepsUp => "healthy",
            Self::FallsBehind => "falling behind",
            Self::Stalled => "stalled",
            Self::Stopped => "stopped",
            Self::Rewound => "rewound",
            Self::Unknown => "unknown",
        }
    }

    /// The value in JSON and in metric labels.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::KeepsUp => "keeps-up",
            Self::FallsBehind => "falls-behind",
            Self::Stalled => "stalled",
            Self::Stopped => "stopped",
            Self::Rewound => "rewound",
            Self::Unknown => "unknown",
        }
    }

    pub(crate) fn needs_attention(self) -> bool {
        !matches!(self, Self::KeepsUp | Self::Unknown)
    }
}

/// The formatted produce rate of a topic and consume rate of a group, over the last minute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rates {
    pub(crate) written: String,
    pub(crate) handled: String,
}

/// A group's offsets on one partition in the last minute.
#[derive(Clone, Debug)]
struct Partition {
    topic: Box<str>,
    number: i32,
    offsets: OffsetHistory,
    backlog: Backlog,
    /// Whether this is a delayed retry topic. Its lag is expected, so it never counts as time lag or as a stall.
    is_delayed: bool,
}

/// The offset history of one group.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// Sorted by topic and partition number.
    partitions: Vec<Partition>,
    recent: OffsetHistory,
    /// One point every three minutes.
    day: OffsetHistory,
}

impl History {
    /// Adds the offsets of a poll. `delayed` names the topics in which lag is expected.
    pub(crate) fn add(&mut self, at: u64, status: &GroupStatus, delayed: &BTreeSet<String>) {
        let mut total: Option<Point> = None;
        self.partitions.reserve_exact(status.partitions.len().saturating_sub(self.partitions.len()));
        for partition in &status.partitions {
            let (Some(committed), Some(end)) = (position(partition), partition.end) else { continue };
            let (tracked, point) = (self.partition(partition), Point { at, committed, end });
            tracked.backlog.add(tracked.offsets.last(), point);
            tracked.offsets.add(point);
            tracked.is_delayed = delayed.contains(&partition.topic);
            let before = total.map_or((0, 0), |total| (total.committed, total.end));
            total = Some(Point { at, committed: before.0 + committed, end: before.1 + end });
        }
        for partition in &mut self.partitions {
            partition.offsets.remove_before(at.saturating_sub(WINDOW_MS));
        }
        // A partition that is missing from a complete response no longer belongs to the group.
        let is_complete = status.problem.is_none() && status.partitions.iter().all(|partition| partition.end.is_some());
        self.partitions.retain(|partition| partition.offsets.last().is_some_and(|last| last.at == at || !is_complete));
        let Some(total) = total else { return };
        self.recent.add(total);
        self.recent.remove_before(at.saturating_sub(RECENT_MS));
        if self.day.last().is_none_or(|last| at >= last.at + SPARSE_MS) {
            self.day.add(total);
            self.day.remove_before(at.saturating_sub(DAY_MS));
        }
    }

    /// Restores a saved point. Points must be restored oldest first, and before any call to `add`.
    pub(crate) fn restore(&mut self, point: Point) {
        self.day.add(point);
    }

    /// Whether there is a point in the 24 hours before `at`.
    pub(crate) fn has_recent_points(&self, at: u64) -> bool {
        self.day.last().is_some_and(|last| last.at + DAY_MS > at)
    }

    /// The summed offsets of the poll at time `at`; `None` unless that poll added the latest point.
    pub(crate) fn at(&self, at: u64) -> Option<Point> {
        self.recent.last().filter(|last| last.at == at)
    }

    fn partition(&mut self, PartitionLag { topic, partition: number, .. }: &PartitionLag) -> &mut Partition {
        let found =
            self.partitions.binary_search_by(|tracked| (&*tracked.topic, tracked.number).cmp(&(topic, *number)));
        let index = found.unwrap_or_else(|index| {
            let (offsets, backlog) = (OffsetHistory::default(), Backlog::default());
            let partition =
                Partition { topic: topic.as_str().into(), number: *number, offsets, backlog, is_delayed: false };
            self.partitions.insert(index, partition);
            index
        });
        &mut self.partitions[index]
    }

    /// Every poll of the last ten minutes.
    pub(crate) fn recent(&self) -> &OffsetHistory {
        &self.recent
    }

    /// A point every three minutes, for up to a day.
    pub(crate) fn day(&self) -> &OffsetHistory {
        &self.day
    }

    /// Whether the group keeps up, based on the last minute.
    pub(crate) fn verdict(&self, status: &GroupStatus) -> Verdict {
        if status.problem.is_some() || self.partitions.is_empty() {
            Verdict::Unknown
        } else if self.partitions.iter().any(|partition| was_rewound(&partition.offsets)) {
            Verdict::Rewound
        } else if status.members == 0 && self.has_unconsumed() {
            Verdict::Stopped
        } else if self.undelayed_partitions().any(|partition| is_stalled(&partition.offsets)) {
            Verdict::Stalled
        } else if self.is_lag_growing() && self.age().is_some_and(|age| age.milliseconds >= LATE_MS) {
            Verdict::FallsBehind
        } else {
            Verdict::KeepsUp
        }
    }

    /// The age of the oldest unconsumed record of any partition; `None` if there is no lag.
    pub(crate) fn age(&self) -> Option<Age> {
        let last = self.recent.last()?;
        let oldest = self.undelayed_partitions().filter_map(|partition| partition.backlog.age(last.at)).max()?;
        Some(if oldest.is_lower_bound { oldest.max(self.age_from_totals(last)) } else { oldest })
    }

    /// Estimates the time lag as the time since the summed end offsets passed the current summed committed offsets.
    /// This is too low if only some partitions lag, but the sums' history survives a console restart and a rewind.
    fn age_from_totals(&self, last: Point) -> Age {
        let start = self.recent.first().map_or(last.at, |first| first.at);
        let earlier = self.day.points().take_while(|point| point.at < start);
        let (mut since, mut is_lower_bound, mut end) = (last.at, true, i64::MIN);
        for point in earlier.chain(self.recent.points()) {
            // A lower end offset means that the topic was recreated, so earlier points do not apply.
            let is_recreated = point.end < end;
            if is_recreated || point.end <= last.committed {
                (since, is_lower_bound) = (last.at, is_recreated);
            }
            if point.end > last.committed {
                since = since.min(point.at);
            }
            end = point.end;
        }
        Age { milliseconds: last.at - since, is_lower_bound }
    }

    /// The produce rate of a topic and the group's consume rate on it; `None` before the second poll.
    pub(crate) fn rates(&self, topic: &str) -> Option<Rates> {
        let own = self.partitions.iter().filter(|partition| &*partition.topic == topic);
        let ends: Vec<(Point, Point)> =
            own.filter_map(|partition| partition.offsets.first().zip(partition.offsets.last())).collect();
        let time = ends.iter().map(|(first, last)| last.at - first.at).max().filter(|time| *time > 0)?;
        let rate = |of: fn(Point) -> i64| {
            let records: i64 = ends.iter().map(|(first, last)| (of(*last) - of(*first)).max(0)).sum();
            per_second(u64::try_from(records).unwrap_or_default(), time)
        };
        Some(Rates { written: rate(|point| point.end), handled: rate(|point| point.committed) })
    }

    fn undelayed_partitions(&self) -> impl Iterator<Item = &Partition> {
        self.partitions.iter().filter(|partition| !partition.is_delayed)
    }

    fn has_unconsumed(&self) -> bool {
        self.partitions.iter().filter_map(|partition| partition.offsets.last()).any(Point::has_unconsumed)
    }

    /// Whether the lag in the last third of the window was always higher than in the first third.
    fn is_lag_growing(&self) -> bool {
        let Some(last) = self.recent.last() else { return false };
        let lags = |from: u64, to: u64| {
            let times = last.at.saturating_sub(from)..=last.at.saturating_sub(to);
            self.recent.points().filter(move |point| times.contains(&point.at)).map(Point::lag)
        };
        let (before, after) = (lags(WINDOW_MS, WINDOW_MS * 2 / 3), lags(WINDOW_MS / 3, 0));
        before.max().zip(after.min()).is_some_and(|(before, after)| after > before)
    }
}

/// The next offset that a group will consume: its committed offset or, without one, the end offset minus the lag.
fn position(partition: &PartitionLag) -> Option<i64> {
    partition.committed.or_else(|| partition.end?.checked_sub_unsigned(partition.lag?))
}

/// Formats a rate as `120/s`, or per minute if it is below one per second.
pub(crate) fn per_second(records: u64, milliseconds: u64) -> String {
    match records * 1000 / milliseconds {
        0 => format!("{}/min", (records * 60_000 + milliseconds / 2) / milliseconds),
        _ => format!("{}/s", (records * 1000 + milliseconds / 2) / milliseconds),
    }
}

fn was_rewound(offsets: &OffsetHistory) -> bool {
    offsets.points().zip(offsets.points().skip(1)).any(|(earlier, later)| later.committed < earlier.committed)
}

fn is_stalled(offsets: &OffsetHistory) -> bool {
    let Some(last) = offsets.last() else { return false };
    let is_stuck = |point: Point| point.committed == last.committed && point.has_unconsumed();
    let since = offsets.points().fold(None, |since, point| is_stuck(point).then(|| since.unwrap_or(point.at)));
    since.is_some_and(|since| last.at.saturating_sub(since) >= STALL_MS)
}

#[cfg(test)]
mod tests;
