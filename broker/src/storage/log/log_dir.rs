//! The directory of one log, and the checkpoint files next to its segments.
//!
//! The directory is named `<topic>-<partition>` for readability, and is created by the first append. Its file
//! `topic-id` identifies the topic, so that a recreated topic never sees the records of its predecessor.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use uuid::Uuid;

const TOPIC_ID: &str = "topic-id";
const START_OFFSET: &str = "start-offset";
const CLEANED_OFFSET: &str = "cleaned-offset";
/// The suffix of a directory that is being deleted.
pub(super) const DELETED: &str = ".deleted";
/// The suffix of a directory that belongs to no current partition.
pub(super) const STRAY: &str = ".stray";

#[derive(Clone, Debug)]
pub(crate) struct LogDir {
    logs: PathBuf,
    topic: Uuid,
    name: String,
    partition: i32,
    exists: bool,
}

impl LogDir {
    /// Describes the directory of a partition under `logs`, without accessing the disk.
    pub(super) fn new(logs: &Path, topic: Uuid, name: &str, partition: i32) -> Self {
        Self { logs: logs.to_owned(), topic, name: name.to_owned(), partition, exists: false }
    }

    pub(super) fn topic_name(&self) -> &str {
        &self.name
    }

    pub(super) fn partition(&self) -> i32 {
        self.partition
    }

    pub(super) fn path(&self) -> PathBuf {
        self.logs.join(format!("{}-{}", self.name, self.partition))
    }

    pub(super) fn segment(&self, base: i64) -> PathBuf {
        self.path().join(format!("{base:020}.log"))
    }

    /// Creates the directory, unless it is known to exist.
    pub(super) fn create(&mut self) -> io::Result<()> {
        if self.exists {
            return Ok(());
        }
        let path = self.path();
        fs::create_dir_all(&path)?;
        replace(&path.join(TOPIC_ID), self.topic.to_string().as_bytes())?;
        self.exists = true;
        Ok(())
    }

    /// Whether the directory exists and belongs to this topic. A directory of another topic is marked as stray.
    pub(super) fn find(&mut self) -> io::Result<bool> {
        match fs::read_to_string(self.path().join(TOPIC_ID)) {
            Ok(id) if id.trim() == self.topic.to_string() => {
                self.exists = true;
                Ok(true)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound && !self.path().exists() => Ok(false),
            Ok(_) => mark_stray(&self.path()).map(|()| false),
            Err(error) if error.kind() == io::ErrorKind::NotFound => mark_stray(&self.path()).map(|()| false),
            Err(error) => Err(error),
        }
    }

    /// Returns the base offsets of the segment files, in ascending order.
    pub(super) fn segments(&self) -> io::Result<Vec<i64>> {
        let mut bases = Vec::new();
        for entry in fs::read_dir(self.path())? {
            let path = entry?.path();
            let stem = path.file_stem().and_then(|stem| stem.to_str()).and_then(|stem| stem.parse::<i64>().ok());
            match (stem, path.extension().and_then(|extension| extension.to_str())) {
                (Some(base), Some("log")) => bases.push(base),
                // An interrupted compaction left this file behind.
                (_, Some("cleaned")) => fs::remove_file(&path)?,
                _ => {}
            }
        }
        bases.sort_unstable();
        Ok(bases)
    }

    /// Reads the log start offset, which is 0 if no records were deleted.
    pub(super) fn read_start(&self) -> io::Result<i64> {
        self.read_offset(START_OFFSET)
    }

    pub(super) fn write_start(&mut self, offset: i64) -> io::Result<()> {
        self.write_offset(START_OFFSET, offset)
    }

    /// Reads the cleaner checkpoint, which is 0 if the log was never compacted.
    pub(super) fn read_cleaned(&self) -> io::Result<i64> {
        self.read_offset(CLEANED_OFFSET)
    }

    pub(super) fn write_cleaned(&mut self, offset: i64) -> io::Result<()> {
        self.write_offset(CLEANED_OFFSET, offset)
    }

    fn read_offset(&self, name: &str) -> io::Result<i64> {
        match fs::read_to_string(self.path().join(name)) {
            Ok(text) => Ok(text.trim().parse().unwrap_or(0)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            Err(error) => Err(error),
        }
    }

    fn write_offset(&mut self, name: &str, offset: i64) -> io::Result<()> {
        self.create()?;
        replace(&self.path().join(name), offset.to_string().as_bytes())
    }

    /// Deletes the directory. It is renamed first, so that the log disappears atomically.
    pub(super) fn remove(self) -> io::Result<()> {
        let path = self.path();
        let deleted = self.logs.join(format!("{}-{}{DELETED}", self.topic, self.partition));
        match fs::rename(&path, &deleted) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
            Ok(()) => fs::remove_dir_all(deleted),
        }
    }
}

/// Renames a directory that belongs to no partition. Its data is preserved, because no request deleted it.
pub(super) fn mark_stray(path: &Path) -> io::Result<()> {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let retained: String = name.chars().take(200).collect();
    let mut to = path.with_file_name(format!("{retained}{STRAY}"));
    let mut count = 1;
    while to.exists() {
        to = path.with_file_name(format!("{retained}.{count}{STRAY}"));
        count += 1;
    }
    fs::rename(path, to)
}

/// Writes a small file atomically.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    fs::write(&new, bytes)?;
    fs::rename(new, path)
}
