//! Plans and applies preferred leader elections and partition reassignments.

use std::collections::BTreeSet;

use provision::internal::Observed;
use provision::{Connection, Outcome, Parallelism, Plan, Report};
use serde::Serialize;
use topology::internal::ir::Topology;

use crate::failure::Failure;
use crate::{FORMAT_VERSION, interrupt};

/// The maximum number of requests that [`apply`] has in flight. It equals the default of `--parallelism`.
const PARALLELISM: usize = 8;

/// A change to the leaders or the replicas of partitions.
#[derive(Clone, Debug)]
pub enum ReplicaOperation {
    /// Elect the preferred leaders.
    Elect,
    /// Spread the replicas evenly over brokers.
    Reassign {
        /// The target brokers; all if empty.
        brokers: BTreeSet<i32>,
        /// The replication throttle of each broker, in bytes per second.
        throttle: Option<u64>,
    },
    /// Cancel the reassignments in progress.
    Cancel,
}

impl ReplicaOperation {
    /// Plans the operation for the given topics, or for all topics if `topics` is empty.
    pub fn plan(&self, connection: &Connection, topics: &BTreeSet<String>) -> Result<Plan, Failure> {
        plan_for(self, None, connection, topics)
    }

    /// The explanation of an empty plan.
    pub fn nothing_to_do(&self) -> &'static str {
        match self {
            Self::Elect => "every eligible preferred replica is already the leader",
            Self::Reassign { .. } => "the replicas are already balanced across these brokers",
            Self::Cancel => "no reassignment is in progress",
        }
    }
}

/// Like [`ReplicaOperation::plan`], but skips the manifest's external topics unless `topics` names them.
pub fn plan_for(
    operation: &ReplicaOperation,
    topology: Option<&Topology>,
    connection: &Connection,
    topics: &BTreeSet<String>,
) -> Result<Plan, Failure> {
    let managed = |mut observed: Observed| {
        let declared = topology.into_iter().flat_map(|topology| topology.topics().map(|(_, topic)| topic));
        for topic in declared.filter(|topic| topics.is_empty() && topic.external.is_some()) {
            observed.placement.topics.remove(topic.name.as_str());
        }
        observed
    };
    interrupt::block_on(async {
        Ok(match operation {
            ReplicaOperation::Elect => {
                provision::internal::elect(&managed(provision::internal::replicas(connection).await?), topics)
            }
            ReplicaOperation::Reassign { brokers, throttle } => {
                let observed = managed(provision::internal::placement(connection, topics).await?);
                provision::internal::reassign(&observed, topics, brokers).throttled(*throttle)
            }
            ReplicaOperation::Cancel => {
                provision::internal::cancel(&managed(provision::internal::replicas(connection).await?), topics)
            }
        })
    })
}

/// The report of `topology topic reassignments`.
#[derive(Debug, Serialize)]
pub struct ReassignmentListing {
    format_version: u32,
    /// The reassignments in progress.
    pub reassignments: Vec<Reassignment>,
}

/// A partition whose replicas are moving.
#[derive(Debug, Serialize)]
pub struct Reassignment {
    /// The topic.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The original replicas.
    pub from: Vec<i32>,
    /// The target replicas.
    pub to: Vec<i32>,
}

/// Lists the reassignments in progress in the given topics, or in all topics if `topics` is empty.
pub fn reassignments(connection: &Connection, topics: &[String]) -> Result<ReassignmentListing, Failure> {
    let observed = interrupt::block_on(async { Ok(provision::internal::replicas(connection).await?) })?;
    let mut reassignments = Vec::new();
    for (topic, partitions) in observed.placement.topics.iter().filter(|it| topics.is_empty() || topics.contains(it.0))
    {
        for (partition, state) in (0..).zip(partitions).filter(|(_, state)| state.is_reassigning()) {
            let (from, to) = (state.before(), state.replicas.clone());
            reassignments.push(Reassignment { topic: topic.clone(), partition, from, to });
        }
    }
    Ok(ReassignmentListing { format_version: FORMAT_VERSION, reassignments })
}

/// Applies a plan without reporting progress. If any steps do not complete, the error lists them.
pub fn apply(connection: &Connection, plan: &Plan) -> Result<Report, Failure> {
    let applying = Box::pin(provision::apply(connection, plan, Parallelism::new(PARALLELISM), |_| {}));
    let report = interrupt::block_on(async { Ok(applying.await?) })?;
    let incomplete = report.steps.iter().filter_map(|step| match &step.outcome {
        Outcome::Done { .. } => None,
        Outcome::Failed { why, help } => Some(format!("{}: {why}; {help}", step.step)),
        Outcome::NotAttempted { why } => Some(format!("{}: {why}", step.step)),
    });
    let incomplete = incomplete.collect::<Vec<_>>().join("\n");
    if incomplete.is_empty() {
        return Ok(report);
    }
    Err(Failure::environment(format!(
        "only {} of {} steps completed:\n{incomplete}",
        report.done(),
        report.steps.len()
    )))
}
