//! Reduces the records of a changelog to the latest value of each key, with an external merge sort.
//!
//! It has no lookups, and is several times faster than a store on disk. Small data sets never touch the disk.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek as _, Write as _};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use crate::streams::state::disk::directory::StateDirectory;

/// Runs are merged when there are this many, and the file has doubled. That frees the space of overwritten values.
const RUNS_PER_MERGE: usize = 32;
/// The length of the value of a tombstone.
const TOMBSTONE: u32 = u32::MAX;

pub(super) struct LatestValues {
    directory: StateDirectory,
    max_bytes: usize,
    /// Encoded records, and the position of each.
    buffer: Vec<u8>,
    starts: Vec<usize>,
    file: Option<File>,
    /// The sorted runs in the file, oldest first.
    runs: Vec<Range<u64>>,
}

/// The bytes that start with a record: the lengths of its key and value, its timestamp, the key and the value.
#[derive(Clone, Copy)]
struct Encoded<'b>(&'b [u8]);

struct RunReader<'f>(&'f File, Range<u64>);

impl LatestValues {
    pub(super) fn new(directory: StateDirectory, max_bytes: usize) -> Self {
        Self { directory, max_bytes, buffer: Vec::new(), starts: Vec::new(), file: None, runs: Vec::new() }
    }

    /// After an error, records may be missing.
    pub(super) fn put(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> io::Result<()> {
        let length = |bytes: &[u8]| u32::try_from(bytes.len()).map_err(io::Error::other);
        let lengths = [length(key)?, value.map_or(Ok(TOMBSTONE), length)?].map(u32::to_ne_bytes);
        self.starts.push(self.buffer.len());
        for part in [lengths.as_flattened(), &time.to_ne_bytes(), key, value.unwrap_or_default()] {
            self.buffer.extend_from_slice(part);
        }
        if self.buffer.len() + size_of_val(&self.starts[..]) > self.max_bytes { self.spill() } else { Ok(()) }
    }

    /// Visits each key that has a value, in key order, with that value and its timestamp.
    pub(super) fn each(&mut self, mut visit: impl FnMut(&[u8], &[u8], i64) -> io::Result<()>) -> io::Result<()> {
        let mut visit =
            |record: Encoded<'_>| record.value().map_or(Ok(()), |value| visit(record.key(), value, record.time()));
        if self.file.is_none() {
            return self.sorted().try_for_each(visit);
        }
        self.spill()?;
        self.merge(&mut visit)
    }

    /// The latest buffered record of each key.
    fn sorted(&mut self) -> impl Iterator<Item = Encoded<'_>> {
        let buffer = &self.buffer[..];
        let record = move |start: &usize| Encoded(&buffer[*start..]);
        self.starts.sort_by_key(|start| (record(start).key(), Reverse(*start)));
        self.starts.dedup_by_key(|start| record(start).key());
        self.starts.iter().map(record)
    }

    fn spill(&mut self) -> io::Result<()> {
        let file = self.file.take().map_or_else(|| self.directory.temporary_file(), Ok)?;
        let mut writer = BufWriter::new(file);
        self.sorted().try_for_each(|record| writer.write_all(record.bytes()))?;
        let end = self.end_run(writer)?;
        self.buffer.clear();
        self.starts.clear();
        if self.runs.len() >= RUNS_PER_MERGE && end > 2 * self.runs[0].end {
            let mut writer = BufWriter::new(self.directory.temporary_file()?);
            self.merge(&mut |record| record.value().map_or(Ok(()), |_| writer.write_all(record.bytes())))?;
            self.runs.clear();
            self.end_run(writer)?;
        }
        Ok(())
    }

    /// Returns the length of the file.
    fn end_run(&mut self, writer: BufWriter<File>) -> io::Result<u64> {
        let end = self.file.insert(writer.into_inner()?).stream_position()?;
        self.runs.push(self.runs.last().map_or(0, |run| run.end)..end);
        Ok(end)
    }

