//! `scale`: changes the number of instances of running services.
//!
//! New instances copy a running one, so nothing is built. Scaling down stops the highest-numbered instances.

use std::time::Duration;

use launch::ProcessSpec;
use launch::control::{self, Client};
use launch::ports::{Mode, PortRequest};
use launch::state::State;
use launch::supervisor::{Changes, Others};
use topology::Topology;
use topology::ir::Service;

use crate::args::ScaleArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::local::progress;
use crate::local::services::{number_of, sibling};
use crate::local::{failed, names, running};
use crate::project::Project;
use crate::terminal::Terminal;

/// How long new instances may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) fn run(args: &ScaleArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    running::check_environment(&project, &scope.global)?;
    let nothing = || Failure::environment("nothing is running").help("`topology up` starts the environment");
    let cannot = |error: launch::Error| failed("not every instance is ready", &error);
    let state = running::state(&project)?.ok_or_else(nothing)?;
    let topology = project.topology.as_ref().map(|topology| topology.with_environment(Some(&state.environment)));
    let changes = interrupt::block_on(async {
        let client = control::connect(&running::folder(&project)).await.map_err(cannot)?.ok_or_else(nothing)?;
        let specs = client.specs().await.map_err(cannot)?;
        let mut wanted = Vec::new();
        for (name, count) in &args.services {
            warn_of_idle(topology.as_deref(), name, *count, scope.terminal);
            wanted.extend(instances(&project, &state, &specs, name, *count)?);
        }
        reconcile(&client, wanted, scope.terminal).await.map_err(cannot)
    })?;
    progress::report_changes(&changes, scope.terminal);
    if changes.started.is_empty() && changes.stopped.is_empty() {
        scope.terminal.step("Unchanged", "that many instances are already running");
    }
    Ok(ExitStatus::Clean)
}

async fn reconcile(client: &Client, wanted: Vec<ProcessSpec>, terminal: Terminal) -> Result<Changes, launch::Error> {
    client.reconcile(wanted, Others::StopSiblings, READY_TIMEOUT, progress::notices(terminal)).await
}

/// The `count` instances of a service: existing ones first, then copies.
fn instances(
    project: &Project,
    state: &State,
    specs: &[ProcessSpec],
    name: &str,
    count: u32,
) -> Result<Vec<ProcessSpec>, Failure> {
    let number = |spec: &ProcessSpec| number_of(&spec.name, name);
    let mut instances: Vec<(u32, ProcessSpec)> = specs
        .iter()
        .filter(|spec| spec.service.as_deref() == Some(name))
        .filter_map(|spec| Some((number(spec)?, spec.clone())))
        .collect();
    instances.sort_by_key(|(number, _)| *number);
    let Some((_, first)) = instances.first().cloned() else {
        return Err(Failure::usage(format!("the running environment has no service `{name}`"))
            .help(format!("available: {}", names::known(&names::running(state)))));
    };
    instances.truncate(count as usize);
    let has = |wanted: u32| instances.iter().any(|(number, _)| *number == wanted);
    let missing = count as usize - instances.len();
    let new: Vec<u32> = (1..).filter(|number| !has(*number)).take(missing).collect();
    let process = |number: &u32| format!("{name}-{number}");
    let preferred = first.ports.first().map(|port| port.number);
    let requests = new.iter().filter_map(|number| Some(PortRequest::preferred(process(number), preferred?)));
    let requests: Vec<PortRequest> = requests.collect();
    let folder = running::folder(project).environment(&state.environment);
    let ports = launch::ports::plan(&folder, &requests, Mode::from_environment(), &[]);
    let ports = ports.map_err(|error| failed("ports could not be assigned to the new instances", &error))?;
    let new = new.iter().map(|number| sibling(&first, process(number), *number, ports.get(&process(number))));
    let new: Vec<ProcessSpec> = new.collect::<Result<_, _>>()?;
    Ok(instances.into_iter().map(|(_, spec)| spec).chain(new).collect())
}

/// Warns if there are more instances than partitions.
fn warn_of_idle(topology: Option<&Topology>, name: &str, count: u32, terminal: Terminal) {
    let Some(topology) = topology else { return };
    let service = topology.services.iter().find(|service| service.name.as_str() == name);
    let has_counts = |service: &&Service| service.reads().all(|id| topology[id.value].known_partitions().is_some());
    let partitions = service
        .filter(|service| !service.is_external())
        .filter(has_counts)
        .map_or(0, |service| topology.most_instances(service));
    if partitions > 0 && count > partitions {
        terminal.report(&format!(
            "attention: {} of {count} instances will be idle: `{name}` consumes {partitions} partitions, and each is \
             assigned to one instance",
            count - partitions,
        ));
    }
}
