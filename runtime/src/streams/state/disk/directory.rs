//! The directories of the stores on disk, each owned by one task at a time.
//!
//! Instances can share a state directory, and two of them can hold the same partition: one may have a standby replica,
//! or may not have noticed yet that the group evicted it. So a store has numbered copies, `NAME.N.lsm`, and a task owns
//! a copy by locking the file `NAME.N.lock`.

use std::fs::{self, File, TryLockError};
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use super::budget::Budget;
use crate::streams::state::snapshot::MAX_SNAPSHOT_AGE;

/// How many tasks can hold copies of one store in one directory.
const MAX_COPIES: usize = 64;
const EXTENSION: &str = "lsm";

#[derive(Clone)]
pub(crate) struct StateDirectory {
    path: PathBuf,
    pub(super) budget: Arc<Budget>,
}

/// An exclusive lease on one copy of a store.
#[derive(Debug)]
pub(super) struct Lease {
    pub(super) path: PathBuf,
    is_discarded: AtomicBool,
    _lock: File,
}

impl StateDirectory {
    pub(crate) fn new(path: PathBuf, budget: Budget) -> Self {
        Self { path, budget: Arc::new(budget) }
    }

    /// The memory budget in bytes.
    pub(crate) fn memory(&self) -> usize {
        self.budget.bytes
    }

    /// Creates a file without a name, which is deleted when it is closed.
    pub(crate) fn temporary_file(&self) -> io::Result<File> {
        let path = self.path.join(format!("{:x}.tmp", RandomState::new().hash_one(std::process::id())));
        let create = || -> io::Result<File> {
            fs::create_dir_all(&self.path)?;
            let file = File::options().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
            fs::remove_file(&path).map(|()| file)
        };
        create().map_err(|error| at(&path, &error))
    }

    /// Leases the most recently written copy of a store that is not in use, or a new one.
    pub(super) fn lease(&self, name: &str) -> io::Result<Lease> {
        fs::create_dir_all(&self.path).map_err(|error| at(&self.path, &error))?;
        let mut copies: Vec<PathBuf> =
            (0..MAX_COPIES).map(|number| self.path.join(format!("{name}.{number}.{EXTENSION}"))).collect();
        copies.sort_by_cached_key(|path| std::cmp::Reverse(modified(path)));
        for path in copies {
            if let Some(lease) = Lease::take(&path).map_err(|error| at(&path, &error))? {
                return Ok(lease);
            }
        }
        Err(io::Error::other(format!("{MAX_COPIES} other tasks use `{name}` in `{}`", self.path.display())))
    }

    /// Deletes the stores that are not in use and too old to be used again, such as those of partitions that have moved away.
    pub(crate) fn delete_expired(&self) {
        let paths = fs::read_dir(&self.path).into_iter().flatten().flatten().map(|entry| entry.path());
        for path in paths.filter(|path| path.extension().is_some_and(|extension| extension == EXTENSION)) {
            let age = modified(&path).and_then(|time| time.elapsed().ok());
            if age.is_some_and(|age| age > MAX_SNAPSHOT_AGE)
                && lock_file(&path).exists()
                && let Ok(Some(lease)) = Lease::take(&path)
            {
                lease.discard();
            }
        }
    }
}

impl Lease {
    /// Returns `None` if another task holds the lease.
    fn take(path: &Path) -> io::Result<Option<Self>> {
        let lock_path = lock_file(path);
        let lock = File::options().write(true).create(true).truncate(false).open(&lock_path)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Ok(None),
            Err(TryLockError::Error(error)) => return Err(error),
        }
        // The previous holder may have deleted the lock file after it was opened. Such a lock excludes no other task.
        let inode = lock.metadata()?.ino();
        let is_current = fs::metadata(&lock_path).is_ok_and(|current| current.ino() == inode);
        Ok(is_current.then(|| Self { path: path.to_owned(), is_discarded: AtomicBool::new(false), _lock: lock }))
    }

    /// Deletes the files of the store.
    pub(super) fn clear(&self) -> io::Result<()> {
        match fs::remove_dir_all(&self.path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(&self.path, &error)),
            _ => Ok(()),
        }
    }

    /// Deletes the store when the lease ends.
    pub(super) fn discard(&self) {
        self.is_discarded.store(true, Ordering::Relaxed);
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if *self.is_discarded.get_mut()
            && let Err(error) = self.clear().and_then(|()| fs::remove_file(lock_file(&self.path)))
        {
            tracing::warn!("cannot delete a state store that is no longer used: {error}");
        }
    }
}

fn lock_file(store: &Path) -> PathBuf {
    store.with_extension("lock")
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

pub(super) fn at(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("`{}`: {error}", path.display()))
}
