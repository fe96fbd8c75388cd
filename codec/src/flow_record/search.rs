//! Finds the last flow record of a changelog partition, by reading ever larger ranges backwards from its end.
//!
//! A processor repeats the record every few hundred offsets. The search therefore gives up early in the changelog of an
//! earlier release or of another framework, however large that is. The caller reads the committed records of each range.

use std::ops::Range;

use super::{FlowRecord, KEY};

/// The key prefix of the records with which every commit of a processor ends.
const RESERVED: &[u8] = b"\xff\xfftopology-";
const FIRST_RANGE: i64 = 256;
/// The search ends after this many records, or after the second number if none of them has a reserved key.
const MAX_RECORDS: usize = 4096;
const MAX_FOREIGN_RECORDS: usize = 64;

/// The progress of the search in one partition.
#[derive(Debug)]
pub struct TailSearch {
    unread: Range<i64>,
    length: i64,
    count: usize,
    has_reserved_key: bool,
    has_given_up: bool,
    value: Option<Vec<u8>>,
}

impl TailSearch {
    /// Starts a search in these offsets.
    pub fn new(offsets: Range<i64>) -> Self {
        Self {
            unread: offsets,
            length: FIRST_RANGE,
            count: 0,
            has_reserved_key: false,
            has_given_up: false,
            value: None,
        }
    }

    /// The offsets to read next; `None` if the search has ended.
    pub fn next_range(&mut self) -> Option<Range<i64>> {
        let limit = if self.has_reserved_key { MAX_RECORDS } else { MAX_FOREIGN_RECORDS };
        if self.value.is_some() || self.count >= limit || self.unread.is_empty() {
            return None;
        }
        let range = self.unread.start.max(self.unread.end.saturating_sub(self.length))..self.unread.end;
        (self.unread.end, self.length) = (range.start, self.length.saturating_mul(4));
        Some(range)
    }

    /// Adds a record of the current range. Records must be added in offset order.
    pub fn add(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) {
        // Tombstones do not count, because `processors repartition` appends one for every key that it moves.
        self.count += usize::from(value.is_some());
        self.has_reserved_key |= key.is_some_and(|key| key.starts_with(RESERVED));
        if key == Some(KEY) {
            self.value = Some(value.unwrap_or_default().to_vec());
        }
    }

    /// Ends the search, because the partition cannot be read.
    pub fn give_up(&mut self) {
        (self.unread.end, self.has_given_up) = (self.unread.start, true);
    }

    /// Whether the partition could not be read.
    pub fn has_given_up(&self) -> bool {
        self.has_given_up
    }

    /// The record that was found.
    pub fn record(&self) -> Option<FlowRecord> {
        FlowRecord::read(self.value.as_deref()?)
    }
}
