//! Decodes enums and unions.

use super::Cursor;
use crate::error::DecodeError;

impl Cursor<'_> {
    /// Reads the index of an enum symbol, which must be less than `count`.
    #[inline(always)]
    pub fn symbol(&mut self, name: &'static str, count: usize) -> Result<usize, DecodeError> {
        self.index(count, |offset, index| unknown_symbol(offset, name, index))
    }

    /// Reads the index of a union branch, which must be less than `count`.
    #[inline(always)]
    pub fn branch(&mut self, name: &'static str, count: usize) -> Result<usize, DecodeError> {
        self.index(count, |offset, index| unknown_branch(offset, name, index))
    }

    /// Reads a union of `null` (branch 0) and one other type.
    #[inline(always)]
    pub fn option<T>(
        &mut self,
        name: &'static str,
        read: impl FnOnce(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Option<T>, DecodeError> {
        match self.branch(name, 2)? {
            0 => Ok(None),
            _ => read(self).map(Some),
        }
    }

    /// Reads a union of one type and `null` (branch 1).
    #[inline(always)]
    pub fn option_null_last<T>(
        &mut self,
        name: &'static str,
        read: impl FnOnce(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Option<T>, DecodeError> {
        match self.branch(name, 2)? {
            0 => read(self).map(Some),
            _ => Ok(None),
        }
    }
}

#[cold]
fn unknown_symbol(offset: usize, name: &'static str, index: i64) -> DecodeError {
    DecodeError::UnknownSymbol { offset, name, index }
}

#[cold]
fn unknown_branch(offset: usize, name: &'static str, index: i64) -> DecodeError {
    DecodeError::UnknownBranch { offset, name, index }
}
