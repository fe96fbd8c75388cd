//! Compares the manifest with a cluster and prints the plan, for every command that shows or applies one.
//!
//! `provision` computes the plan. The modules here add the checks that have to read records:
//! * [`state`]: state stores that must be rebuilt.
//! * [`partitioning`]: join inputs that are not co-partitioned.
//! * [`growth`], [`history`]: partitions that are added under state, or were added before it.
//! * [`internal_partitions`]: the partition count of an internal topic that joins existing ones.
//! * [`abandoned`]: unread records in internal topics that a flow no longer uses.
//! * [`wire_format`]: external topics that have a schema but are declared without one.
//! * [`latest`]: the sample of recent records that these checks inspect.
//!
//! [`recipe`] computes a plan again after a run has queued, and [`origin`] identifies the project.

mod abandoned;
mod backlog;
mod growth;
mod history;
mod internal_partitions;
mod sample;
mod origin;
mod partitioning;
mod read;
mod inputs;
mod state;
mod wire_format;

use provision::claims::Deletion;
use provision::desired::DesiredEnvironment;
use provision::plan::{Change, Notice};
use provision::runs::{Run, Runs};
use provision::{Connection, Desired, Observed, Plan};
use topology::ir::Environment;
use topology::platform::Platform;
use topology::source::Sources;
use topology::{Diagnostic, Topology};

pub(crate) use self::inputs::PlanInputs;
pub(crate) use self::state::refuse_incompatible_state;
use crate::args::Format;
use crate::failure::Failure;
use crate::project::Project;
use crate::target::Target;
use crate::terminal::Terminal;
use crate::unresponsive;

/// The desired state of an environment, including ACLs.
pub(crate) fn desired(project: &Project, topology: &Topology, environment: &Environment) -> Desired {
    Desired::for_environment(topology, environment).with_access(topology, &project.sources)
}

/// The desired state after a plan, with the manifest as its owner.
pub(crate) fn goal(
    project: &Project,
    topology: &Topology,
    environment: &Environment,
    deletion: Option<Deletion>,
) -> Desired {
    let declared = || desired(project, topology, environment).claimed_by(topology);
    let origin = origin::of(&project.root);
    let (goal, origin) = match deletion {
        None => (declared(), origin),
        Some(Deletion { accepted, everything: false }) => (declared().deleting(accepted), origin),
        Some(Deletion { accepted, everything: true }) => {
            (Desired::nothing_of(topology, accepted), origin.destroying(declared()))
        }
    };
    Desired { origin: Some(origin), environment: Some(DesiredEnvironment::of(topology, environment)), ..goal }
}

/// The two states behind a plan, for showing schema incompatibilities.
pub(crate) struct Compared {
    pub(crate) desired: Desired,
    pub(crate) observed: Observed,
}

/// Observes and plans.
pub(crate) async fn compare(
    manifest: (&Topology, &Environment),
    desired: Desired,
    connection: &Connection,
) -> Result<(Plan, Compared), Failure> {
    let (plan, observed) = observe_and_plan(manifest, &desired, connection).await?;
    Ok((plan, Compared { desired, observed }))
}

async fn observe_and_plan(
    (topology, environment): (&Topology, &Environment),
    desired: &Desired,
    connection: &Connection,
) -> Result<(Plan, Observed), provision::Error> {
    let (observed, claims) = provision::observe_with_claims(connection, desired).await?;
    let (aligned, mismatches) = internal_partitions::aligned(topology, desired, &observed);
    let mut plan = provision::plan_with_claims(&aligned, &observed, &claims);
    drop(claims);
    Box::pin(provision::validate(connection, &mut plan)).await?;
    if !plan.destroys {
        plan.notices.extend(state::outdated((topology, environment), &observed, connection).await);
        let hidden = state::hidden_by_rename(topology, &plan);
        plan.problems.extend(hidden.into_iter().chain(mismatches));
        plan.notices.extend(partitioning::misplaced(topology, &observed, connection).await);
        Box::pin(abandoned::check(topology, (desired, &observed), connection, &mut plan)).await;
        Box::pin(growth::check(topology, &observed, connection, &mut plan)).await;
        plan.problems.extend(Box::pin(history::problems(topology, &observed, connection)).await);
        Box::pin(wire_format::check(topology, &observed, connection, &mut plan)).await;
    }
    let is_strimzi = environment.profile.as_ref().is_some_and(|profile| profile.value == Platform::Strimzi);
    if is_strimzi && plan.steps.iter().any(|step| matches!(step.change, Change::GrantRight(_))) {
        plan.notices.push(Notice::AclsOfStrimzi);
    }
    provision::measure(connection, &mut plan).await?;
    plan.target = Some(provision::Target::new(None, connection));
    Ok((plan, observed))
}

/// Completes a plan before it is shown: adds its target and the existing throttles that it would replace.
pub(crate) fn finish(
    mut plan: Plan,
    connection: &Connection,
    target: &Target,
    terminal: Terminal,
) -> Result<Plan, Failure> {
    if plan.throttle().is_some() {
        unresponsive::block_on(connection, terminal, async {
            provision::note_replaced_throttles(connection, &mut plan).await.map_err(Failure::from)
        })?;
    }
    Ok(target.label(plan))
}

/// Shows the [findings about changed schemas](schema_findings).
pub(crate) fn show_broken(project: &Project, compared: &Compared, terminal: Terminal) {
    let mut sources = project.sources.clone();
    let found = schema_findings(project, compared, &mut sources);
    terminal.findings(&sources, &found);
}

/// Compares the schemas with their registered versions, which are added to `sources`: incompatibilities, hazards and deployment orders.
pub(crate) fn schema_findings(project: &Project, compared: &Compared, sources: &mut Sources) -> Vec<Diagnostic> {
    let (Some(topology), Some(registry)) = (&project.topology, &compared.observed.registry) else { return Vec::new() };
    let mut found = provision::contracts::diagnostics(topology, sources, &compared.desired, registry);
    found.extend(provision::contracts::deployment_orders(topology, &compared.desired, registry));
    found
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
    Failure::environment(format!("{what} is incomplete: some resources could not be read"))
        .help("grant this principal the ACLs that the output names, or use another principal")
}

/// The failure of a plan that cannot be applied.
pub(crate) fn blocked(plan: &Plan) -> Failure {
    Failure::findings(format!("{} of the differences cannot be applied", plan.problems.len()))
        .help("resolve the problems that the plan lists, then plan again")
}

/// The run whose id starts with `name`.
pub(crate) fn find_run<'r>(runs: &'r Runs, name: &str) -> Result<&'r Run, Failure> {
    runs.find(name).map_err(|error| Failure::usage(error.to_string()).help(error.help()))
}
