//! The parts of the metadata of a committed offset, and which of them give way when it is too long.

use std::collections::BTreeSet;

use super::skips::SkipRequests;
use super::{MAX_CHANGELOG_IDS, RetiredChangelogs, hash};
use crate::flow_record::{GroupInput, Refusal};

/// So many retired changelogs take precedence over pending results. The service detects further ones from checkpoints.
const MIN_RETIRED_IDS: usize = 16;

/// The metadata of one committed offset. The fields have their stored order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OffsetMetadata {
    /// The address of the instance that has the state, or the string of another application.
    pub address: String,
    /// The [id](super::changelog_id) of each changelog of the flow.
    pub changelogs: Option<Vec<u64>>,
    /// Whether the state of the partition's task has a checkpoint that releases before 0.2.0 refuse. The partition may
    /// then get packs and partial aggregates.
    pub reads_packs: bool,
    /// The records that an operator has asked to skip.
    pub skips: SkipRequests,
    /// The topic that the offset was committed for.
    pub topic: Option<CommittedTopic>,
    /// The inputs of a stateful processor that has several. The assignment of its group may name only one of them.
    pub inputs: Option<Vec<u32>>,
    /// The parts of a later release, with their labels.
    pub unknown: String,
    /// The sinks of a stateful processor, for a `plan` that may not read its changelogs.
    pub stateful_sinks: Option<Vec<u32>>,
    /// The stages that hold back results. Releases up to 0.2.0-beta do not list them.
    pub pending: Option<HolderList>,
    /// The changelogs of removed stores.
    pub retired: RetiredChangelogs,
    /// The sinks of a stateless processor, which has no changelog for a [flow record](crate::flow_record).
    pub sinks: Option<Vec<u32>>,
    /// Those that the topic of the offset reaches, unless it reaches all.
    pub reached: Option<Vec<u32>>,
    /// When a stateless processor upstream of a store has committed the offset, in milliseconds since the Unix epoch.
    pub time: Option<i64>,
    /// Why no flow may continue from the offset.
    pub mark: Option<Mark>,
}

/// Distinguishes a topic from a deleted one of the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommittedTopic {
    /// The topic is known.
    Id {
        /// The hash of the topic id.
        id: u32,
        /// The hash of the cluster id, the topic name and the offset, which no longer matches in a copy.
        scope: u32,
    },
    /// The offset may belong to a deleted topic. The service refuses it until a tool has set it again.
    Unknown,
}

/// The stored form of [`PendingResults::holders`](super::PendingResults::holders).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HolderList {
    pub(super) holders: Vec<(String, String)>,
    pub(super) is_truncated: bool,
    /// Format 1 does not list output rows, and describes some stages only by their kind. In format 2, a description
    /// starts with that kind.
    pub(super) is_format_1: bool,
}

/// A note of a command that stops a flow at startup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mark {
    /// This input has continued the path.
    Replaced(GroupInput),
    /// `apply` has found a conflict.
    Refused(Refusal),
}

impl OffsetMetadata {
    /// Whether it has the list of changelogs, which ends the address. Most other parts need that list, even if it is
    /// empty. The metadata of an aggregate or of another application has none.
    pub fn has_parts(&self) -> bool {
        self.changelogs.is_some()
            || self.reads_packs
            || self.topic.is_some()
            || !self.retired.0.is_empty()
            || self.sinks.is_some()
    }

    /// The ids of the changelogs with which the offset was committed.
    pub fn changelog_ids(&self) -> &[u64] {
        self.changelogs.as_deref().unwrap_or_default()
    }

    /// Whether the topic is one of the [`inputs`](Self::inputs).
    pub fn lists_input(&self, topic: &str) -> bool {
        self.inputs.as_ref().is_some_and(|inputs| inputs.contains(&hash(topic.as_bytes())))
    }

    /// Pairs of an output topic and a stage that holds back results for it.
    pub fn holders(&self) -> impl Iterator<Item = (&str, &str)> {
        self.pending.iter().flat_map(|list| &list.holders).map(|(topic, holder)| (topic.as_str(), holder.as_str()))
    }

    #[cfg(feature = "dynamic")]
    pub(crate) fn retain_holders(&mut self, mut is_kept: impl FnMut(&str, &str) -> bool) {
        self.pending.iter_mut().for_each(|list| list.holders.retain(|(topic, holder)| is_kept(topic, holder)));
    }

    /// Records which of the [`sinks`](Self::sinks) the topic of the offset reaches.
    pub fn set_reached(&mut self, reached: &BTreeSet<String>) {
        self.reached = self.sinks.as_ref().filter(|all| all.len() > reached.len()).map(|_| name_hashes(reached));
    }

    /// Drops the least important information, because the string is `excess` bytes too long. Returns `false` if only
    /// essential parts are left.
    pub(super) fn shrink(&mut self, excess: usize) -> bool {
        self.stateful_sinks.take().is_some()
            || self.reached.take().is_some()
            || self.retired.truncate(MAX_CHANGELOG_IDS)
            || self.sinks.take().is_some()
            || self.retired.truncate(MIN_RETIRED_IDS)
            || self.inputs.take().is_some()
            || self.pending.as_mut().is_some_and(|list| list.shrink(excess))
    }
}

impl HolderList {
    fn shrink(&mut self, mut excess: usize) -> bool {
        let had_holders = !self.holders.is_empty();
        while excess > 0
            && let Some((topic, holder)) = self.holders.pop()
        {
            excess = excess.saturating_sub(topic.len() + holder.len() + ":,".len());
            self.is_truncated = true;
        }
        had_holders
    }
}

/// The form in which the metadata lists declared topics.
pub fn name_hashes(topics: &BTreeSet<String>) -> Vec<u32> {
    topics.iter().map(|topic| hash(topic.as_bytes())).collect()
}
