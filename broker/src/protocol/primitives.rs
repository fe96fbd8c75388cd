//! Reads and writes the primitive types of Kafka's records: big-endian integers, classic and compact strings, and
//! tagged fields.

use uuid::Uuid;

/// A cursor over bytes. Each method returns `None` if the input is truncated or invalid.
#[derive(Debug)]
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

#[expect(clippy::option_option, reason = "truncated, null and present are distinct results")]
impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (head, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(head)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    pub(crate) fn i8(&mut self) -> Option<i8> {
        self.array().map(i8::from_be_bytes)
    }

    pub(crate) fn i16(&mut self) -> Option<i16> {
        self.array().map(i16::from_be_bytes)
    }

    pub(crate) fn i32(&mut self) -> Option<i32> {
        self.array().map(i32::from_be_bytes)
    }

    pub(crate) fn i64(&mut self) -> Option<i64> {
        self.array().map(i64::from_be_bytes)
    }

    pub(crate) fn uuid(&mut self) -> Option<Uuid> {
        self.array().map(Uuid::from_bytes)
    }

    /// Reads a string with a two-byte length, where −1 means null.
    pub(crate) fn nullable(&mut self) -> Option<Option<String>> {
        match self.i16()? {
            -1 => Some(None),
            length => self.text(usize::try_from(length).ok()?).map(Some),
        }
    }

    pub(crate) fn string(&mut self) -> Option<String> {
        self.nullable()?
    }

    /// Reads a four-byte array length. The length is untrusted, so callers must not preallocate for it.
    pub(crate) fn count(&mut self) -> Option<i32> {
        self.i32().filter(|count| *count >= 0)
    }

    /// Reads bytes with a four-byte length.
    pub(crate) fn blob(&mut self) -> Option<Vec<u8>> {
        self.nullable_blob()?
    }

    /// Reads bytes with a four-byte length, where −1 means null.
    pub(crate) fn nullable_blob(&mut self) -> Option<Option<Vec<u8>>> {
        match self.i32()? {
            -1 => Some(None),
            length => self.take(usize::try_from(length).ok()?).map(|bytes| Some(bytes.to_vec())),
        }
    }

    pub(crate) fn varint(&mut self) -> Option<u32> {
        let mut value = 0_u32;
        for shift in (0..35).step_by(7) {
            let byte = self.array::<1>()?[0];
            value |= u32::from(byte & 0x7f).checked_shl(shift)?;
            if byte & 0x80 == 0 {
                return Some(value);
            }
        }
        None
    }

    /// Reads a compact string, whose varint prefix is its length plus one, or 0 for null.
    pub(crate) fn compact(&mut self) -> Option<Option<String>> {
        match self.varint()? {
            0 => Some(None),
            length => self.text(usize::try_from(length - 1).ok()?).map(Some),
        }
    }

    /// Reads compact bytes, whose varint prefix is their length plus one.
    pub(crate) fn compact_blob(&mut self) -> Option<Vec<u8>> {
        let length = self.varint()?.checked_sub(1)?;
        self.take(usize::try_from(length).ok()?).map(<[u8]>::to_vec)
    }

    /// Reads the tagged fields at the end of a struct, as pairs of a tag and its bytes.
    pub(crate) fn tags(&mut self) -> Option<Vec<(u32, &'a [u8])>> {
        let mut tags = Vec::new();
        for _ in 0..self.varint()? {
            let (tag, size) = (self.varint()?, self.varint()?);
            tags.push((tag, self.take(usize::try_from(size).ok()?)?));
        }
        Some(tags)
    }

    /// Reads `length` bytes of UTF-8.
    pub(crate) fn text(&mut self, length: usize) -> Option<String> {
        String::from_utf8(self.take(length)?.to_vec()).ok()
    }
}

/// Builds an encoded key or value.
#[derive(Debug, Default)]
pub(crate) struct Writer(pub(crate) Vec<u8>);

impl Writer {
    /// Starts a key with its record type, or a value with its version.
    pub(crate) fn versioned(version: i16) -> Self {
        Self(version.to_be_bytes().to_vec())
    }

    /// Writes bytes without a length.
    pub(crate) fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(crate) fn i8(self, value: i8) -> Self {
        self.raw(&value.to_be_bytes())
    }

    pub(crate) fn i16(self, value: i16) -> Self {
        self.raw(&value.to_be_bytes())
    }

    pub(crate) fn i32(self, value: i32) -> Self {
        self.raw(&value.to_be_bytes())
    }

    pub(crate) fn i64(self, value: i64) -> Self {
        self.raw(&value.to_be_bytes())
    }

    pub(crate) fn uuid(self, value: Uuid) -> Self {
        self.raw(value.as_bytes())
    }

    pub(crate) fn string(self, value: &str) -> Self {
        self.i16(i16::try_from(value.len()).unwrap_or(i16::MAX)).raw(value.as_bytes())
    }

    pub(crate) fn nullable(self, value: Option<&str>) -> Self {
        match value {
            Some(value) => self.string(value),
            None => self.i16(-1),
        }
    }

    pub(crate) fn blob(self, value: &[u8]) -> Self {
        self.i32(i32::try_from(value.len()).unwrap_or(i32::MAX)).raw(value)
    }

    /// Writes a four-byte array length.
    pub(crate) fn count(self, value: usize) -> Self {
        self.i32(i32::try_from(value).unwrap_or(i32::MAX))
    }

    pub(crate) fn varint(mut self, value: usize) -> Self {
        let mut rest = value;
        while rest >= 0x80 {
            self.0.push(u8::try_from(rest & 0x7f).unwrap_or(0) | 0x80);
            rest >>= 7;
        }
        self.0.push(u8::try_from(rest).unwrap_or(0));
        self
    }

    pub(crate) fn compact(self, value: Option<&str>) -> Self {
        match value {
            Some(value) => self.compact_blob(value.as_bytes()),
            None => self.varint(0),
        }
    }

    pub(crate) fn compact_blob(self, value: &[u8]) -> Self {
        self.varint(value.len() + 1).raw(value)
    }

    /// Writes a section of tagged fields with exactly one field.
    pub(crate) fn tagged(self, tag: usize, value: &[u8]) -> Self {
        self.varint(1).varint(tag).varint(value.len()).raw(value)
    }
}
