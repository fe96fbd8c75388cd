//! Records the paths that an edit only adds, for services that may not read the changelogs of other processors.
//!
//! Such a service cannot tell whether its new path repeats records. It trusts its own flow record, and offsets that a
//! command has set.

use std::collections::BTreeSet;

use codec::flow_record::{Conflict, FlowRecord, GroupInput, History, TopicGraph};
use provision::Plan;
use provision::plan::Notice;
use topology::internal::compatibility::PathStart;
use topology::internal::ir::Service;

use super::PathMigration;
use crate::failure::Failure;
use crate::operations::plan::migration::needs_savepoint;
use crate::operations::plan::paths::on_cluster;

impl PathMigration<'_> {
    /// Includes the added paths, unless the plan has an unresolved conflict. Returns the `selected` processors that
    /// are skipped because they run: they may have the new flow already, and must not be stopped permanently.
    pub fn include_added(&mut self, plan: &Plan, selected: &[&Service]) -> Result<Vec<String>, Failure> {
        let mut running = Vec::new();
        if plan.notices.iter().any(|it| matches!(it, Notice::RecordsRepeated { .. } | Notice::ResultsStranded { .. })) {
            return Ok(running);
        }
        for flow in self.edit.declared.clone().into_values() {
            let mut services = self.topology.services.iter().filter(|service| service.name.as_str() == flow.service);
            // The migration of its stores records the whole flow.
            if services.any(|service| service.is_aggregate() || needs_savepoint(plan, service)) {
                continue;
            }
            self.record_upstream_links(&flow);
            if selected.iter().all(|service| service.name.as_str() != flow.service) {
                continue;
            }
            let sources = self.unchecked_sources(&flow)?;
            if sources.is_empty() {
                continue;
            }
            if !self.change.changed.contains(&flow.group) && self.runs(&flow.group)? {
                running.push(flow.service);
                continue;
            }
            for topic in sources {
                self.change.new.entry(GroupInput { group: flow.group.clone(), topic }).or_insert(PathStart::Own);
            }
            if let Some(record) = self.record_of(&flow) {
                record.links.extend(flow.links.iter().filter(|link| link.group == flow.group).cloned());
                record.sinks.extend(flow.sinks.iter().cloned());
            }
            self.change.groups.extend((!self.change.groups.contains(&flow.group)).then(|| flow.group.clone()));
            self.change.changed.insert(flow.group);
        }
        Ok(running)
    }

    fn record_upstream_links(&mut self, flow: &FlowRecord) {
        // A record that is too long has no links.
        let Some(recorded) = self.edit.recorded.get(&flow.group).filter(|it| !it.links.is_empty()) else { return };
        let upstream = TopicGraph::upstream(&flow.links);
        let sources = recorded.stage_sources.intersection(&flow.stage_sources);
        let feeding = upstream.reachable(sources.map(|(_, topic)| topic.as_str()));
        let mut added = &flow.links - &recorded.links;
        added.retain(|link| feeding.contains(link.output.as_str()));
        if !added.is_empty()
            && let Some(record) = self.record_of(flow)
        {
            record.links.extend(added);
        }
    }

    /// The record to write for a stateful flow.
    fn record_of(&mut self, flow: &FlowRecord) -> Option<&mut FlowRecord> {
        let recorded = self.edit.recorded.get(&flow.group).filter(|_| !flow.changelogs.is_empty())?;
        let next = || FlowRecord { started: recorded.started.saturating_add(1), ..recorded.clone() };
        Some(self.records.entry(flow.group.clone()).or_insert_with(next))
    }

    /// The sources because of which the service would not start if it could read only its own changelogs.
    fn unchecked_sources(&self, flow: &FlowRecord) -> Result<BTreeSet<String>, Failure> {
        let flow = FlowRecord { prefix: self.topology.prefix().to_owned(), ..flow.clone() };
        let mut history = History::default();
        let mut used = BTreeSet::new();
        for topic in &flow.sources | &flow.sinks {
            let offsets = self.offsets(&GroupInput { group: flow.group.clone(), topic: topic.clone() })?;
            let metadata = offsets.metadata().filter(|_| flow.sources.contains(&topic));
            history.offsets.extend(metadata.map(|metadata| (on_cluster(self.topology, &topic), metadata.encode())));
            used.extend(offsets.has_had_records().then_some(topic));
        }
        history.records.extend(flow.changelogs_on_cluster().zip(self.edit.recorded.get(&flow.group).cloned()));
        if !flow.has_derived_acls && !used.is_disjoint(&flow.sources) && !used.is_disjoint(&flow.new_sinks(&history)) {
            return Ok(flow.sources);
        }
        let unchecked = flow.continue_from(&history).suspected.into_iter().filter_map(|conflict| match conflict {
            Conflict::Unchecked(unchecked) => Some(unchecked.link),
            _ => None,
        });
        Ok(unchecked
            .filter(|link| used.contains(&link.input) && used.contains(&link.output))
            .map(|link| link.input)
            .collect())
    }
}
