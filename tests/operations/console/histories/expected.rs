//! Derives the lag and the status of a group from the logs, by the rules of the manual.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::groups::GroupState;
use super::oracle::{Logs, PartitionId, Record, now};

/// The statuses in JSON and on pages, the least serious first. A group has the most serious one of its partitions.
pub(super) const STATUSES: [(&str, &str); 9] = [
    ("keeps-up", "Healthy"),
    ("unknown", "Unknown"),
    ("falls-behind", "Falling behind"),
    ("blocked", "Blocked"),
    ("uncommitted", "Not committing"),
    ("stalled", "Stalled"),
    ("stopped", "Stopped"),
    ("out-of-range", "Out of range"),
    ("data-lost", "Losing records"),
];

/// The statuses that a console reports only after it has watched a partition for 30 seconds.
const DELAYED: [&str; 3] = ["blocked", "uncommitted", "stalled"];

/// How long a console has been watching.
#[derive(Clone, Copy)]
pub(super) enum Watched<'a> {
    /// Long enough for every status.
    Throughout,
    /// It has reported these groups, and the cluster has changed since.
    Since(&'a [ExpectedGroup]),
    /// It has only just started.
    Briefly,
}

#[derive(Clone, Debug)]
pub(super) struct ExpectedGroup {
    pub(super) name: String,
    pub(super) is_declared: bool,
    pub(super) members: usize,
    pub(super) partitions: Vec<ExpectedPartition>,
}

#[derive(Clone, Debug)]
pub(super) struct ExpectedPartition {
    pub(super) id: PartitionId,
    pub(super) committed: Option<i64>,
    pub(super) end: i64,
    pub(super) owner: Option<String>,
    /// The number of records that the group can still read; unknown if its offset is beyond the end.
    pub(super) lag: Option<usize>,
    /// The first of those records.
    pub(super) next: Option<Record>,
    /// Whether the console knows where the group starts: it has committed, or the manifest declares it.
    has_position: bool,
    /// The number of records that were deleted unread: at least those that the oracle has seen, and at most one for each offset.
    pub(super) lost: RangeInclusive<i64>,
    /// The number of offsets that an open transaction withholds from the group.
    pub(super) withheld: i64,
    /// The status after 30 seconds without a change, and then those that are also right until then.
    pub(super) statuses: Vec<&'static str>,
}

impl ExpectedGroup {
    pub(super) fn of(group: &GroupState, logs: &Logs, watched: Watched<'_>) -> Self {
        let is_subscribed = group.members > 0 || group.is_declared;
        let listed = group.partitions.iter().filter(|id| is_subscribed || group.committed.contains_key(id));
        let mut partitions: Vec<_> = listed.map(|id| ExpectedPartition::of(group, id, logs)).collect();
        partitions.sort_by(|one, other| one.id.cmp(&other.id));
        for partition in &mut partitions {
            partition.allow_for_delay(&group.name, watched);
            if *partition.lost.end() > 0 && partition.statuses[0] != "data-lost" {
                partition.statuses.extend(["unknown", "data-lost"]);
            }
        }
        Self { name: group.name.clone(), is_declared: group.is_declared, members: group.members, partitions }
    }

    pub(super) fn lag(&self) -> Option<usize> {
        self.partitions.iter().filter_map(|partition| partition.lag).reduce(|sum, lag| sum + lag)
    }

    /// Each topic, with the group as if it read only that topic.
    pub(super) fn by_topic(&self) -> impl Iterator<Item = (&str, Self)> {
        let topics = self.partitions.chunk_by(|one, other| one.id.0 == other.id.0);
        topics.map(|part| (part[0].id.0.as_str(), Self { partitions: part.to_vec(), ..self.clone() }))
    }

    /// In milliseconds.
    pub(super) fn time_lag(&self) -> i64 {
        self.partitions.iter().map(ExpectedPartition::time_lag).max().unwrap_or(0)
    }

    /// Whether the time lag of every partition is known.
    pub(super) fn has_time_lag(&self) -> bool {
        !self.partitions.is_empty() && self.partitions.iter().all(|partition| partition.lag.is_some())
    }

    /// The statuses that are right for the group.
    pub(super) fn statuses(&self) -> BTreeSet<&'static str> {
        let rank = |status: &&str| STATUSES.iter().position(|(name, _)| name == status);
        let mildest = self.partitions.iter().filter_map(|partition| partition.statuses.iter().map(rank).min());
        let Some(floor) = mildest.max() else { return ["unknown"].into() };
        let all = self.partitions.iter().flat_map(|partition| partition.statuses.iter().copied());
        all.filter(|status| rank(status) >= floor).collect()
    }
}

impl ExpectedPartition {
    fn of(group: &GroupState, id: &PartitionId, logs: &Logs) -> Self {
        let (log, committed) = (&logs[id], group.committed.get(id).copied());
        let position = committed.unwrap_or(log.start);
        let (unread, withheld) = (log.from(position), (log.end - log.stable.max(position)).max(0));
        let deleted = position.min(log.start)..log.start;
        let seen = i64::try_from(log.past.offsets.range(deleted.clone()).count()).expect("a log is short");
        let status = match committed {
            // A single offset may have been a transaction marker, which nothing can tell once it is deleted.
            _ if seen > 1 || log.past.start - position > 1 => "data-lost",
            _ if position > log.end => "out-of-range",
            _ if unread.is_empty() && withheld > 0 => "blocked",
            _ if unread.is_empty() => "keeps-up",
            _ if group.members == 0 => "stopped",
            None => "uncommitted",
            Some(_) => "stalled",
        };
        Self {
            id: id.clone(),
            committed,
            end: log.end,
            owner: group.owners.get(id).cloned(),
            lag: (position <= log.end).then_some(unread.len()),
            next: unread.first().cloned(),
            has_position: committed.is_some() || group.is_declared,
            lost: seen..=deleted.end - deleted.start,
            withheld,
            statuses: vec![status],
        }
    }

    /// In milliseconds.
    pub(super) fn time_lag(&self) -> i64 {
        self.next.as_ref().map_or(0, |record| now() - record.timestamp)
    }

    /// Whether the lag and the time lag are only upper bounds, because the group may have started at a later offset.
    pub(super) fn is_bound(&self) -> bool {
        !self.has_position && self.next.is_some()
    }

    fn allow_for_delay(&mut self, group: &str, watched: Watched<'_>) {
        let status = self.statuses[0];
        let is_unchanged = |earlier: &Self| {
            (&earlier.id, earlier.committed, earlier.statuses[0]) == (&self.id, self.committed, status)
                && (status != "blocked" || earlier.end == self.end)
        };
        let others: &[&str] = match watched {
            _ if !DELAYED.contains(&status) => &[],
            Watched::Throughout => &[],
            Watched::Since(groups)
                if groups
                    .iter()
                    .any(|earlier| earlier.name == group && earlier.partitions.iter().any(is_unchanged)) =>
            {
                &[]
            }
            // Nothing shows that a group is working on an old backlog until it commits.
            Watched::Briefly if self.time_lag() > 60_000 => &["unknown"],
            Watched::Since(_) | Watched::Briefly => &["unknown", "keeps-up", "falls-behind"],
        };
        self.statuses.extend(others);
    }
}
