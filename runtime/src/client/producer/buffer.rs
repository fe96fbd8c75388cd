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
    joined: CombinedRecords,
}

/// The state needed to combine partial aggregates.
#[derive(Debug, Default)]
struct CombinedRecords {
    has_any: bool,
    /// The undo log: the index and previous content of each record that has changed since the last savepoint.
    before: Vec<(usize, Content)>,
    /// A scratch buffer for the combined value.
    value: Vec<u8>,
}

#[derive(Debug)]
struct BufferedRecord {
    /// The index of the input record that produced it.
    place: usize,
    topic: usize,
    partition: Option<i32>,
    key: Span,
    content: Content,
    /// Whether the buffer has a later update of its key.
    is_superseded: bool,
    /// The index of the update that it supersedes: `None` if it is not an update, `Some(None)` if it is the key's
    /// first.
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
    pub(crate) fn push(&mut self, place: usize, record: &Outgoing<'_>) {
        if let Compaction::IsJoined(join) = record.earlier
            && self.join(record, join)
        {
            return;
        }
        let Outgoing { topic, partition, .. } = *record;
        let key = Span::copied(&mut self.bytes, record.key);
        let content = self.content(record, record.value);
        // A record without a key is never an update.
        let update_of =
            (!matches!(record.earlier, Compaction::Stays) && record.key.is_some()).then(|| self.supersede(topic, key));
        if let (Compaction::IsJoined(_), Some(Some(apart))) = (record.earlier, update_of) {
            self.records[apart].is_superseded = false;
        }
        self.records.push(BufferedRecord { place, topic, partition, key, content, is_superseded: false, update_of });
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
        self.joined.has_any = true;
        let Self { bytes, records, updates, hasher, joined } = self;
        let (Some(key), Some(later)) = (record.key, record.value) else { return false };
        let of = |place: &usize| (records[*place].topic, records[*place].key.of(bytes));
        let subject = (record.topic, Some(key));
        let Some(&place) = updates.find(hasher.hash_one(subject), |place| of(place) == subject) else { return false };
        let earlier = &records[place].content;
        joined.value.clear();
        if !earlier.value.of(bytes).is_some_and(|earlier| join(earlier, later, &mut joined.value)) {
            return false;
        }
        let timestamp = earlier.timestamp.max(record.timestamp);
        let value = std::mem::take(&mut joined.value);
        let content = Content { timestamp, ..self.content(record, Some(&value)) };
        self.joined.value = value;
        self.joined.before.push((place, std::mem::replace(&mut self.records[place].content, content)));
        true
    }

    /// Whether the buffer may contain combined records.
    pub(crate) fn joins(&self) -> bool {
        self.joined.has_any
    }

    /// Sets the savepoint for [`truncate`](Self::truncate).
    pub(crate) fn mark(&mut self) -> usize {
        self.joined.before.clear();
        self.records.len()
    }

