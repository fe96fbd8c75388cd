//! Tracks retired changelogs: those of stores that were removed from a processor.
//!
//! Once a flow has committed an offset without a store, the changelog of that store misses records. Every later commit
//! repeats the changelog's id, so that a stage that returns under the same name, for example in a rollback, does not
//! continue with stale state. A recreated changelog has another id, and a replay removes the ids of the changelogs that
//! it has rebuilt. If the ids are lost, the service detects stale state from the checkpoints in the changelog.

use super::hash;
use super::parts::OffsetMetadata;

/// The id of a changelog in the metadata: the [`hash`] of its name in the upper half, and the hash of its topic id in
/// the lower half.
pub fn changelog_id(name: &str, topic_id: [u8; 16]) -> u64 {
    u64::from(hash(name.as_bytes())) << 32 | u64::from(hash(&topic_id))
}

/// The ids of changelogs whose state does not reflect the committed offsets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RetiredChangelogs(pub(super) Vec<u64>);

impl RetiredChangelogs {
    /// Parses the retired changelogs from offset metadata.
    pub fn of(metadata: &str) -> Self {
        OffsetMetadata::parse(metadata).retired
    }

    /// Adds the changelogs in `metadata` that are not among `own`, the changelogs of the flow that continues from that
    /// offset.
    pub fn add<'o>(&mut self, metadata: &str, own: impl IntoIterator<Item = &'o str>) {
        let own: Vec<u64> = own.into_iter().map(|name| hash(name.as_bytes()).into()).collect();
        let metadata = OffsetMetadata::parse(metadata);
        for &id in metadata.changelog_ids().iter().chain(&metadata.retired.0) {
            // Before Kafka 2.8, topics have no ids, so a recreated changelog would look like the retired one.
            let has_topic_id = id & 0xffff_ffff != u64::from(hash(&[0; 16]));
            if has_topic_id && !own.contains(&(id >> 32)) && !self.0.contains(&id) {
                self.0.push(id);
            }
        }
    }

    /// Appends the ids to the other parts of the metadata.
    pub fn to_metadata(&self, other_parts: &str) -> String {
        OffsetMetadata { retired: self.clone(), ..OffsetMetadata::parse(other_parts) }.encode()
    }

    /// Whether the metadata lists only retired changelogs and sinks, which means that a stateless processor committed it.
    pub fn is_only_part(metadata: &str) -> bool {
        let metadata = OffsetMetadata::parse(metadata);
        let has_state =
            !metadata.address.is_empty() || !metadata.changelog_ids().is_empty() || metadata.pending.is_some();
        !has_state && metadata.topic.is_none() && (!metadata.retired.0.is_empty() || metadata.sinks.is_some())
    }

    /// Whether the changelog with this [id](changelog_id) is retired.
    pub fn contains(&self, id: u64) -> bool {
        self.0.contains(&id)
    }

    /// Why a flow cannot use a retired changelog.
    pub fn reason(changelog: &str) -> String {
        format!("changelog `{changelog}` lacks the records that were processed while the flow did not have its stage")
    }

    #[cfg(feature = "admin")]
    pub(crate) fn remove(&mut self, id: u64) {
        self.0.retain(|other| *other != id);
    }

    /// Keeps the first ids, and returns whether there were more.
    pub(super) fn truncate(&mut self, count: usize) -> bool {
        let had_more = self.0.len() > count;
        self.0.truncate(count);
        had_more
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::offset_metadata::{CHANGELOGS_LABEL, PendingResults};

    const TOPIC_ID: [u8; 16] = [7; 16];

    fn listing(changelogs: &[(&str, [u8; 16])]) -> String {
        let ids: Vec<_> = changelogs.iter().map(|(name, id)| format!("{:016x}", changelog_id(name, *id))).collect();
        format!("host -{CHANGELOGS_LABEL}{} pending2=", ids.concat())
    }

    fn committed_after(metadata: &str, own: &[&str], other_parts: &str) -> String {
        let mut retired = RetiredChangelogs::default();
        retired.add(metadata, own.iter().copied());
        retired.to_metadata(other_parts)
    }

    #[test]
    fn format_1_tracks_a_retired_changelog_across_later_flows() {
        let (both, one) = (listing(&[("a", TOPIC_ID), ("b", TOPIC_ID)]), listing(&[("b", TOPIC_ID)]));
        assert_eq!(committed_after(&both, &["a", "b"], &both), both);
        let without_a = committed_after(&both, &["b"], &one);
        assert_eq!(without_a, format!("{one} retired1=e40c292c{:08x}", hash(&TOPIC_ID)));
        let stateless = committed_after(&committed_after(&without_a, &[], ""), &[], "");
        assert!(RetiredChangelogs::is_only_part(&stateless) && !RetiredChangelogs::is_only_part(&without_a));
        let is_outdated = |name, id| RetiredChangelogs::of(&stateless).contains(changelog_id(name, id));
        assert!(is_outdated("a", TOPIC_ID) && is_outdated("b", TOPIC_ID));
        assert!(!is_outdated("a", [8; 16]) && !is_outdated("c", TOPIC_ID));
        assert_eq!(committed_after(&stateless, &["a", "b"], &both), both);
        let flow = PendingResults { inputs: ["orders".to_owned()].into(), ..PendingResults::default() };
        assert_eq!(flow.stranded("orders", &stateless), None);
    }

    #[test]
    fn a_stateless_flow_retires_every_changelog_of_a_large_one() {
        let names: Vec<String> = (0..200).map(|number| format!("stage-{number}")).collect();
        let changelogs: Vec<_> = names.iter().map(|name| (name.as_str(), TOPIC_ID)).collect();
        let metadata = committed_after(&listing(&changelogs), &[], "");
        let retired = RetiredChangelogs::of(&metadata);
        assert!(metadata.len() < 4096 && names.iter().all(|name| retired.contains(changelog_id(name, TOPIC_ID))));
    }

    #[test]
    fn a_changelog_without_a_topic_id_is_not_retired() {
        assert_eq!(committed_after(&listing(&[("a", [0; 16])]), &[], ""), "");
    }
}
