//! Decodes varints.
//!
//! Most numbers in events (lengths, counts, indexes) have one byte, so only that case is inlined. The out-of-line
//! functions take and return plain values instead of the cursor, so that the cursor can stay in registers.

use super::Cursor;
use crate::error::DecodeError;

impl<'a> Cursor<'a> {
    /// Reads an `int`.
    #[inline(always)]
    pub fn int(&mut self) -> Result<i32, DecodeError> {
        if let Some(byte) = self.single_byte_varint() {
            return Ok(i32::from(byte >> 1) ^ -i32::from(byte & 1));
        }
        let offset = self.offset();
        let value = self.multi_byte_long()?;
        i32::try_from(value).map_err(|_| out_of_range(offset, value))
    }

    /// Reads a `long`. Like other decoders, this accepts non-minimal encodings of up to ten bytes.
    #[inline(always)]
    pub fn long(&mut self) -> Result<i64, DecodeError> {
        match self.single_byte_varint() {
            Some(byte) => Ok(i64::from(byte >> 1) ^ -i64::from(byte & 1)),
            None => self.multi_byte_long(),
        }
    }

    /// Reads a length prefix, and checks it against the remaining input.
    #[inline(always)]
    pub(super) fn length(&mut self) -> Result<usize, DecodeError> {
        let (length, rest) = match self.rest {
            [byte, rest @ ..] if byte & 0x81 == 0 && usize::from(byte >> 1) <= rest.len() => {
                (usize::from(byte >> 1), rest)
            }
            bytes => length(bytes, self.offset())?,
        };
        self.rest = rest;
        Ok(length)
    }

    /// Reads an index below `count`. For any other index, `unknown` builds the error from its offset and value.
    #[inline(always)]
    pub(super) fn index(
        &mut self,
        count: usize,
        unknown: impl FnOnce(usize, i64) -> DecodeError,
    ) -> Result<usize, DecodeError> {
        if let [byte, rest @ ..] = self.rest
            && byte & 0x81 == 0
            && usize::from(byte >> 1) < count
        {
            self.rest = rest;
            return Ok(usize::from(byte >> 1));
        }
        let offset = self.offset();
        let (index, rest) = number(self.rest, offset)?;
        self.rest = rest;
        usize::try_from(index).ok().filter(|index| *index < count).ok_or_else(|| unknown(offset, index))
    }

    /// Consumes the next byte if it is a complete varint.
    #[inline(always)]
    fn single_byte_varint(&mut self) -> Option<u8> {
        match self.rest {
            [byte, rest @ ..] if *byte < 0x80 => {
                self.rest = rest;
                Some(*byte)
            }
            _ => None,
        }
    }

    #[inline(always)]
    fn multi_byte_long(&mut self) -> Result<i64, DecodeError> {
        let (value, size) = varint(self.rest);
        if size == 0 {
            return Err(varint_error(self.rest, self.offset()));
        }
        self.rest = &self.rest[size..];
        Ok(value)
    }
}

/// Decodes the leading varint of `bytes`. Also returns its size, which is 0 if it is truncated or too long.
#[inline(never)]
fn varint(bytes: &[u8]) -> (i64, usize) {
    // A loop would mispredict its end whenever the sizes of numbers vary.
    let word = bytes.first_chunk().map_or(u64::MAX, |word| u64::from_le_bytes(*word));
    let ends = !word & 0x8080_8080_8080_8080;
    if ends != 0 {
        // Keep the bytes up to the first end, and close the gaps between their groups of seven bits.
        let mut value = word & (ends ^ (ends - 1)) & 0x7f7f_7f7f_7f7f_7f7f;
        value -= (value & 0x7f00_7f00_7f00_7f00) >> 1;
        value -= 3 * ((value & 0x3fff_0000_3fff_0000) >> 2);
        value = (value & 0xffff_ffff) | (value >> 32 << 28);
        return (from_zigzag(value), ends.trailing_zeros() as usize / 8 + 1);
    }
    let mut value = 0;
    for (index, byte) in bytes.iter().enumerate().take(10) {
        // The tenth byte holds only the highest of the 64 bits.
        if index == 9 && *byte > 1 {
            break;
        }
        value |= u64::from(byte & 0x7f) << (7 * index);
        if *byte < 0x80 {
            return (from_zigzag(value), index + 1);
        }
    }
    (0, 0)
}

#[inline]
fn from_zigzag(value: u64) -> i64 {
    (value >> 1).cast_signed() ^ -(value & 1).cast_signed()
}

#[cold]
fn varint_error(bytes: &[u8], offset: usize) -> DecodeError {
    match bytes.len() {
        read @ 0..10 => DecodeError::EndOfInput { offset: offset + read, needed: 1 },
        _ => DecodeError::VarintTooLong { offset },
    }
}

/// The slow path for a multi-byte or invalid number. Also returns the remaining input.
#[inline(never)]
fn number(bytes: &[u8], offset: usize) -> Result<(i64, &[u8]), DecodeError> {
    match varint(bytes) {
        (_, 0) => Err(varint_error(bytes, offset)),
        (value, size) => Ok((value, &bytes[size..])),
    }
}

/// The path for a multi-byte or invalid length. Most of those have two bytes. Also returns the remaining input.
#[inline]
fn length(bytes: &[u8], offset: usize) -> Result<(usize, &[u8]), DecodeError> {
    if let [low @ 0x80..=0xff, high @ 0..0x80, rest @ ..] = bytes
        && let length = usize::from(low & 0x7f) >> 1 | usize::from(*high) << 6
        && low & 1 == 0
        && length <= rest.len()
    {
        return Ok((length, rest));
    }
    any_length(bytes, offset)
}

#[inline(never)]
fn any_length(bytes: &[u8], offset: usize) -> Result<(usize, &[u8]), DecodeError> {
    let (length, rest) = number(bytes, offset)?;
    match usize::try_from(length) {
        Ok(length) if length <= rest.len() => Ok((length, rest)),
        _ if length < 0 => Err(DecodeError::NegativeLength { offset, length }),
        _ => Err(DecodeError::LengthBeyondInput { offset, length: length.unsigned_abs(), remaining: rest.len() }),
    }
}

#[cold]
fn out_of_range(offset: usize, value: i64) -> DecodeError {
    DecodeError::IntOutOfRange { offset, value }
}
