//! `undo`: plans and applies the reverse of an earlier run.

use operate::internal::invocation::invocation;
use operate::internal::plan::{self, PlanInputs};
use provision::claims::Deletion;
use provision::internal::Desired;
use provision::{Invocation, Purpose};

use crate::args::UndoArgs;
use crate::command::Scope;
use crate::execution::{self, Confirmation, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{planning, target, unresponsive};

pub(crate) fn run(args: &UndoArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let (connection, target) = target::connect(&project, environment, &args.execution.endpoints, scope)?;
    let target = target.with_revision(&project);
    let accepted = args.accept_loss.iter().cloned().collect();
    let mut request = planning::request(&project, topology, environment);
    request.deletion = Some(Deletion { everything: true, ..Deletion::default() });
    let Desired { external, origin, environment, .. } = plan::goal(&request);
    let desired =
        Desired { external, origin, environment, ..Desired::default() }.claimed_by(topology).deleting(accepted);
    let (plan, run) = unresponsive::block_on(&connection, scope.terminal, async {
        let history = provision::runs(&connection).await?;
        let run = planning::find_run(&history, &args.run)?;
        let manifest = &run.errand.manifest;
        if *manifest != topology.prefixed_name() {
            return Err(Failure::usage(format!("run {} belongs to manifest `{manifest}`, not to this one", run.id))
                .help("run `topology undo` in the project of that manifest"));
        }
        let mut plan = Box::pin(PlanInputs::Undo(&desired, run).plan(&connection)).await?;
        Box::pin(plan::add_key_risks_of_undo(topology, run, &connection, &mut plan)).await;
        Ok((plan, run.clone()))
    })?;
    let plan = planning::finish(plan.throttled(args.throttle.rate()), &connection, &target, scope.terminal)?;
    let invocation = Invocation { undoes: plan.undoes.clone(), ..invocation(topology, Purpose::Undo) };
    let work =
        PlannedRun { plan: &plan, connection: &connection, run: Some((invocation, PlanInputs::Undo(&desired, &run))) };
    execution::confirm_and_apply(
        &work,
        &target,
        Confirmation::Prompt("Undo this run?", "topology undo"),
        &args.execution,
        scope.terminal,
    )
}
