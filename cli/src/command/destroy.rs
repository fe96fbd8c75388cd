//! `destroy`: plans and applies the deletion of all resources that the manifest owns.

use operate::internal::invocation::invocation;
use operate::internal::plan::{PlanInputs, PlanReport};
use provision::Purpose;
use provision::claims::Deletion;

use crate::args::DestroyArgs;
use crate::command::Scope;
use crate::execution::{self, Confirmation, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{planning, target, unresponsive};

pub(crate) fn run(args: &DestroyArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let (connection, target) = target::connect(&project, environment, &args.execution.endpoints, scope)?;
    let target = target.with_revision(&project);
    let connection =
        if args.skip_connectors { planning::without_connectors(connection, scope.terminal) } else { connection };
    let mut request = planning::request(&project, topology, environment);
    request.purge = args.purge.clone().map(FromIterator::from_iter);
    request.deletion = Some(Deletion { accepted: args.accept_loss.iter().cloned().collect(), everything: true });
    let PlanReport { plan, desired, .. } =
        unresponsive::block_on(&connection, scope.terminal, request.plan(&connection))?;
    let plan = target.label(plan);
    let confirmation = Confirmation::Prompt("Delete these resources?", "topology destroy");
    let run = Some((invocation(topology, Purpose::Destroy), PlanInputs::Compare(&request, &desired)));
    let work = PlannedRun { plan: &plan, connection: &connection, run };
    execution::confirm_and_apply(&work, &target, confirmation, &args.execution, scope.terminal)
}
