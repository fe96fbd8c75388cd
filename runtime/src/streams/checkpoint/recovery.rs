//! Compares a group's committed offsets with the changelogs, and recovers missing offsets.
//!
//! An offset that the processor committed is trusted, because its checkpoint was in the same transaction. The
//! changelogs are scanned only if a partition has had records and its offset is missing or was set by a tool, or if the
//! offset of a stateless task lacks its topic id. All methods block.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use auth::kafka::ClientConfig;
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::Offset;
use topology_codec::offset_metadata::PendingResults;

use super::changelog_ids::ChangelogIds;
use super::coverage::warn_of_missing_offsets;
use super::earlier_flow::unrecovered;
use super::format::{InputOffset, OffsetCheckpoint, ReadPartitions, differ};
use super::loss::{Loss, Repair};
use super::placement::{Placement, StateTopics};
use super::probe::Probe;
use super::scan::Scan;
use crate::client::producer::format_gate::FormatGate;
use crate::engine::flow_check::FlowCheck;
use crate::engine::group::checkpointer::GroupOffset;
use crate::librdkafka::NO_TOPIC_ID;
use crate::service::{ServiceError, Shutdown};

/// The topics of a stateful processor.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    pub(crate) changelogs: Vec<&'static str>,
    /// The source topics and the internal topics.
    pub(crate) inputs: Vec<&'static str>,
    /// The inputs from which the processor deletes records once it has committed their offsets.
    pub(crate) internal: Vec<&'static str>,
    /// The inputs of stateless tasks, whose checkpoints are only in the first changelog.
    pub(crate) stateless: Vec<&'static str>,
    pub(crate) repair: Repair,
    pub(crate) pending: PendingResults,
    /// `None` for an aggregate, and in code from earlier releases.
    pub(crate) flow_check: Option<Arc<FlowCheck>>,
}

/// Reads the checkpoints of one processor.
#[derive(Debug)]
pub(crate) struct Recovery {
    pub(super) layout: Layout,
    pub(super) probe: Probe,
    pub(super) shutdown: Shutdown,
    pub(super) config: ClientConfig,
    scan: Mutex<Scan>,
    /// A separate scan for [`Self::read_some`], which reads only some partitions.
    partial: Mutex<Scan>,
    /// Set once the offsets are verified.
    pub(super) read_partitions: OnceLock<ReadPartitions>,
    pub(super) format_gate: OnceLock<Arc<FormatGate>>,
}

/// An input offset from a checkpoint. It belongs to the current topic, not to a deleted topic of the same name.
pub(super) struct Recovered {
    /// The index of the partition in the list of the group's offsets.
    pub(super) index: usize,
    pub(super) offset: i64,
    /// The changelog ids in each checkpoint that has this offset.
    pub(super) changelogs: Vec<ChangelogIds>,
}

impl Recovery {
    /// `config` must be for a consumer in the processor's group, and must report the end of each partition.
    pub(crate) fn new(layout: Layout, config: &ClientConfig, shutdown: &Shutdown) -> KafkaResult<Self> {
        let (probe, shutdown, config) = (Probe::new(config)?, shutdown.clone(), config.clone());
        Ok(Self {
            layout,
            probe,
            shutdown,
            config,
            scan: Mutex::default(),
            partial: Mutex::default(),
            read_partitions: OnceLock::new(),
            format_gate: OnceLock::new(),
        })
    }

    pub(crate) fn flow_check(&self) -> Option<Arc<FlowCheck>> {
        self.layout.flow_check.clone()
    }

    /// The flow record to write to the changelogs, once the flow has been checked.
    pub(super) fn flow_record(&self) -> Option<&[u8]> {
        self.layout.flow_check.as_ref()?.record()
    }

    /// The offsets at which the processor continues in all its input partitions.
    pub(crate) fn offsets(&self) -> KafkaResult<Vec<GroupOffset>> {
        let mut offsets = self.probe.committed(&self.layout.inputs)?;
        self.recover(&mut offsets)?;
        Ok(offsets)
    }

