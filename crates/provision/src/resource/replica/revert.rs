//! Returns replicas to the brokers that had them before a run.
//!
//! Only partitions that have not moved since the run are reverted. Partitions that were added since are left for the
//! next plan.

use std::collections::{BTreeMap, BTreeSet};

use super::diff::reassign;
use super::model::{PlacedPartition, Reassign, ReassignedPartition, ReplicaChange};
use crate::model::config::MIN_ISR;
use crate::resource::change::Change;
use crate::resource::revert::{Reversal, RevertState, missing};
use crate::resource::run::RunStep;
use crate::resource::state::Observed;
use crate::resource::step::Step;
use crate::resource::topic::model::{AlterConfig, DesiredTopic};

pub(crate) fn reversal(change: &ReplicaChange) -> Reversal {
    match change {
        ReplicaChange::Reassign(change) => Reversal::by(Change::Replicas(ReplicaChange::Reassign(moved_back(change)))),
        _ => Reversal::never("Leader elections and cancelled reassignments are not reverted."),
    }
}

/// Moves the replicas back to their previous brokers. A temporary `min.insync.replicas` depends on the cluster's state,
/// and is added later.
fn moved_back(change: &Reassign) -> Reassign {
    let back = |moved: &ReassignedPartition| {
        let ReassignedPartition { partition, before, after, .. } = moved.clone();
        ReassignedPartition { partition, before: after, after: before, bytes: None }
    };
    Reassign {
        topic: change.topic.clone(),
        before: change.after,
        after: change.before,
        partitions: change.partitions.iter().map(back).collect(),
        min_in_sync: None,
        throttle: None,
    }
}

/// Checks the partitions that a run has moved. `back` is the reassignment that reverts the move.
pub(crate) fn check(back: Reassign, observed: &Observed) -> RevertState {
    let Some(seen) = observed.placement.topics.get(&back.topic) else { return missing() };
    let mut partitions = Vec::new();
    for moved in back.partitions {
        let Some(now) = usize::try_from(moved.partition).ok().and_then(|number| seen.get(number)) else {
            return missing();
        };
        if now.replicas == moved.after {
            continue;
        }
        if let Some(why) = obstacle(&moved, now, observed) {
            return RevertState::Blocked(why);
        }
        partitions.push(ReassignedPartition { before: now.replicas.clone(), bytes: now.bytes, ..moved });
    }
    if partitions.is_empty() {
        return RevertState::Reverted;
    }
    RevertState::Pending(Change::Replicas(ReplicaChange::Reassign(Reassign { partitions, ..back })))
}

/// For topics that regain replicas, defers raising `min.insync.replicas` until the new replicas are in sync.
pub(crate) fn defer_min_isr(steps: &mut Vec<Step>, observed: &Observed) {
    for at in 0..steps.len() {
        let Change::Replicas(ReplicaChange::Reassign(change)) = steps[at].change.clone() else { continue };
        let Some((seen, name)) = observed.topics.get(&change.topic).zip(change.topic.parse().ok()) else { continue };
        let mut config = seen.config.clone();
        let settings = steps.iter_mut().find_map(|step| match &mut step.change {
            Change::AlterConfig(settings) if settings.topic == name => Some(&mut settings.config),
            _ => None,
        });
        if let Some(value) = settings.as_ref().and_then(|settings| settings.get(MIN_ISR)) {
            match &value.after {
                Some(after) => drop(config.insert(MIN_ISR.to_owned(), after.clone())),
                None => drop(config.remove(MIN_ISR)),
            }
        }
        let wanted = DesiredTopic {
            partitions: seen.partitions,
            keeps_partitions: true,
            replication_factor: change.after,
            config,
        };
        let change = reassign(&name, &wanted, seen, change.partitions);
        if let Some(settings) = settings.filter(|_| change.min_in_sync.is_some()) {
            settings.remove(MIN_ISR);
        }
        steps[at].change = Change::Replicas(ReplicaChange::Reassign(change));
    }
    steps.retain(|step| !matches!(&step.change, Change::AlterConfig(change) if change.config.is_empty()));
}

/// The steps of a run, with each `min.insync.replicas` change of a reassignment moved into a config step.
pub(crate) fn split_min_isr(steps: &[RunStep]) -> Vec<RunStep> {
    let mut steps = steps.to_vec();
    let mut config_steps = Vec::new();
    for step in &mut steps {
        let Change::Replicas(ReplicaChange::Reassign(change)) = &mut step.change else { continue };
        let deferred = change.min_in_sync.take().filter(|value| value.before != value.after);
        let Some((value, topic)) = deferred.zip(change.topic.parse().ok()) else { continue };
        let config = BTreeMap::from([(MIN_ISR.to_owned(), value)]);
        let change = Change::AlterConfig(AlterConfig { topic, config });
        config_steps.push(RunStep { id: step.id.replace("/replicas", "/config"), change, ..step.clone() });
    }
    for new in config_steps {
        // All config changes of a topic belong in one step.
        match (steps.iter_mut().find(|known| known.id == new.id).map(|known| &mut known.change), new.change.clone()) {
            (Some(Change::AlterConfig(known)), Change::AlterConfig(change)) => known.config.extend(change.config),
            _ => steps.push(new),
        }
    }
    steps
}

/// Why a partition cannot be moved back.
fn obstacle(moved: &ReassignedPartition, now: &PlacedPartition, observed: &Observed) -> Option<String> {
    let set = |brokers: &[i32]| brokers.iter().copied().collect::<BTreeSet<i32>>();
    if set(&now.replicas) != set(&moved.before) {
        return Some(format!("partition {} has been reassigned since", moved.partition));
    }
    let offline = moved.after.iter().find(|broker| !observed.placement.brokers.contains_key(broker))?;
    Some(format!("broker {offline}, which had replicas of it, is offline"))
}
