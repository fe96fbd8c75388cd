//! Creates the checkpoints that mark state as complete after `topology replay` or `topology aggregates rebuild`.
//!
//! These checkpoints record the current topic ids and log start offsets, so a service that stopped because of a
//! truncated or recreated changelog can start again. All methods block.

use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::Offset;

use super::changelog_ids::ChangelogIds;
use super::format::{
    FlowSummary, InputOffset, LogIdentity, OffsetCheckpoint, STORE_KEY, StoreSummary, flow_record, store_record,
};
use super::recovery::Recovery;
use super::recreated_sources::RecreatedSource;
use super::scan::Scan;
use super::task::loss;
use crate::client::producer::{Broadcast, BroadcastContent};

/// How many offsets at the end of a changelog partition are searched for its checkpoint first.
const TAIL_LENGTH: i64 = 10_000;

/// The current topic ids and log start offsets of a processor's changelogs.
#[derive(Debug)]
pub(crate) struct Rewrite<'r> {
    recovery: &'r Recovery,
    flow: FlowSummary,
    logs: Vec<((&'static str, i32), LogIdentity)>,
}

#[derive(Debug)]
pub(crate) struct CheckpointRecord {
    pub(crate) changelog: &'static str,
    pub(crate) partition: i32,
    pub(crate) key: Vec<u8>,
    /// `None` for a tombstone.
    pub(crate) value: Option<Vec<u8>>,
}

/// A changelog partition, and the number of keys in its checkpoint.
type MovedLog = ((&'static str, i32), Option<i64>);

impl<'r> Rewrite<'r> {
    pub(crate) fn new(recovery: &'r Recovery) -> KafkaResult<Self> {
        let Recovery { layout, probe, .. } = recovery;
        let flow = FlowSummary::new(recovery.changelog_ids()?, &layout.inputs);
        let mut logs = Vec::new();
        for (changelog, id) in layout.changelogs.iter().zip(probe.ids(&layout.changelogs)?) {
            let partitions = probe.partitions(&[changelog])?;
            let starts = probe.offsets(&partitions, Offset::Beginning)?.into_iter();
            logs.extend(partitions.into_iter().zip(starts.map(|start| LogIdentity { topic: Some(id), start })));
        }
        Ok(Self { recovery, flow, logs })
    }

    /// Whether the service would stop without new checkpoints, even if its state is correct.
    pub(crate) fn is_needed(&self) -> KafkaResult<bool> {
        if self.recovery.verify(&self.flow.changelogs)?.is_err() {
            return Ok(true);
        }
        Ok(!self.moved_logs()?.is_empty())
    }

    /// Whether the group's offsets show that a changelog was recreated, although the flow needs its state.
    pub(crate) fn has_recreated_changelog(&self) -> KafkaResult<bool> {
        let offsets = self.recovery.probe.committed(&self.recovery.layout.inputs)?;
        let mut flows = offsets.iter().map(|offset| ChangelogIds::in_metadata(&offset.metadata));
        Ok(flows.any(|before| self.recovery.lost_changelog((&before, &self.flow.changelogs), &offsets).is_some()))
    }

    /// The changelog partitions whose topic id or log start offset is not that of their checkpoint.
    pub(crate) fn moved_logs(&self) -> KafkaResult<Vec<MovedLog>> {
        let summaries = self.store_checkpoints()?.into_iter().map(|checkpoint| checkpoint?.store);
        let moved = self.logs.iter().zip(summaries).filter(|((tp, log), summary)| loss(*summary, *log, tp.1).is_some());
        Ok(moved.map(|((tp, _), summary)| (*tp, summary.and_then(|summary| summary.keys))).collect())
    }

    /// The checkpoint records for state that reflects its inputs up to `offsets`, and no deleted topic of a `recreated`
    /// source. The state then belongs to this cluster.
    pub(crate) fn at(
        &self,
        offsets: &[(&str, i32, i64)],
        recreated: &[RecreatedSource],
    ) -> KafkaResult<Vec<CheckpointRecord>> {
        let Recovery { layout, probe, .. } = self.recovery;
        let (ids, first) = (probe.ids(&layout.inputs)?, layout.changelogs[0]);
        let partitions =
            self.logs.iter().filter(|((topic, _), _)| *topic == first).map(|((_, last), _)| last + 1).max();
        let inputs = offsets.iter().flat_map(|&(topic, partition, offset)| {
            let id = layout.inputs.iter().position(|input| *input == topic).map(|position| ids[position]);
            let input = InputOffset { topic: topic.to_owned(), id, partition, offset };
            // A stateless task also announces in the first changelog, where an earlier flow's record must not remain.
            let others = layout.changelogs.iter().copied().skip(usize::from(!self.recovery.is_stateless(topic)));
            let mut records: Vec<_> =
                others.map(|changelog| self.flow.announcement(input.clone(), changelog)).collect();
            records.push(self.flow.input_record(input, (first, partitions.unwrap_or_default())));
            records
        });
        let stores = self.logs.iter().map(|(tp, log)| self.store_record(*tp, *log, &Vec::new()));
        let flows = layout.changelogs.iter().filter_map(|topic| Some(flow_record(topic, self.recovery.flow_record()?)));
        let is_read = |topic: &str| offsets.iter().any(|(own, _, offset)| *own == topic && *offset > 0);
        let sources = layout.inputs.iter().zip(&ids).filter(|(topic, _)| is_read(topic)).flat_map(|(topic, id)| {
            layout.changelogs.iter().filter_map(|changelog| self.recovery.source_record(topic, Some(*id), changelog))
        });
        let tombstones = recreated.iter().map(|RecreatedSource { changelog, key, .. }| CheckpointRecord {
            changelog,
            partition: 0,
            key: key.clone(),
            value: None,
        });
        let records = stores.chain(inputs).chain(sources).chain(flows).filter_map(CheckpointRecord::of);
        Ok(tombstones.chain(self.recovery.move_to_this_cluster()?).chain(records).collect())
    }

    /// Checkpoint records that retain the input offsets of the existing checkpoints, if there are any.
    pub(crate) fn in_place(&self) -> KafkaResult<Vec<CheckpointRecord>> {
        let stores = self.logs.iter().zip(self.store_checkpoints()?).map(|((tp, log), checkpoint)| {
            let inputs = checkpoint.map(|checkpoint| checkpoint.inputs);
            self.store_record(*tp, *log, &inputs.unwrap_or_default())
        });
        Ok(stores.filter_map(CheckpointRecord::of).collect())
    }

    /// The offset metadata to commit together with the checkpoint records.
    pub(crate) fn metadata(&self) -> KafkaResult<String> {
        let Recovery { layout, probe, .. } = self.recovery;
        let mut metadata = self.flow.changelogs.to_metadata(&layout.pending);
        for offset in probe.committed(&layout.inputs)? {
            metadata.retired.add(&offset.metadata, layout.pending.outputs.iter().map(String::as_str));
        }
        Ok(metadata.encode())
    }

    /// The last checkpoint of each of the `logs`. Partitions are read in full only if it is not near their end.
    fn store_checkpoints(&self) -> KafkaResult<Vec<Option<OffsetCheckpoint>>> {
        let Recovery { probe, config, shutdown, .. } = self.recovery;
        let partitions: Vec<_> = self.logs.iter().map(|(tp, _)| *tp).collect();
        let ends = probe.offsets(&partitions, Offset::End)?;
        let long = self.logs.iter().zip(&ends).filter(|((_, log), end)| **end - TAIL_LENGTH > log.start);
        let starts: Vec<_> = long.map(|((tp, _), end)| (*tp, end - TAIL_LENGTH)).collect();
        let mut tails = Scan::starting_at(starts.iter().copied().collect());
        tails.read(partitions.iter().copied().zip(ends).collect(), config, shutdown)?;
        let checkpoints = |scan: &Scan| partitions.iter().map(|tp| scan.get(*tp, STORE_KEY)).collect();
        if starts.iter().all(|(tp, _)| tails.get(*tp, STORE_KEY).is_some()) {
            return Ok(checkpoints(&tails));
        }
        Ok(checkpoints(&*self.recovery.read(|_| true)?))
    }

    fn store_record(&self, tp: (&'static str, i32), log: LogIdentity, inputs: &Vec<InputOffset>) -> Broadcast {
        store_record(tp.0, tp.1, self.flow.checkpoint(Some(StoreSummary { log, keys: None }), inputs))
    }
}

impl CheckpointRecord {
    fn of(broadcast: Broadcast) -> Option<Self> {
        let BroadcastContent::Keyed { key, value } = broadcast.content else { return None };
        Some(Self { changelog: broadcast.topic, partition: broadcast.partitions.start, key, value: Some(value) })
    }
}
