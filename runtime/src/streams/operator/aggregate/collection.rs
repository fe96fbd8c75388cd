//! How an accumulator spills a large collection into an [`ElementStore`].
//!
//! Adding and retracting only change the accumulator. After each record, its store calls [`Collection::settle`], which moves those
//! changes to the elements. So an accumulator stays small, and copying it for a rollback or writing it to the changelog has a bounded
//! cost. Whether a collection is spilled depends on its content and not on the commits, so a replay produces the same bytes.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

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
    /// Moves the changes of the record in flight to the elements, if it is large. A collection that spills now uses `origin`.
    #[doc(hidden)]
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore);

    /// The origin of its elements, if it is spilled.
    #[doc(hidden)]
    fn origin(&self) -> Option<i64>;

    /// Changes its origin, after its elements have been copied there.
    #[doc(hidden)]
    fn set_origin(&mut self, origin: i64);

    /// Whether it has no result until it is [loaded](Self::load).
    #[doc(hidden)]
    fn is_partial(&self) -> bool {
        false
    }

    /// Reads the elements that its result needs. It must not be stored afterwards.
    #[doc(hidden)]
    fn load(&mut self, _owner: Owner<'_>, _elements: &ElementStore) {}
}

/// Identifies a collection: the key of its accumulator, and its position in the accumulator. While the collection is
/// settled, it also has the fingerprint of the store.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Owner<'k> {
    pub(crate) key: &'k [u8],
    pub(crate) position: i32,
    pub(crate) fingerprint: u32,
}

impl Owner<'_> {
    /// The prefix of its element names. `origin` is the start of its window when it spilled, because a session can
    /// later grow backwards.
    pub(crate) fn prefix(self, origin: i64) -> Vec<u8> {
        let mut prefix = Vec::with_capacity(self.key.len() + 24);
        prefix.extend_from_slice(&sortable(origin));
        topology_codec::encode::bytes(self.key, &mut prefix);
        self.position.encode(&mut prefix);
        prefix
    }

    /// The position of the collection that has an element with this name.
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

/// Decodes what [`write_spilled`] has written.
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
