//! Derives the status and the time lag of a consumer group from its backlog and its progress between polls.
//!
//! Record timestamps give the time lag, but never make a group stalled or falling behind: producers can set any
//! timestamp. Those statuses need a wait that was observed. This module does no I/O and reads no clock.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::backlog::{Backlog, GroupBacklog, ReadProblem};
use super::quantity::{Accuracy, Quantity};
use super::{GroupStatus, PartitionLag};

/// The window in which rewinds and the growth of the lag are detected.
const WINDOW_MS: u64 = 60_000;

/// A partition is stalled or blocked if its committed offset does not advance for this long.
const STALL_MS: u64 = 30_000;

/// A group that commits its records sooner than this is not falling behind, whatever its lag.
const LATE_MS: u64 = 10_000;

/// Offsets that cannot be read are taken to include a record once they have grown by this many. One may be a marker.
const MIN_GROWTH: i64 = 2;

/// How far the clock of a producer may be ahead before its timestamps are ignored.
const MAX_CLOCK_SKEW_MS: u64 = 5_000;

/// The status of a consumer group, or of one of its partitions. The order is that of precedence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Verdict {
    /// No record is waiting, or the group makes progress and its lag is small or not growing.
    KeepsUp,
    /// There is too little data to tell.
    #[default]
    Unknown,
    /// The group consumes more slowly than records are produced.
    FallsBehind,
    /// The group has read everything before a transaction that stays open.
    Blocked,
    /// The partition is assigned and has records, but no committed offset.
    Uncommitted,
    /// The group has members and a record is waiting, but the committed offset does not advance.
    Stalled,
    /// A record is waiting, and the group has no members.
    Stopped,
    /// The committed offset has moved backwards, so records are processed again.
    Rewound,
    /// The committed offset is beyond the end offset.
    OutOfRange,
    /// Records were deleted before the group read them.
    DataLost,
}

impl Verdict {
    /// The name that pages and commands show.
    pub fn label(self) -> &'static str {
        match self {
            Self::KeepsUp => "healthy",
            Self::FallsBehind => "falling behind",
            Self::Uncommitted => "not committing",
            Self::OutOfRange => "out of range",
            Self::DataLost => "losing records",
            Self::Unknown | Self::Blocked | Self::Stalled | Self::Stopped | Self::Rewound => self.as_str(),
        }
    }

    /// The value in JSON and in metric labels.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::KeepsUp => "keeps-up",
            Self::Unknown => "unknown",
            Self::FallsBehind => "falls-behind",
            Self::Blocked => "blocked",
            Self::Uncommitted => "uncommitted",
            Self::Stalled => "stalled",
            Self::Stopped => "stopped",
            Self::Rewound => "rewound",
            Self::OutOfRange => "out-of-range",
            Self::DataLost => "data-lost",
        }
    }

    /// Whether this is a problem.
    pub fn needs_attention(self) -> bool {
        self > Self::Unknown
    }

    /// Whether records are certainly not being processed.
    pub fn is_critical(self) -> bool {
        matches!(self, Self::Stalled | Self::Stopped | Self::OutOfRange | Self::DataLost)
    }

    /// Refines the status from a single poll with that of a console, which is older but has observed progress.
    #[must_use]
    pub fn with_history(self, observed: Self) -> Self {
        match (self, observed) {
            (Self::Unknown, Self::KeepsUp) => observed,
            (_, Self::FallsBehind | Self::Blocked | Self::Uncommitted | Self::Stalled | Self::Rewound) => {
                self.max(observed)
            }
            _ => self,
        }
    }
}

/// The progress of one consumer group over successive polls.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// Sorted by topic and partition number.
    partitions: Vec<PartitionProgress>,
    /// The time and the total lag of each poll in the window.
    lags: VecDeque<(u64, u64)>,
    commit_interval_ms: u64,
}

#[derive(Clone, Debug, Default)]
struct PartitionProgress {
    topic: Box<str>,
    number: i32,
    /// The committed offset and what was waiting behind it; `None` before the first poll.
    state: Option<(Option<i64>, Waiting)>,
    /// The poll at which `state` last changed, or else the first poll.
    since: u64,
    has_changed: bool,
    previous: PreviousPoll,
    /// The end offset at `since`, and the first poll at which it had grown by `MIN_GROWTH`.
    growth: (i64, Option<u64>),
    /// The offset of the first unread record, and the first poll that saw it there.
    next: (i64, u64),
    /// Until when the partition counts as rewound.
    rewound_until: u64,
    /// An end offset that the group has not reached, and the poll that saw it.
    target: (i64, u64),
    is_late: bool,
    commit_interval_ms: u64,
}

/// What the last conclusive poll saw, besides the state.
#[derive(Clone, Copy, Debug, Default)]
struct PreviousPoll {
    /// Whether it could not read what was waiting.
    is_unread: bool,
    is_assigned: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Waiting {
    Nothing,
    Records,
    /// Only offsets behind an open transaction, which begins at this offset.
    Transaction(i64),
}

/// Whether a partition has waited for `STALL_MS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Overdue {
    No,
    /// It was already waiting at the first poll, which was too recent to tell.
    Possibly,
    Yes,
}

