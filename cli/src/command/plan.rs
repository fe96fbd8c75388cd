//! `plan`: shows the differences between the manifest and a cluster with its registry.

mod findings;
mod price;

use operate::internal::plan::PlanReport;
use operate::internal::{affected, plan};
use provision::claims::Deletion;
use provision::render::Review;

use self::findings::PlanFindings;
use crate::args::{Format, PlanArgs, PlanFormat};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{disk, planning, target, unresponsive};

pub(crate) fn run(args: &PlanArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let mut findings = PlanFindings::of(&project, args)?;
    let show_findings = |_: &Failure| findings.show_without_plan(scope);
    let topology = project.compliant(scope.terminal).inspect_err(show_findings)?;
    if project.report_wrong_results(scope.terminal) {
        scope.terminal.info("`apply` and `up` refuse this manifest until these findings are fixed or allowed");
    }
    let environment = scope.global.environment(topology)?;
    let (connection, target) =
        target::connect(&project, environment, &args.endpoints, scope).inspect_err(show_findings)?;
    let connection =
        if args.skip_connectors { planning::without_connectors(connection, scope.terminal) } else { connection };
    let mut request = planning::request(&project, topology, environment);
    request.purge = args.deletion.purge.clone().map(FromIterator::from_iter);
    request.deletion = (args.destroy || args.deletion.delete)
        .then(|| Deletion { accepted: args.deletion.accept_loss.iter().cloned().collect(), everything: args.destroy });
    let target = target.with_revision(&project);
    plan::track_revision(&mut request, target.recorded().revision, None);
    plan::select(&mut request, args.target.clone());
    plan::continue_after_problems(&mut request);
    let report =
        unresponsive::block_on(&connection, scope.terminal, request.plan(&connection)).inspect_err(show_findings)?;
    plan::require_matches(&report)?;
    let PlanReport { plan, desired, observed, .. } = report;
    let plan = planning::finish(plan.throttled(args.throttle.rate()), &connection, &target, scope.terminal)
        .inspect_err(show_findings)?;
    findings.add_registered(topology, &desired, &observed);
    findings.show_changes(scope.terminal);
    let cost = || {
        (!plan.steps.is_empty() && !plan.destroys && !plan.is_partial())
            .then(|| price::line(topology, &observed))
            .flatten()
    };
    match args.format {
        PlanFormat::Human => {
            planning::show(&plan, Format::Human, scope.terminal);
            scope.terminal.result(&cost().unwrap_or_default());
        }
        PlanFormat::Json => planning::show(&plan, Format::Json, scope.terminal),
        PlanFormat::Markdown => {
            let (affected::Affected { services, principals }, cost) = (affected::list(topology, &plan), cost());
            let review = Review { manifest: topology.name.value.as_str(), affected: &services, cost: cost.as_deref() };
            findings.show_comment(scope.terminal, |found| plan.to_markdown_with(review, &principals, Some(found)));
        }
    }
    if let Some(path) = &args.output {
        disk::replace(path, &plan.to_json()).map_err(|error| {
            Failure::environment(format!("the plan could not be written to `{}`", path.display())).because(&error)
        })?;
        scope.terminal.info(&format!("saved: run `topology apply {}` to apply exactly this plan", path.display()));
    }
    request.require_deployable(&plan)?;
    findings.refuse_incompatible()?;
    if args.detailed_exitcode && plan.is_empty() && plan.is_incomplete() {
        return Err(planning::incomplete("the plan"));
    }
    Ok(if args.detailed_exitcode && !plan.is_empty() { ExitStatus::Changes } else { ExitStatus::Clean })
}
