//! Byte ranges in source text.
//!
//! Every parsed node has a span, so that a finding can point at it. A span does not identify its file: a [`Place`] adds
//! an index into a list of files, and `topology` adds a `FileId`.

use std::ops::Range;

/// A half-open range of byte offsets, `start..end`, in one UTF-8 text of at most 4 GiB.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span {
    /// The offset of the first byte.
    pub start: u32,
    /// The offset after the last byte.
    pub end: u32,
}

/// A source location: a span in one of several files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    /// The index of the file. 0 is the schema itself and `n` is its reference `n - 1`; for
    /// [`avro::parse()`](crate::avro::parse()), it is the index in the list of files.
    pub file: usize,
    /// The span in that file.
    pub span: Span,
}

impl Span {
    /// The range `start..end`.
    pub const fn new(start: u32, end: u32) -> Self {
        Self { start, end }
    }

    /// The range as `usize` offsets, for slicing.
    pub fn range(self) -> Range<usize> {
        self.start as usize..self.end as usize
    }

    /// The smallest span that contains both spans.
    pub fn to(self, other: Self) -> Self {
        Self { start: self.start.min(other.start), end: self.end.max(other.end) }
    }
}

impl From<Range<usize>> for Span {
    /// Clamps offsets above 4 GiB. No file of that size is accepted.
    fn from(range: Range<usize>) -> Self {
        let clamp = |offset: usize| u32::try_from(offset).unwrap_or(u32::MAX);
        Self { start: clamp(range.start), end: clamp(range.end) }
    }
}
