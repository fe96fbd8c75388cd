//! Selects one page of records from the matches of all partitions.
//!
//! The page holds the first matches of each partition in scan order, without gaps. When it overflows, timestamps only
//! decide which partition drops its last match, so paging skips no record even if timestamps are out of order.
//! A page in [timestamp order](MatchOrder::Timestamp) drops the match with the last timestamp instead.
//!
//! A page ends between two offsets, so the matches of one pack stay together, even if they exceed its limits.

use std::collections::BTreeMap;
use std::sync::Arc;

use monitoring::search::{MatchOrder, TransactionState};
use records::Record;
use schema::internal::CollectMap as _;
use serde_json::Value;

use super::criteria::Criteria;
use crate::failure::Failure;
use crate::operations::monitor::decoding::size;

/// The order in which a scan visits records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Direction {
    Forward,
    Backward,
}

/// The best matches so far.
pub(super) struct Page {
    direction: Direction,
    order: MatchOrder,
    max_records: usize,
    /// The size limit of the page. A page with a single offset may exceed it.
    max_bytes: usize,
    /// The matches of each partition, keyed by the `Direction::rank` of their offsets and then of their arrival. No
    /// inner map is empty.
    partitions: BTreeMap<i32, BTreeMap<(i64, i64), Entry>>,
    arrivals: i64,
    /// For each partition, the offset of the first match that did not fit on the page.
    overflow: BTreeMap<i32, i64>,
    /// In timestamp order, the first match that did not fit on the page.
    cutoff: Option<Rank>,
    records: usize,
    bytes: usize,
}

/// The ranks of the timestamp and of the offset of a match, and its partition.
type Rank = (i64, i64, i32);

struct Entry {
    record: Record,
    transaction: Option<TransactionState>,
    decoded: Option<Arc<Value>>,
}

impl Direction {
    /// Maps an offset or a timestamp to a number that grows as the scan proceeds.
    pub(super) fn rank(self, position: i64) -> i64 {
        match self {
            Self::Forward => position,
            Self::Backward => position.saturating_neg(),
        }
    }

    /// The rank of a record's timestamp.
    pub(super) fn time_rank(self, record: &Record) -> i64 {
        self.rank(record.timestamp.unwrap_or_default())
    }
}

impl Page {
    pub(super) fn new(direction: Direction, order: MatchOrder, max_records: usize, max_bytes: usize) -> Self {
        let (partitions, overflow) = (BTreeMap::new(), BTreeMap::new());
        Self {
            direction,
            order,
            max_records,
            max_bytes,
            partitions,
            arrivals: 0,
            overflow,
            cutoff: None,
            records: 0,
            bytes: 0,
        }
    }

    pub(super) fn overflow(&self, partition: i32) -> Option<i64> {
        self.overflow.get(&partition).copied()
    }

    /// Whether no further match of a partition can enter the page.
    pub(super) fn is_closed(&self, partition: i32) -> bool {
        self.order == MatchOrder::Offset && self.overflow.contains_key(&partition)
    }

    /// Whether a record is at or past the first match of its partition that did not fit on the page.
    pub(super) fn is_beyond(&self, Record { place, .. }: &Record) -> bool {
        self.overflow(place.partition)
            .filter(|_| self.order == MatchOrder::Offset)
            .is_some_and(|offset| self.direction.rank(place.offset) >= self.direction.rank(offset))
    }

    /// The time rank below which a record can still enter a full page; `None` while the page has room.
    pub(super) fn threshold(&self) -> Option<i64> {
        let is_full = self.records >= self.max_records || !self.overflow.is_empty();
        self.last().filter(|_| is_full && self.order == MatchOrder::Offset).map(|(rank, _)| rank)
    }

    /// Adds a match that is not [beyond](Self::is_beyond) the page.
    pub(super) fn insert(&mut self, record: Record, transaction: Option<TransactionState>) {
        if self.cutoff.is_some_and(|cutoff| self.rank(&record) > cutoff) {
            return self.leave_out(&record);
        }
        self.records += 1;
        self.bytes += size(&record);
        let entries = self.partitions.entry(record.place.partition).or_default();
        self.arrivals += 1;
        let key = (self.direction.rank(record.place.offset), self.direction.rank(self.arrivals));
        entries.insert(key, Entry { record, transaction, decoded: None });
        while (self.records > self.max_records || self.bytes > self.max_bytes) && self.is_divisible() {
            self.evict();
        }
    }

    /// Whether a match remains after an eviction.
    fn is_divisible(&self) -> bool {
        let has_several_offsets = |entries: &BTreeMap<(i64, i64), Entry>| {
            entries.keys().next().map(|key| key.0) != entries.keys().next_back().map(|key| key.0)
        };
        match self.order {
            MatchOrder::Offset => self.partitions.len() > 1 || self.partitions.values().any(has_several_offsets),
            MatchOrder::Timestamp => self.records > 1,
        }
    }

    /// The decoded records, in the direction of the scan.
    pub(super) fn records(&mut self, criteria: &mut Criteria<'_>) -> Result<Vec<Arc<Value>>, Failure> {
        let mut ranked = Vec::new();
        for entries in self.partitions.values_mut() {
            // The running maximum keeps a partition in offset order, even if its timestamps are out of order.
            let mut rank = i64::MIN;
            for Entry { record, transaction, decoded } in entries.values_mut() {
                rank = rank.max(self.direction.time_rank(record));
                let document = match decoded {
                    Some(document) => document,
                    None => decoded.insert(Arc::new(criteria.document(record, *transaction)?)),
                };
                ranked.push((rank, Arc::clone(document)));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        Ok(ranked.into_iter().map(|(_, document)| document).collect())
    }

    /// The time rank and the partition of the match that is evicted next.
    fn last(&self) -> Option<(i64, i32)> {
        let last = self.partitions.iter().filter_map(|(partition, entries)| {
            Some((self.direction.time_rank(&entries.last_key_value()?.1.record), *partition))
        });
        last.max()
    }

    fn rank(&self, record: &Record) -> Rank {
        (self.direction.time_rank(record), self.direction.rank(record.place.offset), record.place.partition)
    }

    fn evict(&mut self) {
        let last = match self.order {
            MatchOrder::Offset => self.last().and_then(|(_, partition)| self.partitions[&partition].iter().next_back()),
            MatchOrder::Timestamp => {
                self.partitions.values().flatten().max_by_key(|(_, entry)| self.rank(&entry.record))
            }
        };
        let (&key, last) = last.expect("a page that overflows has a record");
        let rank @ (_, offset, partition) = self.rank(&last.record);
        let entries = self.partitions.get_mut(&partition).expect("the partition was just found");
        let evicted = match self.order {
            MatchOrder::Offset => entries.split_off(&(offset, i64::MIN)),
            MatchOrder::Timestamp => entries.remove_entry(&key).into_iter().collect_map(),
        };
        if entries.is_empty() {
            self.partitions.remove(&partition);
        }
        self.cutoff = (self.order == MatchOrder::Timestamp).then_some(rank);
        for Entry { record, .. } in evicted.values() {
            self.records -= 1;
            self.bytes -= size(record);
            self.leave_out(record);
        }
    }

    fn leave_out(&mut self, Record { place, .. }: &Record) {
        let first = self.overflow.entry(place.partition).or_insert(place.offset);
        if self.direction.rank(place.offset) < self.direction.rank(*first) {
            *first = place.offset;
        }
    }
}
