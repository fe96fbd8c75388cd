//! Decides, once a run holds the lease, whether its plan is still current.
//!
//! Runs of other manifests may have changed the cluster since the plan was made, or while it was being made. The plan
//! is therefore computed again under the lease. The run continues if no step is new. It uses the ownership records of
//! the new plan, so that it cannot overwrite another run's update of a shared record.

use std::collections::{BTreeMap, BTreeSet};

use super::lease::LeaseGuard;
use crate::engine::plan::Plan;
use crate::engine::runs::log::RunLog;
use crate::model::error::Error;
use crate::model::run::Invocation;
use crate::resource::step::Step;

/// The plan that replaces `reviewed`; `None` if `reviewed` is still current.
pub(super) async fn update(
    (lease, run_log): (&mut LeaseGuard, &RunLog),
    reviewed: &Plan,
    invocation: &Invocation,
    replan: Option<impl Future<Output = Result<Plan, Error>>>,
) -> Result<Option<Plan>, Error> {
    let Some(last) = run_log.last() else { return Ok(None) };
    let is_own = |run| run_log.manifest(run).is_none_or(|manifest| manifest == invocation.manifest);
    if let Some(run) = run_log.after(reviewed.after_run.as_ref()).find(|run| is_own(run)) {
        return Err(Error::Overtaken { run: run.clone() });
    }
    let overtaken = || Error::Overtaken { run: last.clone() };
    match replan {
        _ if is_own(last) => Ok(None),
        Some(replan) => remainder(reviewed, lease.during(replan).await??).map(Some).ok_or_else(overtaken),
        None if lease.has_queued || reviewed.after_run.as_ref() != Some(last) => Err(overtaken()),
        None => Ok(None),
    }
}

/// The reviewed steps that are still needed; `None` if the fresh plan has a problem, a step or a risk that is new.
fn remainder(reviewed: &Plan, fresh: Plan) -> Option<Plan> {
    let fresh = fresh.placed_as(reviewed).throttled(reviewed.throttle()).limited_to(reviewed).ok()?;
    let known: BTreeMap<&str, &Step> = reviewed.steps.iter().map(|step| (step.id.as_str(), step)).collect();
    let is_reviewed = |step: &Step| known.get(step.id.as_str()).is_some_and(|known| step.does_as_reviewed(known));
    let sees_less = fresh.is_incomplete() && !reviewed.is_incomplete();
    if fresh.is_blocked() || sees_less || !fresh.steps.iter().all(is_reviewed) {
        return None;
    }
    let needed: BTreeSet<&str> = fresh.steps.iter().map(|step| step.id.as_str()).collect();
    let steps = reviewed.steps.iter().filter(|step| needed.contains(step.id.as_str())).cloned().collect();
    Some(Plan { steps, ..fresh })
}
