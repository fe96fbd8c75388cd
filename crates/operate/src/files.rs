//! Reads the files of a project from disk.

use std::io;
use std::path::Path;

use topology::internal::load::{DirectoryEntry, ProjectFiles};
use worktree::{Entry, Files, Refusal};

use crate::failure::Failure;

/// The files in and below the directory of a manifest.
#[derive(Clone, Copy, Debug)]
pub struct OnDisk<'r>(pub &'r Path);

impl ProjectFiles for OnDisk<'_> {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        Files::of(self.0).read(path)
    }

    /// A symbolic link to a directory counts as a directory. A link to one of its own parents is omitted.
    fn list(&self, directory: &str) -> io::Result<Vec<DirectoryEntry>> {
        let files = Files::of(self.0);
        let directory = files.resolve(directory)?;
        let entries = files.list(&directory)?.into_iter().filter_map(|Entry { name, kind }| {
            let path = directory.join(&name);
            let is_directory = match kind.is_symlink().then(|| files.resolve(&path)) {
                None => kind.is_dir(),
                Some(Ok(target)) if directory.starts_with(&target) => return None,
                Some(Ok(target)) => target.is_dir(),
                // Count a refused link as a directory if it may be one, so that listing it reports the error.
                Some(Err(_)) => path.metadata().map_or(path.extension().is_none(), |target| target.is_dir()),
            };
            Some(DirectoryEntry { name: name.to_string_lossy().into_owned(), is_directory })
        });
        Ok(entries.collect())
    }
}

/// Reads a regular file that the user has named.
pub fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    Files::NAMED.read(path)
}

/// Fails if any of these paths has a refused symbolic link. Call this before writing the first file.
pub fn check_paths(files: Files<'_>, paths: impl IntoIterator<Item = impl AsRef<Path>>) -> Result<(), Failure> {
    paths.into_iter().try_for_each(|path| files.resolve(path).map(drop)).map_err(|error| refused(&error))
}

/// The failure for a path that cannot be resolved.
pub fn refused(error: &io::Error) -> Failure {
    let failure = if Refusal::is(error) {
        Failure::findings("a symbolic link cannot be followed; nothing was changed")
    } else {
        Failure::environment("a path could not be resolved; nothing was changed")
    };
    failure.because(error)
}
