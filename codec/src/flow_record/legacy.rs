//! What the manual procedures of release 0.2.0 leave in offsets. A migration needs none of it.
//!
//! `apply` marks the offsets of an allowed edit whose conflict ACLs hide from the service. A source
//! without offsets gets a placeholder, whose metadata is only the mark, and which otherwise counts as a missing offset.
//! Every remedy commits offsets without the mark.
//!
//! A path that `offsets reset` has started stays among the [repeating links](FlowRecord::repeating_links) of its store.
//! Only the time of its commits distinguishes it from a path that returns with outdated offsets.

use super::{Conflict, Continuation, FlowRecord, GroupInput, History, Link};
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
        let start = flow.start_command(topic);
        match self {
            Self::Loss => format!("{}. If the edit was reverted, {start}", flow.pending().remedy()),
            Self::Repeat | Self::Unrecorded => start,
        }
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

impl History {
    /// The offsets without [placeholders](Refusal::is_placeholder).
    pub fn committed(&self) -> impl Iterator<Item = &(String, String)> {
        self.offsets.iter().filter(|(_, metadata)| !Refusal::is_placeholder(metadata))
    }
}

impl FlowRecord {
    /// The sources to [mark](Refusal), so that a service that reads only its own changelogs refuses these conflicts too.
    pub fn marks(&self, conflicts: &[Conflict], history: &History) -> Vec<(String, Refusal)> {
        if conflicts.is_empty() {
            return Vec::new();
        }
        let records =
            self.changelogs_on_cluster().filter_map(|name| Some((name.clone(), history.records.get(&name)?.clone())));
        let own = History {
            offsets: history.offsets.clone(),
            records: records.collect(),
            now: history.now,
            ..History::default()
        };
        let Continuation { conflicts: mut seen, suspected, .. } = self.continue_from(&own);
        seen.extend(suspected);
        let earlier = self.predecessor(history).unwrap_or_default();
        let mut marks = Vec::new();
        for conflict in conflicts.iter().filter(|conflict| !seen.contains(conflict)) {
            let applies = |topic: &&String| match conflict {
                Conflict::Repeated(repeat) => repeat.topic == **topic,
                Conflict::Unrecorded(it) => it.link.input == **topic && !self.has_run(&it.link, &earlier, history),
                _ => true,
            };
            let topics = self.sources.iter().filter(applies).filter(|topic| !self.has_chosen_offsets(topic, history));
            marks.extend(topics.map(|topic| (topic.clone(), conflict.kind())));
        }
        marks
    }

    /// The first source whose offsets `apply` has marked.
    pub(super) fn refusal(&self, history: &History) -> Option<Conflict> {
        history.offsets.iter().find_map(|(name, metadata)| {
            let refusal = Refusal::of(metadata)?;
            let topic = self.sources.iter().find(|topic| self.is_named(name, topic))?.clone();
            Some(Conflict::Refused { topic, refusal })
        })
    }

    /// Whether a link of this flow has committed an offset since `reader` last recorded it as new.
    pub(super) fn has_committed_since(&self, reader: &Self, link: &Link, history: &History) -> bool {
        let offsets = self.metadata_in(&link.input, history).into_iter().map(OffsetMetadata::parse);
        let committed = offsets.filter_map(|metadata| metadata.time).max().unwrap_or(0);
        reader.repeating_links.iter().any(|(known, since)| link.is_in([known]) && *since <= committed)
    }
}
