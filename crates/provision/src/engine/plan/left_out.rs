//! Lets a plan with problems run the steps that are safe despite them.
//!
//! A problem blocks its resource, the resources that depend on it as they do for `--target`, and every deletion of data.
//! A problem that names no resource blocks the whole plan.

use std::collections::BTreeSet;

use topology::internal::access::{Acl, Right};
use topology::internal::ir::Topology;

use super::Plan;
use crate::model::problem::Problem;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::selection::{blocked_resources, problem_resource};
use crate::resource::state::{Desired, Observed};
use crate::resource::step::Step;
use crate::text::Paint;

/// Removes the steps that the problems block, if any other step remains. `also_blocked` are the resources that the caller
/// knows to depend on a problem.
pub fn leave_out_blocked(plan: &mut Plan, state: (&Topology, &Desired, &Observed), also_blocked: Vec<Claimed>) {
    let (_, desired, _) = state;
    let changed: BTreeSet<Claimed> = plan.steps.iter().map(|step| step.change.resource()).collect();
    let resources = |problem: &Problem| problem_resource(problem, desired, &changed);
    let named: Option<Vec<Vec<Claimed>>> = plan.problems.iter().map(resources).collect();
    let Some(named) = named.filter(|_| !plan.problems.is_empty() && !plan.destroys) else { return };
    // Clients must not move to a renamed topic before its records have.
    let copies = plan.steps.iter().filter(|step| matches!(step.change, Change::CopyRecords(_)));
    let roots = named.into_iter().flatten().chain(also_blocked).chain(copies.map(|step| step.change.resource()));
    let blocked = blocked_resources(roots.collect(), &changed, state);
    let is_blocked = |step: &Step| blocked.contains(&step.change.resource());
    // A removed grant may have been replaced by one that is not usable yet.
    let is_on_blocked_topic = |acl: &Acl| {
        let mut topics = blocked.iter().filter_map(|it| if let Claimed::Topic(name) = it { Some(name) } else { None });
        topics.any(|name| acl.right.allows(&Right::topic(acl.right.operation, name)))
    };
    let grants_wait = plan
        .steps
        .iter()
        .any(|step| matches!(&step.change, Change::GrantRight(acl) if is_blocked(step) || is_on_blocked_topic(acl)));
    let revokes = |step: &Step| step.withdraws() && !matches!(step.change, Change::DeleteVersion(_)) && !grants_wait;
    let deletions: BTreeSet<&str> =
        plan.destructive_steps().filter(|it| !revokes(it)).map(|it| it.id.as_str()).collect();
    let waits = |step: &&Step| {
        is_blocked(step) || deletions.contains(step.id.as_str()) || matches!(step.change, Change::SnapshotTables(_))
    };
    let steps: Vec<String> = plan.steps.iter().filter(waits).map(|step| step.id.clone()).collect();
    if steps.len() == plan.steps.len() {
        return;
    }
    let ids: BTreeSet<&String> = steps.iter().collect();
    let changes = plan.steps.iter().filter(|step| ids.contains(&step.id)).map(summary).collect();
    plan.mended.retain(|repair| !blocked.contains(&repair.claimed));
    plan.steps.retain(|step| !ids.contains(&step.id));
    plan.claims.retain(|claim| !ids.contains(&claim.step));
    plan.stakes.iter_mut().for_each(|stakes| stakes.retain(|stake| !ids.contains(&stake.step)));
    let uses = &mut plan.external_uses;
    // The cluster may still have what the manifest declared before, so no record of a dependency is deleted.
    uses.removed.clear();
    uses.added.retain(|used| !blocked.contains(&Claimed::Topic(used.topic.clone())));
    uses.baselines.known.retain(|claimed, _| !blocked.contains(claimed));
    uses.baselines.missing.retain(|claimed| !blocked.contains(claimed));
    plan.notices.insert(0, Notice::LeftOut { steps, changes });
}

/// The change of a step on one line.
fn summary(step: &Step) -> String {
    let mut text = String::new();
    step.render_change(&mut text, Paint::new(false));
    let lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.collect::<Vec<_>>().join(", ")
}

/// The ids of the steps that were left out; `None` unless the plan can be applied despite problems.
pub fn left_out_steps(plan: &Plan) -> Option<&[String]> {
    plan.notices.iter().find_map(|notice| match notice {
        Notice::LeftOut { steps, .. } => Some(steps.as_slice()),
        _ => None,
    })
}
