//! Writes and reads the [ids of the sources](topology_codec::source_ids) whose records the state includes.

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::Offset;
use topology_codec::offset_metadata::hash;
use topology_codec::source_ids;

use super::recovery::Recovery;
use super::scan::Scan;
use crate::client::producer::{Broadcast, BroadcastContent};
use crate::librdkafka::{NO_TOPIC_ID, TopicId};

/// A changelog's record of a source that has another id now.
#[derive(Debug)]
pub(crate) struct RecreatedSource {
    pub(crate) topic: &'static str,
    pub(crate) changelog: &'static str,
    pub(super) key: Vec<u8>,
}

impl Recovery {
    /// The records of the sources that were recreated after the state had read them. Blocks.
    pub(crate) fn recreated_sources(&self) -> KafkaResult<Vec<RecreatedSource>> {
        let inputs = &self.layout.inputs;
        let (ids, mut partitions) = (self.probe.ids(inputs)?, self.probe.partitions(&self.layout.changelogs)?);
        partitions.retain(|(_, partition)| *partition == 0);
        let (ends, mut scan) = (self.probe.offsets(&partitions, Offset::End)?, Scan::default());
        scan.read(partitions.into_iter().zip(ends).collect(), &self.config, &self.shutdown)?;
        let recreated = scan.reserved_keys().filter_map(|(changelog, key)| {
            let (name, read) = source_ids::parse_key(key)?;
            let (topic, id) = inputs.iter().zip(&ids).find(|(topic, _)| **topic == name)?;
            (number(*id)? != read).then(|| RecreatedSource { topic, changelog, key: key.to_vec() })
        });
        Ok(recreated.collect())
    }

    /// The record that an input was read under this id. `None` unless it is a source whose records a replay would read.
    pub(super) fn source_record(&self, topic: &str, id: Option<TopicId>, changelog: &'static str) -> Option<Broadcast> {
        if self.layout.repair.is_aggregate || self.layout.internal.contains(&topic) {
            return None;
        }
        let (key, value) = (source_ids::key(topic, number(id?)?), source_ids::VALUE.to_vec());
        // All partitions of the source share this sender, so a transaction writes the record once.
        let sender = (hash(topic.as_bytes()), -1);
        Some(Broadcast { topic: changelog, partitions: 0..1, sender, content: BroadcastContent::Keyed { key, value } })
    }
}

/// `None` if the cluster has no topic ids.
fn number(id @ (most, least): TopicId) -> Option<u128> {
    (id != NO_TOPIC_ID).then(|| u128::from(most.cast_unsigned()) << 64 | u128::from(least.cast_unsigned()))
}
