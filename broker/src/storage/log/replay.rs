//! Replays an internal topic in which a coordinator or a schema registry stores its state.
//!
//! State must never go missing silently after a restart. All internal topics therefore use this one reader, which logs
//! a warning for each part that it cannot read, and returns the rest.

use std::error::Error;

use super::Log;
use crate::protocol::records::Header;
use crate::protocol::records::read::{self, ReadError, Record};

/// Identifies a partition of an internal topic in warnings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Source {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    /// Describes what the records store, such as "groups and committed offsets".
    pub(crate) contents: &'static str,
}

impl Source {
    /// Warns that the offsets `first..=last` are unreadable, and that their state is lost.
    pub(crate) fn warn_lost(&self, first: i64, last: i64, error: &(dyn Error + 'static)) {
        tracing::warn!(
            topic = self.topic,
            partition = self.partition,
            offset = first,
            last_offset = last,
            error,
            "skipped an unreadable part of an internal topic: its {} are lost, and the rest is restored",
            self.contents,
        );
    }
}

/// The log returned no batch for offsets that were written.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("a written batch is missing from the log")]
struct NoBatch;

/// A record of an internal topic cannot be decoded.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the record is malformed or has an unknown version")]
pub(crate) struct UnreadableRecord;

impl Log {
    /// Reads the next batches from offset `at` up to the exclusive `bound`, and advances `at` past everything that was
    /// read or skipped. Call it until `at` reaches `bound` to see every readable record.
    pub(crate) fn replay(&self, source: &Source, at: &mut i64, bound: i64) -> Vec<(Header, Vec<Record>)> {
        let from = *at;
        let (batches, error) = match self.batches(from, self.end) {
            Ok(batches) => (batches, None),
            Err(error) => (Vec::new(), Some(error)),
        };
        *at = bound;
        if batches.is_empty() {
            // Compaction can leave gaps, but a non-empty segment that ends after `from` must return a batch.
            if let Some(segment) = self.segments.iter().find(|segment| segment.size > 0 && segment.end > from) {
                *at = segment.end.min(bound);
                let error: &(dyn Error + 'static) = error.as_ref().map_or(&NoBatch, |error| error);
                source.warn_lost(from, *at - 1, error);
            }
        }
        let mut readable = Vec::new();
        for (header, batch) in batches {
            if header.base_offset >= bound {
                break;
            }
            *at = header.next_offset().max(from + 1);
            match Header::check(&batch).map_err(ReadError::Batch).and_then(|_| read::records(&batch)) {
                Ok(records) => readable.push((header, records)),
                Err(error) => source.warn_lost(header.base_offset, header.last_offset(), &error),
            }
        }
        readable
    }

    /// Decodes the whole log. A tombstone has no value. Skips records with another type of key, and warns about
    /// unreadable values.
    pub(crate) fn replay_decoded<K, V>(
        &self,
        source: &Source,
        read_key: fn(&[u8]) -> Option<K>,
        read_value: fn(&[u8]) -> Option<V>,
    ) -> Vec<(K, Option<V>)> {
        let (mut at, end, mut found) = (self.start_offset(), self.end_offset(), Vec::new());
        while at < end {
            for record in self.replay(source, &mut at, end).into_iter().flat_map(|(_, records)| records) {
                let Some(key) = record.key.as_deref().and_then(read_key) else { continue };
                match record.value.as_deref().map(read_value) {
                    Some(None) => source.warn_lost(record.offset, record.offset, &UnreadableRecord),
                    value => found.push((key, value.flatten())),
                }
            }
        }
        found
    }
}