    /// Registers the next record as the latest update of a key. Returns the index of the previous update.
    fn supersede(&mut self, topic: usize, key: Span) -> Option<usize> {
        let Self { bytes, records, updates, hasher, .. } = self;
        let (new, subject) = (records.len(), (topic, key.of(bytes)));
        let of = |place: &usize| (records[*place].topic, records[*place].key.of(bytes));
        let hash = hasher.hash_one(subject);
        let old = match updates.entry(hash, |place| of(place) == subject, |place| hasher.hash_one(of(place))) {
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
    fn revive(&mut self) {
        let Some(record) = self.records.pop() else { return };
        let Some(old) = record.update_of else { return };
        let (hash, place) = (self.hasher.hash_one((record.topic, record.key.of(&self.bytes))), self.records.len());
        let Ok(mut entry) = self.updates.find_entry(hash, |found| *found == place) else { return };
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

    /// Rolls back to the last savepoint. `first` is the value that [`mark`](Self::mark) returned.
    pub(crate) fn truncate(&mut self, first: usize) {
        while self.records.len() > first {
            self.revive();
        }
        for (place, content) in self.joined.before.drain(..).rev().filter(|(place, _)| *place < first) {
            self.records[place].content = content;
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
            write(record.place, &outgoing)
        })
    }

    /// Replaces the output of the input record at `replaced` with `instead`.
    pub(crate) fn replace(&mut self, replaced: usize, instead: &Self) {
        let mut kept = Self::default();
        let Ok(()) = self.each(|place, record| {
            if place != replaced {
                kept.push(place, record);
            }
            Ok::<(), Infallible>(())
        });
        let Ok(()) = instead.each(|place, record| {
            kept.push(place, record);
            Ok::<(), Infallible>(())
        });
        *self = kept;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_several_updates_of_a_key_the_last_is_written_that_was_not_taken_back() {
        let mut kept = RecordBuffer::default();
        let push = |kept: &mut RecordBuffer, topic, key: &str, value: &str, is_update| {
            let (key, value) = (Some(key.as_bytes()), Some(value.as_bytes()));
            let earlier = if is_update { Compaction::IsReplaced } else { Compaction::Stays };
            kept.push(0, &Outgoing { topic, key, value, earlier, ..Outgoing::default() });
        };
        let written = |kept: &RecordBuffer| {
            let mut all = String::new();
            let Ok(()) = kept.each(|_, record| {
                all += std::str::from_utf8(record.value.unwrap_or_default()).expect("the value is UTF-8");
                Ok::<(), Infallible>(())
            });
            all
        };
        for (topic, key, value, is_update) in
            [(0, "a", "1", true), (0, "b", "2", true), (1, "a", "3", true), (0, "a", "4", false), (0, "a", "5", true)]
        {
            push(&mut kept, topic, key, value, is_update);
        }
        assert_eq!(written(&kept), "2345");
        push(&mut kept, 0, "a", "6", true);
        push(&mut kept, 0, "c", "7", true);
        assert_eq!(written(&kept), "23467");
        kept.truncate(5);
        assert_eq!(written(&kept), "2345");
        kept.truncate(4);
        push(&mut kept, 0, "c", "8", true);
        assert_eq!(written(&kept), "12348");
        for value in [b"x", b"y"] {
            kept.push(0, &Outgoing { value: Some(value), earlier: Compaction::IsReplaced, ..Outgoing::default() });
        }
        assert_eq!(written(&kept), "12348xy");
    }

    #[test]
    fn subtotals_of_a_key_become_one_and_can_be_taken_back_to_the_last_mark() {
        let mut kept = RecordBuffer::default();
        let push = |kept: &mut RecordBuffer, key: &str, value: &str, timestamp| {
            let earlier = Compaction::IsJoined(|earlier, later, both| {
                both.extend_from_slice(&[earlier, later].concat());
                true
            });
            let (key, value, header) = (Some(key.as_bytes()), Some(value.as_bytes()), (value.as_bytes(), None));
            let timestamp = Some(timestamp);
            kept.push(0, &Outgoing { key, value, timestamp, headers: &[header], earlier, ..Outgoing::default() });
        };
        let written = |kept: &RecordBuffer| {
            let mut all = Vec::new();
            let Ok(()) = kept.each(|_, record| {
                let [key, value] =
                    [record.key, record.value].map(|bytes| String::from_utf8_lossy(bytes.expect("it has both")));
                let header = String::from_utf8_lossy(record.headers[0].0);
                all.push(format!("{key}{value} {header} {}", record.timestamp.unwrap_or_default()));
                Ok::<(), Infallible>(())
            });
            all
        };
        push(&mut kept, "a", "1", 5);
        push(&mut kept, "b", "2", 5);
        push(&mut kept, "a", "3", 4);
        assert!(kept.joins());
        let before = ["a13 3 5", "b2 2 5"];
        assert_eq!(written(&kept), before);
        let mark = kept.mark();
        for (key, value) in [("a", "4"), ("c", "5"), ("a", "6"), ("c", "7")] {
            push(&mut kept, key, value, 9);
        }
        assert_eq!(written(&kept), ["a1346 6 9", "b2 2 5", "c57 7 9"]);
        kept.truncate(mark);
        assert_eq!(written(&kept), before);
        push(&mut kept, "c", "8", 1);
        assert_eq!(written(&kept), ["a13 3 5", "b2 2 5", "c8 8 1"]);
    }

    #[test]
    fn replaces_what_one_record_has_led_to() {
        let kept = |records: &[(usize, &str)]| {
            let mut kept = RecordBuffer::default();
            for (place, value) in records {
                kept.push(*place, &Outgoing { value: Some(value.as_bytes()), ..Outgoing::default() });
            }
            kept
        };
        let mut outputs = kept(&[(0, "a"), (1, "b"), (1, "c"), (2, "d")]);
        outputs.replace(1, &kept(&[(1, "dead")]));
        let mut left = Vec::new();
        let Ok(()) = outputs.each(|place, record| {
            left.push((place, record.value.map(<[u8]>::to_vec)));
            Ok::<(), Infallible>(())
        });
        let expected = [(0, "a"), (2, "d"), (1, "dead")];
        assert_eq!(left, expected.map(|(place, value)| (place, Some(value.as_bytes().to_vec()))));
    }
}
