//! Reads the files of a project from disk.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

use topology::load::{DirectoryEntry, ProjectFiles};

/// More is not read; a file of this length is refused as too large.
const LARGEST_FILE_BYTES: u64 = 64 * 1024 * 1024 + 1;

/// The files in and below the directory of a manifest.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OnDisk<'r>(pub(crate) &'r Path);

impl ProjectFiles for OnDisk<'_> {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        read_file(&self.0.join(path))
    }

    /// A symbolic link to a directory counts as a directory, unless it leads to one that contains it.
    fn list(&self, directory: &str) -> io::Result<Vec<DirectoryEntry>> {
        let directory = self.0.join(directory).canonicalize()?;
        let mut entries = Vec::new();
        for entry in fs::read_dir(&directory)? {
            let entry = entry?;
            let target = if entry.file_type()?.is_symlink() { entry.path().canonicalize().ok() } else { None };
            if target.as_ref().is_some_and(|target| directory.starts_with(target)) {
                continue;
            }
            let is_directory = entry.file_type()?.is_dir() || target.is_some_and(|target| target.is_dir());
            entries.push(DirectoryEntry { name: entry.file_name().to_string_lossy().into_owned(), is_directory });
        }
        Ok(entries)
    }
}

/// Reads a regular file: a pipe would block, and a device would never end.
pub(crate) fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    // Before it is opened: opening a pipe waits for its writer.
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(LARGEST_FILE_BYTES).read_to_end(&mut bytes)?;
    Ok(bytes)
}
