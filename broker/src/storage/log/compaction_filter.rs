//! Decides which records of a batch compaction retains, following Kafka's rules.
//!
//! Compaction removes records without a key, records of aborted transactions, and records whose key has a later record.
//! A tombstone is retained for `delete.retention.ms` after its first compaction, and its batch stores that deadline as
//! the delete horizon (KIP-534). The same applies to the marker of a transaction that has no records left. The last
//! batch of each producer is retained, even if empty, to preserve its sequence number. Offsets never change.

use std::collections::{HashMap, HashSet};
use std::io;

use bytes::Bytes;

use super::compaction::OffsetMap;
use super::partition::Log;
use super::producer_state::AbortedTxn;
use crate::protocol::Timestamp;
use crate::protocol::records::header::Compression;
use crate::protocol::records::walk::RecordView;
use crate::protocol::records::{Header, build, read};

/// The batch attribute which indicates that the base timestamp is the delete horizon.
const DELETE_HORIZON: i16 = 0b100_0000;

/// What compaction does with a batch.
#[derive(Debug)]
pub(crate) enum Decision {
    Keep,
    Drop,
    Replace(Header, Vec<u8>),
}

/// The transaction and producer state that is needed to filter the batches of one compaction.
#[derive(Debug)]
pub(crate) struct Filter {
    now: Timestamp,
    delete_retention_ms: i64,
    aborted: Vec<AbortedTxn>,
    /// The base offset of each producer's last batch.
    last_batches: HashMap<i64, i64>,
    /// The producers that have written a transactional batch since their last marker.
    with_data: HashSet<i64>,
}

impl Filter {
    pub(crate) fn new(log: &Log, until: i64, delete_retention_ms: i64, now: Timestamp) -> Self {
        let last = |(id, producer): (i64, &super::producer_state::Producer)| Some((id, producer.last_batch_offset()?));
        Self {
            now,
            delete_retention_ms,
            aborted: log.producers.aborted(0, until),
            last_batches: log.producers.iter().filter_map(last).collect(),
            with_data: HashSet::new(),
        }
    }

    /// Whether a batch belongs to a transaction that was aborted.
    pub(crate) fn is_aborted(&self, header: &Header) -> bool {
        let within = |aborted: &AbortedTxn| {
            aborted.producer_id == header.producer_id
                && (aborted.first_offset..aborted.last_offset).contains(&header.base_offset)
        };
        header.is_transactional() && !header.is_control() && self.aborted.iter().any(within)
    }

    /// Decides what to do with a batch. Must be called for all batches of the log in offset order.
    pub(crate) fn decide(&mut self, header: &Header, batch: &Bytes, last: &OffsetMap) -> io::Result<Decision> {
        let idle = if header.is_control() { !self.with_data.remove(&header.producer_id) } else { false };
        if header.is_transactional() && !header.is_control() {
            self.with_data.insert(header.producer_id);
        }
        if header.count == 0 {
            return Ok(if self.is_last_of_producer(header) { Decision::Keep } else { Decision::Drop });
        }
        let horizon = (header.attributes & DELETE_HORIZON != 0).then_some(header.base_timestamp);
        let expired = horizon.is_some_and(|horizon| horizon <= self.now);
        if header.is_control() {
            return Ok(match (idle, horizon) {
                (true, None) => self.rewritten(header, batch, |_| true, true)?,
                (true, Some(_)) if expired => self.emptied(header),
                _ => Decision::Keep,
            });
        }
        if self.is_aborted(header) {
            return Ok(self.emptied(header));
        }
        let stays = |record: &RecordView<'_>| {
            let Some(key) = record.key else { return false };
            last.is_last(key, record.offset(header)) && (record.value.is_some() || !expired)
        };
        self.rewritten(header, batch, stays, false)
    }

    fn is_last_of_producer(&self, header: &Header) -> bool {
        header.producer_id >= 0 && self.last_batches.get(&header.producer_id) == Some(&header.base_offset)
    }

    /// Removes all records of a batch. An empty batch remains if it is the last batch of its producer.
    fn emptied(&self, header: &Header) -> Decision {
        if !self.is_last_of_producer(header) {
            return Decision::Drop;
        }
        let attributes = header.attributes & 0b11_1000;
        let empty = Header { attributes, base_timestamp: -1, count: 0, ..*header };
        replaced(&empty, Compression::None, &[]).unwrap_or(Decision::Keep)
    }

    /// Rebuilds a batch from the retained records. Sets its delete horizon if it has tombstones or an obsolete marker.
    fn rewritten(
        &self,
        header: &Header,
        batch: &Bytes,
        stays: impl Fn(&RecordView<'_>) -> bool,
        marker: bool,
    ) -> io::Result<Decision> {
        let section = read::section(batch, header).map_err(io::Error::other)?;
        let mut retained = Vec::new();
        read::each(&section, header, |record| {
            if stays(&record) {
                retained.push(record);
            }
        })
        .map_err(io::Error::other)?;
        if retained.is_empty() {
            return Ok(self.emptied(header));
        }
        let tombstones = marker || retained.iter().any(|record| record.value.is_none());
        let begins = tombstones && header.attributes & DELETE_HORIZON == 0;
        if retained.len() == usize::try_from(header.count).unwrap_or(0) && !begins {
            return Ok(Decision::Keep);
        }
        let mut new = *header;
        let own = |record: &RecordView<'_>| header.base_timestamp.wrapping_add(record.timestamp_delta);
        if begins {
            new.attributes |= DELETE_HORIZON;
            new.base_timestamp = self.now.saturating_add(self.delete_retention_ms);
        } else if header.attributes & DELETE_HORIZON == 0 {
            new.base_timestamp = own(&retained[0]);
        }
        new.count = i32::try_from(retained.len()).unwrap_or(i32::MAX);
        if header.attributes & 0b1000 == 0 {
            new.max_timestamp = retained.iter().map(own).max().unwrap_or(-1);
        }
        let mut records = Vec::new();
        for record in &retained {
            let timestamp_delta = own(record).wrapping_sub(new.base_timestamp);
            build::write(&mut records, &RecordView { timestamp_delta, ..*record });
        }
        replaced(&new, header.compression().unwrap_or(Compression::None), &records)
    }
}

fn replaced(header: &Header, codec: Compression, records: &[u8]) -> io::Result<Decision> {
    let bytes = build::compress(header, codec, records)?;
    let header = Header::parse(&bytes).map_err(io::Error::other)?;
    Ok(Decision::Replace(header, bytes))
}
