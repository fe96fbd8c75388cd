//! Refuses to start a new path to a state store at the end of its source while the [switch](PathSwitch) from the old
//! path would lose or repeat records.
//!
//! The store would miss what the old path has yet to process or holds back. It would get again what only the new path
//! holds back. No offset shows whether a stage holds back anything now, so every stage that can is refused.

use std::collections::{BTreeMap, BTreeSet};

use codec::flow_record::{FlowRecord, GroupInput, Link, PathSwitch, TopicGraph};
use codec::internal::offset_metadata::{Mark, OffsetMetadata};
use codec::offset_metadata::rows_of;
use records::Place;
use records::read::Range;
use schema::internal::CollectMap as _;
use topology::internal::ir::Topology;
use topology::name::{GroupId, ServiceName};

use super::replaced::is_named;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::{flow_records, interrupt};

pub(super) const MIGRATE_INSTEAD: &str = "run `topology migrate`, which starts a new path where the old one stops. If no \
    migration covers the edit, set each partition with `--partition N --to OFFSET`; nothing was changed";

/// A source that a processor is about to start at its end.
pub(super) struct NewSource<'a> {
    pub(super) context: &'a ClusterContext,
    pub(super) topology: &'a Topology,
    pub(super) flows: &'a BTreeMap<ServiceName, FlowRecord>,
    /// The flow of that processor.
    pub(super) flow: &'a FlowRecord,
    pub(super) topic: &'a str,
}

