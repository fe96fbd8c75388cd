//! Summarises the sampled records of a topic. No key or value is retained.

use std::collections::BTreeMap;

use schema::Format;

use crate::internal::ir::Side;

/// What the sampled records of a topic show.
#[derive(Clone, Debug, Default)]
pub struct TopicSample {
    /// Their keys.
    pub keys: SideSample,
    /// The partitions of their keys.
    pub placement: KeyPlacement,
    /// Their values.
    pub values: SideSample,
    /// Whether the topic may have records that were not sampled.
    pub is_partial: bool,
    /// Why a partition could not be read.
    pub failure: Option<String>,
}

/// The keys or the values of a sample.
#[derive(Clone, Debug, Default)]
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
    /// The position of one that starts like the wire format but cannot be deserialized, with the reason.
    pub unreadable: Option<String>,
    /// The position and the format of a key that generated producers encode differently.
    pub noncanonical: Option<(String, Format)>,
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

impl TopicSample {
    pub(super) fn side(&self, side: Side) -> &SideSample {
        match side {
            Side::Key => &self.keys,
            Side::Value => &self.values,
        }
    }
}

impl KeyPlacement {
    pub(super) fn warning(&self) -> Option<String> {
        let cause = if self.contradicts_crc32 {
            "partitions were added, or a producer has another partitioner"
        } else {
            "the keys match CRC32, which librdkafka uses without `partitioner=murmur2_random`"
        };
        (self.misplaced > 0).then(|| {
            format!(
                "generated producers use murmur2, which gives {} of {} sampled keys another partition: {cause}; if \
                 ordering, compaction or joins matter, move the records and all producers to a new topic with \
                 murmur2 before a generated service writes them",
                self.misplaced, self.sampled
            )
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

    /// Whether it has nothing but nulls.
    pub(super) fn is_empty(&self) -> bool {
        self.writers.is_empty() && self.unframed.is_none() && self.unreadable.is_none()
    }
}
