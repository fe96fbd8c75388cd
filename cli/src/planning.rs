//! Prepares and prints plans, for every command that shows or applies one. [`operate::internal::plan`] computes them.

use operate::internal::plan;
use operate::internal::plan::PlanRequest;
use provision::internal::{Desired, Observed};
use provision::runs::{Run, Runs};
use provision::{Connection, Plan};
use topology::internal::ir::{Environment, Topology};

use crate::args::Format;
use crate::failure::Failure;
use crate::project::Project;
use crate::target::Target;
use crate::terminal::{Terminal, Verbosity};
use crate::unresponsive;

/// A request that deletes nothing.
pub(crate) fn request<'a>(
    project: &'a Project,
    topology: &'a Topology,
    environment: &'a Environment,
) -> PlanRequest<'a> {
    PlanRequest::new(topology, environment, &project.sources, &project.root)
}

/// Prints the findings about schemas that differ from their registered versions.
pub(crate) fn show_schema_findings(
    request: &PlanRequest<'_>,
    desired: &Desired,
    observed: &Observed,
    terminal: Terminal,
) {
    let mut sources = request.sources.clone();
    let found = plan::schema_findings(request.topology, desired, observed, &mut sources);
    terminal.findings(&sources, &found);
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

pub(crate) fn show(plan: &Plan, format: Format, terminal: Terminal) {
    match format {
        Format::Human if terminal.verbosity == Verbosity::Verbose => {
            terminal.result(&provision::internal::plan_in_full(plan, terminal.color_stdout));
        }
        Format::Human => terminal.result(&plan.to_text(terminal.color_stdout)),
        Format::Json => terminal.result(&(plan.to_json() + "\n")),
    }
}

/// The failure of a command that could not read everything that it has to compare.
pub(crate) fn incomplete(what: &str) -> Failure {
    Failure::environment(format!("{what} is incomplete: some resources could not be read"))
        .help("grant this principal the ACLs that the output names, or use another principal")
}

/// The run whose id starts with `name`.
pub(crate) fn find_run<'r>(runs: &'r Runs, name: &str) -> Result<&'r Run, Failure> {
    runs.find(name).map_err(|error| Failure::usage(error.to_string()).help(error.help()))
}

/// The connection for `--skip-connectors`. The plan does not mention what it omits, so this says it.
pub(crate) fn without_connectors(connection: Connection, terminal: Terminal) -> Connection {
    terminal.report("connectors are neither compared nor changed, because of `--skip-connectors`");
    connection.skipping_connectors()
}
