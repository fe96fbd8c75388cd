//! Decides what happens to the store of a stage that was removed, and has returned under the same name.

use super::emptying::is_independent;
use crate::internal::reported::{UPSTREAM, steps};
use crate::offset_metadata::RetiredChangelogs;
use crate::offset_metadata::parts::OffsetMetadata;
use crate::state_identity::{IncompatibleEdit, StateIdentity};

/// What a migration does to a store whose changelog is retired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Returning {
    /// It is a table whose topic was not read in between, so it catches up by itself.
    Kept,
    /// It is derived, or starts empty.
    Discarded,
    /// It has missed records, and results would be wrong if it started empty.
    Refused,
}

impl Returning {
    /// `offsets` has the topic and the metadata of the group's offsets. `None` unless one retires the changelog `id`.
    pub fn of(own: &StateIdentity, id: u64, offsets: &[(String, String)]) -> Option<Self> {
        offsets.iter().find(|(_, metadata)| RetiredChangelogs::of(metadata).contains(id))?;
        let table = own.dependencies.get("topic").filter(|_| steps(own, UPSTREAM).is_none());
        let is_current = table.is_some_and(|table| {
            // An identity has topic names without the prefix of the environment.
            let mut read =
                offsets.iter().filter(|(topic, _)| table.digests.iter().any(|name| topic.ends_with(name.as_str())));
            read.all(|(_, metadata)| OffsetMetadata::parse(metadata).changelog_ids().contains(&id))
        });
        Some(match (is_current, is_independent(own)) {
            (true, _) => Self::Kept,
            (false, true) => Self::Discarded,
            (false, false) => Self::Refused,
        })
    }

    /// What a [`Kept`](Self::Kept) table may have missed.
    pub fn missed_deletions(own: &StateIdentity) -> String {
        format!(
            "it reads its topic from where it was removed, and keeps deleted rows if that was longer ago than the \
             topic's `delete.retention.ms`; `--backfill {}` reads the whole topic",
            own.stage
        )
    }

    /// The error for [`Refused`](Self::Refused).
    pub fn refusal(own: &StateIdentity, changelog: &str) -> IncompatibleEdit {
        IncompatibleEdit { stage: own.stage.clone(), reason: RetiredChangelogs::reason(changelog) }
    }

    /// The metadata of an offset once the changelog `id` reflects it. A flow without that store retires it again.
    pub fn reinstate(metadata: &str, id: u64) -> String {
        let mut parts = OffsetMetadata::parse(metadata);
        parts.retired.remove(id);
        if parts.sinks.is_some() {
            // A stateless flow has held nothing back.
            parts.pending.get_or_insert_default();
        }
        let describes_flow = parts.sinks.is_some() || !parts.changelog_ids().is_empty();
        if describes_flow && !parts.changelog_ids().contains(&id) {
            parts.changelogs.get_or_insert_default().push(id);
        }
        parts.encode()
    }
}
