//! The records that hold input offsets in a changelog. A value is a version byte followed by Avro data.
//!
//! A stateful task writes such a record to each of its changelogs, under [`STORE_KEY`]. A stateless task, which feeds
//! the stateful tasks, has no changelog. It writes to the processor's first changelog, under a key that names its input
//! partition. Every task also announces its first committed offset in partition 0 of all changelogs but those of its
//! stores, under that key with a suffix. That commit also lists the [partitions that have been read](ReadPartitions).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use topology_codec::offset_metadata::hash;
use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::changelog_ids::ChangelogIds;
use crate::client::producer::{Broadcast, BroadcastContent};
use crate::engine::transactions::ProcessedOffset;
use crate::librdkafka::{NO_TOPIC_ID, TopicId};
use crate::streams::state::store::IncompatibleState;

/// The key of a store's checkpoint, and the key prefix of other checkpoints. No string key starts with these bytes.
pub(crate) const STORE_KEY: &[u8] = b"\xff\xfftopology-offsets";
const ANNOUNCEMENT_SUFFIX: &str = "/first";
/// Precedes the value of an announcement, so that earlier releases skip it instead of resuming at its offset.
const ANNOUNCEMENT_TAG: u8 = 0;
const VERSION: u8 = 1;
/// The key of [`ReadPartitions`]. The number is the format version.
pub(super) const READ_KEY: &[u8] = b"\xff\xfftopology-offsets-read1";

/// Whether a changelog key is that of an offset checkpoint.
#[inline]
pub(crate) fn is_reserved(key: &[u8]) -> bool {
    key.starts_with(STORE_KEY)
}

/// The checkpoint of a store that has gained this many keys, or lost them; `None` if it has no count.
pub(crate) fn with_added_keys(checkpoint: &[u8], added: i64) -> Option<Vec<u8>> {
    let OffsetCheckpoint { store, inputs, flow } = OffsetCheckpoint::read(checkpoint).ok()?;
    Some(flow.checkpoint(Some(StoreSummary { keys: Some(store?.keys? + added), ..store? }), &inputs))
}

/// Whether the key of a checkpoint is that of an [announcement](FlowSummary::announcement).
pub(super) fn is_announcement(key: &[u8]) -> bool {
    key.ends_with(ANNOUNCEMENT_SUFFIX.as_bytes())
}

/// The value of a checkpoint record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OffsetCheckpoint {
    /// `None` for a stateless task.
    pub(super) store: Option<StoreSummary>,
    pub(super) inputs: Vec<InputOffset>,
    pub(super) flow: FlowSummary,
}

/// Describes a store at its checkpoint, so that a restore can detect lost changelog records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StoreSummary {
    pub(super) log: LogIdentity,
    /// The number of keys in the store; `None` if the writer did not count them.
    pub(super) keys: Option<i64>,
}

/// The topic id and log start offset of a changelog partition. Compaction changes neither.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogIdentity {
    pub(crate) topic: Option<TopicId>,
    pub(crate) start: i64,
}

/// The position of the state in an input partition: the offset after the last record that was applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct InputOffset {
    pub(super) topic: String,
    pub(super) id: Option<TopicId>,
    pub(super) partition: i32,
    pub(super) offset: i64,
}

/// The changelogs and inputs of the flow that wrote a checkpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct FlowSummary {
    pub(super) changelogs: ChangelogIds,
    /// Hashes of the names of its input topics.
    inputs: Vec<i32>,
}

/// The input partitions in which the group had an offset when an instance started, by topic. The value has a line for
/// each topic, with its name and the partition numbers.
#[derive(Debug, Default)]
pub(super) struct ReadPartitions(BTreeMap<String, BTreeSet<i32>>);

impl ReadPartitions {
    pub(super) fn insert(&mut self, topic: &str, partition: i32) {
        self.0.entry(topic.to_owned()).or_default().insert(partition);
    }

    pub(super) fn contains(&self, (topic, partition): (&str, i32)) -> bool {
        self.0.get(topic).is_some_and(|partitions| partitions.contains(&partition))
    }

