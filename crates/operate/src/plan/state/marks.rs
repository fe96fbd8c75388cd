//! Leaves a [refusal](Refusal) in the offsets of each processor whose conflict derived ACLs hide from its service.
//!
//! Only an edit that the manifest allows gets one. Deployments that start its flow before the remedy rely on it.

use std::collections::BTreeMap;

use codec::flow_record::{History, Refusal};
use provision::Connection;
use records::Partitions;
use records::offsets::Commit;
use schema::internal::CollectMap as _;
use topology::name::GroupId;

use crate::failure::Failure;
use crate::offsets::Offsets;
use crate::operations::context::ClusterContext;
use crate::operations::plan::PlanReport;

/// The marks that `apply` must commit.
#[derive(Clone, Debug, Default)]
pub struct RefusalMarks(Vec<GroupMarks>);

/// The marks of one processor.
#[derive(Clone, Debug)]
struct GroupMarks {
    processor: String,
    group: GroupId,
    /// The kind of conflict for each source, by its name on the cluster.
    topics: BTreeMap<String, Refusal>,
    /// Whether an earlier run has committed them all.
    exist: bool,
}

impl RefusalMarks {
    /// The marks for the conflicts of a plan.
    pub fn of(report: &PlanReport) -> Self {
        report.marks.clone()
    }

    /// Adds the marks of a processor with this history. Each source gets the conflict whose remedy clears the others.
    pub(super) fn add(
        &mut self,
        (processor, group): (&str, &GroupId),
        conflicts: impl Iterator<Item = (String, Refusal)>,
        history: &History,
    ) {
        let mut topics = BTreeMap::<String, Refusal>::new();
        for (topic, refusal) in conflicts {
            topics.entry(topic).and_modify(|known| *known = refusal.min(*known)).or_insert(refusal);
        }
        let is_marked = |topic: &String| {
            history.offsets.iter().any(|(name, metadata)| name == topic && Refusal::of(metadata).is_some())
        };
        if !topics.is_empty() {
            let exist = topics.keys().all(is_marked);
            self.0.push(GroupMarks { processor: processor.to_owned(), group: group.clone(), topics, exist });
        }
    }

    /// Drops the marks of the processors that a partial plan does not affect.
    pub(crate) fn retain(&mut self, is_affected: impl Fn(&str) -> bool) {
        self.0.retain(|marks| is_affected(&marks.processor));
    }

    /// The processors that the marks stop.
    pub fn processors(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|marks| marks.processor.as_str())
    }

    /// Commits the marks in the topics that exist. Call it before a plan grants ACLs, and again once it has created topics.
    pub fn commit(&self, connection: &Connection) -> Result<(), Failure> {
        if self.0.is_empty() {
            return Ok(());
        }
        let context = ClusterContext::connect(connection.clone())?;
        for marks @ GroupMarks { processor, group, .. } in &self.0 {
            let reason = match marks.commit(&context) {
                Ok(Commit::Done) => continue,
                // The old flow may run again, because it does not read a new source.
                Ok(Commit::Refused) if marks.exist => continue,
                Ok(Commit::Refused) => "it has members".to_owned(),
                Err(failure) => failure.problem(),
            };
            return Err(Failure::environment(format!("cannot mark the offsets of group `{group}`: {reason}")).help(format!(
                "its ACLs hide the conflict from `{processor}`, so only that mark keeps the new flow from starting without the \
                 remedy. Stop `{processor}`, and run `topology apply` again with Read on that group and its sources"
            )));
        }
        Ok(())
    }
}

impl GroupMarks {
    fn commit(&self, context: &ClusterContext) -> Result<Commit, Failure> {
        let status = context.group_status(&self.group)?;
        if !status.consumers.is_empty() {
            return Ok(Commit::Refused);
        }
        let client = Partitions::connect(&context.cluster, Some(self.group.as_str()))?;
        for (topic, refusal) in &self.topics {
            let Some(numbers) = client.of(topic)? else { continue };
            let own = status.partitions.iter().filter(|one| one.topic == *topic);
            let offsets: Offsets =
                own.filter_map(|one| Some(((topic.clone(), one.partition), one.committed?))).collect_map();
            let commit = if offsets.is_empty() {
                let partitions: Vec<_> = numbers.into_iter().map(|number| (topic.clone(), number)).collect();
                let starts: Offsets =
                    client.bounds(&partitions)?.into_iter().map(|(id, bounds)| (id, bounds.first)).collect_map();
                client.commit_replacing_metadata(&starts, |_| refusal.placeholder())?
            } else {
                client.commit_replacing_metadata(&offsets, |metadata| refusal.mark(metadata))?
            };
            if commit == Commit::Refused {
                return Ok(commit);
            }
        }
        Ok(Commit::Done)
    }
}
