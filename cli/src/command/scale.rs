//! `scale`: changes the number of instances of running services.
//!
//! New instances copy a running one, so nothing is built. Scaling down stops the highest-numbered instances.

use std::time::Duration;

use launch::ProcessSpec;
use launch::control::{self, Client};
use launch::supervisor::{Changes, Others};
use operate::internal::local::{names, running, scale};
use operate::internal::processes::failed;
use topology::internal::ir::{Service, Topology};

use crate::args::ScaleArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::terminal::Terminal;
use crate::{interrupt, supervision};

/// How long new instances may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) fn run(args: &ScaleArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    running::check_environment(&project, scope.global.env.as_deref())?;
    let nothing = || Failure::environment("nothing is running").help("`topology up` starts the environment");
    let cannot = |error: launch::Error| failed("not every instance is ready", &error);
    let state = running::state(&project)?.ok_or_else(nothing)?;
    let topology = project.topology.as_ref().map(|topology| topology.with_environment(Some(&state.environment)));
    let changes = interrupt::block_on(async {
        let client = control::connect(&running::folder(&project)).await.map_err(cannot)?.ok_or_else(nothing)?;
        let specs = client.specs().await.map_err(cannot)?;
        let mut wanted = Vec::new();
        for (name, count) in &args.services {
            names::require_own_process(&project, &state, name)?;
            warn_of_idle(topology.as_deref(), name, *count, scope.terminal);
            wanted.extend(scale::instances(&project, &state, &specs, name, *count)?);
        }
        reconcile(&client, wanted, scope.terminal).await.map_err(cannot)
    })?;
    supervision::report_changes(&changes, scope.terminal);
    if changes.started.is_empty() && changes.stopped.is_empty() {
        scope.terminal.step("Unchanged", "that many instances are already running");
    }
    Ok(ExitStatus::Clean)
}

async fn reconcile(client: &Client, wanted: Vec<ProcessSpec>, terminal: Terminal) -> Result<Changes, launch::Error> {
    client.reconcile(wanted, Others::StopSiblings, READY_TIMEOUT, supervision::notices(terminal)).await
}

/// Warns if there are more instances than partitions.
fn warn_of_idle(topology: Option<&Topology>, name: &str, count: u32, terminal: Terminal) {
    let Some(topology) = topology else { return };
    let service = topology.services.iter().find(|service| service.name.as_str() == name);
    let has_counts = |service: &&Service| service.reads().all(|id| topology[id.value].known_partitions().is_some());
    let partitions = service
        .filter(|service| service.has_process())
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
