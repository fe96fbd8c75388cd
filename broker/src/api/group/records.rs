//! Encodes and decodes the records of `__consumer_offsets` in Kafka's formats. Each key starts with its record type,
//! and each value with its version.

pub(crate) mod classic;
pub(crate) mod consumer;
pub(crate) mod offset;

/// Returns the record type of a key, which is Kafka's `CoordinatorRecordType`.
pub(crate) fn kind(key: &[u8]) -> Option<i16> {
    key.first_chunk::<2>().map(|bytes| i16::from_be_bytes(*bytes))
}

/// A record to write. A record without a value is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) key: Vec<u8>,
    pub(crate) value: Option<Vec<u8>>,
}
