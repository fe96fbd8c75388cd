//! Copies records into another topic, batch by batch.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::cluster::Error;
use crate::partitions::PartitionId;
use crate::read::{Reader, Record};
use crate::write::NewRecord;

/// Limits on the record count and total value size of a batch. The last record may exceed the size limit.
const MAX_BATCH_RECORDS: usize = 500;
const MAX_BATCH_BYTES: usize = 8 << 20;

/// Copies all records of a reader.
#[derive(Debug)]
pub struct Copier {
    reader: Reader,
    /// For each partition, the offset after the last record that was read.
    next_offsets: BTreeMap<PartitionId, i64>,
}

/// Copies that are produced together.
#[derive(Debug, Default)]
pub struct Batch {
    /// The records to write.
    pub copies: Vec<NewRecord>,
    /// The original of each copy.
    pub originals: Vec<Original>,
}

/// The location of a copied record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Original {
    /// Its partition.
    pub partition: PartitionId,
    /// The record's offset, extended backwards over any gap in the offsets before the record.
    pub offsets: Range<i64>,
}

impl Copier {
    /// Creates a copier for the records of `reader`.
    pub fn new(reader: Reader) -> Self {
        Self { reader, next_offsets: BTreeMap::new() }
    }

    /// Returns the next batch, or `None` at the end. Records for which `to_copy` returns `None` are skipped.
    pub async fn next(&mut self, to_copy: impl Fn(Record) -> Option<NewRecord>) -> Result<Option<Batch>, Error> {
        self.next_among(|_| true, to_copy).await
    }

    /// As [`Self::next`], but the records that `counts` rejects are treated as gaps in the offsets.
    #[doc(hidden)]
    pub async fn next_among(
        &mut self,
        counts: impl Fn(&Record) -> bool,
        to_copy: impl Fn(Record) -> Option<NewRecord>,
    ) -> Result<Option<Batch>, Error> {
        let (mut batch, mut bytes) = (Batch::default(), 0);
        while batch.copies.len() < MAX_BATCH_RECORDS
            && bytes <= MAX_BATCH_BYTES
            && let Some(record) = self.reader.next().await?
        {
            if !counts(&record) {
                continue;
            }
            let partition = (record.place.topic.clone(), record.place.partition);
            let end = record.place.offset + 1;
            let first = self.next_offsets.insert(partition.clone(), end).unwrap_or_default();
            if let Some(copy) = to_copy(record) {
                bytes += copy.size();
                batch.copies.push(copy);
                batch.originals.push(Original { partition, offsets: first..end });
            }
        }
        Ok(if batch.copies.is_empty() { None } else { Some(batch) })
    }
}