    /// Replaces the offsets that are missing, or behind the state, with those of the checkpoints.
    pub(super) fn recover(&self, offsets: &mut [GroupOffset]) -> KafkaResult<()> {
        for index in self.of_deleted_topics(offsets)? {
            let GroupOffset { topic, partition, offset, .. } = &mut offsets[index];
            let old_offset = offset.replace(0);
            tracing::warn!(
                topic = topic.as_str(),
                partition = *partition,
                old_offset,
                "the committed offset belongs to a deleted topic of the same name, and is ignored"
            );
        }
        for Recovered { index, offset, .. } in self.find(offsets)? {
            let GroupOffset { topic, partition, offset: committed, .. } = &mut offsets[index];
            let why = match *committed {
                None => "the group's offset has expired or was deleted".to_owned(),
                Some(committed) if committed < offset => format!(
                    "the group's offset was moved back to {committed}, and the records from there would be applied twice"
                ),
                Some(_) => continue,
            };
            tracing::warn!(topic, partition, "{why}; continuing at offset {offset}, where the state was checkpointed");
            *committed = Some(offset);
        }
        Ok(())
    }

    /// The indices of the offsets of stateless tasks that have no topic id, and whose checkpoint shows that they belong
    /// to a deleted topic. A stateful task finds that out after its restore.
    fn of_deleted_topics(&self, offsets: &[GroupOffset]) -> KafkaResult<Vec<usize>> {
        let is_unidentified = |index: &usize| {
            let offset = &offsets[*index];
            offset.has_checkpoint() && offset.topic_id.is_none() && self.is_stateless(&offset.topic)
        };
        let mut indices: Vec<usize> = (0..offsets.len()).filter(is_unidentified).collect();
        if indices.is_empty() {
            return Ok(indices);
        }
        let (topics, ids) = (&self.layout.stateless, self.probe.ids(&self.layout.stateless)?);
        // Before Kafka 2.8, no offset ever gets an id, so every start would scan the changelog in vain.
        if ids.iter().all(|id| *id == NO_TOPIC_ID) {
            return Ok(Vec::new());
        }
        let is_chosen = |number: i32| indices.iter().any(|index| offsets[*index].partition == number);
        let checkpoints = self.inputs_in(self.layout.changelogs[0], is_chosen)?;
        indices.retain(|index| {
            let GroupOffset { topic, partition, offset, .. } = &offsets[*index];
            let id = topics.iter().position(|own| *own == topic.as_str()).map(|position| ids[position]);
            let own = || checkpoints.iter().filter(|own| own.topic == *topic && own.partition == *partition);
            own().all(|own| differ(own.id, id)) && own().any(|own| Some(own.offset) == *offset)
        });
        Ok(indices)
    }

    pub(super) fn is_stateless(&self, input: &str) -> bool {
        self.layout.stateless.contains(&input)
    }

    /// Checks the group's offsets against the changelogs with these ids. Returns the inputs that checkpoints cover.
    pub(super) fn verify(&self, ids: &ChangelogIds) -> KafkaResult<Result<Vec<&'static str>, ServiceError>> {
        let Layout { changelogs, inputs, repair, .. } = &self.layout;
        let offsets = self.probe.committed(inputs)?;
        if !self.has_run_here(ids, &offsets)
            && let Err(error) = self.check_cluster()?
        {
            return Ok(Err(error));
        }
        self.choose_formats(&offsets);
        let lost = |before: &ChangelogIds| self.lost_changelog((before, ids), &offsets);
        if let Some(changelog) = offsets.iter().find_map(|offset| lost(&ChangelogIds::in_metadata(&offset.metadata))) {
            return Ok(Err(repair.lost_state(changelog, Loss::Recreated)));
        }
        if let Err(error) = self.check_flow(ids, &offsets)? {
            return Ok(Err(error));
        }
        // An assignment then only continues this scan, which would otherwise stall the rebalance of the whole group.
        self.of_deleted_topics(&offsets)?;
        let commits = self.find(&offsets)?;
        // Even if its state is not needed, a recreated changelog may have had the only copy of an offset.
        let may_lack_checkpoint = self.may_lack_checkpoint(ids, &commits, &offsets);
        let recreated = |before: &ChangelogIds| {
            if may_lack_checkpoint {
                changelogs.iter().copied().find(|name| before.is_recreated_in(ids, name))
            } else {
                lost(before)
            }
        };
        for found in &commits {
            // A repair adds a checkpoint for the same offset, so state is lost only if all checkpoints are outdated.
            let lost: Option<Vec<_>> = found.changelogs.iter().map(recreated).collect();
            if let Some(changelog) = lost.and_then(|lost| lost.first().copied()) {
                return Ok(Err(repair.lost_state(changelog, Loss::Recreated)));
            }
        }
        let lost = self.lost_with_changelog(ids, &commits, &offsets)?;
        if !lost.is_empty() {
            return Ok(Err(repair.lost_offsets(&Vec::from_iter(lost.iter().map(String::as_str)))));
        }
        let (checkpoints, has_state) = {
            let scan = self.scan();
            (scan.checkpoints(), !scan.with_state.is_empty())
        };
        let is_known = |topic: &&str| checkpoints.iter().any(|checkpoint| self.covers(checkpoint, topic));
        let (known, mut unknown): (Vec<&'static str>, Vec<_>) = inputs.iter().copied().partition(is_known);
        unknown.retain(|topic| !self.is_new_source(topic));
        // If the group's other offsets are intact, a topic without offsets is new in the flow. Offsets that a tool has
        // set are not enough to prove that they are intact.
        let is_intact = offsets.iter().any(|offset| {
            offset.offset.is_some() && (offset.has_checkpoint() || !checkpoints.iter().all(|one| one.inputs.is_empty()))
        });
        let mut unread = if has_state && !is_intact { self.unread(&unknown, &offsets)? } else { Vec::new() };
        if unread.is_empty() {
            unread = self.replacing_sources(&offsets)?;
        }
        let uncovered = self.uncovered(&checkpoints, &offsets)?;
        let lost = if unread.is_empty() { uncovered.iter().map(String::as_str).collect() } else { unread };
        if !lost.is_empty() {
            return Ok(Err(repair.lost_offsets(&lost)));
        }
        if has_state && checkpoints.is_empty() {
            warn_of_missing_offsets(&offsets, repair.service);
        }
        self.note_read_partitions(&offsets);
        Ok(Ok(known))
    }

