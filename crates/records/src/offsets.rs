//! Computes and commits new offsets for a consumer group. Only the commit contacts the cluster.

pub(crate) mod group;
mod metadata;

use std::collections::BTreeMap;

use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::types::RDKafkaErrorCode;
use rdkafka::{Offset, TopicPartitionList};
use thiserror::Error;

use crate::cluster::Error;
use crate::partitions::{Bounds, PartitionId, Partitions};
use crate::point::Point;

/// The offsets of a group in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The start and end offsets of the partition.
    pub bounds: Bounds,
    /// The committed offset, if there is one.
    pub committed: Option<i64>,
    /// The offset at which the group starts if it has no committed offset.
    pub begins: i64,
}

/// Why a group cannot be moved to an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Unreachable {
    /// The offset is beyond the end offset.
    #[error("offset {offset} is beyond the end offset {end}")]
    BeyondEnd {
        /// The requested offset.
        offset: i64,
        /// The end offset.
        end: i64,
    },
    /// The record at the offset has been deleted.
    #[error("offset {offset} has been deleted: the log start offset is {first}")]
    Deleted {
        /// The requested offset.
        offset: i64,
        /// The log start offset.
        first: i64,
    },
}

impl Position {
    /// The offset of the next record that the group will consume, with or without a commit. Deleted records are
    /// skipped.
    pub fn next(&self) -> i64 {
        self.committed.unwrap_or(self.begins).max(self.bounds.first)
    }

    /// The lag in offsets. Transactions and compaction leave fewer records than that.
    pub fn lag(&self) -> i64 {
        (self.bounds.end - self.next()).max(0)
    }

    /// Resolves a point to an offset for this group. A relative point counts from the group's position and is clamped
    /// to the bounds. `at_time` is the offset for a timestamp.
    ///
    /// # Errors
    ///
    /// If an explicit offset is before the log start offset or beyond the end offset.
    pub fn target(&self, point: Point, at_time: Option<i64>) -> Result<i64, Unreachable> {
        let Bounds { first, end } = self.bounds;
        match point {
            Point::Earliest => Ok(first),
            Point::Latest => Ok(end),
            Point::Relative(count) => Ok(self.next().saturating_add(count).clamp(first, end)),
            Point::Time(_) => Ok(at_time.unwrap_or(end)),
            Point::Offset(offset) if offset > end => Err(Unreachable::BeyondEnd { offset, end }),
            Point::Offset(offset) if offset < first => Err(Unreachable::Deleted { offset, first }),
            Point::Offset(offset) => Ok(offset),
        }
    }
}

/// The result of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Commit {
    /// All offsets were committed.
    Done,
    /// Nothing was committed, because the group has members.
    Refused,
}

impl Partitions {
    /// Commits offsets for this connection's group, in one request.
    pub fn commit(&self, offsets: &BTreeMap<PartitionId, i64>) -> Result<Commit, Error> {
        let failed = |error| self.errors.error("commit the offsets", error);
        let mut list = TopicPartitionList::with_capacity(offsets.len());
        for ((topic, partition), offset) in offsets {
            list.add_partition_offset(topic, *partition, Offset::Offset(*offset)).map_err(failed)?;
        }
        self.commit_list(&list)
    }

    fn commit_list(&self, list: &TopicPartitionList) -> Result<Commit, Error> {
        match self.client.commit(list, CommitMode::Sync) {
            Ok(()) => Ok(Commit::Done),
            Err(error) if error.rdkafka_error_code().is_some_and(has_active_members) => Ok(Commit::Refused),
            Err(error) => Err(self.errors.error("commit the offsets", error)),
        }
    }
}

/// Whether a commit was rejected because the group has active members, and this client is not one of them.
fn has_active_members(code: RDKafkaErrorCode) -> bool {
    use RDKafkaErrorCode::{
        FencedMemberEpoch, IllegalGeneration, RebalanceInProgress, StaleMemberEpoch, UnknownMemberId,
    };
    matches!(code, UnknownMemberId | IllegalGeneration | RebalanceInProgress | StaleMemberEpoch | FencedMemberEpoch)
}

#[cfg(test)]
mod tests {
    use super::*;

    const POSITION: Position = Position { bounds: Bounds { first: 10, end: 100 }, committed: Some(40), begins: 10 };

    #[test]
    fn targets_stay_within_the_partition_bounds() {
        let target = |point| POSITION.target(point, Some(55));
        assert_eq!(target(Point::Earliest), Ok(10));
        assert_eq!(target(Point::Latest), Ok(100));
        assert_eq!(target(Point::Relative(-5)), Ok(35));
        assert_eq!(target(Point::Relative(-50)), Ok(10));
        assert_eq!(target(Point::Relative(500)), Ok(100));
        assert_eq!(target(Point::Time(0)), Ok(55));
        assert_eq!(target(Point::Offset(100)), Ok(100));
        assert_eq!(target(Point::Offset(101)), Err(Unreachable::BeyondEnd { offset: 101, end: 100 }));
        assert_eq!(target(Point::Offset(9)), Err(Unreachable::Deleted { offset: 9, first: 10 }));
    }

    #[test]
    fn a_missing_or_deleted_committed_offset_falls_back_to_the_start() {
        let fresh = Position { committed: None, ..POSITION };
        assert_eq!((fresh.next(), fresh.lag()), (10, 90));
        let behind = Position { committed: Some(3), ..POSITION };
        assert_eq!((behind.next(), behind.lag()), (10, 90));
    }
}
