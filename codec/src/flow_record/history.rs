//! Decides from the offsets and the flow records of a cluster which flows have run before, for `plan` and the service.
//!
//! The last flow of a group is the one in its own changelogs. Without such a record, it is the one in the changelogs that
//! the group has abandoned, unless a stateless flow or a reset has committed offsets since. Offsets that describe no
//! flow, such as those of a reset or of an earlier release, are adopted.

use std::collections::{BTreeMap, BTreeSet};

use super::{CHANGELOG_SUFFIX, Conflict, FlowRecord, GroupInput, Link, Refusal, Repeat, Replaced, TopicGraph};
use crate::offset_metadata::parts::OffsetMetadata;
use crate::offset_metadata::{MAX_CHANGELOG_IDS, hash};

/// How long a record lists a holder that was removed together with its sink: 7 days, in milliseconds. A processor that
/// starts to write the sink within this time counts as part of the same edit.
const REMOVED_HOLDER_RETENTION: i64 = 7 * 24 * 60 * 60 * 1000;

/// What a cluster has recorded about earlier flows.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The topic and the metadata of each committed offset in the processor's current inputs.
    pub offsets: Vec<(String, String)>,
    /// The present flows of the manifest, by group. A service does not know them.
    pub declared: BTreeMap<String, FlowRecord>,
    /// The last flow record of each changelog that was searched, by the changelog's name on the cluster.
    pub records: BTreeMap<String, FlowRecord>,
    /// The current time, in milliseconds since the Unix epoch.
    pub now: i64,
}

/// How a flow continues from its [`History`].
#[derive(Clone, Debug)]
pub struct Continuation {
    /// Why it must not start.
    pub conflicts: Vec<Conflict>,
    /// Conflicts that apply only to topics that have had records, which the caller must look up: [suspected
    /// repeats](Repeat::is_suspected) and [unchecked](super::Unchecked) links.
    pub suspected: Vec<Conflict>,
    /// The record to write from now on.
    pub record: FlowRecord,
    /// The sources that the state of the group is known not to include.
    pub new_sources: BTreeSet<String>,
}

impl FlowRecord {
    /// The names of its changelogs on the cluster.
    pub fn changelogs_on_cluster(&self) -> impl Iterator<Item = String> {
        self.changelogs.iter().map(|changelog| format!("{}{changelog}", self.prefix))
    }

    /// Whether a topic on the cluster may be another changelog of the same manifest and environment.
    pub fn is_other_changelog(&self, topic: &str) -> bool {
        topic
            .strip_prefix(&self.prefix)
            .is_some_and(|name| name.ends_with(CHANGELOG_SUFFIX) && !self.changelogs.contains(name))
    }

    /// Whether [`continue_from`](Self::continue_from) also needs the records of [other
    /// changelogs](Self::is_other_changelog). `history` has those of this flow's own changelogs.
    pub fn needs_other_changelogs(&self, history: &History) -> bool {
        if self.own_record(history).is_none() && self.may_have_abandoned_stores(history) {
            return true;
        }
        let Some(earlier) = self.predecessor(history) else { return true };
        let may_repeat = |own: &Link| {
            self.links.iter().any(|link| link.input == own.output) && !self.has_run(own, &earlier, history)
        };
        // Only the stores know whether a stateless link was absent. `plan` has their records anyway.
        let may_have_returned =
            self.changelogs.is_empty() && !self.downstream_stores.is_empty() && history.declared.is_empty();
        may_have_returned
            || earlier.is_waiting
            || self.own_links().any(may_repeat)
            || !self.sinks.is_subset(&earlier.sinks)
    }

