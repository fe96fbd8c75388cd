//! Stores values on disk, in append-only segment files.
//!
//! An in-memory index locates the latest record of each key, with 12 bytes per key. Compaction frees one file at a time
//! by appending its live records again. The files belong to one process and disappear with it: state is restored from
//! changelogs and snapshots.
//!
//! A failed call changes nothing, and its error is saved. Check [`Disk::take_fault`] before every commit.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::fs::File;
use std::io;
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use hashbrown::HashTable;

use super::entry::{self, StateEntry, beside};
use super::tag::{Tags, hash};

/// How many bytes are buffered before a write.
const WRITE_BUFFER_SIZE: usize = 1 << 20;
/// The size of the first read of a record. Most records are shorter.
const FIRST_READ_SIZE: usize = 256;

/// A key-value store on disk.
pub(crate) struct Disk {
    path: PathBuf,
    files: BTreeMap<u32, Segment>,
    /// The bytes that are appended to the last file, but not yet written.
    write_buffer: Vec<u8>,
    index: HashTable<DiskLocation>,
    tags: Tags,
    record: Vec<u8>,
    fault: Option<io::Error>,
    /// The maximum size of a file in bytes.
    max_file_size: usize,
}

/// One file.
struct Segment {
    file: File,
    /// Its length in bytes, including buffered ones.
    len: usize,
    /// How many of those bytes belong to obsolete records.
    outdated: usize,
}

/// The location of the latest record of a key.
#[derive(Clone, Copy, PartialEq, Eq)]
struct DiskLocation {
    tag: u32,
    file: u32,
    offset: u32,
}

impl Disk {
    /// Creates an empty store whose file names start with `path`.
    pub(crate) fn new(path: PathBuf) -> Self {
        Self {
            path,
            files: BTreeMap::new(),
            write_buffer: Vec::new(),
            index: HashTable::new(),
            tags: Tags::default(),
            record: Vec::new(),
            fault: None,
            max_file_size: 64 << 20,
        }
    }

    /// How many keys have a record.
    pub(crate) fn len(&self) -> usize {
        self.index.len()
    }

    /// The first I/O error since the last call.
    pub(crate) fn take_fault(&mut self) -> Option<io::Error> {
        self.fault.take()
    }

