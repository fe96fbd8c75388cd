//! The items of release 0.2.0 that work on the string of the metadata. New code uses [`OffsetMetadata`].

use super::parts::OffsetMetadata;
use super::{PendingResults, format};

/// Precedes the ids of the changelogs. Each has 16 hexadecimal digits, of which the first 8 are the
/// [`hash`](super::hash) of its name.
pub const CHANGELOGS_LABEL: &str = format::CHANGELOGS;
/// Replaces the id of the offset's topic if the offset may belong to a deleted topic of the same name.
pub const UNKNOWN_TOPIC_ID: &str = " topic1=unknown";

impl PendingResults {
    /// Appends the list of pending results to the changelog ids. The list is omitted if it is unknown, and truncated if
    /// it is too long.
    pub fn to_metadata(&self, changelog_ids: &str) -> String {
        OffsetMetadata { pending: self.to_list(), ..OffsetMetadata::parse(changelog_ids) }.encode()
    }
}

/// The [holders](PendingResults::holders) that metadata lists.
pub fn holders_in(metadata: &str) -> impl Iterator<Item = (&str, &str)> {
    format::labelled_values(metadata)
        .filter(|(label, _)| [format::PENDING_1, format::PENDING_2].contains(label))
        .flat_map(|(_, list)| format::holders(list))
}

/// Whether metadata has the list of pending results, which releases up to 0.2.0-beta do not write.
pub fn lists_pending_results(metadata: &str) -> bool {
    OffsetMetadata::parse(metadata).pending.is_some()
}

/// The [changelog ids](super::changelog_id) that follow a label.
pub fn ids_after<'m>(label: &str, metadata: &'m str) -> impl Iterator<Item = u64> + use<'m> {
    format::ids(metadata.split_once(label).and_then(|(_, rest)| rest.split(' ').next()).unwrap_or_default())
}
