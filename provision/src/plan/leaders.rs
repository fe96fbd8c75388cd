//! Lets preferred leaders lead again, which after a restart others do in their place.
//!
//! No manifest says who leads: this is planned when somebody asks for it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::claims::step;
use super::findings::{Findings, Notice, Step};
use super::replicas::{ReplicaChange, chosen};
use super::{Change, Plan};
use crate::claims::Claims;
use crate::desired::Desired;
use crate::observed::{Observed, PlacedPartition};

/// A topic whose preferred leaders lead again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectLeaders {
    /// Its name.
    pub topic: String,
    /// The partitions that others lead.
    pub partitions: Vec<ElectedLeader>,
}

/// A partition that gets another leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectedLeader {
    /// Its number.
    pub partition: i32,
    /// The broker that leads it; nobody does if absent.
    pub before: Option<i32>,
    /// The broker that shall lead it.
    pub after: i32,
}

/// The steps after which preferred leaders lead; of these topics, or of all if there are none.
pub fn elect(observed: &Observed, topics: &BTreeSet<String>) -> Plan {
    let mut findings = Findings::default();
    let mut lacking = Vec::new();
    for (topic, partitions) in chosen(observed, topics, &mut findings) {
        let mut elected = Vec::new();
        for (partition, seen) in (0..).zip(partitions) {
            let PlacedPartition { leader: before, in_sync, .. } = seen;
            match seen.replicas.first() {
                Some(after) if *before == Some(*after) => {}
                Some(after) if in_sync.contains(after) => {
                    elected.push(ElectedLeader { partition, before: *before, after: *after });
                }
                _ => lacking.push(format!("{topic}:{partition}")),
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
    findings.notices.extend((!lacking.is_empty()).then_some(Notice::LeadersLacking { partitions: lacking }));
    findings.into_plan(&Desired::default(), observed, &Claims::default(), Vec::new())
}
