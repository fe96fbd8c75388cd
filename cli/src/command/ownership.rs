//! `adopt` and `release`: change the ownership of resources without changing the resources.

use std::collections::BTreeSet;

use operate::internal::invocation::invocation;
use operate::internal::plan::{self, PlanInputs};
use provision::Purpose;
use provision::plan::Adoption;

use crate::args::{AdoptArgs, ExecutionArgs, ReleaseArgs};
use crate::command::Scope;
use crate::execution::{self, Confirmation, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{planning, target, unresponsive};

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
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let (connection, target) = target::connect(&project, environment, &execution.endpoints, scope)?;
    let target = target.with_revision(&project);
    let desired = plan::goal(&planning::request(&project, topology, environment));
    let inputs = match request {
        Request::Adopt(adoption) => PlanInputs::Adopt(&desired, adoption),
        Request::Release(names, declared_by) => PlanInputs::Release(&desired, names, declared_by.as_deref()),
    };
    let planning = async { Ok(Box::pin(inputs.plan(&connection)).await?) };
    let plan = target.label(unresponsive::block_on(&connection, scope.terminal, planning)?);
    let work = PlannedRun { plan: &plan, connection: &connection, run: Some((invocation(topology, purpose), inputs)) };
    execution::confirm_and_apply(&work, &target, confirmation, execution, scope.terminal)
}
