//! Reads, writes and deletes files at resolved paths.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File, FileType, OpenOptions, Permissions};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use crate::Files;
use crate::refusal::{Reason, Refusal};
use crate::resolve::boundary;

/// The read limit: 64 MiB plus one byte, so that callers can detect and reject a larger file.
const MAX_FILE_BYTES: u64 = 64 * 1024 * 1024 + 1;

/// The file that the Finder of macOS leaves in the directories that it shows.
const FINDER_FILE: &str = ".DS_Store";

/// An entry of a directory.
#[derive(Debug)]
pub struct Entry {
    /// Its name, without the directory.
    pub name: OsString,
    /// Its own type: a symbolic link is not followed.
    pub kind: FileType,
}

impl Files<'_> {
    /// Reads a regular file. A file larger than 64 MiB is truncated to 64 MiB plus one byte.
    pub fn read(self, path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.open_regular(path)?.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Opens a regular file for reading. Pipes and devices are rejected, because reading them may block or never end.
    pub fn open_regular(self, path: impl AsRef<Path>) -> io::Result<File> {
        let path = self.resolve(path)?;
        // Check before opening, because opening a pipe blocks until it has a writer.
        if !fs::metadata(&path)?.is_file() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
        }
        File::open(path)
    }

    /// Reads a regular file in UTF-8, like [`read`](Self::read).
    pub fn read_text(self, path: impl AsRef<Path>) -> io::Result<String> {
        String::from_utf8(self.read(path)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
    }

    /// Opens a file of any kind for reading.
    pub fn open(self, path: impl AsRef<Path>) -> io::Result<File> {
        File::open(self.resolve(path)?)
    }

    /// Opens a file that is written in place, such as a log.
    pub fn open_with(self, path: impl AsRef<Path>, options: &OpenOptions) -> io::Result<File> {
        options.open(self.resolve(path)?)
    }

    /// The entries of a directory, sorted by name, without the Finder's `.DS_Store`.
    pub fn list(self, directory: impl AsRef<Path>) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(self.resolve(directory)?)? {
            let entry = entry?;
            entries.push(Entry { name: entry.file_name(), kind: entry.file_type()? });
        }
        entries.retain(|entry| !(entry.name == FINDER_FILE && entry.kind.is_file()));
        entries.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(entries)
    }

    /// Creates or replaces a file atomically. If `path` is a link, the link is replaced and its target is unchanged.
    ///
    /// Devices, pipes and links outside any project, such as `/dev/stdout`, are written in place instead.
    pub fn replace(self, path: impl AsRef<Path>, content: impl AsRef<[u8]>) -> io::Result<()> {
        let (target, entry) = (self.resolve(&path)?, self.resolve_entry(path.as_ref())?);
        let is_link_of_user = entry.is_symlink() && entry.parent().is_some_and(|it| boundary(it, None).is_none());
        if is_link_of_user || fs::metadata(&target).is_ok_and(|it| !it.is_file()) {
            return fs::write(target, content);
        }
        write_atomically(&entry, content.as_ref(), None)
    }

    /// Changes an existing file atomically, preserving its permissions. If `path` is a link, its target is changed.
    pub fn rewrite(self, path: impl AsRef<Path>, content: impl AsRef<[u8]>) -> io::Result<()> {
        let path = self.resolve(path)?.canonicalize()?;
        let permissions = fs::metadata(&path)?.permissions();
        if permissions.readonly() {
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, "the file is read-only"));
        }
        write_atomically(&path, content.as_ref(), Some(permissions))
    }

    /// Sets the permissions of a file.
    pub fn set_permissions(self, path: impl AsRef<Path>, permissions: Permissions) -> io::Result<()> {
        fs::set_permissions(self.resolve(path)?, permissions)
    }

    /// Creates a directory and its missing parents.
    pub fn create_directory(self, path: impl AsRef<Path>) -> io::Result<()> {
        fs::create_dir_all(self.resolve(path)?)
    }

    /// Moves a file, a link or a directory.
    pub fn rename(self, from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
        fs::rename(self.resolve_entry(from.as_ref())?, self.resolve_entry(to.as_ref())?)
    }

    /// Deletes a file or a link.
    pub fn remove_file(self, path: impl AsRef<Path>) -> io::Result<()> {
        fs::remove_file(self.resolve_entry(path.as_ref())?)
    }

    /// Deletes a directory if it is empty, apart from the Finder's `.DS_Store`.
    pub fn remove_empty_directory(self, path: impl AsRef<Path>) -> io::Result<()> {
        let directory = self.resolve_entry(path.as_ref())?;
        if !directory.is_symlink() && self.list(path).is_ok_and(|entries| entries.is_empty()) {
            drop(fs::remove_file(directory.join(FINDER_FILE)));
        }
        fs::remove_dir(directory)
    }

    /// Deletes a directory with its content. Links are deleted rather than followed, even if `path` itself is a link.
    pub fn remove_tree(self, path: impl AsRef<Path>) -> io::Result<()> {
        fs::remove_dir_all(self.resolve_entry(path.as_ref())?)
    }

    /// Checks every link in and below a directory that another program will use. The directory need not exist.
    pub fn check_tree(self, directory: impl AsRef<Path>) -> io::Result<()> {
        let (mut open, mut seen) = (vec![self.resolve(directory)?], BTreeSet::<PathBuf>::new());
        while let Some(directory) = open.pop() {
            // Ignore listing errors: a running program may delete the directory during the walk, and the program that
            // uses the directory will report any other error.
            for Entry { name, kind } in Files::TRUSTED.list(&directory).unwrap_or_default() {
                if kind.is_dir() || kind.is_symlink() {
                    let target = self.resolve(directory.join(name))?;
                    open.extend(seen.insert(target.clone()).then_some(target));
                }
            }
        }
        Ok(())
    }

    /// Checks that `topology` may delete files in a directory. If the path is a link, its target must not be an
    /// ancestor of the link, and must either be empty or contain the file `marker`.
    pub fn check_owned(self, directory: impl AsRef<Path>, marker: &str) -> io::Result<()> {
        let directory = directory.as_ref();
        let (target, entry) = (self.resolve(directory)?, self.resolve_entry(directory)?);
        if target == entry {
            return Ok(());
        }
        let entries = Files::TRUSTED.list(&target)?;
        if !entry.starts_with(&target) && (entries.is_empty() || entries.iter().any(|entry| entry.name == marker)) {
            return Ok(());
        }
        Err(Refusal::of_link(directory, &fs::read_link(entry)?, Reason::ForeignDirectory).into())
    }
}

/// Writes a temporary file in the same directory and renames it to `path`, so that readers never see a partial write,
/// even if this process crashes.
fn write_atomically(path: &Path, content: &[u8], permissions: Option<Permissions>) -> io::Result<()> {
    static WRITES: AtomicU64 = AtomicU64::new(0);
    let (temporary, mut file) = loop {
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(format!(".{}-{}.tmp", std::process::id(), WRITES.fetch_add(1, Ordering::Relaxed)));
        // The name is predictable, so a checkout may contain a link of that name. `create_new` does not follow links.
        match File::create_new(&temporary) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => break (temporary, created?),
        }
    };
    let written = permissions
        .map_or(Ok(()), |permissions| file.set_permissions(permissions))
        .and_then(|()| file.write_all(content))
        .and_then(|()| fs::rename(&temporary, path));
    written.inspect_err(|_| drop(fs::remove_file(&temporary)))
}
