//! The checkpoints in changelogs that were copied from another cluster, and the records that replace them.
//!
//! Only checkpoints contain offsets, so an adoption rewrites no row of any store.

use std::collections::BTreeMap;

use super::format::{OffsetCheckpoint, STORE_KEY, is_reserved};
use super::placement::StateTopics;
use super::recovery::Layout;
use super::rewrite::CheckpointRecord;
use crate::engine::RawRecord;
use crate::streams::state::store::IncompatibleState;
use crate::streams::watermark::checkpoint::{self as watermark, Checkpoint};

/// The last checkpoints of all changelog partitions.
#[derive(Debug, Default)]
pub(crate) struct CopiedCheckpoints {
    /// By changelog, partition and key, each with its timestamp.
    offsets: BTreeMap<(&'static str, i32, Vec<u8>), (OffsetCheckpoint, i64)>,
    watermarks: BTreeMap<(&'static str, i32), Option<Checkpoint>>,
}

impl CopiedCheckpoints {
    /// Applies the next record of a changelog partition.
    pub(crate) fn observe(&mut self, changelog: &'static str, raw: &RawRecord<'_>) -> Result<(), IncompatibleState> {
        let key = raw.key.unwrap_or_default();
        if key == watermark::KEY {
            self.watermarks.insert((changelog, raw.partition), raw.value.map(Checkpoint::read).transpose()?);
        } else if is_reserved(key) && matches!(key.get(STORE_KEY.len()), None | Some(b'/')) {
            let place = (changelog, raw.partition, key.to_vec());
            match raw.value.map(OffsetCheckpoint::read).transpose()? {
                Some(checkpoint) => self.offsets.insert(place, (checkpoint, raw.timestamp.unwrap_or_default())),
                None => self.offsets.remove(&place),
            };
        }
        Ok(())
    }

    /// A changelog without checkpoints. The first commit of a flow writes one to each.
    pub(crate) fn missing_changelog(&self, layout: &Layout) -> Option<&'static str> {
        layout.changelogs.iter().copied().find(|name| !self.offsets.keys().any(|(changelog, ..)| changelog == name))
    }

    /// Whether the flow of the last commit had the changelogs and inputs of `layout`.
    pub(crate) fn are_of_flow(&self, layout: &Layout) -> bool {
        let last = self.offsets.values().max_by_key(|(_, time)| *time);
        last.is_some_and(|(checkpoint, _)| checkpoint.flow.has_topics(&layout.changelogs, &layout.inputs))
    }

    /// The wall-clock time of the last commit.
    pub(crate) fn last_commit(&self) -> i64 {
        self.offsets.values().map(|(_, time)| *time).max().unwrap_or_default()
    }

    /// The offset that the state had reached in an input partition of the other cluster.
    pub(crate) fn offset(&self, topic: &str, partition: i32) -> Option<i64> {
        let inputs = self.offsets.values().flat_map(|(checkpoint, _)| &checkpoint.inputs);
        inputs.filter(|input| input.topic == topic && input.partition == partition).map(|input| input.offset).max()
    }

    /// Describes two stores of one task whose copies end at different commits.
    pub(crate) fn disagreement(&self, topics: &StateTopics) -> Option<String> {
        let names = topics.changelog_names();
        self.offsets.keys().filter(|(name, _, key)| names.contains(name) && key == STORE_KEY).find_map(|place| {
            let &(one, partition, _) = place;
            let inputs = |name| self.offsets.get(&(name, partition, STORE_KEY.to_vec())).map(|(own, _)| &own.inputs);
            let other = names.iter().copied().find(|other| inputs(*other) != inputs(one))?;
            Some(format!("partition {partition} of `{one}` and of `{other}` were copied up to different commits"))
        })
    }

    /// All records to write. `records` has the new checkpoints for the input `offsets`.
    pub(crate) fn replace_with(
        mut self,
        mut records: Vec<CheckpointRecord>,
        offsets: &[(&str, i32, i64)],
    ) -> Vec<CheckpointRecord> {
        for record in &mut records {
            let old = self.offsets.remove(&(record.changelog, record.partition, record.key.clone()));
            // The old summary names another topic id, so the first restore verifies that the copy has every key.
            if let Some(summary) = old.and_then(|(old, _)| old.store).filter(|summary| summary.keys.is_some())
                && let Some(Ok(new)) = record.value.as_deref().map(OffsetCheckpoint::read)
            {
                record.value = Some(new.flow.checkpoint(Some(summary), &new.inputs));
            }
        }
        for (changelog, partition, key) in self.offsets.into_keys() {
            records.push(CheckpointRecord { changelog, partition, key, value: None });
        }
        for ((changelog, partition), checkpoint) in self.watermarks {
            let offset = |topic: &str| offsets.iter().find(|own| own.0 == topic && own.1 == partition).map(|own| own.2);
            let value = checkpoint.map(|checkpoint| checkpoint.on_other_cluster(offset).to_bytes());
            records.push(CheckpointRecord { changelog, partition, key: watermark::KEY.to_vec(), value });
        }
        records
    }
}
