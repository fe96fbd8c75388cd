//! The ids of a processor's changelogs, in a form that is short enough for the metadata of a committed offset.
//!
//! An empty changelog either belongs to a new stage or was recreated. Only its earlier topic id, recorded outside the
//! changelog, distinguishes the two cases.

use topology_codec::internal::offset_metadata::OffsetMetadata;
use topology_codec::offset_metadata::{MAX_CHANGELOG_IDS, PendingResults, RetiredChangelogs, changelog_id, hash};
use topology_codec::{Cursor, Decode, DecodeError, Encode};

use crate::librdkafka::TopicId;

/// The [`changelog_id`] of each changelog.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChangelogIds(Vec<u64>);

impl ChangelogIds {
    pub(super) fn of(changelogs: impl Iterator<Item = (&'static str, TopicId)>) -> Self {
        let entry = |(name, (most, least)): (&str, TopicId)| {
            changelog_id(name, (i128::from(most) << 64 | i128::from(least.cast_unsigned())).to_be_bytes())
        };
        Self(changelogs.map(entry).collect())
    }

    pub(super) fn in_metadata(metadata: &str) -> Self {
        Self(OffsetMetadata::parse(metadata).changelogs.unwrap_or_default())
    }

    /// The offset metadata that describes a flow with these changelogs.
    pub(super) fn to_metadata(&self, pending: &PendingResults) -> OffsetMetadata {
        OffsetMetadata { changelogs: Some(self.0.clone()), pending: pending.to_list(), ..OffsetMetadata::default() }
    }

    /// The changelog ids in the metadata of an offset; `None` if the list is missing or may be truncated. An empty
    /// list counts as missing, because `offsets reset` and `processors reset` write one too.
    pub(super) fn listed_in(metadata: &str) -> Option<Self> {
        Some(Self::in_metadata(metadata)).filter(|ids| (1..MAX_CHANGELOG_IDS).contains(&ids.0.len()))
    }

    pub(super) fn contains(&self, changelog: &str) -> bool {
        self.entry(changelog).is_some()
    }

    /// Whether every changelog in the list has one of these names.
    pub(super) fn are_among(&self, names: &[&str]) -> bool {
        self.0.iter().all(|entry| names.iter().any(|name| self.entry(name) == Some(*entry)))
    }

    /// Whether every changelog in the list is also in `later`, and was not recreated.
    pub(super) fn remain_in(&self, later: &Self) -> bool {
        self.0.iter().all(|entry| later.0.iter().any(|other| is_same_topic(*entry, *other)))
    }

    /// Whether both lists have `changelog`, with the same topic id.
    pub(super) fn agree_on(&self, other: &Self, changelog: &str) -> bool {
        self.entry(changelog).is_some_and(|entry| other.entry(changelog) == Some(entry))
    }

    /// Whether the topic id of `changelog` differs in `later`.
    pub(super) fn is_recreated_in(&self, later: &Self, changelog: &str) -> bool {
        self.entry(changelog).zip(later.entry(changelog)).is_some_and(|(before, after)| !is_same_topic(before, after))
    }

    /// Whether the metadata of an offset lists `changelog`, with its current topic id, as retired.
    pub(super) fn is_retired(&self, changelog: &str, metadata: &str) -> bool {
        self.entry(changelog).is_some_and(|id| RetiredChangelogs::of(metadata).contains(id))
    }

    pub(super) fn entry(&self, changelog: &str) -> Option<u64> {
        let name = u64::from(hash(changelog.as_bytes()));
        self.0.iter().copied().find(|entry| entry >> 32 == name)
    }
}

/// Whether two entries have the same name and no conflicting ids. An upgrade of the cluster gives ids to existing topics.
fn is_same_topic(one: u64, other: u64) -> bool {
    let is_unknown = |entry: u64| entry & 0xffff_ffff == u64::from(hash(&[0; 16]));
    one == other || (one >> 32 == other >> 32 && (is_unknown(one) || is_unknown(other)))
}

impl Encode for ChangelogIds {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl Decode for ChangelogIds {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Decode::decode(cursor).map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_distinguishes_a_recreated_changelog_from_a_new_one() {
        let before = ChangelogIds::of([("a", (1, 2))].into_iter());
        let pending = PendingResults { is_unknown: true, ..PendingResults::default() };
        let metadata = format!("host 10.0.0.2:80{}", before.to_metadata(&pending).encode());
        assert_eq!(metadata, "host 10.0.0.2:80 changelogs1=e40c292c462054ec");
        assert_eq!(ChangelogIds::in_metadata(&metadata), before);
        assert_eq!(ChangelogIds::in_metadata("host -"), ChangelogIds::default());
        let later = ChangelogIds::of([("a", (1, 3)), ("b", (1, 4))].into_iter());
        assert!(before.is_recreated_in(&later, "a") && !before.is_recreated_in(&later, "b"));
        assert!(!before.is_recreated_in(&before, "a"));
    }

    #[test]
    fn a_changelog_that_gains_or_loses_its_id_was_not_recreated() {
        let unknown = ChangelogIds::of([("a", (0, 0))].into_iter());
        let known = ChangelogIds::of([("a", (1, 2))].into_iter());
        assert!(!unknown.is_recreated_in(&known, "a") && !known.is_recreated_in(&unknown, "a"));
        assert!(unknown.remain_in(&known) && known.remain_in(&unknown));
        assert!(!unknown.remain_in(&ChangelogIds::of([("b", (1, 2))].into_iter())));
    }

    #[test]
    fn an_offset_that_a_tool_has_moved_describes_no_flow() {
        assert_eq!(ChangelogIds::listed_in(" changelogs1= retired1=0123456789abcdef"), None);
        assert!(ChangelogIds::listed_in("host - changelogs1=e40c292c462054ec retired1=0123456789abcdef").is_some());
    }
}
