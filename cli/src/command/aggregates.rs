//! `aggregates`: sends commands to event-sourced aggregates, and verifies or rebuilds their state.

mod history;
mod rebuild;
mod send;
mod verify;

use crate::args::AggregatesCommand;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;

pub(crate) fn run(command: AggregatesCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        AggregatesCommand::Send(args) => send::run(&args, scope),
        AggregatesCommand::History(args) => history::run(&args, scope),
        AggregatesCommand::Verify(args) => verify::run(&args, scope),
        AggregatesCommand::Rebuild(args) => rebuild::run(&args, scope),
    }
}
