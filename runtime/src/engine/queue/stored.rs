//! An in-memory partition that supports seeks and reports its end offset, like a Kafka partition.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use super::{RecordSource, Records};
use crate::record::owned::OwnedRecord;

/// A handle for writing and reading the partition. Clones share the same log.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryPartition(Arc<(Mutex<MemoryLog>, Notify)>);

#[derive(Debug, Default)]
struct MemoryLog {
    /// The [frozen](MemoryPartition::freeze) records, which precede `records`, and the indexes of the unread ones.
    frozen: Option<Arc<Records>>,
    unread: Range<usize>,
    records: VecDeque<OwnedRecord>,
    /// The reader's index into `records`.
    next: usize,
    /// The end offset, if no more records are pending.
    end: Option<i64>,
    /// Whether records stay after they are read, so that the reader can seek.
    is_retained: bool,
}

impl MemoryPartition {
    /// Creates a partition whose reader can seek.
    #[cfg(test)]
    pub(crate) fn retained() -> Self {
        let new = Self::default();
        new.log().is_retained = true;
        new
    }

    fn log(&self) -> MutexGuard<'_, MemoryLog> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Appends a record, whose offset is above those before it.
    pub(crate) fn push(&self, record: OwnedRecord) {
        let mut log = self.log();
        log.records.push_back(record);
        log.end = None;
        self.0.1.notify_one();
    }

    /// Sets the current end offset, or `None` if more records are pending.
    pub(crate) fn set_end(&self, end: Option<i64>) {
        if std::mem::replace(&mut self.log().end, end) != end {
            self.0.1.notify_one();
        }
    }

    /// Lets the reader borrow the current records, so that a benchmark does not measure how they are moved and freed.
    pub(crate) fn freeze(&self) {
        let mut log = self.log();
        let records = Records::given(std::mem::take(&mut log.records).into());
        (log.unread, log.frozen) = (0..records.len(), Some(Arc::new(records)));
    }

    pub(super) fn take(&self, limit: usize) -> RecordSource {
        let mut log = self.log();
        if let Some(frozen) = log.frozen.clone().filter(|_| !log.unread.is_empty()) {
            let end = log.unread.end.min(log.unread.start + limit);
            return RecordSource::Slice(frozen, std::mem::replace(&mut log.unread.start, end)..end);
        }
        let (first, end) = (log.next, log.records.len().min(log.next + limit));
        if !log.is_retained {
            return RecordSource::Given(log.records.drain(..end).collect());
        }
        log.next = end;
        RecordSource::Given(log.records.range(first..end).cloned().collect())
    }

    pub(super) fn seek(&self, offset: i64) {
        let mut log = self.log();
        log.next = log.records.partition_point(|record| record.offset < offset);
    }

    /// The end offset, if the reader has reached it.
    pub(super) fn end(&self) -> Option<i64> {
        let log = self.log();
        log.end.filter(|_| log.unread.is_empty() && log.next == log.records.len())
    }

    pub(super) async fn filled(&self) {
        self.0.1.notified().await;
    }
}
