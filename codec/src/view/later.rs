//! The lazily decoded recursive record of a view.

use std::fmt;

use super::{Read, VALIDATED};
use crate::{Cursor, Decode};

/// A recursive record inside a view. It is decoded on access, so that the view needs no `Box`.
pub struct Later<'a, T> {
    bytes: &'a [u8],
    read: Read<'a, T>,
}

impl<'a, T> Later<'a, T> {
    pub(crate) fn new(bytes: &'a [u8], read: Read<'a, T>) -> Self {
        Self { bytes, read }
    }

    /// Decodes the view of the record.
    pub fn get(&self) -> T {
        (self.read)(&mut Cursor::validated(self.bytes)).expect(VALIDATED)
    }

    /// Decodes the owned record. Generated code calls this to convert a view to its owned record.
    pub fn decode<Owned: Decode>(&self) -> Owned {
        Owned::decode(&mut Cursor::validated(self.bytes)).expect(VALIDATED)
    }
}

impl<T> Clone for Later<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Later<'_, T> {}

impl<T: PartialEq> PartialEq for Later<'_, T> {
    fn eq(&self, other: &Self) -> bool {
        self.get() == other.get()
    }
}

impl<T: fmt::Debug> fmt::Debug for Later<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.get().fmt(f)
    }
}