    /// Compares this flow with the flows that have run before.
    pub fn continue_from(&self, history: &History) -> Continuation {
        let earlier = self.predecessor(history);
        let mut others: BTreeMap<&str, Self> = BTreeMap::new();
        for other in self.relevant(history) {
            if others.get(other.group.as_str()).is_none_or(|known| known.started < other.started) {
                let removed_holders = unexpired(&other.removed_holders, history.now);
                others.insert(&other.group, Self { removed_holders, ..other.clone() });
            }
        }
        let (is_new, earlier) = (earlier.is_none(), earlier.unwrap_or_default());
        let readers = others.values().filter(|reader| {
            let declared = history.declared.get(&reader.group);
            !reader.reset_groups.contains(&reader.group)
                && declared.map_or(history.declared.is_empty(), |flow| !flow.stage_sources.is_empty())
        });
        let written = readers.clone().flat_map(|reader| self.written_repeats(reader, &earlier, history)).collect();
        let mut conflicts = self.conflicts((!is_new).then_some(&earlier), &Vec::from_iter(others.values()), written);
        let mut suspected = Vec::from_iter(self.unchecked(&earlier, history).into_iter().map(Conflict::Unchecked));
        conflicts.retain_mut(|conflict| {
            let Conflict::Repeated(repeat) = conflict else { return true };
            let offsets = self.metadata_in(&repeat.topic, history);
            repeat.lacks_offsets = offsets.is_empty();
            if repeat.is_suspected {
                // A link is only reported if its offsets are not trusted.
                let reads_old_records = if repeat.lacks_offsets { !self.starts_at_end } else { repeat.link.is_some() };
                suspected.extend(reads_old_records.then(|| Conflict::Repeated(repeat.clone())));
                return false;
            }
            // Offsets that a tool has chosen do not depend on lag.
            repeat.is_certain || repeat.lacks_offsets || offsets.into_iter().any(describes_flow)
        });
        conflicts.extend(self.sources.iter().filter_map(|topic| {
            let successor = self.metadata_in(topic, history).into_iter().find_map(GroupInput::successor_in)?;
            Some(Conflict::Replaced(Replaced { topic: topic.clone(), successor }))
        }));
        conflicts.extend(self.store_conflict(history));
        let unrecorded =
            readers.flat_map(|reader| self.unrecorded_by(reader, |link| self.has_run(link, &earlier, history)));
        conflicts.extend(unrecorded.map(Conflict::Unrecorded));
        // A mark only stands in for the conflicts that cannot be seen.
        if conflicts.is_empty() {
            conflicts.extend(self.refusal(history));
        }
        let with_paths = self.with_paths_of(&earlier, history.now);
        let (mut removed_holders, read) = (earlier.removed_holders, &earlier.sources | &earlier.former_sources);
        let held = earlier.holders.into_iter().filter(|(topic, _)| earlier.sinks.contains(topic));
        removed_holders.extend(held.map(|holder| (holder, history.now)));
        removed_holders.retain(|(topic, _), _| !self.sinks.contains(topic));
        let record = Self {
            // The order of the flows must not depend on the clocks of their hosts.
            started: history.now.max(earlier.started.saturating_add(1)),
            is_waiting: conflicts.iter().any(|conflict| conflict.kind() == Refusal::Unrecorded),
            former_sources: &read - &self.sources,
            removed_holders: unexpired(&removed_holders, history.now),
            ..with_paths
        };
        let new_sources = if self.own_record(history).is_some() { &self.sources - &read } else { BTreeSet::new() };
        Continuation { conflicts, suspected, record, new_sources }
    }

