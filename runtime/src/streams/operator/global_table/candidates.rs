//! Decides which row of a key is the latest, when several partitions have one.
//!
//! After a topic has gained partitions, the earlier row of a key stays in its old partition, because compaction works on one partition at
//! a time. Offsets order the records of a partition, and timestamps those of different partitions. The two can disagree, so the last
//! record of each partition is retained: the result then does not depend on the order in which the partitions are read.

use std::cmp::Reverse;

use topology_codec::{Cursor, Decode, DecodeError, Encode, encode};

/// The last record of a key in one partition.
pub(super) struct Candidate<R> {
    pub(super) partition: i32,
    pub(super) timestamp: i64,
    /// `None` for a tombstone.
    pub(super) row: Option<R>,
}

/// The candidates of a key, the latest first.
pub(super) struct Candidates<R>(Box<[Candidate<R>]>);

impl<R> Candidates<R> {
    pub(super) fn row(&self) -> Option<&R> {
        self.0.first()?.row.as_ref()
    }

    /// Whether the key is deleted, and no partition has a row that its tombstone hides.
    pub(super) fn has_only_tombstones(&self) -> bool {
        self.0.iter().all(|candidate| candidate.row.is_none())
    }

    /// If the key is deleted but still has a row in another partition: the partition and timestamp of that row.
    pub(super) fn undeleted(&self) -> Option<(i32, i64)> {
        let (latest, others) = self.0.split_first()?;
        let hidden = others.iter().find(|other| latest.row.is_none() && other.row.is_some())?;
        Some((hidden.partition, hidden.timestamp))
    }

    /// Replaces the candidate of a partition. Returns whether the new candidate is the latest. On equal timestamps, the
    /// key's current partition wins, and then the partition that was added last.
    pub(super) fn put(&mut self, new: Candidate<R>, own_partition: impl Fn() -> Option<i32>) -> bool {
        let partition = new.partition;
        if let [only] = &mut *self.0
            && only.partition == partition
        {
            *only = new;
            return true;
        }
        let mut all = std::mem::take(&mut self.0).into_vec();
        all.retain(|other| other.partition != partition);
        all.reserve_exact(1);
        all.push(new);
        all.sort_by_key(|one| Reverse((one.timestamp, own_partition() == Some(one.partition), one.partition)));
        self.0 = all.into();
        self.0[0].partition == partition
    }
}

impl<R> Default for Candidates<R> {
    fn default() -> Self {
        Self(Box::default())
    }
}

impl Candidates<Vec<u8>> {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for Candidate { partition, timestamp, row } in &self.0 {
            (*partition, *timestamp).encode(&mut out);
            encode::option(row.as_ref(), &mut out, |row, out| encode::bytes(row, out));
        }
        out
    }

    pub(super) fn read(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (mut cursor, mut all) = (Cursor::new(bytes), Vec::new());
        while !cursor.rest().is_empty() {
            let (partition, timestamp) = Decode::decode(&mut cursor)?;
            all.push(Candidate { partition, timestamp, row: cursor.option("row", Cursor::bytes)? });
        }
        Ok(Self(all.into()))
    }
}
