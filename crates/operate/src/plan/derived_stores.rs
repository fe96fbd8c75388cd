//! Removes the warning that a new store starts empty, if a migration derives that store from existing rows.

use codec::internal::migration::Derivation;
use codegen::services::{Store, stores};
use provision::Plan;
use provision::plan::{Change, Notice};
use topology::Topology;

pub(super) fn remove_risks(topology: &Topology, plan: &mut Plan) {
    if !plan.notices.iter().any(|notice| matches!(notice, Notice::StoreChanged { .. })) {
        return;
    }
    for store in stores(topology).iter().filter(|store| plan.notices.iter().any(|notice| derives(notice, store))) {
        for step in &mut plan.steps {
            if matches!(&step.change, Change::CreateTopic(new) if new.topic.as_str() == store.changelog.as_str()) {
                step.risks.retain(|risk| !risk.starts_with("New store"));
            }
        }
    }
}

fn derives(notice: &Notice, store: &Store<'_>) -> bool {
    let Notice::StoreChanged { processor, stage, verbs, .. } = notice else { return false };
    let derivation =
        Derivation { from: stage.clone(), stages: [store.stage.name.to_string()].into(), ..Derivation::default() };
    processor == store.service.name.as_str() && derivation.lines().all(|line| verbs.contains(&line))
}