    /// The record of a key.
    pub(crate) fn get(&mut self, key: &[u8]) -> Option<StateEntry<'_>> {
        self.find(key)?;
        StateEntry::of(&self.record)
    }

    /// Inserts or replaces the record of a key.
    pub(crate) fn put(&mut self, record: StateEntry<'_>) {
        let before = self.find(record.key);
        if let Some(location) = self.append(record) {
            self.replace(before, Some(location));
        }
    }

    /// Applies a changelog record. A standby replica does that for weeks without a commit, so each full file triggers
    /// compaction.
    pub(crate) fn restore(&mut self, record: StateEntry<'_>) {
        let files = self.files.len();
        self.put(record);
        if self.files.len() > files {
            self.settle();
        }
    }

    /// Removes the record of a key.
    pub(crate) fn remove(&mut self, key: &[u8]) {
        let before = self.find(key);
        self.replace(before, None);
    }

    /// Passes the record of a key to `visit`, without needing mutable access.
    pub(crate) fn show(&self, key: &[u8], visit: impl FnMut(StateEntry<'_>)) -> io::Result<()> {
        let mut record = Vec::new();
        if self.look(key, &mut record)?.is_some() {
            StateEntry::of(&record).into_iter().for_each(visit);
        }
        Ok(())
    }

    /// Visits every live record.
    pub(crate) fn each(&self, mut visit: impl FnMut(StateEntry<'_>)) -> io::Result<()> {
        self.files.keys().try_for_each(|number| self.each_of(*number, |_, record| visit(record)))
    }

    /// Flushes the write buffer, and compacts one file if more than half of it is obsolete.
    pub(crate) fn settle(&mut self) {
        if let Err(error) = self.flush() {
            return self.fail(error);
        }
        let last = self.files.last_key_value().map(|(number, _)| *number);
        let is_outdated =
            |(number, segment): &(&u32, &Segment)| Some(**number) != last && segment.outdated * 2 > segment.len;
        if let Some(number) = self.files.iter().find(is_outdated).map(|(number, _)| *number) {
            self.compact(number);
        }
    }

    /// Appends the live records of a file again, and deletes the file.
    fn compact(&mut self, number: u32) {
        let mut kept = Vec::new();
        let read = self.each_of(number, |location, record| {
            kept.push((location, record.key.to_vec(), record.value.to_vec(), record.time));
        });
        if let Err(error) = read {
            return self.fail(error);
        }
        for (before, key, value, time) in kept {
            match self.append(StateEntry { key: &key, value: &value, time }) {
                Some(location) => self.replace(Some(before), Some(location)),
                None => return,
            }
        }
        match self.flush() {
            Ok(()) => drop(self.files.remove(&number)),
            Err(error) => self.fail(error),
        }
    }

    /// Visits the live records of a file.
    fn each_of(&self, number: u32, mut visit: impl FnMut(DiskLocation, StateEntry<'_>)) -> io::Result<()> {
        let Some(segment) = self.files.get(&number) else { return Ok(()) };
        let mut bytes = Vec::with_capacity(segment.len);
        let mut file = &segment.file;
        file.seek(SeekFrom::Start(0))?;
        file.read_to_end(&mut bytes)?;
        if self.is_last(number) {
            bytes.extend_from_slice(&self.write_buffer);
        }
        let mut offset = 0;
        while let Some(record) = StateEntry::of(&bytes[offset..]) {
            let location = DiskLocation { tag: self.tags.of(record.key), file: number, offset: place(offset) };
            if self.index.find(hash(location.tag), |other| *other == location).is_some() {
                visit(location, record);
            }
            offset += record.len();
        }
        Ok(())
    }

    fn is_last(&self, number: u32) -> bool {
        self.files.last_key_value().is_some_and(|(last, _)| *last == number)
    }

    /// Locates the record of a key, and reads it into `self.record`.
    fn find(&mut self, key: &[u8]) -> Option<DiskLocation> {
        let mut record = std::mem::take(&mut self.record);
        let found = self.look(key, &mut record);
        self.record = record;
        found.unwrap_or_else(|error| {
            self.fail(error);
            None
        })
    }

    fn look(&self, key: &[u8], record: &mut Vec<u8>) -> io::Result<Option<DiskLocation>> {
        let (tag, mut fault) = (self.tags.of(key), None);
        let found = self.index.find(hash(tag), |location| {
            location.tag == tag
                && match self.read(*location, record) {
                    Ok(()) => StateEntry::of(record).is_some_and(|record| record.key == key),
                    Err(error) => {
                        fault = Some(error);
                        false
                    }
                }
        });
        fault.map_or(Ok(found.copied()), Err)
    }

    /// Reads the record at a location.
    fn read(&self, location: DiskLocation, record: &mut Vec<u8>) -> io::Result<()> {
        let segment = self.files.get(&location.file).ok_or(io::ErrorKind::NotFound)?;
        let (offset, write_buffer) =
            (location.offset as usize, if self.is_last(location.file) { self.write_buffer.len() } else { 0 });
        let written = segment.len - write_buffer;
        record.clear();
        if offset >= written {
            let bytes = &self.write_buffer[offset - written..];
            record.extend_from_slice(&bytes[..entry::length(bytes)]);
            return Ok(());
        }
        let mut file = &segment.file;
        file.seek(SeekFrom::Start(u64::from(location.offset)))?;
        record.resize(FIRST_READ_SIZE.min(written - offset), 0);
        file.read_exact(record)?;
        let (whole, read) = (entry::length(record), record.len());
        record.resize(whole, 0);
        if whole > read { file.read_exact(&mut record[read..]) } else { Ok(()) }
    }

    /// Appends a record to the last file.
    fn append(&mut self, record: StateEntry<'_>) -> Option<DiskLocation> {
        if let Err(error) = self.roll_if_full() {
            self.fail(error);
            return None;
        }
        let tag = self.tags.of(record.key);
        let before = self.write_buffer.len();
        if let Err(error) = record.write(&mut self.write_buffer) {
            self.write_buffer.truncate(before);
            self.fail(error);
            return None;
        }
        let mut last = self.files.last_entry()?;
        let (file, segment) = (*last.key(), last.get_mut());
        let offset = place(segment.len);
        segment.len += self.write_buffer.len() - before;
        if self.write_buffer.len() > WRITE_BUFFER_SIZE
            && let Err(error) = self.flush()
        {
            self.fail(error);
        }
        Some(DiskLocation { tag, file, offset })
    }

    /// Starts a new file if there is none or the last one is full.
    fn roll_if_full(&mut self) -> io::Result<()> {
        let last = self.files.last_key_value();
        if last.is_some_and(|(_, segment)| segment.len < self.max_file_size) {
            return Ok(());
        }
        let number = last.map_or(0, |(number, _)| number + 1);
        self.flush()?;
        let file = anonymous(&beside(&self.path, &format!("{}-{number}", std::process::id())))?;
        self.files.insert(number, Segment { file, len: 0, outdated: 0 });
        Ok(())
    }

    /// Writes the buffer to the last file. If that fails, the buffer is unchanged.
    fn flush(&mut self) -> io::Result<()> {
        let Some((_, segment)) = self.files.last_key_value() else { return Ok(()) };
        let mut file = &segment.file;
        file.seek(SeekFrom::Start((segment.len - self.write_buffer.len()) as u64))?;
        file.write_all(&self.write_buffer)?;
        self.write_buffer.clear();
        Ok(())
    }

    /// Points the index entry of a key at a new location, or removes it.
    fn replace(&mut self, before: Option<DiskLocation>, now: Option<DiskLocation>) {
        if let Some(before) = before {
            if let Some(segment) = self.files.get_mut(&before.file) {
                segment.outdated += self.record.len();
            }
            if let Ok(entry) = self.index.find_entry(hash(before.tag), |location| *location == before) {
                entry.remove();
            }
        }
        if let Some(now) = now {
            self.index.insert_unique(hash(now.tag), now, |location| hash(location.tag));
        }
    }

    pub(crate) fn fail(&mut self, error: io::Error) {
        self.fault.get_or_insert(error);
    }
}

/// Creates an unlinked file, which is private to this process and disappears with it.
pub(crate) fn anonymous(path: &Path) -> io::Result<File> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    // A process that was killed before unlinking has left an empty file, and two processes must never share one.
    fs::remove_file(path).ok();
    let file = File::options().read(true).write(true).create_new(true).open(path)?;
    fs::remove_file(path).ok();
    Ok(file)
}

/// Files are not much longer than 64 MiB.
fn place(offset: usize) -> u32 {
    u32::try_from(offset).unwrap_or(u32::MAX)
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Disk").field("path", &self.path).field("len", &self.len()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
