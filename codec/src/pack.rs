//! Packs: Kafka records that each carry many records of a repartition topic, so that the client's cost per message is
//! paid once for all of them.
//!
//! A pack has a null key and the header [`HEADER`], whose value is a version byte, the number of records and their
//! checksum. Its value is the version byte again, followed by the records as Avro data. All of them have the offset of
//! the pack. Each ends with 16 bits of the checksum up to there, which show how much of a damaged pack is intact.

use std::fmt;
use std::num::NonZeroUsize;
use std::ops::Range;

use crate::{Cursor, DecodeError, encode};

/// The name of the header that identifies a pack.
pub const HEADER: &str = "topology-pack";
const VERSION: u8 = 2;
const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// Whether processors may write packs to a topic of this name.
pub fn may_hold_packs(topic: &str) -> bool {
    topic.ends_with("-repartition")
}

/// The number of records that the value of a [`HEADER`] declares; `None` if it cannot be read.
pub fn declared_count(header: &[u8]) -> Option<usize> {
    read_header(header).map(|(records, _)| records)
}

/// The name and the value of a record header.
pub type Header<'a> = (&'a [u8], Option<&'a [u8]>);

/// A record in a pack, without its headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PackedRecord<'a> {
    /// Its key.
    pub key: Option<&'a [u8]>,
    /// Its value; `None` in a tombstone.
    pub value: Option<&'a [u8]>,
    /// Its timestamp, in milliseconds since 1970.
    pub timestamp: i64,
    /// The event time and the watermark of the task that wrote it, if the topic carries watermarks.
    pub stamp: Option<(i64, i64)>,
}

/// Builds a pack.
#[derive(Debug, Default)]
pub struct PackWriter {
    value: Vec<u8>,
    count: usize,
    /// The timestamp of the last record, to which that of the next is relative.
    timestamp: i64,
    checksum: u64,
}

/// A pack that was checked and indexed.
///
/// If it is damaged, the bytes after its intact records form one last record, which has no key and an [error](Self::error).
#[derive(Debug)]
pub struct Pack {
    value: Box<[u8]>,
    entries: Vec<Entry>,
    checksum: i64,
    damage: Option<PackError>,
}

#[derive(Debug)]
struct Entry {
    key: Option<Range<usize>>,
    value: Option<Range<usize>>,
    timestamp: i64,
    stamp: Option<(i64, i64)>,
    /// The position of the first header; `None` if there is none.
    headers: Option<NonZeroUsize>,
}

/// Why the records of a pack cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PackError {
    /// The header is corrupt, or has the format of a later release.
    UnknownFormat,
    /// The value is truncated or corrupt.
    Corrupt {
        /// How many records the pack should have.
        records: usize,
        /// How many of them precede the damage.
        intact: usize,
    },
}

impl PackWriter {
    /// Appends a record.
    #[inline]
    pub fn push<'h>(&mut self, record: PackedRecord<'_>, headers: impl Iterator<Item = Header<'h>>) {
        let out = &mut self.value;
        if out.is_empty() {
            out.push(VERSION);
        }
        let start = out.len();
        encode::long(record.timestamp.wrapping_sub(self.timestamp), out);
        encode::boolean(record.stamp.is_some(), out);
        if let Some((time, watermark)) = record.stamp {
            encode::long(time.wrapping_sub(record.timestamp), out);
            encode::long(time.wrapping_sub(watermark), out);
        }
        write_nullable(record.key, out);
        write_nullable(record.value, out);
        for (name, value) in headers {
            encode::boolean(true, out);
            encode::bytes(name, out);
            write_nullable(value, out);
        }
        encode::boolean(false, out);
        self.checksum = checksum(self.checksum, &out[start..]);
        out.extend_from_slice(&abridged(self.checksum));
        (self.count, self.timestamp) = (self.count + 1, record.timestamp);
    }

    /// The number of records.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The value of the Kafka record.
    pub fn value(&self) -> &[u8] {
        &self.value
    }

    /// The value of its [`HEADER`].
    pub fn header(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        encode::index(self.count, &mut out);
        encode::long(self.checksum.cast_signed(), &mut out);
        out
    }

    /// Removes all records, and keeps the allocated memory.
    pub fn clear(&mut self) {
        self.value.clear();
        (self.count, self.timestamp, self.checksum) = (0, 0, 0);
    }
}

impl Pack {
    /// Reads a pack from the value of its [`HEADER`] and the value of its Kafka record.
    ///
    /// # Errors
    ///
    /// Fails if no record is intact.
    pub fn read(header: &[u8], value: &[u8]) -> Result<Self, PackError> {
        let (records, checksum) = read_header(header).ok_or(PackError::UnknownFormat)?;
        let (mut entries, end) = read_intact(value, records, checksum.cast_unsigned());
        let error = PackError::Corrupt { records, intact: entries.len() };
        let &Entry { timestamp, stamp, .. } = entries.last().ok_or(error)?;
        let damage = (entries.len() < records || end < value.len()).then_some(error);
        entries.extend(damage.map(|_| Entry {
            key: None,
            value: Some(end..value.len()),
            timestamp,
            stamp,
            headers: None,
        }));
        Ok(Self { value: value.into(), entries, checksum, damage })
    }

    /// Why the record at an index cannot be read, if it is the damaged rest of the pack.
    pub fn error(&self, index: usize) -> Option<PackError> {
        self.damage.filter(|_| index + 1 == self.entries.len())
    }

    /// The number of records, which is at least 1.
    #[inline]
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// The checksum, which distinguishes the pack from another at the same offset of a recreated topic.
    #[inline]
    pub fn checksum(&self) -> i64 {
        self.checksum
    }

