//! Decodes strings and bytes, owned or borrowed from the input.

use std::str::Utf8Error;

use super::Cursor;
use crate::error::DecodeError;

impl<'a> Cursor<'a> {
    /// Reads `bytes` into a new vector.
    #[inline(always)]
    pub fn bytes(&mut self) -> Result<Vec<u8>, DecodeError> {
        self.byte_slice().map(<[u8]>::to_vec)
    }

    /// Reads `bytes`, borrowed from the input.
    #[inline(always)]
    pub fn byte_slice(&mut self) -> Result<&'a [u8], DecodeError> {
        let length = self.length()?;
        let (bytes, rest) = self.rest.split_at(length);
        self.rest = rest;
        Ok(bytes)
    }

    /// Reads a `string` into a new `String`.
    #[inline(always)]
    pub fn string(&mut self) -> Result<String, DecodeError> {
        let length = self.length()?;
        let (bytes, rest) = self.rest.split_at(length);
        let text = match short_string(self.rest, length) {
            Some(text) => text,
            None => owned(bytes).map_err(|error| not_utf8(self.offset(), error))?,
        };
        self.rest = rest;
        Ok(text)
    }

    /// Reads a `string`, borrowed from the input.
    #[inline(always)]
    pub fn str(&mut self) -> Result<&'a str, DecodeError> {
        let bytes = self.byte_slice()?;
        self.text(bytes)
    }

    /// Reads a `string` for a view. While the items of a [`List`](crate::view::List) are only being validated, this
    /// returns an empty string instead: the result is discarded then, and an ASCII check is faster than a conversion to
    /// `str`.
    #[inline(always)]
    pub fn view_str(&mut self) -> Result<&'a str, DecodeError> {
        let bytes = self.byte_slice()?;
        if self.is_validating && is_utf8(bytes) { Ok("") } else { self.text(bytes) }
    }

    /// Reads `N` consecutive `string`s, borrowed from the input. Validating their UTF-8 together takes half the time.
    #[inline(always)]
    pub fn strs<const N: usize>(&mut self) -> Result<[&'a str; N], DecodeError> {
        if let Some((texts, rest)) = short_strs(self.rest) {
            self.rest = rest;
            return Ok(texts);
        }
        let mut texts = [""; N];
        for text in &mut texts {
            *text = self.str()?;
        }
        Ok(texts)
    }

    /// Reads consecutive `string` fields of the outermost record into `targets`. `position` is that of the first among
    /// all fields. A field that [the reader does not use](crate::Event::read_without) is validated, but may be left empty.
    #[inline(always)]
    pub fn strs_into<const N: usize>(
        &mut self,
        position: u32,
        mut targets: [&mut String; N],
    ) -> Result<(), DecodeError> {
        let unused = self.unused_strings.unbounded_shr(position);
        if (unused.trailing_zeros() as usize) < N {
            return self.used_strs_into(unused, &mut targets);
        }
        let texts = if N == 1 { [self.str()?; N] } else { self.strs::<N>()? };
        texts.into_iter().zip(targets).for_each(|(text, target)| text.clone_into(target));
        Ok(())
    }

    #[inline(never)]
    fn used_strs_into(&mut self, mut unused: u64, targets: &mut [&mut String]) -> Result<(), DecodeError> {
        for target in targets {
            let bytes = self.byte_slice()?;
            target.clear();
            // An ASCII check is faster than a conversion to `str`.
            if unused & 1 == 0 || !bytes.is_ascii() {
                target.push_str(self.text(bytes)?);
            }
            unused >>= 1;
        }
        Ok(())
    }

    /// Validates the UTF-8 of the bytes that were just read.
    #[inline(always)]
    fn text(&self, bytes: &'a [u8]) -> Result<&'a str, DecodeError> {
        std::str::from_utf8(bytes).map_err(|error| not_utf8(self.offset() - bytes.len(), error))
    }
}

/// The fast path for a valid string of 1 to 16 bytes at the start of `input`. It is zero-padded to 16 bytes, so that it
/// is validated in one step instead of byte by byte. The padding costs no memory, because an allocation has at least 16
/// bytes.
#[inline(always)]
fn short_string(input: &[u8], length: usize) -> Option<String> {
    let unused = 8 * 16_usize.checked_sub(length).filter(|unused| *unused < 16)?;
    let bytes = u128::from_le_bytes(*input.first_chunk()?) << unused >> unused;
    let mut text = String::from_utf8(bytes.to_le_bytes().to_vec()).ok()?;
    text.truncate(length);
    Some(text)
}

#[inline(never)]
fn owned(bytes: &[u8]) -> Result<String, Utf8Error> {
    String::from_utf8(bytes.to_vec()).map_err(|error| error.utf8_error())
}

/// The fast path for consecutive strings with one-byte length prefixes. Also returns the remaining input. Such a prefix
/// is ASCII, so one UTF-8 check of the whole range validates all strings.
#[inline(always)]
fn short_strs<const N: usize>(bytes: &[u8]) -> Option<([&str; N], &[u8])> {
    let mut ends = [0; N];
    let mut end = 0;
    for next in &mut ends {
        let length = bytes.get(end).filter(|byte| *byte & 0x81 == 0)?;
        end += 1 + usize::from(length >> 1);
        *next = end;
    }
    let (bytes, rest) = bytes.split_at_checked(end)?;
    let all = std::str::from_utf8(bytes).ok()?;
    let mut texts = [""; N];
    let mut start = 0;
    for (text, end) in texts.iter_mut().zip(ends) {
        *text = all.get(start + 1..end)?;
        start = end;
    }
    Some((texts, rest))
}

#[inline(never)]
fn is_utf8(bytes: &[u8]) -> bool {
    bytes.is_ascii() || std::str::from_utf8(bytes).is_ok()
}

#[cold]
fn not_utf8(start: usize, error: Utf8Error) -> DecodeError {
    DecodeError::NotUtf8 { offset: start + error.valid_up_to() }
}
