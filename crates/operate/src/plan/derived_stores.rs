//! Makes a plan report each derived store once, and never as starting empty.

use codegen::internal::services::{Store, stores};
use provision::Plan;
use provision::internal::is_empty_state_risk;
use provision::plan::{Change, Notice};
use topology::internal::compatibility::derivable_branches;
use topology::internal::ir::Topology;

pub(super) fn remove_risks(topology: &Topology, plan: &mut Plan) {
    if !plan.notices.iter().any(|notice| matches!(notice, Notice::StoreChanged { .. })) {
        return;
    }
    for store in stores(topology).iter().filter(|store| is_derived(topology, store)) {
        for step in &mut plan.steps {
            if matches!(&step.change, Change::CreateTopic(new) if new.topic.as_str() == store.changelog.as_str()) {
                step.risks.retain(|risk| !is_empty_state_risk(risk));
            }
        }
        if let Some(position) = plan.notices.iter().position(|notice| is_repeated(notice, store, &plan.notices)) {
            plan.notices.remove(position);
        }
    }
}

fn is_derived(topology: &Topology, store: &Store<'_>) -> bool {
    let mut stages = derivable_branches(topology, store.service).into_iter().flat_map(|branch| branch.stages);
    store.service.processor().is_some_and(|processor| stages.any(|id| processor.stage(id).name == store.stage.name))
}

/// Whether this is the notice of a derived store, and that of its base says the same.
fn is_repeated(notice: &Notice, store: &Store<'_>, all: &[Notice]) -> bool {
    let Notice::StoreChanged { processor: own, stage: derived, verbs: lines, .. } = notice else { return false };
    let says_the_same = |other: &Notice| {
        matches!(other, Notice::StoreChanged { processor, stage, verbs, needs_migration: true, .. }
            if processor == own && stage != derived && lines.iter().all(|line| verbs.contains(line)))
    };
    own == store.service.name.as_str() && derived == store.stage.name.as_str() && all.iter().any(says_the_same)
}
