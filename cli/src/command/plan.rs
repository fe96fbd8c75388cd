//! `plan`: the difference between the manifest and a cluster with its registry.

mod price;

use provision::claims::Deletion;

use crate::args::{Format, PlanArgs};
use crate::command::Scope;
use crate::connect;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::patience;
use crate::planning;
use crate::project::{self, Project};

pub(crate) fn run(args: &PlanArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.compliant(scope.terminal)?;
    let environment = project::environment(topology, &scope.global)?;
    let (connection, target) = connect::target(&project, environment, &args.endpoints, scope)?;
    let deletion = (args.destroy || args.deletion.delete)
        .then(|| Deletion { accepted: args.deletion.accept_loss.iter().cloned().collect(), everything: args.destroy });
    let desired = planning::goal(&project, topology, environment, deletion);
    let (plan, compared) =
        patience::block_on(&connection, scope.terminal, planning::compare(topology, desired, &connection))?;
    let plan = planning::finish(plan.throttled(args.pace.rate()), &connection, &target, scope.terminal)?;
    planning::show_broken(&project, &compared, scope.terminal);
    planning::show(&plan, args.format, scope.terminal);
    if args.format == Format::Human
        && !plan.steps.is_empty()
        && !plan.destroys
        && let Some(line) = price::line(topology, &compared.observed)
    {
        scope.terminal.result(&line);
    }
    if let Some(path) = &args.output {
        disk::replace(path, &plan.to_json()).map_err(|error| {
            Failure::world(format!("the plan could not be written to `{}`", path.display())).because(&error)
        })?;
        scope.terminal.say(&format!("saved: run `topology apply {}` to apply exactly this plan", path.display()));
    }
    if plan.is_blocked() {
        return Err(planning::blocked(&plan));
    }
    if args.detailed_exitcode && plan.is_empty() && plan.is_incomplete() {
        return Err(planning::incomplete("the plan"));
    }
    Ok(if args.detailed_exitcode && !plan.is_empty() { ExitStatus::Changes } else { ExitStatus::Clean })
}
