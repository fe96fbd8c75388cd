//! `apply`: computes or loads a plan, and applies it.

use std::path::Path;

use operate::internal::invocation::invocation;
use operate::internal::local::worker::LocalWorker;
use operate::internal::passwords;
use operate::internal::plan::{self, PlanInputs, RefusalMarks};
use operate::plan::PlanReport;
use provision::claims::Deletion;
use provision::{Plan, Purpose};

use crate::args::{ApplyArgs, Global};
use crate::command::Scope;
use crate::execution::{Confirmation, PlannedRun, apply_and_report, confirm};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{planning, target, unresponsive};

pub(crate) fn run(args: &ApplyArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let saved = args.plan.as_deref().map(load).transpose()?;
    // Omitting `--env` does not confirm a target that was ambiguous when the plan was saved.
    let ambiguous = saved.as_ref().and_then(|saved| saved.target.as_ref()).filter(|target| target.ambiguous);
    let env = scope.global.env.clone().or_else(|| ambiguous?.environment.clone());
    let scope = &Scope { global: Global { env, ..scope.global.clone() }, ..*scope };
    let project = scope.global.project()?;
    let topology = project.deployable(terminal)?;
    let environment = scope.global.environment(topology)?;
    let worker = LocalWorker::of(&project, topology, environment).filter(|_| !args.skip_connectors);
    worker.map(LocalWorker::check_running).transpose()?;
    let (connection, target) = target::connect(&project, environment, &args.execution.endpoints, scope)?;
    let connection = if args.skip_connectors { planning::without_connectors(connection, terminal) } else { connection };
    let mut request = planning::request(&project, topology, environment);
    // Deletions in a saved plan are recomputed with the options that it was saved with.
    request.purge = match &saved {
        Some(saved) => Some(saved.purged_subjects()).filter(|subjects| !subjects.is_empty()),
        None => args.deletion.purge.clone().map(FromIterator::from_iter),
    };
    request.deletion = match &saved {
        Some(saved) => saved.deletion(),
        None => args
            .deletion
            .delete
            .then(|| Deletion { accepted: args.deletion.accept_loss.iter().cloned().collect(), everything: false }),
    };
    let report = unresponsive::block_on(&connection, terminal, request.plan(&connection))?;
    let marks = RefusalMarks::of(&report);
    let PlanReport { plan, desired, observed, .. } = report;
    plan::refuse_conflicts(topology, &plan)?;
    let plan = if let Some(saved) = &saved {
        plan::remaining_steps(saved, plan.placed_as(saved))?
    } else {
        planning::show_schema_findings(&request, &desired, &observed, terminal);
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
    let run = Some((invocation(topology, purpose), PlanInputs::Compare(&request, &desired)));
    let work = PlannedRun { plan: &plan, connection: &connection, run };
    if !confirm(&work, &target, confirmation, &args.execution, terminal)? {
        return Ok(ExitStatus::Clean);
    }
    marks.commit(&connection)?;
    let status = apply_and_report(&work, &args.execution, terminal);
    marks.commit(&connection)?;
    for processor in marks.processors() {
        terminal
            .step("Marked", &format!("the offsets of `{processor}`, which will not start until the remedy is applied"));
    }
    status
}

fn load(path: &Path) -> Result<Plan, Failure> {
    let text = worktree::Files::NAMED
        .open(path)
        .and_then(std::io::read_to_string)
        .map_err(|error| Failure::usage(format!("the plan `{}` could not be read", path.display())).because(&error))?;
    Plan::from_json(&text).map_err(Failure::from)
}
