//! An external merge sort of keyed entries that may not fit in memory.
//!
//! Entries are buffered in memory. A full buffer is written to a file in key order, and iteration merges all files.
//! Small data sets never touch the disk, and large ones use only sequential I/O. The files are private to the process,
//! and disappear when it exits.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::fs::{self, File};
use std::io;
use std::io::{BufRead as _, BufReader, BufWriter, Read as _, Seek as _};
use std::path::{Path, PathBuf};

use topology_codec::{Cursor, Decode, Encode};

use crate::streams::state::entry::{self, HEAD, StateEntry, beside};

/// The size of the I/O buffers.
const IO_BUFFER_BYTES: usize = 1 << 16;
/// The maximum number of files. All are open during a merge, so at this count they are merged into one.
const MAX_FILES: usize = 32;
/// The memory overhead of a key, in bytes.
const KEY_OVERHEAD: usize = 48;

/// The value stored for a key.
pub(super) trait Entry: Encode + Decode {
    /// The approximate memory size, in bytes.
    fn size(&self) -> usize;

    /// Merges in a later entry for the same key.
    fn add(&mut self, later: Self);
}

/// A map of entries that spills to disk.
pub(super) struct ExternalSorter<E> {
    path: PathBuf,
    buffer: HashMap<Vec<u8>, E>,
    /// The current and the maximum size of the buffer, in bytes.
    size: usize,
    max_bytes: usize,
    /// Sorted runs, oldest first.
    files: Vec<File>,
}

impl<E: Entry> ExternalSorter<E> {
    /// Creates an empty sorter that buffers `max_bytes`. The names of its files start with `path`.
    pub(super) fn new(path: PathBuf, max_bytes: usize) -> Self {
        Self { path, buffer: HashMap::new(), size: 0, max_bytes, files: Vec::new() }
    }

    /// Merges `entry` into the entry of `key`. The entry is retained even if spilling fails.
    pub(super) fn add(&mut self, key: &[u8], entry: E) -> io::Result<()> {
        if let Some(known) = self.buffer.get_mut(key) {
            self.size -= known.size();
            known.add(entry);
            self.size += known.size();
        } else {
            self.size += KEY_OVERHEAD + key.len() + entry.size();
            self.buffer.insert(key.to_vec(), entry);
        }
        if self.size > self.max_bytes { self.spill() } else { Ok(()) }
    }

    /// Visits each key once, with its merged entry.
    pub(super) fn each(&mut self, mut visit: impl FnMut(&[u8], &E) -> io::Result<()>) -> io::Result<()> {
        if self.files.is_empty() {
            return self.buffer.iter().try_for_each(|(key, entry)| visit(key, entry));
        }
        self.spill()?;
        merge(&self.files, visit)
    }

    /// Spills the buffer to a new file.
    fn spill(&mut self) -> io::Result<()> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let mut entries: Vec<(&Vec<u8>, &E)> = self.buffer.iter().collect();
        entries.sort_unstable_by_key(|(key, _)| *key);
        let mut new = RunWriter::begin(&self.path)?;
        entries.into_iter().try_for_each(|(key, entry)| new.write(key, entry))?;
        self.files.push(new.end()?);
        self.buffer.clear();
        self.size = 0;
        if self.files.len() < MAX_FILES {
            return Ok(());
        }
        let mut all = RunWriter::begin(&self.path)?;
        merge(&self.files, |key, entry: &E| all.write(key, entry))?;
        self.files = vec![all.end()?];
        Ok(())
    }
}

/// Writes one sorted run.
struct RunWriter {
    out: BufWriter<File>,
    value: Vec<u8>,
}

impl RunWriter {
    fn begin(path: &Path) -> io::Result<Self> {
        let file = anonymous(&beside(path, &std::process::id().to_string()))?;
        Ok(Self { out: BufWriter::with_capacity(IO_BUFFER_BYTES, file), value: Vec::new() })
    }

    fn write(&mut self, key: &[u8], entry: &impl Encode) -> io::Result<()> {
        self.value.clear();
        entry.encode(&mut self.value);
        StateEntry { key, value: &self.value, time: 0 }.write(&mut self.out)
    }

    fn end(self) -> io::Result<File> {
        Ok(self.out.into_inner()?)
    }
}

