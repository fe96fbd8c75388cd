//! The state directory and its faults: snapshots are truncated, damaged and swapped, disks are full, and the files of stores on disk
//! are torn, also while they are open.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::world::World;
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::snapshot::Snapshots;

/// The memory budget of an instance. It fits only a few entries per store, so most commits flush the caches.
const BUDGET: usize = 20_000;

/// A temporary directory that is deleted on drop.
pub(super) struct Files {
    pub(super) folder: PathBuf,
    pub(super) snapshots: Arc<Snapshots>,
    /// Earlier contents of the files.
    old: BTreeMap<PathBuf, Vec<Vec<u8>>>,
}

impl Files {
    pub(super) fn new() -> Self {
        static FOLDERS: AtomicUsize = AtomicUsize::new(0);
        let number = FOLDERS.fetch_add(1, Ordering::Relaxed);
        // Prefer a RAM disk, because syncing snapshots would take most of the time of a run.
        let memory = Path::new("/dev/shm");
        let parent = if memory.is_dir() { memory.to_owned() } else { std::env::temp_dir() };
        let folder = parent.join(format!("topology-simulation-{}-{number}", std::process::id()));
        fs::create_dir_all(&folder).expect("the test can create a directory");
        Self { snapshots: Arc::new(Snapshots::of(folder.clone())), folder, old: BTreeMap::new() }
    }

    /// The stores on disk, as a new process sees them.
    pub(super) fn directory(&self) -> StateDirectory {
        StateDirectory::new(self.folder.clone(), Budget::synchronous(BUDGET))
    }

    /// Waits for pending writes.
    pub(super) async fn settle(&self) {
        self.snapshots.finish(Duration::from_secs(60)).await;
    }

    /// The snapshot files in order, without unfinished snapshots and the files of running processes.
    fn all(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(&self.folder).expect("it exists").filter_map(Result::ok);
        let is_state = |path: &PathBuf| path.is_file() && path.extension().is_none();
        let mut all: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(is_state).collect();
        all.sort();
        all
    }

    /// Truncates, damages or deletes one file of a store on disk.
    fn tear_store(&self, world: &World) {
        let all = crate::streams::state::disk::tests::files(&self.folder);
        if all.is_empty() || world.below(4) > 0 {
            return;
        }
        let path = &all[world.below(all.len())];
        let mut bytes = fs::read(path).expect("it exists");
        let at = world.below(bytes.len());
        match (world.below(4), bytes.get_mut(at)) {
            (0, _) => return fs::remove_file(path).expect("it exists"),
            (1, _) | (_, None) => bytes.truncate(at),
            (_, Some(byte)) => *byte ^= 1 << (at % 8),
        }
        fs::write(path, bytes).expect("it exists");
    }

    /// Injects a fault into a snapshot, and sometimes one into a store on disk.
    pub(super) fn tear(&mut self, world: &World) {
        self.tear_store(world);
        let all = self.all();
        let Some(path) = all.get(world.below(all.len())) else { return };
        let Ok(intact) = fs::read(path) else { return };
        let old = self.old.entry(path.clone()).or_default();
        let earlier = old.get(world.below(old.len())).cloned();
        let new = path.with_file_name(format!("{}.new", path.file_name().unwrap_or_default().to_string_lossy()));
        let done = match world.below(6) {
            0 => fs::write(path, &intact[..world.below(intact.len())]),
            1 if !intact.is_empty() => {
                let (mut bytes, at) = (intact.clone(), world.below(intact.len()));
                bytes[at] ^= 1 << world.below(8);
                fs::write(path, bytes)
            }
            // The last snapshot was written, but not renamed.
            2 if !new.is_dir() => fs::write(&new, &intact).and_then(|()| match earlier {
                Some(earlier) => fs::write(path, earlier),
                None => fs::remove_file(path),
            }),
            3 => fs::write(path, earlier.unwrap_or_default()),
            4 => fs::remove_file(path),
            // Simulates a full disk: a directory in place of the temporary file fails writes until it is removed.
            _ if new.is_dir() => fs::remove_dir(&new),
            _ => {
                fs::remove_file(&new).ok();
                fs::create_dir(&new)
            }
        };
        done.expect("the test can modify its files");
        old.push(intact);
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.folder).ok();
    }
}
