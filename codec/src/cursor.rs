//! Decodes Avro values from a byte slice.
//!
//! The input is untrusted. Lengths are checked against the remaining input before anything is allocated, nesting depth
//! is limited, and so is the number of zero-length items (as in an array of nulls). Decoding therefore takes time and
//! memory proportional to the length of the input.
//!
//! * `number`: varints and length prefixes.
//! * `text`: strings and bytes, owned or borrowed.
//! * `branch`: enums and unions.
//! * `collection`: arrays and maps, owned or lazily decoded.

mod number;
mod text;
mod branch;
mod collection;

use crate::error::DecodeError;

/// The default maximum nesting depth of recursive records.
const DEPTH_LIMIT: u32 = 128;

/// The default stack budget for nesting, in bytes: half the default stack of a Rust thread.
const STACK_LIMIT: usize = 1 << 20;

/// One nesting level uses about `FRAME` bytes of stack, plus `VALUES` times the size of the record. Measured with
/// records of 3 to 303 fields; in a debug build, each field has its own stack slot.
const FRAME: usize = if cfg!(debug_assertions) { 2_048 } else { 512 };
const VALUES: usize = if cfg!(debug_assertions) { 24 } else { 8 };

/// The maximum number of zero-length items in one input.
const MAX_EMPTY_ITEMS: u64 = 65_536;

/// A position in a slice of encoded values.
///
/// Each method reads one value. After an error, the position is unspecified.
#[derive(Clone, Debug)]
pub struct Cursor<'a> {
    rest: &'a [u8],
    length: usize,
    depth_left: u32,
    depth_limit: u32,
    stack_left: usize,
    empty_items_left: u64,
    /// Whether values are only being validated, because a view decodes them again on access.
    is_validating: bool,
    /// A bit for the position of each `string` field that [`strs_into`](Self::strs_into) may leave empty.
    pub(crate) unused_strings: u64,
}

impl<'a> Cursor<'a> {
    /// Creates a cursor at the start of `bytes`.
    ///
    /// Recursive records may nest 128 levels deep. The limit is lower for records so large that the levels would need
    /// more than about 1 MiB of stack.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { stack_left: STACK_LIMIT, ..Self::with_depth_limit(bytes, DEPTH_LIMIT) }
    }

    /// Creates a cursor with a custom nesting limit for recursive records. The caller must ensure that the thread has
    /// enough stack for that depth.
    #[inline]
    pub fn with_depth_limit(bytes: &'a [u8], depth_limit: u32) -> Self {
        Self {
            rest: bytes,
            length: bytes.len(),
            depth_left: depth_limit,
            depth_limit,
            stack_left: usize::MAX,
            empty_items_left: MAX_EMPTY_ITEMS,
            is_validating: false,
            unused_strings: 0,
        }
    }

    /// Creates a cursor without nesting limits, for bytes that have already been validated.
    #[inline]
    pub(crate) fn validated(bytes: &'a [u8]) -> Self {
        Self::with_depth_limit(bytes, u32::MAX)
    }

    /// How many bytes have been read.
    #[inline]
    pub fn offset(&self) -> usize {
        self.length - self.rest.len()
    }

    /// The bytes that have not been read.
    #[inline]
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Returns an error if any input remains.
    #[inline]
    pub fn finish(&self) -> Result<(), DecodeError> {
        match self.rest.len() {
            0 => Ok(()),
            count => Err(DecodeError::TrailingBytes { offset: self.offset(), count }),
        }
    }

    /// Reads a `null`, which has no bytes.
    #[inline]
    pub fn null(&mut self) -> Result<(), DecodeError> {
        Ok(())
    }

    /// Reads a `boolean`.
    #[inline]
    pub fn boolean(&mut self) -> Result<bool, DecodeError> {
        match self.array_of_bytes::<1>()? {
            [0] => Ok(false),
            [1] => Ok(true),
            [byte] => Err(DecodeError::NotBoolean { offset: self.offset() - 1, byte }),
        }
    }

    /// Reads a `float`.
    #[inline]
    pub fn float(&mut self) -> Result<f32, DecodeError> {
        self.array_of_bytes().map(f32::from_le_bytes)
    }

    /// Reads a `double`.
    #[inline]
    pub fn double(&mut self) -> Result<f64, DecodeError> {
        self.array_of_bytes().map(f64::from_le_bytes)
    }

    /// Reads a `fixed` of `N` bytes.
    #[inline]
    pub fn fixed<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        self.array_of_bytes()
    }

    /// Runs `read` one nesting level deeper. Generated code decodes recursive records through this method.
    #[inline]
    pub fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, DecodeError>) -> Result<T, DecodeError> {
        self.nested_with(size_of::<T>(), read)
    }

    /// Like [`nested`](Self::nested), but also applies the limit of `Owned`, so that every view can be converted to its
    /// owned value.
    #[inline]
    pub fn nested_view<Owned, T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<T, DecodeError> {
        self.nested_with(size_of::<T>().max(size_of::<Owned>()), read)
    }

    #[inline]
    fn nested_with<T>(
        &mut self,
        size: usize,
        read: impl FnOnce(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<T, DecodeError> {
        let stack = FRAME + VALUES * size;
        let left = (self.depth_left.checked_sub(1), self.stack_left.checked_sub(stack));
        let (Some(depth_left), Some(stack_left)) = left else {
            let limit = self.depth_limit - self.depth_left;
            return Err(DecodeError::TooDeep { offset: self.offset(), limit });
        };
        (self.depth_left, self.stack_left) = (depth_left, stack_left);
        let value = read(self)?;
        self.depth_left += 1;
        self.stack_left += stack;
        Ok(value)
    }

    #[inline]
    fn array_of_bytes<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let Some((bytes, rest)) = self.rest.split_first_chunk::<N>() else {
            let needed = N - self.rest.len();
            return Err(DecodeError::EndOfInput { offset: self.length, needed });
        };
        self.rest = rest;
        Ok(*bytes)
    }
}
