//! `apply`: computes or loads a plan, and applies it.

use std::collections::BTreeMap;
use std::path::Path;

use provision::claims::Deletion;
use provision::plan::{Step, Unreviewed};
use provision::{Plan, Purpose};

use crate::args::{ApplyArgs, Global};
use crate::command::Scope;
use crate::connect;
use crate::execution::{Confirmation, PlannedRun, confirm_and_apply};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::invocation::invocation;
use crate::passwords;
use crate::planning::{self, PlanInputs};
use crate::project::{self, Project};
use crate::unresponsive;

pub(crate) fn run(args: &ApplyArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let saved = args.plan.as_deref().map(load).transpose()?;
    // Omitting `--env` does not confirm a target that was ambiguous when the plan was saved.
    let ambiguous = saved.as_ref().and_then(|saved| saved.target.as_ref()).filter(|target| target.ambiguous);
    let env = scope.global.env.clone().or_else(|| ambiguous?.environment.clone());
    let scope = &Scope { global: Global { env, ..scope.global.clone() }, ..*scope };
    let project = Project::load(&scope.global)?;
    let topology = project.deployable(terminal)?;
    let environment = project::environment(topology, &scope.global)?;
    let (connection, target) = connect::target(&project, environment, &args.execution.endpoints, scope)?;
    // Deletions in a saved plan are recomputed with the options that it was saved with.
    let deletion = match &saved {
        Some(saved) => saved.deletion(),
        None => args
            .deletion
            .delete
            .then(|| Deletion { accepted: args.deletion.accept_loss.iter().cloned().collect(), everything: false }),
    };
    let desired = planning::goal(&project, topology, environment, deletion);
    let (plan, compared) = unresponsive::block_on(
        &connection,
        terminal,
        planning::compare((topology, environment), desired, &connection),
    )?;
    let plan = if let Some(saved) = &saved {
        remaining_steps(saved, plan.placed_as(saved))?
    } else {
        planning::show_broken(&project, &compared, terminal);
        plan
    };
    let throttle = args.throttle.rate().or_else(|| saved.as_ref()?.throttle());
    let plan = planning::finish(plan.throttled(throttle), &connection, &target, terminal)?;
    let connection = connection.with_passwords(passwords::read(&project, &plan)?);
    // A saved plan has been reviewed, so it needs no confirmation.
    let confirmation = if args.plan.is_some() {
        Confirmation::Given
    } else {
        Confirmation::Prompt("Apply this plan?", "topology apply")
    };
    let purpose = if plan.destroys { Purpose::Destroy } else { Purpose::Apply };
    let run = Some((invocation(topology, purpose), PlanInputs::Compare((topology, environment), &compared.desired)));
    let work = PlannedRun { plan: &plan, connection: &connection, run };
    confirm_and_apply(&work, &target, confirmation, &args.execution, terminal)
}

/// The remaining steps of a saved plan. Fails if the fresh plan has a step that was not reviewed, because the manifest
/// or the cluster has changed.
fn remaining_steps(saved: &Plan, fresh: Plan) -> Result<Plan, Failure> {
    if saved.cluster_id != fresh.cluster_id {
        let (planned, actual) = (&saved.cluster_id, &fresh.cluster_id);
        return Err(Failure::usage(format!(
            "the plan was saved for cluster `{planned}`, but this is cluster `{actual}`"
        ))
        .help("select the cluster of the plan, or plan again"));
    }
    let reviewed: BTreeMap<&str, &Step> = saved.steps.iter().map(|step| (step.id.as_str(), step)).collect();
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

fn load(path: &Path) -> Result<Plan, Failure> {
    let text = worktree::Files::NAMED
        .open(path)
        .and_then(std::io::read_to_string)
        .map_err(|error| Failure::usage(format!("the plan `{}` could not be read", path.display())).because(&error))?;
    Plan::from_json(&text).map_err(Failure::from)
}
