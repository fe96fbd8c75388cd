//! Plans partition reassignments on request: to drain a broker, to fill a new one, or to balance the load.
//!
//! A manifest does not declare replica assignments, so the next plan does not revert them.

use std::collections::BTreeSet;

use super::claims::step;
use super::findings::{Findings, Problem, Step};
use super::placement::Placer;
use super::replicas::{ReassignedPartition, ReplicaChange, chosen};
use super::{Change, Plan, Reassign};
use crate::claims::Claims;
use crate::desired::Desired;
use crate::observed::{Observed, PlacedPartition};

/// Plans an even distribution of the replicas of these topics, or of all topics if `topics` is empty.
///
/// If `brokers` is not empty, only those brokers get replicas.
pub fn reassign(observed: &Observed, topics: &BTreeSet<String>, brokers: &BTreeSet<i32>) -> Plan {
    let mut findings = Findings::default();
    let live: BTreeSet<i32> = observed.placement.brokers.keys().copied().collect();
    // Brokers are not observed if no topic matches.
    let absent = brokers.difference(&live).filter(|_| !live.is_empty());
    findings.problems.extend(absent.map(|id| no_broker(*id, &live)));
    let is_clear = findings.problems.is_empty();
    let mut placer = Placer::of(&observed.placement, if brokers.is_empty() { &live } else { brokers });
    for (topic, partitions) in chosen(observed, topics, &mut findings) {
        // An offline broker keeps its replicas, unless the user has listed the target brokers.
        let drained = if brokers.is_empty() {
            Some(partitions.iter().map(|partition| partition.replicas.clone()).collect())
        } else {
            placer.drain(partitions)
        };
        let Some(mut placed) = drained else {
            // If a selected broker is offline, that is the problem to report: with it, there may be enough brokers.
            findings.problems.extend(is_clear.then(|| too_few(topic, partitions, brokers)));
            continue;
        };
        placer.spread(partitions, &mut placed);
        findings.steps.extend(moved(topic, partitions, placed));
    }
    if !findings.problems.is_empty() {
        findings.steps.clear();
    }
    findings.into_plan(&Desired::default(), observed, &Claims::default(), Vec::new())
}

fn moved(topic: &str, partitions: &[PlacedPartition], placed: Vec<Vec<i32>>) -> Option<Step> {
    let all = (0..).zip(partitions.iter().zip(placed));
    let moved: Vec<ReassignedPartition> = all
        .filter(|(_, (seen, after))| seen.replicas != *after)
        .map(|(partition, (seen, after))| ReassignedPartition {
            partition,
            before: seen.replicas.clone(),
            after,
            bytes: seen.bytes,
        })
        .collect();
    let replicas = u32::try_from(moved.first()?.after.len()).unwrap_or(u32::MAX);
    let change = Reassign {
        topic: topic.to_owned(),
        before: replicas,
        after: replicas,
        partitions: moved,
        min_in_sync: None,
        throttle: None,
    };
    Some(Step {
        id: format!("topic/{topic}/reassign"),
        reason: "its replicas are redistributed across brokers".into(),
        ..step(Change::Replicas(ReplicaChange::Reassign(change)))
    })
}

fn no_broker(id: i32, live: &BTreeSet<i32>) -> Problem {
    let live: Vec<String> = live.iter().map(i32::to_string).collect();
    Problem {
        about: format!("broker/{id}"),
        what: format!("the cluster has no live broker {id}"),
        why: "Replicas can be assigned only to live brokers.".into(),
        help: format!("choose from these brokers: {}", live.join(",")),
        details: Vec::new(),
    }
}

fn too_few(topic: &str, partitions: &[PlacedPartition], brokers: &BTreeSet<i32>) -> Problem {
    let max_replicas = partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or_default();
    Problem {
        about: format!("topic/{topic}"),
        what: format!(
            "topic `{topic}` has {max_replicas} replicas, more than the number of selected brokers: {}",
            brokers.len()
        ),
        why: "Each replica of a partition must be on a different broker.".into(),
        help: format!("select at least {max_replicas} brokers"),
        details: Vec::new(),
    }
}