    /// The allocated memory, in bytes.
    pub fn size(&self) -> usize {
        self.value.len() + self.entries.capacity() * size_of::<Entry>()
    }

    /// The record at an index.
    ///
    /// # Panics
    ///
    /// Panics unless `index` is below [`count`](Self::count).
    #[inline]
    pub fn record(&self, index: usize) -> PackedRecord<'_> {
        let Entry { key, value, timestamp, stamp, .. } = &self.entries[index];
        let bytes = |range: &Option<Range<usize>>| self.value.get(range.clone()?);
        PackedRecord { key: bytes(key), value: bytes(value), timestamp: *timestamp, stamp: *stamp }
    }

    /// Whether there is a record with headers at an index.
    #[inline]
    pub fn has_headers(&self, index: usize) -> bool {
        self.entries.get(index).is_some_and(|entry| entry.headers.is_some())
    }

    /// The headers of the record at an index.
    ///
    /// # Panics
    ///
    /// Panics unless `index` is below [`count`](Self::count).
    #[inline]
    pub fn headers(&self, index: usize) -> impl Iterator<Item = Header<'_>> {
        let mut rest = self.entries[index].headers.map(|start| &self.value[start.get()..]);
        std::iter::from_fn(move || {
            let mut cursor = Cursor::new(rest.take()?);
            let header = next_header(&mut cursor).ok()??;
            rest = Some(cursor.rest());
            Some(header)
        })
    }
}

impl fmt::Display for PackError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownFormat => f.write_str("a pack of records whose header is corrupt, or of a later release"),
            Self::Corrupt { records, intact } => {
                write!(f, "the rest of a truncated or corrupt pack of {records} records, {intact} of which are intact")
            }
        }
    }
}

impl std::error::Error for PackError {}

fn read_header(header: &[u8]) -> Option<(usize, i64)> {
    let mut cursor = Cursor::new(header.strip_prefix(&[VERSION])?);
    let (records, checksum) = (usize::try_from(cursor.long().ok()?).ok()?, cursor.long().ok()?);
    (records > 0 && cursor.finish().is_ok()).then_some((records, checksum))
}

/// The leading records of a pack that are intact, and the position after them.
fn read_intact(value: &[u8], count: usize, expected: u64) -> (Vec<Entry>, usize) {
    let (mut cursor, mut entries) = (Cursor::new(value), Vec::with_capacity(count.min(value.len())));
    let (mut end, mut timestamp, mut sum) = (1, 0, 0);
    let has_version = matches!(cursor.fixed(), Ok([VERSION]));
    while has_version && entries.len() < count {
        let Ok(entry) = read_entry(&mut cursor, timestamp) else { break };
        sum = checksum(sum, &value[end..cursor.offset()]);
        if cursor.fixed().ok() != Some(abridged(sum)) || (entries.len() + 1 == count && sum != expected) {
            break;
        }
        (end, timestamp) = (cursor.offset(), entry.timestamp);
        entries.push(entry);
    }
    (entries, end)
}

/// Reads a record. `before` is the timestamp of the previous one.
#[inline]
fn read_entry(cursor: &mut Cursor<'_>, before: i64) -> Result<Entry, DecodeError> {
    let range = |cursor: &mut Cursor<'_>| {
        read_nullable(cursor).map(|bytes| bytes.map(|bytes| cursor.offset() - bytes.len()..cursor.offset()))
    };
    let timestamp = before.wrapping_add(cursor.long()?);
    let stamp = if cursor.boolean()? {
        let time = timestamp.wrapping_add(cursor.long()?);
        Some((time, time.wrapping_sub(cursor.long()?)))
    } else {
        None
    };
    let (key, value, start) = (range(cursor)?, range(cursor)?, cursor.offset());
    let mut headers = None;
    while next_header(cursor)?.is_some() {
        headers = NonZeroUsize::new(start);
    }
    Ok(Entry { key, value, timestamp, stamp, headers })
}

#[inline]
fn next_header<'a>(cursor: &mut Cursor<'a>) -> Result<Option<Header<'a>>, DecodeError> {
    if cursor.boolean()? { Ok(Some((cursor.byte_slice()?, read_nullable(cursor)?))) } else { Ok(None) }
}

#[inline]
fn write_nullable(bytes: Option<&[u8]>, out: &mut Vec<u8>) {
    encode::boolean(bytes.is_some(), out);
    if let Some(bytes) = bytes {
        encode::bytes(bytes, out);
    }
}

#[inline]
fn read_nullable<'a>(cursor: &mut Cursor<'a>) -> Result<Option<&'a [u8]>, DecodeError> {
    if cursor.boolean()? { cursor.byte_slice().map(Some) } else { Ok(None) }
}

/// Continues a checksum with the length of a record, and then with eight of its bytes at a time. Each step is a
/// bijection, so a change within one word always changes the result.
#[inline]
fn checksum(before: u64, record: &[u8]) -> u64 {
    let step = |hash: u64, word: u64| (hash ^ word).wrapping_mul(MULTIPLIER).rotate_left(29);
    let (words, rest) = record.as_chunks::<8>();
    let words = words.iter().map(|word| u64::from_le_bytes(*word));
    let hash = words.fold(step(before, record.len() as u64), step);
    step(hash, rest.iter().fold(0, |word, byte| (word << 8) | u64::from(*byte)))
}

/// Two bytes that depend on all bits of a checksum.
#[inline]
fn abridged(checksum: u64) -> [u8; 2] {
    let [first, second, ..] = checksum.wrapping_mul(MULTIPLIER).to_be_bytes();
    [first, second]
}

#[cfg(test)]
mod tests;
