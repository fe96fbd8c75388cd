//! Marks the offsets of a flow whose conflict is recorded only in changelogs that its service may not read.
//!
//! `apply` reads those changelogs. If the manifest allows the conflict, `apply` leaves this mark in the group's own
//! offsets, and every remedy commits offsets without it. A source without offsets gets a placeholder, whose metadata is
//! only the mark. Everything but the refusal treats a placeholder as a missing offset.

use super::{FlowRecord, GroupInput};
use crate::offset_metadata::parts::{Mark, OffsetMetadata};

/// The kind of conflict that a mark stands for. The remedy of each kind also clears the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Refusal {
    /// The flow would lose results.
    Loss,
    /// It would repeat records.
    Repeat,
    /// It has an [unrecorded](super::Unrecorded) path.
    Unrecorded,
}

impl Refusal {
    /// The mark in this metadata, if it has one.
    pub fn of(metadata: &str) -> Option<Self> {
        let Mark::Refused(refusal) = OffsetMetadata::parse(metadata).mark? else { return None };
        Some(refusal)
    }

    /// Whether the offset with this metadata exists only to hold a mark.
    pub fn is_placeholder(metadata: &str) -> bool {
        Self::of(metadata).is_some() && GroupInput::unmark(metadata).is_empty()
    }

    /// The metadata of a placeholder.
    pub fn placeholder(self) -> String {
        OffsetMetadata { mark: Some(Mark::Refused(self)), ..OffsetMetadata::default() }.encode()
    }

    /// Marks the metadata of an existing offset, unless a tool has chosen that offset or it is refused anyway.
    pub fn mark(self, metadata: &str) -> String {
        if metadata.is_empty() || GroupInput::successor_in(metadata).is_some() {
            return metadata.to_owned();
        }
        OffsetMetadata { mark: Some(Mark::Refused(self)), ..OffsetMetadata::parse(metadata) }.encode()
    }

    pub(super) fn remedy(self, flow: &FlowRecord, topic: &str) -> String {
        let reset = format!("`topology offsets reset {} --topic {topic} --to POINT`", flow.service);
        let remedy = match self {
            Self::Loss => flow.pending().remedy(),
            Self::Repeat => {
                format!(
                    "pause the producers until the old flows have no lag, stop them, and {}",
                    flow.skip_command(topic)
                )
            }
            Self::Unrecorded => "deploy the stateful processors downstream first".to_owned(),
        };
        format!(
            "{remedy}. If `topology plan` reports only this mark, remove it with {reset}, where `+0` keeps existing offsets \
             and starts a new source at its first record"
        )
    }

    pub(crate) fn from_word(word: &str) -> Self {
        [Self::Repeat, Self::Unrecorded].into_iter().find(|kind| kind.word() == word).unwrap_or(Self::Loss)
    }

    /// The stored word, which must never change.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Loss => "loss",
            Self::Repeat => "repeat",
            Self::Unrecorded => "unrecorded",
        }
    }
}
