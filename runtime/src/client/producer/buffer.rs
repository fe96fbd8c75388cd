//! Buffers records until they are written in one transaction.
//!
//! Only the last update of each key is written, because a transaction becomes visible atomically.

use std::convert::Infallible;
use std::hash::BuildHasher as _;
use std::ops::Range;

use hashbrown::hash_table::Entry;
use hashbrown::{DefaultHashBuilder, HashTable};

use super::Span;
use crate::librdkafka::{Compaction, Header, Outgoing};

/// Encoded records in one contiguous buffer.
#[derive(Debug, Default)]
pub(crate) struct RecordBuffer {
    bytes: Vec<u8>,
    records: Vec<BufferedRecord>,
    /// The name and the value of each header.
    headers: Vec<(Span, Span)>,
    /// The index in `records` of each key's last update.
    updates: HashTable<usize>,
    hasher: DefaultHashBuilder,
}

#[derive(Debug)]
struct BufferedRecord {
    /// The index of the input record that produced it.
    index: usize,
    topic: usize,
    partition: Option<i32>,
    key: Span,
    timestamp: Option<i64>,
    value: Span,
    /// Its indexes in `RecordBuffer::headers`.
    headers: Range<usize>,
    /// Whether the buffer has a later update of its key.
    is_superseded: bool,
    /// `None` if the record is not an update. Otherwise the index of the key's previous update, or `Some(None)` if
    /// there is none.
    update_of: Option<Option<usize>>,
}

impl RecordBuffer {
    /// Copies an output record of the input record at this index.
    pub(crate) fn push(&mut self, index: usize, record: &Outgoing<'_>) {
        let Outgoing { topic, partition, timestamp, .. } = *record;
        let mut keep = |bytes: Option<&[u8]>| Span::copied(&mut self.bytes, bytes);
        let (key, value) = (keep(record.key), keep(record.value));
        let headers = self.headers.len()..self.headers.len() + record.headers.len();
        for (name, value) in record.headers {
            self.headers.push((keep(Some(name)), keep(*value)));
        }
        // A record without a key is never an update.
        let update_of =
            (!matches!(record.earlier, Compaction::Keep) && record.key.is_some()).then(|| self.supersede(topic, key));
        let is_superseded = false;
        let record =
            BufferedRecord { index, topic, partition, key, timestamp, value, headers, is_superseded, update_of };
        self.records.push(record);
    }

    /// Registers the next record as the latest update of a key. Returns the index of the previous update.
    fn supersede(&mut self, topic: usize, key: Span) -> Option<usize> {
        let Self { bytes, records, updates, hasher, .. } = self;
        let (new, topic_key) = (records.len(), (topic, key.of(bytes)));
        let of = |index: &usize| (records[*index].topic, records[*index].key.of(bytes));
        let hash = hasher.hash_one(topic_key);
        let old = match updates.entry(hash, |index| of(index) == topic_key, |index| hasher.hash_one(of(index))) {
            Entry::Occupied(mut entry) => std::mem::replace(entry.get_mut(), new),
            Entry::Vacant(entry) => {
                entry.insert(new);
                return None;
            }
        };
        records[old].is_superseded = true;
        Some(old)
    }

    /// Removes the last record, and restores the update that it superseded.
    fn undo_last(&mut self) {
        let Some(record) = self.records.pop() else { return };
        let Some(old) = record.update_of else { return };
        let (hash, index) = (self.hasher.hash_one((record.topic, record.key.of(&self.bytes))), self.records.len());
        let Ok(mut entry) = self.updates.find_entry(hash, |found| *found == index) else { return };
        match old {
            Some(old) => {
                *entry.get_mut() = old;
                self.records[old].is_superseded = false;
            }
            None => drop(entry.remove()),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    /// The allocated memory, in bytes.
    #[inline]
    pub(crate) fn size(&self) -> usize {
        self.bytes.capacity()
            + self.records.capacity() * size_of::<BufferedRecord>()
            + self.headers.capacity() * size_of::<(Span, Span)>()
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
        self.records.iter().filter(|record| !record.is_superseded).try_for_each(|record| {
            let bytes = |span: Span| span.of(&self.bytes);
            let header = |(name, value): &(Span, Span)| (bytes(*name).unwrap_or_default(), bytes(*value));
            headers.clear();
            headers.extend(self.headers[record.headers.clone()].iter().map(header));
            let outgoing = Outgoing {
                topic: record.topic,
                partition: record.partition,
                key: bytes(record.key),
                value: bytes(record.value),
                timestamp: record.timestamp,
                headers: &headers,
                ..Outgoing::default()
            };
            write(record.index, &outgoing)
        })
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
