//! Summarises the sampled records of a topic. No key or value is retained.

use std::collections::BTreeMap;

use crate::ir::Side;

/// What the sampled records of a topic show.
#[derive(Clone, Debug, Default)]
pub struct TopicSample {
    /// Their keys.
    pub keys: SideSample,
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

impl SideSample {
    /// Whether it has nothing but nulls.
    pub(super) fn is_empty(&self) -> bool {
        self.writers.is_empty() && self.unframed.is_none() && self.unreadable.is_none()
    }
}
