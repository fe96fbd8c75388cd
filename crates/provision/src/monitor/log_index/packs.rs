//! Estimates how many single records the Kafka records of a repartition topic carry in their [packs](codec::pack).
//!
//! The sample consists of the batches that the index reads anyway, so it costs no request.

use codec::pack;
use krafka::__private::protocol::{Record, RecordBatch};

use crate::monitor::lag::quantity::{Accuracy, Quantity};

/// The sizes of the packs in the recent reads of a partition.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PackSample {
    kafka_records: u64,
    single_records: u64,
    /// Whether any read had a pack, or a batch that could not be decoded.
    may_have_packs: bool,
}

impl PackSample {
    /// Reduces the weight of the earlier reads.
    pub(super) fn aged(self) -> Self {
        let kafka_records = self.kafka_records - self.kafka_records / 4;
        let single_records = (self.single_records.saturating_mul(kafka_records)).checked_div(self.kafka_records);
        Self { kafka_records, single_records: single_records.unwrap_or_default(), ..self }
    }

    /// Adds a batch, which is `None` if it cannot be decoded.
    pub(super) fn add(&mut self, batch: Option<&RecordBatch>) {
        self.may_have_packs |= batch.is_none();
        for count in batch.iter().flat_map(|batch| &batch.records).map(declared_count) {
            self.may_have_packs |= count.is_some();
            self.kafka_records += 1;
            self.single_records = self.single_records.saturating_add(count.unwrap_or(1) as u64);
        }
    }

    /// The single records in a number of Kafka records. An exact number of those means that all of them were read.
    pub(super) fn single_records(self, kafka_records: Quantity) -> Quantity {
        if kafka_records.value == 0 || (kafka_records.is_exact() && !self.may_have_packs) {
            return kafka_records;
        }
        let scaled = kafka_records.value.saturating_mul(self.single_records).checked_div(self.kafka_records);
        scaled.map_or(kafka_records.of_packs(), |value| Quantity { value, accuracy: Accuracy::Estimate })
    }
}

/// The number of records in a pack; `None` for any other record.
fn declared_count(record: &Record) -> Option<usize> {
    let header = record.headers.iter().rfind(|header| header.key == pack::HEADER.as_bytes())?;
    pack::declared_count(header.value.as_deref()?).filter(|_| record.key.is_none())
}
