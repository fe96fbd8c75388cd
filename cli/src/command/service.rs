//! `start`, `stop` and `restart`: control single services of the running environment.

use std::time::Duration;

use launch::control;
use launch::supervisor::{Action, Changes};
use operate::internal::local::{names, running};
use operate::internal::processes::failed;
use operate::internal::savepoint::stop_at_savepoints;

use crate::args::ServicesArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::supervision::{notices, report_changes};
use crate::terminal::Terminal;

/// How long started processes may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) fn run(action: Action, args: &ServicesArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    running::check_environment(&project, scope.global.env.as_deref())?;
    let nothing = || Failure::environment("nothing is running").help("`topology up` starts the environment");
    let state = running::state(&project)?.ok_or_else(nothing)?;
    let processes = names::running(&state);
    let mut wanted = Vec::new();
    for name in &args.names {
        names::require_own_process(&project, &state, name)?;
        let mut selected = names::resolve(&processes, name);
        if selected.is_empty() {
            return Err(Failure::usage(format!("the running environment has no service `{name}`")).help(format!(
                "available: {}; `topology up` starts services that were added to the manifest",
                names::known(&processes)
            )));
        }
        selected.retain(|process| !wanted.contains(process));
        wanted.extend(selected);
    }
    let mut drained = Vec::new();
    if action == Action::Stop {
        drained = stop_at_savepoints(&project, |name| wanted.iter().any(|other| other == name), &scope.terminal);
    }
    let mut changes = interrupt::block_on(async {
        let cannot = |error: launch::Error| failed(what_failed(action), &error);
        let client = control::connect(&running::folder(&project)).await.map_err(cannot)?.ok_or_else(nothing)?;
        client.act(action, wanted, READY_TIMEOUT, notices(scope.terminal)).await.map_err(cannot)
    })?;
    changes.unchanged.retain(|name| !drained.contains(name));
    report(action, &changes, scope.terminal);
    Ok(ExitStatus::Clean)
}

fn what_failed(action: Action) -> &'static str {
    match action {
        Action::Start | Action::Restart => "not all of the services became ready",
        Action::Stop => "not all of the services could be stopped",
    }
}

fn report(action: Action, changes: &Changes, terminal: Terminal) {
    report_changes(changes, terminal);
    if !changes.unchanged.is_empty() {
        let already = if action == Action::Stop { "is not running" } else { "is already running" };
        terminal.step("Unchanged", &format!("{}, which {already}", changes.unchanged.join(", ")));
    }
    if !changes.stopped.is_empty() {
        terminal.info("             `topology start` or another `topology up` starts it again");
    }
}
