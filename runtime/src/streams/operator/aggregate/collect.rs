//! The accumulator of `collect`. A long list spills chunks into the element store, and keeps only its tail inline.

use std::mem::take;

use topology_codec::state_schema::Chunk;
use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::collection::{Collection, Owner, encoded, read_element, read_spilled, write_spilled};
use crate::streams::state::elements::ElementStore;

/// A chunk is full once it has `CHUNK_VALUES` values or at least `CHUNK_BYTES` bytes.
const CHUNK_VALUES: usize = 32;
const CHUNK_BYTES: usize = 4096;

/// `collect(...)`: all values, in arrival order.
#[derive(Clone, Debug, PartialEq)]
pub struct Collect<T> {
    chunks: Option<Chunks>,
    tail: Vec<T>,
    /// The values that the record in flight has retracted from a spilled list.
    retracted: Vec<T>,
    /// The lists of the sessions that the record in flight has merged in, starting with the first spilled list.
    appended: Vec<Self>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Chunks {
    origin: i64,
    /// The number of the next chunk. Retractions can leave gaps before it.
    next: i64,
}

fn read_chunk<T: Decode>(element: &[u8]) -> Vec<T> {
    read_element(Chunk::split(element).values)
}

fn write_chunk<T: Encode>(values: &[T], owner: Owner<'_>) -> Vec<u8> {
    let mut element = Chunk::header(owner.fingerprint);
    topology_codec::encode::array(values, &mut element, T::encode);
    element
}

/// The length of the summary that precedes the tail in the encoding of a list.
pub(crate) fn spilled_list_length(list: &[u8]) -> Option<usize> {
    let mut cursor = Cursor::new(list);
    read_spilled::<(i64, i64)>(&mut cursor).ok().map(|_| cursor.offset())
}

impl<T> Default for Collect<T> {
    fn default() -> Self {
        Self { chunks: None, tail: Vec::new(), retracted: Vec::new(), appended: Vec::new() }
    }
}

impl<T: Clone> Collect<T> {
    /// Appends a value.
    pub fn add(&mut self, value: impl Into<T>) {
        self.appended.last_mut().map_or(&mut self.tail, |last| &mut last.tail).push(value.into());
    }

    /// Retracts the first value that equals this one.
    pub fn remove(&mut self, value: impl Into<T>)
    where
        T: PartialEq,
    {
        let value = value.into();
        if self.chunks.is_some() {
            self.retracted.push(value);
        } else if let Some(position) = self.tail.iter().position(|own| *own == value) {
            self.tail.remove(position);
        }
    }

    /// Appends the values of a partial result.
    pub fn merge(&mut self, other: Self) {
        if other.chunks.is_some() || !self.appended.is_empty() {
            self.appended.push(other);
        } else {
            self.tail.extend(other.tail);
        }
    }

    /// Whether the list is empty; `None` if it has spilled.
    pub fn try_is_empty(&self) -> Option<bool> {
        self.chunks.is_none().then_some(self.tail.is_empty())
    }

    /// All values.
    ///
    /// # Panics
    ///
    /// If the list was spilled by an [`Incremental`](crate::stream::Incremental) store, and restored into another.
    pub fn value(&self) -> Vec<T> {
        assert!(self.chunks.is_none(), "the store has not loaded the list of `collect`");
        self.tail.clone()
    }
}

impl<T: Encode + Decode + Clone> Collect<T> {
    /// Removes the first value that has the same encoding.
    fn retract(&mut self, value: &T, (owner, origin): (Owner<'_>, i64), elements: &mut ElementStore) {
        let prefix = &owner.prefix(origin);
        let (wanted, mut buffer) = (encoded(value), Vec::new());
        let mut remove_from = |values: &mut Vec<T>| {
            let position = values.iter().position(|own| {
                buffer.clear();
                own.encode(&mut buffer);
                buffer == wanted
            });
            position.map(|position| values.remove(position))
        };
        let found = elements.scan(prefix, prefix).find_map(|(name, chunk)| {
            let mut values: Vec<T> = read_chunk(&chunk);
            remove_from(&mut values).map(|_| (name, values))
        });
        match found {
            Some((name, values)) => elements.set(name, (!values.is_empty()).then(|| write_chunk(&values, owner)), true),
            None => drop(remove_from(&mut self.tail)),
        }
    }

    /// Moves values from the tail into chunks, as long as they fill a whole chunk.
    fn spill(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        let (mut start, mut bytes) = (0, Vec::new());
        for (index, value) in self.tail.iter().enumerate() {
            value.encode(&mut bytes);
            if index + 1 - start == CHUNK_VALUES || bytes.len() >= CHUNK_BYTES {
                let chunks = self.chunks.get_or_insert(Chunks { origin, next: 0 });
                let name = [&owner.prefix(chunks.origin)[..], &chunks.next.to_be_bytes()].concat();
                bytes.clear();
                elements.set(name, Some(write_chunk(&self.tail[start..=index], owner)), false);
                (start, chunks.next) = (index + 1, chunks.next + 1);
            }
        }
        self.tail.drain(..start);
    }
}

impl<T: Encode + Decode + Clone> Collection for Collect<T> {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        for later in take(&mut self.appended) {
            let chunks = later.chunks.map(|chunks| elements.take(&owner.prefix(chunks.origin))).unwrap_or_default();
            self.tail.extend(chunks.iter().flat_map(|(_, chunk)| read_chunk::<T>(chunk)).chain(later.tail));
        }
        for value in take(&mut self.retracted) {
            self.retract(&value, (owner, self.origin().unwrap_or(origin)), elements);
        }
        self.spill(owner, origin, elements);
    }

    fn origin(&self) -> Option<i64> {
        Some(self.chunks?.origin)
    }

    fn set_origin(&mut self, origin: i64) {
        self.chunks.iter_mut().for_each(|chunks| chunks.origin = origin);
    }

    fn is_list(&self) -> bool {
        true
    }

    fn is_partial(&self) -> bool {
        self.chunks.is_some()
    }

    fn load(&mut self, owner: Owner<'_>, elements: &ElementStore) {
        let Some(prefix) = self.chunks.take().map(|chunks| owner.prefix(chunks.origin)) else { return };
        let chunks = elements.scan(&prefix, &prefix).flat_map(|(_, chunk)| read_chunk::<T>(&chunk));
        self.tail = chunks.chain(take(&mut self.tail)).collect();
    }
}

impl<T: Encode> Encode for Collect<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        write_spilled(self.chunks.map(|chunks| (chunks.origin, chunks.next)).as_ref(), out);
        self.tail.encode(out);
    }
}

impl<T: Decode> Decode for Collect<T> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let chunks = read_spilled(cursor)?.map(|(origin, next)| Chunks { origin, next });
        Ok(Self { chunks, tail: Decode::decode(cursor)?, ..Self::default() })
    }
}
