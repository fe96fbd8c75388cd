//! The lazily decoded array of a view.

use std::fmt;

use super::collection::{Collection, Position};
use super::{Read, VALIDATED};
use crate::{Cursor, DecodeError};

/// An `array` in a view. Every iteration decodes the items again.
///
/// ```
/// use topology_codec::Cursor;
///
/// let bytes = [0x04, 0x02, b'a', 0x04, b'b', b'c', 0x00];
/// let texts = Cursor::new(&bytes).list(Cursor::view_str)?;
/// assert_eq!(texts.len(), 2);
/// assert_eq!(texts.iter().collect::<Vec<&str>>(), ["a", "bc"]);
/// # Ok::<(), topology_codec::DecodeError>(())
/// ```
pub struct List<'a, T> {
    items: Collection<'a>,
    read: Read<'a, T>,
}

/// An iterator over the items of a [`List`].
pub struct Items<'a, T> {
    position: Position<'a>,
    read: Read<'a, T>,
}

impl<'a, T> List<'a, T> {
    pub(crate) fn new(items: Collection<'a>, read: Read<'a, T>) -> Self {
        Self { items, read }
    }

    /// The number of items.
    pub fn len(&self) -> usize {
        self.items.length
    }

    /// Whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.items.length == 0
    }

    /// Iterates over the items.
    pub fn iter(&self) -> Items<'a, T> {
        Items { position: self.items.start(), read: self.read }
    }

    /// Decodes an owned vector, with `read` for each item. Generated code calls this to convert a view to its owned
    /// record.
    pub fn decode<Owned>(&self, read: impl FnMut(&mut Cursor<'a>) -> Result<Owned, DecodeError>) -> Vec<Owned> {
        Cursor::validated(self.items.bytes).array(read).expect(VALIDATED)
    }
}

impl<T> Iterator for Items<'_, T> {
    type Item = T;

    #[inline]
    fn next(&mut self) -> Option<T> {
        self.position.next(self.read)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.position.left(), Some(self.position.left()))
    }
}

impl<T> ExactSizeIterator for Items<'_, T> {}

impl<'a, T> IntoIterator for List<'a, T> {
    type Item = T;
    type IntoIter = Items<'a, T>;

    fn into_iter(self) -> Items<'a, T> {
        self.iter()
    }
}

impl<'a, T> IntoIterator for &List<'a, T> {
    type Item = T;
    type IntoIter = Items<'a, T>;

    fn into_iter(self) -> Items<'a, T> {
        self.iter()
    }
}

impl<T> Clone for List<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for List<'_, T> {}

impl<T: PartialEq> PartialEq for List<'_, T> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other)
    }
}

impl<T: fmt::Debug> fmt::Debug for List<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self).finish()
    }
}

impl<T> fmt::Debug for Items<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Items").field("left", &self.position.left()).finish_non_exhaustive()
    }
}
