//! How an accumulator spills a large collection into an [`ElementStore`].
//!
//! Adding and retracting change only the accumulator. After each record, the store calls [`Collection::settle`], which
//! moves those changes to the element store. The accumulator thus stays small, which bounds the cost of rollback copies
//! and changelog writes. Spilling does not depend on commits, so a replay of the same sequence of records produces the same bytes.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::CountDistinct;
use crate::streams::state::disk::sortable;
use crate::streams::state::elements::ElementStore;

/// Starts the encoding of a spilled collection. An inline collection starts with the length of an Avro array, which
/// cannot have this value.
const MARKER: i64 = i64::MIN;

/// The state of an aggregation for one key. Generated code implements it.
pub trait Accumulator: Clone {
    /// Visits its collections, always in the same order.
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection));
}

/// The accumulator of a function that stores many values. Only the types of this crate implement it.
pub trait Collection {
    /// Moves the pending changes to `elements` if the collection is large. `origin` applies if it spills now.
    #[doc(hidden)]
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore);

    /// The window start that prefixes the names of its elements; `None` unless the collection is spilled.
    #[doc(hidden)]
    fn origin(&self) -> Option<i64>;

    /// Sets the origin, after the elements have been copied to the new prefix.
    #[doc(hidden)]
    fn set_origin(&mut self, origin: i64);

    /// Whether a collection of this type can be [partial](Self::is_partial).
    #[doc(hidden)]
    fn is_list(&self) -> bool {
        false
    }

    /// Whether the collection must be [loaded](Self::load) before its result can be read.
    #[doc(hidden)]
    fn is_partial(&self) -> bool {
        false
    }

    /// Reads the elements that the result needs. A loaded collection must not be written back to the store.
    #[doc(hidden)]
    fn load(&mut self, _owner: Owner<'_>, _elements: &ElementStore) {}

    /// The collection, if it can share a log with the other distinct counts of its accumulator.
    #[doc(hidden)]
    fn as_distinct(&mut self) -> Option<&mut CountDistinct> {
        None
    }
}

/// Identifies a collection by the key of its accumulator and its index in that accumulator. `fingerprint` is the
/// fingerprint of the store, and is set only for `Collection::settle`.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Owner<'k> {
    pub(crate) key: &'k [u8],
    pub(crate) position: i32,
    pub(crate) fingerprint: u32,
}

impl Owner<'_> {
    /// The prefix of the collection's element names. `origin` is the window start at the time of the spill, which is
    /// stored because a session can later grow backwards.
    pub(crate) fn prefix(self, origin: i64) -> Vec<u8> {
        let mut prefix = Vec::with_capacity(self.key.len() + 24);
        prefix.extend_from_slice(&sortable(origin));
        topology_codec::encode::bytes(self.key, &mut prefix);
        self.position.encode(&mut prefix);
        prefix
    }

    /// Extracts the position of the collection from an element name.
    pub(crate) fn position_in(name: &[u8]) -> Option<i32> {
        Self::split_at_position(name).map(|(_, position, _)| position)
    }

    /// As `position_in`, with the number of bytes before the position, and the bytes after it.
    pub(crate) fn split_at_position(name: &[u8]) -> Option<(usize, i32, &[u8])> {
        let mut cursor = Cursor::new(name.get(size_of::<i64>()..)?);
        cursor.byte_slice().ok()?;
        Some((name.len() - cursor.rest().len(), i32::decode(&mut cursor).ok()?, cursor.rest()))
    }
}

/// Encodes the summary of a spilled collection, if there is one. The inline values follow.
pub(super) fn write_spilled(summary: Option<&impl Encode>, out: &mut Vec<u8>) {
    if let Some(summary) = summary {
        MARKER.encode(out);
        summary.encode(out);
    }
}

pub(super) fn read_spilled<T: Decode>(cursor: &mut Cursor<'_>) -> Result<Option<T>, DecodeError> {
    if cursor.clone().long()? != MARKER {
        return Ok(None);
    }
    <(i64, T)>::decode(cursor).map(|(_, summary)| Some(summary))
}

pub(super) fn read_element<T: Decode>(bytes: &[u8]) -> T {
    T::decode(&mut Cursor::new(bytes)).expect("a restore converts elements to the type of their accumulator")
}

pub(super) fn encoded(value: &impl Encode) -> Vec<u8> {
    let mut out = Vec::new();
    value.encode(&mut out);
    out
}
