//! Compares the path of a new source with the path that it replaces.
//!
//! Both lead from a common topic to a store. The end of the new source separates the records that the store includes
//! from the others only if neither path has a record in transit. A step before the common topic, or after the paths
//! have met again, delivers its records either way.

use std::collections::BTreeSet;

use super::{FlowRecord, Link, TopicGraph};

/// The steps in which the new path and the old path to a store differ.
#[derive(Debug, Default)]
pub struct PathSwitch {
    /// The steps that no longer lead to the store. The output is empty if a stage of the store has read the input.
    pub old: BTreeSet<Link>,
    /// The steps from the common topics to the new source.
    pub new: BTreeSet<Link>,
}

impl FlowRecord {
    /// How the paths to this flow's stores change if it, or a processor upstream, starts to read `source`. `recorded` is
    /// the last record in its changelogs. `is_settled` excludes an old step that an earlier edit has replaced, and with
    /// it the steps upstream.
    pub fn path_switch<E>(
        &self,
        source: &str,
        recorded: &Self,
        mut is_settled: impl FnMut(&Link) -> Result<bool, E>,
    ) -> Result<PathSwitch, E> {
        let recorded = self.with_current_names(recorded);
        let all_links = || recorded.links.iter().chain(&recorded.former_links);
        let (past, present) = (TopicGraph::upstream(all_links()), TopicGraph::upstream(&self.links));
        let origins = present.reachable([source]);
        let feeding = present.reachable(self.stage_sources.iter().map(|(_, topic)| topic.as_str()));

        let mut open = Vec::new();
        for pair @ (stage, topic) in &recorded.stage_sources {
            if self.stage_sources.iter().any(|(own, _)| own == stage) {
                let (input, group) = (topic.clone(), recorded.group.clone());
                let step = Link { input, output: String::new(), group, starts_at_end: false };
                open.push((step, self.stage_sources.contains(pair)));
            }
        }
        let (mut switch, mut seen, mut common) = (PathSwitch::default(), BTreeSet::new(), BTreeSet::new());
        while let Some((step, is_kept)) = open.pop() {
            if past.reachable([step.input.as_str()]).is_disjoint(&origins) || (!is_kept && is_settled(&step)?) {
                continue;
            }
            if let Some(topic) = origins.get(step.input.as_str()) {
                common.extend((!is_kept).then_some(*topic));
            } else if seen.insert(step.input.clone()) {
                let is_fed = feeding.contains(step.input.as_str());
                let writers = all_links().filter(|link| link.output == step.input);
                open.extend(writers.map(|link| (link.clone(), is_fed && link.is_in(&self.links))));
            }
            switch.old.extend((!is_kept).then_some(step));
        }

        let downstream = TopicGraph::downstream(&self.links);
        let derived = downstream.reachable(common);
        let is_new = |link: &&Link| derived.contains(link.input.as_str()) && origins.contains(link.output.as_str());
        switch.new = self.links.iter().filter(is_new).cloned().collect();
        Ok(switch)
    }
}
