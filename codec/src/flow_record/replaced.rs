//! Marks the offsets of a path whose records have since been read over another path.
//!
//! A rollback would continue from those offsets and repeat the records. No changelog shows whether the other path has
//! run, and ACLs can hide changelogs. So the command that sets the first offsets of a new path marks those of the old one,
//! which its processor can always read.

use std::fmt;

use super::{FlowRecord, refusal};
use crate::offset_metadata::CHANGELOGS_LABEL;

/// Precedes the topic and the group of the new path, at the end of the metadata. The number is the format version.
const LABEL: &str = " replaced1=";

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
        let (topic, group) = metadata.split_once(LABEL)?.1.split_once(' ')?;
        Some(Self { group: group.to_owned(), topic: topic.to_owned() })
    }

    /// Marks metadata as replaced by this input. Metadata that no flow has committed stays as it is.
    pub fn mark(&self, metadata: &str) -> String {
        if metadata.contains(CHANGELOGS_LABEL) {
            format!("{}{LABEL}{} {}", Self::unmark(metadata), self.topic, self.group)
        } else {
            metadata.to_owned()
        }
    }

    /// The metadata without this mark or a [refusal](super::Refusal).
    pub fn unmark(metadata: &str) -> String {
        let parts = metadata.split_once(LABEL).or_else(|| metadata.split_once(refusal::LABEL));
        parts.map_or(metadata, |(other_parts, _)| other_parts).to_owned()
    }
}

impl Replaced {
    pub(super) fn remedy(&self, flow: &FlowRecord) -> String {
        format!(
            "pause the producers until the flow that reads `{}` and those upstream have no lag, stop that flow, and {}. `--to +0` keeps \
             the offsets, which is right only if that flow has not written these records",
            self.successor.topic,
            flow.skip_command(&self.topic)
        )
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
