//! Summarises the sampled records of a topic. No key or value is retained.

use std::collections::{BTreeMap, BTreeSet};

use schema::Format;

use crate::internal::ir::{Partitioner, Side};

/// What the sampled records of a topic show.
#[derive(Clone, Debug, Default)]
pub struct TopicSample {
    /// Their keys.
    pub keys: SideSample,
    /// The partitions of their keys.
    pub placement: KeyPlacement,
    /// Their values.
    pub values: SideSample,
    /// The codecs of their compressed batches. Some producers do not compress a small batch.
    pub codecs: BTreeSet<&'static str>,
    /// For each of [`Self::TYPE_HEADERS`], whether the records with a value agree on it.
    pub type_headers: [HeaderSample; 2],
    /// Whether the topic may have records that were not sampled.
    pub is_partial: bool,
    /// Why a partition could not be read.
    pub failure: Option<String>,
}

/// The keys or the values of a sample.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent observation")]
pub struct SideSample {
    /// The schemas that they were written with, each with its earliest and its latest timestamp.
    pub writers: BTreeMap<WriterSchema, [i64; 2]>,
    /// How many have a schema, and cannot also be a 64-bit integer.
    pub certainly_framed: usize,
    /// Whether one is null.
    pub has_nulls: bool,
    /// Whether a schema id is in a header, instead of in a prefix.
    pub has_header_ids: bool,
    /// The position of one that has no schema id.
    pub unframed: Option<String>,
    /// Whether one without a schema id is not JSON.
    pub has_non_json: bool,
    /// Whether one without a schema id is not printable UTF-8.
    pub has_non_text: bool,
    /// The position of one that starts like the wire format but cannot be deserialized, with the reason.
    pub unreadable: Option<String>,
    /// The position and the format of a key that generated producers encode differently.
    pub noncanonical: Option<(String, Format)>,
}

/// The values of one header.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum HeaderSample {
    /// No record has been seen.
    #[default]
    Unknown,
    /// All records have this text, or all lack the header.
    Constant(Option<String>),
    /// The records differ.
    Mixed,
}

/// Which partitioner the sampled keys follow.
#[derive(Clone, Debug, Default)]
pub struct KeyPlacement {
    /// The number of keys.
    pub sampled: usize,
    /// How many are not in the partition that murmur2 gives them.
    pub misplaced: usize,
    /// Whether one is not in the partition that CRC32 gives it.
    pub contradicts_crc32: bool,
    /// The partition count of the topic.
    pub partitions: u32,
    /// The hashes of some different keys: at most [`KeyPlacement::ENOUGH_KEYS`].
    pub distinct: BTreeSet<i32>,
}

/// The schema of a key or value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriterSchema {
    /// Any of the subjects that have the schema, within its context.
    pub subject: String,
    /// Its version in that subject.
    pub version: u32,
    /// The message indexes of Protobuf; empty in other formats.
    pub indexes: Vec<usize>,
}

impl HeaderSample {
    /// Adds the header of a record.
    pub fn add(&mut self, value: Option<&[u8]>) {
        *self = match (&*self, value.map(str::from_utf8).transpose()) {
            (Self::Unknown, Ok(text)) => Self::Constant(text.map(str::to_owned)),
            (Self::Constant(known), Ok(text)) if known.as_deref() == text => return,
            _ => Self::Mixed,
        };
    }
}

impl TopicSample {
    /// The headers in which Spring Kafka and `CloudEvents` name the type of a value.
    pub const TYPE_HEADERS: [&str; 2] = ["__TypeId__", "ce_type"];

    /// The type headers that all values have, with their texts.
    pub(super) fn constant_headers(&self) -> impl Iterator<Item = (&str, &str)> {
        Self::TYPE_HEADERS.into_iter().zip(&self.type_headers).filter_map(|(name, sample)| match sample {
            HeaderSample::Constant(text) => Some((name, text.as_deref()?)),
            HeaderSample::Unknown | HeaderSample::Mixed => None,
        })
    }

    pub(super) fn header_warnings(&self) -> impl Iterator<Item = String> {
        Self::TYPE_HEADERS.into_iter().zip(&self.type_headers).filter_map(|(name, sample)| match sample {
            HeaderSample::Mixed => Some(format!(
                "its records differ in the header `{name}`; before a generated service writes it, declare a schema for \
                 each type, and their texts under `headers`"
            )),
            HeaderSample::Constant(Some(_)) if self.is_partial => Some(format!(
                "all sampled values have the same header `{name}`; add any rarer types to `value` and `headers`"
            )),
            HeaderSample::Constant(_) | HeaderSample::Unknown => None,
        })
    }

    pub(super) fn side(&self, side: Side) -> &SideSample {
        match side {
            Side::Key => &self.keys,
            Side::Value => &self.values,
        }
    }
}

impl KeyPlacement {
    /// More different keys add no evidence, even for two partitions.
    pub const ENOUGH_KEYS: usize = 14;

    /// The partitioner that all keys follow, if there is exactly one.
    pub fn only_partitioner(&self) -> Option<Partitioner> {
        match (self.misplaced > 0, self.contradicts_crc32) {
            (false, true) => Some(Partitioner::Murmur2),
            (true, false) => Some(Partitioner::Crc32),
            _ => None,
        }
    }

    /// Whether the chance that so many keys follow a partitioner by coincidence is below one in 10,000.
    pub fn is_conclusive(&self) -> bool {
        self.distinct.iter().fold(1_u32, |odds, _| odds.saturating_mul(self.partitions)) >= 10_000
    }

    pub(super) fn proves_crc32(&self) -> bool {
        self.only_partitioner() == Some(Partitioner::Crc32) && self.is_conclusive()
    }

    pub(super) fn warning(&self) -> Option<String> {
        let advice = if self.contradicts_crc32 {
            "CRC32 does not match them either, so partitions were added or the producers differ; declare the \
             `partitioner` that they use now"
        } else {
            "they match CRC32, but are too few to prove it; if the producers use librdkafka's default, add \
             `partitioner: crc32`"
        };
        let Self { misplaced, sampled, .. } = self;
        (*misplaced > 0 && !self.proves_crc32()).then(|| {
            format!("generated producers use murmur2, which gives {misplaced} of {sampled} sampled keys another partition: {advice}")
        })
    }
}

impl SideSample {
    pub(super) fn encoding_warning(&self) -> Option<String> {
        let (place, format) = self.noncanonical.as_ref()?;
        let causes = match format {
            Format::Avro => "an upper-case UUID, or the order of map entries",
            Format::Protobuf => "the order of fields or map entries, or unknown fields",
            Format::Json => "spacing, the order of properties, or the notation of numbers and strings",
        };
        Some(format!(
            "generated producers give the key at {place} other bytes, so it can move to another partition (usual \
             causes: {causes}); before a generated service writes this topic, declare `key: bytes` without \
             `key_version`, and encode keys as the existing producers do"
        ))
    }

    /// Whether it has text, and nothing else but nulls.
    pub(super) fn is_text(&self) -> bool {
        self.unframed.is_some() && !self.has_non_text && self.writers.is_empty() && self.unreadable.is_none()
    }

    /// Whether it has nothing but nulls.
    pub(super) fn is_empty(&self) -> bool {
        self.writers.is_empty() && self.unframed.is_none() && self.unreadable.is_none()
    }
}
