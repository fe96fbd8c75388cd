//! Changelog topics. Each commit writes the changes of the stores to them, and `restore` reads them on assignment.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::restore::ClusterChangelogs;
use crate::record::owned::OwnedRecord;

/// Where changelogs are stored.
#[derive(Clone)]
pub(crate) enum Changelogs {
    Cluster(Arc<ClusterChangelogs>),
    /// In memory, for tests.
    Memory(MemoryChangelogs),
}

/// Compacted changelogs in memory: the last change of each key.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryChangelogs {
    changes: Arc<Mutex<BTreeMap<ChangelogKey, ChangelogRecord>>>,
    /// The latest event time, by sub-topology and partition.
    latest: Arc<Mutex<BTreeMap<(usize, i32), i64>>>,
}

/// A topic, a partition and a key.
type ChangelogKey = (&'static str, i32, Vec<u8>);
type ChangelogRecord = (Option<Vec<u8>>, i64);

impl MemoryChangelogs {
    pub(crate) fn put(&self, topic: &'static str, partition: i32, key: Vec<u8>, change: ChangelogRecord) {
        self.changes.lock().unwrap_or_else(PoisonError::into_inner).insert((topic, partition, key), change);
    }

    /// Replaces the latest event time of a task with the result of `set`, which receives the previous time. Returns the
    /// new time.
    pub(crate) fn latest(&self, sub_topology: usize, partition: i32, set: impl FnOnce(Option<i64>) -> i64) -> i64 {
        let mut all = self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = set(all.get(&(sub_topology, partition)).copied());
        all.insert((sub_topology, partition), latest);
        latest
    }

    pub(crate) fn each<E>(
        &self,
        partition: i32,
        mut visit: impl FnMut(&str, &[u8], Option<&[u8]>, i64) -> Result<(), E>,
    ) -> Result<(), E> {
        let changes = self.changes.lock().unwrap_or_else(PoisonError::into_inner);
        let of_partition = changes.iter().filter(|((_, of, _), _)| *of == partition);
        of_partition
            .into_iter()
            .try_for_each(|((topic, _, key), (value, time))| visit(topic, key, value.as_deref(), *time))
    }

    /// All changes as changelog records.
    pub(crate) fn all(&self) -> Vec<(&'static str, OwnedRecord)> {
        let changes = self.changes.lock().unwrap_or_else(PoisonError::into_inner);
        let record = |((topic, partition, key), (value, time)): (&ChangelogKey, &ChangelogRecord)| {
            let (key, value, timestamp) = (Some(key.clone()), value.clone(), Some(*time));
            (*topic, OwnedRecord { partition: *partition, key, value, timestamp, ..OwnedRecord::default() })
        };
        changes.iter().map(record).collect()
    }
}
