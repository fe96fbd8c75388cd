//! The topics that hold what stores have changed: written with every commit, read when a partition begins (`restore`).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::restore::ClusterChangelogs;
use crate::record::owned::OwnedRecord;

/// Where changelogs are.
#[derive(Clone)]
pub(crate) enum Changelogs {
    /// On a cluster.
    Cluster(Arc<ClusterChangelogs>),
    /// With whoever tests the service.
    Memory(MemoryChangelogs),
}

/// The last change of each key, by topic.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryChangelogs {
    changes: Arc<Mutex<BTreeMap<ChangelogKey, ChangelogRecord>>>,
    /// The time of the latest record, by part and partition.
    latest: Arc<Mutex<BTreeMap<(usize, i32), i64>>>,
}

/// A topic, a partition and a key; the value and its time.
type ChangelogKey = (&'static str, i32, Vec<u8>);
type ChangelogRecord = (Option<Vec<u8>>, i64);

impl MemoryChangelogs {
    pub(crate) fn put(&self, topic: &'static str, partition: i32, key: Vec<u8>, change: ChangelogRecord) {
        self.changes.lock().unwrap_or_else(PoisonError::into_inner).insert((topic, partition, key), change);
    }

    /// Sets the time of the latest record that a part has had in a partition, given what was set before. Says what it is then.
    pub(crate) fn latest(&self, part: usize, partition: i32, set: impl FnOnce(Option<i64>) -> i64) -> i64 {
        let mut all = self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = set(all.get(&(part, partition)).copied());
        all.insert((part, partition), latest);
        latest
    }

    /// Hands on what is kept for a partition.
    pub(crate) fn each<E>(
        &self,
        partition: i32,
        mut see: impl FnMut(&str, &[u8], Option<&[u8]>, i64) -> Result<(), E>,
    ) -> Result<(), E> {
        let kept = self.changes.lock().unwrap_or_else(PoisonError::into_inner);
        let of_partition = kept.iter().filter(|((_, of, _), _)| *of == partition);
        of_partition
            .into_iter()
            .try_for_each(|((topic, _, key), (value, time))| see(topic, key, value.as_deref(), *time))
    }

    /// Each as the record that tells it.
    pub(crate) fn all(&self) -> Vec<(&'static str, OwnedRecord)> {
        let kept = self.changes.lock().unwrap_or_else(PoisonError::into_inner);
        let record = |((topic, partition, key), (value, time)): (&ChangelogKey, &ChangelogRecord)| {
            let (key, value, timestamp) = (Some(key.clone()), value.clone(), Some(*time));
            (*topic, OwnedRecord { partition: *partition, key, value, timestamp, ..OwnedRecord::default() })
        };
        kept.iter().map(record).collect()
    }
}

/// Changes on their way to the producer, in one buffer.
#[derive(Debug, Default)]
pub(crate) struct ChangelogBuffer {
    bytes: Vec<u8>,
    changes: Vec<(usize, usize, Option<usize>, i64)>,
}

/// What one key of a store has now.
#[derive(Debug)]
pub(crate) struct Changed<'a> {
    /// The number of the store.
    pub(crate) store: usize,
    pub(crate) key: &'a [u8],
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) time: i64,
}

impl ChangelogBuffer {
    pub(crate) fn push(&mut self, store: usize, key: &[u8], value: Option<&[u8]>, time: i64) {
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value.unwrap_or_default());
        self.changes.push((store, key.len(), value.map(<[u8]>::len), time));
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Changed<'_>> {
        let mut rest = self.bytes.as_slice();
        self.changes.iter().map(move |(store, key, value, time)| {
            let (key, behind) = rest.split_at(*key);
            let (bytes, behind) = behind.split_at(value.unwrap_or_default());
            rest = behind;
            Changed { store: *store, key, value: value.map(|_| bytes), time: *time }
        })
    }
}