    /// Visits the latest record of each key in the file.
    fn merge(&self, visit: &mut dyn FnMut(Encoded<'_>) -> io::Result<()>) -> io::Result<()> {
        let Some(file) = &self.file else { return Ok(()) };
        let open = |run: &Range<u64>| (BufReader::new(RunReader(file, run.clone())), Vec::new());
        // The newest run has the lowest index, so its record is the first of its key.
        let mut runs: Vec<_> = self.runs.iter().rev().map(open).collect();
        let mut heads = BinaryHeap::new();
        for (index, (reader, bytes)) in runs.iter_mut().enumerate() {
            heads.extend(Encoded::read(reader, bytes)?.map(|record| Reverse((record.key().to_vec(), index))));
        }
        let mut visited: Option<Vec<u8>> = None;
        while let Some(mut head) = heads.peek_mut() {
            let Reverse((key, index)) = &mut *head;
            let (reader, bytes) = &mut runs[*index];
            if visited.as_ref() != Some(&*key) {
                visit(Encoded(bytes))?;
                visited.get_or_insert_default().clone_from(key);
            }
            match Encoded::read(reader, bytes)? {
                Some(record) => record.key().clone_into(key),
                None => drop(PeekMut::pop(head)),
            }
        }
        Ok(())
    }
}

impl<'b> Encoded<'b> {
    const HEADER: usize = 16;

    fn read(reader: &mut impl BufRead, bytes: &'b mut Vec<u8>) -> io::Result<Option<Self>> {
        if reader.fill_buf()?.is_empty() {
            return Ok(None);
        }
        bytes.resize(Self::HEADER, 0);
        reader.read_exact(bytes)?;
        let end = Encoded(bytes).end();
        bytes.resize(end, 0);
        reader.read_exact(&mut bytes[Self::HEADER..])?;
        Ok(Some(Self(bytes)))
    }

    fn key(self) -> &'b [u8] {
        &self.0[Self::HEADER..self.key_end()]
    }

    fn value(self) -> Option<&'b [u8]> {
        self.value_length().map(|length| &self.0[self.key_end()..][..length])
    }

    fn time(self) -> i64 {
        i64::from_ne_bytes(self.field(8))
    }

    fn bytes(self) -> &'b [u8] {
        &self.0[..self.end()]
    }

    fn key_end(self) -> usize {
        Self::HEADER + u32::from_ne_bytes(self.field(0)) as usize
    }

    fn value_length(self) -> Option<usize> {
        let length = u32::from_ne_bytes(self.field(4));
        (length != TOMBSTONE).then_some(length as usize)
    }

    fn end(self) -> usize {
        self.key_end() + self.value_length().unwrap_or(0)
    }

    fn field<const N: usize>(self, start: usize) -> [u8; N] {
        *self.0[start..].first_chunk().expect("a record starts with its header")
    }
}

impl Read for RunReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Self(file, unread) = self;
        let length = usize::try_from(unread.end - unread.start).unwrap_or(usize::MAX).min(buffer.len());
        file.read_exact_at(&mut buffer[..length], unread.start)?;
        unread.start += length as u64;
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::streams::state::disk::budget::Budget;

    #[test]
    fn has_the_latest_value_of_each_key_with_any_buffer_size() {
        for max_bytes in [0, 500, 20_000, usize::MAX] {
            let mut values = LatestValues::new(StateDirectory::new(std::env::temp_dir(), Budget::new(0)), max_bytes);
            let mut expected = BTreeMap::new();
            for (number, time) in (0..3000_usize).zip(-5..) {
                let key = (number * number % 331).to_string().repeat(number % 3).into_bytes();
                let value = (number % 7 > 1).then(|| number.to_string().repeat(number % 5).into_bytes());
                values.put(&key, value.as_deref(), time).unwrap();
                expected.remove(&key);
                expected.extend(value.map(|value| (key, (value, time))));
                if number % 500 == 499 {
                    let mut found = Vec::new();
                    let add = |key: &[u8], value: &[u8], time| {
                        found.push((key.to_vec(), (value.to_vec(), time)));
                        Ok(())
                    };
                    values.each(add).unwrap();
                    assert_eq!(found, Vec::from_iter(expected.clone()));
                }
            }
            assert_eq!(values.file.is_none(), max_bytes == usize::MAX);
        }
    }
}
