//! `adopt` and `release`: change the ownership of resources without changing the resources.

use std::collections::BTreeSet;

use provision::Purpose;
use provision::plan::Adoption;

use crate::args::{AdoptArgs, ExecutionArgs, ReleaseArgs};
use crate::command::Scope;
use crate::connect;
use crate::execution::{self, Confirmation, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::invocation::invocation;
use crate::planning::{self, PlanInputs};
use crate::project::{self, Project};
use crate::unresponsive;

pub(crate) fn adopt(args: AdoptArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let AdoptArgs { names, from, execution } = args;
    let adoption = Adoption { names: names.into_iter().collect(), from };
    let confirmation = Confirmation::Prompt("Adopt these resources?", "topology adopt");
    hand_over(&execution, (Purpose::Adopt, confirmation), scope, &Request::Adopt(adoption))
}

pub(crate) fn release(args: ReleaseArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let names = args.names.into_iter().collect();
    let confirmation = Confirmation::Prompt("Release these resources?", "topology release");
    hand_over(&args.execution, (Purpose::Release, confirmation), scope, &Request::Release(names, args.declared_by))
}

enum Request {
    Adopt(Adoption),
    Release(BTreeSet<String>, Option<String>),
}

fn hand_over(
    execution: &ExecutionArgs,
    (purpose, confirmation): (Purpose, Confirmation),
    scope: &Scope,
    request: &Request,
) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.checked(scope.terminal)?;
    let environment = project::environment(topology, &scope.global)?;
    let (connection, target) = connect::target(&project, environment, &execution.endpoints, scope)?;
    let desired = planning::goal(&project, topology, environment, None);
    let inputs = match request {
        Request::Adopt(adoption) => PlanInputs::Adopt(&desired, adoption),
        Request::Release(names, declared_by) => PlanInputs::Release(&desired, names, declared_by.as_deref()),
    };
    let planning = async { Ok(Box::pin(inputs.plan(&connection)).await?) };
    let plan = target.label(unresponsive::block_on(&connection, scope.terminal, planning)?);
    let work = PlannedRun { plan: &plan, connection: &connection, run: Some((invocation(topology, purpose), inputs)) };
    execution::confirm_and_apply(&work, &target, confirmation, execution, scope.terminal)
}
