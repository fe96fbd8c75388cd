//! Marks the offsets of a path whose records have since been read over another path.
//!
//! A rollback would continue from those offsets and repeat the records. No changelog shows whether the other path has
//! run, and ACLs can hide changelogs. So the command that sets the first offsets of a new path marks those of the old one,
//! which its processor can always read.

use std::fmt;

use crate::offset_metadata::parts::{Mark, OffsetMetadata};

/// A topic as a group reads it, with the names of the manifest.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupInput {
    /// The consumer group.
    pub group: String,
    /// The topic.
    pub topic: String,
}

/// An input whose offsets are marked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replaced {
    pub(super) topic: String,
    pub(super) successor: GroupInput,
}

impl GroupInput {
    /// The input that has replaced the offset with this metadata, if one has.
    pub fn successor_in(metadata: &str) -> Option<Self> {
        let Mark::Replaced(successor) = OffsetMetadata::parse(metadata).mark? else { return None };
        Some(successor)
    }

    /// Marks metadata as replaced by this input. Metadata that no flow has committed stays as it is.
    pub fn mark(&self, metadata: &str) -> String {
        let parts = OffsetMetadata::parse(metadata);
        if parts.has_parts() {
            OffsetMetadata { mark: Some(Mark::Replaced(self.clone())), ..parts }.encode()
        } else {
            metadata.to_owned()
        }
    }

    /// The metadata without this mark or a [refusal](super::Refusal).
    pub fn unmark(metadata: &str) -> String {
        let mut parts = OffsetMetadata::parse(metadata);
        if parts.mark.take().is_some() { parts.encode() } else { metadata.to_owned() }
    }
}

impl fmt::Display for Replaced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topic, successor: GroupInput { group, topic: other } } = self;
        write!(
            f,
            "its offsets in `{topic}` are outdated, because group `{group}` has continued its path from topic `{other}`"
        )
    }
}
