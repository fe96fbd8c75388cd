//! How far a consumer group was over time, and whether it keeps up.

use std::collections::BTreeSet;

use provision::GroupStatus;
use provision::observed::PartitionLag;
use serde::Serialize;

use crate::backlog::{Age, Backlog};
use crate::course::{Course, Point};

/// How long the positions of single partitions are kept: verdicts are about this time.
pub(crate) const WINDOW_MS: u64 = 60_000;

/// A partition that stands still for so long is stalled.
const STALL_MS: u64 = 30_000;

/// A group that handles records sooner is not behind, however many there are at a time.
const LATE_MS: u64 = 10_000;

/// How long each look is kept for the group as a whole; beyond that, one every three minutes is: no picture shows more.
const RECENT_MS: u64 = 600_000;
pub(crate) const SPARSE_MS: u64 = 180_000;
pub(crate) const DAY_MS: u64 = 24 * 3_600_000;

/// Whether a group keeps up with what is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Verdict {
    /// It has handled all, or gets nearer to the end.
    KeepsUp,
    /// It works, but more is written than it handles.
    FallsBehind,
    /// It has members, and yet some partition does not move on.
    Stalled,
    /// Records wait, and nobody is in the group.
    Stopped,
    /// It went back, and handles records again.
    Rewound,
    /// Too little is known, as of a group that has committed nothing yet.
    #[default]
    Unknown,
}

impl Verdict {
    /// For people.
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::KeepsUp => "healthy",
            Self::FallsBehind => "falling behind",
            Self::Stalled => "stalled",
            Self::Stopped => "stopped",
            Self::Rewound => "rewound",
            Self::Unknown => "unknown",
        }
    }

    /// For scripts.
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

    /// Whether somebody should look at it.
    pub(crate) fn needs_attention(self) -> bool {
        !matches!(self, Self::KeepsUp | Self::Unknown)
    }
}

/// How much was written to a topic and handled by a group in the last minute, for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rates {
    pub(crate) written: String,
    pub(crate) handled: String,
}

/// Where a group was on one partition in the last minute.
#[derive(Clone, Debug)]
struct Partition {
    topic: Box<str>,
    number: i32,
    course: Course,
    backlog: Backlog,
    /// Whether records wait here on purpose: then they are neither late nor a sign of a stall.
    is_delayed: bool,
}

/// How far one group was over time.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// By topic and number.
    partitions: Vec<Partition>,
    recent: Course,
    /// One every three minutes.
    day: Course,
}

impl History {
    /// Adds how far the group is now. In the topics `delayed`, records wait on purpose.
    pub(crate) fn add(&mut self, at: u64, status: &GroupStatus, delayed: &BTreeSet<String>) {
        let mut total: Option<Point> = None;
        self.partitions.reserve_exact(status.partitions.len().saturating_sub(self.partitions.len()));
        for partition in &status.partitions {
            let (Some(committed), Some(end)) = (position(partition), partition.end) else { continue };
            let (known, point) = (self.partition(partition), Point { at, committed, end });
            known.backlog.add(known.course.last(), point);
            known.course.add(point);
            known.is_delayed = delayed.contains(&partition.topic);
            let before = total.map_or((0, 0), |total| (total.committed, total.end));
            total = Some(Point { at, committed: before.0 + committed, end: before.1 + end });
        }
        for partition in &mut self.partitions {
            partition.course.forget_before(at.saturating_sub(WINDOW_MS));
        }
        // Where the answer is whole, a partition that it lacks is not the group's any more.
        let is_whole = status.problem.is_none() && status.partitions.iter().all(|partition| partition.end.is_some());
        self.partitions.retain(|partition| partition.course.last().is_some_and(|last| last.at == at || !is_whole));
        let Some(total) = total else { return };
        self.recent.add(total);
        self.recent.forget_before(at.saturating_sub(RECENT_MS));
        if self.day.last().is_none_or(|last| at >= last.at + SPARSE_MS) {
            self.day.add(total);
            self.day.forget_before(at.saturating_sub(DAY_MS));
        }
    }

    /// Adds how far the group was, before anything else is added: the oldest moment first.
    pub(crate) fn recall(&mut self, point: Point) {
        self.day.add(point);
    }

    /// Whether there is anything of the day before this time.
    pub(crate) fn is_of_today(&self, at: u64) -> bool {
        self.day.last().is_some_and(|last| last.at + DAY_MS > at)
    }

    /// How far the group is on all its partitions together, if that was known at this time.
    pub(crate) fn at(&self, at: u64) -> Option<Point> {
        self.recent.last().filter(|last| last.at == at)
    }

    fn partition(&mut self, PartitionLag { topic, partition: number, .. }: &PartitionLag) -> &mut Partition {
        let place = self.partitions.binary_search_by(|known| (&*known.topic, known.number).cmp(&(topic, *number)));
        let index = place.unwrap_or_else(|index| {
            let (course, backlog) = (Course::default(), Backlog::default());
            let partition =
                Partition { topic: topic.as_str().into(), number: *number, course, backlog, is_delayed: false };
            self.partitions.insert(index, partition);
            index
        });
        &mut self.partitions[index]
    }

