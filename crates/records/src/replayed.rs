//! Tracks which records of a partition were replayed: all before an offset, and some ranges after it.
//!
//! The set is stored as the committed offset of a group that has no members. The ranges are in the offset metadata,
//! which brokers limit to 4096 bytes by default (`offset.metadata.max.bytes`). There are two encodings:
//!
//! * Distances from the committed offset, such as `2,5-7`. Earlier releases write only this encoding.
//! * If that is long, `~` followed by a bit string in base64. It has the alternating lengths of unreplayed and replayed
//!   ranges in Elias gamma code, which takes one bit for 1, and three bits for 2 and 3.
//!
//! Replaying the first unreplayed record never lengthens either encoding, so the size limit never blocks that replay.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD as BASE64;

/// If the text encoding has at least this many bytes, the bit string is used instead.
const MAX_TEXT_BYTES: usize = 1024;
/// The prefix of the bit string. The text encoding never starts with this character.
const BITS_PREFIX: char = '~';
/// Pads either encoding to a given length, and is ignored when parsing.
pub(crate) const PADDING: char = ',';

/// The replayed offsets of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Replayed {
    /// The offset of the first record that was not replayed.
    before: i64,
    /// The replayed ranges after that offset, from start offset to exclusive end.
    ranges: BTreeMap<i64, i64>,
}

impl Replayed {
    /// The set of all offsets before `offset`.
    pub fn before(offset: i64) -> Self {
        Self { before: offset, ranges: BTreeMap::new() }
    }

    /// Decodes a committed offset and its metadata. Metadata that cannot be parsed is ignored.
    pub fn read(committed: i64, metadata: &str) -> Self {
        let metadata = metadata.trim_end_matches(PADDING);
        let ranges = match metadata.strip_prefix(BITS_PREFIX) {
            Some(bits) => BASE64.decode(bits).map_or_default(|bytes| decode_bits(&bytes)),
            None => metadata.split(',').filter_map(distances).collect(),
        };
        let mut replayed = Self::before(committed);
        for Range { start, end } in ranges {
            replayed.insert(committed.saturating_add(start)..committed.saturating_add(end));
        }
        replayed
    }

    /// The offset to commit.
    pub fn position(&self) -> i64 {
        self.before
    }

    /// The metadata to commit with the offset.
    pub fn metadata(&self) -> String {
        let mut text = String::new();
        for (first, end) in &self.ranges {
            let comma = if text.is_empty() { "" } else { "," };
            let (first, last) = (first - self.before, end - 1 - self.before);
            let suffix = if last == first { String::new() } else { format!("-{last}") };
            write!(text, "{comma}{first}{suffix}").expect("writing to a String cannot fail");
        }
        if text.len() < MAX_TEXT_BYTES { text } else { format!("{BITS_PREFIX}{}", BASE64.encode(self.encode_bits())) }
    }

    fn encode_bits(&self) -> Vec<u8> {
        let mut bits = Vec::new();
        let mut at = self.before;
        for (first, end) in &self.ranges {
            for count in [first - at, end - first] {
                // Elias gamma code: one zero for each binary digit after the first, followed by the number.
                let digits = count.ilog2();
                bits.extend((0..digits).map(|_| false));
                bits.extend((0..=digits).rev().map(|digit| count >> digit & 1 == 1));
            }
            at = *end;
        }
        let byte = |bits: &[bool]| bits.iter().enumerate().fold(0, |byte, (at, bit)| byte | u8::from(*bit) << (7 - at));
        bits.chunks(8).map(byte).collect()
    }

    /// Whether the record at an offset was replayed.
    pub fn contains(&self, offset: i64) -> bool {
        offset < self.before || self.ranges.range(..=offset).next_back().is_some_and(|(_, end)| offset < *end)
    }

    /// Marks these offsets as replayed.
    pub fn insert(&mut self, offsets: Range<i64>) {
        let Range { mut start, mut end } = offsets;
        if start >= end {
            return;
        }
        // Merge all overlapping and adjacent ranges.
        while let Some((&other_start, &other_end)) = self.ranges.range(..=end).next_back()
            && other_end >= start
        {
            self.ranges.remove(&other_start);
            (start, end) = (start.min(other_start), end.max(other_end));
        }
        if start <= self.before {
            self.before = self.before.max(end);
        } else {
            self.ranges.insert(start, end);
        }
    }

    /// Drops the offsets before the log start offset `first`.
    pub fn trimmed(mut self, first: i64) -> Self {
        self.insert(self.before..first);
        self
    }
}

/// Parses one item of the text encoding: a distance such as `2`, or an inclusive range such as `5-7`.
fn distances(text: &str) -> Option<Range<i64>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last): (u32, u32) = (first.parse().ok()?, last.parse().ok()?);
    Some(first.into()..i64::from(last) + 1)
}

/// Decodes the bit string to ranges of distances from the committed offset.
fn decode_bits(bytes: &[u8]) -> Vec<Range<i64>> {
    let mut bits = bytes.iter().flat_map(|byte| (0..8).rev().map(move |digit| i64::from(byte >> digit & 1)));
    let mut number = || {
        let digits = bits.by_ref().position(|bit| bit == 1).filter(|digits| *digits < 62)?;
        (0..digits).try_fold(1, |number, _| Some(number << 1 | bits.next()?))
    };
    let (mut ranges, mut at) = (Vec::new(), 0_i64);
    while let Some((gap, count)) = number().zip(number()) {
        let first = at.saturating_add(gap);
        at = first.saturating_add(count);
        ranges.push(first..at);
    }
    ranges
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_stay_in_the_metadata_until_the_offset_reaches_them() {
        let mut replayed = Replayed::before(10);
        for offset in [12, 15, 16, 17, 3] {
            replayed.insert(offset..offset + 1);
        }
        assert_eq!((replayed.position(), replayed.metadata().as_str()), (10, "2,5-7"));
        let mut decoded = Replayed::read(10, "2,5-7");
        assert_eq!(decoded, replayed);
        assert_eq!(Replayed::read(10, "2,5-7,,,"), replayed);
        assert!(decoded.contains(9) && !decoded.contains(10) && decoded.contains(16) && !decoded.contains(18));
        decoded.insert(10..12);
        assert_eq!((decoded.position(), decoded.metadata().as_str()), (13, "2-4"));
        assert_eq!(decoded.trimmed(15), Replayed::before(18));
        for nonsense in ["nonsense", "~", "~!", "~AAAA", "~AAAAAAAAAAAB"] {
            assert_eq!(Replayed::read(7, nonsense), Replayed::before(7), "{nonsense}");
        }
    }

    #[test]
    fn thousands_of_ranges_fit_and_replaying_in_order_never_exceeds_the_limit() {
        let mut replayed = Replayed::before(1_000_000);
        for number in 0..9000 {
            let first = 1_000_001 + 2 * number + number / 1000 * 70_000;
            replayed.insert(first..first + 1);
        }
        let mut length = replayed.metadata().len();
        assert!(length < 4096, "{length}");
        while !replayed.metadata().is_empty() {
            assert_eq!(Replayed::read(replayed.position(), &replayed.metadata()), replayed);
            let before = replayed.position();
            replayed.insert(before..before + 9999);
            let next = replayed.metadata().len();
            assert!(next <= length || next < MAX_TEXT_BYTES, "{next} after {length}");
            length = next;
        }
    }
}
