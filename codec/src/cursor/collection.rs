//! Decodes arrays and maps, eagerly for owned values and lazily for views.

use std::collections::BTreeMap;

use super::Cursor;
use crate::error::DecodeError;
use crate::view::{Collection, Entries, Later, List};

/// The most bytes to preallocate from an untrusted block count. Beyond that, collections grow as items are read.
const RESERVE_LIMIT: usize = 1 << 20;

impl<'a> Cursor<'a> {
    /// Reads an `array`.
    #[inline]
    pub fn array<T>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        let mut items = Vec::new();
        self.blocks(|cursor, count| {
            let capacity = reservation::<T>(count, cursor.rest.len());
            if items.capacity() == 0 {
                items = Vec::with_capacity(capacity)
            } else {
                items.reserve(capacity)
            }
            for _ in 0..count {
                items.push(read(cursor)?);
            }
            Ok(())
        })?;
        Ok(items)
    }

    /// Reads a `map`. If a key is repeated, the last entry wins.
    #[inline]
    pub fn map<T>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<BTreeMap<String, T>, DecodeError> {
        let mut entries = BTreeMap::new();
        self.blocks(|cursor, count| {
            for _ in 0..count {
                let key = cursor.string()?;
                entries.insert(key, read(cursor)?);
            }
            Ok(())
        })?;
        Ok(entries)
    }

    /// Reads an `array` for a view: its items are validated now and decoded on access.
    #[inline]
    pub fn list<T>(&mut self, read: fn(&mut Cursor<'a>) -> Result<T, DecodeError>) -> Result<List<'a, T>, DecodeError> {
        Ok(List::new(self.validate_items(read)?, read))
    }

    /// Reads a `map` for a view: its entries are validated now and decoded on access.
    #[inline]
    pub fn entries<T>(
        &mut self,
        read: fn(&mut Cursor<'a>) -> Result<T, DecodeError>,
    ) -> Result<Entries<'a, T>, DecodeError> {
        let entries = self.validate_items(|cursor| {
            cursor.view_str()?;
            read(cursor)
        })?;
        Ok(Entries::new(entries, read))
    }

    /// Reads a recursive record for a view: it is validated now and decoded on access.
    #[inline]
    pub fn later<T>(
        &mut self,
        read: fn(&mut Cursor<'a>) -> Result<T, DecodeError>,
    ) -> Result<Later<'a, T>, DecodeError> {
        let bytes = self.validate(|cursor| read(cursor).map(drop))?;
        Ok(Later::new(bytes, read))
    }

    /// Validates and counts the items of a collection that is decoded later.
    #[inline]
    fn validate_items<T>(
        &mut self,
        read: impl Fn(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Collection<'a>, DecodeError> {
        let mut length = 0;
        let bytes = self.validate(|cursor| {
            cursor.blocks(|cursor, count| {
                for _ in 0..count {
                    read(cursor)?;
                    length += 1;
                }
                Ok(())
            })
        })?;
        Ok(Collection { bytes, length })
    }

    /// Validates a value with `read`, and returns the input from the start of that value. The slice extends to the end
    /// of the input, because length checks depend on the remaining bytes and must give the same result when the value
    /// is decoded again.
    #[inline]
    fn validate(&mut self, read: impl FnOnce(&mut Self) -> Result<(), DecodeError>) -> Result<&'a [u8], DecodeError> {
        let start = self.rest;
        let was_validating = std::mem::replace(&mut self.is_validating, true);
        read(self)?;
        self.is_validating = was_validating;
        Ok(start)
    }

    /// Calls `read` with the item count of each block of a collection. `read` must consume that many items.
    #[inline]
    fn blocks(&mut self, mut read: impl FnMut(&mut Self, u64) -> Result<(), DecodeError>) -> Result<(), DecodeError> {
        loop {
            let offset = self.offset();
            let count = self.block()?;
            if count == 0 {
                return Ok(());
            }
            let before = self.rest.len();
            if count > before as u64 + self.empty_items_left {
                return Err(DecodeError::LengthBeyondInput { offset, length: count, remaining: before });
            }
            read(self, count)?;
            let taken = (before - self.rest.len()) as u64;
            self.count_empty_items(offset, count.saturating_sub(taken))?;
        }
    }

    /// Reads the item count of the next block of a collection. A negative count is followed by the block's size in
    /// bytes, which only readers that skip the block need.
    #[inline(always)]
    pub(crate) fn block(&mut self) -> Result<u64, DecodeError> {
        let count = self.long()?;
        if count < 0 {
            self.length()?;
        }
        Ok(count.unsigned_abs())
    }

    #[inline]
    fn count_empty_items(&mut self, offset: usize, count: u64) -> Result<(), DecodeError> {
        self.empty_items_left = self.empty_items_left.checked_sub(count).ok_or(DecodeError::TooManyItems { offset })?;
        Ok(())
    }
}

/// The number of items to preallocate: the block count, capped by the remaining bytes and by [`RESERVE_LIMIT`].
fn reservation<T>(count: u64, remaining: usize) -> usize {
    let limit = remaining.min(RESERVE_LIMIT / size_of::<T>().max(1));
    usize::try_from(count).map_or(limit, |count| count.min(limit))
}
