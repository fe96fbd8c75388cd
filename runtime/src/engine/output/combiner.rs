//! Holds the partial aggregates of a task until its batch closes, and combines those of one key and window.
//!
//! A step stages a partial aggregate of one record like any other output. Only when the step has succeeded does it move
//! into the map, so a failed record leaves no trace there. A combined record takes the place of its last part: it has that
//! part's headers and stamp, and is written in that order. Any other record for the topic is written after all held ones.

use std::any::{Any, TypeId};
use std::collections::VecDeque;
use std::hash::BuildHasher as _;
use std::ops::Range;

use hashbrown::{DefaultHashBuilder, HashTable};
use topology_codec::{Cursor, encode};

use super::held::Held;
use crate::client::producer::{AckTracker, Producer};
use crate::engine::watermark::{STAMP, Stamp};
use crate::librdkafka::{Header, Outgoing};
use crate::record::bytes::is_same_key;
use crate::record::error::SendError;

/// The held records are written, although their batch is still open, once their entries or their encoded values take this much memory.
const MAX_MEMORY: usize = 8 << 20;
/// The number of records from which a map shows whether their keys repeat.
const SAMPLE: usize = 2000;
/// After records whose keys hardly repeated, this many times as many are not held.
const PAUSE_FACTOR: usize = 16;

/// The value of a record that can be combined with later ones.
pub(crate) trait Combinable: Send + Sync + 'static {
    /// Whether a record replaces an earlier one that has no later timestamp. Its value is then held as bytes.
    const REPLACES: bool = false;
    /// The length of the part of the encoding that is the same in all values.
    const PREFIX_LENGTH: usize = 0;
    /// An upper bound on the part of the encoding that [`growth`](Self::growth) does not count.
    const FIXED_SIZE: usize = 0;

    /// An upper bound on the rest of the encoding, if that is cheaper to find than the encoding. It may use the spare
    /// capacity of `scratch`.
    fn growth(&self, _scratch: &mut Vec<u8>) -> Option<usize> {
        None
    }

    fn merge(&mut self, later: Self);

    fn write(&self, out: &mut Vec<u8>);
}

/// The values of a combiner, without their type.
trait Values: Any + Send + Sync {
    /// Moves the next staged value into an entry, or into a new one.
    fn absorb(&mut self, entry: Option<usize>);

    fn write(&self, entry: usize, out: &mut Vec<u8>);

    /// Encodes and removes the next staged value.
    fn unstage(&mut self, out: &mut Vec<u8>);

    fn discard_staged(&mut self);

    fn discard_held(&mut self);
}

struct TypedValues<T> {
    staged: VecDeque<T>,
    /// Indexed like the entries.
    held: Vec<T>,
}

impl<T: Combinable> Values for TypedValues<T> {
    #[inline]
    fn absorb(&mut self, entry: Option<usize>) {
        let value = self.staged.pop_front().expect("a value is staged with each record that is held");
        match entry {
            Some(entry) => self.held[entry].merge(value),
            None => self.held.push(value),
        }
    }

    fn write(&self, entry: usize, out: &mut Vec<u8>) {
        self.held[entry].write(out);
    }

    fn unstage(&mut self, out: &mut Vec<u8>) {
        self.staged.pop_front().expect("a value is staged with each record that is held").write(out);
    }

    fn discard_staged(&mut self) {
        self.staged.clear();
    }

    fn discard_held(&mut self) {
        reset(&mut self.held);
    }
}

/// The held records of one topic.
pub(super) struct Combiner {
    pub(super) topic: usize,
    values: Box<dyn Values>,
    value_type: TypeId,
    /// The number of staged values.
    staged: usize,
    pub(super) replaces: bool,
    entry_size: usize,
    /// The largest record that is held. A combined value has at most three times this size.
    pub(super) limit: usize,
    entries: Vec<Entry>,
    /// The entries that accept more records.
    open: HashTable<usize>,
    hasher: DefaultHashBuilder,
    bytes: Vec<u8>,
    scratch: Vec<u8>,
    /// The number of records in the entries, and the sum of the entries' sizes.
    records: usize,
    sizes: usize,
    /// How many more records are not held.
    pause: usize,
}

