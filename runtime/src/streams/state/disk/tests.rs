//! Fixtures for tests of stores on disk: a temporary state directory, and a changelog in memory.

mod operators;
mod recovery;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::budget::Budget;
use super::checkpoint::LocalStore;
use super::directory::StateDirectory;
use super::{CHECKPOINT, Disk, Tree};
use crate::stream::Store;
use crate::streams::state::changelog_reader::LogExtent;
use crate::streams::state::snapshot::ChangelogPosition;

const TOPIC: (i64, i64) = (1, 2);

pub(crate) type Record = (Vec<u8>, Option<Vec<u8>>, i64);

/// A state directory that is deleted on drop.
pub(crate) struct TempDirectory(PathBuf, StateDirectory);

impl TempDirectory {
    pub(crate) fn new(test: &str, budget: usize) -> Self {
        let parent =
            Some(PathBuf::from("/dev/shm")).filter(|memory| memory.is_dir()).unwrap_or_else(std::env::temp_dir);
        let path = parent.join(format!("topology-disk-{test}-{}", std::process::id()));
        fs::remove_dir_all(&path).ok();
        Self(path.clone(), StateDirectory::new(path, Budget::synchronous(budget)))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    pub(crate) fn directory(&self) -> &StateDirectory {
        &self.1
    }

    /// A section of a new tree.
    pub(crate) fn disk(&self) -> Disk {
        let lease = self.1.lease("store").expect("the directory is writable");
        Disk::of(&Tree::open(lease, &self.1.budget, (&[CHECKPOINT], |_: &[u8]| false)).expect("it is new"))
    }

    /// Opens a store whose changelog has `end` records. Also returns the changelog offset of its checkpoint.
    pub(crate) fn open(&self, store: &mut dyn Store, end: usize) -> std::io::Result<(LocalStore, Option<usize>)> {
        let changelog = LogExtent { topic: "changelog", id: Some(TOPIC), first: 0, end: end as i64 };
        let (local, position) = LocalStore::open(&self.1, "store", Some(&changelog), store)?;
        Ok((local, position.map(|position| position.next as usize)))
    }
}

impl Drop for TempDirectory {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.0).ok();
    }
}

/// The files of all stores in a state directory, in order.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = |folder: &Path| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let stores = entries(folder).filter(|path| path.extension().is_some_and(|extension| extension == "lsm"));
    let all = stores.flat_map(|store| entries(&store).chain(entries(&store.join("tables"))));
    let mut files: Vec<PathBuf> = all.filter(|path| path.is_file()).collect();
    files.sort();
    files
}

pub(crate) fn at(next: usize) -> ChangelogPosition {
    ChangelogPosition { topic: TOPIC, next: next as i64 }
}

pub(crate) fn commit(store: &mut dyn Store, log: &mut Vec<Record>) {
    store.changes(&mut |key, value, time| log.push((key.to_vec(), value.map(<[u8]>::to_vec), time)));
}

pub(crate) fn restore(store: &mut dyn Store, records: &[Record]) {
    for (key, value, time) in records {
        store.restore(key, value.as_deref(), *time).expect("the store has written it");
    }
}

/// The values that a changelog retains after compaction.
pub(crate) fn compacted(log: &[Record]) -> BTreeMap<&[u8], &[u8]> {
    let last: BTreeMap<&[u8], _> = log.iter().map(|(key, value, _)| (key.as_slice(), value.as_deref())).collect();
    last.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}

pub(crate) fn rng(seed: u64) -> impl FnMut(i64) -> i64 {
    let mut rng = fastrand::Rng::with_seed(seed);
    move |sides| rng.i64(0..sides)
}