impl Progress {
    /// Sets how long the group waits between commits even if it keeps up. That wait is no sign of a stall. Default: 0.
    pub fn set_commit_interval(&mut self, interval: Duration) {
        self.commit_interval_ms = u32::try_from(interval.as_millis()).unwrap_or(u32::MAX).into();
    }

    /// Adds the poll at `at_ms`, and fills in the status and the time lag of each partition. `delayed` names the topics
    /// in which records are meant to wait.
    pub fn assess(&mut self, at_ms: u64, status: &GroupStatus, backlog: &mut GroupBacklog, delayed: &BTreeSet<String>) {
        let is_growing = self.add_lag(at_ms, status, backlog);
        if status.problem.is_none() {
            let is_listed = |known: &PartitionProgress| {
                status.partitions.binary_search_by(|one| (one.topic.as_str(), one.partition).cmp(&known.key())).is_ok()
            };
            self.partitions.retain(is_listed);
        }
        self.partitions.reserve_exact(status.partitions.len().saturating_sub(self.partitions.len()));
        for (partition, backlog) in status.partitions.iter().zip(&mut backlog.partitions) {
            if !backlog.is_consumed(partition) {
                continue;
            }
            let Some(end) = partition.end.filter(|_| status.problem.is_none()) else {
                (backlog.verdict, backlog.time_lag) = (Some(Verdict::Unknown), Some(Quantity::UNKNOWN));
                continue;
            };
            let (progress, is_delayed) = (self.partition(partition), delayed.contains(&partition.topic));
            progress.add(at_ms, end, partition, backlog);
            let time_lag = if is_delayed { Quantity::exact(0) } else { progress.time_lag(at_ms, partition, backlog) };
            let overdue = if is_delayed { Overdue::No } else { progress.overdue(at_ms, backlog, time_lag) };
            let has_record = backlog.next.is_some() || (!is_delayed && progress.has_grown(at_ms, backlog));
            let verdicts = [
                Some(verdict(status, (partition, backlog), has_record, overdue)),
                (is_growing && progress.is_late && !is_delayed).then_some(Verdict::FallsBehind),
                (at_ms < progress.rewound_until).then_some(Verdict::Rewound),
                position_verdict(partition, backlog),
            ];
            (backlog.verdict, backlog.time_lag) = (verdicts.into_iter().flatten().max(), Some(time_lag));
        }
    }

    /// Records the total lag, and returns whether it was always higher in the last third of the window than in the first.
    fn add_lag(&mut self, at: u64, status: &GroupStatus, backlog: &GroupBacklog) -> bool {
        let lag = backlog.comparable_lag(status);
        // The lag rises between commits, so each third must include one.
        let window = WINDOW_MS + 3 * self.commit_interval_ms;
        self.lags.retain(|(time, _)| time + window >= at);
        self.lags.extend(lag.map(|lag| (at, lag)));
        let before = self.lags.iter().filter(|(time, _)| time + window * 2 / 3 <= at).map(|(_, lag)| lag).max();
        let after = self.lags.iter().filter(|(time, _)| time + window / 3 >= at).map(|(_, lag)| lag).min();
        before.zip(after).is_some_and(|(before, after)| after > before)
    }

    fn partition(&mut self, PartitionLag { topic, partition: number, .. }: &PartitionLag) -> &mut PartitionProgress {
        let index =
            self.partitions.binary_search_by(|known| known.key().cmp(&(topic, *number))).unwrap_or_else(|index| {
                let new = PartitionProgress {
                    topic: topic.as_str().into(),
                    number: *number,
                    next: (-1, 0),
                    ..Default::default()
                };
                self.partitions.insert(index, new);
                index
            });
        self.partitions[index].commit_interval_ms = self.commit_interval_ms;
        &mut self.partitions[index]
    }
}

impl PartitionProgress {
    fn key(&self) -> (&str, i32) {
        (&self.topic, self.number)
    }

    /// The part of a wait that the commit interval does not explain.
    fn excess(&self, wait_ms: u64) -> u64 {
        wait_ms.saturating_sub(self.commit_interval_ms)
    }

