//! Marks the offsets of the paths that a processor [replaces](codec::flow_record::Replaced), when its own are set.

use std::collections::{BTreeMap, BTreeSet};

use codec::flow_record::{FlowRecord, GroupInput, Refusal, TopicGraph};
use records::Partitions;
use records::offsets::Commit;
use schema::internal::CollectMap as _;
use topology::internal::compatibility::allows_stranded_results;
use topology::name::GroupId;

use super::Offsets;
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::{flow_records, interrupt};

/// The paths that would deliver the same records as the sources of a processor in which offsets are set.
#[derive(Debug, Default)]
pub(crate) struct ReplacedPaths {
    prefix: String,
    /// The source that replaces each input.
    successors: BTreeMap<GroupInput, GroupInput>,
    /// The changelogs that may record further paths, if a source is new.
    unread: BTreeSet<String>,
    /// Whether the manifest accepts that those paths stay unmarked.
    is_allowed: bool,
    /// Whether the processor may be refused because of its offsets in those sources.
    pub(super) has_conflict: bool,
    /// Those of the sources from which a path starts or returns.
    pub(super) new_sources: BTreeSet<String>,
}

impl ReplacedPaths {
    /// Finds the paths in the flow records of other processors, and in the marks that a rollback has left behind.
    pub(crate) fn find(context: &ClusterContext, group: &Group, offsets: &Offsets) -> Result<Self, Failure> {
        let service =
            context.service_of(&group.owner).filter(|service| service.processor().is_some() && !offsets.is_empty());
        let Some((topology, service)) = context.manifest().zip(service) else { return Ok(Self::default()) };
        let (flows, prefix) = (topology.flow_records(), topology.prefix());
        let Some(flow) = flows.get(&service.name) else { return Ok(Self::default()) };
        let flow = FlowRecord { prefix: prefix.to_owned(), ..flow.clone() };
        let downstream = TopicGraph::downstream(&flow.links);
        let fed = downstream.reachable(flow.sinks.iter().map(String::as_str));
        let is_related = |other: &&FlowRecord| {
            other.group != flow.group && other.stage_sources.iter().any(|(_, topic)| fed.contains(topic.as_str()))
        };
        let of_readers = flows.values().filter(is_related).flat_map(|reader| &reader.changelogs);
        let mut changelogs: Vec<String> = of_readers.map(|name| format!("{prefix}{name}")).collect();
        let mut hidden = BTreeSet::new();
        if !changelogs.is_empty() {
            let existing = context.client.topics()?;
            let is_hidden = |name: &&String| context.client.of(name).is_err_and(|error| error.is_unauthorized());
            hidden.extend(changelogs.iter().filter(|name| !existing.contains(*name)).filter(is_hidden).cloned());
            changelogs.retain(|name| existing.contains(name));
        }
        let (committed, last) = interrupt::block_on(async {
            let committed = provision::status::offset_metadata(&context.connection, &[group.id()]).await?;
            Ok((committed, flow_records::last(&context.cluster, changelogs).await))
        })?;
        let mut repeats = Vec::new();
        for reader in last.records.values().filter(|reader| flow.shares_manifest_with(reader)) {
            repeats.extend(flow.repeats_for(reader, flows.values().find(|other| other.group == reader.group)));
        }
        let is_allowed = allows_stranded_results(topology, service);
        let mut paths = Self { prefix: prefix.to_owned(), is_allowed, ..Self::default() };
        for topic in flow.sources.iter().filter(|topic| offsets.keys().any(|(name, _)| is_named(name, prefix, topic))) {
            let own = committed.values().flatten().filter(|(name, _)| is_named(name, prefix, topic));
            let own: Vec<&str> = own.map(|(_, metadata)| metadata.as_str()).collect();
            let marks: Vec<GroupInput> = own.iter().copied().filter_map(GroupInput::successor_in).collect();
            let is_refused = own.iter().any(|metadata| Refusal::of(metadata).is_some());
            let is_outdated =
                is_refused || !marks.is_empty() || own.iter().any(|metadata| flow.extends(topic, metadata));
            paths.has_conflict |= is_outdated || repeats.iter().any(|repeat| repeat.topic == *topic);
            paths.new_sources.extend((is_outdated || own.is_empty()).then(|| topic.clone()));
            if is_refused || own.is_empty() {
                paths.unread = &last.unread | &hidden;
            }
            let recorded = repeats.iter().filter(|repeat| repeat.topic == *topic).flat_map(|repeat| &repeat.replaces);
            let is_retired = |old: &&GroupInput| {
                !flows.values().any(|other| other.group == old.group && other.sources.contains(&old.topic))
            };
            let successor = GroupInput { group: flow.group.clone(), topic: topic.clone() };
            let replaced = recorded.chain(&marks).filter(is_retired);
            paths.successors.extend(replaced.map(|old| (old.clone(), successor.clone())));
        }
        Ok(paths)
    }

    /// Marks the offsets of the paths. Call it before the new offsets are committed, which let the new flow start.
    pub(crate) fn mark(&self, context: &ClusterContext, observer: &dyn Observer) -> Result<(), Failure> {
        if let Some(changelog) = self.unread.first() {
            let problem = format!(
                "cannot read changelog `{changelog}`: if this source replaces another path to that state, a rollback would \
                 repeat records"
            );
            if !self.is_allowed {
                return Err(Failure::environment(problem)
                    .help("run the command with Read on that changelog; no offset was moved"));
            }
            observer
                .notify(Event::Warning(&format!("{problem}. Run the command again with Read on it to prevent that")));
        }
        for (old, successor) in &self.successors {
            let group = format!("{}{}", self.prefix, old.group);
            let reason = match self.mark_input(context, old, successor) {
                Ok(Commit::Done) => continue,
                Ok(Commit::Refused) => "it has members".to_owned(),
                Err(failure) => failure.problem(),
            };
            return Err(Failure::environment(format!(
                "cannot mark the offsets of group `{group}`, from which a rollback would repeat records: {reason}"
            ))
            .help("stop the old flow, and run the command again with Read on that group; no offset was moved"));
        }
        Ok(())
    }

    fn mark_input(
        &self,
        context: &ClusterContext,
        old: &GroupInput,
        successor: &GroupInput,
    ) -> Result<Commit, Failure> {
        let Some(group) = GroupId::existing(&format!("{}{}", self.prefix, old.group)) else { return Ok(Commit::Done) };
        let partitions = context.group_status(&group)?.partitions.into_iter();
        let committed = interrupt::block_on(async {
            Ok(provision::status::offset_metadata(&context.connection, &[group.as_str()]).await?)
        })?;
        let is_unmarked = |topic: &String| {
            committed.values().flatten().any(|(name, metadata)| name == topic && successor.mark(metadata) != *metadata)
        };
        let offsets: Offsets = partitions
            .filter(|one| is_named(&one.topic, &self.prefix, &old.topic) && is_unmarked(&one.topic))
            .filter_map(|one| Some(((one.topic, one.partition), one.committed?)))
            .collect_map();
        if offsets.is_empty() {
            return Ok(Commit::Done);
        }
        let client = Partitions::connect(&context.cluster, Some(group.as_str()))?;
        Ok(client.commit_replacing_metadata(&offsets, |metadata| successor.mark(metadata))?)
    }
}

/// Whether `name` on the cluster is a declared topic, which has no prefix if it is external.
pub(super) fn is_named(name: &str, prefix: &str, topic: &str) -> bool {
    name == topic || name.strip_prefix(prefix) == Some(topic)
}
