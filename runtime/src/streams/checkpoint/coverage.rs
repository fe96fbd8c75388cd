//! Finds the partitions whose position is lost with the group's offsets, because they have no checkpoint.
//!
//! State of a release without checkpoints gets them one task at a time, so a checkpoint of one partition proves nothing
//! about the others. A partition that was read only by that release looks like one that has never been read.

use std::collections::{BTreeMap, BTreeSet};

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::Offset;

use super::format::{InputOffset, OffsetCheckpoint, differ};
use super::probe::Probe;
use super::recovery::Recovery;
use crate::engine::group::checkpointer::GroupOffset;

impl Recovery {
    /// The partitions that have records but neither an offset nor a checkpoint, if the group has lost offsets. Blocks.
    pub(super) fn uncovered(
        &self,
        checkpoints: &[OffsetCheckpoint],
        offsets: &[GroupOffset],
    ) -> KafkaResult<Vec<String>> {
        if self.uncovered_with(checkpoints, offsets)?.is_empty() {
            return Ok(Vec::new());
        }
        // An offset only seems lost if another instance has committed it, with its checkpoint, during the scan.
        self.uncovered_with(checkpoints, &Probe::stable(&self.config)?.committed(&self.layout.inputs)?)
    }

    fn uncovered_with(&self, checkpoints: &[OffsetCheckpoint], offsets: &[GroupOffset]) -> KafkaResult<Vec<String>> {
        let inputs = || checkpoints.iter().flat_map(|checkpoint| &checkpoint.inputs);
        let covered: BTreeSet<_> = inputs().map(|input| (input.topic.as_str(), input.partition)).collect();
        let by_partition: BTreeMap<_, _> =
            offsets.iter().map(|own| ((own.topic.as_str(), own.partition), own)).collect();
        let was_read = |topic| checkpoints.iter().any(|one| one.flow.reads(topic)) && !self.is_new_source(topic);
        let missing = by_partition.iter().filter(|(_, own)| own.offset.is_none()).map(|(tp, _)| *tp);
        let mut unknown: Vec<(&str, i32)> = missing.filter(|tp| !covered.contains(tp) && was_read(tp.0)).collect();
        if unknown.is_empty() {
            return Ok(Vec::new());
        }
        let topics = &self.layout.inputs;
        let ids: BTreeMap<&str, _> = topics.iter().copied().zip(self.probe.ids(topics)?).collect();
        let is_deleted = |input: &InputOffset| differ(input.id, ids.get(input.topic.as_str()).copied());
        // The lost offset of an empty partition is never committed again, so it counts only until another one is.
        let has_own_offset = offsets.iter().any(GroupOffset::has_checkpoint);
        // An offset that a tool has set may replace a lost one, unless its topic still has one of the processor's own.
        let intact: BTreeSet<_> = offsets.iter().filter(|own| own.has_checkpoint()).map(|own| &own.topic).collect();
        let is_lost = |input: &InputOffset| {
            let own = by_partition.get(&(input.topic.as_str(), input.partition));
            own.is_some_and(|own| own.offset.is_none() || !intact.contains(&own.topic))
                && (input.offset > 0 || !has_own_offset)
        };
        if !inputs().any(|input| is_lost(input) && !is_deleted(input)) {
            return Ok(Vec::new());
        }
        // A topic that was created after a checkpoint has been read only with checkpoints.
        unknown.retain(|(topic, _)| !inputs().any(|input| input.topic == *topic && is_deleted(input)));
        let (starts, ends) =
            (self.probe.offsets(&unknown, Offset::Beginning)?, self.probe.offsets(&unknown, Offset::End)?);
        let with_records = unknown.iter().zip(starts.iter().zip(&ends)).filter(|(_, (start, end))| start < end);
        Ok(with_records.map(|((topic, partition), _)| format!("{topic}[{partition}]")).collect())
    }
}
