//! Tests plans for the replicas of topics.

use std::collections::BTreeSet;

use super::{desired, existing, ids, observed, topic};
use crate::engine::plan::replicas::reassign;
use crate::engine::plan::{Plan, plan};
use crate::model::config::{KEPT_CONFIG, MIN_ISR, Override};
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::replica::model::{PlacedBroker, PlacedPartition, Reassign, ReassignedPartition, ReplicaChange};
use crate::resource::state::Observed;
use crate::resource::step::Step;

/// Partitions on the first brokers, led by the first one.
pub(super) fn on_first(partitions: u32, replicas: u32) -> Vec<PlacedPartition> {
    let replicas: Vec<i32> = (1..).take(replicas as usize).collect();
    let partition = PlacedPartition {
        leader: Some(1),
        in_sync: replicas.clone(),
        replicas,
        bytes: Some(10),
        ..PlacedPartition::default()
    };
    vec![partition; partitions as usize]
}

fn with(partitions: Vec<PlacedPartition>, config: &[(&str, &str)]) -> Observed {
    let fewest = partitions.iter().map(|partition| partition.replicas.len()).min().unwrap();
    let seen = existing(u32::try_from(partitions.len()).unwrap(), u32::try_from(fewest).unwrap(), config);
    let mut observed = observed(&[("orders", seen)]);
    observed.placement.topics.insert("orders".into(), partitions);
    observed
}

fn reassigned(plan: &Plan) -> &Reassign {
    match &plan.steps[..] {
        [Step { change: Change::Replicas(ReplicaChange::Reassign(change)), .. }] => change,
        steps => panic!("{steps:?}"),
    }
}

#[test]
fn min_isr_is_raised_only_after_new_replicas_are_in_sync() {
    let declared = desired(&[("orders", topic(1, 3, &[(MIN_ISR, "2")]))]);
    let plan = plan(&declared, &with(on_first(1, 1), &[]));
    let change = reassigned(&plan);
    assert_eq!((change.before, change.after, change.bytes()), (1, 3, Some(20)));
    assert_eq!(change.min_in_sync, Some(Override { before: None, after: Some("2".into()), default: None }));
}

#[test]
fn a_matching_reassignment_is_awaited_and_others_are_ignored() {
    let reassigning = |before: &[i32], after: &[i32]| PlacedPartition {
        replicas: after.to_vec(),
        adding: after.iter().copied().filter(|broker| !before.contains(broker)).collect(),
        removing: before.iter().copied().filter(|broker| !after.contains(broker)).collect(),
        leader: Some(before[0]),
        in_sync: before.to_vec(),
        bytes: None,
    };
    let declared = desired(&[("orders", topic(1, 2, &[]))]);
    let followed = plan(&declared, &with(vec![reassigning(&[1], &[1, 3])], &[]));
    assert_eq!(reassigned(&followed).partitions[0].after, [1, 3]);
    assert!(plan(&declared, &with(vec![reassigning(&[1, 2], &[3, 2])], &[])).is_empty());
}

#[test]
fn a_throttle_is_removed_only_while_no_reassignment_runs() {
    let declared = desired(&[("orders", topic(1, 1, &[]))]);
    let mut seen = observed(&[("orders", existing(1, 1, &[(KEPT_CONFIG[0], "0:1,0:3")]))]);
    let foreign = plan(&declared, &seen);
    assert!(foreign.is_empty());
    assert_eq!(foreign.notices, [Notice::ForeignThrottles { topics: vec!["orders".into()] }]);
    seen.placement.throttled.insert("orders".into());
    assert_eq!(ids(&plan(&declared, &seen)), ["topic/orders/throttle"]);
    seen.placement.is_reassigning = true;
    assert!(plan(&declared, &seen).is_empty());
    // An operator has set it on purpose.
    assert!(plan(&declared, &observed(&[("orders", existing(1, 1, &[(KEPT_CONFIG[0], "*")]))])).is_empty());
}

#[test]
fn a_review_still_covers_partitions_that_grow_or_finish_moving() {
    let declared = desired(&[("orders", topic(2, 2, &[]))]);
    let reviewed = plan(&declared, &with(on_first(2, 1), &[]));
    let mut later = reviewed.steps[0].clone();
    let Change::Replicas(ReplicaChange::Reassign(change)) = &mut later.change else { panic!("{later:?}") };
    change.partitions.remove(0);
    change.partitions[0].bytes = Some(99);
    assert!(later.does_as_reviewed(&reviewed.steps[0]));
    let Change::Replicas(ReplicaChange::Reassign(change)) = &mut later.change else { panic!("{later:?}") };
    change.partitions[0].after = vec![9, 1];
    assert!(!later.does_as_reviewed(&reviewed.steps[0]));
    let others = Plan { steps: vec![later], ..reviewed.clone() };
    assert!(
        others.placed_as(&reviewed).steps[0].does_as_reviewed(&reviewed.steps[0]),
        "the reviewed assignment is used"
    );
    assert_eq!(Plan::from_json(&reviewed.to_json()).unwrap(), reviewed);
}

/// Four brokers and a topic that is on the first ones.
fn on_four_brokers() -> Observed {
    let mut observed = with(on_first(4, 2), &[]);
    observed.placement.brokers = (1..=4).map(|id| (id, PlacedBroker::default())).collect();
    observed
}

#[test]
fn a_topic_is_spread_over_the_selected_brokers() {
    let observed = on_four_brokers();
    let on = |brokers: &[i32]| reassign(&observed, &["orders".to_owned()].into(), &brokers.iter().copied().collect());
    let plan = on(&[3, 4]);
    let change = reassigned(&plan);
    assert_eq!((change.before, change.after, change.bytes()), (2, 2, Some(80)));
    assert!(change.partitions.iter().all(|partition| !partition.after.contains(&1) && !partition.after.contains(&2)));
    assert_eq!(reassigned(&on(&[])).bytes(), Some(40), "half of the replicas move to the two empty brokers");
    let problems = |plan: Plan| plan.problems.into_iter().map(|problem| problem.what).collect::<Vec<_>>();
    assert_eq!(problems(on(&[4])), ["topic `orders` has 2 replicas, more than the number of selected brokers: 1"]);
    assert_eq!(problems(on(&[3, 4, 9])), ["the cluster has no live broker 9"]);
}

#[test]
fn a_balanced_topic_is_not_reassigned() {
    let mut observed = on_four_brokers();
    for _ in 0..2 {
        let plan = reassign(&observed, &BTreeSet::new(), &BTreeSet::new());
        for step in &plan.steps {
            let Change::Replicas(ReplicaChange::Reassign(change)) = &step.change else { panic!("{step:?}") };
            for ReassignedPartition { partition, after, .. } in &change.partitions {
                let partitions = observed.placement.topics.get_mut("orders").unwrap();
                partitions[usize::try_from(*partition).unwrap()].replicas.clone_from(after);
            }
        }
    }
    assert!(reassign(&observed, &BTreeSet::new(), &BTreeSet::new()).is_empty());
}
