//! Buffers records until they are written in one transaction.
//!
//! Only the last update of each key is written, because a transaction becomes visible atomically. The partial
//! aggregates of a key are combined as they arrive.

use std::convert::Infallible;
use std::hash::BuildHasher as _;

use hashbrown::hash_table::Entry;
use hashbrown::{DefaultHashBuilder, HashTable};

use super::Span;
use crate::librdkafka::{CombineFn, Compaction, Header, Outgoing};

/// Encoded records in one contiguous buffer.
#[derive(Debug, Default)]
pub(crate) struct RecordBuffer {
    bytes: Vec<u8>,
    records: Vec<BufferedRecord>,
    /// The index in `records` of each key's last update or partial aggregate.
    updates: HashTable<usize>,
    hasher: DefaultHashBuilder,
    combined: CombinedRecords,
}

/// The state needed to combine partial aggregates.
#[derive(Debug, Default)]
struct CombinedRecords {
    has_any: bool,
    /// The undo log: the index and previous content of each record that has changed since the last savepoint.
    previous: Vec<(usize, Content)>,
    /// A scratch buffer for the combined value.
    value: Vec<u8>,
}

#[derive(Debug)]
struct BufferedRecord {
    /// The index of the input record that produced it.
    index: usize,
    topic: usize,
    partition: Option<i32>,
    key: Span,
    content: Content,
    /// Whether the buffer has a later update of its key.
    is_superseded: bool,
    /// `None` if the record is not an update. Otherwise the index of the key's previous update, or `Some(None)` if
    /// there is none.
    update_of: Option<Option<usize>>,
}

/// The parts of a record that combining replaces.
#[derive(Debug)]
struct Content {
    timestamp: Option<i64>,
    value: Span,
    headers: Vec<(Span, Span)>,
}

impl RecordBuffer {
    /// Copies an output record of the input record at this index.
    pub(crate) fn push(&mut self, index: usize, record: &Outgoing<'_>) {
        if let Compaction::Combine(join) = record.earlier
            && self.join(record, join)
        {
            return;
        }
        let Outgoing { topic, partition, .. } = *record;
        let key = Span::copied(&mut self.bytes, record.key);
        let content = self.content(record, record.value);
        // A record without a key is never an update.
        let update_of =
            (!matches!(record.earlier, Compaction::Keep) && record.key.is_some()).then(|| self.supersede(topic, key));
        if let (Compaction::Combine(_), Some(Some(uncombined))) = (record.earlier, update_of) {
            self.records[uncombined].is_superseded = false;
        }
        self.records.push(BufferedRecord { index, topic, partition, key, content, is_superseded: false, update_of });
    }

    fn content(&mut self, record: &Outgoing<'_>, value: Option<&[u8]>) -> Content {
        let mut keep = |bytes: Option<&[u8]>| Span::copied(&mut self.bytes, bytes);
        let value = keep(value);
        let headers = record.headers.iter().map(|(name, value)| (keep(Some(name)), keep(*value))).collect();
        Content { timestamp: record.timestamp, value, headers }
    }

    /// Combines a record into its key's partial aggregate, if there is one. The result has the new record's headers and
    /// the later timestamp.
    fn join(&mut self, record: &Outgoing<'_>, join: CombineFn) -> bool {
        self.combined.has_any = true;
        let Self { bytes, records, updates, hasher, combined } = self;
        let (Some(key), Some(later)) = (record.key, record.value) else { return false };
        let of = |index: &usize| (records[*index].topic, records[*index].key.of(bytes));
        let topic_key = (record.topic, Some(key));
        let Some(&index) = updates.find(hasher.hash_one(topic_key), |index| of(index) == topic_key) else {
            return false;
        };
        let earlier = &records[index].content;
        combined.value.clear();
        if !earlier.value.of(bytes).is_some_and(|earlier| join(earlier, later, &mut combined.value)) {
            return false;
        }
        let timestamp = earlier.timestamp.max(record.timestamp);
        let value = std::mem::take(&mut combined.value);
        let content = Content { timestamp, ..self.content(record, Some(&value)) };
        self.combined.value = value;
        self.combined.previous.push((index, std::mem::replace(&mut self.records[index].content, content)));
        true
    }

