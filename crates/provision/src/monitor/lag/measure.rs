//! Replaces the differences between offsets with the records that each group can still read.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Instant;

use topology::internal::ir::Start;

use super::backlog::{Backlog, GroupBacklog, LagReport, ReadProblem};
use super::list_offsets::LogEnd;
use super::quantity::Quantity;
use super::subscription::Subscription;
use super::{GroupStatus, PartitionLag};
use crate::client::cluster::Cluster;
use crate::client::cluster::offsets::{PartitionId, fetch_each};
use crate::monitor::log_index::partition::{PartitionIndex, Position};
use crate::monitor::log_index::{ListingTime, LogIndex};

/// The offsets and the assignments of groups, before the log is read.
pub(crate) struct GroupOffsets {
    /// Each group with the owners of its partitions. Its lag is still the difference between two offsets.
    pub(crate) groups: Vec<(GroupStatus, GroupBacklog)>,
    /// The end offsets of the groups' partitions, and possibly of others.
    pub(crate) ends: BTreeMap<PartitionId, i64>,
    pub(crate) time: ListingTime,
    /// Why groups may be missing.
    pub(crate) listing_problem: Option<String>,
}

impl GroupOffsets {
    /// The topics whose records decide the lag of a group.
    pub(crate) fn topics_with_lag(&self) -> Vec<&str> {
        let partitions = self.groups.iter().flat_map(|(status, _)| &status.partitions);
        let behind = partitions.filter(|partition| Some(partition.committed.unwrap_or_default()) < partition.end);
        Vec::from_iter(behind.map(|partition| partition.topic.as_str()).collect::<BTreeSet<_>>())
    }
}

/// A partition of a group, with where the group reads it.
struct Cursor<'a> {
    group: &'a str,
    partition: &'a mut PartitionLag,
    backlog: &'a mut Backlog,
    position: Position,
}

impl Cluster {
    /// Counts the lag of the groups in records. A log that cannot be read leaves an upper bound, and is no error.
    pub(crate) async fn count_lag(
        &self,
        index: &mut LogIndex,
        GroupOffsets { mut groups, ends, time, listing_problem }: GroupOffsets,
        subscriptions: &[Subscription],
    ) -> (Vec<GroupStatus>, LagReport) {
        index.add_ends(self, &ends, time);
        drop(ends);
        let mut cursors: Vec<Cursor<'_>> = groups.iter_mut().flat_map(|group| cursors(group, subscriptions)).collect();
        self.add_starts(index, &mut cursors).await;
        self.confirm_losses(&mut cursors).await;
        index.partitions_mut().for_each(|index| index.positions.clear());
        for Cursor { partition, position, .. } in &cursors {
            if let Some(index) = index.partition_mut(&partition.topic, partition.partition) {
                index.positions.reserve_exact(1);
                index
                    .positions
                    .insert(index.positions.partition_point(|other| other.group < position.group), *position);
            }
        }
        let now = Instant::now();
        index.read(self, now).await;
        for cursor in cursors {
            if let Some(index) = index.partition(&cursor.partition.topic, cursor.partition.partition) {
                cursor.count(index, now);
            }
        }
        let (mut groups, backlogs): (Vec<_>, Vec<_>) = groups.into_iter().unzip();
        for group in &mut groups {
            group.lag = group.partitions.iter().filter_map(|partition| partition.lag).reduce(u64::saturating_add);
        }
        (groups, LagReport { groups: backlogs, topics: index.finish(now), read_time: now.elapsed(), listing_problem })
    }

    /// Lists the log start offsets of the partitions on which a group is behind, and completes the positions.
    async fn add_starts(&self, index: &mut LogIndex, cursors: &mut Vec<Cursor<'_>>) {
        let is_behind = |cursor: &Cursor<'_>| Some(cursor.position.offset) < cursor.partition.end;
        let behind = cursors.iter().filter(|cursor| is_behind(cursor)).map(Cursor::id).collect();
        let starts = self.list_offsets(behind, LogEnd::Start).await.unwrap_or_default();
        cursors.retain_mut(|cursor| {
            let Some(index) = index.partition_mut(&cursor.partition.topic, cursor.partition.partition) else {
                return false;
            };
            if is_behind(cursor) {
                // Retention may have passed the end offset since that was listed.
                let start = starts.get(&cursor.id()).copied().min(cursor.partition.end);
                (cursor.backlog.log_start_offset, index.start) = (start, start.or(index.start));
                let Some(start) = start else {
                    (cursor.partition.lag, cursor.backlog.problem) = (None, Some(ReadProblem::Unavailable));
                    cursor.backlog.lost = Quantity::UNKNOWN;
                    return false;
                };
                cursor.position.offset = cursor.partition.committed.unwrap_or(start);
            }
            let previous = index.positions.binary_search_by_key(&cursor.position.group, |position| position.group);
            if let Ok(previous) = previous.map(|found| index.positions[found]) {
                cursor.position.previous = Some(previous.offset);
                cursor.position.is_lost = previous.is_lost && previous.offset == cursor.position.offset;
            }
            true
        });
    }

