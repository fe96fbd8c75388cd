//! Which topics get [packs](topology_codec::pack), and how large those may be. The commit thread builds them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use rdkafka::error::RDKafkaErrorCode;

use super::Producer;
use super::limits::Refusal;
use super::target::Target;

/// The maximum size of a pack. Larger ones would save little more, and make fetches and buffers coarser.
pub(crate) const PACK_BYTES: usize = 32 << 10;

#[derive(Debug)]
pub(super) struct Packing {
    /// The maximum size of a pack in each topic; 0 if its records are written singly.
    limits: Vec<AtomicUsize>,
    is_plain: Arc<AtomicBool>,
}

impl Packing {
    pub(super) fn new(topics: usize) -> Self {
        Self { limits: std::iter::repeat_with(AtomicUsize::default).take(topics).collect(), is_plain: Arc::default() }
    }
}

impl Producer {
    /// Writes the records of a topic in packs of up to `bytes`. The topic's partition count must be known, because the
    /// client cannot partition the keys inside a pack.
    pub(crate) fn pack(&self, topic: &'static str, bytes: usize) {
        let Ok(number) = self.number(topic) else { return };
        self.shared.topics[number].partitioning.set_partitions(self.partition_count(number).cast_signed());
        self.shared.packing.limits[number].store(bytes.min(self.declared_size(number) / 2), Ordering::Relaxed);
    }

    /// The flag behind [`writes_plain_records`](Self::writes_plain_records). Set it before the first record.
    pub(crate) fn plain_records_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.shared.packing.is_plain)
    }

    /// Whether repartition topics and changelogs get only records that earlier releases can process.
    #[inline]
    pub(crate) fn writes_plain_records(&self) -> bool {
        self.shared.packing.is_plain.load(Ordering::Relaxed)
    }

    /// Whether any topic gets packs.
    pub(crate) fn writes_packs(&self) -> bool {
        (0..self.shared.packing.limits.len()).any(|topic| self.pack_limit(topic).is_some())
    }

    /// The maximum size of a pack in a topic, or `None` if the topic gets no packs.
    #[inline]
    pub(crate) fn pack_limit(&self, topic: usize) -> Option<usize> {
        let limit = self.shared.packing.limits[topic].load(Ordering::Relaxed);
        (limit > 0 && !self.writes_plain_records()).then_some(limit)
    }

    /// Halves the packs of a topic that has refused a size, because its limit may be lower than the manifest declares.
    pub(crate) fn shrink_packs(&self, Refusal { topic, code }: Refusal) {
        let limit = &self.shared.packing.limits[topic];
        if code == RDKafkaErrorCode::MessageSizeTooLarge {
            limit.store(limit.load(Ordering::Relaxed) / 2, Ordering::Relaxed);
        }
    }

    /// Counts the records of a pack as produced, except the one that its delivery report counts.
    pub(crate) fn count_packed(&self, topic: usize, records: usize) {
        if let Target::Cluster(client) = &self.shared.client {
            client.state().count_delivered(topic, records as u64 - 1);
        }
    }
}
