//! Hands the records of a common topic over from an old path of processors to the new one.
//!
//! No transaction spans the offsets of several groups, so the `Replaced` mark decides which path may run. The new
//! offsets are committed with that mark, then the old ones get it, and only then do the new ones lose it. A second run
//! tells from the marks how far the first has come. The flow records are written last, and end the migration.
//!
//! * `input`: the offsets of one group in one topic.
//! * `added`: the paths that replace no other.
//! * `stop`: stops the groups, upstream first.
//! * `gaps`: finds the records that the handover would skip or repeat.
//! * `handover`: moves the offsets.

mod input;
mod added;
mod stop;
mod gaps;
mod handover;

use std::collections::BTreeMap;

use codec::flow_record::FlowRecord;
use provision::Plan;
use provision::plan::Notice;
use records::Writer;
use records::write::NewRecord;
use schema::internal::CollectMap as _;
use topology::internal::compatibility::{PathChange, PathEdit, PathStart};
use topology::internal::ir::{Cluster, Topology};

use crate::event::Observer;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::operations::plan::migration::needs_savepoint;
use crate::operations::plan::paths;
use crate::{flow_records, interrupt};

/// A change of paths that has been planned, but not started.
#[derive(Debug)]
pub struct PathMigration<'a> {
    context: &'a ClusterContext,
    topology: &'a Topology,
    edit: PathEdit,
    change: PathChange,
    /// The flow record to write for each group.
    records: BTreeMap<String, FlowRecord>,
    /// The processors whose stores are migrated afterwards, when their old flow can no longer drain anything.
    converted: Vec<String>,
    /// Whether records may be skipped or repeated.
    is_forced: bool,
}

impl<'a> PathMigration<'a> {
    /// The change that a plan reports, which may be [empty](Self::is_empty).
    pub fn prepare(context: &'a ClusterContext, topology: &'a Topology, plan: &Plan) -> Result<Self, Failure> {
        let conflicts = plan.notices.iter().find_map(|notice| match notice {
            Notice::PathChanged { conflicts, .. } => Some(conflicts.as_slice()),
            _ => None,
        });
        let edit = paths::edit(topology, conflicts.unwrap_or_default(), context.client.topics()?, &context.connection);
        let edit = interrupt::block_on(async { Ok(Box::pin(edit).await) })?;
        let change = edit.change().map_err(|reason| refusal(&reason, "run the command again"))?;
        let records = edit.records_after(&change).into_iter().map(|flow| (flow.group.clone(), flow)).collect_map();
        let converted = topology.services.iter().filter(|service| needs_savepoint(plan, service));
        let converted = converted.map(|service| service.name.to_string()).collect();
        let mut migration = Self { context, topology, edit, change, records, converted, is_forced: false };
        let environment = topology.environment(context.environment.as_deref());
        if environment.is_none_or(|environment| matches!(environment.cluster, Cluster::External(_))) {
            migration.name_unmarked_writers();
            if migration.change.new.values().any(|start| *start == PathStart::Table) {
                migration
                    .change
                    .losses
                    .insert("a result that is deleted during the switch stays in its sink".to_owned());
            }
        }
        Ok(migration)
    }

    /// Whether there is nothing to do.
    pub fn is_empty(&self) -> bool {
        self.change.new.is_empty() && self.records.is_empty()
    }

    /// A line for each effect.
    pub fn lines(&self) -> Vec<String> {
        if self.is_empty() { Vec::new() } else { self.change.lines() }
    }

    /// Whether state or results are lost.
    pub fn needs_consent(&self) -> bool {
        !self.change.losses.is_empty()
    }

    /// The processors whose new version must be started afterwards.
    pub fn processors(&self) -> Vec<String> {
        self.edit.services(&self.change)
    }

    /// Stops the old path, and lets the new one start. The instances of `topology up` stay stopped.
    pub fn run(&self, observer: &dyn Observer) -> Result<(), Failure> {
        let mut stopped = self.stop(observer)?;
        self.require_no_gap()?;
        let mut hand_over = || {
            self.close_old_path()?;
            stopped
                .extract_if(.., |group| self.is_unmarked(group))
                .try_for_each(|group| self.release(group, observer))?;
            self.open_new_path()?;
            self.write_records()
        };
        hand_over().map_err(|failure| {
            failure.help("run the command again to finish the migration; until then, at most one of the paths can run")
        })?;
        stopped.into_iter().try_for_each(|group| self.release(group, observer))
    }

    /// Corrects the help of a failure after [`run`](Self::run).
    pub fn explain(&self, failure: Failure) -> Failure {
        if self.change.old.is_empty() {
            return failure;
        }
        failure.help("the path was switched, so do not start the previous version; run the command again")
    }

    /// Adds a loss for each old version that could still write to a store beside the new path. Its offsets have no
    /// mark, and ACLs can hide the changelog that would stop it.
    fn name_unmarked_writers(&mut self) {
        for (input, old) in self.change.old.iter().filter(|(_, old)| old.successor.is_none()) {
            let Some(flow) = self.edit.declared.get(&input.group) else { continue };
            let feeds_store = |sink: &&String| {
                self.edit.declared.values().flat_map(|other| &other.downstream_stores).any(|(topic, _)| topic == *sink)
            };
            for sink in old.outputs.difference(&flow.sinks).filter(feeds_store) {
                self.change.losses.insert(format!(
                    "the old version of `{}` repeats records if it starts again: revoke its Write on `{sink}` \
                     afterwards, as `topology apply --delete` does for a derived ACL",
                    flow.service
                ));
            }
        }
    }

    fn write_records(&self) -> Result<(), Failure> {
        let existing = self.context.client.topics()?;
        let records = self.records.values().flat_map(|flow| {
            flow.changelogs_on_cluster()
                .filter(|topic| existing.contains(topic))
                .map(|topic| flow_records::changelog_record(topic, flow))
        });
        let records: Vec<NewRecord> = records.collect();
        interrupt::block_on(async { Ok(Writer::connect(&self.context.cluster)?.write(&records, |_| {}).await?) })
    }

    fn group_id(&self, group: &str) -> String {
        format!("{}{group}", self.topology.prefix())
    }
}

fn refusal(reason: &str, remedy: &str) -> Failure {
    Failure::findings(format!("cannot migrate the path: {reason}")).help(format!("{remedy}; no offset was moved"))
}
