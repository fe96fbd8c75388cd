//! `apply`: computes or loads a plan, and applies it.

use std::path::Path;

use operate::internal::invocation::invocation;
use operate::internal::local::worker::LocalWorker;
use operate::internal::passwords;
use operate::internal::plan::{self, PlanInputs, PlanReport, PlanRequest, RefusalMarks, WantedFlows};
use provision::claims::Deletion;
use provision::internal::Admission;
use provision::{Connection, Plan, Purpose};

use crate::args::{ApplyArgs, Global};
use crate::command::Scope;
use crate::execution::{self, Attempt, Confirmation, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::Project;
use crate::target::Target;
use crate::terminal::Terminal;
use crate::{planning, target, unresponsive};

/// How often `apply` plans while other runs keep overtaking it.
const MAX_PLANS: usize = 20;

/// The inputs of `apply`, which stay the same when it plans again.
struct ApplyInputs<'a> {
    args: &'a ApplyArgs,
    project: &'a Project,
    request: PlanRequest<'a>,
    saved: Option<Plan>,
    connection: Connection,
    target: Target,
}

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
    let target = target.with_revision(&project);
    let revision = target.recorded().revision;
    if args.strict && revision.is_none() {
        terminal.report("warning: Git has no commit of this manifest, so this run cannot record its revision");
    }
    plan::track_revision(&mut request, revision, args.supersede.clone());
    plan::select(&mut request, saved.as_ref().map_or_else(|| Ok(args.target.clone()), plan::selectors_of)?);
    plan::continue_after_problems(&mut request);
    let inputs = ApplyInputs { args, project: &project, request, saved, connection, target };
    for _ in 0..MAX_PLANS {
        if let Some(status) = plan_and_apply(&inputs, terminal)? {
            return Ok(status);
        }
        terminal.report("another run has changed the cluster, so that plan was not applied; planning again");
    }
    Err(Failure::environment(format!("the cluster changed after each of {MAX_PLANS} plans, so none was applied"))
        .help("`topology runs` lists the other runs; apply again when they have finished"))
}

/// `None` if another run has made the plan out of date, and nothing was applied.
fn plan_and_apply(inputs: &ApplyInputs<'_>, terminal: Terminal) -> Result<Option<ExitStatus>, Failure> {
    let ApplyInputs { args, project, request, saved, connection, target } = inputs;
    let report = unresponsive::block_on(connection, terminal, request.plan(connection))?;
    // The resources that a saved plan deletes no longer exist when it is applied again.
    if saved.is_none() {
        plan::require_matches(&report)?;
    }
    let mut marks = RefusalMarks::of(&report);
    let flows = WantedFlows::of(request, &report, &args.delete_values)?;
    let PlanReport { plan, desired, observed, .. } = report;
    match plan::refuse_conflicts(request.topology, &plan).and_then(|()| plan::refuse_new_paths(request.topology, &plan))
    {
        // No ACL lets the refused flow start, so its offsets need no mark.
        Err(_) if plan::can_precede_remedy(request, &plan) => marks = RefusalMarks::default(),
        checked => checked?,
    }
    // This needs the current record counts, which `remaining_steps` replaces with the saved ones.
    let strict = if args.strict && !plan.is_blocked() { plan::require_strict(&plan, saved.as_ref()) } else { Ok(()) };
    let plan = if let Some(saved) = saved {
        let risk = provision::internal::revision_risk(&plan).map(|risk| format!("risk: {risk}"));
        let explain = |_: &Failure| risk.iter().for_each(|risk| terminal.report(risk));
        plan::remaining_steps(saved, plan.placed_as(saved)).inspect_err(explain)?
    } else {
        planning::show_schema_findings(request, &desired, &observed, terminal);
        plan
    };
    let throttle = args.throttle.rate().or_else(|| saved.as_ref()?.throttle());
    let mut plan = planning::finish(plan.throttled(throttle), connection, target, terminal)?;
    strict.inspect_err(|_| execution::show(&plan, target, args.execution.format, terminal))?;
    if args.strict {
        provision::internal::require_reviewed_deletions(&mut plan.steps, saved.as_ref().map_or(&[], |it| &it.steps));
    }
    let mut connection = connection.clone();
    if !args.execution.dry_run {
        connection = connection.with_passwords(passwords::read(project, &plan)?);
    }
    // A saved plan has been reviewed, so it needs no confirmation.
    let confirmation =
        if saved.is_some() { Confirmation::Given } else { Confirmation::Prompt("Apply this plan?", "topology apply") };
    let purpose = if plan.destroys { Purpose::Destroy } else { Purpose::Apply };
    let run = Some((invocation(request.topology, purpose), PlanInputs::Compare(request, &desired)));
    let work = PlannedRun { plan: &plan, connection: &connection, run };
    if !execution::confirm(&work, target, confirmation, &args.execution, terminal)? {
        return Ok(Some(ExitStatus::Clean));
    }
    marks.commit(&connection)?;
    let stored = async { Ok(provision::internal::store_fingerprints(&connection, &observed).await) };
    if let Err(error) = unresponsive::block_on(&connection, terminal, stored)? {
        terminal.report(&format!("warning: truncated tables are still not detected: {error}"));
    }
    let admission = if args.strict { Admission::Strict } else { Admission::Queued };
    let status = match execution::apply(&work, admission, &args.execution, terminal) {
        Ok(Attempt::Overtaken(_)) if saved.is_none() => return Ok(None),
        attempt => attempt.and_then(|attempt| execution::report(&work, attempt, &args.execution, terminal)),
    };
    marks.commit(&connection)?;
    for processor in marks.processors() {
        terminal
            .step("Marked", &format!("the offsets of `{processor}`, which will not start until the remedy is applied"));
    }
    // An instance that is already waiting migrates at once, and then needs the new topics and schemas.
    if matches!(status, Ok(ExitStatus::Clean)) {
        flows.record(&connection, &terminal)?;
    }
    status.map(Some)
}

fn load(path: &Path) -> Result<Plan, Failure> {
    let text = worktree::Files::NAMED
        .open(path)
        .and_then(std::io::read_to_string)
        .map_err(|error| Failure::usage(format!("the plan `{}` could not be read", path.display())).because(&error))?;
    Plan::from_json(&text).map_err(Failure::from)
}
