//! Plans the cancellation of reassignments, which returns partitions to their original replicas.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::claims::step;
use super::findings::{Findings, Step};
use super::replicas::{ReassignedPartition, ReplicaChange, chosen};
use super::{Change, Plan};
use crate::claims::Claims;
use crate::desired::Desired;
use crate::observed::{Observed, PlacedPartition};

/// Cancels the reassignment of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CancelReassignment {
    /// Its name.
    pub topic: String,
    /// The partitions, each going from its target replicas back to its original replicas.
    pub partitions: Vec<ReassignedPartition>,
}

/// Plans the cancellation of the reassignments of these topics, or of all topics if `topics` is empty.
pub fn cancel(observed: &Observed, topics: &BTreeSet<String>) -> Plan {
    let mut findings = Findings::default();
    for (topic, partitions) in chosen(observed, topics, &mut findings) {
        let running = (0..).zip(partitions).filter(|(_, seen)| seen.is_reassigning());
        let back = |(partition, seen): (i32, &PlacedPartition)| ReassignedPartition {
            partition,
            before: seen.replicas.clone(),
            after: seen.before(),
            bytes: None,
        };
        let partitions: Vec<ReassignedPartition> = running.map(back).collect();
        if !partitions.is_empty() {
            let change = ReplicaChange::Cancel(CancelReassignment { topic: topic.clone(), partitions });
            findings.steps.push(Step {
                id: format!("topic/{topic}/cancel"),
                reason: "cancelling its reassignment was requested".into(),
                ..step(Change::Replicas(change))
            });
        }
    }
    findings.into_plan(&Desired::default(), observed, &Claims::default(), Vec::new())
}
