//! Fingerprints of the records that were handed out in the last seconds.
//!
//! If a recreated topic is longer than the old one, the client continues in the middle of it before the new topic id is
//! known. The partition is then read from its beginning, and the fingerprints tell which records were processed
//! already.

use std::collections::VecDeque;
use std::mem::take;
use std::time::{Duration, Instant};

use crate::librdkafka::Fetched;

/// The minimum time for which a fingerprint is retained: several times the interval at which topic ids are polled.
const RETENTION: Duration = Duration::from_secs(4);
/// After a pause this long, a batch can mix records of the old and the new topic, so each record gets a fingerprint.
/// Otherwise only the first record of a batch gets one.
const SLOW: Duration = Duration::from_millis(20);

/// Two generations of fingerprints, in offset order.
#[derive(Debug)]
pub(super) struct RecentRecords {
    older: Vec<Fingerprint>,
    newer: Vec<Fingerprint>,
    rotated: Instant,
    added: Option<Instant>,
}

/// Recognises the recent records while the partition is read again.
#[derive(Debug)]
pub(super) struct Duplicates {
    expected: VecDeque<Fingerprint>,
    /// The offset after the last record that was handed out.
    end: i64,
    /// Whether the last fingerprint has matched.
    is_matching: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Fingerprint {
    offset: i64,
    hash: u64,
}

impl RecentRecords {
    pub(super) fn new() -> Self {
        Self { older: Vec::new(), newer: Vec::new(), rotated: Instant::now(), added: None }
    }

    pub(super) fn add<'a>(&mut self, records: impl Iterator<Item = Fetched<'a>>) {
        let now = Instant::now();
        if now - self.rotated > RETENTION {
            (self.older, self.rotated) = (take(&mut self.newer), now);
        }
        let is_slow = self.added.replace(now).is_none_or(|added| now - added >= SLOW);
        self.newer.extend(records.take(if is_slow { usize::MAX } else { 1 }).map(Fingerprint::of));
    }

    /// Whether no batch was added for this long.
    pub(super) fn is_idle_for(&self, time: Duration) -> bool {
        self.added.is_none_or(|added| added.elapsed() >= time)
    }

    /// Converts the fingerprints into a duplicate detector. `end` is the offset after the last returned record.
    pub(super) fn into_duplicates(self, end: i64) -> Duplicates {
        Duplicates { expected: self.older.into_iter().chain(self.newer).collect(), end, is_matching: false }
    }
}

impl Duplicates {
    /// Whether a record was handed out before. To be called for each record, in order.
    pub(super) fn contains(&mut self, record: Fetched<'_>) -> bool {
        while let Some(expected) = self.expected.pop_front_if(|expected| expected.offset <= record.offset()) {
            self.is_matching = expected == Fingerprint::of(record);
        }
        self.is_matching && record.offset() < self.end
    }

    /// Whether no record from `offset` on is a duplicate.
    pub(super) fn ends_before(&self, offset: i64) -> bool {
        self.end <= offset
    }
}

impl Fingerprint {
    /// Hashes the timestamp, and the length and both ends of the key and the value, so that the cost does not grow with
    /// the record.
    fn of(record: Fetched<'_>) -> Self {
        let mix = |hash: u64, word: u64| (hash.rotate_left(23) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mut hash = record.timestamp().unwrap_or_default().cast_unsigned();
        for bytes in [record.key(), record.value()].map(Option::unwrap_or_default) {
            let ends = match bytes.first_chunk().zip(bytes.last_chunk()) {
                Some((first, last)) => mix(u64::from_le_bytes(*first), 0) ^ u64::from_le_bytes(*last),
                None => bytes.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)),
            };
            hash = mix(mix(hash, bytes.len() as u64), ends);
        }
        Self { offset: record.offset(), hash }
    }
}
