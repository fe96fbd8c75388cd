//! An LRU cache of open segment files, which limits the number of file descriptors.

use std::collections::HashMap;
use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

/// The maximum number of open segment files. Reopening a file takes microseconds.
const MAX_OPEN_FILES: u64 = 256;

/// How many files stay open. Three quarters of the process's limit are left for connections.
static CAPACITY: LazyLock<u64> = LazyLock::new(|| (host::internal::open_files::limit() / 4).min(MAX_OPEN_FILES));

/// Open segment files, by the id of their [`SegmentData`](super::segment_data::SegmentData).
#[derive(Debug, Default)]
pub(crate) struct FileCache {
    open: Mutex<Open>,
}

#[derive(Debug, Default)]
struct Open {
    files: HashMap<u64, (Arc<File>, u64)>,
    uses: u64,
}

impl FileCache {
    /// Returns the file, opened for reading and writing. Creates the file if it does not exist.
    pub(crate) fn get(&self, id: u64, path: &Path) -> io::Result<Arc<File>> {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        open.uses += 1;
        let uses = open.uses;
        if let Some((file, used)) = open.files.get_mut(&id) {
            *used = uses;
            return Ok(Arc::clone(file));
        }
        if open.files.len() as u64 >= *CAPACITY
            && let Some(oldest) = open.files.iter().min_by_key(|(_, (_, used))| *used).map(|(id, _)| *id)
        {
            open.files.remove(&oldest);
        }
        let file = Arc::new(OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?);
        open.files.insert(id, (Arc::clone(&file), uses));
        Ok(file)
    }

    /// Closes a file that is being deleted or replaced.
    pub(crate) fn close(&self, id: u64) {
        self.open.lock().unwrap_or_else(PoisonError::into_inner).files.remove(&id);
    }

    #[cfg(test)]
    pub(crate) fn count(&self) -> usize {
        self.open.lock().unwrap().files.len()
    }
}
