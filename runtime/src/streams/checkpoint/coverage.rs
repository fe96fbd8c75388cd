//! Finds the partitions whose position is lost with the group's offsets, because they have no checkpoint.
//!
//! State of a release without checkpoints gets them one task at a time, so a checkpoint of one partition proves nothing
//! about the others. The first commit therefore lists all partitions that have an offset. Before it, a partition that
//! was read only by that release looks like one that has never been read, unless its task has state and no other offset.

use std::collections::{BTreeMap, BTreeSet};

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::Offset;

use super::format::{InputOffset, OffsetCheckpoint, ReadPartitions, differ};
use super::probe::Probe;
use super::recovery::Recovery;
use crate::engine::group::checkpointer::GroupOffset;

impl Recovery {
    /// Prepares the list of the partitions that have been read, which the first commit of each task writes.
    pub(super) fn note_read_partitions(&self, offsets: &[GroupOffset]) {
        let mut partitions = ReadPartitions::default();
        offsets.iter().filter(|own| own.offset > Some(0)).for_each(|own| partitions.insert(&own.topic, own.partition));
        self.read_partitions.set(partitions).ok();
    }

    /// The new sources without offsets, if the state has lost an input and has no flow record. They may have copies of
    /// the records of that input, now or later. Blocks.
    pub(super) fn replacing_sources(&self, offsets: &[GroupOffset]) -> KafkaResult<Vec<&'static str>> {
        let (inputs, internal) = (&self.layout.inputs, &self.layout.internal);
        let has_offsets = |topic: &str| offsets.iter().any(|own| own.topic == topic && own.offset.is_some());
        let mut sources = inputs.clone();
        sources.retain(|topic| !internal.contains(topic) && !has_offsets(topic));
        if sources.is_empty() || self.layout.flow_check.is_none() || self.last_changelogs().is_some() {
            return Ok(Vec::new());
        }
        let checkpoints = self.read(|_| true)?.checkpoints();
        let mut read = checkpoints.iter().flat_map(|checkpoint| &checkpoint.inputs);
        let has_lost_input = read.any(|input| input.offset > 0 && !inputs.contains(&input.topic.as_str()));
        sources.retain(|topic| has_lost_input && !checkpoints.iter().any(|checkpoint| checkpoint.flow.reads(topic)));
        Ok(sources)
    }

    /// The partitions that have records but neither an offset nor a checkpoint, if they were read or the group has lost
    /// offsets. Blocks.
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
        let (listed, with_state) = {
            let scan = self.scan();
            (scan.read_partitions(), scan.with_state.clone())
        };
        let of_stores = || offsets.iter().filter(|own| !self.is_stateless(&own.topic));
        let has_offset = |number: i32| of_stores().any(|own| own.partition == number && own.offset.is_some());
        let is_known_as_read = |tp: &(&str, i32)| {
            listed.contains(*tp) || (checkpoints.is_empty() && with_state.contains(&tp.1) && !has_offset(tp.1))
        };
        let missing = by_partition.iter().filter(|(_, own)| own.offset.is_none()).map(|(tp, _)| *tp);
        let mut unknown: Vec<(&str, i32)> =
            missing.filter(|tp| !covered.contains(tp) && (was_read(tp.0) || is_known_as_read(tp))).collect();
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
            unknown.retain(is_known_as_read);
        }
        // A topic that was created after a checkpoint has been read only with checkpoints.
        unknown.retain(|(topic, _)| !inputs().any(|input| input.topic == *topic && is_deleted(input)));
        let (starts, ends) =
            (self.probe.offsets(&unknown, Offset::Beginning)?, self.probe.offsets(&unknown, Offset::End)?);
        let with_records = unknown.iter().zip(starts.iter().zip(&ends)).filter(|(_, (start, end))| start < end);
        Ok(with_records.map(|((topic, partition), _)| format!("{topic}[{partition}]")).collect())
    }
}

/// Names the partitions that state without any checkpoint reads from their beginning.
pub(super) fn warn_of_missing_offsets(offsets: &[GroupOffset], service: &str) {
    let missing = offsets.iter().filter(|own| own.offset.is_none());
    let missing: Vec<String> = missing.map(|own| format!("{}[{}]", own.topic, own.partition)).collect();
    if !missing.is_empty() {
        tracing::warn!(
            "adopting state without checkpoints, and reading {} from the beginning, because the group has no offset \
             there. If such an offset was deleted, records are applied twice: rebuild the state of `{service}`",
            missing.join(" ")
        );
    }
}
