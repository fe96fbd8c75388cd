//! The offsets and the lag of a consumer group over time, and the rate at which it consumes.

use std::collections::VecDeque;

use provision::GroupStatus;
pub(crate) use provision::lag::Verdict;
use provision::lag::{GroupBacklog, Quantity};

use crate::offset_history::{OffsetHistory, Point};
use crate::throughput::Rate;

/// Consume rates are averages over this window.
pub(crate) const WINDOW_MS: u64 = 60_000;

/// How long the summed offsets of every poll are retained. Older history keeps one point every three minutes, which is
/// the resolution of a chart.
const RECENT_MS: u64 = 600_000;
pub(crate) const SPARSE_MS: u64 = 180_000;
pub(crate) const DAY_MS: u64 = 24 * 3_600_000;

/// The history of one group.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    recent: OffsetHistory,
    /// One point every three minutes.
    day: OffsetHistory,
    /// Only the topics from which the group has consumed records in the window.
    consumed: Vec<Consumed>,
}

#[derive(Clone, Debug)]
struct Consumed {
    topic: Box<str>,
    /// The time of a poll, and the records that were committed since the previous one.
    polls: VecDeque<(u64, Quantity)>,
}

impl History {
    /// Adds a poll. Returns its total lag, unless some is unknown: in a chart, that would look like a drop.
    pub(crate) fn add(&mut self, at: u64, status: &GroupStatus, backlog: &GroupBacklog) -> Option<u64> {
        self.add_consumed(at, status, backlog);
        let lag = backlog.comparable_lag(status).and(backlog.lag(status)).filter(|_| status.problem.is_none())?.value;
        let mut total = Point { at, committed: 0, end: 0, lag };
        for (partition, backlog) in backlog.of(status).filter(|(partition, _)| partition.lag.is_some()) {
            total.committed =
                total.committed.saturating_add(partition.committed.or(backlog.log_start_offset).unwrap_or_default());
            total.end = total.end.saturating_add(partition.end.unwrap_or_default());
        }
        self.recent.add(total);
        self.recent.remove_before(at.saturating_sub(RECENT_MS));
        if self.day.last().is_none_or(|last| at >= last.at + SPARSE_MS) {
            self.day.add(total);
            self.day.remove_before(at.saturating_sub(DAY_MS));
        }
        Some(lag)
    }

    fn add_consumed(&mut self, at: u64, status: &GroupStatus, backlog: &GroupBacklog) {
        for (partition, backlog) in backlog.of(status).filter(|(_, backlog)| backlog.consumed != Quantity::default()) {
            let known = self.consumed.iter().position(|consumed| *consumed.topic == partition.topic);
            let index = known.unwrap_or_else(|| {
                self.consumed.push(Consumed { topic: partition.topic.as_str().into(), polls: VecDeque::new() });
                self.consumed.len() - 1
            });
            match self.consumed[index].polls.back_mut() {
                Some((time, records)) if *time == at => *records = *records + backlog.consumed,
                _ => self.consumed[index].polls.push_back((at, backlog.consumed)),
            }
        }
        self.consumed.retain_mut(|consumed| {
            consumed.polls.retain(|(time, _)| time + WINDOW_MS > at);
            !consumed.polls.is_empty()
        });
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

    /// Every poll of the last ten minutes.
    pub(crate) fn recent(&self) -> &OffsetHistory {
        &self.recent
    }

    /// A point every three minutes, for up to a day.
    pub(crate) fn day(&self) -> &OffsetHistory {
        &self.day
    }

    /// The rate at which the group has consumed a topic in the minute before `now_ms`; `None` without two polls in it.
    pub(crate) fn consume_rate(&self, topic: &str, now_ms: u64) -> Option<Rate> {
        let from = self.recent.points().find(|point| point.at + WINDOW_MS >= now_ms)?.at;
        let to = self.recent.last()?.at;
        let polls =
            self.consumed.iter().filter(|consumed| &*consumed.topic == topic).flat_map(|consumed| &consumed.polls);
        Rate::of(
            polls.filter(|(at, _)| from < *at && *at <= to).map(|(_, records)| *records).sum(),
            to.checked_sub(from)?,
        )
    }
}

#[cfg(test)]
mod tests {
    use provision::lag::LagReport;
    use provision::observed::PartitionLag;

    use super::*;

    /// A group that is polled every two seconds, and consumes ten records of twenty offsets in each interval.
    fn history(polls: u64) -> History {
        let mut history = History::default();
        for poll in 0..polls {
            let offset = Some(poll.cast_signed() * 20);
            let partition =
                PartitionLag { topic: "orders".to_owned(), partition: 0, committed: offset, end: offset, lag: Some(0) };
            let (group, state, consumers) = Default::default();
            let groups = [GroupStatus {
                group,
                state,
                members: 1,
                consumers,
                partitions: vec![partition],
                lag: Some(0),
                problem: None,
            }];
            let mut backlog = LagReport::assumed(&groups).groups.remove(0);
            backlog.partitions[0].consumed = Quantity::exact(10);
            history.add(poll * 2_000, &groups[0], &backlog);
        }
        history
    }

    #[test]
    fn the_consume_rate_counts_the_records_of_the_last_minute() {
        let rate = |polls, topic, now_ms| history(polls).consume_rate(topic, now_ms).map(|rate| rate.to_string());
        assert_eq!(
            [rate(60, "orders", 119_000), rate(60, "notes", 119_000)],
            [Some("5/s".to_owned()), Some("0/s".to_owned())]
        );
        assert_eq!([rate(1, "orders", 0), rate(60, "orders", 200_000)], [None, None]);
    }

    #[test]
    fn a_day_of_history_takes_less_than_eight_kilobytes() {
        let history = history(60 * 30 * 25);
        assert_eq!(history.recent().points().count(), 301);
        assert_eq!(history.day().points().count(), 24 * 20 + 1);
        let bytes = history.recent.heap_bytes() + history.day.heap_bytes();
        assert!(bytes < 8_000, "a thousand groups take {bytes} kB");
    }
}