    pub(super) fn is_new_source(&self, topic: &str) -> bool {
        self.layout.flow_check.as_ref().is_some_and(|check| check.is_new_source(topic))
    }

    /// The partitions without an offset whose stateless task wrote its last checkpoint to a changelog that is gone. The
    /// announcement of that task remains, and `commits` has no checkpoint of its flow or a later one.
    fn lost_with_changelog(
        &self,
        ids: &ChangelogIds,
        commits: &[Recovered],
        offsets: &[GroupOffset],
    ) -> KafkaResult<Vec<String>> {
        let announcements: Vec<OffsetCheckpoint> = self.scan().announcements().collect();
        let mut lost = BTreeSet::new();
        for OffsetCheckpoint { inputs, flow, .. } in
            announcements.iter().filter(|one| !one.flow.changelogs.remain_in(ids))
        {
            for input in inputs.iter().filter(|input| self.is_stateless(&input.topic)) {
                let InputOffset { topic, id, partition, .. } = input;
                let is_missing = unrecovered((input, &flow.changelogs), commits, offsets)
                    .is_some_and(|committed| committed.offset.is_none() && !self.is_new_source(topic));
                if is_missing && !differ(*id, self.probe.ids(&[topic.as_str()])?.pop()) {
                    lost.insert(format!("{topic}[{partition}]"));
                }
            }
        }
        Ok(Vec::from_iter(lost))
    }

    /// Whether a checkpoint shows that its flow has read `topic`. [`Self::uncovered`] checks the single partitions.
    fn covers(&self, checkpoint: &OffsetCheckpoint, topic: &str) -> bool {
        let OffsetCheckpoint { inputs, flow, .. } = checkpoint;
        let has_all = flow.changelogs.are_among(&self.layout.changelogs);
        inputs.iter().any(|input| input.topic == topic) || (has_all && !inputs.is_empty() && flow.reads(topic))
    }

