//! Compares the links that lead to one state store or sink, before and after an edit.
//!
//! A stage that reads a topic is a link with an empty output, so that its own source is a step like any other.

use std::collections::BTreeSet;

use codec::flow_record::{FlowRecord, Link, TopicGraph};

use super::{PathEdit, PathStart, has};

/// The links that are on only one of two paths.
pub(super) struct PathDifference<'e> {
    /// The flow at the end of the old path.
    pub(super) before: &'e FlowRecord,
    /// The flow at the end of the new path.
    pub(super) after: &'e FlowRecord,
    /// The topic at which both end; `None` if they end at a store.
    pub(super) sink: Option<&'e str>,
    /// The old links from the common topics onwards.
    pub(super) removed: Vec<Link>,
    pub(super) added: Vec<Link>,
    /// All topics of the old path.
    old_topics: BTreeSet<String>,
}

impl PathEdit {
    /// The differences in which a group with a conflict replaces a path.
    pub(super) fn differences(&self) -> Vec<PathDifference<'_>> {
        let mut all = Vec::new();
        for (before, after) in self.recorded.values().filter_map(|old| Some((old, self.declared.get(&old.group)?))) {
            for stage in before.stage_sources.iter().map(|(stage, _)| stage).collect::<BTreeSet<_>>() {
                let ends = [before, after].map(|flow| sources_of(stage, flow));
                all.extend(PathDifference::new([before, after], &ends, None));
            }
        }
        for (old, new) in &self.takeovers {
            let Some((before, after)) = self.recorded.get(old).zip(self.declared.get(new)) else { continue };
            let is_moved = |sink: &&String| self.declared.get(old).is_none_or(|flow| !flow.sinks.contains(*sink));
            for sink in before.sinks.intersection(&after.sinks).filter(is_moved) {
                let ends = [before, after].map(|flow| {
                    flow.links.iter().filter(|link| link.group == flow.group && link.output == *sink).cloned().collect()
                });
                all.extend(PathDifference::new([before, after], &ends, Some(sink)));
            }
        }
        all.retain(|one| one.added.iter().any(|link| self.refused().any(|group| *group == link.group)));
        all
    }
}

impl<'e> PathDifference<'e> {
    /// `ends` are the last links of both paths. `None` if the old path remains.
    fn new([before, after]: [&'e FlowRecord; 2], ends: &[Vec<Link>; 2], sink: Option<&'e str>) -> Option<Self> {
        let old = path(before, &ends[0]);
        let new = path(after, &ends[1]);
        let added: Vec<Link> = new.iter().filter(|link| !has(&old, link)).cloned().collect();
        let gone: Vec<&Link> = old.iter().filter(|link| !has(&new, link)).collect();
        let downstream = TopicGraph::downstream(gone.iter().copied());
        let replaced = downstream.reachable(added.iter().map(|link| link.input.as_str()));
        let removed = gone.iter().copied().filter(|link| replaced.contains(link.input.as_str())).cloned().collect();
        let old_topics = old.iter().map(|link| link.input.clone()).collect();
        (!gone.is_empty()).then_some(Self { before, after, sink, removed, added, old_topics })
    }

    /// Where an added link starts; `None` if its records do not come from a topic that a removed link reads.
    pub(super) fn start_of(&self, link: &Link) -> Option<PathStart> {
        let readers = self.removed.iter().filter(|old| old.input == link.input);
        let groups: BTreeSet<String> = readers.map(|old| old.group.clone()).collect();
        if !groups.is_empty() {
            return Some(PathStart::After(groups));
        }
        let is_derived = !self.removed.is_empty() && self.added.iter().any(|writer| writer.output == link.input);
        (is_derived && !self.old_topics.contains(&link.input)).then_some(PathStart::End)
    }

    /// The groups that must stop before the group of a link can have read its input to the end.
    pub(super) fn running_writers(&self, link: &Link) -> Vec<String> {
        let is_running = |link: &&Link| has(&self.removed, link) || has(&self.before.links, link);
        let writers = self.removed.iter().chain(&self.added).filter(|writer| writer.output == link.input);
        writers.filter(is_running).filter(|_| is_running(&link)).map(|writer| writer.group.clone()).collect()
    }

    /// Whether a link runs before and after the edit, although it is on only one of the paths.
    pub(super) fn is_unchanged(&self, link: &Link) -> bool {
        has(&self.before.links, link) && has(&self.after.links, link)
    }
}

fn sources_of(stage: &str, flow: &FlowRecord) -> Vec<Link> {
    let sources = flow.stage_sources.iter().filter(|(own, _)| own == stage).map(|(_, topic)| topic.clone());
    sources
        .map(|input| Link { input, output: String::new(), group: flow.group.clone(), starts_at_end: false })
        .collect()
}

/// These links, and all links upstream of them.
fn path(flow: &FlowRecord, ends: &[Link]) -> Vec<Link> {
    let upstream = TopicGraph::upstream(&flow.links);
    let topics = upstream.reachable(ends.iter().map(|link| link.input.as_str()));
    flow.links.iter().filter(|link| topics.contains(link.output.as_str())).chain(ends).cloned().collect()
}
