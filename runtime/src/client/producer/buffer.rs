//! Records that are kept until they are written together.
//!
//! Of several updates of a key only the last one is written: nobody could read one of them alone. Subtotals of a key are joined
//! to one as they come.

use std::convert::Infallible;
use std::hash::BuildHasher as _;

use hashbrown::hash_table::Entry;
use hashbrown::{DefaultHashBuilder, HashTable};

use super::Span;
use crate::librdkafka::{CombineFn, Compaction, Header, Outgoing};

/// Records as bytes, in one buffer.
#[derive(Debug, Default)]
pub(crate) struct RecordBuffer {
    bytes: Vec<u8>,
    records: Vec<BufferedRecord>,
    /// The last update of each key and its subtotal, by their places among the records.
    updates: HashTable<usize>,
    hasher: DefaultHashBuilder,
    joined: CombinedRecords,
}

/// The records that stand for several.
#[derive(Debug, Default)]
struct CombinedRecords {
    has_any: bool,
    /// What they were at the last mark, as far as they have changed since, by their places.
    before: Vec<(usize, Content)>,
    /// A value that is made of two.
    value: Vec<u8>,
}

#[derive(Debug)]
struct BufferedRecord {
    /// Which record of its run has led to it.
    place: usize,
    topic: usize,
    partition: Option<i32>,
    key: Span,
    content: Content,
    /// Whether a later update of its key is there.
    is_superseded: bool,
    /// What it is an update of: none where it is no update, and an update of nothing where it is the first.
    update_of: Option<Option<usize>>,
}

/// What a record says of its key.
#[derive(Debug)]
struct Content {
    timestamp: Option<i64>,
    value: Span,
    headers: Vec<(Span, Span)>,
}

impl RecordBuffer {
    /// Copies what the record at `place` has led to.
    pub(crate) fn push(&mut self, place: usize, record: &Outgoing<'_>) {
        if let Compaction::IsJoined(join) = record.earlier
            && self.join(record, join)
        {
            return;
        }
        let Outgoing { topic, partition, .. } = *record;
        let key = Span::copied(&mut self.bytes, record.key);
        let content = self.content(record, record.value);
        // Without a key there is nothing that it could be the value of.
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

    /// Lets the subtotal of a key stand for one more record, if it has one. It gets the headers of that, and the latest time.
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

    /// Whether a record may stand for several.
    pub(crate) fn joins(&self) -> bool {
        self.joined.has_any
    }

    /// Marks how far it can be taken back from now on, by [`truncate`](Self::truncate).
    pub(crate) fn mark(&mut self) -> usize {
        self.joined.before.clear();
        self.records.len()
    }

    /// Takes note that the next record is the update of a key. Gives the one before it.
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

    /// The last record is forgotten, and what it was an update of holds again.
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

    /// Forgets all that came after the last [`mark`](Self::mark), which was this one.
    pub(crate) fn truncate(&mut self, first: usize) {
        while self.records.len() > first {
            self.revive();
        }
        for (place, content) in self.joined.before.drain(..).rev().filter(|(place, _)| *place < first) {
            self.records[place].content = content;
        }
        self.records.truncate(first);
    }

    /// Hands every record to `write` with the place of what has led to it, until that fails.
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

    /// Forgets what the record at `replaced` has led to, and keeps `instead`.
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
                all += std::str::from_utf8(record.value.unwrap_or_default()).expect("it is a text");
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
