//! `plan`: shows the differences between the manifest and a cluster with its registry.

mod affected;
mod findings;
mod price;

use provision::claims::Deletion;
use provision::render::Review;

use self::findings::PlanFindings;
use crate::args::{Format, PlanArgs, PlanFormat};
use crate::command::Scope;
use crate::connect;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::planning;
use crate::project::{self, Project};
use crate::unresponsive;

pub(crate) fn run(args: &PlanArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let mut findings = PlanFindings::of(&project, args)?;
    let show_findings = |_: &Failure| findings.show_without_plan(scope);
    let topology = project.compliant(scope.terminal).inspect_err(show_findings)?;
    if project.show_wrong_results(scope.terminal) {
        scope.terminal.info("`apply` and `up` refuse this manifest until these findings are fixed or allowed");
    }
    let environment = project::environment(topology, &scope.global)?;
    let (connection, target) =
        connect::target(&project, environment, &args.endpoints, scope).inspect_err(show_findings)?;
    let deletion = (args.destroy || args.deletion.delete)
        .then(|| Deletion { accepted: args.deletion.accept_loss.iter().cloned().collect(), everything: args.destroy });
    let desired = planning::goal(&project, topology, environment, deletion);
    let (plan, compared) = unresponsive::block_on(
        &connection,
        scope.terminal,
        planning::compare((topology, environment), desired, &connection),
    )
    .inspect_err(show_findings)?;
    let plan = planning::finish(plan.throttled(args.throttle.rate()), &connection, &target, scope.terminal)
        .inspect_err(show_findings)?;
    findings.add_registered(&compared);
    findings.show_changes(scope.terminal);
    let cost =
        || (!plan.steps.is_empty() && !plan.destroys).then(|| price::line(topology, &compared.observed)).flatten();
    match args.format {
        PlanFormat::Human => {
            planning::show(&plan, Format::Human, scope.terminal);
            scope.terminal.result(&cost().unwrap_or_default());
        }
        PlanFormat::Json => planning::show(&plan, Format::Json, scope.terminal),
        PlanFormat::Markdown => {
            let (affected::Affected { services, principals }, cost) = (affected::list(topology, &plan), cost());
            let review = Review { manifest: topology.name.value.as_str(), affected: &services, cost: cost.as_deref() };
            scope.terminal.result(&plan.to_markdown_with(
                review,
                &principals,
                Some(findings.for_markdown(&findings.all())),
            ));
        }
    }
    if let Some(path) = &args.output {
        disk::replace(path, &plan.to_json()).map_err(|error| {
            Failure::environment(format!("the plan could not be written to `{}`", path.display())).because(&error)
        })?;
        scope.terminal.info(&format!("saved: run `topology apply {}` to apply exactly this plan", path.display()));
    }
    if plan.is_blocked() {
        return Err(planning::blocked(&plan));
    }
    planning::refuse_incompatible_state(topology, &plan)?;
    findings.refuse_incompatible()?;
    if args.detailed_exitcode && plan.is_empty() && plan.is_incomplete() {
        return Err(planning::incomplete("the plan"));
    }
    Ok(if args.detailed_exitcode && !plan.is_empty() { ExitStatus::Changes } else { ExitStatus::Clean })
}