    /// Whether the buffer may contain combined records.
    pub(crate) fn may_combine(&self) -> bool {
        self.combined.has_any
    }

    /// Sets the savepoint for [`truncate`](Self::truncate).
    pub(crate) fn mark(&mut self) -> usize {
        self.combined.previous.clear();
        self.records.len()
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
    pub(crate) fn size(&self) -> usize {
        self.bytes.capacity() + self.records.capacity() * size_of::<BufferedRecord>()
    }

    /// Rolls back to the last savepoint. `first` is the value that [`mark`](Self::mark) returned.
    pub(crate) fn truncate(&mut self, first: usize) {
        while self.records.len() > first {
            self.undo_last();
        }
        for (index, content) in self.combined.previous.drain(..).rev().filter(|(index, _)| *index < first) {
            self.records[index].content = content;
        }
        self.records.truncate(first);
    }

    /// Calls `write` with each record and the index of its input record. Stops at the first error.
    pub(crate) fn each<E>(&self, mut write: impl FnMut(usize, &Outgoing<'_>) -> Result<(), E>) -> Result<(), E> {
        self.records.iter().filter(|record| !record.is_superseded).try_for_each(|record| {
            let bytes = |span: Span| span.of(&self.bytes);
            let header = |(name, value): &(Span, Span)| (bytes(*name).unwrap_or_default(), bytes(*value));
            let Content { timestamp, value, headers } = &record.content;
            let headers: Vec<Header<'_>> = headers.iter().map(header).collect();
            let outgoing = Outgoing {
                topic: record.topic,
                partition: record.partition,
                key: bytes(record.key),
                value: bytes(*value),
                timestamp: *timestamp,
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
    fn combines_partial_aggregates_and_rolls_back_to_the_savepoint() {
        let mut buffer = RecordBuffer::default();
        let push = |buffer: &mut RecordBuffer, key: &str, value: &str, timestamp| {
            let earlier = Compaction::Combine(|earlier, later, both| {
                both.extend_from_slice(&[earlier, later].concat());
                true
            });
            let (key, value, header) = (Some(key.as_bytes()), Some(value.as_bytes()), (value.as_bytes(), None));
            let timestamp = Some(timestamp);
            buffer.push(0, &Outgoing { key, value, timestamp, headers: &[header], earlier, ..Outgoing::default() });
        };
        let written = |buffer: &RecordBuffer| {
            let mut all = Vec::new();
            let Ok(()) = buffer.each(|_, record| {
                let [key, value] =
                    [record.key, record.value].map(|bytes| String::from_utf8_lossy(bytes.expect("it has both")));
                let header = String::from_utf8_lossy(record.headers[0].0);
                all.push(format!("{key}{value} {header} {}", record.timestamp.unwrap_or_default()));
                Ok::<(), Infallible>(())
            });
            all
        };
        push(&mut buffer, "a", "1", 5);
        push(&mut buffer, "b", "2", 5);
        push(&mut buffer, "a", "3", 4);
        assert!(buffer.may_combine());
        let previous = ["a13 3 5", "b2 2 5"];
        assert_eq!(written(&buffer), previous);
        let mark = buffer.mark();
        for (key, value) in [("a", "4"), ("c", "5"), ("a", "6"), ("c", "7")] {
            push(&mut buffer, key, value, 9);
        }
        assert_eq!(written(&buffer), ["a1346 6 9", "b2 2 5", "c57 7 9"]);
        buffer.truncate(mark);
        assert_eq!(written(&buffer), previous);
        push(&mut buffer, "c", "8", 1);
        assert_eq!(written(&buffer), ["a13 3 5", "b2 2 5", "c8 8 1"]);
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