struct Entry {
    hash: u64,
    key: Range<usize>,
    window_end: i64,
    /// The latest timestamp of its records.
    timestamp: Option<i64>,
    /// The number of its last record.
    sequence: usize,
    stamp: Option<Stamp>,
    /// The space in `bytes` for the other headers of its last record, and for a value that is held as bytes. It is empty
    /// until a record has either.
    last: Range<usize>,
    /// An upper bound on the size of its encoded value, except for the fixed part.
    size: usize,
}

impl Combiner {
    pub(super) fn new<T: Combinable>(topic: usize, limit: usize) -> Self {
        Self {
            topic,
            values: Box::new(TypedValues::<T> { staged: VecDeque::new(), held: Vec::new() }),
            replaces: T::REPLACES,
            value_type: TypeId::of::<T>(),
            staged: 0,
            entry_size: size_of::<Entry>() + size_of::<T>(),
            limit,
            entries: Vec::new(),
            open: HashTable::new(),
            hasher: DefaultHashBuilder::default(),
            bytes: Vec::new(),
            scratch: Vec::new(),
            records: 0,
            sizes: 0,
            pause: 0,
        }
    }

    /// Whether the next record, whose value has this type, can be held.
    #[inline]
    pub(super) fn accepts<T: Combinable>(&mut self) -> bool {
        if self.pause > 0 {
            self.pause -= 1;
            return false;
        }
        self.value_type == TypeId::of::<T>()
    }

    /// Takes the value of a staged record that it [accepts](Self::accepts).
    #[inline]
    pub(super) fn stage<T: Combinable>(&mut self, value: impl FnOnce() -> T) -> &mut T {
        self.staged += 1;
        self.staged_values().push_back_mut(value())
    }

    /// Removes the value that was staged last.
    pub(super) fn discard_last<T: Combinable>(&mut self) {
        self.staged -= 1;
        self.staged_values::<T>().pop_back();
    }

    #[inline]
    fn staged_values<T: Combinable>(&mut self) -> &mut VecDeque<T> {
        let values: &mut dyn Any = &mut *self.values;
        &mut values.downcast_mut::<TypedValues<T>>().expect("the type has been accepted").staged
    }

    /// Encodes and removes the next staged value.
    pub(super) fn unstage(&mut self, out: &mut Vec<u8>) {
        self.values.unstage(out);
        self.staged -= 1;
    }

