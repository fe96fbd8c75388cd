//! The part of the offset metadata that records the id of the offset's topic.
//!
//! Brokers delete the offsets of a deleted topic, but accept a late commit for a new topic of the same name. That
//! offset would skip records of the new topic, so it is treated as missing.
//!
//! Tools copy metadata when they move an offset, rename a topic or mirror a group to another cluster. So the id is
//! stored with a hash of the cluster id, the topic name and the offset, and is ignored unless that hash still matches.

use std::sync::OnceLock;
use std::time::Duration;

use rdkafka::client::{Client, ClientContext};
use topology_codec::internal::offset_metadata::{CommittedTopic, OffsetMetadata};
use topology_codec::offset_metadata::hash;

use crate::librdkafka::TopicId;

/// The client has the cluster id from its first metadata response, so it normally does not wait.
const CLUSTER_ID_TIMEOUT: Duration = Duration::from_secs(1);

/// Writes and reads the topic ids in the offset metadata of one cluster.
#[derive(Debug, Default)]
pub(crate) struct TopicIdPart {
    cluster_id: OnceLock<String>,
}

/// The hash of the topic id that was committed with an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TopicIdHash(u32);

impl TopicIdPart {
    /// Fetches the cluster id, unless it is known. Until then, no topic id is written or read. Blocks.
    pub(crate) fn identify_cluster<C: ClientContext>(&self, client: &Client<C>) {
        if self.cluster_id.get().is_none()
            && let Some(id) = client.fetch_cluster_id(CLUSTER_ID_TIMEOUT)
        {
            self.cluster_id.set(id).ok();
        }
    }

    /// Adds the topic id. An aggregate's metadata stays unchanged, because clients read all
    /// of it as an address; its checkpoints have the id.
    pub(super) fn insert(
        &self,
        mut metadata: OffsetMetadata,
        (topic, offset): (&str, i64),
        id: Option<TopicId>,
    ) -> OffsetMetadata {
        if let Some((TopicIdHash(id), scope)) = id.map(TopicIdHash::of).zip(self.scope(topic, offset))
            && (metadata.address.is_empty() || metadata.has_parts())
        {
            metadata.topic = Some(CommittedTopic::Id { id, scope });
        }
        metadata
    }

    /// Splits metadata into its other parts and the topic id, if one was committed with this very offset.
    pub(crate) fn extract(&self, metadata: &str, (topic, offset): (&str, i64)) -> (String, Option<TopicIdHash>) {
        let mut others = OffsetMetadata::parse(metadata);
        let id = match others.topic.take() {
            Some(CommittedTopic::Id { id, scope }) if Some(scope) == self.scope(topic, offset) => Some(TopicIdHash(id)),
            Some(_) => None,
            None => return (metadata.to_owned(), None),
        };
        let is_empty = others == OffsetMetadata { changelogs: Some(Vec::new()), ..OffsetMetadata::default() };
        (if is_empty { String::new() } else { others.encode() }, id)
    }

    fn scope(&self, topic: &str, offset: i64) -> Option<u32> {
        Some(hash(format!("{} {topic} {offset}", self.cluster_id.get()?).as_bytes()))
    }
}

impl TopicIdHash {
    pub(crate) fn of((most, least): TopicId) -> Self {
        Self(hash([most.to_be_bytes(), least.to_be_bytes()].as_flattened()))
    }
}

/// Marks metadata that has no topic id with [`CommittedTopic::Unknown`].
pub(crate) fn mark_unknown(metadata: &str) -> String {
    OffsetMetadata { topic: Some(CommittedTopic::Unknown), ..OffsetMetadata::parse(metadata) }.encode()
}

pub(crate) fn is_marked_unknown(metadata: &str) -> bool {
    OffsetMetadata::parse(metadata).topic == Some(CommittedTopic::Unknown)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: TopicId = (1, 2);
    const STATEFUL: &str = "host - changelogs1=e40c292c462054ec pending2=sums:a final window,...";

    fn cluster(id: &str) -> TopicIdPart {
        TopicIdPart { cluster_id: OnceLock::from(id.to_owned()) }
    }

    #[test]
    fn format_1_follows_the_changelog_ids_and_leaves_the_other_parts_intact() {
        let part = cluster("east");
        let written = |metadata: &str| part.insert(OffsetMetadata::parse(metadata), ("orders", 30), Some(ID)).encode();
        assert_eq!(written(""), " changelogs1= topic1=462054ec:a718b694");
        assert!(written(STATEFUL).contains("462054ec topic1=462054ec:a718b694 pending2="));
        for metadata in ["", STATEFUL, " changelogs1= retired1=0123456789abcdef"] {
            let expected = (metadata.to_owned(), Some(TopicIdHash::of(ID)));
            assert_eq!(part.extract(&written(metadata), ("orders", 30)), expected);
        }
        assert_eq!(written("host 10.0.0.2:80"), "host 10.0.0.2:80");
    }

    #[test]
    fn an_id_that_a_tool_has_copied_is_ignored() {
        let metadata = cluster("east").insert(OffsetMetadata::parse(STATEFUL), ("orders", 30), Some(ID)).encode();
        for (name, position) in [("west", ("orders", 30)), ("east", ("orders-2", 30)), ("east", ("orders", 7))] {
            assert_eq!(cluster(name).extract(&metadata, position), (STATEFUL.to_owned(), None));
        }
    }

    #[test]
    fn the_mark_of_an_unknown_id_takes_the_place_of_the_id() {
        assert_eq!(mark_unknown(""), " changelogs1= topic1=unknown");
        for metadata in ["", STATEFUL] {
            assert_eq!(cluster("east").extract(&mark_unknown(metadata), ("orders", 30)), (metadata.to_owned(), None));
        }
    }

    #[test]
    fn other_metadata_has_no_id() {
        for metadata in ["", STATEFUL, " topic1=", " topic1=é:é", " topic1=462054ec:"] {
            assert_eq!(TopicIdPart::default().extract(metadata, ("orders", 30)).1, None);
        }
    }
}
