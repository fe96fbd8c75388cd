//! Checks that a saved plan still describes what applying the manifest would do.

use std::collections::BTreeMap;

use provision::Plan;
use provision::plan::{Step, Unreviewed};
use schema::internal::CollectMap as _;

use crate::failure::Failure;

/// The remaining steps of a saved plan. Fails if the fresh plan has a step that was not reviewed, because the manifest
/// or the cluster has changed.
pub fn remaining_steps(saved: &Plan, fresh: Plan) -> Result<Plan, Failure> {
    if saved.cluster_id != fresh.cluster_id {
        let (planned, actual) = (&saved.cluster_id, &fresh.cluster_id);
        return Err(Failure::usage(format!(
            "the plan was saved for cluster `{planned}`, but this is cluster `{actual}`"
        ))
        .help("select the cluster of the plan, or plan again"));
    }
    let reviewed: BTreeMap<&str, &Step> = saved.steps.iter().map(|step| (step.id.as_str(), step)).collect_map();
    let is_reviewed =
        |step: &Step| reviewed.get(step.id.as_str()).is_some_and(|reviewed| step.does_as_reviewed(reviewed));
    let stale = |what: String| {
        Failure::findings(format!("the plan is stale: {what}"))
            .help("the manifest or the cluster has changed since; plan and review again")
    };
    if let Some(step) = fresh.steps.iter().find(|step| !is_reviewed(step)) {
        return Err(stale(format!("`{}` is not what was reviewed", step.id)));
    }
    let more = |new: Unreviewed| stale(format!("`{}` has a risk that was not reviewed: {}", new.step, new.why));
    fresh.limited_to(saved).map_err(more)
}