    #[inline]
    pub(super) fn discard_staged(&mut self) {
        if std::mem::take(&mut self.staged) > 0 {
            self.values.discard_staged();
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        (self.entries.len() * self.entry_size + self.bytes.len()).max(self.sizes) > MAX_MEMORY
    }

    /// Holds the next staged record. Returns whether it was combined with an earlier record.
    #[inline]
    pub(super) fn absorb(&mut self, record: &Outgoing<'_>, held: &Held, is_alone: bool) -> bool {
        let (key, window_end, size) = (record.key.unwrap_or_default(), held.group.window_end, held.growth);
        let hash = self.hasher.hash_one((key, window_end));
        let found = self.find((hash, key, window_end), (record.timestamp, size), is_alone);
        self.values.absorb(found);
        self.staged -= 1;
        let index = found.unwrap_or_else(|| self.insert((hash, key, window_end), is_alone));
        let entry = &mut self.entries[index];
        (entry.timestamp, entry.sequence, entry.stamp) =
            (entry.timestamp.max(record.timestamp), self.records, held.stamp);
        (entry.size, self.sizes, self.records) = (entry.size + size, self.sizes + size, self.records + 1);
        if self.replaces || !record.headers.is_empty() || !entry.last.is_empty() {
            self.write_last(index, record);
        }
        found.is_some()
    }

    /// Replaces the headers of an entry, and the value that it holds as bytes.
    fn write_last(&mut self, index: usize, record: &Outgoing<'_>) {
        self.scratch.clear();
        for (name, value) in record.headers {
            encode::boolean(true, &mut self.scratch);
            encode::bytes(name, &mut self.scratch);
            encode::boolean(value.is_some(), &mut self.scratch);
            encode::bytes(value.unwrap_or_default(), &mut self.scratch);
        }
        encode::boolean(false, &mut self.scratch);
        let (entry, held) = (&mut self.entries[index], record.value.filter(|_| self.replaces).unwrap_or_default());
        encode::index(held.len(), &mut self.scratch);
        if let Some(space) = self.bytes[entry.last.clone()].get_mut(..self.scratch.len() + held.len()) {
            let (for_headers, for_value) = space.split_at_mut(self.scratch.len());
            for_headers.copy_from_slice(&self.scratch);
            for_value.copy_from_slice(held);
        } else {
            entry.last = append(&mut self.bytes, &self.scratch).start..append(&mut self.bytes, held).end;
        }
    }

    /// The open entry of a key and window. It is closed if it cannot take a record with this timestamp and size.
    #[inline]
    fn find(
        &mut self,
        (hash, key, end): (u64, &[u8], i64),
        (timestamp, size): (Option<i64>, usize),
        is_alone: bool,
    ) -> Option<usize> {
        let is_same = |entry: &Entry| entry.window_end == end && is_same_key(&self.bytes[entry.key.clone()], key);
        let slot = self.open.find_entry(hash, |index| is_same(&self.entries[*index])).ok()?;
        let index = *slot.get();
        let entry = &mut self.entries[index];
        let mut accepts = !is_alone && (!self.replaces || timestamp >= entry.timestamp);
        if entry.size + size > 2 * self.limit {
            self.scratch.clear();
            self.values.write(index, &mut self.scratch);
            (self.sizes, entry.size) = (self.sizes - entry.size + self.scratch.len(), self.scratch.len());
            accepts &= entry.size <= self.limit;
        }
        if !accepts {
            slot.remove();
        }
        accepts.then_some(index)
    }

    fn insert(&mut self, (hash, key, window_end): (u64, &[u8], i64), is_alone: bool) -> usize {
        let (index, key) = (self.entries.len(), append(&mut self.bytes, key));
        let entry = Entry { hash, key, window_end, timestamp: None, sequence: 0, stamp: None, last: 0..0, size: 0 };
        self.entries.push(entry);
        if !is_alone {
            self.open.insert_unique(hash, index, |index| self.entries[*index].hash);
        }
        index
    }

    /// Writes the held records.
    pub(super) async fn release(&mut self, producer: &Producer, acks: &mut AckTracker) -> Result<(), SendError> {
        let mut order: Vec<(usize, usize)> = self.entries.iter().map(|entry| entry.sequence).zip(0..).collect();
        order.sort_unstable();
        let mut stamp = Vec::new();
        for (_, index) in order {
            let entry = &self.entries[index];
            let mut headers = Vec::new();
            let value = read_last(&self.bytes[entry.last.clone()], &mut headers).unwrap_or_default();
            stamp.clear();
            let header = entry.stamp.map(|own| {
                own.write(&mut stamp);
                (STAMP.as_bytes(), Some(stamp.as_slice()))
            });
            headers.extend(header.filter(|_| !headers.is_empty()));
            self.scratch.clear();
            self.values.write(index, &mut self.scratch);
            let record = Outgoing {
                topic: self.topic,
                key: Some(&self.bytes[entry.key.clone()]),
                value: Some(if self.replaces { value } else { &self.scratch }),
                timestamp: entry.timestamp,
                headers: if headers.is_empty() { header.as_slice() } else { &headers },
                ..Outgoing::default()
            };
            producer.write_for(&record, acks).await?;
        }
        if self.records >= SAMPLE && self.entries.len() * 10 > self.records * 9 {
            self.pause = self.records * PAUSE_FACTOR;
        }
        self.open.clear();
        self.open.shrink_to(2 * self.entries.len(), |_| 0);
        reset(&mut self.entries);
        reset(&mut self.bytes);
        self.values.discard_held();
        (self.records, self.sizes) = (0, 0);
        Ok(())
    }
}

/// Reads the headers of an entry, and returns the value that it holds as bytes; `None` if it has neither.
fn read_last<'b>(bytes: &'b [u8], headers: &mut Vec<Header<'b>>) -> Option<&'b [u8]> {
    let mut cursor = Cursor::new(bytes);
    while cursor.boolean().ok()? {
        let (name, has_value) = (cursor.byte_slice().ok()?, cursor.boolean().ok()?);
        headers.push((name, has_value.then_some(cursor.byte_slice().ok()?)));
    }
    cursor.byte_slice().ok()
}

fn append(bytes: &mut Vec<u8>, more: &[u8]) -> Range<usize> {
    bytes.extend_from_slice(more);
    bytes.len() - more.len()..bytes.len()
}

/// Empties a vector, and retains the capacity for a similar batch.
fn reset<T>(items: &mut Vec<T>) {
    let used = items.len();
    items.clear();
    items.shrink_to(2 * used);
}
