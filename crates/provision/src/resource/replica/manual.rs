//! Plans the operations that a user requests explicitly: rebalancing replicas, cancelling reassignments, and electing
//! preferred leaders.
//!
//! A manifest declares neither replica assignments nor leaders, so the next plan does not revert these operations.

use std::collections::BTreeSet;

use super::model::{
    CancelReassignment, ElectLeaders, ElectedLeader, PlacedPartition, Reassign, ReassignedPartition, ReplicaChange,
};
use super::placement::Placer;
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::state::Observed;
use crate::resource::step::{Findings, Step};

/// The findings of [`plan::reassign`](crate::plan::reassign).
pub(crate) fn reassign(observed: &Observed, topics: &BTreeSet<String>, brokers: &BTreeSet<i32>) -> Findings {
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
    findings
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
    Some(Step::new(
        format!("topic/{topic}/reassign"),
        "its replicas are redistributed across brokers",
        Change::Replicas(ReplicaChange::Reassign(change)),
    ))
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

/// The findings of [`plan::cancel`](crate::plan::cancel).
pub(crate) fn cancel(observed: &Observed, topics: &BTreeSet<String>) -> Findings {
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
            findings.steps.push(Step::new(
                format!("topic/{topic}/cancel"),
                "cancelling its reassignment was requested",
                Change::Replicas(change),
            ));
        }
    }
    findings
}

/// The findings of [`plan::elect`](crate::plan::elect).
pub(crate) fn elect(observed: &Observed, topics: &BTreeSet<String>) -> Findings {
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
            findings.steps.push(Step::new(
                format!("topic/{topic}/leaders"),
                "some partitions are not led by their preferred leader",
                Change::Replicas(change),
            ));
        }
    }
    findings.notices.extend((!out_of_sync.is_empty()).then_some(Notice::LeadersLacking { partitions: out_of_sync }));
    findings
}

/// The named topics, or all topics, among those whose replica assignment was observed.
fn chosen<'o>(
    observed: &'o Observed,
    topics: &'o BTreeSet<String>,
    findings: &mut Findings,
) -> impl Iterator<Item = (&'o String, &'o Vec<PlacedPartition>)> + use<'o> {
    let unknown = topics.iter().filter(|name| !observed.topics.contains_key(*name));
    findings.problems.extend(unknown.map(|name| Problem {
        about: format!("topic/{name}"),
        what: format!("the cluster has no topic `{name}`"),
        why: "No topic is changed while one of the names is unknown.".into(),
        help: "check the spelling; `topology plan` lists the topics".into(),
        details: Vec::new(),
    }));
    observed.placement.topics.iter().filter(|(name, _)| topics.is_empty() || topics.contains(*name))
}
