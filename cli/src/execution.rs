//! Confirms and applies a plan and reports the result, for every command that changes a cluster through one.

mod copying;

use operate::internal::plan::{self, PlanInputs};
use provision::apply::StepReport;
use provision::claims::CLAIMS_TOPIC;
use provision::internal::{Admission, apply_admitted, left_out_steps, revision_risk};
use provision::plan::Notice;
use provision::{Connection, Event, Invocation, Outcome, Parallelism, Plan, Purpose, Report};

use self::copying::CopyProgress;
use crate::args::{ExecutionArgs, Format};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::target::Target;
use crate::terminal::{Terminal, Verbosity};
use crate::{interrupt, planning, unresponsive};

/// The number of ownership changes up to which each is reported.
const HANDOVERS_LISTED: usize = 10;

/// A plan, the cluster to apply it to, and its author.
#[derive(Debug)]
pub(crate) struct PlannedRun<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) connection: &'a Connection,
    /// The author and the inputs of the plan; `None` if the run is not recorded on the cluster.
    pub(crate) run: Option<(Invocation, PlanInputs<'a>)>,
}

/// Whether the user has already confirmed a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Confirmation {
    Given,
    /// The prompt, and the command to suggest with `--yes` if stdin is not a terminal.
    Prompt(&'static str, &'static str),
}

/// The result of trying to apply a plan.
pub(crate) enum Attempt {
    Applied(Report),
    /// Another run has made the plan out of date, and nothing was changed.
    Overtaken(Failure),
}

impl Attempt {
    fn into_report(self) -> Result<Report, Failure> {
        match self {
            Self::Applied(report) => Ok(report),
            Self::Overtaken(failure) => Err(failure),
        }
    }
}

/// Shows a plan, asks for confirmation if needed, and applies it.
pub(crate) fn confirm_and_apply(
    work: &PlannedRun<'_>,
    target: &Target,
    confirmation: Confirmation,
    execution: &ExecutionArgs,
    terminal: Terminal,
) -> Result<ExitStatus, Failure> {
    if confirm(work, target, confirmation, execution, terminal)? {
        report(work, apply(work, Admission::Queued, execution, terminal)?, execution, terminal)
    } else {
        Ok(ExitStatus::Clean)
    }
}

/// Shows a plan, and returns whether to apply it.
pub(crate) fn confirm(
    work: &PlannedRun<'_>,
    target: &Target,
    confirmation: Confirmation,
    execution: &ExecutionArgs,
    terminal: Terminal,
) -> Result<bool, Failure> {
    let (plan, invocation) = (work.plan, work.run.as_ref().map(|(invocation, _)| invocation));
    if execution.dry_run {
        planning::show(plan, execution.format, terminal);
        return if plan.problems.is_empty() { Ok(false) } else { Err(plan::blocked(plan)) };
    }
    show(plan, target, execution.format, terminal);
    if plan.is_blocked() {
        return Err(plan::blocked(plan));
    }
    target.permit(plan)?;
    let is_release = invocation.is_some_and(|invocation| invocation.purpose == Purpose::Release);
    if let Confirmation::Prompt(question, command) = confirmation
        && (!plan.steps.is_empty() || (is_release && !plan.external_uses.is_empty()))
        && !execution.yes
        && !terminal.confirm(
            &format!("Target: {}\n{question}", target.describe(&plan.cluster_id)),
            &if plan.is_partial() {
                "review the plan above, then run the same command with `--yes`".to_owned()
            } else {
                format!("review the plan above, then run `{} --yes`", invocation.map_or(command.to_owned(), again))
            },
        )?
    {
        terminal.report("nothing was changed");
        return Ok(false);
    }
    Ok(true)
}