    /// Adds the partitions in a record value.
    pub(super) fn add_value(&mut self, value: &[u8]) {
        for (topic, numbers) in String::from_utf8_lossy(value).lines().filter_map(|line| line.split_once(' ')) {
            numbers.split(' ').filter_map(|number| number.parse().ok()).for_each(|number| self.insert(topic, number));
        }
    }

    pub(super) fn record(&self, changelog: &'static str) -> Broadcast {
        let mut value = String::new();
        for (topic, partitions) in &self.0 {
            value.push_str(topic);
            for partition in partitions {
                write!(value, " {partition}").ok();
            }
            value.push('\n');
        }
        let content = BroadcastContent::Keyed { key: READ_KEY.to_vec(), value: value.into_bytes() };
        // All tasks share this sender, so a transaction writes the record once.
        Broadcast { topic: changelog, partitions: 0..1, sender: (hash(READ_KEY), -1), content }
    }
}

impl OffsetCheckpoint {
    pub(super) fn read(bytes: &[u8]) -> Result<Self, IncompatibleState> {
        let bytes = bytes.strip_prefix(&[ANNOUNCEMENT_TAG]).unwrap_or(bytes);
        let mut cursor = Cursor::new(bytes.strip_prefix(&[VERSION]).ok_or(IncompatibleState)?);
        let read = |cursor: &mut Cursor<'_>| -> Result<Self, DecodeError> {
            let (store, inputs) = Decode::decode(cursor)?;
            let (changelogs, topics) = Decode::decode(cursor)?;
            Ok(Self { store, inputs, flow: FlowSummary { changelogs, inputs: topics } })
        };
        let checkpoint = read(&mut cursor).map_err(|_| IncompatibleState)?;
        cursor.finish().map(|()| checkpoint).map_err(|_| IncompatibleState)
    }
}

impl InputOffset {
    pub(super) fn of(end: &ProcessedOffset) -> Self {
        Self {
            topic: end.topic.to_owned(),
            id: end.topic_id,
            partition: end.partition_state.partition(),
            offset: end.end,
        }
    }
}

impl FlowSummary {
    pub(super) fn new(changelogs: ChangelogIds, inputs: &[&str]) -> Self {
        Self { changelogs, inputs: inputs.iter().map(|topic| hash(topic.as_bytes()).cast_signed()).collect() }
    }

    pub(super) fn reads(&self, topic: &str) -> bool {
        self.inputs.contains(&hash(topic.as_bytes()).cast_signed())
    }

    /// Whether the flow has exactly these changelogs and inputs.
    pub(super) fn has_topics(&self, changelogs: &[&str], inputs: &[&str]) -> bool {
        self.changelogs.are_among(changelogs)
            && changelogs.iter().all(|name| self.changelogs.contains(name))
            && self.inputs.len() == inputs.len()
            && inputs.iter().all(|topic| self.reads(topic))
    }

    /// Encodes the value of a checkpoint record.
    pub(super) fn checkpoint(&self, store: Option<StoreSummary>, inputs: &Vec<InputOffset>) -> Vec<u8> {
        let mut out = Vec::with_capacity(256);
        out.push(VERSION);
        store.encode(&mut out);
        inputs.encode(&mut out);
        self.changelogs.encode(&mut out);
        self.inputs.encode(&mut out);
        out
    }

