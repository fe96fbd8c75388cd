//! The validated bytes of an array or a map, and iteration over its items.

use super::VALIDATED;
use crate::{Cursor, DecodeError};

/// A validated array or map.
#[derive(Clone, Copy)]
pub(crate) struct Collection<'a> {
    /// The input bytes, starting at the first byte of the collection.
    pub(crate) bytes: &'a [u8],
    pub(crate) length: usize,
}

/// The state of an iteration over a collection.
pub(super) struct Position<'a> {
    cursor: Cursor<'a>,
    left: usize,
    left_in_block: u64,
}

impl<'a> Collection<'a> {
    pub(super) fn start(self) -> Position<'a> {
        Position { cursor: Cursor::validated(self.bytes), left: self.length, left_in_block: 0 }
    }
}

impl<'a> Position<'a> {
    pub(super) fn left(&self) -> usize {
        self.left
    }

    #[inline]
    pub(super) fn next<T>(&mut self, read: impl FnOnce(&mut Cursor<'a>) -> Result<T, DecodeError>) -> Option<T> {
        self.left = self.left.checked_sub(1)?;
        if self.left_in_block == 0 {
            self.left_in_block = self.cursor.block().expect(VALIDATED);
        }
        self.left_in_block -= 1;
        Some(read(&mut self.cursor).expect(VALIDATED))
    }
}