    fn add(&mut self, at: u64, end: i64, partition: &PartitionLag, backlog: &Backlog) {
        let waiting = match (partition.lag, backlog.pending_offsets) {
            (Some(1..), _) => Waiting::Records,
            (_, 0) => Waiting::Nothing,
            (_, pending) => Waiting::Transaction(end.saturating_sub_unsigned(pending)),
        };
        let (is_unread, is_assigned) = (partition.lag != Some(0) && backlog.next.is_none(), backlog.owner.is_some());
        // A poll that fails to read the log or to find the group does not show that a wait has ended.
        let is_inconclusive = self.state.is_some_and(|(committed, known)| match partition.committed {
            None if committed.is_some() => !is_assigned,
            same if same == committed => {
                partition.lag.is_none() || (is_unread && matches!(known, Waiting::Transaction(_)))
            }
            _ => false,
        });
        if is_inconclusive {
            return;
        }
        let before = self.state.replace((partition.committed, waiting));
        if before != self.state || (partition.committed.is_none() && is_assigned && !self.previous.is_assigned) {
            // A transaction among offsets that could not be read before may have been open for any time.
            let may_be_old = |committed| {
                self.previous.is_unread
                    && committed == partition.committed
                    && matches!(waiting, Waiting::Transaction(_))
            };
            self.has_changed = before.is_some_and(|(committed, _)| !may_be_old(committed));
            (self.since, self.growth) = (at, (end, None));
        } else if end.saturating_sub(self.growth.0) >= MIN_GROWTH {
            self.growth.1.get_or_insert(at);
        }
        self.previous = PreviousPoll { is_unread, is_assigned };
        if before.and_then(|(committed, _)| committed.zip(partition.committed)).is_some_and(|(old, new)| new < old) {
            self.rewound_until = at + WINDOW_MS;
        }
        let next = backlog.next.map_or(-1, |next| next.offset);
        if next != self.next.0 {
            self.next = (next, at);
        }
        let was_waiting = before.is_some_and(|(_, waiting)| waiting == Waiting::Records);
        let is_reached = partition.committed.unwrap_or_default().max(next) >= self.target.0;
        let readable_end = end.saturating_sub_unsigned(backlog.pending_offsets);
        if waiting != Waiting::Records || !was_waiting {
            (self.target, self.is_late) = ((readable_end, at), false);
        } else if is_reached {
            // The group reached the target at some time since the previous poll, so it was late only if that poll saw it so.
            self.is_late &= self.excess(at.saturating_sub(self.target.1)) >= LATE_MS;
            self.target = (readable_end, at);
        } else {
            self.is_late |= self.excess(at.saturating_sub(self.target.1)) >= LATE_MS;
        }
    }

    /// Whether the log may never be read, and offsets that were appended to it have waited for `STALL_MS`.
    fn has_grown(&self, at: u64, backlog: &Backlog) -> bool {
        matches!(backlog.problem, Some(ReadProblem::Unauthorized | ReadProblem::Format))
            && self.growth.1.is_some_and(|grown_at| self.excess(at.saturating_sub(grown_at)) >= STALL_MS)
    }

    fn time_lag(&self, at: u64, partition: &PartitionLag, backlog: &Backlog) -> Quantity {
        let Some(next) = backlog.next else {
            return if partition.lag == Some(0) { Quantity::exact(0) } else { Quantity::UNKNOWN };
        };
        let seen_at = self.next.1;
        match next.timestamp_ms.filter(|time| *time <= seen_at + MAX_CLOCK_SKEW_MS) {
            Some(time) if backlog.has_unknown_start => Quantity::at_most(at.saturating_sub(time)),
            Some(time) => Quantity::exact(at.saturating_sub(time)),
            None => Quantity::at_least(at.saturating_sub(seen_at)),
        }
    }

    fn overdue(&self, at: u64, backlog: &Backlog, time_lag: Quantity) -> Overdue {
        let is_recent =
            backlog.next.is_some() && time_lag.accuracy != Accuracy::AtLeast && self.excess(time_lag.value) < STALL_MS;
        if self.excess(at.saturating_sub(self.since)) >= STALL_MS {
            Overdue::Yes
        } else if self.has_changed || is_recent {
            Overdue::No
        } else {
            Overdue::Possibly
        }
    }
}

/// The status that follows from what is waiting, and for how long.
fn verdict(
    status: &GroupStatus,
    (partition, backlog): (&PartitionLag, &Backlog),
    has_record: bool,
    overdue: Overdue,
) -> Verdict {
    let Some(lag) = partition.lag else { return Verdict::Unknown };
    match overdue {
        // Nothing shows that a service that has never run would keep up.
        _ if lag == 0 && status.state == "Absent" => Verdict::Unknown,
        _ if lag == 0 && backlog.pending_offsets == 0 => Verdict::KeepsUp,
        _ if lag > 0 && status.members == 0 => {
            if has_record {
                Verdict::Stopped
            } else {
                Verdict::Unknown
            }
        }
        Overdue::No => Verdict::KeepsUp,
        _ if lag > 0 && partition.committed.is_none() && backlog.owner.is_some() => Verdict::Uncommitted,
        Overdue::Yes if lag == 0 => Verdict::Blocked,
        Overdue::Yes if has_record => Verdict::Stalled,
        Overdue::Yes | Overdue::Possibly => Verdict::Unknown,
    }
}

/// The status of a committed offset that is outside the log.
fn position_verdict(partition: &PartitionLag, backlog: &Backlog) -> Option<Verdict> {
    if partition.committed > partition.end {
        return Some(Verdict::OutOfRange);
    }
    (backlog.lost.value > 0).then_some(if backlog.may_have_lost_a_marker {
        Verdict::Unknown
    } else {
        Verdict::DataLost
    })
}

#[cfg(test)]
mod tests;
