//! `destroy`: plans and applies the deletion of all resources that the manifest owns.

use provision::Purpose;
use provision::claims::Deletion;

use crate::args::DestroyArgs;
use crate::command::Scope;
use crate::connect;
use crate::execution::{self, Confirmation, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::invocation::invocation;
use crate::planning::{self, PlanInputs};
use crate::project::{self, Project};
use crate::unresponsive;

pub(crate) fn run(args: &DestroyArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.checked(scope.terminal)?;
    let environment = project::environment(topology, &scope.global)?;
    let (connection, target) = connect::target(&project, environment, &args.execution.endpoints, scope)?;
    let deletion = Deletion { accepted: args.accept_loss.iter().cloned().collect(), everything: true };
    let desired = planning::goal(&project, topology, environment, Some(deletion));
    let (plan, compared) = unresponsive::block_on(
        &connection,
        scope.terminal,
        planning::compare((topology, environment), desired, &connection),
    )?;
    let plan = target.label(plan);
    let confirmation = Confirmation::Prompt("Delete these resources?", "topology destroy");
    let run =
        Some((invocation(topology, Purpose::Destroy), PlanInputs::Compare((topology, environment), &compared.desired)));
    let work = PlannedRun { plan: &plan, connection: &connection, run };
    execution::confirm_and_apply(&work, &target, confirmation, &args.execution, scope.terminal)
}