    /// The topics among `topics` that have records, but no committed offset in any partition.
    fn unread(&self, topics: &[&'static str], offsets: &[GroupOffset]) -> KafkaResult<Vec<&'static str>> {
        let mut unread = Vec::new();
        for topic in topics {
            let of_topic = || offsets.iter().filter(|offset| offset.topic == *topic);
            if of_topic().all(|offset| offset.offset.is_none()) {
                let partitions: Vec<_> = of_topic().map(|offset| (*topic, offset.partition)).collect();
                let starts = self.probe.offsets(&partitions, Offset::Beginning)?;
                unread.extend((starts != self.probe.offsets(&partitions, Offset::End)?).then_some(*topic));
            }
        }
        Ok(unread)
    }

    /// Looks up checkpoints for the offsets that the processor has not committed itself.
    pub(super) fn find(&self, offsets: &[GroupOffset]) -> KafkaResult<Vec<Recovered>> {
        let tp = |index: usize| (offsets[index].topic.as_str(), offsets[index].partition);
        let is_foreign = |index: &usize| !offsets[*index].has_checkpoint();
        let foreign: Vec<usize> = (0..offsets.len()).filter(is_foreign).collect();
        let ends = self.probe.offsets(&foreign.iter().copied().map(tp).collect::<Vec<_>>(), Offset::End)?;
        let wanted: Vec<(usize, i64)> = foreign.into_iter().zip(ends).filter(|(_, end)| *end > 0).collect();
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        let topic_partitions: Vec<_> = wanted.iter().map(|(index, _)| tp(*index)).collect();
        let numbers: BTreeSet<i32> = topic_partitions.iter().map(|(_, partition)| *partition).chain([0]).collect();
        let checkpoints = self.read(|partition| numbers.contains(&partition))?.checkpoints();
        let topics: Vec<&str> =
            topic_partitions.iter().map(|(topic, _)| *topic).collect::<BTreeSet<_>>().into_iter().collect();
        let (ids, starts) = (self.probe.ids(&topics)?, self.probe.offsets(&topic_partitions, Offset::Beginning)?);
        let recovered = wanted.into_iter().zip(starts).filter_map(|((index, end), start)| {
            let (topic, partition) = tp(index);
            let id = topics.binary_search(&topic).ok().map(|position| ids[position]);
            let offset_in = |checkpoint: &OffsetCheckpoint| {
                let input = checkpoint.inputs.iter().find(|input| input.topic == topic && input.partition == partition);
                // A checkpoint that fails this test belongs to a deleted topic of the same name.
                input.filter(|input| !differ(input.id, id) && input.offset <= end).map(|input| input.offset)
            };
            let offset = checkpoints.iter().filter_map(offset_in).max()?;
            let latest = checkpoints.iter().filter(|checkpoint| offset_in(checkpoint) == Some(offset));
            let changelogs = latest.map(|checkpoint| checkpoint.flow.changelogs.clone()).collect();
            let is_internal = self.layout.internal.contains(&topic);
            Some(Recovered { index, offset: if is_internal { offset.max(start) } else { offset }, changelogs })
        });
        Ok(recovered.collect())
    }

    /// Scans the chosen partitions of all changelogs to their ends.
    pub(super) fn read(&self, is_chosen: impl Fn(i32) -> bool) -> KafkaResult<MutexGuard<'_, Scan>> {
        let mut partitions = self.probe.partitions(&self.layout.changelogs)?;
        partitions.retain(|(_, partition)| is_chosen(*partition));
        let ends = self.probe.offsets(&partitions, Offset::End)?;
        let mut scan = self.scan();
        scan.read(partitions.into_iter().zip(ends).collect(), &self.config, &self.shutdown)?;
        Ok(scan)
    }

    /// The input offsets in the checkpoints of one changelog, after a scan of its first partition and the chosen ones.
    pub(super) fn inputs_in(
        &self,
        changelog: &'static str,
        is_chosen: impl Fn(i32) -> bool,
    ) -> KafkaResult<Vec<InputOffset>> {
        Ok(self.read_some(&[changelog], is_chosen)?.inputs_in(changelog))
    }

    /// Scans the first partition and the chosen ones of these changelogs.
    pub(super) fn read_some(
        &self,
        changelogs: &[&'static str],
        is_chosen: impl Fn(i32) -> bool,
    ) -> KafkaResult<MutexGuard<'_, Scan>> {
        let mut partitions = self.probe.partitions(changelogs)?;
        partitions.retain(|(_, number)| *number == 0 || is_chosen(*number));
        let ends = self.probe.offsets(&partitions, Offset::End)?;
        let mut scan = self.partial.lock().unwrap_or_else(PoisonError::into_inner);
        scan.read(partitions.into_iter().zip(ends).collect(), &self.config, &self.shutdown)?;
        Ok(scan)
    }

    /// Reads the placement of each partition from the changelogs of a sub-topology. Omits partitions without one.
    pub(crate) fn placements(&self, topics: &StateTopics) -> KafkaResult<BTreeMap<i32, Placement>> {
        let partitions = self.probe.partitions(&topics.changelog_names())?;
        let (ends, mut scan) = (self.probe.offsets(&partitions, Offset::End)?, Scan::default());
        scan.read(partitions.into_iter().zip(ends).collect(), &self.config, &self.shutdown)?;
        Ok(scan.placements())
    }

    pub(super) fn changelog_ids(&self) -> KafkaResult<ChangelogIds> {
        let changelogs = &self.layout.changelogs;
        Ok(ChangelogIds::of(changelogs.iter().copied().zip(self.probe.ids(changelogs)?)))
    }

    pub(super) fn scan(&self) -> MutexGuard<'_, Scan> {
        self.scan.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
