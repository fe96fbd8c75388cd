//! Replaces each pack of a queue with its records, for a task that reads the partition in offset order.

use std::sync::Arc;

use super::{RecordQueue, RecordSource, Records};
use crate::engine::pack::{ConsumedPack, PartlyProcessed};

#[derive(Debug)]
pub(crate) struct Unpacking {
    pub(super) inner: RecordQueue,
    restored: PartlyProcessed,
    /// The last batch of `inner`, and the index of its first item that was not looked at.
    taken: Arc<Records>,
    next: usize,
    /// The pack that precedes that item, and the index of its next record.
    pack: Option<(Arc<ConsumedPack>, usize)>,
    /// The number of records in the last pack.
    pub(super) pack_records: usize,
}

impl Unpacking {
    pub(super) fn new(inner: RecordQueue, restored: PartlyProcessed) -> Self {
        Self { inner, restored, taken: Arc::new(Records::none()), next: 0, pack: None, pack_records: 1 }
    }

    /// Whether records were taken from the inner queue, and not yet returned.
    pub(super) fn has_pending(&self) -> bool {
        self.pack.is_some() || self.next < self.taken.len()
    }

    /// Takes records of one pack, or the items up to the next pack. A pack without an intact record is returned as it is.
    pub(super) fn take(&mut self, limit: usize) -> RecordSource {
        loop {
            if let Some((pack, first)) = self.pack.take() {
                self.pack_records = pack.records.count();
                let end = self.pack_records.min(first.saturating_add(limit));
                self.pack = (end < self.pack_records).then(|| (Arc::clone(&pack), end));
                return RecordSource::Packed(pack, first..end);
            }
            if self.next == self.taken.len() {
                (self.taken, self.next) = (Arc::new(self.inner.take(limit)), 0);
            }
            let (first, mut end) = (self.next, self.next);
            while self.pack.is_none() && self.next < self.taken.len() {
                let pack = self.taken.get(self.next).and_then(|raw| ConsumedPack::read(&raw.ok()?)?.ok());
                self.next += 1;
                match pack {
                    Some(pack) => self.pack = Some((Arc::clone(&pack), self.restored.first_unprocessed(&pack))),
                    None => end = self.next,
                }
            }
            if first < end || self.pack.is_none() {
                return RecordSource::Slice(Arc::clone(&self.taken), first..end);
            }
        }
    }
}