    /// Fetches the offsets of the groups that newly seem to have lost records once more. A group that deletes what it
    /// has read, as from a repartition topic, may have committed and deleted records between two requests of this poll.
    async fn confirm_losses(&self, cursors: &mut [Cursor<'_>]) {
        let is_suspect = |cursor: &Cursor<'_>| {
            !cursor.position.is_lost && Some(cursor.position.offset) < cursor.backlog.log_start_offset
        };
        let names: BTreeSet<&str> =
            cursors.iter().filter(|cursor| is_suspect(cursor)).map(|cursor| cursor.group).collect();
        let offsets = fetch_each(&self.admin, &Vec::from_iter(names)).await;
        for cursor in cursors.iter_mut().filter(|cursor| is_suspect(cursor)) {
            let committed = offsets.get(cursor.group).and_then(|offsets| *offsets.as_ref().ok()?.get(&cursor.id())?);
            cursor.position.is_lost = committed < cursor.backlog.log_start_offset;
        }
    }
}

/// The partitions on which a group has a lag to count. Clears the lag of the others.
fn cursors<'a>(
    (status, backlog): &'a mut (GroupStatus, GroupBacklog),
    subscriptions: &[Subscription],
) -> impl Iterator<Item = Cursor<'a>> + use<'a> {
    let GroupStatus { group, partitions, problem, .. } = status;
    let subscription = subscriptions.iter().find(|subscription| subscription.group.as_str() == group);
    let starts_at_earliest = subscription.is_some_and(|subscription| subscription.start == Start::Earliest);
    let (group, is_complete, mut hasher) = (group.as_str(), problem.is_none(), DefaultHasher::new());
    group.hash(&mut hasher);
    partitions.iter_mut().zip(&mut backlog.partitions).filter_map(move |(partition, backlog)| {
        partition.lag = None;
        let will_read = is_complete && (starts_at_earliest || backlog.owner.is_some());
        let offset = partition.committed.or(will_read.then_some(0))?;
        let Some(end) = partition.end else {
            (backlog.problem, backlog.lost) = (Some(ReadProblem::Unavailable), Quantity::UNKNOWN);
            return None;
        };
        backlog.has_unknown_start = partition.committed.is_none() && !starts_at_earliest;
        let position = Position { group: hasher.finish(), offset, previous: None, is_lost: false };
        (offset <= end).then_some(Cursor { group, partition, backlog, position })
    })
}

impl Cursor<'_> {
    fn id(&self) -> PartitionId {
        (self.partition.topic.clone(), self.partition.partition)
    }

    fn count(self, index: &PartitionIndex, now: Instant) {
        let Self { partition, backlog, position, .. } = self;
        let unread = index.unread(position.offset);
        let end = partition.end.unwrap_or_default();
        let rest = u64::try_from(end - unread.start.max(unread.end)).unwrap_or_default();
        let lag = if unread.start > unread.end && partition.committed >= Some(unread.start) {
            // Only a `read_uncommitted` consumer gets past an open transaction, and the log is not read that far.
            Quantity::at_most(rest)
        } else {
            backlog.pending_offsets = rest;
            index.count(unread.clone(), now)
        };
        let lag = if backlog.has_unknown_start { Quantity::at_most(lag.value) } else { lag };
        let records = index.single_records(lag);
        (partition.lag, backlog.accuracy) = (Some(records.value), lag.accuracy);
        (backlog.kafka_records, backlog.unpacked_accuracy) = (Some(lag.value), records.accuracy);
        backlog.next = index.next_record(unread.clone());
        backlog.problem = index.problem().filter(|_| !lag.is_exact());
        if position.is_lost {
            backlog.lost = index.count(position.offset..unread.start, now);
            backlog.may_have_lost_a_marker =
                backlog.lost == Quantity::at_most(1) && (index.has_transactions || backlog.next.is_none());
            backlog.lost = index.single_records(backlog.lost);
        }
        if let Some(previous) = position.previous.filter(|previous| partition.committed > Some(*previous)) {
            backlog.consumed = index.single_records(index.estimate(previous..position.offset));
        }
    }
}