impl NewSource<'_> {
    /// Checks the paths to the stores with these changelogs, which have their names on the cluster. `skips_unread` is the
    /// processor's `allow`.
    pub(super) fn check_paths_to(&self, changelogs: Vec<String>, skips_unread: bool) -> Result<(), Failure> {
        let last = interrupt::block_on(async { Ok(flow_records::last(&self.context.cluster, changelogs).await) })?;
        if let Some(changelog) = last.unread.first().filter(|_| !skips_unread) {
            let reason = format!("cannot read changelog `{changelog}`, which records the path that it replaces");
            return Err(self.refusal(&reason).help(
                "run the command with Read on that changelog, or set each partition with `--partition N --to OFFSET`; \
                 nothing was changed",
            ));
        }
        for recorded in last.records.values() {
            let Some(declared) = self.flows.values().find(|flow| flow.group == recorded.group) else { continue };
            let switch = declared.path_switch(self.topic, recorded, |step| self.is_settled(step))?;
            self.refuse_lag(&switch)?;
            self.refuse_held_results(&switch)?;
        }
        Ok(())
    }

    /// Whether the offsets of an old step are marked as replaced by a step that is not on the new path.
    fn is_settled(&self, step: &Link) -> Result<bool, Failure> {
        let upstream = TopicGraph::upstream(&self.flow.links);
        let origins = upstream.reachable([self.topic]);
        let is_on_new_path = |GroupInput { group, topic }: &GroupInput| {
            let mut links = self.flow.links.iter().filter(|link| origins.contains(link.output.as_str()));
            (*group == self.flow.group && topic == self.topic)
                || links.any(|link| link.group == *group && link.input == *topic)
        };
        let metadata = self.metadata(step)?;
        Ok(metadata.iter().any(|one| matches!(&one.mark, Some(Mark::Replaced(next)) if !is_on_new_path(next))))
    }

    fn refuse_lag(&self, switch: &PathSwitch) -> Result<(), Failure> {
        for step in &switch.old {
            if let Some(place) = self.next_record(step)? {
                let reason = format!(
                    "the old flow of group `{}` has yet to process {place}, whose results would never reach a state store",
                    self.group_id(step)
                );
                return Err(self.refusal(&reason));
            }
        }
        Ok(())
    }

    /// A record that an old step has yet to process. A group without offsets in its input has left no evidence.
    fn next_record(&self, step: &Link) -> Result<Option<Place>, Failure> {
        let Some(id) = GroupId::existing(&self.group_id(step)) else { return Ok(None) };
        let committed = self.context.group_status(&id)?.partitions.into_iter();
        let committed: BTreeMap<_, _> =
            committed.filter_map(|one| Some(((one.topic, one.partition), one.committed?))).collect_map();
        // The processor of the new source and that of the store go on reading their internal topics.
        let is_abandoned = step.group != self.flow.group && !step.output.is_empty();
        let is_on_path = |topic: &&String| {
            let is_internal = topic.starts_with(&format!("{id}-")) && self.context.declared_topic(topic).is_none();
            is_named(topic, self.topology.prefix(), &step.input) || (is_abandoned && is_internal)
        };
        let mut partitions = Vec::new();
        for topic in committed.keys().map(|(topic, _)| topic).filter(is_on_path).collect::<BTreeSet<_>>() {
            partitions.extend(self.context.client.of(topic)?.into_iter().flatten().map(|at| (topic.clone(), at)));
        }
        for (partition, bounds) in self.context.client.bounds(&partitions)? {
            let from = committed.get(&partition).map_or(bounds.first, |offset| bounds.first.max(*offset));
            // Transaction markers have offsets too.
            if from < bounds.end
                && let Some(record) = self.context.first_record(&partition, Range { from, to: Some(bounds.end) })?
            {
                return Ok(Some(record.place));
            }
        }
        Ok(None)
    }

    fn refuse_held_results(&self, switch: &PathSwitch) -> Result<(), Failure> {
        let (old, new) = (self.holders(&switch.old)?, self.holders(&switch.new)?);
        let Some(held @ (group, holder)) = old.symmetric_difference(&new).next() else { return Ok(()) };
        let effect = if old.contains(held) {
            "would never reach a state store"
        } else {
            "would reach a state store that already includes their records"
        };
        let reason = format!("{holder} of group `{group}` may hold back results, which {effect}");
        Err(self.refusal(&reason))
    }

    /// The stages that can hold back results on these steps, each after its group. The stages of the processor itself
    /// continue with the new source.
    fn holders(&self, steps: &BTreeSet<Link>) -> Result<BTreeSet<(String, String)>, Failure> {
        let mut found = BTreeSet::new();
        for step in steps.iter().filter(|step| step.group != self.flow.group) {
            let (id, metadata) = (self.group_id(step), self.metadata(step)?);
            let holders: Vec<(&str, &str)> = match self.flows.values().find(|flow| flow.group == step.group) {
                Some(flow) if self.holds_back(&id) => {
                    flow.holders.iter().map(|(topic, holder)| (topic.as_str(), holder.as_str())).collect()
                }
                Some(_) => Vec::new(),
                None => metadata.iter().flat_map(OffsetMetadata::holders).collect(),
            };
            let is_held = |(topic, holder): &(&str, &str)| {
                is_named(topic, self.topology.prefix(), &step.output) && !holder.starts_with(&rows_of(""))
            };
            found.extend(holders.into_iter().filter(is_held).map(|(_, holder)| (id.clone(), holder.to_owned())));
        }
        Ok(found)
    }

    /// Whether a declared group has a stage that waits for stream time. An inner join is a holder, but does not.
    fn holds_back(&self, group: &str) -> bool {
        let mut processors = self.topology.processors().filter(|(_, own)| own.reading.group.as_str() == group);
        processors.any(|(_, own)| own.flow.iter().any(|stage| stage.operation.holds_back().is_some()))
    }

    /// The metadata of the offsets that the group of a step has in its input.
    fn metadata(&self, step: &Link) -> Result<Vec<OffsetMetadata>, Failure> {
        let id = self.group_id(step);
        let committed = interrupt::block_on(async {
            Ok(provision::status::offset_metadata(&self.context.connection, &[id.as_str()]).await?)
        })?;
        let of_input =
            committed.into_values().flatten().filter(|(name, _)| is_named(name, self.topology.prefix(), &step.input));
        Ok(of_input.map(|(_, metadata)| OffsetMetadata::parse(&metadata)).collect())
    }

    fn group_id(&self, step: &Link) -> String {
        format!("{}{}", self.topology.prefix(), step.group)
    }

    fn refusal(&self, reason: &str) -> Failure {
        Failure::usage(format!("cannot start `{}` at the end of `{}`: {reason}", self.flow.service, self.topic))
            .help(MIGRATE_INSTEAD)
    }
}
