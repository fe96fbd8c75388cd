//! Plans preferred leader elections, which restore the leaders after a broker restart.
//!
//! A manifest does not declare leaders, so elections are planned only on request.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::claims::step;
use super::findings::{Findings, Notice, Step};
use super::replicas::{ReplicaChange, chosen};
use super::{Change, Plan};
use crate::claims::Claims;
use crate::desired::Desired;
use crate::observed::{Observed, PlacedPartition};

/// A preferred leader election for a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectLeaders {
    /// Its name.
    pub topic: String,
    /// The partitions that are not led by their preferred leader.
    pub partitions: Vec<ElectedLeader>,
}

/// A partition that gets another leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectedLeader {
    /// Its number.
    pub partition: i32,
    /// The current leader, if any.
    pub before: Option<i32>,
    /// The preferred leader.
    pub after: i32,
}

/// Plans preferred leader elections for these topics, or for all topics if `topics` is empty.
pub fn elect(observed: &Observed, topics: &BTreeSet<String>) -> Plan {
    let mut findings = Findings::default();
    let mut out_of_sync = Vec::new();
    for (topic, partitions) in chosen(observed, topics, &mut findings) {
        let mut elected = Vec::new();
        for (partition, seen) in (0..).zip(partitions) {
            let PlacedPartition { leader: before, in_sync, .. } = seen;
            match seen.replicas.first() {
                Some(after) if *before == Some(*after) => {}
                Some(after) if in_sync.contains(after) => {
                    elected.push(ElectedLeader { partition, before: *before, after: *after });
                }
                _ => out_of_sync.push(format!("{topic}:{partition}")),
            }
        }
        if !elected.is_empty() {
            let change = ReplicaChange::ElectLeaders(ElectLeaders { topic: topic.clone(), partitions: elected });
            findings.steps.push(Step {
                id: format!("topic/{topic}/leaders"),
                reason: "some partitions are not led by their preferred leader".into(),
                ..step(Change::Replicas(change))
            });
        }
    }
    findings.notices.extend((!out_of_sync.is_empty()).then_some(Notice::LeadersLacking { partitions: out_of_sync }));
    findings.into_plan(&Desired::default(), observed, &Claims::default(), Vec::new())
}
