//! Reads an internal log back: what the cluster itself, or a registry on it, keeps in a topic.
//!
//! State that is missing after a restart is worse than an error when nobody is told. So there is one reader for all of
//! these logs: what it cannot read it passes over with a warning, and gives the rest.

use std::error::Error;

use super::Log;
use crate::records::Header;
use crate::records::read::{self, ReadError, Record};

/// An internal log, in the words of a warning.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Source {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    /// What its records keep, as in "groups and committed offsets".
    pub(crate) keeps: &'static str,
}

impl Source {
    /// Tells that these offsets, the last one included, cannot be read, and what is lost with them.
    pub(crate) fn lost(&self, first: i64, last: i64, error: &(dyn Error + 'static)) {
        tracing::warn!(
            topic = self.topic,
            partition = self.partition,
            offset = first,
            last_offset = last,
            error,
            "skipped an unreadable part of an internal topic: its {} are lost, and the rest is restored",
            self.keeps,
        );
    }
}

/// Why nothing is read where there should be batches.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("a written batch is missing from the log")]
struct NoBatch;

/// Why a record says nothing.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the record is malformed or has an unknown version")]
pub(crate) struct Unknown;

impl Log {
    /// The records of the next stretch, batch by batch, from `at` and below `bound`. `at` moves behind what was read or
    /// passed over, so that whoever calls again until it reaches `bound` sees everything that can be read.
    pub(crate) fn replay(&self, source: &Source, at: &mut i64, bound: i64) -> Vec<(Header, Vec<Record>)> {
        let from = *at;
        let (batches, error) = match self.batches(from, self.end) {
            Ok(batches) => (batches, None),
            Err(error) => (Vec::new(), Some(error)),
        };
        *at = bound;
        if batches.is_empty() {
            // Compaction leaves gaps; a segment that says it goes on here does not.
            if let Some(segment) = self.segments.iter().find(|segment| segment.size > 0 && segment.end > from) {
                *at = segment.end.min(bound);
                let error: &(dyn Error + 'static) = error.as_ref().map_or(&NoBatch, |error| error);
                source.lost(from, *at - 1, error);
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
                Err(error) => source.lost(header.base_offset, header.last_offset(), &error),
            }
        }
        readable
    }
}
