//! Decides, once a run holds the lease, whether its plan is still current.
//!
//! Other runs may have changed the cluster since the plan was made, or while it was being made. The plan
//! is therefore computed again under the lease. The run continues if no step is new. It uses the ownership records of
//! the new plan, so that it cannot overwrite another run's update of a shared record.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::lease::LeaseGuard;
use crate::client::target::Target;
use crate::engine::plan::Plan;
use crate::engine::runs::log::RunLog;
use crate::engine::runs::revisions;
use crate::model::error::Error;
use crate::model::run::{Invocation, RunId};
use crate::resource::notice::Notice;
use crate::resource::step::Step;

/// The conditions under which a run starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// It fails if it overlaps with a run of the same manifest.
    Exclusive,
    /// It waits for such a run, and continues unless it may revert that run's commit.
    Queued,
    /// Like `Queued`, and it also fails if it cannot be recorded.
    Strict,
}

/// The plan that replaces `reviewed`; `None` if `reviewed` is still current.
pub(super) async fn update(
    (lease, run_log): (&mut LeaseGuard, &RunLog),
    reviewed: &Plan,
    (invocation, admission): (&Invocation, Admission),
    replan: Option<impl Future<Output = Result<Plan, Error>>>,
) -> Result<Option<Plan>, Error> {
    let is_own = |run: &RunId| run_log.manifest(run).is_none_or(|manifest| manifest == invocation.manifest);
    let later = run_log.after(reviewed.after_run.as_ref()).find(|run| is_own(run));
    let has_moved = revisions::has_moved(reviewed, &invocation.manifest, run_log);
    let overtaken = Error::Overtaken { run: later.or(run_log.last()).unwrap_or(&lease.run).clone() };
    if admission == Admission::Exclusive && (later.is_some() || has_moved) {
        return Err(overtaken);
    }
    let overlaps = later.is_some() || has_moved || open_runs(reviewed).any(|run| run_log.has_ended(run));
    let follows_own = run_log.last().is_none_or(is_own);
    let Some(replan) = replan else {
        let is_current = follows_own || (!lease.has_queued && reviewed.after_run.as_ref() == run_log.last());
        return if is_current { Ok(None) } else { Err(overtaken) };
    };
    if follows_own && !overlaps && !lease.has_queued {
        return Ok(None);
    }
    let fresh = lease.during(replan).await??;
    // Which of two overlapping runs comes second is chance, so it must not decide which commit stays applied.
    if let Some(ancestry) = revisions::ancestry(&fresh)
        && (admission == Admission::Strict || (overlaps && !fresh.steps.is_empty()))
    {
        ancestry.refuse_risk(admission == Admission::Strict)?;
    }
    remainder(reviewed, fresh).map(Some).ok_or(overtaken)
}

/// The runs of the same manifest that had not ended when the plan was made.
fn open_runs(plan: &Plan) -> impl Iterator<Item = &RunId> {
    plan.notices.iter().filter_map(|notice| match notice {
        Notice::RunUnderWay { run, .. } | Notice::RunInterrupted { run, .. } => Some(run),
        _ => None,
    })
}

/// The reviewed steps that are still needed; `None` if the fresh plan has a problem, a step or a risk that is new.
fn remainder(reviewed: &Plan, fresh: Plan) -> Option<Plan> {
    let fresh = fresh.placed_as(reviewed).throttled(reviewed.throttle()).limited_to(reviewed).ok()?;
    let known: BTreeMap<&str, &Step> = reviewed.steps.iter().map(|step| (step.id.as_str(), step)).collect_map();
    let is_reviewed = |step: &Step| known.get(step.id.as_str()).is_some_and(|known| step.does_as_reviewed(known));
    let sees_less = fresh.is_incomplete() && !reviewed.is_incomplete();
    let has_new_problem = fresh.is_blocked() || fresh.problems.iter().any(|it| !reviewed.problems.contains(it));
    if has_new_problem || sees_less || !fresh.steps.iter().all(is_reviewed) {
        return None;
    }
    let needed: BTreeSet<&str> = fresh.steps.iter().map(|step| step.id.as_str()).collect();
    let steps = reviewed.steps.iter().filter(|step| needed.contains(step.id.as_str())).cloned().collect();
    let ancestry = revisions::ancestry(&fresh).cloned();
    let target = reviewed.target.clone().map(|target| Target { ancestry, ..target });
    Some(Plan { steps, target, ..fresh })
}