/// Shows a plan that is about to be applied.
pub(crate) fn show(plan: &Plan, target: &Target, format: Format, terminal: Terminal) {
    if format == Format::Human {
        return planning::show(plan, format, terminal);
    }
    // stdout is reserved for the JSON report, but the target and the risks are always shown.
    terminal.report(&format!("Target: {}", target.describe(&plan.cluster_id)));
    let is_urgent = |notice: &&Notice| matches!(notice, Notice::Partial { .. } | Notice::EncodingChanges(_));
    for notice in plan.notices.iter().filter(is_urgent) {
        terminal.report(&notice.to_string());
    }
    if let Some(risk) = revision_risk(plan) {
        terminal.report(&format!("risk: {risk}"));
    }
    for step in &plan.steps {
        step.risks.iter().for_each(|risk| terminal.report(&format!("risk: {}: {risk}", step.id)));
    }
}

/// Applies a confirmed plan.
pub(crate) fn apply(
    work: &PlannedRun<'_>,
    admission: Admission,
    execution: &ExecutionArgs,
    terminal: Terminal,
) -> Result<Attempt, Failure> {
    let parallelism = Parallelism::new(usize::from(execution.parallelism));
    interrupt::block_on(attempt(work, admission, parallelism, terminal))
        .map_err(|failure| copying::with_reassignment_hint(work.plan, failure))
}

/// Reports the result of [`apply`].
pub(crate) fn report(
    work: &PlannedRun<'_>,
    attempt: Attempt,
    execution: &ExecutionArgs,
    terminal: Terminal,
) -> Result<ExitStatus, Failure> {
    let plan = work.plan;
    let is_release = work.run.as_ref().is_some_and(|(invocation, _)| invocation.purpose == Purpose::Release);
    let report = attempt.into_report()?;
    if execution.format == Format::Json {
        let mut report = report.clone();
        let outcome = Outcome::NotAttempted { why: "the plan has a problem".to_owned() };
        let left_out = left_out_steps(plan).unwrap_or_default().iter();
        report.steps.extend(left_out.map(|step| StepReport { step: step.clone(), outcome: outcome.clone() }));
        let document = serde_json::to_string_pretty(&report)
            .map_err(|error| Failure::environment("the report could not be written").because(&error))?;
        terminal.result(&(document + "\n"));
    }
    if let Some(why) = report.not_claimed.as_ref().filter(|_| is_release && !plan.external_uses.is_empty()) {
        return Err(Failure::environment(format!("the dependencies of other manifests were not updated: {why}"))
            .help(format!("check the Write ACL on topic {CLAIMS_TOPIC}, and run the command again")));
    }
    let status = outcome(&report, terminal)?;
    if let Some(steps) = left_out_steps(plan) {
        plan.problems.iter().for_each(|problem| terminal.report(&format!("problem: {}", problem.what)));
        let left_out = counted(steps.len(), "step");
        return Err(Failure::findings(format!("the manifest is only partly applied, with {left_out} left out"))
            .help("resolve the problems that the plan lists, then apply again"));
    }
    // Giving up ownership does not depend on the state of a resource.
    if plan.skips_resources() && !is_release {
        if execution.format == Format::Json {
            plan.notices.iter().for_each(|notice| terminal.report(&notice.to_string()));
        }
        return Err(planning::incomplete("the run"));
    }
    Ok(status)
}

/// Applies a plan and prints its progress.
pub(crate) async fn execute(
    work: &PlannedRun<'_>,
    parallelism: Parallelism,
    terminal: Terminal,
) -> Result<Report, Failure> {
    attempt(work, Admission::Queued, parallelism, terminal).await?.into_report()
}

