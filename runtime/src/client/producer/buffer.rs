//! Buffers records until they are written in one transaction.
//!
//! Only the last update of each key is written, because a transaction becomes visible atomically.
//!
//! The records are encoded in chunks that never move. One growing allocation would copy them repeatedly, and the allocator
//! would return it to the system after each commit.

use std::convert::Infallible;
use std::hash::BuildHasher as _;

use hashbrown::hash_table::Entry;
use hashbrown::{DefaultHashBuilder, HashTable};

use crate::librdkafka::{Compaction, Header, Outgoing};

/// Each chunk is as large as all earlier ones together, within these limits, unless its first record is larger.
const MIN_CHUNK: usize = 1 << 10;
const MAX_CHUNK: usize = 64 << 10;
/// The bytes of a record before its key: the timestamp, the partition, the input index, the topic and the number of headers.
const HEAD: usize = 24;
/// The size of the length before a key, a value or the name of a header.
const LENGTH: usize = size_of::<u32>();
/// The length that stands for null.
const NULL: u32 = u32::MAX;

#[derive(Debug, Default)]
pub(crate) struct RecordBuffer {
    chunks: Vec<Vec<u8>>,
    /// The capacity of all chunks.
    capacity: usize,
    records: Vec<BufferedRecord>,
    /// The hash of each key, and the index in `records` of its last update.
    updates: HashTable<(u64, usize)>,
    /// The index of each update that has superseded another, and the index of that other.
    supersessions: Vec<(usize, usize)>,
    hasher: DefaultHashBuilder,
}

#[derive(Clone, Copy, Debug)]
struct BufferedRecord {
    chunk: u32,
    start: u32,
    has_timestamp: bool,
    has_partition: bool,
    status: Status,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    /// It is not an update, so no record replaces it.
    Kept,
    /// The last update of its key.
    Latest,
    Superseded,
}

impl RecordBuffer {
    /// Copies an output record of the input record at this index.
    pub(crate) fn push(&mut self, index: usize, record: &Outgoing<'_>) {
        let status = match (record.earlier, record.key) {
            (Compaction::Replace, Some(key)) => self.supersede(record.topic, key),
            // A record without a key is never an update.
            _ => Status::Kept,
        };
        // `bytes` includes enough for the lengths in each header.
        let chunk = self.chunk_for(HEAD + 2 * LENGTH + record.bytes());
        let out = &mut self.chunks[chunk];
        let (has_timestamp, has_partition) = (record.timestamp.is_some(), record.partition.is_some());
        let (chunk, start) = (narrow(chunk), narrow(out.len()));
        self.records.push(BufferedRecord { chunk, start, has_timestamp, has_partition, status });
        let mut head = [0; HEAD];
        head[..8].copy_from_slice(&record.timestamp.unwrap_or_default().to_ne_bytes());
        head[8..12].copy_from_slice(&record.partition.unwrap_or_default().to_ne_bytes());
        head[12..16].copy_from_slice(&narrow(index).to_ne_bytes());
        head[16..20].copy_from_slice(&narrow(record.topic).to_ne_bytes());
        head[20..].copy_from_slice(&narrow(record.headers.len()).to_ne_bytes());
        out.extend_from_slice(&head);
        write_nullable(record.key, out);
        write_nullable(record.value, out);
        for (name, value) in record.headers {
            write_nullable(Some(name), out);
            write_nullable(*value, out);
        }
    }

    /// The index of the last chunk, which is new unless it had room for this many bytes.
    #[inline]
    fn chunk_for(&mut self, bytes: usize) -> usize {
        if self.chunks.last().is_none_or(|chunk| chunk.capacity() - chunk.len() < bytes) {
            let capacity = self.capacity.clamp(MIN_CHUNK, MAX_CHUNK).max(bytes);
            self.chunks.push(Vec::with_capacity(capacity));
            self.capacity += capacity;
        }
        self.chunks.len() - 1
    }

    /// Registers the next record as the latest update of a key.
    fn supersede(&mut self, topic: usize, key: &[u8]) -> Status {
        let Self { chunks, records, updates, supersessions, hasher, .. } = self;
        let (new, hash) = (records.len(), hasher.hash_one((topic, key)));
        let is_same =
            |(other, index): &(u64, usize)| *other == hash && records[*index].topic_and_key(chunks) == (topic, key);
        match updates.entry(hash, is_same, |(hash, _)| *hash) {
            Entry::Occupied(mut entry) => {
                let old = std::mem::replace(&mut entry.get_mut().1, new);
                records[old].status = Status::Superseded;
                supersessions.push((new, old));
            }
            Entry::Vacant(entry) => _ = entry.insert((hash, new)),
        }
        Status::Latest
    }

