//! Splits one old partition of a sub-topology's changelogs.
//!
//! All records of a moving key are copied as they are read, even superseded ones, so no state is held in memory.
//! Copies and tombstones keep the original timestamps, because a restore derives the stream time from them.

use std::collections::HashSet;
use std::hash::{BuildHasher as _, RandomState};

use topology_codec::admin::RepartitionRequest;
use topology_codec::internal::escape_like_connect;
use topology_codec::state_identity;
use topology_codec::state_schema::SCHEMA_KEY;

use super::{Growth, not_moved};
use crate::admin::driver::{Driver, Phase, ProcessError, blocking, error};
use crate::admin::reader::MergingReader;
use crate::admin::writer::{StateRecord, StateWriter};
use crate::engine::RawRecord;
use crate::schema::topic::Partitioner;
use crate::service::ServiceError;
use crate::streams::checkpoint::placement::{self, Placement};
use crate::streams::query::json::Kind;
use crate::streams::state::key::KeyLayout;
use crate::streams::state::store::RESERVED_PREFIX;
use crate::streams::watermark::checkpoint::{self, Checkpoint};

pub(super) struct Split<'g> {
    pub(super) growth: &'g Growth,
    pub(super) partition: i32,
    pub(super) placement: Placement,
    /// `None` in a dry run.
    pub(super) writer: Option<&'g StateWriter>,
}

/// The content of a changelog partition, as far as it has been read. Keys are stored as hashes.
#[derive(Default)]
struct Content {
    moved: HashSet<u64>,
    /// The live keys that do not belong here even by the old count. Keys that an earlier split moved have tombstones.
    misplaced: HashSet<u64>,
    checkpoint: Option<Checkpoint>,
    hasher: RandomState,
}

impl Split<'_> {
    /// Moves the keys that belong in the added partitions. `entries` counts the moved keys of each changelog.
    pub(super) async fn copy(
        &self,
        driver: &Driver<RepartitionRequest>,
        entries: &mut [u64],
    ) -> Result<(), ServiceError> {
        for (&(topic, layout), entries) in self.growth.topics.changelogs.iter().zip(entries) {
            let unsupported = || error(format!("the store of `{topic}` cannot be moved"), "run `topology generate`");
            let (layout, mut content) = (layout.ok_or_else(unsupported)?, Content::default());
            let mut reader = blocking(|| MergingReader::open_unread(&driver.config, &[(topic, self.partition)], &[]))?;
            let copy = |_, raw: &RawRecord<'_>| {
                self.copy_record((topic, layout), raw, &mut content).map_err(ProcessError::Fatal)
            };
            driver.read(&mut reader, Phase::Comparing, copy).await?;
            if !content.misplaced.is_empty() {
                return Err(self.other_partitioner(topic, content.misplaced.len()));
            }
            if let Some(checkpoint) = content.checkpoint.map(|checkpoint| checkpoint.for_added_partition().to_bytes()) {
                self.added()
                    .try_for_each(|added| self.write((topic, added), checkpoint::KEY, Some(&checkpoint), None))?;
            }
            *entries += content.moved.len() as u64;
        }
        self.record(self.placement.moved_to(self.growth.count))
    }

    /// Records the new count, and leaves all state where it is.
    pub(super) fn accept(&self) -> Result<(), ServiceError> {
        self.record(Placement { count: self.growth.count, original: None })
    }

    fn copy_record(
        &self,
        (topic, layout): (&'static str, KeyLayout),
        raw: &RawRecord<'_>,
        content: &mut Content,
    ) -> Result<(), ServiceError> {
        let key = raw.key.unwrap_or_default();
        if key == checkpoint::KEY {
            content.checkpoint = raw.value.and_then(|value| Checkpoint::read(value).ok());
        } else if key.starts_with(SCHEMA_KEY) || key == state_identity::KEY {
            self.added().try_for_each(|added| self.write((topic, added), key, raw.value, raw.timestamp))?;
        }
        let target = layout.record_key(key).and_then(|record_key| self.target(layout, record_key));
        let Some(target) = target.filter(|target| *target != self.partition) else { return Ok(()) };
        let is_moved = target % self.placement.count == self.partition;
        if is_moved {
            self.write((topic, target), key, raw.value, raw.timestamp)?;
            raw.value.map_or(Ok(()), |_| self.write((topic, self.partition), key, None, raw.timestamp))?;
        }
        if !key.starts_with(RESERVED_PREFIX) {
            let (keys, hash) =
                (if is_moved { &mut content.moved } else { &mut content.misplaced }, content.hasher.hash_one(key));
            _ = if raw.value.is_some() { keys.insert(hash) } else { keys.remove(&hash) };
        }
        Ok(())
    }

    /// The new partition of a state-store key. A key with a schema is hashed as producers write it.
    fn target(&self, layout: KeyLayout, key: &[u8]) -> Option<i32> {
        let partitioner = self.growth.inputs.first().map_or(Partitioner::Murmur2, |input| input.partitioner);
        let Kind::Event = layout.kind else { return Some(partitioner.partition_of(key, self.growth.count)) };
        let (schema, body) = key.split_first()?;
        if !layout.is_framed {
            let mut plain = body.to_vec();
            escape_like_connect(&mut plain, 0);
            return Some(partitioner.partition_of(&plain, self.growth.count));
        }
        let input = self.growth.inputs.iter().find(|input| !input.key.registered().is_empty())?;
        let framed = input.key.framed(usize::from(*schema), body);
        Some(input.partitioning.partition_among(&framed, self.growth.count))
    }

    /// The partitions that take over keys from this one.
    fn added(&self) -> impl Iterator<Item = i32> {
        (self.partition + 1..self.growth.count).filter(|other| other % self.placement.count == self.partition)
    }

    fn record(&self, placement: Placement) -> Result<(), ServiceError> {
        let value = placement.to_bytes();
        self.added().chain([self.partition]).try_for_each(|partition| {
            let mut changelogs = self.growth.topics.changelogs.iter();
            changelogs.try_for_each(|(topic, _)| self.write((topic, partition), placement::KEY, Some(&value), None))
        })
    }

    fn write(
        &self,
        (topic, partition): (&'static str, i32),
        key: &[u8],
        value: Option<&[u8]>,
        timestamp: Option<i64>,
    ) -> Result<(), ServiceError> {
        let record = StateRecord { topic, partition: Some(partition), key, value, timestamp };
        self.writer.map_or(Ok(()), |writer| writer.write(record)).map_err(not_moved)
    }

    fn other_partitioner(&self, topic: &str, entries: usize) -> ServiceError {
        let (partition, input) = (self.partition, self.growth.topics.inputs[0]);
        error(
            format!(
                "{entries} entries in partition {partition} of `{topic}` are not where murmur2 places their keys, so their new \
                 partitions are unknown"
            ),
            &format!(
                "a producer of `{input}` uses another partitioner, or another id of the key schema. If it keeps existing keys in their \
                 partitions, pass `--no-move`. Otherwise add a stage `key_by: key` after that source, and rebuild the state with \
                 `topology replay`"
            ),
        )
    }
}
