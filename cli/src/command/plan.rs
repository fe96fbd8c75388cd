//! `plan`: the difference between the manifest and a cluster with its registry.
//!
//! * [`kept`]: state that has to be made anew; [`keys`]: joins that cannot find their records; [`latest`]: what tells both.
//! * [`abandoned`]: unread records in internal topics that a flow no longer has.
//! * [`price`]: what the changes do to the estimate.

mod abandoned;
mod kept;
mod keys;
mod latest;
mod price;

use provision::claims::Deletion;
use provision::plan::Origin;
use provision::{Connection, Desired, Observed, Plan};
use topology::Topology;
use topology::ir::Environment;

use crate::args::{Format, PlanArgs};
use crate::command::Scope;
use crate::connect;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::patience;
use crate::project::{self, Project};
use crate::target::Target;
use crate::terminal::Terminal;

pub(crate) fn run(args: &PlanArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.checked(scope.terminal)?;
    let environment = project::environment(topology, &scope.global)?;
    let (connection, target) = connect::target(&project, environment, &args.endpoints, scope)?;
    let deletion = (args.destroy || args.deletion.delete)
        .then(|| Deletion { accepted: args.deletion.accept_loss.iter().cloned().collect(), everything: args.destroy });
    let desired = goal(&project, topology, environment, deletion);
    let (plan, compared) = patience::block_on(&connection, scope.terminal, compare(topology, desired, &connection))?;
    let plan = finish(plan.throttled(args.pace.rate()), &connection, &target, scope.terminal)?;
    show_broken(&project, &compared, scope.terminal);
    show(&plan, args.format, scope.terminal);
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
        scope.terminal.say(&format!("saved: `topology apply {}` does exactly this", path.display()));
    }
    if plan.is_blocked() {
        return Err(blocked(&plan));
    }
    if args.detailed_exitcode && plan.is_empty() && plan.is_incomplete() {
        return Err(incomplete("the plan"));
    }
    Ok(if args.detailed_exitcode && !plan.is_empty() { ExitStatus::Changes } else { ExitStatus::Clean })
}

/// What a manifest asks of an environment, with its rights.
pub(crate) fn desired(project: &Project, topology: &Topology, environment: &Environment) -> Desired {
    Desired::for_environment(topology, environment).with_access(topology, &project.sources)
}

/// What there is to be when a plan is done, on behalf of its manifest.
pub(crate) fn goal(
    project: &Project,
    topology: &Topology,
    environment: &Environment,
    deletion: Option<Deletion>,
) -> Desired {
    let declared = || desired(project, topology, environment).claimed_by(topology);
    let origin = origin(project);
    let (goal, origin) = match deletion {
        None => (declared(), origin),
        Some(Deletion { accepted, everything: false }) => (declared().deleting(accepted), origin),
        Some(Deletion { accepted, everything: true }) => {
            (Desired::nothing_of(topology, accepted), origin.destroying(declared()))
        }
    };
    Desired { origin: Some(origin), ..goal }
}

/// The host and the directory of a project.
fn origin(project: &Project) -> Origin {
    Origin::at(&format!("{}:{}", rustix::system::uname().nodename().to_string_lossy(), project.root.display()))
}

/// What was compared, for showing where a contract breaks.
pub(crate) struct Compared {
    desired: Desired,
    observed: Observed,
}

/// Observes and plans.
pub(crate) async fn compare(
    topology: &Topology,
    desired: Desired,
    connection: &Connection,
) -> Result<(Plan, Compared), Failure> {
    let seen = provision::observe_with_claims(connection, &desired).await;
    let (observed, claims) = seen.map_err(|error| connect::failed(&error))?;
    let mut plan = provision::plan_with_claims(&desired, &observed, &claims);
    Box::pin(provision::validate(connection, &mut plan)).await.map_err(|error| connect::failed(&error))?;
    if !plan.destroys {
        plan.notices.extend(kept::outdated(topology, &observed, connection).await);
        plan.notices.extend(keys::misplaced(topology, &observed, connection).await);
        Box::pin(abandoned::check(topology, (&desired, &observed), connection, &mut plan)).await;
    }
    provision::measure(connection, &mut plan).await.map_err(|error| connect::failed(&error))?;
    plan.target = Some(provision::Target::new(None, connection));
    Ok((plan, Compared { desired, observed }))
}

/// Adds what a plan needs before it is shown: its target, and the throttles of others that it replaces.
pub(crate) fn finish(
    mut plan: Plan,
    connection: &Connection,
    target: &Target,
    terminal: Terminal,
) -> Result<Plan, Failure> {
    if plan.throttle().is_some() {
        patience::block_on(connection, terminal, async {
            provision::note_replaced_throttles(connection, &mut plan).await.map_err(|error| connect::failed(&error))
        })?;
    }
    Ok(target.label(plan))
}

/// Shows which lines of the user's files break a contract with registered versions.
pub(crate) fn show_broken(project: &Project, compared: &Compared, terminal: Terminal) {
    let (Some(topology), Some(registry)) = (&project.topology, &compared.observed.registry) else { return };
    let mut sources = project.sources.clone();
    let found = provision::contracts::diagnostics(topology, &mut sources, &compared.desired, registry);
    if !found.is_empty() {
        terminal.findings(&sources, &found);
    }
}

/// Writes the plan to stdout.
pub(crate) fn show(plan: &Plan, format: Format, terminal: Terminal) {
    match format {
        Format::Human => terminal.result(&plan.to_text(terminal.color_stdout)),
        Format::Json => terminal.result(&(plan.to_json() + "\n")),
    }
}

/// The failure of a command that could not read everything that it has to compare.
pub(crate) fn incomplete(what: &str) -> Failure {
    Failure::world(format!("{what} is incomplete: some resources could not be read"))
        .help("grant this principal the ACLs that the output names, or use another principal")
}

/// The failure of a plan that cannot be applied.
pub(crate) fn blocked(plan: &Plan) -> Failure {
    Failure::findings(format!("{} of the differences cannot be applied", plan.problems.len()))
        .help("solve what the plan lists as problems, then plan again")
}