    /// The inputs that this flow has no offsets in, and from which it would feed a store of `reader`. Each comes with the
    /// source of that store.
    pub fn unread_paths_to<'f>(&'f self, reader: &'f Self, history: &History) -> Vec<(&'f str, &'f str)> {
        let downstream = TopicGraph::downstream(&self.links);
        let mut paths = Vec::new();
        for link in self.own_links().filter(|link| self.metadata_in(&link.input, history).is_empty()) {
            let fed = downstream.reachable([link.output.as_str()]);
            let sources = reader.stage_sources.iter().map(|(_, topic)| topic.as_str());
            paths.extend(sources.filter(|topic| fed.contains(topic)).map(|topic| (link.input.as_str(), topic)));
        }
        paths
    }

    /// The sinks that the last flow of this group did not write.
    pub fn new_sinks(&self, history: &History) -> BTreeSet<String> {
        &self.sinks - &self.predecessor(history).unwrap_or_default().sinks
    }

    /// This flow, with the paths over which records have reached its stores in `earlier` and before.
    fn with_paths_of(&self, earlier: &Self, now: i64) -> Self {
        let mut former_stage_sources = &(&earlier.stage_sources | &earlier.former_stage_sources) - &self.stage_sources;
        former_stage_sources.retain(|(stage, _)| self.stage_sources.iter().any(|(own, _)| own == stage));
        let mut former_links = &earlier.links | &earlier.former_links;
        former_links.retain(|link| !link.is_in(&self.links));
        let mut repeating_links = earlier.repeating_links.clone();
        repeating_links.retain(|link, _| link.is_in(&self.links));
        let upstream = TopicGraph::upstream(&self.links);
        for repeat in self.repeats_since(earlier) {
            if repeat.link.is_none() && !repeat.is_suspected {
                // The offsets of a new source do not skip what its new writers have yet to write.
                let feeding = upstream.reachable([repeat.topic.as_str()]);
                let writers = self.links.iter().filter(|link| feeding.contains(link.output.as_str()));
                for link in writers.filter(|link| !link.shares_offsets_with(&earlier.links)) {
                    // Such a writer is meant to run before the store records it.
                    let since = if link.is_in(&earlier.former_links) { now } else { 0 };
                    repeating_links.entry(link.clone()).or_insert(since);
                }
            }
            repeating_links.extend(repeat.link.map(|link| (link, now)));
        }
        Self { former_stage_sources, former_links, repeating_links, ..self.clone() }
    }

    /// The repeats that this flow would write for `reader`, from where its group would start.
    fn written_repeats(&self, reader: &Self, earlier: &Self, history: &History) -> Vec<Repeat> {
        let own = self.own_record(history).map(|own| self.with_current_names(own)).unwrap_or_default();
        let known = self.with_current_names(reader);
        let is_ahead = |repeat: &mut Repeat| {
            let Some(link) = repeat.link.as_ref().filter(|link| !link.is_in(&own.links)) else { return false };
            if self.metadata_in(&link.input, history).is_empty() {
                return true;
            }
            repeat.is_certain &= own.former_sources.contains(&link.input);
            let is_current = self.has_committed_since(&known, link, history);
            // A record that is too long has no links.
            repeat.is_certain || !(is_current || known.links.is_empty()) || !self.has_run(link, earlier, history)
        };
        let mut found = self.repeats_for(reader, history.declared.get(&reader.group));
        found.retain_mut(is_ahead);
        found.retain(|repeat| !self.has_chosen_offsets(&repeat.topic, history));
        found
    }

    /// Whether the last flow of this group had the link.
    pub(super) fn has_run(&self, link: &Link, earlier: &Self, history: &History) -> bool {
        let lists = self.metadata_in(&link.input, history).into_iter().filter_map(reached_in);
        link.is_in(&earlier.links) || self.is_listed(&link.output, &Vec::from_iter(lists))
    }

    /// Whether one of these lists of sinks has a topic, under any of its names.
    pub(super) fn is_listed(&self, topic: &str, lists: &[Vec<u32>]) -> bool {
        let earlier_names =
            self.renames.iter().filter(|(_, current)| *current == topic).map(|(earlier, _)| earlier.as_str());
        earlier_names.chain([topic]).any(|name| lists.iter().any(|list| list.contains(&hash(name.as_bytes()))))
    }

    /// Whether a tool has set the offsets in a topic, and no flow has committed any since.
    pub(super) fn has_chosen_offsets(&self, topic: &str, history: &History) -> bool {
        let offsets = self.metadata_in(topic, history);
        !offsets.is_empty() && !offsets.into_iter().any(describes_flow)
    }

    /// The metadata of the group's offsets in a declared topic.
    pub(super) fn metadata_in<'h>(&self, topic: &str, history: &'h History) -> Vec<&'h str> {
        let offsets = history.committed().filter(|(name, _)| self.is_named(name, topic));
        offsets.map(|(_, metadata)| metadata.as_str()).collect()
    }

    /// The last flow of this group, as far as it is known; `None` if the group is new.
    pub(super) fn predecessor(&self, history: &History) -> Option<Self> {
        let abandoned = || {
            let of_group = self.relevant(history).filter(|record| record.group == self.group);
            of_group.max_by_key(|record| record.started).filter(|_| self.may_have_abandoned_stores(history))
        };
        if let Some(record) = self.own_record(history).or_else(abandoned) {
            return Some(self.with_current_names(record));
        }
        let offsets = history.committed().map(|(_, metadata)| OffsetMetadata::parse(metadata));
        let lists: Vec<Vec<u32>> = offsets.filter_map(|metadata| metadata.stateful_sinks.or(metadata.sinks)).collect();
        let was_written = |sink: &&String| lists.is_empty() || self.is_listed(sink, &lists);
        let sinks = self.sinks.iter().filter(was_written).cloned().collect();
        history.committed().next().map(|_| Self { sinks, ..Self::default() })
    }

    fn relevant<'h>(&self, history: &'h History) -> impl Iterator<Item = &'h Self> {
        let applies = |record: &&Self| self.shares_manifest_with(record) && !record.reset_groups.contains(&self.group);
        history.records.values().filter(applies)
    }

    /// The latest record in this flow's own changelogs.
    fn own_record<'h>(&self, history: &'h History) -> Option<&'h Self> {
        self.changelogs_on_cluster().filter_map(|name| history.records.get(&name)).max_by_key(|record| record.started)
    }

    /// Whether every offset, if there is any, was committed with a store that this flow lacks.
    fn may_have_abandoned_stores(&self, history: &History) -> bool {
        let own: Vec<u32> = self.changelogs_on_cluster().map(|name| hash(name.as_bytes())).collect();
        history.committed().all(|(_, metadata)| changelogs_in(metadata).any(|listed| !own.contains(&listed)))
    }

    /// Finds a store that has missed records, or a removed store whose checkpoint is needed.
    fn store_conflict(&self, history: &History) -> Option<Conflict> {
        let last = self.own_record(history)?;
        let offsets = history.committed().map(|(_, metadata)| metadata);
        let offsets: Vec<&String> = offsets.filter(|metadata| describes_flow(metadata)).collect();
        let is_current = |name: &String| {
            let may_list = |metadata: &&String| {
                let listed: Vec<u32> = changelogs_in(metadata).collect();
                listed.len() >= MAX_CHANGELOG_IDS || listed.contains(&hash(name.as_bytes()))
            };
            offsets.iter().any(may_list) || (offsets.is_empty() && last.changelogs_on_cluster().any(|it| it == *name))
        };
        if let Some(name) =
            self.changelogs_on_cluster().find(|name| history.records.contains_key(name) && !is_current(name))
        {
            return Some(Conflict::Outdated(name));
        }
        let needs_checkpoint = offsets.is_empty() && !self.with_current_names(last).sources.is_disjoint(&self.sources);
        (needs_checkpoint && !last.changelogs.is_subset(&self.changelogs)).then_some(Conflict::LostCheckpoint)
    }
}

/// Whether an offset was committed by a flow, and not by a tool or an earlier release.
fn describes_flow(metadata: &str) -> bool {
    let metadata = OffsetMetadata::parse(metadata);
    !metadata.changelog_ids().is_empty() || metadata.sinks.is_some()
}

/// The hashes of the sinks that the topic of an offset reaches, if a stateless processor has committed it.
pub(super) fn reached_in(metadata: &str) -> Option<Vec<u32>> {
    let metadata = OffsetMetadata::parse(metadata);
    metadata.reached.or(metadata.sinks)
}

/// The hashes of the names of the changelogs with which an offset was committed.
fn changelogs_in(metadata: &str) -> impl Iterator<Item = u32> {
    OffsetMetadata::parse(metadata).changelogs.into_iter().flatten().filter_map(|id| u32::try_from(id >> 32).ok())
}

fn unexpired(holders: &BTreeMap<(String, String), i64>, now: i64) -> BTreeMap<(String, String), i64> {
    let mut holders = holders.clone();
    holders.retain(|_, removed| now.saturating_sub(*removed) < REMOVED_HOLDER_RETENTION);
    holders
}
