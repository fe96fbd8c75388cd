//! Caches the most recent batches of all logs, so that consumers at the log end need no file reads.

use std::collections::{HashMap, VecDeque};

use bytes::Bytes;

use super::slices;

/// The capacity of the cache, including the overhead of its entries.
const CAPACITY: usize = 32 * 1024 * 1024;
/// The approximate memory that an entry needs in addition to its batches.
const ENTRY_OVERHEAD: usize = 128;

/// The batches of one append.
#[derive(Clone, Debug)]
struct Entry {
    first_offset: i64,
    next_offset: i64,
    bytes: Bytes,
}

/// The recent appends of each log, and their global eviction order.
#[derive(Debug, Default)]
pub(crate) struct TailCache {
    logs: HashMap<u64, VecDeque<Entry>>,
    order: VecDeque<(u64, i64)>,
    size: usize,
}

impl TailCache {
    /// Caches an append of the offsets `first_offset..next_offset`, and evicts the oldest entries if the cache is full.
    pub(crate) fn push(&mut self, log: u64, first_offset: i64, next_offset: i64, bytes: Bytes) {
        self.size += bytes.len() + ENTRY_OVERHEAD;
        self.logs.entry(log).or_default().push_back(Entry { first_offset, next_offset, bytes });
        self.order.push_back((log, first_offset));
        while self.size > CAPACITY {
            let Some((log, first_offset)) = self.order.pop_front() else { break };
            self.drop_oldest(log, first_offset);
        }
    }

    /// Evicts a log's oldest entry if it starts at `first_offset`. The log may have been invalidated and refilled.
    fn drop_oldest(&mut self, log: u64, first_offset: i64) {
        let Some(entries) = self.logs.get_mut(&log) else { return };
        if entries.front().is_none_or(|entry| entry.first_offset != first_offset) {
            return;
        }
        if let Some(entry) = entries.pop_front() {
            self.size -= entry.bytes.len() + ENTRY_OVERHEAD;
        }
        if entries.is_empty() {
            self.logs.remove(&log);
        }
    }

    /// Reads like [`Log::read`](super::Log::read), or returns `None` if offset `from` is not cached.
    pub(crate) fn read(&self, log: u64, from: i64, bound: i64, max_bytes: usize) -> Option<Bytes> {
        let entries = self.logs.get(&log)?;
        if entries.front()?.first_offset > from {
            return None;
        }
        let first = entries.partition_point(|entry| entry.next_offset <= from);
        let parts = entries.range(first..).map(|entry| &entry.bytes);
        Some(slices::whole_batches(parts, from, bound, max_bytes))
    }

    pub(crate) fn invalidate(&mut self, log: u64) {
        for entry in self.logs.remove(&log).unwrap_or_default() {
            self.size -= entry.bytes.len() + ENTRY_OVERHEAD;
        }
        self.order.retain(|(known, _)| *known != log);
    }

    #[cfg(test)]
    pub(crate) fn size(&self) -> usize {
        self.size
    }
}