    /// Removes the last record, and restores the update that it superseded.
    fn undo_last(&mut self) {
        let Some(record) = self.records.pop().filter(|record| record.status == Status::Latest) else { return };
        let (hash, index) = (self.hasher.hash_one(record.topic_and_key(&self.chunks)), self.records.len());
        let Ok(mut entry) = self.updates.find_entry(hash, |found| *found == (hash, index)) else { return };
        match self.supersessions.pop_if(|(new, _)| *new == index) {
            Some((_, old)) => {
                entry.get_mut().1 = old;
                self.records[old].status = Status::Latest;
            }
            None => _ = entry.remove(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    /// The approximate allocated memory, in bytes.
    #[inline]
    pub(crate) fn size(&self) -> usize {
        self.capacity + self.records.capacity() * size_of::<BufferedRecord>()
    }

    /// Removes the records from index `first` on.
    pub(crate) fn truncate(&mut self, first: usize) {
        while self.records.len() > first {
            self.undo_last();
        }
    }

    /// Calls `write` with each record and the index of its input record. Stops at the first error.
    pub(crate) fn each<E>(&self, mut write: impl FnMut(usize, &Outgoing<'_>) -> Result<(), E>) -> Result<(), E> {
        let mut headers: Vec<Header<'_>> = Vec::new();
        self.records.iter().filter(|record| record.status != Status::Superseded).try_for_each(|record| {
            let (index, outgoing) = record.read(&self.chunks, &mut headers);
            write(index, &outgoing)
        })
    }

    /// The record at this position. Its headers replace the content of `headers`.
    pub(super) fn get<'c: 'h, 'h>(&'c self, position: usize, headers: &'h mut Vec<Header<'c>>) -> Outgoing<'h> {
        self.records[position].read(&self.chunks, headers).1
    }

    /// Replaces the output of the input record at `replaced` with `replacement`.
    pub(crate) fn replace(&mut self, replaced: usize, replacement: &Self) {
        let mut buffer = Self::default();
        let Ok(()) = self.each(|index, record| {
            if index != replaced {
                buffer.push(index, record);
            }
            Ok::<(), Infallible>(())
        });
        let Ok(()) = replacement.each(|index, record| {
            buffer.push(index, record);
            Ok::<(), Infallible>(())
        });
        *self = buffer;
    }
}

impl BufferedRecord {
    /// The index of its input record, and the record. Its headers replace the content of `headers`.
    #[inline]
    fn read<'c: 'h, 'h>(self, chunks: &'c [Vec<u8>], headers: &'h mut Vec<Header<'c>>) -> (usize, Outgoing<'h>) {
        let (mut rest, index, mut record, header_count) = self.read_without_headers(chunks);
        headers.clear();
        for _ in 0..header_count {
            headers.push((read_nullable(&mut rest).unwrap_or_default(), read_nullable(&mut rest)));
        }
        record.headers = headers;
        (index, record)
    }

    fn topic_and_key(self, chunks: &[Vec<u8>]) -> (usize, &[u8]) {
        let (_, _, record, _) = self.read_without_headers(chunks);
        (record.topic, record.key.unwrap_or_default())
    }

    /// The bytes from its headers on, the index of its input record, the record, and the number of its headers.
    #[inline]
    fn read_without_headers(self, chunks: &[Vec<u8>]) -> (&[u8], usize, Outgoing<'_>, usize) {
        let mut rest = &chunks[self.chunk as usize][self.start as usize..];
        let timestamp = self.has_timestamp.then_some(i64::from_ne_bytes(read_array(&mut rest)));
        let partition = self.has_partition.then_some(i32::from_ne_bytes(read_array(&mut rest)));
        let [index, topic, header_count] = [(); 3].map(|()| u32::from_ne_bytes(read_array(&mut rest)) as usize);
        let (key, value) = (read_nullable(&mut rest), read_nullable(&mut rest));
        (rest, index, Outgoing { topic, partition, key, value, timestamp, ..Outgoing::default() }, header_count)
    }
}

#[inline]
fn narrow(number: usize) -> u32 {
    u32::try_from(number).ok().filter(|number| *number != NULL).expect("a record is smaller than 4 GiB")
}

#[inline]
fn write_nullable(bytes: Option<&[u8]>, out: &mut Vec<u8>) {
    out.extend_from_slice(&bytes.map_or(NULL, |bytes| narrow(bytes.len())).to_ne_bytes());
    out.extend_from_slice(bytes.unwrap_or_default());
}

#[inline]
fn read_nullable<'c>(rest: &mut &'c [u8]) -> Option<&'c [u8]> {
    let length = u32::from_ne_bytes(read_array(rest));
    (length != NULL).then(|| rest.split_off(..length as usize).expect("`push` has written it"))
}