    /// Each look of the last ten minutes.
    pub(crate) fn recent(&self) -> &Course {
        &self.recent
    }

    /// A point every three minutes, for up to a day.
    pub(crate) fn day(&self) -> &Course {
        &self.day
    }

    /// Whether the group keeps up, by the last minute.
    pub(crate) fn verdict(&self, status: &GroupStatus) -> Verdict {
        if status.problem.is_some() || self.partitions.is_empty() {
            Verdict::Unknown
        } else if self.partitions.iter().any(|partition| went_back(&partition.course)) {
            Verdict::Rewound
        } else if status.members == 0 && self.has_waiting() {
            Verdict::Stopped
        } else if self.due().any(|partition| stands_still(&partition.course)) {
            Verdict::Stalled
        } else if self.grows() && self.age().is_some_and(|age| age.milliseconds >= LATE_MS) {
            Verdict::FallsBehind
        } else {
            Verdict::KeepsUp
        }
    }

    /// How old the oldest record is that waits, on whichever partition; none where none waits.
    pub(crate) fn age(&self) -> Option<Age> {
        let last = self.recent.last()?;
        let oldest = self.due().filter_map(|partition| partition.backlog.age(last.at)).max()?;
        Some(if oldest.is_at_least { oldest.max(self.age_by_sums(last)) } else { oldest })
    }

    /// The age by when so much had been written to all partitions together as is handled now. That is too little where only some
    /// of them wait, but sums are known of the time before this console, and before a group went back.
    fn age_by_sums(&self, last: Point) -> Age {
        let begin = self.recent.first().map_or(last.at, |first| first.at);
        let earlier = self.day.points().take_while(|point| point.at < begin);
        let (mut since, mut is_at_least, mut end) = (last.at, true, i64::MIN);
        for point in earlier.chain(self.recent.points()) {
            // Where a topic has fewer records than before, it is another one: what was before says nothing of it.
            let is_other = point.end < end;
            if is_other || point.end <= last.committed {
                (since, is_at_least) = (last.at, is_other);
            }
            if point.end > last.committed {
                since = since.min(point.at);
            }
            end = point.end;
        }
        Age { milliseconds: last.at - since, is_at_least }
    }

    /// How fast a topic and the group on it have moved on; none before there is a second look.
    pub(crate) fn rates(&self, topic: &str) -> Option<Rates> {
        let own = self.partitions.iter().filter(|partition| &*partition.topic == topic);
        let ends: Vec<(Point, Point)> =
            own.filter_map(|partition| partition.course.first().zip(partition.course.last())).collect();
        let time = ends.iter().map(|(first, last)| last.at - first.at).max().filter(|time| *time > 0)?;
        let rate = |of: fn(Point) -> i64| {
            let records: i64 = ends.iter().map(|(first, last)| (of(*last) - of(*first)).max(0)).sum();
            per_second(u64::try_from(records).unwrap_or_default(), time)
        };
        Some(Rates { written: rate(|point| point.end), handled: rate(|point| point.committed) })
    }

    /// The partitions whose records are to be handled at once.
    fn due(&self) -> impl Iterator<Item = &Partition> {
        self.partitions.iter().filter(|partition| !partition.is_delayed)
    }

    /// Whether a record waits on some partition.
    fn has_waiting(&self) -> bool {
        self.partitions.iter().filter_map(|partition| partition.course.last()).any(Point::has_waiting)
    }

    /// Whether there is more to do at the end of the last minute than at any time of its beginning.
    fn grows(&self) -> bool {
        let Some(last) = self.recent.last() else { return false };
        let lags = |from: u64, to: u64| {
            let times = last.at.saturating_sub(from)..=last.at.saturating_sub(to);
            self.recent.points().filter(move |point| times.contains(&point.at)).map(Point::lag)
        };
        let (before, after) = (lags(WINDOW_MS, WINDOW_MS * 2 / 3), lags(WINDOW_MS / 3, 0));
        before.max().zip(after.min()).is_some_and(|(before, after)| after > before)
    }
}

/// The offset of the next record that a group handles: what it has committed, or where it begins if that is known.
fn position(partition: &PartitionLag) -> Option<i64> {
    partition.committed.or_else(|| partition.end?.checked_sub_unsigned(partition.lag?))
}

/// `120/s`; what is slower than one in a second, by the minute.
pub(crate) fn per_second(records: u64, milliseconds: u64) -> String {
    match records * 1000 / milliseconds {
        0 => format!("{}/min", (records * 60_000 + milliseconds / 2) / milliseconds),
        _ => format!("{}/s", (records * 1000 + milliseconds / 2) / milliseconds),
    }
}

fn went_back(course: &Course) -> bool {
    course.points().zip(course.points().skip(1)).any(|(earlier, later)| later.committed < earlier.committed)
}

fn stands_still(course: &Course) -> bool {
    let Some(last) = course.last() else { return false };
    let stands = |point: Point| point.committed == last.committed && point.has_waiting();
    let since = course.points().fold(None, |since, point| stands(point).then(|| since.unwrap_or(point.at)));
    since.is_some_and(|since| last.at.saturating_sub(since) >= STALL_MS)
}

#[cfg(test)]
mod tests;
