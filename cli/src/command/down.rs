//! `down`: stops what `up` started, in reverse order.

use launch::control;
use launch::run::recover;
use launch::supervisor::{Event, Urgency};
use operate::internal::local::running;
use operate::internal::processes::failed;
use operate::internal::savepoint::stop_at_savepoints;
use topology::internal::ir::{Cluster, Connector};

use crate::args::DownArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::project::Project;
use crate::terminal::Terminal;

pub(crate) fn run(args: &DownArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let terminal = scope.terminal;
    running::check_environment(&project, scope.global.env.as_deref())?;
    let purged = if args.purge { Some(environment(&project, scope)?) } else { None };
    if !args.purge {
        stop_at_savepoints(&project, |_| true, &terminal);
    }
    interrupt::block_on(stop(&project, args, terminal))?;
    if let Some(name) = purged {
        let folder = running::folder(&project).environment(&name);
        folder.purge().map_err(|error| failed("the data could not be removed", &error))?;
        terminal.step("Removed", &format!("the data of environment {name}"));
        show_remains(&project, &name, terminal);
    }
    Ok(ExitStatus::Clean)
}

/// Names what connectors leave in their databases when their topics and offsets are purged.
fn show_remains(project: &Project, environment: &str, terminal: Terminal) {
    let Some(mut topology) = project.topology.clone() else { return };
    topology.select(Some(environment));
    if topology.environment(Some(environment)).is_none_or(|it| matches!(it.cluster, Cluster::External(_))) {
        return;
    }
    for connector in topology.existing_connectors() {
        if let Some(text) = remains(connector) {
            terminal.info(&format!("     attention: connector {}: {text}", connector.name));
        }
    }
}

fn remains(connector: &Connector) -> Option<String> {
    if let Some(table) = connector.target_table() {
        // The sink quotes the name, so its case matters.
        let is_postgres = connector.setting("connection.url").is_some_and(|url| url.starts_with("jdbc:postgresql:"));
        let name = if is_postgres { format!("\"{}\"", table.replace('.', "\".\"")) } else { table.to_owned() };
        return Some(format!(
            "Table `{table}` keeps its rows, also those that the new topic will lack. Empty it before the next `up`: \
             `TRUNCATE TABLE {name};`"
        ));
    }
    let slot = connector.capture.as_ref().and(connector.setting("slot.name"))?;
    let publication = connector.setting("publication.name")?;
    Some(format!(
        "Its replication slot and publication stay, and PostgreSQL keeps its log for the slot until the disk is full. \
         If you no longer need them: `SELECT pg_drop_replication_slot('{slot}'); DROP PUBLICATION {publication};`"
    ))
}

/// The environment to purge: that of `--env`, else the one that is running or was killed, else the first in the
/// manifest.
fn environment(project: &Project, scope: &Scope) -> Result<String, Failure> {
    if let (None, Some(state)) = (&scope.global.env, running::last(project)?) {
        return Ok(state.environment);
    }
    let topology = project.checked(scope.terminal)?;
    Ok(scope.global.environment(topology)?.name.to_string())
}

async fn stop(project: &Project, args: &DownArgs, terminal: Terminal) -> Result<(), Failure> {
    let folder = running::folder(project);
    let cannot = |error: launch::Error| failed("the environment could not be stopped", &error);
    if let Some(client) = control::connect(&folder).await.map_err(cannot)? {
        let mut waiting = Vec::new();
        let on_event = |event: Event| match event {
            Event::WaitingFor { names } if names != waiting => {
                terminal.step("Waiting for", &names.join(", "));
                waiting = names;
            }
            Event::Notice { text } => terminal.info(&text),
            _ => {}
        };
        client.stop(Urgency::Graceful, on_event).await.map_err(cannot)?;
        terminal.step("Stopped", if args.purge { "all processes" } else { "all processes; the data is preserved" });
        return Ok(());
    }
    let progress = |line: &str| terminal.info(line);
    let orphans = recover(&folder, &progress).await.map_err(cannot)?;
    if orphans.is_empty() {
        terminal.info("nothing is running");
    } else {
        terminal.step("Stopped", &format!("{} processes left behind by a killed `up`", orphans.len()));
    }
    Ok(())
}
