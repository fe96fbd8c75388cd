//! The data directory of a cluster: its format version, its lock, and its clean shutdown marker.
//!
//! | name | content |
//! |---|---|
//! | `topology-cluster` | marks the directory as a cluster's, and contains the format version |
//! | `cluster.lock` | locked by the process that uses the directory, and contains its pid |
//! | `clean-shutdown` | exists after a clean shutdown, so that startup can skip log recovery |
//! | `metadata.log` | the metadata [`Journal`] |
//! | `logs` | a directory for each partition that has records |
//!
//! A directory that has unknown files and no `topology-cluster` is rejected, so that no unrelated data is overwritten.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};

use crate::error::Error;
use crate::protocol::Timestamp;
use crate::storage::log::Logs;
use crate::storage::log::log_dir::replace;
use crate::storage::log::recovery::{Shutdown, Truncated};
use crate::storage::metadata::Metadata;
use crate::storage::metadata::journal::Journal;

const FORMAT_FILE: &str = "topology-cluster";
const LOCK_FILE: &str = "cluster.lock";
const CLEAN_SHUTDOWN_FILE: &str = "clean-shutdown";
/// The format version of everything in the data directory.
const FORMAT: u32 = 1;

/// Files that other parts of this program can create before the cluster first opens the directory: locks, saved ports,
/// the control socket, and the log and process record of a background cluster. The Finder of macOS adds `.DS_Store`.
const OWN_FILES: [&str; 7] =
    [LOCK_FILE, "lock", "ports.json", "control.sock", "cluster.log", "served.json", ".DS_Store"];

/// The repairs that were needed to open a data directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recovery {
    /// Whether the previous shutdown was unclean.
    pub unclean: bool,
    /// The number of invalid bytes that were truncated from the metadata journal. They are saved in `metadata.cut`.
    pub journal_cut: u64,
    /// The logs that were truncated because they ended in an incomplete or corrupt batch.
    pub truncated: Vec<Truncated>,
}

/// A data directory that this process has locked.
#[derive(Debug)]
pub(crate) struct DataDir {
    path: PathBuf,
    /// The lock is held as long as this file is open.
    _lock: File,
}

/// The contents of a data directory. The default value is the empty storage of an in-memory cluster.
#[derive(Debug, Default)]
pub(crate) struct Storage {
    pub(crate) folder: Option<DataDir>,
    pub(crate) metadata: Metadata,
    pub(crate) journal: Journal,
    pub(crate) logs: Logs,
    pub(crate) recovery: Recovery,
}

/// Creates the data directory if needed, locks it, and loads its contents.
///
/// # Errors
///
/// Fails if the directory has unrelated files or another format, is in use, or cannot be read or written.
pub(crate) fn open(path: &Path, now: Timestamp) -> Result<Storage, Error> {
    let failed = |source| Error::Folder { folder: path.to_owned(), source };
    fs::create_dir_all(path).map_err(failed)?;
    check(path)?;
    let folder = DataDir { path: path.to_owned(), _lock: lock(path)? };
    read(folder, now).map_err(failed)
}

fn read(folder: DataDir, now: Timestamp) -> io::Result<Storage> {
    let path = folder.path.as_path();
    if !path.join(FORMAT_FILE).exists() {
        replace(&path.join(FORMAT_FILE), format!("{FORMAT}\n").as_bytes())?;
    }
    let (journal, found) = Journal::open(&path.join("metadata.log"))?;
    let mut metadata = Metadata::default();
    for change in &found.changes {
        metadata.apply(change);
    }
    let fresh = found.changes.is_empty() && found.cut == 0;
    let shutdown = match fs::remove_file(path.join(CLEAN_SHUTDOWN_FILE)) {
        Ok(()) => Shutdown::Clean,
        Err(error) if error.kind() == io::ErrorKind::NotFound => Shutdown::Unclean,
        Err(error) => return Err(error),
    };
    let (logs, truncated) = Logs::open(path, &metadata, shutdown, now)?;
    let unclean = shutdown == Shutdown::Unclean && !fresh;
    let recovery = Recovery { unclean, journal_cut: found.cut, truncated };
    Ok(Storage { folder: Some(folder), metadata, journal, logs, recovery })
}

/// Checks that the directory is a data directory of the supported format, or is unused.
fn check(path: &Path) -> Result<(), Error> {
    let folder = path.to_owned();
    match fs::read_to_string(path.join(FORMAT_FILE)) {
        Ok(format) if format.trim() == FORMAT.to_string() => Ok(()),
        Ok(found) => Err(Error::FolderFormat { folder, found: found.trim().to_owned(), known: FORMAT }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => match is_free(path) {
            Ok(true) => Ok(()),
            Ok(false) => Err(Error::FolderForeign { folder }),
            Err(source) => Err(Error::Folder { folder, source }),
        },
        Err(source) => Err(Error::Folder { folder, source }),
    }
}

fn is_free(path: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(path)? {
        if !OWN_FILES.iter().any(|name| entry.as_ref().is_ok_and(|entry| entry.file_name() == *name)) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn lock(path: &Path) -> Result<File, Error> {
    let folder = path.to_owned();
    match try_lock(&path.join(LOCK_FILE)) {
        Ok(Ok(file)) => Ok(file),
        Ok(Err(pid)) => Err(Error::FolderInUse { folder, pid }),
        Err(source) => Err(Error::Folder { folder, source }),
    }
}

/// Returns the locked file, or else the pid of the lock's owner, which is 0 if the owner has not written it yet.
fn try_lock(path: &Path) -> io::Result<Result<File, u32>> {
    let mut file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
    match flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => {
            file.set_len(0)?;
            file.write_all(format!("{}\n", std::process::id()).as_bytes())?;
            Ok(Ok(file))
        }
        Err(rustix::io::Errno::WOULDBLOCK) => {
            let mut pid = String::new();
            file.read_to_string(&mut pid)?;
            Ok(Err(pid.trim().parse().unwrap_or(0)))
        }
        Err(error) => Err(error.into()),
    }
}

impl DataDir {
    /// Syncs the directory and writes the clean shutdown marker. Nothing may be written afterwards.
    ///
    /// # Errors
    ///
    /// After an I/O error the marker is missing, so the next startup recovers the logs.
    pub(crate) fn close(self) -> io::Result<()> {
        host::current().sync_directory(&self.path)?;
        fs::write(self.path.join(CLEAN_SHUTDOWN_FILE), [])
    }
}

#[cfg(test)]
mod tests;
