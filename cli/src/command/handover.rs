//! `adopt` and `release`: change the ownership of resources without changing the resources.

use provision::plan::Adoption;
use provision::{Claims, Desired, Observed, Plan, Purpose};

use crate::args::{AdoptArgs, Execution, ReleaseArgs};
use crate::command::Scope;
use crate::connect;
use crate::errand::errand;
use crate::execution::{self, Consent, Work};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::patience;
use crate::planning;
use crate::project::{self, Project};

pub(crate) fn adopt(args: AdoptArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let AdoptArgs { names, from, execution } = args;
    let adoption = Adoption { names: names.into_iter().collect(), from };
    let consent = Consent::Asked("Adopt these resources?", "topology adopt");
    hand_over(&execution, (Purpose::Adopt, consent), scope, |desired, observed, claims| {
        provision::plan::adopt(desired, observed, claims, &adoption)
    })
}

pub(crate) fn release(args: ReleaseArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let names = args.names.into_iter().collect();
    let consent = Consent::Asked("Release these resources?", "topology release");
    hand_over(&args.execution, (Purpose::Release, consent), scope, |desired, observed, claims| {
        provision::plan::release(desired, observed, claims, &names)
    })
}

fn hand_over(
    execution: &Execution,
    (purpose, consent): (Purpose, Consent),
    scope: &Scope,
    planned: impl FnOnce(&Desired, &Observed, &Claims) -> Plan,
) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.checked(scope.terminal)?;
    let environment = project::environment(topology, &scope.global)?;
    let (connection, target) = connect::target(&project, environment, &execution.endpoints, scope)?;
    let desired = planning::goal(&project, topology, environment, None);
    let seen = patience::block_on(&connection, scope.terminal, async {
        provision::observe_with_claims(&connection, &desired).await.map_err(Failure::from)
    });
    let (observed, claims) = seen?;
    let plan = target.label(planned(&desired, &observed, &claims));
    let work = Work { plan: &plan, connection: &connection, errand: Some(errand(topology, purpose)) };
    execution::carry_out(&work, &target, consent, execution, scope.terminal)
}
