//! The trait through which this crate reads the files of a project. The caller implements it.

use std::io;

/// The files of a project. Paths are relative to the directory of the manifest, with `/` as the separator.
pub trait ProjectFiles {
    /// The contents of a file.
    fn read(&self, path: &str) -> io::Result<Vec<u8>>;

    /// The entries of a directory, in any order. The empty path is the directory of the manifest.
    fn list(&self, directory: &str) -> io::Result<Vec<DirectoryEntry>>;
}

/// A file or a subdirectory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DirectoryEntry {
    /// Its name, without the directory.
    pub name: String,
    /// Whether it is a directory.
    pub is_directory: bool,
}