    /// The checkpoint record of one input partition. `partitions` is the partition count of `changelog`.
    pub(super) fn input_record(&self, input: InputOffset, (changelog, partitions): (&'static str, i32)) -> Broadcast {
        // Recovery searches both the input's partition number and 0, so the changelog can gain partitions later.
        let target = if input.partition < partitions { input.partition } else { 0 };
        self.keyed_by_input(input, "", (changelog, target))
    }

    /// The record of the first offset that an assignment commits. Later commits do not update it.
    pub(super) fn announcement(&self, input: InputOffset, changelog: &'static str) -> Broadcast {
        let mut record = self.keyed_by_input(input, ANNOUNCEMENT_SUFFIX, (changelog, 0));
        if let BroadcastContent::Keyed { value, .. } = &mut record.content {
            value.insert(0, ANNOUNCEMENT_TAG);
        }
        record
    }

    fn keyed_by_input(&self, input: InputOffset, suffix: &str, (changelog, target): (&'static str, i32)) -> Broadcast {
        let key = [STORE_KEY, format!("/{}/{}{suffix}", input.topic, input.partition).as_bytes()].concat();
        let sender = (hash(&key), input.partition);
        let content = BroadcastContent::Keyed { key, value: self.checkpoint(None, &vec![input]) };
        Broadcast { topic: changelog, partitions: target..target + 1, sender, content }
    }
}

pub(super) fn store_record(changelog: &'static str, partition: i32, value: Vec<u8>) -> Broadcast {
    let content = BroadcastContent::Keyed { key: STORE_KEY.to_vec(), value };
    Broadcast { topic: changelog, partitions: partition..partition + 1, sender: (0, partition), content }
}

/// The [flow record](topology_codec::flow_record) of a changelog.
pub(super) fn flow_record(changelog: &'static str, value: &[u8]) -> Broadcast {
    let content = BroadcastContent::Keyed { key: topology_codec::flow_record::KEY.to_vec(), value: value.to_vec() };
    // All tasks share this sender, so a transaction writes the record once.
    Broadcast { topic: changelog, partitions: 0..1, sender: (0, -1), content }
}

/// Whether two ids are known to belong to different topics.
pub(super) fn differ(one: Option<TopicId>, other: Option<TopicId>) -> bool {
    let known = |id: Option<TopicId>| id.filter(|id| *id != NO_TOPIC_ID);
    known(one).zip(known(other)).is_some_and(|(one, other)| one != other)
}

impl Encode for StoreSummary {
    fn encode(&self, out: &mut Vec<u8>) {
        ((self.log.topic, self.log.start), self.keys).encode(out);
    }
}

impl Decode for StoreSummary {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let ((topic, start), keys) = Decode::decode(cursor)?;
        Ok(Self { log: LogIdentity { topic, start }, keys })
    }
}

impl Encode for InputOffset {
    fn encode(&self, out: &mut Vec<u8>) {
        self.topic.encode(out);
        (self.id, (self.partition, self.offset)).encode(out);
    }
}

impl Decode for InputOffset {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (topic, (id, (partition, offset))) = Decode::decode(cursor)?;
        Ok(Self { topic, id, partition, offset })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_of_the_read_partitions_stays_readable() {
        let (stored, mut partitions) = (b"a 0 12\nb 1\n", ReadPartitions::default());
        partitions.add_value(stored);
        assert!(partitions.contains(("a", 12)) && !partitions.contains(("b", 0)));
        assert!(matches!(partitions.record("log").content, BroadcastContent::Keyed { value, .. } if value == stored));
        assert_eq!(OffsetCheckpoint::read(stored), Err(IncompatibleState));
    }

    #[test]
    fn format_1_stays_readable() {
        let bytes = [1, 2, 2, 2, 4, 6, 2, 8, 2, 2, b't', 2, 10, 12, 14, 16, 0, 0, 2, 18, 0];
        let store = Some(StoreSummary { log: LogIdentity { topic: Some((1, 2)), start: 3 }, keys: Some(4) });
        let inputs = vec![InputOffset { topic: "t".to_owned(), id: Some((5, 6)), partition: 7, offset: 8 }];
        let flow = FlowSummary { changelogs: ChangelogIds::default(), inputs: vec![9] };
        assert_eq!(flow.checkpoint(store, &inputs), bytes);
        assert_eq!(OffsetCheckpoint::read(&bytes), Ok(OffsetCheckpoint { store, inputs, flow }));
        assert_eq!(OffsetCheckpoint::read(&[&[0], &bytes[..]].concat()), OffsetCheckpoint::read(&bytes));
        assert_eq!(OffsetCheckpoint::read(&[&[2], &bytes[1..]].concat()), Err(IncompatibleState));
    }
}
