//! Which topics get [packs](topology_codec::pack), and how large those may be. The commit thread builds them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rdkafka::error::RDKafkaErrorCode;

use super::Producer;
use super::format_gate::FormatGate;
use super::limits::Refusal;
use super::target::Target;

/// The maximum size of a pack. Larger ones would save little more, and make fetches and buffers coarser.
pub(crate) const PACK_BYTES: usize = 32 << 10;

#[derive(Debug)]
pub(super) struct Packing {
    /// The maximum size of a pack in each topic; 0 if its records are written singly.
    limits: Vec<AtomicUsize>,
    gate: Arc<FormatGate>,
}

impl Packing {
    pub(super) fn new(topics: usize) -> Self {
        let limits = std::iter::repeat_with(AtomicUsize::default).take(topics).collect();
        Self { limits, gate: Arc::new(FormatGate::new(topics)) }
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

    pub(crate) fn format_gate(&self) -> &Arc<FormatGate> {
        &self.shared.packing.gate
    }

    /// Closes all partitions of a topic in the [gate](FormatGate). The topic's partition count must be known.
    pub(crate) fn close_to_new_formats(&self, topic: &'static str) {
        let Ok(number) = self.number(topic) else { return };
        self.format_gate().close(number, topic, self.partition_count(number) as usize);
    }

    /// Whether the partition of a record may get packs and partial aggregates.
    #[inline]
    pub(crate) fn accepts_new_formats(&self, topic: usize, partition: Option<i32>, key: Option<&[u8]>) -> bool {
        let partitioning = &self.shared.topics[topic].partitioning;
        let of_key = |count: usize| Some(partitioning.partition_among(key?, count.try_into().ok()?));
        self.format_gate().is_open(topic, |count| partition.or_else(|| of_key(count)))
    }

    /// Whether repartition topics and changelogs get only records that earlier releases can process.
    #[inline]
    pub(crate) fn writes_plain_records(&self) -> bool {
        self.format_gate().is_plain()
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
