//! The lazily decoded map of a view.

use std::collections::BTreeMap;
use std::fmt;

use super::collection::{Collection, Position};
use super::{Read, VALIDATED};
use crate::{Cursor, DecodeError};

/// A `map` in a view. Every iteration decodes the entries again, in input order. If a key is repeated, iteration yields
/// both entries, while [`get`](Self::get) and the owned map use the last one.
pub struct Entries<'a, T> {
    entries: Collection<'a>,
    read: Read<'a, T>,
}

/// An iterator over the keys and values of [`Entries`].
pub struct Pairs<'a, T> {
    position: Position<'a>,
    read: Read<'a, T>,
}

impl<'a, T> Entries<'a, T> {
    pub(crate) fn new(entries: Collection<'a>, read: Read<'a, T>) -> Self {
        Self { entries, read }
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.entries.length
    }

    /// Whether the map is empty.
    pub fn is_empty(&self) -> bool {
        self.entries.length == 0
    }

    /// Iterates over the entries.
    pub fn iter(&self) -> Pairs<'a, T> {
        Pairs { position: self.entries.start(), read: self.read }
    }

    /// Looks up a key, by scanning all entries.
    pub fn get(&self, key: &str) -> Option<T> {
        self.iter().filter(|(other, _)| *other == key).last().map(|(_, value)| value)
    }

    /// Decodes an owned map, with `read` for each value. Generated code calls this to convert a view to its owned
    /// record.
    pub fn decode<Owned>(
        &self,
        read: impl FnMut(&mut Cursor<'a>) -> Result<Owned, DecodeError>,
    ) -> BTreeMap<String, Owned> {
        Cursor::validated(self.entries.bytes).map(read).expect(VALIDATED)
    }
}

impl<'a, T> Iterator for Pairs<'a, T> {
    type Item = (&'a str, T);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let read = self.read;
        self.position.next(|cursor| Ok((cursor.str()?, read(cursor)?)))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.position.left(), Some(self.position.left()))
    }
}

impl<T> ExactSizeIterator for Pairs<'_, T> {}

impl<'a, T> IntoIterator for Entries<'a, T> {
    type Item = (&'a str, T);
    type IntoIter = Pairs<'a, T>;

    fn into_iter(self) -> Pairs<'a, T> {
        self.iter()
    }
}

impl<'a, T> IntoIterator for &Entries<'a, T> {
    type Item = (&'a str, T);
    type IntoIter = Pairs<'a, T>;

    fn into_iter(self) -> Pairs<'a, T> {
        self.iter()
    }
}

impl<T> Clone for Entries<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Entries<'_, T> {}

impl<T: PartialEq> PartialEq for Entries<'_, T> {
    /// Whether the owned maps would be the same.
    fn eq(&self, other: &Self) -> bool {
        let map = |entries: &Self| entries.iter().collect::<BTreeMap<&str, T>>();
        map(self) == map(other)
    }
}

impl<T: fmt::Debug> fmt::Debug for Entries<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<T> fmt::Debug for Pairs<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pairs").field("left", &self.position.left()).finish_non_exhaustive()
    }
}
