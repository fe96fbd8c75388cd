//! The plans of manual replica operations, and the options of a plan that concern its reassignments.

use std::collections::BTreeSet;

use super::Plan;
use crate::resource::change::Change;
use crate::resource::ownership::Claims;
use crate::resource::replica;
use crate::resource::replica::model::{ReassignedPartition, ReplicaChange};
use crate::resource::replica::risk::{THROTTLED, UNTHROTTLED};
use crate::resource::state::{Desired, Observed};
use crate::resource::step::Findings;

/// Plans an even distribution of the replicas of these topics, or of all topics if `topics` is empty.
///
/// If `brokers` is not empty, only those brokers get replicas.
pub fn reassign(observed: &Observed, topics: &BTreeSet<String>, brokers: &BTreeSet<i32>) -> Plan {
    without_manifest(replica::manual::reassign(observed, topics, brokers), observed)
}

/// Plans the cancellation of the reassignments of these topics, or of all topics if `topics` is empty.
pub fn cancel(observed: &Observed, topics: &BTreeSet<String>) -> Plan {
    without_manifest(replica::manual::cancel(observed, topics), observed)
}

/// Plans preferred leader elections for these topics, or for all topics if `topics` is empty.
pub fn elect(observed: &Observed, topics: &BTreeSet<String>) -> Plan {
    without_manifest(replica::manual::elect(observed, topics), observed)
}

fn without_manifest(findings: Findings, observed: &Observed) -> Plan {
    findings.into_plan(&Desired::default(), observed, &Claims::default(), Vec::new())
}

impl Plan {
    /// Throttles the plan's reassignments to this many bytes per second for each broker.
    #[must_use]
    pub fn throttled(mut self, throttle: Option<u64>) -> Self {
        let Some(rate) = throttle else { return self };
        for step in &mut self.steps {
            let Change::Replicas(ReplicaChange::Reassign(change)) = &mut step.change else { continue };
            if change.partitions.iter().any(|partition| partition.copies().next().is_some()) {
                change.throttle = Some(rate);
                step.risks.retain(|risk| risk != UNTHROTTLED);
                step.risks.push(THROTTLED.to_owned());
            }
        }
        self
    }

    /// Uses the reviewed replica assignments for partitions that have not moved since. Otherwise any new topic on a
    /// broker would change the assignment.
    #[must_use]
    pub fn placed_as(mut self, reviewed: &Self) -> Self {
        for step in &mut self.steps {
            let Change::Replicas(ReplicaChange::Reassign(change)) = &mut step.change else { continue };
            let known = reviewed.steps.iter().find(|known| known.id == step.id).map(|known| &known.change);
            let Some(Change::Replicas(ReplicaChange::Reassign(known))) = known else { continue };
            for partition in change.partitions.iter_mut().filter(|_| change.after == known.after) {
                let is_same = |known: &&ReassignedPartition| {
                    (known.partition, &known.before) == (partition.partition, &partition.before)
                };
                if let Some(same) = known.partitions.iter().find(is_same) {
                    partition.after.clone_from(&same.after);
                }
            }
        }
        self
    }

    /// The rate that was passed to [`Plan::throttled`].
    pub fn throttle(&self) -> Option<u64> {
        self.steps.iter().find_map(|step| match &step.change {
            Change::Replicas(ReplicaChange::Reassign(change)) => change.throttle,
            _ => None,
        })
    }
}