/// Creates an unlinked file, which is private to this process and disappears with it.
fn anonymous(path: &Path) -> io::Result<File> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    // A process that was killed before unlinking has left an empty file, and two processes must never share one.
    fs::remove_file(path).ok();
    let file = File::options().read(true).write(true).create_new(true).open(path)?;
    fs::remove_file(path).ok();
    Ok(file)
}

/// Merges sorted runs, and visits each key once with its merged entry.
fn merge<E: Entry>(files: &[File], mut visit: impl FnMut(&[u8], &E) -> io::Result<()>) -> io::Result<()> {
    let mut readers = files.iter().map(RunReader::begin).collect::<io::Result<Vec<_>>>()?;
    // The next key of each run. Among equal keys, the oldest run comes first.
    let mut heads = BinaryHeap::new();
    for (number, reader) in readers.iter_mut().enumerate() {
        heads.extend(reader.key()?.map(|key| Reverse((key, number))));
    }
    while let Some(Reverse((key, number))) = heads.pop() {
        let mut entry: E = readers[number].entry()?;
        heads.extend(readers[number].key()?.map(|key| Reverse((key, number))));
        while let Some(Reverse((_, later))) = heads.peek().filter(|Reverse((other, _))| *other == key) {
            let later = *later;
            heads.pop();
            entry.add(readers[later].entry()?);
            heads.extend(readers[later].key()?.map(|key| Reverse((key, later))));
        }
        visit(&key, &entry)?;
    }
    Ok(())
}

/// Reads one sorted run.
struct RunReader<'f> {
    file: BufReader<&'f File>,
    record: Vec<u8>,
}

impl<'f> RunReader<'f> {
    fn begin(mut file: &'f File) -> io::Result<Self> {
        file.rewind()?;
        Ok(Self { file: BufReader::with_capacity(IO_BUFFER_BYTES, file), record: Vec::new() })
    }

    /// Advances to the next key. Returns `None` at the end.
    fn key(&mut self) -> io::Result<Option<Vec<u8>>> {
        if self.file.fill_buf()?.is_empty() {
            return Ok(None);
        }
        self.record.resize(HEAD, 0);
        self.file.read_exact(&mut self.record)?;
        self.record.resize(entry::length(&self.record), 0);
        self.file.read_exact(&mut self.record[HEAD..])?;
        Ok(StateEntry::of(&self.record).map(|record| record.key.to_vec()))
    }

    /// The entry of the current key.
    fn entry<E: Decode>(&self) -> io::Result<E> {
        let value = StateEntry::of(&self.record).map(|record| record.value).unwrap_or_default();
        E::decode(&mut Cursor::new(value)).map_err(io::Error::other)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// The added numbers, in order.
    type Numbers = Vec<i64>;

    impl Entry for Numbers {
        fn size(&self) -> usize {
            8 * self.len()
        }

        fn add(&mut self, later: Self) {
            self.extend(later);
        }
    }

    fn all(sorter: &mut ExternalSorter<Numbers>) -> BTreeMap<Vec<u8>, Numbers> {
        let mut all = BTreeMap::new();
        let visited = sorter.each(|key, numbers| {
            assert!(all.insert(key.to_vec(), numbers.clone()).is_none(), "a key is visited once");
            Ok(())
        });
        visited.expect("it can be read");
        all
    }

    #[test]
    fn merges_the_entries_of_each_key_with_any_buffer_size() {
        for max_bytes in [100, 3000, usize::MAX] {
            let path = std::env::temp_dir().join(format!("sorter-{max_bytes}"));
            let (mut sorter, mut map) = (ExternalSorter::new(path, max_bytes), BTreeMap::<Vec<u8>, Numbers>::new());
            for number in 0..5000_i64 {
                let key = (number * number % 331).to_string().into_bytes();
                sorter.add(&key, vec![number]).expect("the directory is writable");
                map.entry(key).or_default().push(number);
                if number % 1000 == 0 {
                    assert_eq!(all(&mut sorter), map);
                }
            }
            assert_eq!(all(&mut sorter), map);
            assert!(sorter.size <= max_bytes && sorter.files.len() < MAX_FILES);
            assert_eq!(sorter.files.is_empty(), max_bytes == usize::MAX);
        }
    }

    #[test]
    fn a_failed_spill_is_an_error_and_loses_no_entry() {
        let mut sorter = ExternalSorter::new("/proc/none/sorter".into(), 10);
        assert!(sorter.add(b"a", vec![1]).is_err());
        assert_eq!(all(&mut sorter), BTreeMap::from([(b"a".to_vec(), vec![1])]));
    }
}