#[inline]
fn read_array<const N: usize>(rest: &mut &[u8]) -> [u8; N] {
    let (bytes, after) = rest.split_first_chunk().expect("`push` has written it");
    *rest = after;
    *bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_the_last_update_of_a_key_that_was_not_rolled_back() {
        let mut buffer = RecordBuffer::default();
        let push = |buffer: &mut RecordBuffer, topic, key: &str, value: &str, is_update| {
            let (key, value) = (Some(key.as_bytes()), Some(value.as_bytes()));
            let earlier = if is_update { Compaction::Replace } else { Compaction::Keep };
            buffer.push(0, &Outgoing { topic, key, value, earlier, ..Outgoing::default() });
        };
        let written = |buffer: &RecordBuffer| {
            let mut all = String::new();
            let Ok(()) = buffer.each(|_, record| {
                all += std::str::from_utf8(record.value.unwrap_or_default()).expect("the value is UTF-8");
                Ok::<(), Infallible>(())
            });
            all
        };
        for (topic, key, value, is_update) in
            [(0, "a", "1", true), (0, "b", "2", true), (1, "a", "3", true), (0, "a", "4", false), (0, "a", "5", true)]
        {
            push(&mut buffer, topic, key, value, is_update);
        }
        assert_eq!(written(&buffer), "2345");
        push(&mut buffer, 0, "a", "6", true);
        push(&mut buffer, 0, "c", "7", true);
        assert_eq!(written(&buffer), "23467");
        buffer.truncate(5);
        assert_eq!(written(&buffer), "2345");
        buffer.truncate(4);
        push(&mut buffer, 0, "c", "8", true);
        assert_eq!(written(&buffer), "12348");
        for value in [b"x", b"y"] {
            buffer.push(0, &Outgoing { value: Some(value), earlier: Compaction::Replace, ..Outgoing::default() });
        }
        assert_eq!(written(&buffer), "12348xy");
    }

    #[test]
    fn records_of_any_size_are_returned_unchanged() {
        let large = vec![7; MAX_CHUNK + 1];
        let payloads = [None, Some(&large[..0]), Some(&large[..MIN_CHUNK / 2]), Some(&large[..])];
        let headers: [Header<'_>; 3] = [(b"", None), (b"a", Some(b"")), (b"a", Some(b"b"))];
        let record = |index: usize| Outgoing {
            topic: index % 5,
            partition: [None, Some(0), Some(-1)][index % 3],
            key: payloads[index / 4 % 3],
            value: payloads[index % 4],
            timestamp: [None, Some(0), Some(i64::MIN), Some(i64::MAX), Some(9)][index % 5],
            headers: &headers[..index / 3 % 4],
            earlier: Compaction::Keep,
        };
        let (mut buffer, mut next) = (RecordBuffer::default(), 0);
        (0..24).for_each(|index| buffer.push(index, &record(index)));
        let Ok(()) = buffer.each(|index, found| {
            assert_eq!((index, format!("{found:?}")), (next, format!("{:?}", record(next))));
            next += 1;
            Ok::<(), Infallible>(())
        });
        assert_eq!(next, 24);
        assert_eq!(buffer.chunks.iter().map(Vec::capacity).sum::<usize>(), buffer.capacity, "no chunk has grown");
    }

    #[test]
    fn replaces_the_output_of_one_input_record() {
        let buffer = |records: &[(usize, &str)]| {
            let mut buffer = RecordBuffer::default();
            for (index, value) in records {
                buffer.push(*index, &Outgoing { value: Some(value.as_bytes()), ..Outgoing::default() });
            }
            buffer
        };
        let mut outputs = buffer(&[(0, "a"), (1, "b"), (1, "c"), (2, "d")]);
        outputs.replace(1, &buffer(&[(1, "dead")]));
        let mut left = Vec::new();
        let Ok(()) = outputs.each(|index, record| {
            left.push((index, record.value.map(<[u8]>::to_vec)));
            Ok::<(), Infallible>(())
        });
        let expected = [(0, "a"), (2, "d"), (1, "dead")];
        assert_eq!(left, expected.map(|(index, value)| (index, Some(value.as_bytes().to_vec()))));
    }
}