async fn attempt(
    work: &PlannedRun<'_>,
    admission: Admission,
    parallelism: Parallelism,
    terminal: Terminal,
) -> Result<Attempt, Failure> {
    let copying = CopyProgress::new(terminal);
    // Adopting a cluster has a step for each of its resources, and they all finish at once.
    let is_brief = terminal.verbosity < Verbosity::Verbose
        && work.plan.steps.len() > HANDOVERS_LISTED
        && work.plan.changed_resources().is_empty();
    let progress = |event: Event<'_>| match event {
        Event::Finished { outcome: Outcome::Done { note: None }, .. } if is_brief => {}
        Event::Copying { step, copied, bytes } => copying.bytes(step, copied, bytes),
        Event::CopyingRecords { step, copied, records } => copying.records(step, copied, records),
        Event::Snapshotting { step, status, .. } => copying.snapshot(step, status),
        Event::Finished { step, outcome: Outcome::Done { note }, .. } => {
            let note = note.as_ref().map_or_default(|note| format!(" ({note})"));
            terminal.step("Applied", &format!("{step}{note}"));
        }
        Event::Throttled { topics, wait, .. } => terminal.step(
            "Waiting for",
            &format!("the quota `controller_mutation_rate`: {:.1} s (topics left: {topics})", wait.as_secs_f64()),
        ),
        Event::BaselinesRecorded { resources, .. } => terminal.step(
            "Recorded",
            &format!("a first baseline for {resources} of the topics and subjects; `drift` reports only later changes"),
        ),
        Event::BaselinesNotRecorded { why, .. } => {
            terminal.report(&format!("the baselines for `drift` are left to the next `apply`: {why}"));
        }
        Event::Waiting { topics } => terminal.step("Waiting for", &format!("the leaders of {topics} new topics")),
        Event::Queued { run, errand: invocation } => {
            terminal.step(
                "Waiting for",
                &format!("run {run}, {invocation}: it is still changing this cluster, or has crashed"),
            );
        }
        _ => {}
    };
    let PlannedRun { plan, connection, run } = work;
    let applied = async {
        match run {
            Some((invocation, inputs)) => {
                let replan = Box::pin(inputs.plan(connection));
                Box::pin(apply_admitted((invocation, admission), connection, (plan, replan), parallelism, progress))
                    .await
            }
            None => provision::apply(connection, plan, parallelism, progress).await,
        }
    };
    match Box::pin(unresponsive::work(connection, terminal, applied)).await {
        Ok(report) => Ok(Attempt::Applied(report)),
        Err(error @ provision::Error::Overtaken { .. }) => Ok(Attempt::Overtaken(error.into())),
        Err(error) => Err(error.into()),
    }
}

/// Reports the steps that failed or were not attempted.
pub(crate) fn outcome(report: &Report, terminal: Terminal) -> Result<ExitStatus, Failure> {
    // If the cluster becomes unreachable, hundreds of steps fail with the same error.
    for alike in report.steps.chunk_by(|one, other| one.outcome == other.outcome) {
        let steps = match alike {
            [first, second, third, rest @ ..] if !rest.is_empty() => {
                format!("{}, {}, {} and {} more", first.step, second.step, third.step, rest.len())
            }
            few => few.iter().map(|step| step.step.as_str()).collect::<Vec<_>>().join(", "),
        };
        match &alike[0].outcome {
            Outcome::Done { .. } => {}
            Outcome::Failed { why, help } => terminal.report(&format!("failed: {steps}: {why}\n    help: {help}")),
            Outcome::NotAttempted { why } => terminal.report(&format!("not attempted: {steps}: {why}")),
        }
    }
    if let Some(why) = &report.not_claimed {
        terminal.report(&format!("cannot record this manifest as the owner of these resources: {why}"));
    }
    if let Some(why) = &report.not_recorded {
        terminal.report(&format!(
            "cannot record this run, so it cannot be undone and was not protected against concurrent applies: \
             {why}\n    \
             help: ask for the Create, Read and Write ACLs on topic {CLAIMS_TOPIC}"
        ));
    }
    if report.is_complete() {
        terminal.info(&format!("{} of {} steps done", report.done(), report.steps.len()));
        return Ok(ExitStatus::Clean);
    }
    Err(Failure::environment(format!("only {} of {} steps completed", report.done(), report.steps.len()))
        .help("fix the errors above and run the same command again to complete the remaining steps"))
}

fn again(invocation: &Invocation) -> String {
    format!("topology {}", invocation.again())
}
