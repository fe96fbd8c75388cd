//! `down`: stops what `up` started, in reverse order.

use launch::control;
use launch::run::recover;
use launch::supervisor::{Event, Urgency};
use operate::internal::local::running;
use operate::internal::savepoint::stop_at_savepoints;
use operate::local::failed;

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
    }
    Ok(ExitStatus::Clean)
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
