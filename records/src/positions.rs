//! Where consumer groups are, and where they go; committing is all that touches a cluster.

mod metadata;

use std::collections::BTreeMap;

use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::types::RDKafkaErrorCode;
use rdkafka::{Offset, TopicPartitionList};
use thiserror::Error;

use crate::cluster::Error;
use crate::partitions::{Bounds, PartitionId, Partitions};
use crate::point::Point;

/// A partition as a group sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The records that there are.
    pub bounds: Bounds,
    /// The offset of the next record that the group handles; none if it has committed nothing yet.
    pub committed: Option<i64>,
    /// Where the group begins without a commit.
    pub begins: i64,
}

/// Why a group cannot go to an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Unreachable {
    /// No record has the offset yet.
    #[error("offset {offset} is beyond the end offset {end}")]
    BeyondEnd {
        /// The offset.
        offset: i64,
        /// The end.
        end: i64,
    },
    /// Records of that time are deleted.
    #[error("offset {offset} has been deleted: the log start offset is {first}")]
    Deleted {
        /// The offset.
        offset: i64,
        /// The first that there is.
        first: i64,
    },
}

impl Position {
    /// The offset of the next record that the group handles, committed or not. What is deleted is passed over.
    pub fn next(&self) -> i64 {
        self.committed.unwrap_or(self.begins).max(self.bounds.first)
    }

    /// How many offsets the group is behind the end. Compacted topics have fewer records than that.
    pub fn lag(&self) -> i64 {
        (self.bounds.end - self.next()).max(0)
    }

    /// The offset that a point means for this group: relative ones count from where it is, and stay within the bounds.
    /// `at_time` is the offset for a point that is a time.
    ///
    /// # Errors
    ///
    /// When a record is named by its offset that is not there any more, or not there yet.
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

/// What became of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Commit {
    /// All positions are those that were asked for.
    Done,
    /// Nothing has changed: somebody is in the group.
    Refused,
}

impl Partitions {
    /// Sets positions of the group that this connection is for, all in one request.
    pub fn commit(&self, offsets: &BTreeMap<PartitionId, i64>) -> Result<Commit, Error> {
        let failed = |error| self.listener.error("commit the offsets", error);
        let mut list = TopicPartitionList::with_capacity(offsets.len());
        for ((topic, partition), offset) in offsets {
            list.add_partition_offset(topic, *partition, Offset::Offset(*offset)).map_err(failed)?;
        }
        match self.client.commit(&list, CommitMode::Sync) {
            Ok(()) => Ok(Commit::Done),
            Err(error) if error.rdkafka_error_code().is_some_and(is_occupied) => Ok(Commit::Refused),
            Err(error) => Err(failed(error)),
        }
    }
}

/// Whether a code says that a group has members, of which this client is none.
fn is_occupied(code: RDKafkaErrorCode) -> bool {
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
    fn a_group_goes_where_it_is_sent_and_not_beyond() {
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
    fn a_group_without_a_commit_is_where_it_begins() {
        let fresh = Position { committed: None, ..POSITION };
        assert_eq!((fresh.next(), fresh.lag()), (10, 90));
        let behind = Position { committed: Some(3), ..POSITION };
        assert_eq!((behind.next(), behind.lag()), (10, 90));
    }
}
