//! Maps each leader epoch to its start offset (KIP-101).

/// The leader epochs of a log and their start offsets, both in ascending order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LeaderEpochCache {
    entries: Vec<(i32, i64)>,
}

impl LeaderEpochCache {
    /// Records that `epoch` starts at `offset`. This replaces any earlier epoch that has no records.
    pub(crate) fn begin(&mut self, epoch: i32, offset: i64) {
        if epoch < 0 || self.entries.last().is_some_and(|(latest, _)| *latest >= epoch) {
            return;
        }
        while self.entries.last().is_some_and(|(_, start)| *start >= offset) {
            self.entries.pop();
        }
        self.entries.push((epoch, offset));
    }

    pub(crate) fn latest(&self) -> Option<i32> {
        self.entries.last().map(|(epoch, _)| *epoch)
    }

    /// Returns the leader epoch of an offset.
    pub(crate) fn at(&self, offset: i64) -> Option<i32> {
        let after = self.entries.partition_point(|(_, start)| *start <= offset);
        self.entries.get(after.checked_sub(1)?).map(|(epoch, _)| *epoch)
    }

    /// Returns the largest epoch that is at most `requested`, and its end offset: the start of the next epoch, or
    /// `log_end` for the latest epoch.
    pub(crate) fn end(&self, requested: i32, log_end: i64) -> Option<(i32, i64)> {
        let after = self.entries.partition_point(|(epoch, _)| *epoch <= requested);
        match self.entries.get(after) {
            None if self.latest() == Some(requested) => Some((requested, log_end)),
            Some((_, next_start)) if requested >= 0 => {
                let epoch = after.checked_sub(1).map_or(requested, |before| self.entries[before].0);
                Some((epoch, *next_start))
            }
            _ => None,
        }
    }

    /// Drops the entries before a new log start offset.
    pub(crate) fn trim(&mut self, offset: i64) {
        let after = self.entries.partition_point(|(_, start)| *start <= offset);
        if let Some(last) = after.checked_sub(1) {
            self.entries[last].1 = offset;
            self.entries.drain(..last);
        }
    }
}
